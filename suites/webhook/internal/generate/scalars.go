package generate

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file has the other values that replace a number, a quantity or a string.

// largeNumber exceeds the upper bounds that most webhooks enforce, for example on replicas.
const largeNumber = 100

// everyday returns realistic alternatives for the value like: a large number for a number, a larger
// amount and other units for a quantity, and both forms for an int-or-string. It returns nil for
// other values.
func everyday(like any, schema *Schema) []any {
	text := fmt.Sprint(like)
	quantity, err := resource.ParseQuantity(text)
	_, isNumber := like.(int64)
	_, isFraction := like.(float64)
	isString := func(alternative Schema) bool { return alternative.Type == "string" }
	switch {
	case len(schema.Enum) > 0:
		return nil
	case err == nil && (edit.IsQuantity(schema) || quantity.Format == resource.BinarySI):
		return otherQuantities(quantity)
	case schema.XIntOrString || slices.ContainsFunc(schema.OneOf, isString):
		return []any{int64(largeNumber), "25%", Word}
	case !isNumber && !isFraction:
		return nil
	}
	return []any{largerThan(quantity.AsApproximateFloat64(), schema)}
}

// largerThan returns a large number that a schema allows.
func largerThan(number float64, schema *Schema) int64 {
	large, limit := float64(largeNumber), ptr.Deref(schema.Maximum, 1<<53)
	if number >= largeNumber {
		large = 5 * number
	}
	if schema.ExclusiveMaximum {
		limit = math.Ceil(limit) - 1
	}
	step := max(ptr.Deref(schema.MultipleOf, 1), 1)
	return int64(step * min(math.Ceil(large/step), math.Floor(limit/step)))
}

// otherQuantities returns a much larger quantity than q, and some quantities in other units. All
// are in canonical form, so API servers do not rewrite them.
func otherQuantities(q resource.Quantity) []any {
	units := []string{"4", "1500m"}
	if q.CmpInt64(1000) >= 0 { // probably bytes, not CPUs
		units = []string{"4Gi", "1536Mi", "2G"}
	}
	unitOf := func(text string) string { return strings.TrimLeft(text, "-.0123456789") }
	own := unitOf(q.String())
	if q.IsZero() {
		q.Set(1)
	}
	q.Mul(largeNumber)
	values := []any{q.String()}
	for _, other := range units {
		if unitOf(other) != own {
			values = append(values, other)
		}
	}
	return values
}

// scalars returns values to try in the named field, of the same type as like. If the schema lists
// the allowed values, it returns those. Otherwise it returns well-known, zero and boundary values.
func scalars(name string, like any, schema *Schema) []any {
	if listed := alternatives(schema); len(listed) > 0 {
		return listed
	}
	if schema.XIntOrString && schema.Pattern == "" { // programs often decode only one of the two types
		return []any{int64(0), int64(-1), int64(1), "25%", Word}
	}
	switch like.(type) {
	case bool:
		return []any{true, false}
	case string:
		if values := formats[schema.Format]; values != nil {
			return values
		}
		return slices.Concat(wellKnown(name), []any{"", stringOf(schema)})
	}
	values := []any{int64(0), int64(-1), int64(1)}
	if strings.HasSuffix(strings.ToLower(name), "replicas") { // webhooks may require an odd number
		values = append(values, int64(2))
	}
	for _, bound := range []*float64{schema.Minimum, schema.Maximum} {
		if bound != nil && *bound > 1 && *bound < 1<<53 {
			values = append(values, int64(*bound))
		}
	}
	return values
}
