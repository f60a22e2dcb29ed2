package policy

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/installer"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// This file turns what a run has found into a result.

const guide = reports.Manual + "experimental.md#test-policies"

func coverageRule() reports.Rule {
	return reports.Rule{
		ID: "policy.coverage", Level: reports.LevelNote, Source: guide,
		Statement: "Each expression is true for one case, and false for another.",
		Fix:       "Add a case in which the expression has the missing result.",
	}
}

func notAppliedRule() reports.Rule {
	return reports.Rule{
		ID: "policy.not-applied", Level: reports.LevelNote, Source: guide,
		Statement: "If a case expects a request to be allowed, at least one policy applies to that request.",
		Fix:       "Correct the request, so that the policy applies to it. If it must not apply, write expect: skipped.",
	}
}

func bindingRule() reports.Rule {
	return reports.Rule{
		ID: "policy.binding", Level: reports.LevelWarning, Source: guide,
		Statement: "Each binding names a policy among the manifests.",
		Effect:    "API servers accept the binding, but it has no effect.",
		Fix:       "Correct spec.policyName, or add the policy.",
	}
}

func minimumRule() reports.Rule {
	return reports.Rule{
		ID: "policy.coverage-min", Level: reports.LevelFailure, Source: guide,
		Statement: "The cases cover as many outcomes of expressions as --coverage-min requires.",
		Fix:       "Add cases. --all lists the outcomes that are missing.",
	}
}

// The kinds of checklist items that are specific to policy and CRD tests.
const (
	kindTable    reports.ItemKind = "table"
	kindPolicy   reports.ItemKind = "policy"
	kindCRD      reports.ItemKind = "CRD"
	kindManifest reports.ItemKind = "other manifest"
)

// tested returns the manifests under test: the CRDs if Options.CRDs is set, and otherwise the
// policies.
func (j *job) tested() []*manifest.Object {
	return slices.DeleteFunc(underTest(j.set.Manifests, j.CRDs), isPatch)
}

// isPatch reports whether a manifest is a CRD without versions, which is assumed to be a kustomize
// patch.
func isPatch(m *manifest.Object) bool {
	return m.IsCRD() && len(rules.CRDOf(m).Spec.Versions) == 0
}

func manifestItem(m *manifest.Object) reports.Item {
	switch {
	case m.IsPolicy():
		return reports.Item{Kind: kindPolicy, Name: m.GetName(), Position: m.Position}
	case m.IsCRD():
		return reports.Item{Kind: kindCRD, Name: m.GetName(), Position: m.Position}
	}
	return reports.Item{Kind: kindManifest, Name: m.GetKind() + " " + m.GetName(), Position: m.Position}
}

// report adds the cases, the findings and the checklist to a result. isComplete is false if an
// error or an interruption ended the run early.
func (r *run) report(result *reports.Result, isComplete bool) {
	result.Target = r.info
	driver.AddInvalid(result, r.redactedInvalid()...)
	result.AddCases(runner.AllResults(r.set.Cases, casesOf(r.selected), r.results, result.Selection,
		"the run ended early"))
	for _, c := range result.Cases {
		result.Explanations = append(result.Explanations, r.explanations[c.ID]...)
	}
	var list reports.Checklist
	list.AddCases(result.Cases)
	r.listTables(&list)
	r.listTested(&list)
	r.listRules(result, &list)
	r.addWarnings(result)
	if r.Focus == "" {
		r.listOthers(result, &list)
	}
	if r.Focus == "" && isComplete {
		r.listExpressions(&list)
	}
	result.AddChecklist(&list)
	if r.Target.Name == target.FakeAPI {
		result.Coverage = r.coverage.Policies()
	}
	if isComplete && r.Focus == "" { // a selection of cases does not evaluate all expressions
		r.addCoverage(result)
	}
}

// hasRun reports whether a case has passed or failed.
func (r *run) hasRun(c *format.LoadedCase) bool {
	return r.results[c.ID].Outcome == reports.Pass || r.results[c.ID].Outcome == reports.Fail
}

func (r *run) listTables(list *reports.Checklist) {
	for _, table := range r.set.Tables {
		item := reports.Item{Kind: kindTable, Name: table.Path, Position: format.Position{File: table.Path}}
		if slices.ContainsFunc(table.Cases, r.hasRun) {
			list.Check(item)
		} else if r.Focus == "" {
			list.Add(item, reports.Gap{Reason: "no case of the table ran", Fix: "Add a case that can run."})
		}
	}
}

