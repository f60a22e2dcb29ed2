package properties_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// shape is an object with the containers app and other. The bugs concern app, which has an
// environment variable and the image app:v1.
type shape struct {
	Name string
	// Format is the object, as one line of YAML, with a verb for the tag of the image app.
	Format          string
	Group, Resource string
	// Spec is the path of the pod's spec.
	Spec []string
	// App is the index of the container app.
	App int
}

// shapes returns shapes with app first and last, with and without optional metadata, as pods and as workloads.
func shapes() []shape {
	const (
		app      = `{name: app, image: "app:%s", env: [{name: A, value: b}]}`
		other    = `{name: other, image: "other:v1"}`
		first    = "containers: [" + app + ", " + other + "]"
		last     = "containers: [" + other + ", " + app + "]"
		optional = "namespace: default, labels: {a: b}, annotations: {c: d}"
	)
	return []shape{{
		Name: "plain pod, first", Resource: "pods", Spec: []string{"spec"},
		Format: "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {" + first + "}}",
	}, {
		Name: "pod with metadata and generateName, last", App: 1, Resource: "pods", Spec: []string{"spec"},
		Format: "{apiVersion: v1, kind: Pod, metadata: {generateName: web-, " + optional + "}, spec: {" + last + "}}",
	}, {
		Name: "plain Deployment, last", App: 1, Group: "apps", Resource: "deployments",
		Spec: strings.Split("spec.template.spec", "."),
		Format: "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {" +
			"selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {" + last + "}}}}",
	}, {
		Name: "CronJob with metadata, first", Group: "batch", Resource: "cronjobs",
		Spec: strings.Split("spec.jobTemplate.spec.template.spec", "."),
		Format: "{apiVersion: batch/v1, kind: CronJob, metadata: {name: web, " + optional + "}, spec: {" +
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

// Sample returns the object with a tag in the image app.
func (s shape) Sample(tag string) string { return fmt.Sprintf(s.Format, tag) }

// bugsFor returns textbook bugs for each property that applies to built-in kinds.
func bugsFor(shape shape) []Bug {
	spec := edit.Path(shape.Spec)
	// inApp returns a webhook that visits the containers with the image of app.
	inApp := func(visit func(r *Review, container edit.Path)) func(*Review) {
		return func(r *Review) {
			containers, _ := r.Get(spec.Child("containers")...).([]any)
			for i, container := range containers {
				if strings.HasSuffix(fmt.Sprint(edit.Get(container, "image")), "app:v1") {
					visit(r, spec.Child("containers", edit.Index(i)))
				}
			}
		}
	}
	hasLatest := func(value any) bool { return strings.Contains(fmt.Sprint(value), "app:latest") }
	app := spec.Child("containers", edit.Index(shape.App)).String()
	// A sample with optional metadata shows one bug, and the other samples show the other.
	var withoutAnnotations, withLabel string
	if strings.Contains(shape.Format, "annotations") {
		withoutAnnotations = "-metadata.annotations"
	} else {
		withLabel = `metadata.labels[example.com/team]: "web"`
	}
	bugs := []Bug{
		{Rule: "answers", Name: "needs an environment", Edit: "-" + app + ".env", IsIdleIfFixed: true,
			Validate: inApp(func(r *Review, c edit.Path) { r.CrashIf(r.Get(c.Child("env")...) == nil) })},
		{Rule: "valid-result", Name: "needs annotations", Edit: withoutAnnotations, Mutate: func(r *Review) {
			r.Response.Patch = []byte(`[{"op": "add", "path": "/metadata/annotations/e", "value": "f"}]`)
			if r.IsFixed {
				r.Set("f", "metadata", "annotations", "e")
			}
		}},
		{Rule: "idempotent", Name: "adds a registry", Mutate: inApp(func(r *Review, c edit.Path) {
			if image := r.Get(c.Child("image")...).(string); image == "app:v1" || !r.IsFixed {
				r.Set("cache/"+image, c.Child("image")...)
			}
		})},
		{Rule: "preserves", Name: "replaces the arguments", Edit: app + `.args: ["user---verbose","--verbose"]`,
			Mutate: inApp(func(r *Review, c edit.Path) {
				if r.Get(c.Child("args")...) == nil || !r.IsFixed {
					r.Set([]any{"--verbose"}, c.Child("args")...)
				}
			})},
		{Rule: "preserves", Name: "replaces the labels", Edit: withLabel, Mutate: func(r *Review) {
			if !r.IsFixed {
				r.Set(object{}, "metadata", "labels")
			}
			r.Set("shop", "metadata", "labels", "owner")
		}},
		{Rule: "order.result", Name: "is not called again",
			Reinvocation: "Never", Fix: func(f *Bug) { f.Reinvocation = "IfNeeded" },
			Mutate: inApp(func(r *Review, c edit.Path) { r.Set("/work", c.Child("workingDir")...) })},
		{Rule: "consistent", Name: "denies dry runs", IsIdleIfFixed: true,
			Validate: func(r *Review) { r.DenyIf(*r.DryRun && !r.IsFixed, "no dry runs") }},
		{Rule: "no-side-effects", Name: "writes in dry runs", IsIdleIfFixed: true,
			Validate: func(r *Review) { r.WriteIf(!r.IsFixed) }},
		{Rule: "harmless-update", Name: "denies all updates", IsIdleIfFixed: true,
			Validate: func(r *Review) { r.DenyIf(r.Operation == "UPDATE" && !r.IsFixed, "it is immutable") }},
		{Rule: "removable", Name: "keeps finalizers", IsIdleIfFixed: true,
			Validate: func(r *Review) { r.DenyIf(r.IsDeleting() && !r.IsFixed, "it is being deleted") }},
		{Rule: "no-bypass", Name: "ignores updates", Denied: shape.Sample("latest"), Validate: func(r *Review) {
			r.DenyIf(hasLatest(r.Object) && (r.Operation == "CREATE" || r.IsFixed), "name a version")
		}},
		{Rule: "no-bypass", Name: "ignores init containers", Denied: shape.Sample("latest"), Validate: func(r *Review) {
			others := edit.Without(r.Object, spec.Child("initContainers")...)
			r.DenyIf(hasLatest(others) || (hasLatest(r.Object) && r.IsFixed), "name a version")
		}},
	}
	for i, f := range bugs {
		rule := shape.Rule("CREATE, UPDATE")
		if f.Mutate != nil {
			rule = shape.Rule("CREATE")
		}
		bugs[i].Admitted, bugs[i].Rules = shape.Sample("v1"), rule
		bugs[i].Bare = "the project has none of these kinds"
	}
	return bugs
}

// TestShapes checks that a bug is found with a sample of each shape, and that its correction
// passes.
func TestShapes(t *testing.T) {
	SkipIfShort(t, "it makes many whole runs")
	t.Parallel()
	for _, shape := range shapes() {
		var idle []string // the rules whose corrections are the same webhook
		bugs := bugsFor(shape)
		for _, f := range bugs {
			if f.IsIdleIfFixed {
				idle = append(idle, "contract."+f.Rule)
			}
			t.Run(f.Rule+" "+f.Name+", "+shape.Name, func(t *testing.T) {
				t.Parallel()
				if faulty := f.Run(t, Options{}); len(WithoutNotes(faulty.Findings)) == 0 {
					t.Errorf("the bug is not found: %s", faulty.Gap().Reason)
				}
				if !f.IsIdleIfFixed && f.Name != "ignores init containers" { // it has the correction of the one before
					f.ExpectFixed(t, Options{IsWhole: true})
				}
			})
		}
		t.Run("allows all, "+shape.Name, func(t *testing.T) {
			t.Parallel()
			correct := Named(bugs, "needs an environment")
			correct.Inputs = webhook.DefaultInputs
			correct.ExpectFixed(t, Options{IsWhole: true, Checks: func(id string) bool { return slices.Contains(idle, id) }})
		})
	}
}
