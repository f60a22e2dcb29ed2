package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/baseline"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/samples"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/server"
)

// rulePrefix is the beginning of the ids of the checks.
const rulePrefix = "policy."

// runChecks checks the manifests of a group, and sends variations of the objects in the cases that passed.
func (r *run) runChecks(ctx context.Context, s *server.Server, g *group) error {
	var manifests []*format.Manifest
	for _, table := range g.tables {
		for _, m := range table.Manifests {
			if !slices.Contains(manifests, m) {
				manifests = append(manifests, m)
			}
		}
	}
	env := &check.Env{Schemas: &r.schemas}
	if err := env.StartPolicies(ctx, s.Target, rules.Describe(g.manifests(), nil, nil)); err != nil {
		return err
	}
	checked := slices.DeleteFunc(manifests, func(m *format.Manifest) bool {
		return m.IsDefinition() != r.Definitions
	})
	findings, err := r.findings(ctx, env, rules.Checks(checked))
	for _, f := range findings {
		g.warnings = append(g.warnings, newWarning(f, manifests))
	}
	if err != nil || r.Inputs < 0 {
		return err
	}
	for _, scene := range samples.Scenes(g.passed) {
		if err := r.checkScene(ctx, s, g, scene); err != nil {
			return fmt.Errorf("generate requests for %s: %w", scene.Table.Path, err)
		}
	}
	return nil
}

// checkScene checks the properties with the samples of a scene.
func (r *run) checkScene(ctx context.Context, s *server.Server, g *group, scene *samples.Scene) error {
	manifests := scene.Table.Manifests
	policies := rules.Describe(manifests, underTest(manifests, r.Definitions), scene.Objects)
	env := &check.Env{Schemas: &r.schemas}
	if err := env.StartPolicies(ctx, s.Target, policies); err != nil {
		return err
	}
	matched := slices.DeleteFunc(scene.Samples, func(sample *check.Sample) bool {
		resource := env.ResourceOf(sample.Object)
		return resource == nil || !env.Names(resource)
	})
	env.MarkSimilar(matched, policies.Hints)
	if err := env.Use(ctx, []check.Object{scene.Namespace}, scene.Objects, matched); err != nil {
		return err
	}
	findings, err := r.findings(ctx, env, properties.Policies())
	for _, f := range findings {
		if rules.Owner(underTest(manifests, r.Definitions), f.Expression) == nil {
			continue
		}
		warning := newWarning(f, manifests)
		name := strings.TrimPrefix(f.Check.ID, rulePrefix) + "-" + rowName(f)
		warning.Failures[0].Object = scene.Row(name, f.Result.Step, f.Expect)
		warning.Failures[0].Table = scene.Table.Path
		hideSecrets(&warning, []format.Object{f.Result.Body, f.Result.Old})
		hideSecrets(&warning, scene.Objects)
		g.warnings = append(g.warnings, warning)
	}
	g.requests += env.Requests
	return errors.Join(err, env.Release(ctx))
}

// rowName returns a short name that distinguishes the findings of a check.
func rowName(f check.Finding) string {
	hash := uint32(0)
	for _, c := range f.Keys[0] {
		hash = hash*31 + uint32(c)
	}
	return fmt.Sprintf("%04x", hash&0xffff)
}

func (r *run) findings(ctx context.Context, env *check.Env, checks []*check.Check) ([]check.Finding, error) {
	outcomes, _, err := check.Run(ctx, env, check.Options{
		Checks: checks, Inputs: r.Inputs, ShrinksFully: true, OmitsNotes: true, Progress: func(string) { r.progress() },
	})
	var findings []check.Finding
	for _, outcome := range outcomes {
		findings = append(findings, outcome.Findings...)
	}
	return findings, err
}

// addErrors adds a warning for each expression that has failed in a case.
func (g *group) addErrors(c *format.LoadedCase, steps []decision.Step) {
	for _, step := range steps {
		for _, failed := range check.Errors(step) {
			f := properties.ErrorFinding(failed, "in the case "+path.Base(c.ID))
			if rules.Owner(c.Manifests, f.Expression) != nil {
				warning := newWarning(f, c.Manifests)
				hideSecrets(&warning, slices.Concat(c.Created, objectsOf(c.Manifests)))
				g.warnings = append(g.warnings, warning)
			}
		}
	}
}

// newWarning returns the result for a finding about an expression in one of the manifests.
func newWarning(f check.Finding, manifests []*format.Manifest) reports.Result {
	at := rules.Owner(manifests, f.Expression).PositionOf(f.Expression.Path)
	return reports.Result{
		ID: reports.Warnings + "/" + f.Key(), Title: f.Check.Doc.Statement, Area: reports.Warnings, File: at.File,
		Line: at.Line, Outcome: reports.Warn,
		Failures: []reports.Failure{{
			Line: at.Line, Path: f.Expression.Path, Message: f.Expression.Name + ": " + f.Message, Key: f.Key(),
			Advice: cmp.Or(f.Change, f.Check.Doc.Change),
		}},
	}
}

// warningResults returns each warning once. Those in the baseline are known failures.
func (r *run) warningResults() []reports.Result {
	var results []reports.Result
	seen := sets.New[string]()
	for _, g := range r.groups {
		for _, warning := range g.warnings {
			key := warning.Failures[0].Key
			if r.known.Has(key) {
				warning.Outcome, warning.Reason = reports.KnownFail, "in the baseline "+r.Baseline
			}
			if !seen.Has(key) {
				results = append(results, warning)
			}
			seen.Insert(key)
		}
	}
	return results
}

// updateBaseline notes which known warnings no longer occur, and writes the baseline if that is asked for.
func (r *run) updateBaseline() error {
	found := sets.New[string]()
	for _, warning := range r.warningResults() {
		found.Insert(warning.Failures[0].Key)
	}
	isComplete := r.Focus == "" && r.Inputs >= DefaultInputs
	for _, result := range r.results {
		isComplete = isComplete && result.Outcome == reports.Pass
	}
	keys, notes := baseline.Update(r.known, found, func(string) bool { return isComplete })
	if r.notes = append(r.notes, notes...); !r.WriteBaseline {
		return nil
	}
	note, err := baseline.Write(r.Baseline, "gatehouse "+r.command()+" test", keys)
	r.known, r.notes = keys, append(r.notes, note)
	return err
}

func objectsOf(manifests []*format.Manifest) []format.Object {
	var objects []format.Object
	for _, m := range manifests {
		objects = append(objects, m.Object)
	}
	return objects
}

// hideSecrets removes the data of the Secrets among the objects from a result.
func hideSecrets[O ~map[string]any](result *reports.Result, objects []O) {
	var found []*unstructured.Unstructured
	for _, object := range objects {
		if object["kind"] == "Secret" {
			found = append(found, &unstructured.Unstructured{Object: object})
		}
	}
	secrets.NewHider(found).HideResult(result)
}
