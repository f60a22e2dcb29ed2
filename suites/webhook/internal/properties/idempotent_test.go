package properties_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func idempotentBugs() []Bug {
	return []Bug{
		{Rule: "idempotent", Name: "adds a port each time",
			Key: "mutate.example.com create-result spec.ports example.com/v1 Widget", Want: `an item: {"name":"admin"}`,
			Mutate: func(r *Review) {
				if ports, _ := r.Get("spec", "ports").([]any); len(ports) == 0 || !r.IsFixed {
					r.Set(append(ports, object{"name": "admin"}), "spec", "ports")
				}
			}},
		{Rule: "idempotent", Name: "adds a prefix each time, or sets the time",
			Key: "mutate.example.com create-result spec.color example.com/v1 Widget", Want: `to "dark-dark-`,
			Mutate: func(r *Review) {
				r.Set(time.Now().Format(time.RFC3339Nano), "metadata", "annotations", "seen")
				if color, _ := r.Get("spec", "color").(string); !strings.HasPrefix(color, "dark-") || !r.IsFixed {
					r.Set("dark-"+color, "spec", "color")
				}
			}},
		{Rule: "idempotent", Name: "inserts a letter each time",
			Key: "mutate.example.com create-result spec.color example.com/v1 Widget", Want: "spec.color changes",
			Mutate: func(r *Review) {
				if color, _ := r.Get("spec", "color").(string); color == "green" || (color != "" && !r.IsFixed) {
					r.Set(strings.Replace(color, "ee", "eee", 1), "spec", "color")
				}
			}},
		{Rule: "idempotent", Name: "removes the tolerations of the API server, and counts that",
			Key: "mutate.example.com create-result metadata.labels.seen v1 Pod", Want: "seen",
			Rules: Pods, Admitted: Pod,
			Mutate: func(r *Review) {
				r.Object = edit.Without(r.Object, "spec", "tolerations")
				if seen, _ := r.Get("metadata", "labels", "seen").(string); !r.IsFixed {
					r.Set(seen+"x", "metadata", "labels", "seen")
				}
			}},
		{Rule: "idempotent", Name: "adds a sidecar each time",
			Key: "mutate.example.com create-result v1 Pod", Want: "Duplicate value",
			Level: reports.LevelWarning,
			Rules: Pods, Reinvocation: "Never", Admitted: Pod,
			Mutate: func(r *Review) {
				containers := r.Get("spec", "containers").([]any)
				if !edit.HasItemLike(containers, sidecar()) || !r.IsFixed {
					r.Set(append(containers, sidecar()), "spec", "containers")
				}
			}},
		{Rule: "idempotent", Name: "looks for its sidecar only at the end",
			Key: "mutate.example.com create-result-with-peers v1 Pod", Want: "Duplicate value",
			Rules: Pods, Admitted: Pod,
			Mutate: func(r *Review) {
				containers, _ := r.Get("spec", "containers").([]any)
				searched := containers
				if !r.IsFixed {
					searched = containers[max(len(containers)-1, 0):]
				}
				if !edit.HasItemLike(searched, sidecar()) {
					r.Set(append(containers, sidecar()), "spec", "containers")
				}
			}},
		{Rule: "idempotent", Name: "looks for its native sidecar only at the start, or moves it there",
			Key: "mutate.example.com create-result-with-peers v1 Pod", Want: "Duplicate value",
			Level: reports.LevelWarning,
			Rules: Pods, Reinvocation: "Never", Admitted: Pod,
			Mutate: func(r *Review) {
				containers, _ := r.Get("spec", "initContainers").([]any)
				i := slices.IndexFunc(containers, func(c any) bool { return edit.Get(c, "name") == "logs" })
				own := any(sidecar())
				if i == 0 || (i > 0 && r.IsFixed) {
					own = containers[i]
					containers = slices.Delete(containers, i, i+1)
				}
				r.Set(slices.Insert(containers, 0, own), "spec", "initContainers")
			}},
		{Rule: "idempotent", Name: "adds a variable to all containers unless the first one has it",
			Key: "mutate.example.com create-result-with-peers spec.containers.env v1 Pod", Want: `"name":"AGENT"`,
			Rules: Pods, Admitted: Pod,
			Mutate: addVariable},
		{Rule: "idempotent", Name: "adds a variable again, which its validator denies",
			Key: "mutate.example.com create-result-with-peers spec.containers.env v1 Pod", Want: "duplicate variable",
			Rules: Pods, Admitted: Pod,
			Mutate: addVariable,
			Validate: func(r *Review) {
				for _, c := range itemsOf(r.Get("spec", "containers")) {
					r.DenyIf(strings.Count(fmt.Sprint(c), "name:AGENT") > 1, "duplicate variable")
				}
			}},
		{Rule: "idempotent", Name: "extends an option of all containers unless the first one has it",
			Key: "mutate.example.com create-result-with-peers spec.containers.workingDir v1 Pod", Want: ":agent:agent",
			Rules: Pods, Admitted: Pod,
			Mutate: func(r *Review) {
				dir := func(c object) string { return fmt.Sprint(cmp.Or(c["workingDir"], "/")) }
				changeContainersOnce(r, func(c object) bool { return strings.HasSuffix(dir(c), ":agent") },
					func(c object) { c["workingDir"] = dir(c) + ":agent" })
			}},
		{Rule: "idempotent", Name: "uses a name that is set later",
			Key:      "mutate.example.com create-result spec.ports example.com/v1 Widget",
			Want:     "spec.ports gets an item",
			Admitted: With(Widget, "{metadata: {name: null, generateName: small-}}"),
			Mutate: func(r *Review) {
				port := object{"name": fmt.Sprint("for-", r.Get("metadata", "name") != nil && !r.IsFixed)}
				ports, _ := r.Get("spec", "ports").([]any)
				if !strings.Contains(fmt.Sprint(ports), fmt.Sprint(port)) {
					r.Set(append(ports, port), "spec", "ports")
				}
			}},
		{Rule: "idempotent", Name: "changes the status, which is dropped, and a label",
			Key: "mutate.example.com create-result metadata.labels.seen example.com/v1 Widget", Want: "seen",
			Mutate: func(r *Review) {
				conditions, _ := r.Get("status", "conditions").([]any)
				r.Set(append(conditions, object{"type": "Seen"}), "status", "conditions")
				if seen, _ := r.Get("metadata", "labels", "seen").(string); !r.IsFixed {
					r.Set(seen+"x", "metadata", "labels", "seen")
				}
			}},
		{Rule: "idempotent", Name: "denies its own label",
			Key: "mutate.example.com create-result example.com/v1 Widget", Want: "the label is reserved",
			Reinvocation: "Never", // or the sample is denied after the defaulter
			Mutate: func(r *Review) {
				r.DenyIf(r.Get("metadata", "labels", "seen") != nil && !r.IsFixed, "the label is reserved")
				r.Set("yes", "metadata", "labels", "seen")
			}},
	}
}

