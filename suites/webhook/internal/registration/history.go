package registration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// webhookID identifies a webhook on the API server.
type webhookID struct {
	configuration, name string
	isMutating          bool
}

func (a webhookID) compare(b webhookID) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) }

// history has all rules that webhooks on the API server have had, except those of the check.
type history struct {
	client   dynamic.Interface
	objects  *checkObjects
	watchers []watch.Interface
	reading  sync.WaitGroup

	mu    sync.Mutex
	rules map[webhookID][]webhookRule
}

func (r *history) stop() {
	for _, watcher := range r.watchers {
		watcher.Stop()
	}
	r.reading.Wait()
}

func configurationResources() []schema.GroupVersionResource {
	version := admissionregistrationv1.SchemeGroupVersion
	return []schema.GroupVersionResource{
		version.WithResource("mutatingwebhookconfigurations"), version.WithResource("validatingwebhookconfigurations"),
	}
}

// Watch records the webhooks on the API server until stop is called. A process may remove a
// configuration again.
func (m *Manager) Watch(ctx context.Context) error {
	client, err := dynamic.NewForConfig(m.api.RESTConfig())
	if err != nil {
		return err
	}
	m.history = &history{client: client, objects: m.objects, rules: map[webhookID][]webhookRule{}}
	for _, resource := range configurationResources() {
		watcher, err := client.Resource(resource).Watch(ctx, metav1.ListOptions{})
		if err != nil {
			return fmt.Errorf("watch %s: %w", resource.Resource, err)
		}
		m.history.reading.Go(func() {
			defer utilruntime.HandleCrash()
			for event := range watcher.ResultChan() {
				if event.Type != watch.Error {
					_ = m.history.add(event.Object) // the list at the end has the same error
				}
			}
		})
		m.history.watchers = append(m.history.watchers, watcher)
	}
	return nil
}

func (r *history) add(object runtime.Object) error {
	var stored admissionregistrationv1.MutatingWebhookConfiguration
	fields := object.(*unstructured.Unstructured).Object
	err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &stored)
	if err != nil || !r.objects.isOfProgram(fields) {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, h := range stored.Webhooks {
		id := webhookID{stored.Name, h.Name, stored.Kind == "MutatingWebhookConfiguration"}
		known := r.rules[id]
		for _, added := range h.Rules {
			if !slices.ContainsFunc(known, func(other webhookRule) bool { return reflect.DeepEqual(added, other) }) {
				known = append(known, added)
			}
		}
		r.rules[id] = known
	}
	return nil
}

// registeredWebhooks returns the rules of all webhooks that the API server has had until now.
func (m *Manager) registeredWebhooks(ctx context.Context) (map[webhookID][]webhookRule, error) {
	h := m.history
	if h == nil {
		return nil, nil
	}
	var errs []error
	for _, resource := range configurationResources() { // the watch may lag behind
		list, err := h.client.Resource(resource).List(ctx, metav1.ListOptions{})
		if err == nil {
			err = list.EachListItem(h.add)
		}
		errs = append(errs, err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.rules, func(id webhookID, _ []webhookRule) bool { // an event can come before the answer to a case
		return !h.objects.isOfProgram(newConfiguration(id.configuration, id.isMutating))
	})
	return maps.Clone(h.rules), errors.Join(errs...)
}

// History has all webhooks that the API server has had in a run, except those of the check.
type History struct {
	// Rules has the rules that each webhook in Manifests has had on the API server.
	Rules map[*manifests.Webhook][]webhookRule
	// Missed are the admission webhooks that the check has never registered, because they were stored
	// only for a while, or too late. MissedConversions are only in the stored CRDs.
	Missed, MissedConversions []*manifests.Webhook
}

// History returns the webhooks until now. After an error, it returns those that are known.
func (m *Manager) History(ctx context.Context) (History, error) {
	registered, err := m.registeredWebhooks(ctx)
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
