package check

import (
	"encoding/json"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
)

// effects has what edits have done to the samples on which all checks have run, by the kind and the
// edits. If they do the same to another sample, its updates and deletions would show little, so it
// gets none. It still gets the first request, because a bug may need that sample. So a run can miss
// a bug that needs a certain sample, a certain edit and a second request.
type effects map[string]sets.Set[string]

func editsOf(in Input) string {
	edits, _ := json.Marshal(in.Edits) // no error for plain data
	return fmt.Sprint(in.Sample.Object["apiVersion"], " ", in.Sample.Object["kind"], " ", string(edits))
}

// add keeps the effect of a variation. p has the results of its checks.
func (e effects) add(in Input, p *Pass) {
	// After a finding, p has only the rest of the edits.
	if key := editsOf(in); key == editsOf(p.Input) && len(p.broken) == 0 && p.mayShareEffect() {
		e[key] = e[key].Union(sets.New(p.effect()).Delete(""))
	}
}

// repeatsEffect reports whether a variation needs no more than its first request, which it may send.
func (r *run) repeatsEffect(p *Pass, known effects) bool {
	others := known[editsOf(p.Input)]
	return len(others) > 0 && p.mayShareEffect() && others.Has(p.effect()) &&
		!slices.ContainsFunc(p.findings, func(f Finding) bool { return !r.isSeen(f) })
}

// mayShareEffect is false if the edits have the values of a denied case, which an update must not get
// past the webhook, or if the sample itself hides what they do.
func (p *Pass) mayShareEffect() bool {
	return !p.IsFromDenied && len(p.brokenForSample) == 0 && p.Base().Allowed()
}

// effect describes the result of the first request of a variation: its code, its webhooks, their
// denials, and the patches of the sample that it lacks. It is "" for a result that needs all checks, such
// as a patch of a further field: only a second request shows whether that is idempotent.
func (p *Pass) effect() string {
	r := p.Do(p.write())
	if r.Code == 0 || r.MayBeWrong() || r.HasStackTraces() ||
		(r.Allowed() && !p.Base().patchedFields().IsSuperset(r.patchedFields())) {
		return ""
	}
	var calls []string
	for _, c := range r.Calls {
		calls = append(calls, fmt.Sprint(c.Webhook, " ", c.Response.Allowed, " ", c.DenialKey()))
	}
	return fmt.Sprint(r.Code, calls, sets.List(p.Base().patchedFields().Difference(r.patchedFields())))
}

func (r *Result) patchedFields() sets.Set[string] {
	fields := sets.New[string]()
	for _, c := range r.Calls {
		for _, change := range c.Changes() {
			fields.Insert(fmt.Sprint(c.Webhook, " ", change.Path.Field()))
		}
	}
	return fields
}
