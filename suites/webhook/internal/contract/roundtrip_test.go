package contract

import (
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func roundTripFaults() []fault {
	const onlySpec = "{openAPIV3Schema: {type: object, properties: " +
		"{spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}"
	return []fault{
		{rule: "round-trip", name: "loses a field of the spec",
			key: "conversion.widgets.example.com v1-v2 spec.color", want: "spec.color is removed",
			convert: losing("spec", "color")},
		{rule: "round-trip", name: "loses a field that no sample has",
			key: "conversion.widgets.example.com v1-v2 spec.replicas", want: "spec.replicas is removed",
			replace: wideSchema(),
			convert: losing("spec", "replicas")},
		{rule: "round-trip", name: "loses the status",
			key: "conversion.widgets.example.com v1-v2 status.conditions.status", want: "status is removed",
			convert: losing("status")},
		{rule: "round-trip", name: "loses a status that the other version lacks", level: reports.LevelWarning,
			key: "conversion.widgets.example.com v1-v2 status.conditions.status", want: "status is removed",
			replace: []string{"*schema", onlySpec}, fix: []string{onlySpec, "*schema"},
			convert: losing("status")},
		{rule: "round-trip", name: "takes 0 for absent", level: reports.LevelWarning,
			key: "conversion.widgets.example.com v1-v2 spec.size zero", want: "spec.size changes from 0 to 3",
			convert: func(r *review, widget object) object {
				if get(widget, "spec", "size") == int64(0) && !r.isFixed {
					return edit.With(widget, int64(3), "spec", "size")
				}
				return widget
			}},
		{rule: "round-trip", name: "moves a small number", level: reports.LevelWarning,
			key: "conversion.widgets.example.com v1-v2 spec.size moved", want: "may have moved to spec.lid.weight",
			convert: movingSize},
		{rule: "round-trip", name: "moves a large number", level: reports.LevelNote,
			admitted: strings.Replace(widget, "3", "31415", 1), inputs: 1,
			key: "conversion.widgets.example.com v1-v2 spec.size moved", want: "spec.size moves to spec.lid.weight",
			convert: movingSize},
		{rule: "round-trip", name: "loses annotations",
			key:     "conversion.widgets.example.com v1-v2 metadata.annotations",
			want:    "metadata.annotations is removed",
			convert: losing("metadata", "annotations")},
		{rule: "round-trip.answers", name: "crashes without an optional field",
			key:  "conversion.widgets.example.com get-v2 example.com/v1 Widget small -spec.size",
			want: "the connection ends",
			convert: func(r *review, widget object) object {
				r.crashIf(get(widget, "spec", "color") == "green" && get(widget, "spec", "size") == nil)
				return widget
			}},
		{rule: "round-trip.answers", name: "fails for an allowed value, or only for invalid objects",
			key:     "conversion.widgets.example.com get-v2 example.com/v1 Widget small spec.size",
			want:    "0 objects, expected 1",
			replace: []string{"apiVersions: [v1]", "apiVersions: [v2]", "replicas: {type: integer", "replicas: {type: integer, minimum: 0"},
			mutate:  func(*review) {},
			convert: func(r *review, widget object) object {
				if get(widget, "spec", "replicas") == int64(-1) ||
					(get(widget, "spec", "size") == int64(-1) && !r.isFixed &&
						get(widget, "spec", "color") == "green") {
					return nil
				}
				return widget
			}},
		{rule: "round-trip.answers", name: "fails for a value that the fixed webhook denies",
			key:      "conversion.widgets.example.com get-v2 example.com/v1 Widget small spec.size",
			want:     "0 objects, expected 1",
			replace:  []string{"/mutate}}\n  rules: [" + widgets, "/mutate}}\n  rules: [" + strings.Replace(widgets, "v1", "v2", 1)},
			mutate:   func(*review) {},
			validate: func(r *review) { r.denyIf(r.isFixed && r.get("spec", "size") == int64(-1), "spec.size is negative") },
			convert: func(_ *review, widget object) object {
				if get(widget, "spec", "size") == int64(-1) && get(widget, "spec", "color") == "green" {
					return nil
				}
				return widget
			}},
		{rule: "round-trip.lists", name: "converts only the first object of a list",
			key: "conversion.widgets.example.com two-objects", want: "lacks the second",
			convert: func(r *review, widget object) object {
				if r.index > 0 && !r.isFixed {
					return nil
				}
				return widget
			}},
		{rule: "round-trip", name: "loses a required field",
			key: "conversion.widgets.example.com v1-v2 spec.class", want: "spec.class is removed",
			convert: losing("spec", "class")},
		{rule: "round-trip", name: "does not fill a required field of the other version, or only for an absent value",
			key: "conversion.widgets.example.com v1-v2 spec.color", want: "spec.color is removed",
			replace: []string{"*schema", strings.Replace(onlySpec, "{type: object, x-", "{type: object, required: [paint], x-", 1)},
			inputs:  10,
			convert: func(r *review, widget object) object {
				from, to := "color", "paint"
				if widget["apiVersion"] == "example.com/v1" {
					from, to = to, from
				}
				if value := get(widget, "spec", from); value != nil && r.isFixed {
					widget = edit.With(widget, value, "spec", to)
				}
				return edit.Without(widget, "spec", from)
			}},
		{rule: "round-trip.storage", name: "has no conversion for a field of the second version",
			key: "widgets.example.com v2 spec.paint", want: "spec.paint is lost", bare: "the project has a conversion",
			replace: slices.Concat(twoVersions, []string{"*schema", onlySpec}), fix: []string{"color: {", "paint: {"},
			admitted: "{apiVersion: example.com/v2, kind: Widget, metadata: {name: small}, spec: {paint: green}}"},
		{rule: "round-trip", name: "loses a field on the way to the version of a defaulter",
			key: "conversion.widgets.example.com v1-v2 spec.color", want: "spec.color is removed",
			replace: []string{"apiVersions: [v1]", "apiVersions: [v2]"}, inputs: 1,
			mutate:  func(r *review) { r.set("yes", "metadata", "labels", "seen") },
			convert: losing("spec", "color")},
	}
}

// losing returns a conversion that loses a field on the way to v2.
func losing(path ...string) func(*review, object) object {
	return func(r *review, widget object) object {
		if r.isFixed || widget["apiVersion"] != "example.com/v2" {
			return widget
		}
		return edit.Without(widget, path...)
	}
}

func movingSize(r *review, widget object) object {
	size := get(widget, "spec", "size")
	if r.isFixed || size == nil || get(widget, "spec", "lid") != nil {
		return widget
	}
	return edit.With(edit.Without(widget, "spec", "size"), size, "spec", "lid", "weight")
}
