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

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rows"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/server"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

type operation = admissionregistrationv1.OperationType

// Comparison compares two sides. Set the first group of fields and call Run.
type Comparison struct {
	Old, New *Side
	// Samples are used in addition to those of the sides.
	Samples  []*check.Sample
	Inputs   int
	Target   target.Options
	Progress func(string)

	// Info describes the API servers.
	Info reports.TargetInfo
	// Requests is the number of requests that both sides have answered.
	Requests    int
	Differences []Difference
	Notes       []string

	namespaces []check.Object // the first one matches the selectors of both sides
	labels     []label        // to try on objects
	hints      *generate.Hints
	tried      sets.Set[string] // the edits of the current verb
	details    map[*check.Result]Difference
	err        error
}

// Difference is a kind of difference, with the smallest request that shows it.
type Difference struct {
	// Key is the same in each run.
	Key, Summary string
	// Position is that of the expression that has rejected the request, or else the path of a side.
	Position tree.Position
	// Old and New are the answers.
	Old, New string
	// Row is a row for a table that makes the request.
	Row string
	// Objects are those in the request.
	Objects []check.Object
}

// Run starts the servers, and sends the samples and their variations as creates, updates and deletes.
func (c *Comparison) Run(ctx context.Context) (err error) {
	for _, pair := range [][2]*Side{{c.Old, c.New}, {c.New, c.Old}} {
		if n := pair[0].borrow(pair[1]); n > 0 {
			c.notef("%s gets the definitions that only %s has, without their rules: %d.", pair[0].Path, pair[1].Path, n)
		}
	}
	for _, s := range []*Side{c.Old, c.New} {
		defer func() { err = errors.Join(err, s.stop()) }()
		if err := s.start(ctx, c.Target); err != nil {
			return err
		}
	}
	c.Info, c.details = c.New.server.Target.Info(), map[*check.Result]Difference{}
	if err := c.prepare(ctx); err != nil {
		return err
	}
	// One verb after the other, so that the stored object seldom changes.
	known := sets.New[string]()
	for i, run := range []func(*check.Pass){c.create, c.update, c.delete} {
		c.tried = sets.New[string]()
		outcomes, notes, err := check.Run(ctx, c.New.env, check.Options{
			Checks: []*check.Check{{ID: "difference", Needs: check.NeedServer, Scope: check.Inputs, Run: run}},
			Inputs: c.Inputs, Baseline: known, Progress: c.Progress, ShrinksFully: true, OmitsNotes: i > 0,
		})
		for _, f := range outcomes[0].Findings {
			c.Differences = append(c.Differences, c.details[f.Result])
			known.Insert(f.Keys...)
		}
		for _, f := range outcomes[0].Unconfirmed {
			c.notef("A difference did not occur again: %s.", f.Cause)
		}
		if err := cmp.Or(err, c.err); err != nil {
			return err
		}
		if i == 0 {
			c.Notes = append(c.Notes, notes...)
		}
	}
	return nil
}

func (c *Comparison) notef(format string, args ...any) {
	c.Notes = append(c.Notes, fmt.Sprintf(format, args...))
}

