package compare

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// Subset returns the differences between actual and the expected fields. Every field of an expected
// map must exist with that value. Lists must have the same length, and their elements must match in
// order. An expected null means that the field must be absent. Other values must be equal. Both
// arguments must be JSON values as Normalize returns them. The path argument is the start of the
// paths in the failures.
func Subset(path string, expected, actual any) []reports.Failure {
	switch want := expected.(type) {
	case map[string]any:
		got, ok := actual.(map[string]any)
		if !ok {
			return []reports.Failure{Difference(path, "is not a map", expected, actual)}
		}
		return subsetOfMap(path, want, got)
	case []any:
		got, ok := actual.([]any)
		if !ok {
			return []reports.Failure{Difference(path, "is not a list", expected, actual)}
		}
		return subsetOfList(path, want, got)
	default:
		if !equalScalars(expected, actual) {
			return []reports.Failure{Difference(path, "has the wrong value", expected, actual)}
		}
		return nil
	}
}

// IsSubset reports whether actual contains all expected fields, as defined by [Subset].
func IsSubset(expected, actual map[string]any) bool { return len(Subset("", expected, actual)) == 0 }

func subsetOfMap(path string, expected, actual map[string]any) []reports.Failure {
	var failures []reports.Failure
	for _, key := range slices.Sorted(maps.Keys(expected)) {
		want, at := expected[key], child(path, key)
		got, there := actual[key]
		switch {
		case want == nil && got == nil: // a null field counts as absent
		case want == nil:
			failures = append(failures, reports.Failure{Path: at, Message: "should be absent", Actual: YAML(got)})
		case !there:
			failures = append(failures, reports.Failure{Path: at, Message: "is missing", Expected: YAML(want)})
		default:
			failures = append(failures, Subset(at, want, got)...)
		}
	}
	return failures
}

func subsetOfList(path string, expected, actual []any) []reports.Failure {
	if len(expected) != len(actual) {
		return []reports.Failure{Difference(path, fmt.Sprintf("has %d elements, want %d", len(actual), len(expected)),
			expected, actual)}
	}
	var failures []reports.Failure
	for i := range expected {
		failures = append(failures, Subset(fmt.Sprintf("%s[%d]", path, i), expected[i], actual[i])...)
	}
	return failures
}

// equalScalars compares two JSON scalars. Numbers with the same value are equal, even if only one
// of them is an integer.
func equalScalars(a, b any) bool {
	switch x := a.(type) {
	case int64:
		if y, ok := b.(float64); ok {
			return float64(x) == y
		}
	case float64:
		if y, ok := b.(int64); ok {
			return x == float64(y)
		}
	}
	return a == b
}

// Difference returns a failure that shows both values.
func Difference(path, message string, expected, actual any) reports.Failure {
	return reports.Failure{Path: path, Message: message, Expected: YAML(expected), Actual: YAML(actual)}
}

var plainKey = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_-]*$`)

// child returns the path of a field in a map.
func child(path, key string) string {
	if !plainKey.MatchString(key) {
		return fmt.Sprintf("%s[%q]", path, key)
	}
	return path + "." + key
}

// Normalize returns v as decoded JSON, which contains only maps, lists, strings, booleans, nil,
// int64 and float64.
func Normalize(v any) (any, error) {
	data, err := utiljson.Marshal(v)
	if err != nil {
		return nil, err
	}
	return decodeJSON(data)
}

// decodeJSON decodes a JSON value. Integers become int64.
func decodeJSON(data []byte) (any, error) {
	var v any
	if err := utiljson.Unmarshal(data, &v); err != nil {
		return nil, err
	}
	return v, nil
}
