package preflight

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver/progress"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// job is the state of Check. It runs a checker for each part, and turns what they find into a
// result.
type job struct {
	Options
	*input
	// checkers holds one checker for each element of input.parts.
	checkers []*checker
	// version is the Kubernetes version of the fake API servers.
	version string
}

func (j *job) read(*driver.Baseline) (err error) {
	if err := checkWriteDir(j.WriteDir); err != nil {
		return err
	}
	j.input, err = readInput(j.Options)
	return err
}

// run checks the parts, and adds what it finds to a result.
func (j *job) run(ctx context.Context, result *reports.Result) error {
	shown := progress.New(j.Progress)
	defer shown.End()
	for _, p := range j.parts {
		j.checkers = append(j.checkers, newChecker(newPlan(j.Options, j.input, p), shown))
	}
	defer j.report(result)
	if j.snapshot.Version != "" && j.UseVersion != nil {
		if err := j.UseVersion(j.snapshot.Version); err != nil {
			return fmt.Errorf("use the version %s of the snapshot: %w", j.snapshot.Version, err)
		}
	}
	for _, c := range j.checkers {
		err := c.check(ctx)
		j.version = cmp.Or(c.version, j.version)
		if err != nil {
			return err
		}
	}
	return j.writeObjects()
}

// report adds the findings and the checklist to a result.
func (j *job) report(result *reports.Result) {
	rules := map[string]reports.Rule{}
	for _, rule := range Rules() {
		rules[rule.ID] = rule
	}
	for _, rule := range lint.Rules() {
		rule.Effect = strings.ReplaceAll(rule.Effect, "{fail}", "fail")
		rules[rule.ID] = rule
	}
	var list reports.Checklist
	j.listFiles(result, &list, rules)
	locator := &locator{options: j.Options}
	for _, c := range j.checkers {
		j.reportPart(c, locator, result, &list, rules)
	}
	result.Tests = append(result.Tests, reports.Test{Rule: ruleKustomize})
	j.listConditions(&list)
	result.AddChecklist(&list)
	for _, note := range j.assumptions() {
		result.Add(rules[ruleAssumptions], note)
	}
	if kinds := j.kindsOfOperators(); len(kinds) > 0 {
		message := "the objects that operators create for these kinds are not checked: " + strings.Join(kinds, ", ")
		result.Add(rules[ruleOperators], reports.Finding{Message: message})
	}
	result.Target.Version, result.Statistics = j.version, j.statistics()
	for _, tally := range result.Tallies() {
		if tally.Checked > 0 && (tally.Kind == kindWorkload || tally.Kind == kindDeletion) {
			result.Statistics = append(result.Statistics, "also checked "+reports.Count(tally.Checked, tally.Kind))
		}
	}
}

// reportPart adds the findings of one checker to result, and its objects to the checklist.
func (j *job) reportPart(
	c *checker, locator *locator, result *reports.Result, list *reports.Checklist, rules map[string]reports.Rule,
) {
	for i, s := range slices.Concat(c.submissions, c.deletions) {
		if !j.selects(s.Object) {
			continue
		}
		item := objectItem(s.Object)
		if i < len(c.submissions) {
			s.list(list, item)
			driver.AddRepeated(result, s.RepeatedKeys()...)
		} else {
			item.Kind = kindDeletion
			s.listResponse(list, item)
		}
		result.Tests = append(result.Tests, reports.Test{Item: item})
		for _, f := range s.findings {
			reported := reports.Finding{
				Level: f.level, Key: s.ID().String() + " " + f.keyPart, Item: item, Message: f.message, Fix: f.fix,
				Cause: f.shared,
			}
			if j.Each {
				reported.Key += " in " + filepath.ToSlash(c.plan.name)
			}
			reported.Position, reported.Source = locator.locate(s.Object, f)
			result.Add(rules[f.rule], reported)
		}
		result.Explanations = append(result.Explanations, s.explain()...)
	}
	for _, o := range c.initial.omissions {
		list.Add(o.item, o.gap)
	}
}

// kindsOfOperators returns the kinds in the manifests from which an operator creates more objects:
// kinds such as HelmRelease, and custom kinds whose schema contains a pod template.
func (j *job) kindsOfOperators() []string {
	kinds := sets.New[string]()
	for _, c := range j.checkers {
		for _, o := range c.plan.manifests {
			if installsManifests(o.ID().GroupKind) || c.inventory.withPods.Has(o.GroupVersionKind()) {
				kinds.Insert(o.GetKind())
			}
		}
	}
	return sets.List(kinds)
}

// statistics returns a line for the report that says how the manifests were applied, such as
// "applied server-side".
func (j *job) statistics() []string {
	ways := sets.New[string]()
	for _, c := range j.checkers {
		for _, o := range c.plan.manifests {
			if c.plan.methodOf(o) == manifest.ServerSide {
				ways.Insert(ServerSide)
			} else {
				ways.Insert(ClientSide)
			}
		}
	}
	if ways.Len() == 0 {
		return nil
	}
	text := "applied " + strings.Join(sets.List(ways), " and ")
	if len(j.checkers) > 1 {
		text = reports.Count(len(j.checkers), "API server") + ", " + text
	}
	return []string{text}
}