// listTested adds the policies or CRDs under test to the checklist, and a gap for each webhook that
// was not called.
func (r *run) listTested(list *reports.Checklist) {
	const seeWebhook = "Run gatehouse webhook to check the webhook, and accept the gap in a baseline."
	for _, m := range r.tested() {
		item := manifestItem(m)
		item.Requests = r.applied[m]
		isInvalid := slices.ContainsFunc(r.invalid, func(e *manifest.InvalidError) bool {
			return e.Position == m.Position
		})
		switch {
		case item.Requests > 0 || isInvalid:
			list.Check(item)
		case r.Focus != "":
		case r.Target.Name != target.FakeAPI:
			list.Add(item, reports.Gap{
				Key: "decisions", Reason: "this API server does not record which policies or CRDs apply to a request",
				Fix: "Run the tests with --target fakeapi too.", IsNote: true,
			})
		default:
			list.Add(item, reports.Gap{
				Reason: "no case sends a request that this policy or CRD applies to",
				Fix:    "Add a case with a matching request.",
			})
		}
		if item.Requests > 0 && installer.HasConversionWebhook(m) {
			conversion := reports.Item{Kind: reports.KindWebhook, Name: m.GetName() + " (conversion)",
				Position: m.Position}
			list.Add(conversion, reports.Gap{
				Reason: "Gatehouse tests the CRD's versions without calling its conversion webhook", Fix: seeWebhook,
			})
		}
	}
	for _, name := range sets.List(r.uncalled) {
		list.Add(reports.Item{Kind: reports.KindWebhook, Name: name},
			reports.Gap{Reason: "the webhook is in the manifests, but this command does not call it", Fix: seeWebhook})
	}
}

// listExpressions adds to the checklist the validations and mutations of each policy or CRD that
// applied to a request. A validation is checked once it was false, and a mutation once it changed
// an object.
func (r *run) listExpressions(list *reports.Checklist) {
	tested := r.tested()
	for i, p := range r.coverage.Policies() {
		for _, e := range p.Expressions {
			x := rules.Place{Kind: p.Kind, Path: e.Path}
			if r.applied[tested[i]] == 0 || (!x.IsValidation() && !x.IsMutation()) {
				continue
			}
			list.Add(expressionItem(p, e), reports.Gap{
				Key:    fmt.Sprint(reports.KindExpression, " ", p.Name, " ", e.Path),
				Reason: "the validation was never false, or the mutation never changed an object",
				Fix: "Add a case whose object the expression rejects or changes. If that is impossible, " +
					"fix the expression.",
			})
			if e.False > 0 || (x.IsMutation() && e.Values > 0) {
				list.Check(expressionItem(p, e))
			}
		}
	}
}

func expressionItem(p reports.PolicyCoverage, e reports.ExpressionCoverage) reports.Item {
	return reports.Item{
		Kind: reports.KindExpression, Name: p.Name + " " + reports.ShortPath(e.Path),
		Position: format.Position{File: p.File, Line: e.Line},
	}
}

// listOthers reports on the files and objects that are not under test, such as params, unused
// manifests, and bindings whose policy is missing.
func (r *run) listOthers(result *reports.Result, list *reports.Checklist) {
	installed, isTested := sets.New[*manifest.Object](), sets.New(r.tested()...)
	for _, table := range r.set.Tables {
		installed.Insert(table.Manifests...)
	}
	if !r.CRDs {
		result.Tests = append(result.Tests, reports.Test{Rule: bindingRule().ID})
	}
	all := slices.Concat(r.set.Manifests, r.set.Ignored)
	for _, m := range all {
		switch item := manifestItem(m); {
		case isTested.Has(m):
		case !r.CRDs && rules.IsOrphan(m, all):
			result.Add(bindingRule(), reports.Finding{
				Key: item.Name, Item: item, Position: m.LocateField("spec.policyName"),
				Message: describeOrphan(m, all),
			})
		case !installed.Has(m):
			driver.AddUnused(result, item, "no table uses it")
		case len(r.invalid) == 0:
			item.Kind = kindManifest
			list.Check(item)
		}
	}
	for _, file := range r.set.Foreign {
		driver.AddUnused(result, driver.FileItem(file), "it is neither a table nor a Kubernetes object")
	}
	driver.AddRepeated(result, r.set.Repeated...)
	driver.ListSkipped(list, r.set.Skipped...)
}