func sidecar() object { return object{"name": "logs", "image": "logs"} }

func itemsOf(list any) []any {
	items, _ := list.([]any)
	return items
}

func addVariable(r *Review) {
	variable := object{"name": "AGENT", "value": "on"}
	changeContainersOnce(r, func(c object) bool { return edit.HasItemLike(itemsOf(c["env"]), variable) },
		func(c object) { c["env"] = append(itemsOf(c["env"]), variable) })
}

// changeContainersOnce changes each container that lacks the change. The faulty webhook asks only the
// first container.
func changeContainersOnce(r *Review, hasChange func(container object) bool, change func(container object)) {
	containers := itemsOf(r.Get("spec", "containers"))
	isDone := len(containers) > 0 && hasChange(containers[0].(object))
	for _, c := range containers {
		if r.IsFixed {
			isDone = hasChange(c.(object))
		}
		if !isDone {
			change(c.(object))
		}
	}
}

func TestInjectorMayReactToOtherContainers(t *testing.T) {
	t.Parallel()
	for name, react := range map[string]func(r *Review, own object, others []any){
		"denies them": func(r *Review, _ object, others []any) { r.DenyIf(len(others) > 1, "too many containers") },
		"repeats a flag for each": func(_ *Review, own object, others []any) {
			var args []any
			for _, c := range others {
				args = append(args, "--follow", edit.Get(c, "name"))
			}
			own["args"] = args
		},
		"mounts a volume for each": func(_ *Review, own object, others []any) {
			mounts := itemsOf(own["volumeMounts"])
			for _, c := range others {
				name := edit.Get(c, "name")
				if !slices.ContainsFunc(mounts, func(m any) bool { return edit.Get(m, "subPath") == name }) {
					path := fmt.Sprint("/", len(mounts))
					mounts = append(mounts, object{"name": "logs", "subPath": name, "mountPath": path})
				}
			}
			own["volumeMounts"] = mounts
		},
		"adds a volume for the first": func(r *Review, _ object, others []any) {
			volumes, volume := itemsOf(r.Get("spec", "volumes")), object{"name": edit.Get(others[0], "name")}
			if !edit.HasItemLike(volumes, volume) {
				r.Get("spec").(object)["volumes"] = append(volumes, volume)
			}
		},
	} {
		sample := With(Pod, "{spec: {volumes: [{name: logs}]}}")
		f := Bug{Rule: "idempotent", Rules: Pods, Admitted: sample, Bare: onlyPods, Mutate: func(r *Review) {
			containers := itemsOf(r.Get("spec", "containers"))
			if !edit.HasItemLike(containers, sidecar()) {
				containers = append(containers, sidecar())
				r.Get("spec").(object)["containers"] = containers
			}
			i := slices.IndexFunc(containers, func(c any) bool { return edit.Get(c, "name") == "logs" })
			react(r, containers[i].(object), slices.Delete(slices.Clone(containers), i, i+1))
		}}
		t.Run(name, func(t *testing.T) { f.ExpectFixed(t, Options{}) })
	}
}

