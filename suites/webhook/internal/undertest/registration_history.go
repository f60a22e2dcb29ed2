package undertest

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
	rules map[webhookID][]rule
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

// watchRegistrations records the webhooks on the API server until stop is called. A process may remove a
// configuration again.
func (r *Registration) watchRegistrations(ctx context.Context) error {
	client, err := dynamic.NewForConfig(r.api.target.RESTConfig())
	if err != nil {
		return err
	}
	r.history = &history{client: client, objects: r.objects, rules: map[webhookID][]rule{}}
	for _, resource := range configurationResources() {
		watcher, err := client.Resource(resource).Watch(ctx, metav1.ListOptions{})
		if err != nil {
			return fmt.Errorf("watch %s: %w", resource.Resource, err)
		}
		r.history.reading.Go(func() {
			defer utilruntime.HandleCrash()
			for event := range watcher.ResultChan() {
				if event.Type != watch.Error {
					_ = r.history.add(event.Object) // the list at the end has the same error
				}
			}
		})
		r.history.watchers = append(r.history.watchers, watcher)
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
			if !slices.ContainsFunc(known, func(other rule) bool { return reflect.DeepEqual(added, other) }) {
				known = append(known, added)
			}
		}
		r.rules[id] = known
	}
	return nil
}

// registeredWebhooks returns the rules of all webhooks that the API server has had until now.
func (r *Registration) registeredWebhooks(ctx context.Context) (map[webhookID][]rule, error) {
	h := r.history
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
	maps.DeleteFunc(h.rules, func(id webhookID, _ []rule) bool { // an event can come before the answer to a case
		return !h.objects.isOfProgram(newConfiguration(id.configuration, id.isMutating))
	})
	return maps.Clone(h.rules), errors.Join(errs...)
}
