package properties_test

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func validResultBugs() []Bug {
	return []Bug{
		{Rule: "valid-result", Name: "adds a field to a missing parent",
			IsIdleIfFixed: true,
			Key:           "mutate.example.com create example.com/v1 Widget",
			Want:          "the API server rejects the patched object",
			Mutate: func(r *Review) {
				if r.Operation == "CREATE" && !r.IsFixed {
					r.Response.Patch = []byte(`[{"op": "add", "path": "/metadata/annotations/a", "value": "b"}]`)
				}
			}},
		{Rule: "valid-result", Name: "uses the name as a label",
			Edit: `metadata.name: "gatehouse-a-name-of-more-than-63-characters-which-is-too-long-for-the-value-of-a-label"`,
			Key:  "mutate.example.com create example.com/v1 Widget metadata.name",
			Want: "must be no more than 63",
			Mutate: func(r *Review) {
				if r.Operation == "CREATE" && (len(r.Name) < 64 || !r.IsFixed) {
					r.Set(r.Name, "metadata", "labels", "name")
				}
			}},
		{Rule: "valid-result", Name: "sets a limit below the request",
			Edit: `spec.containers[0].resources: {"requests": {"cpu": "16", "memory": "64Gi"}}`,
			Key:  "mutate.example.com create v1 Pod spec.containers[0].resources", Want: "less than or equal to cpu limit",
			Rules: Pods, Admitted: Pod,
			Mutate: func(r *Review) {
				resources := edit.Path{"spec", "containers", edit.Index(0), "resources"}
				lacks := func(field string) bool { return r.Get(resources.Child(field)...) == nil }
				if lacks("limits") && (!r.IsFixed || lacks("requests")) {
					r.Set("2", resources.Child("limits", "cpu")...)
				}
			}},
		{Rule: "valid-result.generated-name", Name: "copies a name that does not exist yet",
			HasNoCase: true,
			Key:       "mutate.example.com create-generate-name metadata.annotations.name", Want: "is still empty",
			Mutate: func(r *Review) {
				if r.Name != "" || !r.IsFixed {
					r.Set("of "+r.Name, "metadata", "annotations", "name")
				}
			}},
		{Rule: "valid-result.generated-name", Name: "makes a default from the name, which its validator checks",
			Key: "mutate.example.com create-generate-name", Want: "validate.example.com denies the result: unknown account",
			Mutate: setAccount,
			Validate: func(r *Review) {
				r.DenyIf(strings.HasPrefix(r.Name, "gh-"), "this prefix is reserved")
				account := r.Get("metadata", "annotations", "account")
				r.DenyIf(account != nil && account != "of-"+edit.NameOf(r.Object), "unknown account")
			}},
		{Rule: "valid-result.generated-name", Name: "denies pods without a name",
			Key: "mutate.example.com create-generate-name", Want: "denies a pod whose name is still empty",
			Rules: Pods, Admitted: Pod,
			Mutate: func(r *Review) { r.DenyIf(r.Name == "" && !r.IsFixed, "cannot configure the agent") }},
		{Rule: "valid-result", Name: "fills an empty object with a zero", Level: reports.LevelWarning,
			Edit: "spec.lid: {}",
			Key:  "mutate.example.com create zeros example.com/v1 Widget spec.lid", Want: "spec.lid.weight",
			Spec: "lid: {properties: {weight: {minimum: 1}}}",
			Mutate: func(r *Review) {
				if r.Operation == "CREATE" && r.Get("spec", "lid") != nil && r.Get("spec", "lid", "weight") == nil {
					r.Set(map[bool]int64{false: 0, true: 1}[r.IsFixed], "spec", "lid", "weight")
				}
			}},
		{Rule: "valid-result.defaults", Name: "computes a default from an absent field",
			Edit: "-spec.size",
			Key:  "mutate.example.com create example.com/v1 Widget -spec.size", Want: "replicas must not be 0",
			Mutate: func(r *Review) {
				if (r.Get("spec", "replicas") == nil && r.Get("spec", "color") != nil) || r.Get("spec", "shelf") != nil {
					size, _ := r.Get("spec", "size").(int64)
					r.Set(max(size, map[bool]int64{true: 1}[r.IsFixed]), "spec", "replicas")
				}
			},
			Validate: func(r *Review) { r.DenyIf(r.Get("spec", "replicas") == int64(0), "replicas must not be 0") }},
		{Rule: "valid-result.fields", Name: "misspells a field of a pod",
			Key: "mutate.example.com Pod spec.containers.workDir", Want: "does not have this field",
			Rules: Pods, Admitted: Pod,
			Mutate: func(r *Review) {
				field := "workDir"
				if r.IsFixed {
					field = "workingDir"
				}
				r.Set("/work", "spec", "containers", edit.Index(0), field)
			}},
		{Rule: "valid-result.fields", Name: "sets a field that the CRD lacks",
			Key: "mutate.example.com Widget spec.owner", Want: "does not have this field",
			Mutate: func(r *Review) {
				r.Set("shop", "metadata", "labels", "owner")
				if !r.IsFixed {
					r.Set("shop", "spec", "owner")
				}
			}},
	}
}

