package properties_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func bypassBugs() []Bug {
	red, latest := With(Widget, "{spec: {color: red}}"), With(Pod, "{spec: {containers: [{name: web, image: 'web:latest'}]}}")
	allOfPods := Rule("CREATE, UPDATE", "v1", "pods, pods/ephemeralcontainers")
	return []Bug{
		{Rule: "no-bypass", Name: "validates only new objects",
			Key:    "validate.example.com update example.com/v1 Widget spec.color",
			Want:   "the webhook denies a value in a new object, but an update",
			Denied: red,
			Validate: func(r *Review) {
				r.DenyIf(r.Get("spec", "color") == "red" && (r.Operation == "CREATE" || r.IsFixed), "not red")
			}},
		{Rule: "no-bypass", Name: "does not match scale",
			Key: "validate.example.com scale example.com/v1 Widget spec.replicas", Want: "kubectl scale",
			Denied:   With(Widget, "{spec: {replicas: 2}}"),
			Fix:      func(f *Bug) { f.Rules = Rule("CREATE, UPDATE, DELETE", "example.com/v1", "widgets, widgets/scale") },
			Validate: func(r *Review) { r.DenyIf(r.Get("spec", "replicas") == int64(2), "no quorum") }},
		{Rule: "no-bypass", Name: "does not match another version",
			Key: "validate.example.com create-in-v2 example.com/v1 Widget", Want: "in version v2",
			Denied:   red,
			Fields:   "matchPolicy: Exact",
			Fix:      func(f *Bug) { f.Fields = "matchPolicy: Equivalent" },
			Validate: func(r *Review) { r.DenyIf(r.Get("spec", "color") == "red", "not red") }},
		{Rule: "no-bypass", Name: "ignores init containers",
			Key:      "validate.example.com create-with-initContainers v1 Pod spec.containers",
			Want:     "in an init container",
			Admitted: Pod, Denied: latest,
			Rules: allOfPods, Validate: func(r *Review) { denyLatest(r, "initContainers") }},
		{Rule: "no-bypass", Name: "ignores ephemeral containers",
			Key: "validate.example.com ephemeralcontainers v1 Pod spec.containers", Want: "kubectl debug",
			Admitted: Pod, Denied: latest,
			Rules: allOfPods, Validate: func(r *Review) { denyLatest(r, "ephemeralContainers") }},
		{Rule: "no-bypass", Name: "patches an ephemeral container, but not its denied image",
			FailsCaseIfFixed: true,
			Key:              "validate.example.com ephemeralcontainers v1 Pod spec.containers", Want: "kubectl debug",
			Admitted: Pod, Denied: latest, Rules: allOfPods,
			Mutate: func(r *Review) {
				if r.SubResource == "" {
					return
				}
				r.Set(false, "spec", "ephemeralContainers", edit.Index(0), "securityContext", "privileged")
				if r.IsFixed {
					r.Set("web:v1", "spec", "ephemeralContainers", edit.Index(0), "image")
				}
			},
			Validate: func(r *Review) { denyLatest(r, "ephemeralContainers") }},
		{Rule: "no-bypass.generated", Name: "validates a value only in new objects",
			Edit: "spec.size: -1",
			Key:  "validate.example.com Widget update spec.size", Want: "the size is negative",
			Validate: func(r *Review) {
				r.DenyIf(r.Get("spec", "size") == int64(-1) && (r.Operation == "CREATE" || r.IsFixed), "the size is negative")
			}},
		{Rule: "no-bypass.generated", Name: "is registered only for UPDATE",
			HasNoCase: true,
			Edit:      "spec.size: -1",
			Key:       "validate.example.com Widget create", Want: "not called for CREATE",
			Rules: Rule("UPDATE, DELETE", "example.com/v1", "widgets"), Fix: func(f *Bug) { f.Rules = Widgets },
			Validate: func(r *Review) { r.DenyIf(r.Get("spec", "size") == int64(-1), "the size is negative") }},
		{Rule: "no-bypass", Name: "checks only the first container",
			Key:  "validate.example.com create-with-second-container v1 Pod spec.containers",
			Want: "in a second container", Admitted: Pod, Denied: latest,
			Rules: allOfPods, Validate: func(r *Review) { denyLatest(r, "containers", edit.Index(1)) }},
		{Rule: "no-bypass", Name: "checks only the last container",
			Key:  "validate.example.com create-with-first-container v1 Pod spec.containers",
			Want: "the first of two containers", Admitted: Pod, Denied: latest, Rules: allOfPods,
			Validate: func(r *Review) {
				if r.Get("spec", "containers", edit.Index(1)) == nil {
					denyLatest(r, "none")
				} else {
					denyLatest(r, "containers", edit.Index(0))
				}
			}},
	}
}

