package secrets

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

// Omitted replaces each value in a Secret. It is valid base64, so the Secret can still be sent to
// an API server.
const Omitted = "redacted"

// minAnnotation is the minimum length at which an annotation of a Secret is redacted like its data.
// kubectl and other programs keep copies of the whole object in annotations.
const minAnnotation = 32

// Is reports whether an object is a Secret.
func Is(object map[string]any) bool {
	kind, _ := object["kind"].(string)
	return strings.EqualFold(kind, "Secret")
}

// Omit returns a copy of decoded JSON in which the values of all Secrets are replaced by [Omitted].
func Omit(value any) any {
	return eachSecret(value, false, func(secret map[string]any) any { return OmitAt(nil, secret) })
}

// OmitIn is like Omit for the body of a request about an object. The body may be a patch, which has no kind.
func OmitIn(body, object map[string]any) map[string]any {
	if body == nil || (!Is(object) && !Is(body)) {
		return body
	}
	return OmitAt(nil, body).(map[string]any)
}

// OmitAt is like Omit for a part of a Secret: field is the content at path, such as data.
func OmitAt(path []string, field any) any {
	return MapValues(path, field, func([]string, any) any { return Omitted })
}

// MapValues returns a copy of a part of a Secret in which each confidential value is replaced by
// the result of replace. field is the content at path, or the whole Secret if path is empty.
func MapValues(path []string, field any, replace func(path []string, value any) any) any {
	isBelowKey := len(path) > 1 && path[0] != "metadata" // YAML reads the value {abc} as a map with the key abc
	if fields, isObject := field.(map[string]any); isObject && fields != nil && !isBelowKey {
		mapped := make(map[string]any, len(fields))
		for name, value := range fields {
			if len(path) <= 1 && mayHaveValue(name) { // a wrongly indented key is at the top, or in metadata
				name = fmt.Sprint(replace(append(slices.Clip(path), name), name))
			}
			mapped[name] = MapValues(append(slices.Clip(path), name), value, replace)
		}
		return mapped
	}
	if field == nil || !isValue(path, field) {
		return field
	}
	return replace(path, field)
}

// mayHaveValue reports whether a key of a Secret is invalid, and so may contain the value because
// of a typo. For example, YAML reads {password:abc} as the single key "password:abc".
func mayHaveValue(key string) bool { return len(validation.IsConfigMapKey(key)) > 0 }

// isValue reports whether the field of a Secret at a path may be confidential. That includes all
// unknown top-level fields, because they may be a misspelling of data.
func isValue(path []string, field any) bool {
	switch text, _ := field.(string); {
	case len(path) == 0:
		return true
	case path[0] == "metadata":
		isIndentedData := slices.Contains(path, "data") || slices.Contains(path, "stringData")
		return isIndentedData || (len(path) > 2 && path[1] == "annotations" && len(text) >= minAnnotation)
	}
	return !slices.Contains([]string{"apiVersion", "kind", "type", "immutable"}, path[0])
}

// eachSecret returns a copy of decoded JSON in which each Secret is replaced. isItem is true for the items
// of a SecretList, which have no kind.
func eachSecret(value any, isItem bool, replace func(map[string]any) any) any {
	switch value := value.(type) {
	case []any:
		if value == nil {
			return value
		}
		items := make([]any, len(value))
		for i, item := range value {
			items[i] = eachSecret(item, isItem, replace)
		}
		return items
	case map[string]any:
		// The kind alone is not enough: a reference, such as request.kind in an AdmissionReview,
		// also has kind: Secret.
		if isItem || (Is(value) && (value["metadata"] != nil || value["data"] != nil || value["stringData"] != nil)) {
			return replace(value)
		}
		fields := make(map[string]any, len(value))
		for name, field := range value {
			fields[name] = eachSecret(field, name == "items" && value["kind"] == "SecretList", replace)
		}
		return fields
	}
	return value
}
