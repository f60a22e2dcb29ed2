package runner

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// APIServer is the subset of target.Target that the runner uses. The methods are documented there.
type APIServer interface {
	Info() reports.TargetInfo
	RESTConfig() *rest.Config
	Abilities() sets.Set[format.Need]
	WebhookAddress() string
	IsExistingCluster() bool
	Labels() map[string]string
	WaitUntilEffective(ctx context.Context, resources ...schema.GroupResource) error
	AuditEvents(ctx context.Context, auditID string) ([]auditv1.Event, error)
	StoreRaw(ctx context.Context, object []byte) error
	StaticDir() string
	Restart(ctx context.Context, order format.StaticOrder) error
	Explain(auditID string) string
	Logs() string
}

// DecisionRecorder is implemented by targets that record which webhooks and policies applied to
// each request, as fakeapi does.
type DecisionRecorder interface {
	// Decisions returns the admission decisions on the request with this Audit-ID: one record, or
	// one for each object of a deletecollection request.
	Decisions(auditID string) []decision.Record
}

// Monitored is implemented by targets that share a Monitor with the runner.
type Monitored interface {
	Monitor() *cluster.Monitor
}

func monitorOf(t APIServer) (*cluster.Monitor, error) {
	if monitored, isMonitored := t.(Monitored); isMonitored {
		return monitored.Monitor(), nil
	}
	return cluster.NewMonitor(t.RESTConfig(), nil)
}
