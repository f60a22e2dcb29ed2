package registration

import (
	"context"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// History lists all webhooks that existed on the API server during a run, except Gatehouse's own.
type History struct {
	// Rules lists, for each webhook in the project's Manifests and in Missed, all webhook rules
	// that it had on the API server.
	Rules map[*installation.Webhook][]webhookRule
	// Missed are the admission webhooks that were never tested, because the program stored them
	// only briefly, or too late. MissedConversions are the conversion webhooks that are in the
	// stored CRDs but not in the manifests.
	Missed, MissedConversions []*installation.Webhook
}

// History returns the webhooks that were seen so far. If it also returns an error, the latest
// changes may be missing.
func (m *Manager) History(ctx context.Context) (History, error) {
	registered, err := m.reader.history(ctx)
	all := History{Rules: map[*installation.Webhook][]webhookRule{}, MissedConversions: m.missedConversions(ctx)}
	for _, h := range m.project.Manifests.AllWebhooks() {
		all.Rules[h] = registered[idOf(h)]
		delete(registered, idOf(h))
	}
	for _, id := range slices.SortedFunc(maps.Keys(registered), webhookID.compare) {
		all.Missed = append(all.Missed, &installation.Webhook{
			MutatingWebhook: entry{Name: id.name}, Configuration: id.configuration, Mutating: id.isMutating,
			Position: manifest.Position{File: m.project.Config.ManifestsFrom},
		})
	}
	for _, h := range all.Missed {
		all.Rules[h] = registered[idOf(h)]
		h.DistinguishFrom(slices.Concat(m.project.Manifests.Webhooks, all.Missed)...)
	}
	return all, err
}

// missedConversions returns the conversion webhooks that only the process has registered.
func (m *Manager) missedConversions(ctx context.Context) (missed []*installation.Webhook) {
	if m.program.Endpoint() == nil {
		return nil
	}
	const path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
	crds, _ := m.api.List(ctx, path) // History already reports if the API server fails
	for _, crd := range crds {
		versions, _ := edit.Get(crd, "spec", "versions").([]any)
		isKnown := func(h *installation.Webhook) bool { return h.Configuration == edit.NameOf(crd) }
		isConverted := len(versions) > 1 && edit.Get(crd, "spec", "conversion", "strategy") == "Webhook"
		if isConverted && !slices.ContainsFunc(m.project.Manifests.Conversions, isKnown) {
			missed = append(missed, &installation.Webhook{IsConversion: true, Configuration: edit.NameOf(crd)})
		}
	}
	return missed
}

// Appearance identifies something that a program can register during a run: a webhook, or one
// resource in the webhook rules of a webhook.
type Appearance struct {
	webhook  webhookID
	resource schema.GroupResource
}

// AppearanceOf returns the Appearance that identifies a webhook as a whole.
func AppearanceOf(h *installation.Webhook) Appearance { return Appearance{webhook: idOf(h)} }

// For returns the Appearance that identifies a resource in the webhook rules of a's webhook.
func (a Appearance) For(resource schema.GroupResource) Appearance {
	return Appearance{a.webhook, resource}
}

func (s snapshot) appearances() sets.Set[Appearance] {
	all := sets.New[Appearance]()
	for _, h := range s {
		all.Insert(AppearanceOf(h))
		for _, resource := range installation.ResourcesIn(h.Rules...) {
			all.Insert(AppearanceOf(h).For(resource))
		}
	}
	return all
}

// AddCandidate records that step.Old is about to be stored. If the program registers a webhook soon
// afterwards, [Manager.Candidates] returns the step as a possible cause.
func (m *Manager) AddCandidate(step check.Step) {
	r := m.api.ResourceOf(step.Old)
	if r != nil && edit.NameOf(step.Old) != "" && m.program.Proxy().HasListed(r.GroupResource()) {
		m.reader.addRecent(step)
	}
}

// Candidates returns the steps whose objects were stored shortly before the first appearance of a
// webhook or its resource. It prefers recent objects, and those with different names.
func (m *Manager) Candidates(a Appearance) []check.Step {
	var first, others []check.Step
	for _, step := range slices.Backward(m.reader.candidatesFor(a)) {
		isNamesake := func(other check.Step) bool { return edit.IsSameAs(step.Old)(other.Old) }
		isEqual := func(other check.Step) bool { return reflect.DeepEqual(step, other) }
		switch {
		case !slices.ContainsFunc(first, isNamesake):
			first = append(first, step)
		case !slices.ContainsFunc(slices.Concat(first, others), isEqual):
			others = append(others, step)
		}
	}
	const maxEach = 10
	return slices.Concat(first[:min(len(first), maxEach)], others[:min(len(others), maxEach)])
}

// Stored returns the webhooks and their resources that the API server has now.
func (m *Manager) Stored(ctx context.Context) sets.Set[Appearance] {
	stored, err := m.stored.read(ctx)
	m.api.Fail(err)
	return stored.appearances()
}
