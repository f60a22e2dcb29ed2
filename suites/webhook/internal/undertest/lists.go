package undertest

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/footprint"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/registration"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
)

// This file finds out which webhooks there are, and which of them the requests have reached.

// Footprint says what the installation does to a cluster. It returns nil unless the manifests are
// installed, and the API server still runs.
func (w *Webhook) Footprint(ctx context.Context) *reports.Section {
	if w.Program.Proxy() == nil {
		return nil
	}
	return footprint.Describe(ctx, footprint.Run{
		Manifests: w.Manifests, Answers: w.Counts.Reactions(), Requests: w.Program.Proxy().Requests(),
		Undefined: w.Undefined, Redactor: w.Redactor(), Allows: w.API.Allows,
	})
}

// Decisions counts the answers of each webhook that a request has reached.
func (w *Webhook) Decisions() (all []reports.Decisions) {
	for _, h := range w.Manifests.AllWebhooks() {
		if d := w.Counts.Decisions(h); w.Reached(h) {
			d.Webhook = h.Title()
			all = append(all, d)
		}
	}
	return all
}

// Reached reports whether a request of a check has reached a webhook.
func (w *Webhook) Reached(h *manifests.Webhook) bool { return w.Counts.Calls(h) > 0 }

// ListSamples puts the author's samples on a list, and checks those that have reached a webhook.
func (w *Webhook) ListSamples(list *reports.Checklist) {
	for _, s := range w.Samples().Written {
		if s.Role != samples.Usable {
			continue
		}
		item := s.Item()
		gap := reports.Gap{
			Key: item.String() + " " + filepath.ToSlash(s.Position.File), Reason: "no request for the sample reaches a webhook",
			Remedy: "Check the rules, selectors and match conditions, and the namespace and the labels of the " +
				"sample. If its namespace needs labels, add the Namespace to the samples.",
		}
		if lack := w.Lacks(check.NeedWebhook); lack.Reason != "" {
			gap.Reason, gap.Remedy = lack.Reason, lack.Remedy
		}
		list.Add(item, gap)
		item.Requests = w.Counts.RequestsFor(s.Sample)
		if item.Requests > 0 || s.IsInvalid {
			list.Check(item)
		}
	}
}

// SampleTests returns a test for each of the author's samples.
func (w *Webhook) SampleTests() (tests []reports.Test) {
	for _, s := range w.Samples().Written {
		t := reports.Test{Item: s.Item()}
		if s.Role != samples.Usable {
			t.State = reports.TestNotApplicable
		} else if w.Counts.RequestsFor(s.Sample) == 0 {
			t.State = reports.TestNotChecked
		}
		tests = append(tests, t)
	}
	return tests
}

// ListWebhooks puts each webhook on a list that was registered at any time, and checks those that
// have decided a request. Unless only cases have run, it also lists the resources that their rules
// name. It returns the resources that the API server does not serve.
func (w *Webhook) ListWebhooks(ctx context.Context, list *reports.Checklist) (unserved []reports.Item, err error) {
	var history registration.History
	if w.Registration != nil {
		history, err = w.Registration.History(ctx)
	}
	for _, h := range w.Manifests.AllWebhooks() {
		item := check.WebhookItem(h)
		list.Add(item, reports.Gap{
			Reason: "no request reaches the webhook",
			Remedy: "Check the rules, selectors and match conditions. Add the CRDs to the manifests, " +
				"and a case that the webhook matches.",
		})
		if lack := w.Lacks(check.NeedWebhook); lack.Reason != "" { // an earlier webhook may have ended all requests
			list.Add(item, reports.Gap{Reason: lack.Reason, Remedy: lack.Remedy})
		}
		if !w.Serves(h) {
			list.Add(item, w.NotServed(h))
		}
		item.Requests = w.Counts.Calls(h)
		if gap := w.whyUnreliable(h); gap.Reason != "" {
			list.Skip(item, gap)
			continue
		}
		if item.Requests == 0 {
			continue
		}
		list.Check(item)
		if d := w.Counts.Decisions(h); d.Changed+d.Denied+d.Warned+d.Converted == 0 && w.Counts.HasAnswered(h) {
			list.Skip(item, reports.Gap{
				Key: "undecided " + item.String(), Reason: "the webhook has never denied, changed, converted or warned",
				Remedy: "Add a case in which it does one of these (--tests). If it is only a stub, accept the " +
					"gap in a baseline.",
			})
		}
		if w.hasVaried {
			unserved = append(unserved, w.listResources(list, h, slices.Concat(h.Rules, history.Rules[h]))...)
		}
	}
	listMissed(list, history)
	return unserved, err
}

// listMissed adds a gap for each webhook that the check has never registered.
func listMissed(list *reports.Checklist, history registration.History) {
	for _, h := range history.Missed {
		list.Skip(check.WebhookItem(h), reports.Gap{
			Reason: "the process has registered the webhook only for a while, or after the check",
			Remedy: "Add its configuration to the manifests.",
		})
	}
	for _, h := range history.MissedConversions {
		list.Skip(check.WebhookItem(h), reports.Gap{
			Reason: "the process has registered the conversion webhook, and Gatehouse does not connect to it",
			Remedy: "Add the CRD with its conversion to the manifests.",
		})
	}
}

// whyUnreliable returns a gap if the calls of a webhook do not show what it does in a cluster, or
// the zero value.
func (w *Webhook) whyUnreliable(h *manifests.Webhook) reports.Gap {
	key := "stored " + check.WebhookItem(h).String()
	switch {
	case !w.Serves(h):
		return reports.Gap{}
	case h.Origin == manifests.Deleted:
		return reports.Gap{
			Key: key, Reason: "the program has deleted the webhook from the API server",
			Remedy: "If it registers the webhook only while some object exists, such as a policy, add that object to " +
				"the manifests.",
		}
	case w.keepsChanging && len(h.Rewritten) > 0:
		return reports.Gap{
			Key: key, Reason: "the program keeps changing the webhook while the checks run",
			Remedy: "Turn that off with a flag of the program, or accept the gap in a baseline.",
		}
	}
	return w.onlyNotFound()
}

// kindResource is the kind of the item for a resource in the rules of a webhook.
const kindResource reports.ItemKind = "resource"

func (w *Webhook) listResources(
	list *reports.Checklist, h *manifests.Webhook, rules []admissionregistrationv1.RuleWithOperations,
) (unserved []reports.Item) {
	for _, named := range resourcesIn(rules) {
		item := reports.Item{
			Kind: kindResource, Name: named.String() + " of " + h.Title(), Position: h.Position,
		}
		item.Requests = w.Counts.CallsFor(h, named)
		switch {
		case item.Requests > 0:
			list.Check(item)
		case strings.Contains(named.String(), "*") || w.API.Serves(named):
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

// resourcesIn returns each resource that some rules name once. The group and the name may be
// patterns.
func resourcesIn(rules []admissionregistrationv1.RuleWithOperations) (resources []schema.GroupResource) {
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