// listRules adds a JUnit test for each combination of a Gatehouse rule and a policy or CRD, and
// adds the rules that were checked to the checklist.
func (r *run) listRules(result *reports.Result, list *reports.Checklist) {
	linted := map[*manifest.Object]error{}
	for _, g := range r.groups {
		maps.Copy(linted, g.linted)
	}
	if slices.ContainsFunc(r.groups, func(g *group) bool { return len(g.unordered) > 0 }) {
		result.Tests = append(result.Tests, reports.Test{Rule: orderRule().ID})
	}
	for _, m := range r.tested() {
		add := func(rule reports.Rule, hasRun bool, err error) {
			item := reports.Item{Kind: reports.KindRule, Name: rule.ID}
			test := reports.Test{Rule: rule.ID, Item: manifestItem(m)}
			switch {
			case err != nil:
				test.State = reports.TestNotChecked
				list.Skip(item, reports.Gap{Reason: err.Error(), Fix: "Split the policy, or match fewer kinds."})
			case hasRun:
				list.Check(item)
			default: // listTested adds the gap
				test.State = reports.TestNotApplicable
			}
			result.Tests = append(result.Tests, test)
		}
		typesErr, isLinted := linted[m]
		add(rules.ServedRule(), isLinted, nil)
		if !m.IsCRD() {
			add(rules.TypesRule(), isLinted, typesErr)
			add(rules.ResourcesRule(), isLinted, nil)
		}
		add(rules.ErrorRule(), r.applied[m] > 0, nil)
	}
}

// addWarnings adds the warnings and notes of all groups to a result, without duplicates.
func (r *run) addWarnings(result *reports.Result) {
	var all []warning
	for _, g := range r.groups {
		all = append(all, g.warnings...)
	}
	keys := sets.New[[2]string]()
	for _, w := range withCauses(all) {
		if keys.Has([2]string{w.rule.ID, w.Key}) { // two files have a policy with this name
			w.Key += " " + filepath.ToSlash(w.Position.File)
		}
		keys.Insert([2]string{w.rule.ID, w.Key})
		result.Add(w.rule, w.Finding)
	}
}

// isEvaluated reports whether any case evaluated an expression of a policy. It is always true for a
// CRD, whose validation rules run for any object that sets their field.
func isEvaluated(p reports.PolicyCoverage) bool {
	return p.Kind == reports.CRD || slices.ContainsFunc(p.Expressions, func(e reports.ExpressionCoverage) bool {
		return e.True+e.False+e.Values+e.Unchanged+e.Errors > 0
	})
}

// addCoverage adds a note for each expression that is not fully covered, and a failure if the
// coverage is below Options.CoverageMin.
func (r *run) addCoverage(result *reports.Result) {
	const maxLength = 80
	for _, p := range result.Coverage {
		if !isEvaluated(p) { // the policy is already reported as a gap or as invalid
			continue
		}
		for _, e := range p.Expressions {
			hasItem := func(gap reports.Gap) bool { return slices.Contains(gap.Items, expressionItem(p, e)) }
			if e.Missing() == "" || slices.ContainsFunc(result.Gaps, hasItem) {
				continue
			}
			text := reports.Shorten(reports.OneLine(e.Expression), maxLength)
			result.Add(coverageRule(), reports.Finding{
				Key: p.Name + " " + e.Path, Position: format.Position{File: p.File, Line: e.Line},
				Message: fmt.Sprintf("%s: %s %s: %s", e.Missing(), p.Name, reports.ShortPath(e.Path), text),
			})
		}
	}
	if r.CoverageMin == 0 {
		return
	}
	result.Tests = append(result.Tests, reports.Test{Rule: minimumRule().ID})
	covered, all := reports.Covered(result.Coverage)
	message := fmt.Sprintf("expression coverage is %d%%", reports.CoveragePercent(covered, all))
	if all == 0 {
		message = "the manifests contain no expressions"
	}
	if all == 0 || reports.CoveragePercent(covered, all) < r.CoverageMin {
		result.Add(minimumRule(), reports.Finding{
			Message: fmt.Sprintf("%s, but at least %d%% is required", message, r.CoverageMin),
		})
	}
}

// describeOrphan returns the message for a binding whose policy is missing. The message suggests a
// policy that the author may have meant.
func describeOrphan(binding *manifest.Object, all []*manifest.Object) string {
	text := fmt.Sprintf("the binding %s names the policy %s, which is not among the manifests", binding.GetName(),
		rules.SpecOf(binding).PolicyName)
	for _, policy := range all {
		if rules.MayMean(binding, policy, all) {
			return fmt.Sprintf("%s, and %s has no binding", text, policy.GetName())
		}
	}
	return text
}
