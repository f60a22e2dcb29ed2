package preflight

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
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
)

// This file turns what the check has found into a result.

// The rules.
const (
	ruleObjects       = "preflight.objects"
	rulePods          = "preflight.pods"
	ruleDefinitions   = "preflight.definitions"
	ruleReferences    = "preflight.references"
	ruleRollingUpdate = "preflight.rolling-update"
	ruleUnique        = "preflight.unique"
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
		ID: ruleDefinitions, Level: reports.LevelFailure,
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
		Statement: "The quotas have room for the additional pods of a rolling update.",
	}, {
		ID: ruleUnique, Level: reports.LevelWarning, Source: docs + "concepts/overview/working-with-objects/names/",
		Statement: "The manifests contain each object once.",
	}, {
		ID: ruleWarnings, Level: reports.LevelWarning, Source: admission,
		Statement: "The API server has no warnings about an object.",
	}, {
		ID: ruleAssumptions, Level: reports.LevelNote, Source: "suites/preflight/README.md",
		Statement: "The check has the version and the namespaces of the cluster.",
	}}
}

// The kinds of the items that only this check has.
const (
	kindWorkload reports.ItemKind = "workload"
	// kindCondition is something in the cluster that can deny objects.
	kindCondition reports.ItemKind = "cluster condition"
)

// report adds the findings and the checklist to a result.
func (c *checker) report(result *reports.Result) {
	rules := map[string]reports.Rule{}
	for _, rule := range Rules() {
		rules[rule.ID] = rule
	}
	for _, rule := range lint.Checks() {
		rules[rule.ID] = rule.Documented()
	}
	var list reports.Checklist
	c.listFiles(result, &list)
	selected := slices.DeleteFunc(slices.Clone(c.submissions), func(s *submission) bool { return !c.selects(s.Object) })
	for _, s := range selected {
		for _, f := range s.findings {
			result.Add(rules[f.rule], reports.Finding{
				Level: f.level, Key: s.ID().String() + " " + f.cause, Item: objectItem(s.Object), Position: s.Position,
				Source: cmp.Or(s.Template, s.Kustomization), Message: f.message,
			})
		}
		s.list(&list)
		result.Explanations = append(result.Explanations, c.explain(s)...)
	}
	c.listConditions(&list)
	result.AddChecklist(&list)
	for _, note := range c.assumptions() {
		result.Add(rules[ruleAssumptions], note)
	}
}

// selects reports whether Options.Focus selects an object.
func (c *checker) selects(o manifest.Object) bool {
	return c.focus.MatchString(o.ID().String()) || c.focus.MatchString(cmp.Or(o.Kustomization, o.File))
}

func objectItem(o manifest.Object) reports.Item {
	return reports.Item{Kind: reports.KindObject, Name: o.ID().String(), Position: o.Position}
}

// list puts an object, its pods and what could also deny them on a list.
func (s *submission) list(list *reports.Checklist) {
	object := objectItem(s.Object)
	list.Add(object, s.unlessAnswered)
	if s.isAnswered {
		list.Check(object)
	}
	pods := reports.Item{Kind: kindWorkload, Name: object.Name, Position: object.Position}
	switch isWorkload := workloads.Is(s.ID().GroupKind) && s.GetKind() != "Pod"; {
	case s.hasUnknownPods:
		list.Add(pods, reports.Gap{
			Key:    "pods " + s.ID().GroupKind.String(),
			Reason: "the schema has a pod template, but only the operator knows which pods it creates",
			Remedy: "Add a pod as the operator creates it to the manifests of the check, and accept the gap in a baseline.",
		})
	case isWorkload && s.hasSentPods:
		list.Check(pods)
	case isWorkload:
		list.Add(pods, reports.Gap{Reason: "its pods were not sent, because it is not admitted"})
	}
	for _, o := range s.omissions {
		list.Add(o.item, o.gap)
	}
	for _, name := range s.calledWebhooks {
		list.Check(reports.Item{Kind: reports.KindWebhook, Name: name, Requests: 1})
	}
}

