package contract

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/shapetest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// faultsFor returns textbook faults for each property that applies to built-in kinds.
func faultsFor(shape shapetest.Shape) []fault {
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
			r.denyIf(hasLatest(others) || hasLatest(r.object) && r.isFixed, "name a version")
		}},
	}
}

// TestShapes checks that a fault is found with a sample of each shape, and that its correction passes.
func TestShapes(t *testing.T) {
	isProblem := func(f check.Finding) bool { return f.Level != reports.LevelNote }
	for _, shape := range shapetest.All() {
		for _, f := range faultsFor(shape) {
			t.Run(f.rule+" "+f.name+", "+shape.Name, func(t *testing.T) {
				t.Parallel()
				rule := shape.Rule("CREATE, UPDATE")
				if f.mutate != nil {
					rule = shape.Rule("CREATE")
				}
				f.admitted, f.replace = shape.Sample, append(f.replace, widgets, rule)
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