// prepare gives both sides the same namespaces, samples and variations.
func (c *Comparison) prepare(ctx context.Context) error {
	before, after := c.Old.env, c.New.env
	both := generate.Edits{}
	for _, change := range generate.Diff(before.NewNamespace(check.Namespace), after.NewNamespace(check.Namespace)) {
		both = append(both, generate.Edit{Op: generate.Set, Path: change.Path, Value: cmp.Or(change.New, change.Old)})
	}
	c.namespaces = []check.Object{both.Apply(before.NewNamespace(check.Namespace))}
	if len(both) > 0 {
		c.namespaces = append(c.namespaces, before.NewNamespace("selected-by-old"),
			after.NewNamespace("selected-by-new"))
	}
	c.addNamespaces()
	c.labels = c.labelsToTry(func(h *manifests.Webhook) *metav1.LabelSelector { return h.ObjectSelector })
	samples, namespaces := c.samples()
	if len(samples) == 0 {
		return &reports.InputError{Err: errors.New("the rules of both sides match no resource that both servers have")}
	}
	params := server.Objects(slices.Concat(c.Old.manifests, c.New.manifests))
	words := rules.WordsOf(slices.Concat(c.Old.tested, c.New.tested))
	if c.hints = words.Hints(params); len(words.Reads("request", "userInfo")) > 0 {
		c.notef("Not checked: other users than those of the cases, although an expression reads request.userInfo.")
	}
	c.hints.Values = append(c.hints.Values, words.Lengths()...)
	after.MarkSimilar(samples, nil)
	after.Vary = c.vary
	for _, s := range []*Side{c.Old, c.New} {
		err := s.env.Use(ctx, slices.Concat(c.namespaces, namespaces), server.Objects(s.manifests), samples)
		if err == nil && s.env.Policies != nil {
			err = s.server.AddPolicies(ctx, s.manifests)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// samples returns the given samples that a side matches, and a generated one of each other matched kind. It
// also returns the namespaces among the given samples.
func (c *Comparison) samples() (samples []*check.Sample, namespaces []check.Object) {
	isMatched := func(object check.Object) bool {
		return c.Old.env.ResourceOf(object) != nil && c.New.env.ResourceOf(object) != nil &&
			(c.Old.matches(object) || c.New.matches(object))
	}
	kinds, ignored := sets.New[any](), sets.New[string]()
	for _, s := range slices.Concat(c.Samples, c.Old.samples, c.New.samples) {
		s.Object, s.Source = generate.Without(check.AsWritten(s.Object), "status"), check.Admitted
		isSame := func(other *check.Sample) bool { return reflect.DeepEqual(s.Object, other.Object) }
		switch {
		case s.Object["kind"] == "Namespace" && !isMatched(s.Object):
			namespaces = append(namespaces, s.Object)
		case !isMatched(s.Object):
			ignored.Insert(fmt.Sprint(s.Object["kind"]))
		case !slices.ContainsFunc(samples, isSame):
			samples = append(samples, s)
			kinds.Insert(s.Object["kind"])
		}
	}
	if len(ignored) > 0 {
		c.notef("Not sent, because no rule matches them or a side does not serve them: %s.",
			strings.Join(sets.List(ignored), ", "))
	}
	for _, r := range c.New.env.Resources() {
		if kind := (check.Object{"apiVersion": r.GroupVersion().String(), "kind": r.Kind}); isMatched(kind) &&
			!kinds.Has(r.Kind) {
			for _, s := range []*Side{c.Old, c.New} { // with the labels that each of them selects
				object := s.env.NewSample(s.env.ResourceOf(kind), "sample")
				if len(samples) == 0 || !reflect.DeepEqual(object, samples[len(samples)-1].Object) {
					samples = append(samples, &check.Sample{Object: object, Source: check.Admitted})
				}
			}
		}
	}
	return samples, namespaces
}

// vary returns the variations of a sample: alternately those for the expressions and those from the schemas.
// Edits that earlier samples of its kind have had come last.
func (c *Comparison) vary(object check.Object, schema *generate.Schema) []generate.Edits {
	lists := [][]generate.Edits{c.hints.Variations(object, schema), generate.Variations(object, schema),
		generate.Variations(object, c.Old.env.SchemaOf(object)), generate.Duplicates(object, schema)}
	var fresh, repeated []generate.Edits
	for i := range max(len(lists[0]), len(lists[1]), len(lists[2]), len(lists[3])) {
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

func (c *Comparison) create(p *check.Pass) {
	object := p.Input.Object()
	if isRejected := c.compare(p, check.Creation(object)); !isRejected && p.IsEdited() {
		return
	}
	// A side may not select the object with other labels, or in another namespace.
	for _, l := range c.labels {
		c.compare(p, check.Creation(l.on(object)))
	}
	for _, namespace := range c.namespaces[1:] {
		if path := (generate.Path{"metadata", "namespace"}); path.Get(object) == check.Namespace {
			c.compare(p, check.Creation(generate.With(object, generate.Path{"metadata", "name"}.Get(namespace),
				path...)))
		}
	}
}

func (c *Comparison) update(p *check.Pass) {
	if old := p.Sample.Object; !p.IsEdited() {
		c.compare(p, check.Update("UPDATE", old,
			generate.With(old, "yes", "metadata", "annotations", "example.com/reviewed")))
	} else if !p.Edits.Touch("metadata", "name") && !p.Edits.Touch("metadata", "namespace") {
		c.compare(p, check.Update("UPDATE", old, p.Input.Object()))
	}
}

func (c *Comparison) delete(p *check.Pass) {
	if old := p.Input.Object(); !p.IsEdited() || c.Old.matches(old, "DELETE") || c.New.matches(old, "DELETE") {
		c.compare(p, check.Step{Title: "DELETE", Verb: check.Delete, Old: old})
	}
}

// send makes a step on a side.
func (c *Comparison) send(ctx context.Context, s *Side, step check.Step) *check.Result {
	r, err := s.env.Send(ctx, step)
	c.err = cmp.Or(c.err, err)
	s.Coverage.Add(s.tested, r.Decisions)
	return r
}

// compare makes a step on both sides and reports a difference. It reports whether both sides reject the request.
func (c *Comparison) compare(p *check.Pass, step check.Step) bool {
	step.User = p.Sample.User
	before, after := c.send(p.Context(), c.Old, step), c.send(p.Context(), c.New, step)
	if before.Code == 0 || after.Code == 0 { // a side cannot store the old object
		return false
	}
	c.Requests++
	kind := p.Sample.Object["kind"]
	d := Difference{Position: tree.Position{File: c.New.Path}, Old: answer(before), New: answer(after)}
	switch {
	case before.Allowed() && !after.Allowed():
		d.Key, d.Position = c.New.reason(after)
		d.Key, d.Summary = "only new rejects: "+d.Key, "is allowed by the old rules and rejected by the new ones"
	case !before.Allowed() && after.Allowed():
		d.Key, d.Position = c.Old.reason(before)
		d.Key, d.Summary = "only old rejects: "+d.Key, "is rejected by the old rules and allowed by the new ones"
	case !before.Allowed() || step.Verb == check.Delete:
		return !before.Allowed()
	default:
		changes := c.changes(p.Context(), before, after)
		if len(changes) == 0 {
			return false
		}
		d.Key, d.Summary = fmt.Sprintf("other result: %s %s", kind, changes[0].Path.Field()), "gives another object"
		d.Old, d.New = value(changes[0].Path, changes[0].Old), value(changes[0].Path, changes[0].New)
	}
	d.Summary = fmt.Sprintf("%s of this %s %s", step.Title, kind, d.Summary)
	d.Row, d.Objects = c.row(step), []check.Object{step.Old, p.Input.Object(), p.Sample.Object}
	c.details[after] = d
	p.Report(check.Finding{Result: after, Cause: d.Key, Message: d.Key})
	return false
}

// changes returns the differences of two resulting objects, except for values that API servers choose.
func (c *Comparison) changes(ctx context.Context, before, after *check.Result) []generate.Change {
	from, to := check.AsWritten(before.Object), check.AsWritten(after.Object)
	chosen := generate.Diff(before.Previous, after.Previous)
	if len(generate.Changes(from, to, chosen)) == 0 {
		return nil
	}
	repeated := check.AsWritten(c.send(ctx, c.Old, before.Step).Object)
	return generate.Changes(from, to, append(chosen, generate.Diff(from, repeated)...))
}

func (c *Comparison) row(step check.Step) string {
	context := rows.Context{Namespace: c.namespaces[0]}
	for _, namespace := range c.namespaces {
		if (generate.Path{"metadata", "name"}).Get(namespace) == (generate.Path{"metadata",
			"namespace"}).Get(step.Body) {
			context.Namespace = namespace
		}
	}
	return context.Row("difference", step, nil)
}

func answer(r *check.Result) string {
	if r.Allowed() {
		return "allowed"
	}
	return cmp.Or(r.Problem, r.Reason())
}

func value(path generate.Path, v any) string {
	if v == nil {
		return path.String() + " is absent"
	}
	return path.String() + ": " + generate.Brief(v)
}

// particulars matches the parts of a message that depend on the object: values, names and indexes.
var particulars = regexp.MustCompile(`\{.*\}|"[^"]*"|-?\d+`)

// reason returns what distinguishes a rejection from those for other reasons, and the place of this reason.
func (s *Side) reason(r *check.Result) (string, tree.Position) {
	x := r.Violation
	for _, step := range r.Decisions {
		if failed := check.Errors(step); x == nil && len(failed) > 0 && r.FitsSchema() {
			x = &failed[0].Expression
		}
	}
	if x != nil {
		if owner := rules.Owner(s.tested, *x); owner != nil {
			return x.Name + " " + s.Coverage.First(owner, x.Path), owner.PositionOf(x.Path)
		}
	}
	message := answer(r)
	if len(r.Causes) > 0 {
		message = r.Causes[0].Field + ": " + r.Causes[0].Message
	}
	return particulars.ReplaceAllString(message, "*"), tree.Position{File: s.Path}
}