func TestObjectWithoutASpec(t *testing.T) {
	t.Parallel()
	for required, want := range map[string]reports.Level{"[size]": reports.LevelNote, "[]": ""} {
		f := Bug{
			Rule: "valid-result", Bare: "the project requires a field", Edit: "-spec",
			Schema: "{properties: {spec: {required: " + required + "}}}",
			Mutate: func(r *Review) {
				if r.Get("spec") == nil {
					r.Set("large", "spec", "size")
				}
			},
		}
		if found := f.Run(t, Options{}).Findings; len(found) == 0 || found[0].Level != want {
			t.Errorf("required: %s: want the level %q for\n%s", required, want, Describe(found))
		}
	}
}

func TestGeneratedStatusIsAWarning(t *testing.T) {
	t.Parallel()
	for want, needsConditions := range map[reports.Level]bool{reports.LevelWarning: true, "": false} {
		f := Bug{
			Rule: "valid-result", Rules: Rule("CREATE, UPDATE, DELETE", "example.com/v1", "widgets, widgets/status"),
			Mutate: func(r *Review) {
				if r.SubResource == "status" && (r.Get("status", "conditions") != nil || !needsConditions) {
					r.Set("none", "status", "conditions")
				}
			},
		}
		if found := f.Run(t, Options{}).Findings; len(found) == 0 || found[0].Level != want {
			t.Errorf("want the level %q for\n%s", want, Describe(found))
		}
	}
}

// TestPatchForAnObjectThatIsDeniedAnyway has a defaulter that gives a widget without a color an
// invalid one. The widget in v2 is generated from the schema.
func TestPatchForAnObjectThatIsDeniedAnyway(t *testing.T) {
	t.Parallel()
	const failure = ""
	for name, test := range map[string]struct {
		// needs is the field without which the validator denies a widget.
		needs, sample, edit string
		want                reports.Level
	}{
		"generated and denied":           {needs: "color", want: reports.LevelNote},
		"generated and allowed":          {want: failure},
		"denied only without a default":  {needs: "size", want: failure},
		"a sample that is denied anyway": {needs: "color", sample: "{size: 3}", want: failure},
		"a variation that is denied anyway, with a zero value": {
			needs: "color", sample: "{size: 3, color: green}", edit: "-spec.color", want: reports.LevelWarning,
		},
	} {
		f := Bug{
			Rule: "valid-result", Bare: "the validator of the project needs a default", Edit: test.edit,
			Admitted: Pod, // so that the widget is generated
			Mutate: func(r *Review) {
				if r.Get("spec") != nil && r.Get("spec", "color") == nil {
					r.Set("", "spec", "color")
					r.Set(int64(1), "spec", "size")
				}
			},
			Validate: func(r *Review) { r.DenyIf(test.needs != "" && r.Get("spec", test.needs) == nil, "incomplete") },
		}
		if test.sample != "" {
			f.Admitted = With(Widget, "{spec: null}", "{spec: "+test.sample+"}")
		}
		withTLS := func(id string) bool { return id == "contract.valid-result" || id == "contract.endpoint.tls" }
		summaries := f.RunChecks(t, Options{Checks: withTLS}) // its requests have no input
		if found := summaries[1].Findings; len(found) == 0 || found[0].Level != test.want {
			t.Errorf("%s: want the level %q for\n%s", name, test.want, Describe(found))
		}
	}
}

