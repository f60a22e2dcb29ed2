package preflight

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// This file turns what the check has found into a result.

// The rules.
const (
	ruleObjects       = "preflight.objects"
	rulePods          = "preflight.pods"
	ruleCRDs          = "preflight.definitions"
	ruleReferences    = "preflight.references"
	ruleRollingUpdate = "preflight.rolling-update"
	ruleUnique        = "preflight.unique"
	ruleKustomize     = "preflight.kustomize"
	ruleOperators     = "preflight.operators"
	ruleWarnings      = "preflight.warnings"
	ruleAssumptions   = "preflight.assumptions"
)

// Rules returns the rules of the check. It also has the rules of package webhook that need only manifests,
// but as warnings.
func Rules() []reports.Rule {
	const docs = "https://kubernetes.io/docs/"
	const admission = docs + "reference/access-authn-authz/admission-controllers/"
	return []reports.Rule{{
		ID: ruleObjects, Level: reports.LevelFailure, Source: admission,
		Statement: "The API server admits each object.",
	}, {
		ID: rulePods, Level: reports.LevelFailure, Source: admission,
		Statement: "The API server admits what the controller of a workload creates.",
		Effect:    "The workload can be applied, but its pods do not start.",
	}, {
		ID: ruleCRDs, Level: reports.LevelFailure,
		Source:    docs + "concepts/extend-kubernetes/api-extension/custom-resources/",
		Statement: "The cluster or the manifests define the kind of each object.",
		Change:    "Correct the apiVersion, or install the CustomResourceDefinition first.",
	}, {
		ID: ruleReferences, Level: reports.LevelWarning, Source: admission,
		Statement: "The manifests have the service accounts and the classes that their pods need.",
		Change:    "Add the object to the manifests, or describe the cluster with --cluster.",
	}, {
		ID: ruleRollingUpdate, Level: reports.LevelWarning,
		Source:    docs + "concepts/workloads/controllers/deployment/#max-surge",
		Statement: "The quotas allow the additional pods of a rolling update.",
	}, {
		ID: ruleUnique, Level: reports.LevelWarning, Source: docs + "concepts/overview/working-with-objects/names/",
		Statement: "The manifests contain each object once.",
	}, {
		ID: ruleWarnings, Level: reports.LevelWarning, Source: admission,
		Statement: "The API server has no warnings about an object.",
	}, {
		ID: ruleKustomize, Level: reports.LevelWarning, Source: "https://kubectl.docs.kubernetes.io/faq/kustomize/",
		Statement: "Each kustomization reads only the files in and below its directory, and other kustomizations.",
		Effect:    "kubectl apply -k rejects it. Flux does not.",
		Change:    "Move the file, or give its directory a kustomization and name that directory.",
	}, {
		ID: ruleOperators, Level: reports.LevelNote, Source: "suites/preflight/README.md",
		Statement: "The manifests have no custom resource from which an operator creates more objects. Gatehouse " +
			"cannot check those objects.",
	}, {
		ID: ruleAssumptions, Level: reports.LevelNote, Source: "suites/preflight/README.md",
		Statement: "The check uses the same Kubernetes version and namespaces as the cluster, and applies " +
			"all of the manifests.",
	}}
}

// The kinds of the items that only this check has.
const (
	kindWorkload reports.ItemKind = "workload"
	kindDeletion reports.ItemKind = "deletion"
	// kindCondition is something in the cluster that can deny objects.
	kindCondition reports.ItemKind = "cluster condition"
)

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
	for _, c := range j.checkers {
		c.report(result, &list, rules)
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
}

// report adds the findings and the items of a part.
func (c *checker) report(result *reports.Result, list *reports.Checklist, rules map[string]reports.Rule) {
	for i, s := range slices.Concat(c.submissions, c.deletions) {
		if !c.selects(s.Object) {
			continue
		}
		item := objectItem(s.Object)
		if i < len(c.submissions) {
			s.list(list, item)
			driver.AddRepeated(result, s.RepeatedKeys()...)
		} else {
			item.Kind = kindDeletion
			s.listAnswer(list, item)
		}
		result.Tests = append(result.Tests, reports.Test{Item: item})
		for _, f := range s.findings {
			reported := reports.Finding{
				Level: f.level, Key: s.ID().String() + " " + f.cause, Item: item, Message: f.message, Change: f.change,
				Cause: f.shared,
			}
			if c.Each {
				reported.Key += " in " + filepath.ToSlash(c.name)
			}
			reported.Position, reported.Source = c.locate(s.Object, f)
			result.Add(rules[f.rule], reported)
		}
		result.Explanations = append(result.Explanations, s.explain()...)
	}
	for _, o := range c.omissions {
		list.Add(o.item, o.gap)
	}
}

func (j *job) allManifests() (all []manifest.Object) {
	for _, p := range j.parts {
		all = append(all, p.Objects...)
	}
	return all
}

// kindsOfOperators returns the kinds of the manifests that stand for other manifests, or have a pod template.
func (j *job) kindsOfOperators() []string {
	kinds := sets.New[string]()
	for _, c := range j.checkers {
		for _, o := range c.manifests {
			if installsManifests(o.ID().GroupKind) || c.withPods.Has(o.GroupVersionKind()) {
				kinds.Insert(o.GetKind())
			}
		}
	}
	return sets.List(kinds)
}

