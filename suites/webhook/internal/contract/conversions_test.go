package contract_test

import . "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"

func conversionBugs() []Bug {
	return []Bug{
		{Rule: "round-trip.lists", Name: "converts only the first object of a list",
			Key: "conversion.widgets.example.com two-objects", Want: "lacks the second",
			Convert: func(r *Review, widget object) object {
				if r.Index > 0 && !r.IsFixed {
					return nil
				}
				return widget
			}},
		{Rule: "round-trip.storage", Name: "has no conversion for a field of the second version",
			Key: "widgets.example.com v2 spec.paint", Want: "spec.paint is lost", Bare: "the project has a conversion",
			ServesV2: true, SchemaOfV2: OnlySpec,
			Fix:      func(f *Bug) { f.Spec = "color: null, paint: {type: string, minLength: 1}" },
			Admitted: "{apiVersion: example.com/v2, kind: Widget, metadata: {name: small}, spec: {paint: green}}"},
	}
}
