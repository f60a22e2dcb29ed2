package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/properties"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/samples"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/search"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/server"
)

// warning is a finding of a check, with its rule.
type warning struct {
	reports.Finding
	rule reports.Rule
	// expression is the text of the expression, and fault is check.Finding.Fault.
	expression, fault string
	// place names the policy, or the CRD and the field.
	place string
}

// runChecks checks the manifests of a group, and searches requests from the objects in the cases that passed.
func (r *run) runChecks(ctx context.Context, s *server.Server, g *group) error {
	var manifests []*manifest.Object
	for _, table := range g.tables {
		for _, m := range table.Manifests {
			if !slices.Contains(manifests, m) {
				manifests = append(manifests, m)
			}
		}
	}
	policies, err := s.Connect(ctx, g.manifests(), nil)
	if err != nil {
		return err
	}
	checked := slices.DeleteFunc(manifests, func(m *manifest.Object) bool {
		isServed := policies.ResourceOf(m.Object) != nil // otherwise, the cases have reported it
		return m.IsCRD() != r.CRDs || !isServed
	})
	findings, err := r.findings(ctx, g, policies, check.Options{Checks: rules.Checks(policies, checked)})
	for _, f := range findings {
		g.warnings = append(g.warnings, newWarning(f, manifests))
	}
	if err != nil || r.Inputs < 0 {
		return err
	}
	for i, set := range samples.Sets(g.passed) {
		if i == 0 {
			set.Samples = append(set.Samples, samples.Of(r.samples)...)
		}
		if err := r.checkSamples(ctx, s, g, set); err != nil {
			return fmt.Errorf("generate requests for %s: %w", set.Table.Path, err)
		}
	}
	return nil
}

// checkSamples checks the properties with the samples of a set, and with the requests that a search finds.
func (r *run) checkSamples(ctx context.Context, s *server.Server, g *group, set *samples.Set) error {
	manifests := set.Table.Manifests
	tested := underTest(manifests, r.CRDs)
	policies, err := s.Connect(ctx, manifests, tested)
	if err != nil {
		return err
	}
	matched := slices.DeleteFunc(set.Samples, func(sample *check.Sample) bool {
		resource := policies.ResourceOf(sample.Object)
		return resource == nil || !policies.Names(resource)
	})
	if err := policies.Use(ctx, []check.Object{set.Namespace}, set.Objects, matched); err != nil {
		return err
	}
	options := check.Options{Samples: matched}
	var loops []check.Loop
	o := search.Options{
		Server: policies, Manifests: manifests, Namespace: set.Namespace, Samples: matched,
		Goal: search.Errors, Limit: r.Inputs,
		Send: func(ctx context.Context, step check.Step) *check.Result {
			result := policies.Send(ctx, step)
			if result.FitsSchema() && (result.IsInvalid() || !result.Rejected()) { // no other fault of the object
				r.locked(func() { r.generated.Add(manifests, result.Decisions) })
			}
			return result
		},
	}
	for _, m := range tested {
		if !slices.ContainsFunc(rules.Matched(policies, m), o.HasSample) { // other tables may have its cases
			continue
		}
		found := search.Run(ctx, m, o)
		options.Found, loops = append(options.Found, found.Inputs...), append(loops, found.Loops...)
	}
	options.Checks = properties.Policies(loops)
	findings, err := r.findings(ctx, g, policies, options)
	for _, f := range findings {
		if rules.Owner(tested, f.Expression) != nil {
			w := newWarning(f, manifests)
			w.Evidence = append(w.Evidence, requestOf(f, set))
			g.warnings = append(g.warnings, w)
		}
	}
	g.requests += policies.Requests
	return errors.Join(err, policies.Release(ctx))
}

// requestOf returns the request of a finding, if possible as a case for the table of a set.
func requestOf(f check.Finding, set *samples.Set) reports.Evidence {
	name, step := strings.TrimPrefix(f.Check.ID, "policy.")+"-"+caseName(f), f.Result.WithoutSecrets()
	if text := set.Case(name, step, f.Expect); text != "" {
		if len(f.Result.Errors()) > 0 || f.Expect == nil {
			text = "# Choose the expectation: only you know the right result of this request.\n" + text
		}
		return reports.Evidence{Title: "a case for " + set.Table.Path, Text: text}
	}
	return reports.Evidence{Title: "the request", Text: step.Title + " for " + f.Input.String()}
}

// caseName returns a short name that distinguishes the findings of a check.
func caseName(f check.Finding) string {
	return fmt.Sprintf("%04x", uint16(crc32.ChecksumIEEE([]byte(f.Check.ID+" "+f.Key))))
}

