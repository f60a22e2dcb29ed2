package contract_test

import (
	"fmt"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// BenchmarkOptionalFields runs all checks on a defaulter that omits zero values. The time and the memory for each
// field should not grow with their number.
func BenchmarkOptionalFields(b *testing.B) {
	for _, count := range []int{100, 1000, 3000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			const perPart = 25
			var fields, parts string
			for i := range perPart {
				fields += fmt.Sprintf("option%d: {type: %s}, ", i, []string{"string", "integer", "boolean"}[i%3])
			}
			for i := range count / perPart {
				parts += fmt.Sprintf("part%d: {type: object, properties: {%s}}, ", i, fields)
			}
			wide := Bug{
				Bare: "only the defaulter is measured", Spec: parts, Inputs: 100,
				Mutate: func(r *Review) { omitZeros(r.Object) },
			}
			b.ReportAllocs()
			for b.Loop() {
				wide.RunChecks(b, Options{IsWhole: true, Checks: AllChecks})
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*count), "µs/field")
		})
	}
}

func omitZeros(fields object) {
	for name, value := range fields {
		if inner, isObject := value.(object); isObject {
			omitZeros(inner)
		} else if edit.IsZero(value) {
			delete(fields, name)
		}
	}
}
