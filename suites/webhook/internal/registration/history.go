package registration

import (
	"context"
	"maps"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// History has all webhooks that the API server has had in a run, except those of the check.
type History struct {
	// Rules has the rules that each webhook in Manifests has had on the API server.
	Rules map[*manifests.Webhook][]webhookRule
	// Missed are the admission webhooks that the check has never registered, because they were
	// stored only for a while, or too late. MissedConversions are only in the stored CRDs.
	Missed, MissedConversions []*manifests.Webhook
}

// History returns the webhooks until now. After an error, it returns those that are known.
func (m *Manager) History(ctx context.Context) (History, error) {
	registered, err := m.reader.history(ctx)
	all := History{Rules: map[*manifests.Webhook][]webhookRule{}, MissedConversions: m.missedConversions(ctx)}
	for _, h := range m.project.Manifests.AllWebhooks() {
		all.Rules[h] = registered[idOf(h)]
		delete(registered, idOf(h))
	}
	for _, id := range slices.SortedFunc(maps.Keys(registered), webhookID.compare) {
		all.Missed = append(all.Missed, &manifests.Webhook{
			MutatingWebhook: entry{Name: id.name}, Configuration: id.configuration, Mutating: id.isMutating,
			Position: manifest.Position{File: m.project.Config.Path},
		})
	}
	for _, h := range all.Missed {
		h.DistinguishFrom(slices.Concat(m.project.Manifests.Webhooks, all.Missed)...)
	}
	return all, err
}

// missedConversions returns the conversion webhooks that only the process has registered.
func (m *Manager) missedConversions(ctx context.Context) (missed []*manifests.Webhook) {
	if m.program.Endpoint() == nil {
		return nil
	}
	const path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
	crds, _ := m.api.List(ctx, path) // the lists of the configurations have the same error
	for _, crd := range crds {
		versions, _ := edit.Get(crd, "spec", "versions").([]any)
		isKnown := func(h *manifests.Webhook) bool { return h.Configuration == edit.NameOf(crd) }
		isConverted := len(versions) > 1 && edit.Get(crd, "spec", "conversion", "strategy") == "Webhook"
		if isConverted && !slices.ContainsFunc(m.project.Manifests.Conversions, isKnown) {
			missed = append(missed, &manifests.Webhook{IsConversion: true, Configuration: edit.NameOf(crd)})
		}
	}
	return missed
}
