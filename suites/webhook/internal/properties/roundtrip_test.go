package properties_test

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func roundTripBugs() []Bug {
	return []Bug{
		{Rule: "round-trip", Name: "loses a field of the spec",
			IsIdleIfFixed: true,
			Key:           "conversion.widgets.example.com v1-v2 spec.color", Want: "spec.color is removed",
			Convert: losing("spec", "color")},
		{Rule: "round-trip", Name: "loses a field that no sample has",
			Edit: "spec.replicas: 1",
			Key:  "conversion.widgets.example.com v1-v2 spec.replicas", Want: "spec.replicas is removed",
			Spec:    wideSchema(),
			Convert: losing("spec", "replicas")},
		{Rule: "round-trip", Name: "loses the status",
			Edit: `status: {"conditions":[{"status":"True","type":"Ready"}]}`, IsIdleIfFixed: true,
			Key: "conversion.widgets.example.com v1-v2 status", Want: "status is removed",
			Convert: losing("status")},
		{Rule: "round-trip", Name: "loses a status that the other version lacks", Level: reports.LevelNote,
			Edit: `status: {"conditions":[{"status":"True","type":"Ready"}]}`,
			Key:  "conversion.widgets.example.com v1-v2 status", Want: "status is removed",
			SchemaOfV2: OnlySpec, Fix: func(f *Bug) { f.SchemaOfV2 = "" },
			Convert: losing("status")},
		{Rule: "round-trip", Name: "loses a status that the storage version lacks", Level: reports.LevelWarning,
			Edit: `status: {"conditions":[{"status":"True","type":"Ready"}]}`,
			Key:  "conversion.widgets.example.com v1-v2 status storage", Want: "status is removed",
			SchemaOfV2: OnlySpec, StoresV2: true,
			Fix: func(f *Bug) { f.SchemaOfV2 = "" }, IsIdleIfFixed: true,
			Convert: losing("status")},
		{Rule: "round-trip", Name: "loses a struct with a zero that is not the default", Level: reports.LevelNote,
			Edit: "spec.lid.weight: 0", IsIdleIfFixed: true,
			Key: "conversion.widgets.example.com v1-v2 spec.lid zero", Want: "spec.lid is removed",
			Spec:    "lid: {properties: {weight: {default: 1}}}",
			Convert: losing("spec", "lid")},
		{Rule: "round-trip", Name: "takes 0 for absent", Level: reports.LevelWarning,
			Edit: "spec.size: 0", IsIdleIfFixed: true,
			Key: "conversion.widgets.example.com v1-v2 spec.size zero", Want: "spec.size changes from 0 to 3",
			Convert: func(r *Review, widget object) object {
				if edit.Get(widget, "spec", "size") == int64(0) && !r.IsFixed {
					return edit.With(widget, int64(3), "spec", "size")
				}
				return widget
			}},
		{Rule: "round-trip", Name: "moves a small number", Level: reports.LevelWarning,
			IsIdleIfFixed: true,
			Key:           "conversion.widgets.example.com v1-v2 spec.size moved", Want: "may have moved to spec.lid.weight",
			Convert: movingSize},
		{Rule: "round-trip", Name: "moves a large number", Level: reports.LevelNote,
			IsIdleIfFixed: true,
			Admitted:      With(Widget, "{spec: {size: 31415}}"), Inputs: 1,
			Key: "conversion.widgets.example.com v1-v2 spec.size moved", Want: "spec.size moves to spec.lid.weight",
			Convert: movingSize},
		{Rule: "round-trip", Name: "loses annotations",
			Edit: `metadata.annotations[example.com/owner]: "jane"`, IsIdleIfFixed: true,
			Key:     "conversion.widgets.example.com v1-v2 metadata.annotations",
			Want:    "metadata.annotations is removed",
			Convert: losing("metadata", "annotations")},
		{Rule: "round-trip.answers", Name: "crashes without an optional field",
			Edit: "-spec.size", IsIdleIfFixed: true,
			Key:  "conversion.widgets.example.com get-v2 example.com/v1 Widget -spec.size",
			Want: "the connection ends",
			Convert: func(r *Review, widget object) object {
				r.CrashIf(edit.Get(widget, "spec", "color") == "green" && edit.Get(widget, "spec", "size") == nil)
				return widget
			}},
		{Rule: "round-trip.answers", Name: "fails for an allowed value, or only for invalid objects",
			Edit:  "spec.size: -1",
			Key:   "conversion.widgets.example.com get-v2 example.com/v1 Widget spec.size",
			Want:  "0 objects, expected 1",
			Rules: Rule("CREATE, UPDATE, DELETE", "example.com/v2", "widgets"), Spec: "replicas: {minimum: 0}",
			Mutate: func(*Review) {},
			Convert: func(r *Review, widget object) object {
				if edit.Get(widget, "spec", "replicas") == int64(-1) ||
					(edit.Get(widget, "spec", "size") == int64(-1) && !r.IsFixed &&
						edit.Get(widget, "spec", "color") == "green") {
					return nil
				}
				return widget
			}},
		{Rule: "round-trip.answers", Name: "fails for a value that the fixed webhook denies",
			FailsCaseIfFixed: true,
			Edit:             "spec.size: -1",
			Key:              "conversion.widgets.example.com get-v2 example.com/v1 Widget spec.size",
			Want:             "0 objects, expected 1",
			MutatingRules:    Rule("CREATE, UPDATE, DELETE", "example.com/v2", "widgets"),
			Mutate:           func(*Review) {},
			Validate:         func(r *Review) { r.DenyIf(r.IsFixed && r.Get("spec", "size") == int64(-1), "spec.size is negative") },
			Convert: func(_ *Review, widget object) object {
				if edit.Get(widget, "spec", "size") == int64(-1) && widget["apiVersion"] == "example.com/v2" {
					return nil
				}
				return widget
			}},
		{Rule: "round-trip", Name: "loses a required field",
			IsIdleIfFixed: true,
			Key:           "conversion.widgets.example.com v1-v2 spec.class", Want: "spec.class is removed",
			Convert: losing("spec", "class")},
		{Rule: "round-trip", Name: "does not fill a required field of the other version, or only for an absent value",
			HasNoCase: true,
			Key:       "conversion.widgets.example.com v1-v2 spec.color", Want: "spec.color is removed",
			SchemaOfV2: With(OnlySpec, "{properties: {spec: {required: [paint]}}}"),
			Inputs:     10,
			Convert: func(r *Review, widget object) object {
				from, to := "color", "paint"
				if widget["apiVersion"] == "example.com/v1" {
					from, to = to, from
				}
				if value := edit.Get(widget, "spec", from); value != nil && r.IsFixed {
					widget = edit.With(widget, value, "spec", to)
				}
				return edit.Without(widget, "spec", from)
			}},
		{Rule: "round-trip", Name: "loses a field on the way to the version of a defaulter",
			Key: "conversion.widgets.example.com v1-v2 spec.color", Want: "spec.color is removed",
			Rules: Rule("CREATE, UPDATE, DELETE", "example.com/v2", "widgets"), Inputs: 1,
			Mutate:  func(r *Review) { r.Set("yes", "metadata", "labels", "seen") },
			Convert: losing("spec", "color")},
	}
}