// TestSeveralFaultyOperations has a defaulter that sets the size, and then two labels without their
// parent.
func TestSeveralFaultyOperations(t *testing.T) {
	t.Parallel()
	for needs, want := range map[string]reports.Level{"color": reports.LevelNote, "size": ""} {
		f := Bug{
			Rule: "valid-result", Bare: "the validator of the project needs a default", Admitted: Pod,
			Mutate: func(r *Review) {
				if r.Get("spec") != nil && r.Get("spec", "size") == nil {
					r.Response.Patch = []byte(`[{"op": "add", "path": "/spec/size", "value": 1},
						{"op": "add", "path": "/metadata/labels/a", "value": "a"},
						{"op": "add", "path": "/metadata/labels/b", "value": "b"}]`)
				}
			},
			Validate: func(r *Review) { r.DenyIf(r.Get("spec", needs) == nil, "incomplete") },
		}
		if found := f.Run(t, Options{}).Findings; len(found) == 0 || found[0].Level != want {
			t.Errorf("the validator needs %s: want the level %q for\n%s", needs, want, Describe(found))
		}
	}
}

// TestConditionHasItsTime has a defaulter that encodes an absent time as null, as Go does.
func TestConditionHasItsTime(t *testing.T) {
	t.Parallel()
	f := Bug{
		Rule:  "valid-result",
		Rules: Rule("CREATE, UPDATE, DELETE", "example.com/v1", "widgets, widgets/status"),
		Schema: "{properties: {status: {properties: {conditions: {items: " +
			"{properties: {lastTransitionTime: {type: string}}}}}}}}",
		Mutate: func(r *Review) {
			conditions, _ := r.Get("status", "conditions").([]any)
			for i, condition := range conditions {
				text, _ := edit.Get(condition, "lastTransitionTime").(string)
				if _, err := time.Parse(time.RFC3339, text); err != nil || !r.IsFixed {
					r.Set(nil, "status", "conditions", edit.Index(i), "lastTransitionTime")
				}
			}
		},
	}
	if found := WithoutNotes(f.Run(t, Options{}).Findings); len(found) == 0 {
		t.Error("got no finding for a patch that breaks each condition")
	}
	f.ExpectFixed(t, Options{IsWhole: !testing.Short()})
}

func setAccount(r *Review) {
	if r.Name != "" || !r.IsFixed {
		r.Set("of-"+r.Name, "metadata", "annotations", "account")
	}
}

func TestWebhookMayDemandAName(t *testing.T) {
	t.Parallel()
	for name, f := range map[string]Bug{
		"in the defaulter": {Mutate: func(r *Review) {
			setAccount(r)
			r.DenyIf(r.Name == "", "set a name")
		}},
		"in the validator": {
			Mutate: setAccount, Validate: func(r *Review) { r.DenyIf(r.Get("metadata", "generateName") != nil, "set a name") },
		},
		"for the pods of a StatefulSet": {
			Rules: Pods,
			Admitted: "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {a: b}}, " +
				"template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}]}}}}",
			Mutate: func(r *Review) {
				r.DenyIf(r.Name == "" && r.Get("metadata", "ownerReferences") != nil, "the ordinal is missing")
			},
		},
		"a certain one": {
			Bare: "the generated widget for v2 has another name", Mutate: setAccount,
			Validate: func(r *Review) { r.DenyIf(r.Name != "small", "call it small") },
		},
	} {
		f.Rule = "valid-result.generated-name"
		if got := f.Run(t, Options{}); len(got.Findings) > 0 || got.Gap().Reason != "" {
			t.Errorf("%s: got the gap %q and the findings\n%s", name, got.Gap().Reason, Describe(got.Findings))
		}
	}
}

// TestObjectWithoutItsSpec has a defaulter that adds an invalid zero to an object without a spec. It
// also has a default below a field that the schema adds.
func TestObjectWithoutItsSpec(t *testing.T) {
	t.Parallel()
	f := Bug{
		Rule: "valid-result", Edit: "-spec", Bare: "the project's defaulter adds a valid spec",
		Spec: "lid: {default: {}}",
		Fix:  func(f *Bug) { f.Schema = "{required: [spec]}" },
		Mutate: func(r *Review) {
			if r.Get("spec") == nil {
				r.Set("", "spec", "color")
			}
			r.Set(int64(1), "spec", "lid", "weight")
		},
	}
	for _, isRequired := range []bool{false, true} {
		if found := WithoutNotes(f.Run(t, Options{IsFixed: isRequired}).Findings); isRequired != (len(found) == 0) {
			t.Errorf("spec is required: %t; got the findings\n%s", isRequired, Describe(found))
		}
	}
}

