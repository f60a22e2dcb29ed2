// Package compare sends the same requests to two API servers with different rules, and finds the
// differences in their answers. Start reading at [Comparison.Run].
package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

type operation = admissionregistrationv1.OperationType

// Comparison compares two sides. Set the first group of fields and call Run.
type Comparison struct {
	Old, New *Side
	// Rule is the one that a difference breaks.
	Rule reports.Rule
	// Samples are used in addition to those of the sides.
	Samples []*check.Sample
	Inputs  int
	Target  target.Options
	// Focus selects samples by their kinds.
	Focus    *regexp.Regexp
	Progress func(string)
	// Sandbox learns what is being worked on. It may be nil.
	Sandbox *source.Sandbox

	// Info describes the API servers.
	Info reports.TargetInfo
	// Requests is the number of requests that both sides have answered.
	Requests    int
	Differences []Difference
	Statistics  []string
	// Summaries has the outcomes for each verb.
	Summaries []check.Summary
	// Unsent are the given samples that no rule matches.
	Unsent []*check.Sample

	sent        []*check.Sample
	answered    map[*check.Sample]int // the requests that both sides have answered
	namespaces  []check.Object        // the first one matches the selectors of both sides
	labels      []label               // to try on objects
	constraints []*constraint         // of the CRDs, that differ
	found       []check.Input         // by the search
	tried       sets.Set[string]      // the edits of the current verb
	details     map[detailKey]Difference
}

// detailKey identifies a difference that one request has shown.
type detailKey struct {
	result *check.Result
	cause  string
}

// Difference is a kind of difference, with the smallest request that shows it.
type Difference struct {
	// Finding has the position of the expression that has rejected the request, or else the path of a side.
	reports.Finding

	kind string
	// resource has the form of the name of a CRD.
	resource string
	// field is the one that is invalid or has another value, without indexes, or "".
	field string
	// expression is the one that has rejected the request, if any.
	expression check.Expression
	// policies are those that have applied to the request on a side.
	policies sets.Set[string]
}

// Run starts the servers, and sends the samples and their variations as creates, updates and deletes.
func (c *Comparison) Run(ctx context.Context) (err error) {
	for _, pair := range [][2]*Side{{c.Old, c.New}, {c.New, c.Old}} {
		if n := pair[0].borrow(pair[1]); n > 0 {
			c.Statistics = append(c.Statistics,
				fmt.Sprintf("%s gets %s of %s without rules", pair[0].Name, reports.Count(n, "CRD"), pair[1].Name))
		}
	}
	for _, s := range []*Side{c.Old, c.New} {
		defer func() { err = errors.Join(err, s.stop()) }()
		if err := s.start(ctx, c.Target); err != nil {
			return err
		}
	}
	c.Info, c.details = c.New.info(), map[detailKey]Difference{}
	c.answered = map[*check.Sample]int{}
	if err := c.prepare(ctx); err != nil {
		return err
	}
	c.search(ctx)
	// One verb after the other, so that the stored object seldom changes.
	known := sets.New[string]()
	for i, run := range []check.Func{c.create, c.update, c.delete} {
		c.tried = sets.New[string]()
		summaries, statistics, err := check.Run(ctx, c.New.rules(), check.Options{
			Samples: c.sent, Found: c.found, Vary: c.vary,
			Checks: []*check.Check{{Rule: c.Rule, Needs: check.NeedServer, Scope: check.Inputs, Run: run}},
			Inputs: c.Inputs, Progress: c.Progress, ShrinksFully: true, OmitsStatistics: i > 0,
			IsKnown: func(f check.Finding) bool { return known.Has(f.Cause) },
		})
		for _, f := range summaries[0].Findings {
			if !known.Has(f.Cause) {
				c.Differences = append(c.Differences, c.details[detailKey{f.Result, f.Cause}])
			}
			known.Insert(f.Cause)
		}
		c.Summaries = append(c.Summaries, summaries...)
		if err := cmp.Or(err, c.Old.rules().Err()); err != nil {
			return err
		}
		if i == 0 {
			c.Statistics = append(c.Statistics, statistics...)
		}
	}
	return nil
}