func TestLostStructIsOneFinding(t *testing.T) {
	t.Parallel()
	bug := Bug{
		Rule: "round-trip", Edit: "spec.size: 0",
		Admitted: With(Widget, "{spec: {lid: {weight: 2, height: 3}}}"),
		Spec:     "lid: {properties: {height: {type: integer}}}",
		Convert: func(_ *Review, widget object) object {
			if edit.Get(widget, "spec", "size") == int64(0) {
				widget = edit.Without(widget, "spec", "size")
			}
			return edit.Without(widget, "spec", "lid")
		},
	}
	if found := bug.Run(t, Options{}).Findings; len(found) != 1 || !strings.HasSuffix(found[0].Key, " spec.lid") {
		t.Errorf("got\n%swant only spec.lid", Describe(found))
	}
}

// TestLostStructHasItsWorstLevel loses the status, of whose fields v2 has only the last one.
func TestLostStructHasItsWorstLevel(t *testing.T) {
	t.Parallel()
	const zone = "zone: {type: string}"
	for _, status := range []string{`{"zone":"a"}`, `{"zone":"a","age":1}`} {
		Bug{
			Rule: "round-trip", Edit: "status: " + status, Key: "conversion.widgets.example.com v1-v2 status",
			Admitted: With(Widget, "{status: {age: 1}}"), Convert: losing("status"),
			Schema:     "{properties: {status: {properties: {age: {type: integer}, " + zone + "}}}}",
			SchemaOfV2: With(OnlySpec, "{properties: {status: {type: object, properties: {"+zone+"}}}}"),
		}.ExpectFound(t, Options{})
	}
}

// losing returns a conversion that loses a field on the way to v2.
func losing(path ...string) func(*Review, object) object {
	return func(r *Review, widget object) object {
		if r.IsFixed || widget["apiVersion"] != "example.com/v2" {
			return widget
		}
		return edit.Without(widget, path...)
	}
}

func movingSize(r *Review, widget object) object {
	size := edit.Get(widget, "spec", "size")
	if r.IsFixed || size == nil || edit.Get(widget, "spec", "lid") != nil {
		return widget
	}
	return edit.With(edit.Without(widget, "spec", "size"), size, "spec", "lid", "weight")
}