// TestDefaultOfTheCRD has a validator that denies the default color. The sample has another one.
func TestDefaultOfTheCRD(t *testing.T) {
	t.Parallel()
	for _, change := range []string{"-spec.color", "spec: {}"} {
		for _, isOfCRD := range []bool{false, true} {
			f := Bug{Rule: "valid-result.defaults", Bare: "the project requires a field", Edit: change}
			f.Mutate = func(r *Review) {
				r.Set("yes", "metadata", "labels", "seen")
				r.Set(cmp.Or[any](r.Get("spec", "size"), int64(1)), "spec", "size")
				r.Set(cmp.Or[any](r.Get("spec", "color"), "red"), "spec", "color")
			}
			f.Validate = func(r *Review) { r.DenyIf(r.Get("spec", "color") == "red", "not red") }
			if isOfCRD {
				f.Spec = "color: {minLength: null, default: red}"
			}
			if found := f.Run(t, Options{}).Findings; isOfCRD != (len(found) == 0) {
				t.Errorf("%s, with a default of the CRD: %t; got the findings\n%s", change, isOfCRD, Describe(found))
			}
		}
	}
}

// TestSidecarMountsAVolumeOfThePod has variations that are invalid anyway, and one that is valid. The
// webhook also has a default for an emptyDir, which does not make a second source valid.
func TestSidecarMountsAVolumeOfThePod(t *testing.T) {
	t.Parallel()
	emptyDir := edit.Path{"spec", "volumes", edit.Index(0), "emptyDir"}
	for change, want := range map[string]int{
		"spec.volumes[0].secret: {}": 0, "spec.volumes[0].emptyDir: {}": 0, "-spec.volumes": 1,
	} {
		f := Bug{Rule: "valid-result", Rules: Pods, Edit: change, Bare: onlyPods}
		f.Admitted = With(Pod, "{spec: {volumes: [{name: logs, configMap: {name: logs}}]}}")
		f.Mutate = func(r *Review) {
			if r.Get(emptyDir...) != nil {
				r.Set("1Gi", emptyDir.Child("sizeLimit")...)
			}
			if containers := itemsOf(r.Get("spec", "containers")); !edit.HasItemLike(containers, sidecar()) {
				mounts := []any{object{"name": "logs", "mountPath": "/logs"}}
				r.Set(append(containers, edit.With(sidecar(), mounts, "volumeMounts")), "spec", "containers")
			}
		}
		if found := f.Run(t, Options{}).Findings; len(found) != want {
			t.Errorf("%s: got the findings\n%swant %d", change, Describe(found), want)
		}
	}
}

// TestInvalidDefaultForARequiredField has an input that is invalid with and without the patch, and
// even with one cause in common: the CRD's validation rules are not checked. A correct default would
// make it valid.
func TestInvalidDefaultForARequiredField(t *testing.T) {
	t.Parallel()
	f := Bug{Rule: "valid-result", Bare: "the project requires a field", Edit: "-spec.color"}
	f.Schema = "{properties: {spec: {required: [color], x-kubernetes-validations: [{rule: 'true'}]}}}"
	f.Mutate = func(r *Review) { r.Set(cmp.Or[any](r.Get("spec", "color"), int64(1)), "spec", "color") }
	if found := f.Run(t, Options{}).Findings; len(found) != 1 {
		t.Errorf("got the findings\n%swant 1", Describe(found))
	}
}

// TestSmallestObjectGetsTheSameOperation has an injector that takes an image from an annotation. A pod
// without containers of its own is rejected for the same reason, but nobody writes that.
func TestSmallestObjectGetsTheSameOperation(t *testing.T) {
	t.Parallel()
	f := Bug{Rule: "valid-result", Rules: Pods, Edit: `metadata.annotations.image: ""`}
	f.Admitted = With(Pod, "{metadata: {annotations: {image: agent}}}")
	f.Mutate = func(r *Review) {
		containers := itemsOf(r.Get("spec", "containers"))
		if image := r.Get("metadata", "annotations", "image"); image != nil && !edit.HasItemLike(containers, sidecar()) {
			r.Set(append(containers, edit.With(sidecar(), image, "image")), "spec", "containers")
		}
	}
	found := f.Run(t, Options{}).Findings
	if len(found) != 1 {
		t.Fatalf("got the findings\n%swant 1", Describe(found))
	}
	if got, want := found[0].Operation.Pointer, "/spec/containers/1"; got != want {
		t.Errorf("got an operation for %s, want %s; the object is %v", got, want, found[0].Input.Object())
	}
}
