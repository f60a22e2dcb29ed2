package contract

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func bypassFaults() []fault {
	red, latest := strings.Replace(widget, "green", "red", 1), strings.Replace(pod, "web:v1", "web:latest", 1)
	allOfPods := []string{widgets, strings.NewReplacer("CREATE", "CREATE, UPDATE", "pods", "pods, pods/ephemeralcontainers").Replace(pods)}
	return []fault{
		{rule: "no-bypass", name: "validates only new objects",
			key:    "validate.example.com update example.com/v1 Widget small spec.color",
			want:   "the webhook denies this in a new object, but an update",
			denied: red,
			validate: func(r *review) {
				r.denyIf(r.get("spec", "color") == "red" && (r.Operation == "CREATE" || r.isFixed), "not red")
			}},
		{rule: "no-bypass", name: "does not match scale",
			key: "validate.example.com scale example.com/v1 Widget small spec.replicas", want: "kubectl scale",
			denied: strings.Replace(widget, "size: 3", "size: 3, replicas: 2", 1), fix: []string{"[widgets]", "[widgets, widgets/scale]"},
			validate: func(r *review) { r.denyIf(r.get("spec", "replicas") == int64(2), "no quorum") }},
		{rule: "no-bypass", name: "does not match another version",
			key: "validate.example.com create-in-v2 example.com/v1 Widget small", want: "in version v2",
			denied:   red,
			replace:  slices.Concat(twoVersions, []string{"sideEffects:", "matchPolicy: Exact\n  sideEffects:"}),
			fix:      []string{"Exact", "Equivalent"},
			validate: func(r *review) { r.denyIf(r.get("spec", "color") == "red", "not red") }},
		{rule: "no-bypass", name: "ignores init containers",
			key:      "validate.example.com create-with-initContainers v1 Pod web spec.containers",
			want:     "in an init container",
			admitted: pod, denied: latest,
			replace: allOfPods, validate: func(r *review) { r.denyLatest("initContainers") }},
		{rule: "no-bypass", name: "ignores ephemeral containers",
			key: "validate.example.com ephemeralcontainers v1 Pod web spec.containers", want: "kubectl debug",
			admitted: pod, denied: latest,
			replace: allOfPods, validate: func(r *review) { r.denyLatest("ephemeralContainers") }},
		{rule: "no-bypass.generated", name: "validates a value only in new objects",
			key: "validate.example.com Widget update", want: "the size is negative",
			validate: func(r *review) {
				r.denyIf(r.get("spec", "size") == int64(-1) && (r.Operation == "CREATE" || r.isFixed), "the size is negative")
			}},
		{rule: "no-bypass.generated", name: "is registered only for UPDATE",
			key: "validate.example.com Widget create", want: "not called for CREATE",
			replace: []string{"CREATE, UPDATE", "UPDATE"}, fix: []string{"[UPDATE", "[CREATE, UPDATE"},
			validate: func(r *review) { r.denyIf(r.get("spec", "size") == int64(-1), "the size is negative") }},
		{rule: "no-bypass", name: "checks only the first container",
			key:  "validate.example.com create-with-second-container v1 Pod web spec.containers",
			want: "in a second container", admitted: pod, denied: latest,
			replace: allOfPods, validate: func(r *review) { r.denyLatest("containers", edit.Index(1)) }},
		{rule: "no-bypass", name: "checks only the last container",
			key:  "validate.example.com create-with-first-container v1 Pod web spec.containers",
			want: "the first of two containers", admitted: pod, denied: latest, replace: allOfPods,
			validate: func(r *review) {
				if r.get("spec", "containers", edit.Index(1)) == nil {
					r.denyLatest("none")
				} else {
					r.denyLatest("containers", edit.Index(0))
				}
			}},
	}
}

// TestInjectorNeedsNoUpdates tests that a mutating webhook may deny the new pods that it cannot change.
func TestInjectorNeedsNoUpdates(t *testing.T) {
	t.Parallel()
	injector := fault{rule: "no-bypass.generated", replace: forPods, admitted: pod, mutate: func(r *review) {
		r.denyIf(r.get("metadata", "annotations") != nil || r.get("metadata", "labels") != nil, "cannot inject")
	}}
	if found := injector.run(t, false).Findings; len(found) > 0 {
		t.Errorf("got the findings\n%s", describe(found))
	}
}

// denyLatest denies the tag latest. It ignores a field of the spec, unless the webhook is fixed.
func (r *review) denyLatest(ignored ...string) {
	spec := r.get("spec").(object)
	if !r.isFixed {
		spec = edit.Without(spec, ignored...)
	}
	r.denyIf(strings.Contains(fmt.Sprint(spec), ":latest"), "name a version")
}
