package webhook

import (
	"slices"
	"strconv"
	"sync"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/cel"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/match"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/metrics"
)

// webhook is a compiled webhook of a stored configuration. It is immutable.
type webhook struct {
	// configuration is metadata.name of the configuration; name is the name of the webhook in it.
	configuration, name string
	// id identifies the webhook among all mutating or all validating webhooks. Names are not
	// unique.
	id string
	// phase is the type of the webhook in metrics.
	phase metrics.Type

	criteria *match.Criteria
	// conditions is nil if the webhook has no matchConditions.
	conditions *cel.Conditions

	client         clientConfig
	reviewVersions []string
	// timeoutSeconds and sideEffects are nil if the stored object lacks them. The API no longer
	// accepts such objects.
	timeoutSeconds *int32
	sideEffects    *admissionregistrationv1.SideEffectClass
	// ignoreFailures reports whether failurePolicy is Ignore.
	ignoreFailures bool
	// reinvocable reports whether reinvocationPolicy is IfNeeded.
	reinvocable bool
}

func compileMutating(configuration *admissionregistrationv1.MutatingWebhookConfiguration) []*webhook {
	webhooks := make([]*webhook, len(configuration.Webhooks))
	for i := range configuration.Webhooks {
		webhooks[i] = compile(configuration.Name, i, metrics.Admit, &configuration.Webhooks[i])
	}
	return webhooks
}

func compileValidating(configuration *admissionregistrationv1.ValidatingWebhookConfiguration) []*webhook {
	webhooks := make([]*webhook, len(configuration.Webhooks))
	for i, w := range configuration.Webhooks {
		webhooks[i] = compile(configuration.Name, i, metrics.Validating, &admissionregistrationv1.MutatingWebhook{
			Name:                    w.Name,
			ClientConfig:            w.ClientConfig,
			Rules:                   w.Rules,
			FailurePolicy:           w.FailurePolicy,
			MatchPolicy:             w.MatchPolicy,
			NamespaceSelector:       w.NamespaceSelector,
			ObjectSelector:          w.ObjectSelector,
			SideEffects:             w.SideEffects,
			TimeoutSeconds:          w.TimeoutSeconds,
			AdmissionReviewVersions: w.AdmissionReviewVersions,
			MatchConditions:         w.MatchConditions,
		})
	}
	return webhooks
}

// compile compiles a webhook of either kind. A validating webhook has no reinvocationPolicy.
func compile(configuration string, index int, phase metrics.Type, w *admissionregistrationv1.MutatingWebhook) *webhook {
	compiled := &webhook{
		configuration:  configuration,
		name:           w.Name,
		id:             configuration + "/" + strconv.Itoa(index),
		phase:          phase,
		criteria:       match.ForWebhook(w.Rules, w.MatchPolicy, w.NamespaceSelector, w.ObjectSelector),
		client:         newClientConfig(&w.ClientConfig),
		reviewVersions: w.AdmissionReviewVersions,
		timeoutSeconds: w.TimeoutSeconds,
		sideEffects:    w.SideEffects,
		ignoreFailures: w.FailurePolicy != nil && *w.FailurePolicy == admissionregistrationv1.Ignore,
		reinvocable: w.ReinvocationPolicy != nil &&
			*w.ReinvocationPolicy == admissionregistrationv1.IfNeededReinvocationPolicy,
	}
	if len(w.MatchConditions) > 0 {
		compiled.conditions = cel.CompileMatchConditions(w.MatchConditions)
	}
	return compiled
}

// webhookCache caches the compiled webhooks of the stored configurations. The keys are the pointers
// to the configurations.
type webhookCache[C any] struct {
	compile func(*C) []*webhook

	mu             sync.Mutex
	configurations []*C
	byOwner        map[*C][]*webhook
	all            *match.Index[*webhook]
}

// webhooks returns the webhooks of all configurations, in order. It compiles only the
// configurations that changed since the last call.
func (s *webhookCache[C]) webhooks(configurations []*C) *match.Index[*webhook] {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all != nil && slices.Equal(s.configurations, configurations) {
		return s.all
	}
	byOwner := make(map[*C][]*webhook, len(configurations))
	var all []*webhook
	for _, configuration := range configurations {
		compiled, ok := s.byOwner[configuration]
		if !ok {
			compiled = s.compile(configuration)
		}
		byOwner[configuration] = compiled
		all = append(all, compiled...)
	}
	s.configurations, s.byOwner = slices.Clone(configurations), byOwner
	s.all = match.NewIndex(all, func(h *webhook, t match.RequestType) bool { return h.criteria.CanMatch(t) })
	return s.all
}
