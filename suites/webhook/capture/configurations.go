package capture

import (
	"context"
	"net/http"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// This file handles webhooks whose process changes their configurations, such as the caBundle.

// neverMatches turns a webhook off.
var neverMatches = []admissionregistrationv1.MatchCondition{{Name: "gatehouse-never", Expression: "false"}}

// configurationPath returns the path of the configuration of a webhook.
func configurationPath(h *manifests.Webhook) string {
	kind := "validatingwebhookconfigurations/"
	if h.Mutating {
		kind = "mutatingwebhookconfigurations/"
	}
	return "/apis/admissionregistration.k8s.io/v1/" + kind + h.Configuration
}

// installConfigurations creates the configurations of the webhooks, changed so that they match no request. It ignores
// those that the API server does not accept, because rules report them.
func installConfigurations(ctx context.Context, api *apiClient, webhooks []*manifests.Webhook) error {
	entries := map[string][]any{}
	for _, h := range webhooks {
		entry := h.MutatingWebhook.DeepCopy()
		entry.SideEffects = new(admissionregistrationv1.SideEffectClassNone)
		entry.AdmissionReviewVersions = []string{"v1"}
		entry.MatchConditions = neverMatches
		fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(entry)
		if err != nil {
			return err
		}
		entries[configurationPath(h)] = append(entries[configurationPath(h)], fields)
	}
	for _, h := range webhooks {
		path := configurationPath(h)
		if entries[path] == nil {
			continue // done
		}
		configuration := &unstructured.Unstructured{Object: map[string]any{"webhooks": entries[path]}}
		delete(entries, path)
		configuration.SetAPIVersion("admissionregistration.k8s.io/v1")
		configuration.SetKind("ValidatingWebhookConfiguration")
		if h.Mutating {
			configuration.SetKind("MutatingWebhookConfiguration")
		}
		configuration.SetName(h.Configuration)
		configuration.SetLabels(h.Labels)
		configuration.SetAnnotations(h.Annotations)
		err := api.install(ctx, configuration)
		if err != nil && !apierrors.IsInvalid(err) && !apierrors.IsBadRequest(err) {
			return err
		}
	}
	return nil
}

// adoptConfiguration returns the certificates with which API servers verify a webhook: those in its manifest, or those
// that its process has written into the configuration. The process may have written another path, too, which the
// webhook gets, and may have removed the condition that turns the configuration off. A webhook without rules gets those
// that the process has written, and the selectors.
func (env *testEnv) adoptConfiguration(ctx context.Context, h *manifests.Webhook) []byte {
	answer, err := env.api.do(ctx, http.MethodGet, configurationPath(h), nil)
	if err != nil || answer.err() != nil {
		return h.ClientConfig.CABundle
	}
	configuration := &admissionregistrationv1.MutatingWebhookConfiguration{} // the fields of both kinds are the same
	if runtime.DefaultUnstructuredConverter.FromUnstructured(answer.object.Object, configuration) != nil {
		return h.ClientConfig.CABundle
	}
	caBundle, isOn := h.ClientConfig.CABundle, false
	for i, entry := range configuration.Webhooks {
		isOn = isOn || len(entry.MatchConditions) == 0
		configuration.Webhooks[i].MatchConditions = neverMatches
		if entry.Name != h.Name {
			continue
		}
		if strings.Contains(string(entry.ClientConfig.CABundle), "BEGIN CERTIFICATE") {
			caBundle = entry.ClientConfig.CABundle
		}
		if entry.ClientConfig.Service != nil && h.ClientConfig.Service != nil {
			h.ClientConfig.Service.Path = entry.ClientConfig.Service.Path
		}
		if len(h.Rules) == 0 {
			h.Rules, h.NamespaceSelector, h.ObjectSelector = entry.Rules, entry.NamespaceSelector, entry.ObjectSelector
		}
	}
	if isOn {
		// If the process changes it at the same time, the configuration stays on.
		_, _ = env.api.do(ctx, http.MethodPut, configurationPath(h), configuration)
	}
	return caBundle
}
