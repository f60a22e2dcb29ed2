package secrets

import (
	"cmp"
	"slices"
	"strings"
)

// This file visits the strings in decoded JSON, each with the name that describes it.

// textField is a string in an object, with the name of its field or list. The value of a variable
// or of a flag has the name of that variable or flag.
type textField struct{ name, text string }

// isCredential reports whether the name of a field says that its text is a credential.
func (f textField) isCredential() bool { return len(f.text) >= minWord && isCredential(f.name, f.text) }

func unchanged(text string) string { return text }

// mapTexts returns a copy of decoded JSON with mapKey applied to each map key, and mapString to
// each string. name is the name of the value's field, or "".
func mapTexts(name string, value any, mapKey func(string) string, mapString func(textField) string) any {
	switch value := value.(type) {
	case string:
		return mapString(textField{name, value})
	case []any:
		items := slices.Clone(value)
		for i, item := range value {
			items[i] = mapTexts(nameOfItem(name, value, i), item, mapKey, mapString)
		}
		return items
	case map[string]any:
		fields := make(map[string]any, len(value))
		for name, field := range value {
			fields[mapKey(name)] = mapTexts(nameOfField(value, name), field, mapKey, mapString)
		}
		return fields
	}
	return value
}

// nameOfItem returns the flag before list[i] if that item is its value, or else the name of the list.
func nameOfItem(name string, list []any, i int) string {
	if i == 0 {
		return name
	}
	flag, _ := list[i-1].(string)
	if item, _ := list[i].(string); isBareFlag(flag) && !strings.HasPrefix(item, "-") {
		return flag
	}
	return name
}

// nameOfField returns the name of a field. For the field "value" of a variable or of a patch
// operation, it returns the name of that variable or of the patched field.
func nameOfField(object map[string]any, name string) string {
	if name != "value" {
		return name
	}
	variable, _ := object["name"].(string)
	pointer, _ := object["path"].(string)
	patched := strings.ReplaceAll(pointer[strings.LastIndex(pointer, "/")+1:], "~1", "/")
	return cmp.Or(variable, patched, name)
}
