package undertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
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
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file finds out which webhooks there are, and which of them the requests have reached.

// counts has the calls of the webhooks under test.
type counts struct {
	calls, answers map[*manifests.Webhook]int
	decisions      map[*manifests.Webhook]reports.Decisions
	// ofChecks is the number of all calls, without those for cases.
	ofChecks int
	// resources has the calls of each webhook by resource, whose name may have a subresource.
	resources map[*manifests.Webhook]map[schema.GroupResource]int
	// samples has the requests for an unedited sample that have reached a webhook.
	samples map[*check.Sample]int
}

func newCounts() counts {
	return counts{
		calls: map[*manifests.Webhook]int{}, answers: map[*manifests.Webhook]int{},
		decisions: map[*manifests.Webhook]reports.Decisions{},
		resources: map[*manifests.Webhook]map[schema.GroupResource]int{}, samples: map[*check.Sample]int{},
	}
}

// Count counts the calls of a request for an input.
func (w *Webhook) Count(r *check.Result, in check.Input) {
	if len(r.Calls) > 0 && in.Sample != nil && !in.IsEdited() {
		w.counts.samples[cmp.Or(in.Sample.Workload, in.Sample)]++
	}
	w.counts.ofChecks += len(r.Calls)
	w.countCalls(r)
}

func (w *Webhook) countCalls(r *check.Result) {
	for _, c := range r.Calls {
		w.counts.calls[c.Webhook]++
		if c != r.Broken && c.Problem() == "" {
			w.counts.answers[c.Webhook]++
			w.counts.addDecision(c, r)
		}
		if w.counts.resources[c.Webhook] == nil {
			w.counts.resources[c.Webhook] = map[schema.GroupResource]int{}
		}
		name := path.Join(c.Request.Resource.Resource, c.Request.SubResource)
		w.counts.resources[c.Webhook][schema.GroupResource{Group: c.Request.Resource.Group, Resource: name}]++
	}
}

// addDecision counts a valid answer.
func (n counts) addDecision(c *check.Call, r *check.Result) {
	d := n.decisions[c.Webhook]
	switch {
	case c.Webhook.IsConversion && r.Code < http.StatusInternalServerError:
		d.Converted++
	case c.Denies():
		d.Denied++
	case len(c.Changes()) > 0:
		d.Changed++
	case c.Response.Allowed:
		d.Allowed++
	}
	if len(c.Response.Warnings) > 0 {
		d.Warned++
	}
	n.decisions[c.Webhook] = d
}

// Decisions counts the answers of each webhook that a request has reached.
func (w *Webhook) Decisions() (all []reports.Decisions) {
	for _, h := range w.Manifests.AllWebhooks() {
		if d := w.counts.decisions[h]; w.Reached(h) {
			d.Webhook = check.WebhookItem(h).Name
			all = append(all, d)
		}
	}
	return all
}

// Reached reports whether a request of a check has reached a webhook.
func (w *Webhook) Reached(h *manifests.Webhook) bool { return w.counts.calls[h] > 0 }

// hasAnswered reports whether a webhook has given a valid answer.
func (w *Webhook) hasAnswered(h *manifests.Webhook) bool { return w.counts.answers[h] > 0 }

// ListSamples puts the author's samples on a list, and checks those that have reached a webhook.
func (w *Webhook) ListSamples(list *reports.Checklist) {
	for _, s := range w.Written {
		if s.Source == "" {
			continue
		}
		item := s.Item()
		list.Add(item, reports.Gap{
			Key: item.String() + " " + filepath.ToSlash(s.Position.File), Reason: "no request for the sample reaches a webhook",
			Remedy: "Check the rules, selectors and match conditions, and the namespace and the labels of the sample. " +
				"If its namespace needs labels, add that to the samples.",
		})
		item.Requests = w.counts.samples[s]
		if item.Requests > 0 {
			list.Check(item)
		}
	}
}

// SampleTests returns a test for each of the author's samples.
func (w *Webhook) SampleTests() (tests []reports.Test) {
	for _, s := range w.Written {
		t := reports.Test{Item: s.Item()}
		if s.Source == "" {
			t.State = reports.TestNotApplicable
		} else if w.counts.samples[s] == 0 {
			t.State = reports.TestNotChecked
		}
		tests = append(tests, t)
	}
	return tests
}