// selects reports whether Options.Focus and Options.Exclude select an object.
func (j *job) selects(o manifest.Object) bool {
	files := []string{cmp.Or(source.Kustomization(o), o.File)}
	if source.Kustomization(o) != "" && (j.Focus != "" || len(j.Exclude) > 0) {
		files = append(files, source.Locate(o).File)
	}
	return !slices.ContainsFunc(files, j.excludes) &&
		(j.focus.MatchString(o.ID().String()) || slices.ContainsFunc(files, j.focus.MatchString))
}

func objectItem(o manifest.Object) reports.Item {
	return reports.Item{Kind: reports.KindObject, Name: o.ID().String(), Position: o.Position}
}

// listFiles adds the input files to the checklist, and reports those that are unused, skipped or
// invalid.
func (j *job) listFiles(result *reports.Result, list *reports.Checklist, rules map[string]reports.Rule) {
	inFocus := func(files []string) (items []reports.Item) {
		for _, file := range files {
			if j.focus.MatchString(file) {
				items = append(items, driver.FileItem(file))
			}
		}
		return items
	}
	for _, p := range j.parts {
		for _, item := range inFocus(p.Files) {
			list.Check(item)
		}
		for _, item := range inFocus(p.Foreign) {
			driver.AddUnused(result, item, "it has no Kubernetes object")
		}
		for _, item := range inFocus(p.Unused) {
			driver.AddUnused(result, item, "the enclosing kustomization does not use this file")
		}
		for _, item := range inFocus(p.Unrestricted) {
			result.Add(rules[ruleKustomize], reports.Finding{
				Key: item.Name, Item: item, Position: item.Position,
				Message: "the kustomization or one of its bases reads a file outside its own directory",
			})
		}
	}
	for _, skipped := range j.skipped {
		if j.focus.MatchString(skipped.Path) {
			driver.ListSkipped(list, skipped)
		}
	}
	isLeftOut := func(invalid *manifest.InvalidError) bool { return !j.focus.MatchString(invalid.Position.File) }
	driver.AddInvalid(result, slices.DeleteFunc(slices.Clone(j.invalid), isLeftOut)...)
}

// listConditions adds a gap for each thing that could deny objects in the real cluster but is not
// evaluated: Kyverno and Gatekeeper policies, and everything that the snapshot omitted.
func (j *job) listConditions(list *reports.Checklist) {
	for _, o := range slices.Concat(j.cluster, j.old, j.allManifests()) {
		if engine := engineOf(o.ID().GroupKind); engine != "" {
			list.Add(reports.Item{Kind: "policy", Name: o.ID().String(), Position: o.Position}, reports.Gap{
				Key: "policies " + engine, Reason: "Gatehouse does not evaluate the policies of " + engine,
			})
		}
	}
	for _, o := range j.snapshot.Omitted {
		list.Add(reports.Item{Kind: kindCondition, Name: o.Name}, reports.Gap{
			Reason: "missing from the --cluster snapshot: " + o.Reason,
		})
	}
}

// assumptions returns notes on where the check differs from the cluster.
func (j *job) assumptions() (notes []reports.Finding) {
	if j.snapshot.Version != "" && j.version != "" {
		cluster, server := version.MustParseGeneric(j.snapshot.Version), version.MustParseGeneric(j.version)
		if cluster.Minor() != server.Minor() {
			message := fmt.Sprintf("the cluster has Kubernetes %s, but Gatehouse simulated %d.%d", j.snapshot.Version,
				server.Major(), server.Minor())
			notes = append(notes, reports.Finding{Key: "version", Message: message})
		}
	}
	const maxNames = 5
	var created, staying []string
	for _, c := range j.checkers {
		created, staying = append(created, c.initial.createdNamespaces...), append(staying, c.plan.staying()...)
	}
	if len(j.Cluster) > 0 && len(created) > 0 && !j.snapshot.hasAll("namespaces") { // else see checkNamespace
		message := "no file defines these namespaces, so Gatehouse assumes that they have no labels: " +
			reports.Some(sets.List(sets.New(created...)), maxNames)
		notes = append(notes, reports.Finding{Key: "namespaces", Message: message})
	}
	if len(staying) > 0 {
		message := "only the old manifests have these objects, and without --prune they stay: " +
			reports.Some(staying, maxNames)
		notes = append(notes, reports.Finding{Key: "prune", Message: message})
	}
	var encrypted []string
	for _, o := range only(j.allManifests(), j.encrypted.Has) {
		encrypted = append(encrypted, o.ID().String())
	}
	if len(encrypted) > 0 {
		message := "SOPS has encrypted these objects, so their values are not checked: " +
			reports.Some(encrypted, maxNames)
		notes = append(notes, reports.Finding{Key: "sops", Message: message})
	}
	return notes
}
