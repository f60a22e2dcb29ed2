// Package reach counts which webhooks, resources and samples the requests of a run reached, and
// what the webhooks decided; see [Counts]. Package undertest reports a gap for each of them that no
// request reached.
package reach

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"slices"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Object is a Kubernetes object as decoded JSON.
type Object = edit.Object

// Counts holds statistics about the calls of the webhooks under test.
type Counts struct {
	calls, responses map[*installation.Webhook]int
	decisions        map[*installation.Webhook]reports.Decisions
	// reactions records what the webhooks denied and changed.
	reactions Responses
	// requests is the number of requests that checks and cases sent to the API server.
	requests int
	// ofChecks is the number of webhook calls that checks, not cases, caused.
	ofChecks int
	// resources counts the calls of each webhook by resource. The name may include a subresource,
	// as in pods/exec.
	resources map[*installation.Webhook]map[schema.GroupResource]int
	// kinds counts the requests by the resource that they were sent to.
	kinds map[schema.GroupVersionResource]reports.KindCounts
	// samples counts, for each unedited sample, the requests that reached a webhook.
	samples map[*check.Sample]int
	// withoutToken holds the names of the containers that webhooks added to pods and that do not
	// mount the service account token.
	withoutToken sets.Set[string]
	// skips has the requests that each webhook did not get, and skipped has their keys.
	skips   map[*installation.Webhook][]skip
	skipped sets.Set[skipKey]
}

// NewCounts returns an empty Counts.
func NewCounts() *Counts {
	return &Counts{
		calls: map[*installation.Webhook]int{}, responses: map[*installation.Webhook]int{},
		decisions: map[*installation.Webhook]reports.Decisions{}, withoutToken: sets.New[string](),
		resources: map[*installation.Webhook]map[schema.GroupResource]int{}, samples: map[*check.Sample]int{},
		reactions: Responses{}, kinds: map[schema.GroupVersionResource]reports.KindCounts{},
		skips: map[*installation.Webhook][]skip{}, skipped: sets.New[skipKey](),
	}
}

func (n *Counts) countCalls(r *check.Result, origin Origin) {
	n.withoutToken.Insert(addedWithoutToken(r)...)
	n.addToKind(r)
	for _, c := range r.Calls {
		n.calls[c.Webhook]++
		if c != r.Broken && c.Problem() == "" {
			n.responses[c.Webhook]++
			n.addDecision(c, r)
			n.reactions.Add(c, origin)
		}
		if n.resources[c.Webhook] == nil {
			n.resources[c.Webhook] = map[schema.GroupResource]int{}
		}
		name := path.Join(c.Request.Resource.Resource, c.Request.SubResource)
		n.resources[c.Webhook][schema.GroupResource{Group: c.Request.Resource.Group, Resource: name}]++
	}
}

// addToKind counts a request for its kind, if it has reached a webhook.
func (n *Counts) addToKind(r *check.Result) {
	if !r.HasReached() {
		return
	}
	resource := resourceOf(r)
	k := n.kinds[resource]
	switch {
	case r.Denied():
		k.Denied++
	case r.Allowed() || r.IsConnected():
		k.Allowed++
		if r.HasEffectivePatch() {
			k.Changed++
		}
		if slices.ContainsFunc(r.Calls, func(c *check.Call) bool { return c.Webhook.IsConversion }) {
			k.Converted++
		}
	}
	n.kinds[resource] = k
}

// resourceOf returns the resource of a request that has reached a webhook.
func resourceOf(r *check.Result) schema.GroupVersionResource {
	for _, c := range r.Calls {
		if requested := c.Request.RequestResource; requested != nil {
			return schema.GroupVersionResource(*requested)
		}
	}
	// A ConversionReview does not name the request.
	apiVersion := fmt.Sprint(cmp.Or(r.Old["apiVersion"], r.Object["apiVersion"]))
	return schema.ParseGroupResource(r.Calls[0].Webhook.Configuration).WithVersion(path.Base(apiVersion))
}

// OfKind returns the numbers of requests for a resource. The other fields of the result are empty.
func (n *Counts) OfKind(r *check.Resource) reports.KindCounts { return n.kinds[r.GroupVersionResource] }

// addDecision counts the decision in a valid response.
func (n *Counts) addDecision(c *check.Call, r *check.Result) {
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

// HasAnswered reports whether a webhook gave at least one valid response.
func (n *Counts) HasAnswered(h *installation.Webhook) bool { return n.responses[h] > 0 }

// addedWithoutToken returns the names of the containers that the webhooks added to a new pod and
// that do not mount the service account token.
func addedWithoutToken(r *check.Result) []string {
	if len(r.Calls) == 0 || len(r.Before)+len(r.After) > 0 { // Before and After can add containers too
		return nil
	}
	first, last := r.Calls[0].Request, r.Calls[len(r.Calls)-1].Request
	var sent, lastSeen Object
	if first.Kind.Kind != "Pod" || first.Operation != admissionv1.Create ||
		json.Unmarshal(first.Object.Raw, &sent) != nil || json.Unmarshal(last.Object.Raw, &lastSeen) != nil {
		return nil
	}
	// If the pod was denied, r.Object does not contain it, so also look at the last review.
	return append(workloads.AddedWithoutToken(sent, lastSeen), workloads.AddedWithoutToken(sent, r.Object)...)
}

// AddStep counts a request that a check sent.
func (n *Counts) AddStep() { n.requests++ }

// AddForCase counts a request of a case, and its calls.
func (n *Counts) AddForCase(r *check.Result) {
	n.requests++
	n.countCalls(r, FromCase)
}

// AddForInput counts the calls of a step that a check has evaluated for an input.
func (n *Counts) AddForInput(r *check.Result, in check.Input) {
	origin := Generated
	if len(r.Calls) > 0 && in.Sample != nil && !in.IsEdited() {
		sample := cmp.Or(in.Sample.Workload, in.Sample)
		n.samples[sample]++
		if sample.Position.File != "" {
			origin = FromSample
		}
	}
	n.ofChecks += len(r.Calls)
	n.countCalls(r, origin)
}

// Requests returns the number of requests that checks and cases sent to the API server.
func (n *Counts) Requests() int { return n.requests }

// RequestsFor returns the number of requests for an unedited sample that have reached a webhook.
func (n *Counts) RequestsFor(s *check.Sample) int { return n.samples[s] }

// HasCallsForInputs reports whether a step of a check has reached a webhook.
func (n *Counts) HasCallsForInputs() bool { return n.ofChecks > 0 }

// Calls returns the number of calls of a webhook.
func (n *Counts) Calls(h *installation.Webhook) int { return n.calls[h] }

// CallsFor returns the number of calls of a webhook for a resource in its webhook rules. The group
// and the name may be patterns.
func (n *Counts) CallsFor(h *installation.Webhook, named schema.GroupResource) (sum int) {
	for called, count := range n.resources[h] {
		if installation.MatchesEntry(named, called) {
			sum += count
		}
	}
	return sum
}

// Decisions counts the valid responses of a webhook.
func (n *Counts) Decisions(h *installation.Webhook) reports.Decisions { return n.decisions[h] }

// Reactions returns what the webhooks denied and changed. The caller must not modify the result.
func (n *Counts) Reactions() Responses { return n.reactions }

// ContainersWithoutToken returns the names of the containers that webhooks added to pods and that
// do not mount the service account token.
func (n *Counts) ContainersWithoutToken() []string { return sets.List(n.withoutToken) }
