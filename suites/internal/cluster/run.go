package cluster

import (
	"net"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	utilrand "k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// RunLabel is the label whose value is the id of the run that created an object on an existing
// cluster. Objects in a namespace with this label belong to the same run.
const RunLabel = "gatehouse.dev/run"

// HasRunLabel reports whether a run has created an object. Check each object of a list with it,
// because the server under test may ignore the label selector.
func HasRunLabel(object metav1.Object) bool { return labels.Set(object.GetLabels()).Has(RunLabel) }

// NewRunID returns a value for RunLabel.
func NewRunID() string { return utilrand.String(8) }

// On all targets, the namespace of each case carries the label ManagedByLabel with the value
// Manager.
const ManagedByLabel, Manager = "app.kubernetes.io/managed-by", "gatehouse"

// EstablishTimeout is how long it may take until a server serves a new custom resource.
const EstablishTimeout = time.Minute

// RunLabels returns the labels of the objects that the run with this id creates.
func RunLabels(id string) map[string]string {
	return map[string]string{ManagedByLabel: Manager, RunLabel: id}
}

// BestWebhooks returns which webhooks, validating or mutating, the suite should use for its own
// checks, such as whether a change is in effect. probes says how well each mechanism worked on this
// server. It returns "" if neither can be used.
func BestWebhooks(probes map[model.Mechanism]reports.Probe) model.Mechanism {
	const untried = ""
	for _, effect := range []reports.Effect{reports.EffectSeen, reports.EffectPlain, untried} {
		for _, m := range []model.Mechanism{model.ValidatingWebhooks, model.MutatingWebhooks} {
			if probes[m].Effect == effect {
				return m
			}
		}
	}
	return ""
}

// OnNewConnection returns a configuration whose clients share no connection with others.
func OnNewConnection(config *rest.Config) *rest.Config {
	config = rest.CopyConfig(config)
	if config.Dial == nil { // with a dialer, client-go creates a transport for each client
		config.Dial = (&net.Dialer{Timeout: 30 * time.Second}).DialContext
	}
	return config
}