// statistics say how the manifests were applied.
func (j *job) statistics() []string {
	ways := sets.New[string]()
	for _, c := range j.checkers {
		for _, o := range c.manifests {
			if c.methodOf(o) == manifest.ServerSide {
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

// list puts an object, its pods and what could also deny them on a list.
func (s *submission) list(list *reports.Checklist, object reports.Item) {
	s.listAnswer(list, object)
	pods := reports.Item{Kind: kindWorkload, Name: object.Name, Position: object.Position}
	if s.state == podsAnswered {
		list.Check(pods)
	} else if workloads.Is(s.ID().GroupKind) && s.GetKind() != "Pod" {
		list.Add(pods, reports.Gap{Reason: "its pods were not sent, because it is not admitted"})
	}
}

// listAnswer puts the item of the request on a list, with what could also deny it.
func (s *submission) listAnswer(list *reports.Checklist, item reports.Item) {
	list.Add(item, s.gap)
	if s.state >= answered {
		list.Check(item)
	}
	for _, o := range s.omissions {
		list.Add(o.item, o.gap)
	}
	for _, name := range s.calledWebhooks {
		list.Check(reports.Item{Kind: reports.KindWebhook, Name: name, Requests: 1})
	}
}

// listFiles puts the files on a list.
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
			driver.AddUnused(result, item, "the kustomization above it does not read it")
		}
		for _, item := range inFocus(p.Unrestricted) {
			result.Add(rules[ruleKustomize], reports.Finding{
				Key: item.Name, Item: item, Position: item.Position,
				Message: "it or one of its bases reads a file outside its own directory",
			})
		}
	}
	for _, skipped := range j.skipped {
		if j.focus.MatchString(skipped.Path) {
			driver.ListSkipped(list, skipped)
		}
	}
	isLeftOut := func(invalid *manifest.InvalidError) bool { return !j.focus.MatchString(invalid.Position.File) }
	driver.AddInvalid(result, slices.DeleteFunc(j.invalid, isLeftOut)...)
}

// listConditions puts on a list what the cluster has, but the check does not evaluate.
func (j *job) listConditions(list *reports.Checklist) {
	for _, o := range slices.Concat(j.cluster, j.old, j.allManifests()) {
		if engine := engineOf(o.ID().GroupKind); engine != "" {
			list.Add(reports.Item{Kind: "policy", Name: o.ID().String(), Position: o.Position}, reports.Gap{
				Key: "policies " + engine, Reason: "the policies of " + engine + " are not evaluated",
			})
		}
	}
	for _, o := range j.snapshot.Omitted {
		list.Add(reports.Item{Kind: kindCondition, Name: o.Name}, reports.Gap{
			Reason: "the snapshot lacks it: " + o.Reason,
		})
	}
}

// explain returns the decisions on the requests for an object.
func (s *submission) explain() []reports.Evidence {
	var lines []string
	for _, record := range s.decisions {
		record.AuditID = "" // it is different in each run
		lines = append(lines, decision.Explain(record))
	}
	if len(lines) == 0 {
		return nil
	}
	return []reports.Evidence{{Title: place(s.Object) + ": " + s.ID().String(), Text: strings.Join(lines, "\n")}}
}

// assumptions returns notes on where the check differs from the cluster.
func (j *job) assumptions() (notes []reports.Finding) {
	if j.snapshot.Version != "" && j.version != "" {
		cluster, server := version.MustParseGeneric(j.snapshot.Version), version.MustParseGeneric(j.version)
		if cluster.Minor() != server.Minor() {
			message := fmt.Sprintf("the cluster has Kubernetes %s, but was checked as %d.%d", j.snapshot.Version,
				server.Major(), server.Minor())
			notes = append(notes, reports.Finding{Key: "version", Message: message})
		}
	}
	const maxNames = 5
	var created, staying []string
	for _, c := range j.checkers {
		created, staying = append(created, c.created...), append(staying, c.staying()...)
	}
	if len(j.Cluster) > 0 && len(created) > 0 && !j.snapshot.hasAll("namespaces") { // or else they are findings
		message := "these namespaces are in no file, and were created without labels: " +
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

// writeObjects writes the files of Options.WriteDir.
func (j *job) writeObjects() error {
	if j.WriteDir == "" {
		return nil
	}
	var objects, pods []any
	var errs []error
	add := func(list *[]any, data []byte) {
		o := manifest.Object{Unstructured: &unstructured.Unstructured{}}
		errs = append(errs, o.UnmarshalJSON(data))
		unstructured.RemoveNestedField(o.Object, "metadata", "annotations", corev1.LastAppliedConfigAnnotation)
		if len(o.GetAnnotations()) == 0 {
			o.SetAnnotations(nil)
		}
		*list = append(*list, o.WithoutIdentity())
	}
	var submissions []*submission
	for _, c := range j.checkers {
		submissions = append(submissions, c.submissions...)
	}
	for _, s := range submissions {
		if s.json != nil {
			add(&objects, s.json)
		}
		if pod := s.pod; pod != nil {
			pod.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("Pod"))
			data, err := json.Marshal(pod)
			add(&pods, data)
			errs = append(errs, err)
		}
	}
	for name, documents := range map[string][]any{"objects.yaml": objects, "pods.yaml": pods} {
		write := func(w io.Writer) error { return writeYAML(w, documents) }
		errs = append(errs, reports.WriteBelow(j.WriteDir, name, 0o600, write)) // it can have Secrets
	}
	return cmp.Or(errs...)
}
