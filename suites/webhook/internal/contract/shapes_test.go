package contract

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// shape is an object with the containers app and other. Faults concern app, which has an environment
// variable and the image app:v1.
type shape struct {
	Name string
	// Sample is the object, as one line of YAML.
	Sample          string
	Group, Resource string
	// Spec is the path of the pod's spec.
	Spec []string
}

// shapes returns shapes with app first and last, with and without optional metadata, as pods and as workloads.
func shapes() []shape {
	const (
		app      = `{name: app, image: "app:v1", env: [{name: A, value: b}]}`
		other    = `{name: other, image: "other:v1"}`
		first    = "containers: [" + app + ", " + other + "]"
		last     = "containers: [" + other + ", " + app + "]"
		optional = "namespace: default, labels: {a: b}, annotations: {c: d}"
	)
	return []shape{{
		Name: "plain pod, first", Resource: "pods", Spec: []string{"spec"},
		Sample: "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {" + first + "}}",
	}, {
		Name: "pod with metadata and generateName, last", Resource: "pods", Spec: []string{"spec"},
		Sample: "{apiVersion: v1, kind: Pod, metadata: {generateName: web-, " + optional + "}, spec: {" + last + "}}",
	}, {
		Name: "plain Deployment, last", Group: "apps", Resource: "deployments",
		Spec: strings.Split("spec.template.spec", "."),
		Sample: "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {" +
			"selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {" + last + "}}}}",
	}, {
		Name: "CronJob with metadata, first", Group: "batch", Resource: "cronjobs",
		Spec: strings.Split("spec.jobTemplate.spec.template.spec", "."),
		Sample: "{apiVersion: batch/v1, kind: CronJob, metadata: {name: web, " + optional + "}, spec: {" +
			"schedule: '@daily', jobTemplate: {spec: {template: {spec: {restartPolicy: Never, " + first + "}}}}}}",
	}}
}

// Rule returns a rule for the resource, as YAML. A rule for updates of pods includes their ephemeral containers.
func (s shape) Rule(operations string) string {
	resources := s.Resource
	if s.Resource == "pods" && strings.Contains(operations, "UPDATE") {
		resources += ", pods/ephemeralcontainers"
	}
	return "{operations: [" + operations + "], apiGroups: ['" + s.Group + "'], apiVersions: [v1], resources: [" +
		resources + "]}"
}

// Latest returns the sample with the image app:latest.
func (s shape) Latest() string { return strings.Replace(s.Sample, "app:v1", "app:latest", 1) }

// faultsFor returns textbook faults for each property that applies to built-in kinds.
func faultsFor(shape shape) []fault {
	spec := edit.Path(shape.Spec)
	// inApp returns a webhook that visits the containers with the image of app.
	inApp := func(visit func(r *review, container edit.Path)) func(*review) {
		return func(r *review) {
			containers, _ := r.get(spec.Child("containers")...).([]any)
			for i, container := range containers {
				if strings.HasSuffix(fmt.Sprint(get(container, "image")), "app:v1") {
					visit(r, spec.Child("containers", edit.Index(i)))
				}
			}
		}
	}
	hasLatest := func(value any) bool { return strings.Contains(fmt.Sprint(value), "app:latest") }
	return []fault{
		{rule: "answers", name: "needs an environment", inputs: 100, // the default of the command
			validate: inApp(func(r *review, c edit.Path) { r.crashIf(r.get(c.Child("env")...) == nil) })},
		{rule: "valid-result", name: "needs annotations", mutate: func(r *review) {
			r.response.Patch = []byte(`[{"op": "add", "path": "/metadata/annotations/e", "value": "f"}]`)
			if r.isFixed {
				r.set("f", "metadata", "annotations", "e")
			}
		}},
		{rule: "idempotent", name: "adds a registry", mutate: inApp(func(r *review, c edit.Path) {
			if image := r.get(c.Child("image")...).(string); image == "app:v1" || !r.isFixed {
				r.set("cache/"+image, c.Child("image")...)
			}
		})},
		{rule: "preserves", name: "replaces the arguments", mutate: inApp(func(r *review, c edit.Path) {
			if r.get(c.Child("args")...) == nil || !r.isFixed {
				r.set([]any{"--verbose"}, c.Child("args")...)
			}
		})},
		{rule: "preserves", name: "replaces the labels", mutate: func(r *review) {
			if !r.isFixed {
				r.set(object{}, "metadata", "labels")
			}
			r.set("shop", "metadata", "labels", "owner")
		}},
		{rule: "order.result", name: "is not called again",
			replace: []string{"IfNeeded", "Never"}, fix: []string{"Never", "IfNeeded"},
			mutate: inApp(func(r *review, c edit.Path) { r.set("/work", c.Child("workingDir")...) })},
		{rule: "consistent", name: "denies dry runs",
			validate: func(r *review) { r.denyIf(*r.DryRun && !r.isFixed, "no dry runs") }},
		{rule: "no-side-effects", name: "writes in dry runs", validate: func(r *review) { r.writeIf(!r.isFixed) }},
		{rule: "harmless-update", name: "denies all updates",
			validate: func(r *review) { r.denyIf(r.Operation == "UPDATE" && !r.isFixed, "it is immutable") }},
		{rule: "removable", name: "keeps finalizers",
			validate: func(r *review) { r.denyIf(r.isDeleting() && !r.isFixed, "it is being deleted") }},
		{rule: "no-bypass", name: "ignores updates", denied: shape.Latest(), validate: func(r *review) {
			r.denyIf(hasLatest(r.object) && (r.Operation == "CREATE" || r.isFixed), "name a version")
		}},
		{rule: "no-bypass", name: "ignores init containers", denied: shape.Latest(), validate: func(r *review) {
			others := edit.Without(r.object, spec.Child("initContainers")...)
			r.denyIf(hasLatest(others) || (hasLatest(r.object) && r.isFixed), "name a version")
		}},
	}
}

// TestShapes checks that a fault is found with a sample of each shape, and that its correction passes.
func TestShapes(t *testing.T) {
	skipIfShort(t, "it makes many whole runs")
	isProblem := func(f check.Finding) bool { return f.Level != reports.LevelNote }
	for _, shape := range shapes() {
		for _, f := range faultsFor(shape) {
			t.Run(f.rule+" "+f.name+", "+shape.Name, func(t *testing.T) {
				t.Parallel()
				rule := shape.Rule("CREATE, UPDATE")
				if f.mutate != nil {
					rule = shape.Rule("CREATE")
				}
				f.admitted, f.replace = shape.Sample, append(f.replace, widgets, rule)
				f.bare = "the project has none of these kinds"
				if faulty := f.run(t, false); !slices.ContainsFunc(faulty.Findings, isProblem) {
					t.Errorf("the fault is not found: %s", faulty.Gap().Reason)
				}
				if fixed := f.run(t, true); slices.ContainsFunc(fixed.Findings, isProblem) || !fixed.IsChecked() {
					t.Errorf("the fixed webhook does not pass: %s\n%s", fixed.Gap().Reason, describe(fixed.Findings))
				}
			})
		}
	}
}
