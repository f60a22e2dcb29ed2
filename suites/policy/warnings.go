package policy

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/installer"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
)

// warning is a finding with its rule.
type warning struct {
	reports.Finding
	rule reports.Rule
	// expression is the text of the expression, and causePart is rules.Finding.CausePart.
	// withCauses groups warnings by these fields and by place.
	expression, causePart string
	// place identifies the policy, or the field of a CRD's schema, that the warning is about.
	place string
}

// lint checks the manifests of a group.
func (r *run) lint(ctx context.Context, s *installer.Installer, g *group) error {
	c, err := client.New(s.Target.RESTConfig())
	if err != nil {
		return err
	}
	defer c.Close()
	linter, err := rules.NewLinter(ctx, c, &r.schemas, g.manifests())
	if err != nil {
		return err
	}
	for _, table := range g.tables {
		for _, m := range table.Manifests {
			if _, isDone := g.linted[m]; isDone || m.IsCRD() != r.CRDs {
				continue
			}
			findings, err := linter.Lint(ctx, m)
			if written, isChanged := r.set.WrittenKinds[m]; isChanged {
				findings = append(findings, linter.LintVersion(m, written)...)
			}
			for _, f := range findings {
				g.warnings = append(g.warnings, newWarning(f, m))
			}
			g.linted[m] = err
		}
	}
	return nil
}

// addErrors adds a warning for each expression whose evaluation ended in an error in a case.
func (g *group) addErrors(c *format.LoadedCase, steps []decision.Step) {
	for _, step := range steps {
		for _, f := range rules.Errors(step, path.Base(c.ID)) {
			if owner := rules.Owner(c.Manifests, f.Place); owner != nil {
				w := newWarning(f, owner)
				w.Input = reports.Item{Kind: reports.KindCase, Name: c.ID}
				g.warnings = append(g.warnings, w)
			}
		}
	}
}

// newWarning returns the warning for a finding in a manifest.
func newWarning(f rules.Finding, owner *manifest.Object) warning {
	w := warning{
		rule: f.Rule, expression: rules.Text(owner, f.Place.Path), causePart: f.CausePart,
		Finding: reports.Finding{
			Key: f.Place.Name + " " + f.Key, Level: f.Level, Item: manifestItem(owner),
			Position: owner.LocateField(f.Place.Path),
			Message:  f.Message, Fix: f.Fix,
		},
	}
	w.place = owner.Position.File + " " + owner.GetName()
	if _, inSchema, isRule := strings.Cut(f.Place.Path, ".openAPIV3Schema"); isRule {
		field, _, _ := strings.Cut(inSchema, ".x-kubernetes-validations")
		w.place += field
	}
	if f.Place.IsCEL() {
		const limit = 120
		w.Message += "; the expression: " + reports.Shorten(reports.OneLine(w.expression), limit)
	}
	if f.Level == reports.LevelNote { // a note is printed on one line, which fits only the position
		w.Item = reports.Item{}
	}
	return w
}

// withCauses removes duplicate warnings, and sets Cause so that the warnings for one bug are shown
// together: those with the same rule and causePart, and the same expression or place. It drops a
// note if a warning already reports the same bug.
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
			return other.rule.ID == w.rule.ID && isAlike && other.causePart == w.causePart
		})
		if isRepeated || (i >= 0 && isNote(w) && !isNote(kept[i])) {
			continue
		}
		w.Cause = fmt.Sprint(w.rule.ID, " ", w.Position, " ", w.Key)
		if i >= 0 {
			w.Cause = kept[i].Cause
		}
		kept = append(kept, w)
	}
	return kept
}

// noteUnapplied adds a note if a case passed only because no policy applied to its requests.
func (g *group) noteUnapplied(c *format.LoadedCase, result reports.Case) {
	hasApplied := func(d reports.Decided) bool { return d.Ruling != reports.RulingSkipped }
	if len(result.Decided) == 0 || slices.ContainsFunc(result.Decided, hasApplied) || !tables.ExpectsAdmission(c) {
		return
	}
	last := result.Decided[len(result.Decided)-1]
	g.warnings = append(g.warnings, warning{rule: notAppliedRule(), causePart: c.ID, Finding: reports.Finding{
		Key: c.ID, Item: result.Item(), Position: c.Position,
		Message: fmt.Sprintf("the request is allowed, but no policy applied to it: %s: %s", last.Policy, last.Reason),
	}})
}