// TestReinvocationHasNoGeneratedName has an injector that also notes the name of a pod, if it has one.
func TestReinvocationHasNoGeneratedName(t *testing.T) {
	t.Parallel()
	const failure = ""
	for want, addsSidecarTwice := range map[reports.Level]bool{reports.LevelWarning: false, failure: true} {
		f := Bug{Rule: "idempotent", Rules: Pods, Admitted: With(Pod, "{metadata: {name: null, generateName: web-}}")}
		f.Mutate = func(r *Review) {
			r.Set("yes", "metadata", "annotations", "seen")
			if r.Name != "" {
				r.Set(r.Name, "metadata", "annotations", "workload")
			}
			containers := itemsOf(r.Get("spec", "containers"))
			if addsSidecarTwice || !edit.HasItemLike(containers, sidecar()) {
				r.Set(append(containers, sidecar()), "spec", "containers")
			}
		}
		if found := f.Run(t, Options{}).Findings; len(found) != 1 || found[0].Level != want {
			t.Errorf("want one finding with the level %q:\n%s", want, Describe(found))
		}
	}
}

// TestKeysDependOnlyOnTheResult has a webhook with three bugs: for a pod that it has seen, it adds two
// annotations, and two variables before the first. It writes these changes in many ways.
func TestKeysDependOnlyOnTheResult(t *testing.T) {
	SkipIfShort(t, "it checks a webhook several times")
	t.Parallel()
	const env = "/spec/containers/0/env"
	operation := func(op, path string, value any) object { return object{"op": op, "path": path, "value": value} }
	variable := func(name string) object { return object{"name": name, "value": "of-" + name} }
	annotations := []object{operation("add", "/metadata/annotations/x", "1"), operation("add", "/metadata/annotations/y", "1")}
	patches := [][]object{
		append(annotations, operation("add", env+"/0", variable("C")), operation("add", env+"/1", variable("D"))),
		{
			operation("replace", "/metadata/annotations", object{"seen": "yes", "x": "1", "y": "1"}),
			operation("replace", env, []any{variable("C"), variable("D"), variable("A"), variable("B")}),
		},
	}
	random := rand.New(rand.NewPCG(1, 0))
	for range 6 { // as a diff by index has it
		diff := append(annotations,
			operation("replace", env+"/0/name", "C"), operation("replace", env+"/0/value", "of-C"),
			operation("replace", env+"/1/name", "D"), operation("replace", env+"/1/value", "of-D"))
		random.Shuffle(len(diff), func(i, j int) { diff[i], diff[j] = diff[j], diff[i] })
		patches = append(patches, append([]object{
			operation("add", env+"/2", variable("A")), operation("add", env+"/3", variable("B")),
		}, diff...))
	}
	want := []string{"metadata.annotations v1 Pod", "metadata.annotations v1 Pod#2", "spec.containers.env v1 Pod"}
	for _, patch := range patches {
		f := Bug{Rule: "idempotent", Bare: "it has no widgets", Rules: Pods}
		f.Admitted = podWith("env: [{name: A, value: of-A}, {name: B, value: of-B}]")
		f.Mutate = func(r *Review) {
			if r.Get("metadata", "annotations") == nil {
				r.Set("yes", "metadata", "annotations", "seen")
			} else {
				r.Response.Patch, _ = json.Marshal(patch) // plain data
			}
		}
		var got []string
		for _, found := range check.Numbered(f.Run(t, Options{}).Findings) {
			got = append(got, strings.TrimPrefix(found.Key, "mutate.example.com create-result "))
			if movesOldItem := edit.Get(found.Operation.Value, "name") == "A"; movesOldItem {
				t.Errorf("%v: the faulty operation is the one for %s", patch, found.Operation.Pointer)
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%v: got the keys %q, want %q", patch, got, want)
		}
	}
}

// TestRepeatedEditGetsASecondRequestForItsPatch has a patch that only an edit brings about. It is idempotent for
// all samples but one.
func TestRepeatedEditGetsASecondRequestForItsPatch(t *testing.T) {
	t.Parallel()
	var samples []string
	for _, shade := range []string{"a", "b", "c"} {
		samples = append(samples, With(Widget, "{metadata: {name: "+shade+", labels: {shade: "+shade+"}}}"))
	}
	bug := Bug{Rule: "idempotent", Admitted: strings.Join(samples, "\n---\n"), Mutate: func(r *Review) {
		marks, _ := r.Get("metadata", "annotations", "marks").(string)
		if r.Get("spec", "size") == int64(0) && (marks == "" || r.Get("metadata", "labels", "shade") == "b") {
			r.Set(marks+"x", "metadata", "annotations", "marks")
		}
	}}
	if got := Describe(bug.Run(t, Options{IsWhole: true}).Findings); !strings.Contains(got, "marks") {
		t.Errorf("got %q, want a finding about the annotation", got)
	}
}
