package policy

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/samples"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/server"
)

// warning is a finding of a check, with its rule.
type warning struct {
	reports.Finding
	rule reports.Rule
}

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
		isServed := env.ResourceOf(m.Object) != nil // otherwise, the cases have reported it
		return m.IsDefinition() != r.Definitions || !isServed
	})
	findings, err := r.findings(ctx, g, env, rules.Checks(checked))
	for _, f := range findings {
		g.warnings = append(g.warnings, newWarning(f, manifests))
	}
	if err != nil || r.Inputs < 0 {
		return err
	}
	for _, set := range samples.Sets(g.passed) {
		if err := r.checkSamples(ctx, s, g, set); err != nil {
			return fmt.Errorf("generate requests for %s: %w", set.Table.Path, err)
		}
	}
	return nil
}

// checkSamples checks the properties with the samples of a set.
func (r *run) checkSamples(ctx context.Context, s *server.Server, g *group, set *samples.Set) error {
	manifests := set.Table.Manifests
	policies := rules.Describe(manifests, underTest(manifests, r.Definitions), set.Objects)
	env := &check.Env{Schemas: &r.schemas}
	if err := env.StartPolicies(ctx, s.Target, policies); err != nil {
		return err
	}
	matched := slices.DeleteFunc(set.Samples, func(sample *check.Sample) bool {
		resource := env.ResourceOf(sample.Object)
		return resource == nil || !env.Names(resource)
	})
	env.MarkSimilar(matched, policies.Hints)
	if err := env.Use(ctx, []check.Object{set.Namespace}, set.Objects, matched); err != nil {
		return err
	}
	findings, err := r.findings(ctx, g, env, properties.Policies())
	for _, f := range findings {
		if rules.Owner(underTest(manifests, r.Definitions), f.Expression) == nil {
			continue
		}
		w := newWarning(f, manifests)
		name := strings.TrimPrefix(f.Check.ID, "policy.") + "-" + rowName(f)
		w.Evidence = []reports.Evidence{{
			Title: "a case for " + set.Table.Path, Text: set.Row(name, f.Result.WithoutSecrets(), f.Expect),
		}}
		g.warnings = append(g.warnings, w)
	}
	g.requests += env.Requests
	return errors.Join(err, env.Release(ctx))
}

// rowName returns a short name that distinguishes the findings of a check.
func rowName(f check.Finding) string {
	hash := uint32(0)
	for _, c := range f.Check.ID + " " + f.Key {
		hash = hash*31 + uint32(c)
	}
	return fmt.Sprintf("%04x", hash&0xffff)
}

func (r *run) findings(ctx context.Context, g *group, env *check.Env, checks []*check.Check) ([]check.Finding, error) {
	outcomes, _, err := check.Run(ctx, env, check.Options{
		Checks: checks, Inputs: r.Inputs, ShrinksFully: true, OmitsStatistics: true, Progress: func(string) { r.progress() },
	})
	var findings []check.Finding
	for _, outcome := range outcomes {
		findings = append(findings, outcome.Findings...)
		g.doubts = append(g.doubts, outcome.Unconfirmed...)
	}
	return findings, err
}

// addErrors adds a warning for each expression that has failed in a case.
func (g *group) addErrors(c *format.LoadedCase, steps []decision.Step, hider secrets.Hider) {
	for _, step := range steps {
		for _, failed := range check.Errors(step) {
			failed.Message = hider.Hide(failed.Message)
			f := properties.ErrorFinding(failed, "in the case "+path.Base(c.ID))
			if rules.Owner(c.Manifests, f.Expression) != nil {
				g.warnings = append(g.warnings, newWarning(f, c.Manifests))
			}
		}
	}
}

// newWarning returns the warning for a finding about an expression in one of the manifests.
func newWarning(f check.Finding, manifests []*format.Manifest) warning {
	owner := rules.Owner(manifests, f.Expression)
	return warning{rule: f.Check.Documented(), Finding: reports.Finding{
		Key: f.KeyFor(nil), Item: manifestItem(owner), Position: owner.PositionOf(f.Expression.Path),
		Message: f.Message, Change: f.Change,
	}}
}