// TestAllBypassesInOneRun has a validator for the containers of new pods, and an injector that is
// not idempotent. The injector also patches the other requests, without correcting them.
func TestAllBypassesInOneRun(t *testing.T) {
	t.Parallel()
	f := Named(bypassBugs(), "ignores init containers")
	f.Reinvocation = "Never"
	f.Mutate = func(r *Review) {
		r.Set(string(r.Operation), "metadata", "annotations", "seen")
		if r.Operation == "CREATE" {
			r.Set(append(r.Get("spec", "containers").([]any), object{"name": "agent", "image": "a:v1"}), "spec", "containers")
		}
	}
	f.Validate = func(r *Review) {
		if r.Operation == "CREATE" {
			denyLatest(r, "initContainers")
		}
	}
	var got []string
	for _, found := range f.Run(t, Options{}).Findings {
		got = append(got, found.KeyPart)
	}
	slices.Sort(got)
	if want := []string{"create-with-initContainers", "ephemeralcontainers", "update"}; !slices.Equal(got, want) {
		t.Errorf("got the bypasses %q, want %q", got, want)
	}
}

// TestInjectorNeedsNoUpdates tests that a mutating webhook may deny the new pods that it cannot change.
func TestInjectorNeedsNoUpdates(t *testing.T) {
	t.Parallel()
	injector := Bug{Rule: "no-bypass.generated", Rules: Pods, Admitted: Pod, Edit: `metadata.labels.a: "b"`}
	injector.Mutate = func(r *Review) {
		r.DenyIf(r.Get("metadata", "annotations") != nil || r.Get("metadata", "labels") != nil, "cannot inject")
	}
	if found := injector.Run(t, Options{IsWhole: !testing.Short()}).Findings; len(found) > 0 {
		t.Errorf("got the findings\n%s", Describe(found))
	}
}

func TestInjectorThatDeniesNewPods(t *testing.T) {
	t.Parallel()
	const failure = ""
	annotated := With(Pod, "{metadata: {annotations: {threads: bad}}}")
	inject := func(r *Review) {
		r.DenyIf(r.Operation == "CREATE" && strings.Contains(fmt.Sprint(r.Object), "bad"), "cannot inject")
	}
	withUpdates := Rule("CREATE, UPDATE", "v1", "pods")
	for name, test := range map[string]struct {
		Bug
		want reports.Level
		fix  string
	}{
		"annotation": {Bug{Denied: annotated, Mutate: inject}, reports.LevelWarning, "in a validating webhook"},
		"label": {
			Bug{Denied: With(Pod, "{metadata: {labels: {threads: bad}}}"), Mutate: inject}, failure, "in a validating webhook",
		},
		"image":         {Bug{Denied: With(Pod, "{spec: {containers: [{name: web, image: 'web:bad'}]}}"), Mutate: inject}, failure, "in a validating webhook"},
		"both webhooks": {Bug{Denied: annotated, Mutate: inject, Validate: inject}, failure, "in a validating webhook"},
		"updates":       {Bug{Denied: annotated, Mutate: inject, Rules: withUpdates}, failure, "for UPDATE too"},
		"validating":    {Bug{Denied: annotated, Validate: inject}, failure, "match UPDATE"},
	} {
		f := test.Bug
		f.Rule, f.Admitted, f.Rules = "no-bypass", Pod, cmp.Or(f.Rules, Pods)
		f.Bare = onlyPods
		found := f.Run(t, Options{}).Findings
		isWrong := func(got check.Finding) bool { return got.Level != test.want || !strings.Contains(got.Fix, test.fix) }
		if len(found) == 0 || slices.ContainsFunc(found, isWrong) {
			t.Errorf("%s: want the level %q and a fix with %q for\n%s", name, test.want, test.fix, Describe(found))
		}
	}
}

// denyLatest denies the tag latest. It ignores a field of the spec, unless the webhook is fixed.
func denyLatest(r *Review, ignored ...string) {
	spec := r.Get("spec").(object)
	if !r.IsFixed {
		spec = edit.Without(spec, ignored...)
	}
	r.DenyIf(strings.Contains(fmt.Sprint(spec), ":latest"), "name a version")
}