// findings runs checks, and returns their confirmed findings.
func (r *run) findings(ctx context.Context, g *group, tested check.UnderTest, o check.Options) ([]check.Finding, error) {
	o.ShrinksFully, o.OmitsStatistics, o.Progress = true, true, func(string) { r.progress() }
	summaries, _, err := check.Run(ctx, tested, o)
	var findings []check.Finding
	for _, summary := range summaries {
		findings = append(findings, summary.Findings...)
	}
	g.summaries = append(g.summaries, summaries...)
	return findings, err
}

// addErrors adds a warning for each expression that has failed in a case.
func (g *group) addErrors(c *format.LoadedCase, steps []decision.Step, hider secrets.Hider) {
	for _, step := range steps {
		for _, failed := range properties.Errors(step) {
			failed.Message = hider.Hide(failed.Message)
			f := properties.ErrorFinding(failed, "in the case "+path.Base(c.ID))
			if rules.Owner(c.Manifests, f.Expression) != nil {
				g.warnings = append(g.warnings, newWarning(f, c.Manifests))
			}
		}
	}
}

// newWarning returns the warning for a finding about an expression in one of the manifests.
func newWarning(f check.Finding, manifests []*manifest.Object) warning {
	owner := rules.Owner(manifests, f.Expression)
	w := warning{
		rule: f.Check.Documented(), expression: rules.Text(owner, f.Expression.Path), fault: f.Fault,
		Finding: reports.Finding{
			Key: f.KeyFor(nil), Level: f.Level, Item: manifestItem(owner),
			Position: format.PositionOf(owner, f.Expression.Path),
			Message:  f.Message, Change: f.Change, Field: f.Field, Version: f.Version,
		},
	}
	w.place = owner.Position.File + " " + owner.GetName()
	if _, inSchema, isRule := strings.Cut(f.Expression.Path, ".openAPIV3Schema"); isRule {
		field, _, _ := strings.Cut(inSchema, ".x-kubernetes-validations")
		w.place += field
	}
	if f.Expression.IsMutation() && f.Result != nil && len(f.Result.Errors()) == 0 { // it can break several rules
		w.Cause = w.Position.String() + " " + f.Fault
	}
	if f.Expression.IsCEL() {
		const limit = 120
		w.Message += "; the expression: " + rules.Brief(w.expression, limit)
	}
	if f.Level == reports.LevelNote { // its one line has room for only the position
		w.Item = reports.Item{}
	}
	return w
}

// withCauses returns each warning once, and gives the same cause to those with the same fault in the same
// expression or place. If there is such a warning, it needs no note.
func withCauses(all []warning) (kept []warning) {
	isNote := func(w warning) bool { return w.Level == reports.LevelNote }
	all = slices.Concat(slices.DeleteFunc(slices.Clone(all), isNote),
		slices.DeleteFunc(slices.Clone(all), func(w warning) bool { return !isNote(w) }))
	for _, w := range all {
		isRepeated := slices.ContainsFunc(kept, func(other warning) bool {
			return other.rule.ID == w.rule.ID && other.Key == w.Key && other.Position.File == w.Position.File
		})
		i := slices.IndexFunc(kept, func(other warning) bool {
			isAlike := other.expression == w.expression || other.place == w.place
			return other.rule.ID == w.rule.ID && isAlike && other.fault == w.fault
		})
		if isRepeated || i >= 0 && isNote(w) && !isNote(kept[i]) {
			continue
		}
		w.Cause = cmp.Or(w.Cause, fmt.Sprint(w.rule.ID, " ", w.Position, " ", w.Key))
		if i >= 0 {
			w.Cause = kept[i].Cause
		}
		kept = append(kept, w)
	}
	return kept
}

// noteUnapplied adds a note if a case has passed only because no policy has applied to its requests.
func (g *group) noteUnapplied(c *format.LoadedCase, result reports.Case) {
	hasApplied := func(d reports.Decided) bool { return d.Ruling != reports.RulingSkipped }
	if len(result.Decided) == 0 || slices.ContainsFunc(result.Decided, hasApplied) || !tables.ExpectsAdmission(c) {
		return
	}
	last := result.Decided[len(result.Decided)-1]
	g.warnings = append(g.warnings, warning{rule: notAppliedRule(), fault: c.ID, Finding: reports.Finding{
		Key: c.ID, Item: result.Item(), Position: c.Position,
		Message: fmt.Sprintf("the request is allowed, but no policy has applied to it: %s: %s", last.Policy, last.Reason),
	}})
}
