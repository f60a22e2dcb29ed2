package target

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Target is an API server under test. [Open] returns it. Its methods are safe for concurrent use.
type Target interface {
	// Info describes the server for reports.
	Info() reports.TargetInfo
	// RESTConfig returns a client configuration with an administrator's credentials (group
	// system:masters). The caller may change it.
	RESTConfig() *rest.Config
	// Abilities returns the optional features that the target offers, such as an audit log. A case
	// lists the features that it requires as its needs.
	Abilities() sets.Set[format.Need]
	// WebhookAddress returns the address at which the API server can call webhook servers on this
	// machine, as HOST, HOST:PORT or HOST:FIRST-LAST. It is
	// empty if the API server cannot call them.
	WebhookAddress() string
	// IsExistingCluster reports whether the server is a cluster that Gatehouse did not start. Such
	// a cluster has other users, and must still work after the run.
	IsExistingCluster() bool
	// Labels returns the labels to put on each object that this run creates, so that the cleanup
	// can find the object. It returns nil unless the target is an existing cluster.
	Labels() map[string]string
	// WaitUntilEffective waits until all earlier writes to objects of these resources are in effect
	// for admission and authorization. It supports the configurations, policies and bindings of
	// admissionregistration.k8s.io, namespaces, the roles and bindings of
	// rbac.authorization.k8s.io, priority classes and CRDs. Objects of any
	// other resource are treated as params of policies. It may cause calls of webhooks that match
	// Leases or ConfigMaps in the suite's own namespaces.
	WaitUntilEffective(ctx context.Context, resources ...schema.GroupResource) error
	// AuditEvents waits for the last audit event of the request with this Audit-ID and returns all
	// its events, ordered by stage. The target must support format.NeedAudit.
	AuditEvents(ctx context.Context, auditID string) ([]auditv1.Event, error)
	// StoreRaw writes a JSON object directly to the store, without admission or validation. The
	// target must support format.NeedRawStore.
	StoreRaw(ctx context.Context, object []byte) error
	// StaticDir returns the directory on this machine that contains the staticManifestsDir of each
	// plugin; see format.StaticDirectory. It has a meaning only with format.NeedStaticConfigurations.
	StaticDir() string
	// Restart stops the API server and starts it again with the same store. The target must support
	// format.NeedRestart. If order is not empty, it becomes the staticOrder field of the server's
	// AdmissionConfiguration, which requires format.NeedStaticConfigurations and Kubernetes 1.38.
	Restart(ctx context.Context, order format.StaticOrder) error
	// Explain describes in words how the server decided on the request with this Audit-ID. It
	// returns "" if the target does not record decisions.
	Explain(auditID string) string
	// Logs returns the end of the API server's log, for reports about a server that stopped. It
	// returns "" if the log is not available.
	Logs() string
	// Share returns the value of Options.Shared with which other processes can use the same API server,
	// or nil if they cannot.
	Share() *Shared

	// Stop stops everything that the target started. It may be called more than once.
	Stop() error
}

// Shared describes the API server of a target for other processes. It can be encoded as JSON.
type Shared struct {
	// Run is the id of the run on an existing cluster.
	Run string
	// ReadyPath is the readiness endpoint of an existing cluster, such as /readyz. It is passed on
	// because a process that starts while the cluster is down could not discover it.
	ReadyPath string
	// Info describes the server. The fields below are set only for Envtest.
	Info reports.TargetInfo
	// Admin is the kubeconfig for the requests of cases. Prober is the kubeconfig for the requests
	// of WaitUntilEffective, which are left out of the audit log.
	Admin, Prober []byte
	// Dir is the directory that contains the audit log and the static manifests.
	Dir       string
	EtcdURL   string
	Abilities []format.Need
}