// listFiles puts the files on a list, and the objects that were not sent.
func (c *checker) listFiles(result *reports.Result, list *reports.Checklist) {
	for _, file := range c.survey.Files {
		if c.focus.MatchString(file) {
			list.Check(driver.FileItem(file))
		}
	}
	for _, skipped := range c.survey.Skipped {
		if c.focus.MatchString(skipped.Path) {
			driver.ListSkipped(list, skipped)
		}
	}
	for _, invalid := range c.survey.Invalid {
		if c.focus.MatchString(invalid.Position.File) {
			driver.AddInvalid(result, invalid)
		}
	}
	for _, at := range c.survey.Foreign {
		if c.focus.MatchString(at.File) {
			item := driver.FileItem(at.File)
			item.Position = at
			driver.AddUnused(result, item, "it has a document that is not a Kubernetes object")
		}
	}
	for _, o := range filter(c.survey.Shadowed, c.selects, true) {
		item := objectItem(o)
		item.Position = manifest.Position{File: o.Kustomization}
		list.Add(item, reports.Gap{
			Key:    driver.FileItem(o.Kustomization).String(),
			Reason: "an earlier kustomization has other objects with the same names as " + o.Kustomization,
			Remedy: "Name its directory in a run of its own.",
		})
	}
}

// listConditions puts on a list what the cluster has, but the check does not evaluate.
func (c *checker) listConditions(list *reports.Checklist) {
	for _, o := range slices.Concat(c.cluster, c.old, c.manifests) {
		if engine := engineOf(o.ID().GroupKind); engine != "" {
			list.Add(reports.Item{Kind: "policy", Name: o.ID().String(), Position: o.Position}, reports.Gap{
				Key: "policies " + engine, Reason: "the policies of " + engine + " are not evaluated",
			})
		}
	}
	for _, o := range c.snapshot.Omitted {
		list.Add(reports.Item{Kind: kindCondition, Name: o.Name}, reports.Gap{
			Reason: "the snapshot lacks it: " + o.Reason,
		})
	}
	for _, o := range c.omissions {
		list.Add(o.item, o.gap)
	}
}

// explain returns the decisions on the requests for an object.
func (c *checker) explain(s *submission) []reports.Evidence {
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
func (c *checker) assumptions() (notes []reports.Finding) {
	if c.snapshot.Version != "" && c.api != nil {
		cluster, server := version.MustParseGeneric(c.snapshot.Version), version.MustParseGeneric(c.server.Version())
		if cluster.Minor() != server.Minor() {
			message := fmt.Sprintf("the cluster has Kubernetes %s, but was checked as %d.%d", c.snapshot.Version,
				server.Major(), server.Minor())
			notes = append(notes, reports.Finding{Key: "version", Message: message})
		}
	}
	if len(c.Cluster) > 0 && len(c.created) > 0 {
		const maxNames = 5
		message := "these namespaces are in no file, and were created without labels: " +
			reports.Some(sets.List(sets.New(c.created...)), maxNames)
		notes = append(notes, reports.Finding{Key: "namespaces", Message: message})
	}
	return notes
}

// writeObjects writes the files of Options.WriteDir.
func (c *checker) writeObjects() error {
	if c.WriteDir == "" {
		return nil
	}
	var objects, pods []any
	var errs []error
	add := func(list *[]any, data []byte) {
		o := manifest.Object{Unstructured: &unstructured.Unstructured{}}
		errs = append(errs, o.UnmarshalJSON(data))
		*list = append(*list, o.WithoutIdentity())
	}
	for _, s := range c.submissions {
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
		errs = append(errs, reports.WriteBelow(c.WriteDir, name, 0o600, write)) // it can have Secrets
	}
	return cmp.Or(errs...)
}