// prepare gives both sides the same namespaces, samples and variations.
func (c *Comparison) prepare(ctx context.Context) error {
	before, after := c.Old.rules(), c.New.rules()
	both := edit.Edits{}
	own := before.NewNamespace(check.Namespace)
	for _, change := range edit.Diff(nil, own, after.NewNamespace(check.Namespace)) {
		both = append(both, edit.Edit{Op: edit.Set, Path: change.Path, Value: cmp.Or(change.New, change.Old)})
	}
	c.namespaces = []check.Object{both.Apply(own)}
	if len(both) > 0 {
		c.namespaces = append(c.namespaces, before.NewNamespace("selected-by-old"),
			after.NewNamespace("selected-by-new"))
	}
	c.addNamespaces()
	c.labels = c.labelsToTry(func(s undertest.Selection) *metav1.LabelSelector { return s.ObjectSelector })
	samples, namespaces := c.samples()
	samples = slices.DeleteFunc(samples, func(s *check.Sample) bool { return !c.Focus.MatchString(fmt.Sprint(s.Object["kind"])) })
	c.sent = samples
	if len(samples) == 0 {
		return &reports.InputError{Err: errors.New("the rules of both sides match no selected resource that both servers have")}
	}
	markSimilar(after, samples)
	for _, s := range []*Side{c.Old, c.New} {
		err := s.rules().Use(ctx, slices.Concat(c.namespaces, namespaces), tables.Objects(s.manifests), samples)
		if err == nil && s.policies != nil {
			err = s.server.AddPolicies(ctx, s.manifests)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// markSimilar marks the samples whose fields all occur in earlier samples of their kind, so that a dump of a
// cluster is not varied object by object.
func markSimilar(tested check.UnderTest, samples []*check.Sample) {
	seen := map[*check.Resource]sets.Set[string]{}
	for _, s := range samples {
		r, fields := tested.ResourceOf(s.Object), generate.Fields(tested.SchemaOf(s.Object), s.Object)
		if seen[r] != nil && seen[r].HasAll(fields...) {
			s.Source = check.Similar
		} else {
			s.Source = check.Admitted
		}
		seen[r] = seen[r].Union(sets.New(fields...))
	}
}

// samples returns the given samples that a side matches, and a generated one of each other matched kind. It
// also returns the namespaces among the given samples.
func (c *Comparison) samples() (samples []*check.Sample, namespaces []check.Object) {
	isMatched := func(object check.Object) bool {
		return c.Old.rules().ResourceOf(object) != nil && c.New.rules().ResourceOf(object) != nil &&
			(c.Old.matches(object) || c.New.matches(object))
	}
	kinds := sets.New[any]()
	for _, s := range slices.Concat(c.Samples, c.Old.samples, c.New.samples) {
		s.Object = edit.Without(check.AsWritten(s.Object), "status")
		isSame := func(other *check.Sample) bool { return reflect.DeepEqual(s.Object, other.Object) }
		switch {
		case s.Object["kind"] == "Namespace" && !isMatched(s.Object):
			namespaces = append(namespaces, s.Object)
		case !isMatched(s.Object):
			c.Unsent = append(c.Unsent, s)
		case !slices.ContainsFunc(samples, isSame):
			samples = append(samples, s)
			kinds.Insert(s.Object["kind"])
		}
	}
	for _, r := range c.New.rules().Resources() {
		if kind := r.Empty(); isMatched(kind) && !kinds.Has(r.Kind) {
			for _, s := range []*Side{c.Old, c.New} { // with the labels that each of them selects
				object := s.rules().NewSample(s.rules().ResourceOf(kind), "sample")
				if len(samples) == 0 || !reflect.DeepEqual(object, samples[len(samples)-1].Object) {
					samples = append(samples, &check.Sample{Object: object, Source: check.Admitted})
				}
			}
		}
	}
	return samples, namespaces
}

// vary returns the variations of a sample: alternately those from the schemas of both sides.
// Edits that earlier samples of its kind have had come last.
func (c *Comparison) vary(object check.Object, schema *edit.Schema) []edit.Edits {
	lists := [][]edit.Edits{generate.Variations(object, schema),
		generate.Variations(object, c.Old.rules().SchemaOf(object)), generate.Duplicates(object, schema)}
	var fresh, repeated []edit.Edits
	for i := range max(len(lists[0]), len(lists[1]), len(lists[2])) {
		for _, list := range lists {
			if i >= len(list) {
				continue
			}
			if key := fmt.Sprint(object["kind"], list[i][0].Op, list[i][0].Path.Field(),
				list[i][0].Value); c.tried.Has(key) {
				repeated = append(repeated, list[i])
			} else if len(fresh) < c.Inputs {
				fresh = append(fresh, list[i])
				c.tried.Insert(key)
			}
		}
	}
	return append(fresh, repeated...)
}

func (c *Comparison) create(p *check.Pass) check.Outcome {
	object := p.Input.Object()
	outcome, isRejected := c.compare(p, check.Creation(object))
	if !isRejected && p.IsEdited() {
		return outcome
	}
	// A side may not select the object with other labels, or in another namespace.
	var others []check.Object
	for _, l := range c.labels {
		others = append(others, l.on(object))
	}
	for _, namespace := range c.namespaces[1:] {
		if path := (edit.Path{"metadata", "namespace"}); path.Get(object) == check.Namespace {
			others = append(others, edit.With(object, edit.Path{"metadata", "name"}.Get(namespace), path...))
		}
	}
	for _, other := range others {
		ofOther, _ := c.compare(p, check.Creation(other))
		outcome = check.Join(outcome, ofOther)
	}
	return outcome
}

func (c *Comparison) update(p *check.Pass) check.Outcome {
	if p.Edits.Touch("metadata", "name") || p.Edits.Touch("metadata", "namespace") {
		return check.NotApplicable("an update cannot rename an object")
	}
	old, updated := p.Sample.Object, p.Input.Object()
	if !p.IsEdited() {
		updated = edit.With(old, "yes", "metadata", "annotations", "example.com/reviewed")
	}
	step := check.Update("update", "UPDATE", old, updated)
	if p.Edits.Touch("status") && p.ResourceOf(old).Has("status") {
		step.Title, step.Subresource = "UPDATE of the status", "status"
	}
	outcome, _ := c.compare(p, step)
	return outcome
}

func (c *Comparison) delete(p *check.Pass) check.Outcome {
	old := p.Input.Object()
	if p.IsEdited() && !c.Old.matches(old, "DELETE") && !c.New.matches(old, "DELETE") {
		return check.NotApplicable("no rule matches DELETE")
	}
	outcome, _ := c.compare(p, check.Step{ID: "delete", Title: "DELETE", Verb: check.Delete, Old: old})
	return outcome
}

// send makes a step on a side.
func (c *Comparison) send(ctx context.Context, s *Side, step check.Step) *check.Result {
	if s.webhook != nil && !s.webhook.Prepare(ctx, step) {
		return &check.Result{Step: step}
	}
	r := s.rules().Send(ctx, step)
	s.rules().Count(r, check.Input{})
	s.Coverage.Add(s.tested, r.Decisions)
	return r
}

// sendToBoth makes a step on both sides. It reports false if a side cannot store the old object.
func (c *Comparison) sendToBoth(ctx context.Context, step check.Step) (before, after *check.Result, ok bool) {
	before, after = c.send(ctx, c.Old, step), c.send(ctx, c.New, step)
	if before.Code == 0 || after.Code == 0 {
		return before, after, false
	}
	c.Requests++
	c.Old.observe(before)
	c.New.observe(after)
	return before, after, true
}

// compare makes a step on both sides. It also reports whether both sides reject the request.
func (c *Comparison) compare(p *check.Pass, step check.Step) (outcome check.Outcome, isRejected bool) {
	step.User, step.Overrides = p.Sample.User, p.Sample.Overrides
	before, after, ok := c.sendToBoth(p.Context(), step)
	if !ok {
		return check.Join(check.Unanswered(before), check.Unanswered(after)), false
	}
	outcome = check.Passed()
	c.answered[p.Sample]++
	d := Difference{kind: fmt.Sprint(p.Sample.Object["kind"]), policies: appliedIn(before).Union(appliedIn(after))}
	d.Position, d.resource = tree.Position{File: c.New.Path}, p.ResourceOf(p.Sample.Object).GroupResource().String()
	d.Item, d.Focus = kindItem(d.kind), "^"+d.kind+"$"
	report := func(cause, summary string, values [2]string) {
		d.Message = fmt.Sprintf("%s of this %s %s", step.Title, d.kind, summary)
		d.Evidence = []reports.Evidence{
			{Difference: &reports.Difference{Names: [2]string{c.Old.Name, c.New.Name}, Values: values}},
			{Title: "the request as a case", Text: c.caseOf(after.WithoutSecrets())},
		}
		c.details[detailKey{after, cause}] = d
		outcome = check.Join(outcome,
			check.Failed(check.Finding{Result: after, Cause: cause, Fault: cause, Message: cause}))
	}
	answers := [2]string{answer(before), answer(after)}
	switch {
	case !before.Allowed() && !after.Allowed():
		return outcome, true
	case !after.Allowed():
		report(c.New.explain(&d, after, p.Edits), "is allowed by the old rules and rejected by the new ones", answers)
		return outcome, false
	case !before.Allowed():
		report(c.Old.explain(&d, before, p.Edits), "is rejected by the old rules and allowed by the new ones", answers)
		return outcome, false
	}
	// The texts of warnings may differ, as those of denials.
	if len(before.Warnings) != len(after.Warnings) {
		side := c.Old
		if len(after.Warnings) > len(before.Warnings) {
			side = c.New
		}
		d.Key = fmt.Sprintf("%s-warns %s", side.Name, d.kind)
		report(d.Key, "gets more warnings from the "+side.Name+" rules", answers)
	}
	if side := c.auditor(before, after); side != nil {
		d.Key = fmt.Sprintf("%s-audits %s", side.Name, d.kind)
		report(d.Key, "is recorded as a violation only by the "+side.Name+" rules", answers)
	}
	if step.Verb == check.Delete {
		return outcome, false
	}
	for _, change := range c.changes(p.Context(), before, after) {
		change = after.Conceal(change)
		d.field = indexes.ReplaceAllString(change.Path.String(), "")
		d.Key = fmt.Sprintf("other-result %s %s", d.kind, change.Path.Field())
		report(d.Key, "gives another object", [2]string{value(change.Path, change.Old), value(change.Path, change.New)})
	}
	return outcome, false
}

// auditor returns the only side that allows a request with a violation for the audit log, or nil.
func (c *Comparison) auditor(before, after *check.Result) *Side {
	audits := func(r *check.Result) bool { return len(r.Violations()) > 0 && len(r.Warnings) == 0 }
	switch {
	case len(before.Warnings) != len(after.Warnings), audits(before) == audits(after):
		return nil
	case audits(before):
		return c.Old
	}
	return c.New
}

// appliedIn returns the names of the policies that have applied to a request.
func appliedIn(r *check.Result) sets.Set[string] {
	names := sets.New[string]()
	for _, step := range r.Decisions {
		if step.Plugin != reports.CRD && step.Outcome != decision.Skipped {
			names.Insert(step.Configuration)
		}
	}
	return names
}

// changes returns the differences of two resulting objects, except for values that API servers choose.
func (c *Comparison) changes(ctx context.Context, before, after *check.Result) []edit.Change {
	from, to := check.AsWritten(before.Object), check.AsWritten(after.Object)
	if before.Object == nil || after.Object == nil { // an object with this name exists
		return nil
	}
	schema := c.New.rules().SchemaOf(to)
	chosen := edit.Diff(schema, before.Previous, after.Previous)
	if len(edit.Changes(schema, from, to, chosen)) == 0 {
		return nil
	}
	repeated := check.AsWritten(c.send(ctx, c.Old, before.Step).Object)
	return edit.Changes(schema, from, to, append(chosen, edit.Diff(schema, from, repeated)...))
}

func (c *Comparison) caseOf(step check.Step) string {
	context := casetext.Context{Namespace: c.namespaces[0]}
	for _, namespace := range c.namespaces {
		if (edit.Path{"metadata", "name"}).Get(namespace) == (edit.Path{"metadata",
			"namespace"}).Get(step.Body) {
			context.Namespace = namespace
		}
	}
	return context.Case("difference", step, nil)
}

func answer(r *check.Result) string {
	if r.Allowed() {
		return strings.Join(append([]string{"allowed"}, r.Warnings...), "; warning: ")
	}
	return cmp.Or(r.Problem, r.Reason())
}

func value(path edit.Path, v any) string {
	if v == nil {
		return path.String() + " is absent"
	}
	return path.String() + ": " + edit.Brief(v)
}

// particulars matches the parts of a message that depend on the object: values, names and indexes.
var particulars = regexp.MustCompile(`\{.*\}|"[^"]*"|-?\d+`)

// explain adds to a difference why only this side rejects a request. It returns what distinguishes the
// rejection from those for other reasons. That may be a part of a message, which the key must not have.
func (s *Side) explain(d *Difference, r *check.Result, edits edit.Edits) (cause string) {
	d.Key, d.Position = "only-"+s.Name+"-rejects ", tree.Position{File: s.Path}
	if len(r.Causes) > 0 {
		d.field = indexes.ReplaceAllString(r.Causes[0].Field, "")
	}
	x := r.Violation
	for _, step := range r.Decisions {
		if failed := check.Errors(step); x == nil && len(failed) > 0 && r.FitsSchema() {
			x = &failed[0].Expression
		}
	}
	if x != nil {
		if owner := rules.Owner(s.tested, *x); owner != nil {
			d.Key += x.Name + " " + s.Coverage.First(owner, x.Path)
			d.Position = format.PositionOf(owner, x.Path)
			d.expression = check.Expression{Kind: x.Kind, Name: x.Name, Path: s.Coverage.First(owner, x.Path)}
			return d.Key
		}
	}
	if len(r.Causes) > 0 && r.Causes[0].Field != "" {
		d.Key += fmt.Sprint(d.kind, " ", d.field, " ", r.Causes[0].Type)
		return s.Name + particulars.ReplaceAllString(r.Causes[0].Field+": "+r.Causes[0].Message, "*")
	}
	d.Key += fmt.Sprint(d.kind, " ", r.ID, " ", edits.Paths())
	return s.Name + particulars.ReplaceAllString(answer(r), "*")
}
