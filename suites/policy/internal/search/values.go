package search

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/google/cel-go/common/overloads"

	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// valuesFor returns values for a field that a function gets together with another operand. They are on both
// sides of the boundary that the operand sets.
func valuesFor(function string, operand any) (values []any) {
	const maxItems = 3 // the items of a list have the same meaning
	switch operand := operand.(type) {
	case int64:
		return []any{operand, operand + 1, operand - 1}
	case float64:
		return []any{operand, operand + 0.5, operand - 0.5}
	case string:
		return stringsFor(function, operand)
	case []any:
		for _, item := range operand[:min(len(operand), maxItems)] {
			values = append(values, valuesFor(function, item)...)
		}
		return values
	case bool, object:
		return []any{operand}
	}
	return nil
}

func stringsFor(function, text string) (values []any) {
	switch function {
	case overloads.Matches, "find", "findAll":
		matches := generate.Matches(text)
		for _, match := range matches {
			values = append(values, match)
		}
		for _, match := range matches[:min(len(matches), 1)] {
			values = append(values, match+"!", "-"+match, strings.ToUpper(match), match+match)
			longest := []rune(matches[len(matches)-1])
			values = append(values, string(longest)+string(longest[max(len(longest)-1, 0):]))
		}
		return values
	case overloads.StartsWith:
		return []any{text + "a", text, text + ".a", strings.TrimSuffix(text, "/") + "/a", text + "a a"}
	case overloads.EndsWith:
		return []any{"a" + text, text, "a." + text}
	case overloads.Contains, "split", "indexOf", "lastIndexOf":
		return []any{"a" + text + "a", text, "a" + text, text + "a", "a" + text + "a" + text + "a"}
	}
	if number, err := strconv.ParseInt(text, 10, 32); err == nil {
		return append([]any{text}, valuesFor(function, number)...)
	}
	return appendNew([]any{text}, any(strings.ToUpper(text)))
}

// sizesFor returns sizes for a field whose size is compared with some literals, or with something else.
func sizesFor(literals []any) []int {
	const maxSize = 1 << 14
	var sizes []int
	for _, literal := range literals {
		if n, isNumber := literal.(int64); isNumber && n >= 0 && n < maxSize {
			sizes = append(sizes, int(n)+1, int(n), max(int(n)-1, 0))
		}
	}
	if sizes == nil {
		return []int{0, 2}
	}
	return sizes
}

// resized returns a string, a list or a map with another size, or nil.
func resized(value any, schema *edit.Schema, size int) any {
	const maxEntries = 300
	switch value := value.(type) {
	case string:
		return (value + strings.Repeat("a", size))[:size]
	case []any:
		if size <= len(value) {
			return value[:size]
		}
	case object:
		if size <= len(value) {
			entries := object{}
			for _, key := range slices.Sorted(maps.Keys(value))[:size] {
				entries[key] = value[key]
			}
			return entries
		}
	default:
		return nil
	}
	if reflect.ValueOf(value).Len() == 0 {
		value = generate.Example("", schema)
	}
	if size > maxEntries || isScalar(value) || reflect.ValueOf(value).Len() == 0 {
		return nil
	}
	unlimited := *schema
	unlimited.MaxItems, unlimited.MaxProperties = nil, nil
	holder := &edit.Schema{Properties: map[string]edit.Schema{"value": unlimited}}
	enlarged, _ := generate.Enlarged(object{"value": value}, holder, edit.Path{"value"}, size)
	return enlarged["value"]
}

// asTypeOf returns a value in the type of a schema, or nil if it has another type.
func asTypeOf(schema *edit.Schema, value any) any {
	types := []string{"", "object"}
	switch number := value.(type) {
	case int64:
		types = []string{"", "integer", "number"}
		if schema.Type == "string" {
			return fmt.Sprint(number)
		}
	case float64:
		types = []string{"", "number"}
	case string:
		types = []string{"", "string"}
	case bool:
		types = []string{"", "boolean"}
	case []any:
		types = []string{"", "array"}
	}
	if !slices.Contains(types, schema.Type) {
		return nil
	}
	return value
}

// plainValues returns values of the same type as a string or a number that equal no literal.
func plainValues(like any) []any {
	switch like := like.(type) {
	case string:
		return []any{like + "a", "b" + like, like + "1", "1" + like, "!"}
	case int64:
		return []any{like + 1, like - 1, like + 1000}
	case float64:
		return []any{like + 1, like - 1}
	}
	return nil
}

// nearlyEqual returns values of the same size that a looser comparison takes for equal.
func nearlyEqual(like any) (values []any) {
	switch like := like.(type) {
	case string:
		return []any{strings.ToUpper(like), strings.Repeat("b", len(like))}
	case int64:
		return []any{like + 1}
	}
	holder, leaves := object{"value": like}, edit.Leaves(like)
	for _, path := range leaves[:min(len(leaves), 1)] {
		for _, value := range nearlyEqual(path.Get(like)) {
			values = append(values, edit.With(holder, value, edit.Path{"value"}.Child(path...)...)["value"])
		}
	}
	return values
}