// ListWebhooks puts each webhook on a list that was registered at any time, and checks those that have
// decided a request. Unless only cases have run, it also lists the resources that their rules name. It
// returns the resources that the API server does not serve.
func (w *Webhook) ListWebhooks(ctx context.Context, list *reports.Checklist) (unserved []reports.Item, err error) {
	registered, err := w.registeredWebhooks(ctx)
	for _, h := range w.Manifests.AllWebhooks() {
		item, id := check.WebhookItem(h), registration{h.Configuration, h.Name, h.Mutating}
		rules := slices.Concat(h.Rules, registered[id])
		delete(registered, id)
		list.Add(item, reports.Gap{
			Reason: "no request reaches the webhook",
			Remedy: "Check the rules, selectors and match conditions. Add the CRDs to the manifests, " +
				"and a case that the webhook matches.",
		})
		if lack := w.Lacks(check.NeedWebhook); lack.Reason != "" { // an earlier webhook may have ended all requests
			list.Add(item, reports.Gap{Reason: lack.Reason, Remedy: lack.Remedy})
		}
		if w.Config.Run != nil && w.Manifests.IsServedElsewhere(h) {
			list.Add(item, reports.Gap{
				Reason: "another workload serves the webhook", Remedy: "Check it in another run, with the program of that one.",
			})
		}
		item.Requests = w.counts.calls[h]
		if item.Requests == 0 {
			continue
		}
		list.Check(item)
		if d := w.counts.decisions[h]; d.Changed+d.Denied+d.Warned+d.Converted == 0 && w.hasAnswered(h) {
			list.Skip(item, reports.Gap{
				Key: "undecided " + item.String(), Reason: "the webhook has never denied, changed, converted or warned",
				Remedy: "Add a case in which it does (--tests). If it is only a stub, accept the gap in a baseline.",
			})
		}
		if w.hasVaried {
			unserved = append(unserved, w.listResources(list, h, rules)...)
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(registered), registration.compare) {
		late := &manifests.Webhook{Mutating: id.isMutating, Position: manifest.Position{File: w.Config.Path}}
		late.Name = id.name
		list.Skip(check.WebhookItem(late), reports.Gap{
			Reason: "the process has registered the webhook only for a while, or after the check",
			Remedy: "Add its configuration to the manifests.",
		})
	}
	return unserved, err
}

// kindResource is the kind of the item for a resource in the rules of a webhook.
const kindResource reports.ItemKind = "resource"

func (w *Webhook) listResources(list *reports.Checklist, h *manifests.Webhook, rules []rule) (unserved []reports.Item) {
	for _, named := range resourcesIn(rules) {
		item := reports.Item{
			Kind: kindResource, Name: named.String() + " of " + check.WebhookItem(h).Name, Position: h.Position,
		}
		for called, n := range w.counts.resources[h] {
			if (named.Group == "*" || named.Group == called.Group) &&
				manifests.MatchesPattern(named.Resource, called.Resource) {
				item.Requests += n
			}
		}
		switch {
		case item.Requests > 0:
			list.Check(item)
		case strings.Contains(named.String(), "*") || w.serves(named):
			list.Add(item, reports.Gap{
				Reason: "no request for the resource reaches the webhook",
				Remedy: "Add a case or a sample of this kind that the webhook selects.",
			})
		default:
			unserved = append(unserved, item)
		}
	}
	return unserved
}

type rule = admissionregistrationv1.RuleWithOperations

// resourcesIn returns each resource that some rules name once. The group and the name may be patterns.
func resourcesIn(rules []rule) (resources []schema.GroupResource) {
	for _, r := range rules {
		for _, group := range r.APIGroups {
			for _, name := range r.Resources {
				if named := (schema.GroupResource{Group: group, Resource: name}); !slices.Contains(resources, named) {
					resources = append(resources, named)
				}
			}
		}
	}
	return resources
}

// serves reports whether the API server serves a resource, whose name may have a subresource.
func (w *Webhook) serves(named schema.GroupResource) bool {
	name, subresource, _ := strings.Cut(named.Resource, "/")
	return slices.ContainsFunc(w.Resources(), func(r *check.Resource) bool {
		return r.Group == named.Group && r.Resource == name && (subresource == "" || r.Has(subresource))
	})
}

// registration identifies a webhook on the API server.
type registration struct {
	configuration, name string
	isMutating          bool
}

func (a registration) compare(b registration) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) }

// registrations has all rules that webhooks on the API server have had, except those of the check.
type registrations struct {
	client dynamic.Interface
	mu     sync.Mutex
	rules  map[registration][]rule
	// ofCases are the names of the configurations that cases have created.
	ofCases []string
}

// count returns the number of webhooks and rules so far.
func (r *registrations) count() (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rules := range r.rules {
		n += 1 + len(rules)
	}
	return n
}

func configurationResources() []schema.GroupVersionResource {
	version := admissionregistrationv1.SchemeGroupVersion
	return []schema.GroupVersionResource{
		version.WithResource("mutatingwebhookconfigurations"), version.WithResource("validatingwebhookconfigurations"),
	}
}

// watchRegistrations records the webhooks on the API server until Close is called. A process may remove a
// configuration again.
func (w *Webhook) watchRegistrations(ctx context.Context) error {
	client, err := dynamic.NewForConfig(w.target.RESTConfig())
	if err != nil {
		return err
	}
	w.registrations = &registrations{client: client, rules: map[registration][]rule{}}
	for _, resource := range configurationResources() {
		watcher, err := client.Resource(resource).Watch(ctx, metav1.ListOptions{})
		if err != nil {
			return fmt.Errorf("watch %s: %w", resource.Resource, err)
		}
		var reading sync.WaitGroup
		reading.Go(func() {
			defer utilruntime.HandleCrash()
			for event := range watcher.ResultChan() {
				if event.Type != watch.Error {
					_ = w.registrations.add(event.Object) // the list at the end has the same error
				}
			}
		})
		w.cleanups = append(w.cleanups, func() error {
			watcher.Stop()
			reading.Wait()
			return nil
		})
	}
	return nil
}

func (r *registrations) add(object runtime.Object) error {
	var stored admissionregistrationv1.MutatingWebhookConfiguration
	fields := object.(*unstructured.Unstructured).Object
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &stored); err != nil || isOwn(stored.Name) {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, h := range stored.Webhooks {
		id := registration{stored.Name, h.Name, stored.Kind == "MutatingWebhookConfiguration"}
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
func (w *Webhook) registeredWebhooks(ctx context.Context) (map[registration][]rule, error) {
	r := w.registrations
	if r == nil {
		return nil, nil
	}
	var errs []error
	for _, resource := range configurationResources() { // the watch may lag behind
		list, err := r.client.Resource(resource).List(ctx, metav1.ListOptions{})
		if err == nil {
			err = list.EachListItem(r.add)
		}
		errs = append(errs, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.rules, func(id registration, _ []rule) bool { return slices.Contains(r.ofCases, id.configuration) })
	return maps.Clone(r.rules), errors.Join(errs...)
}
