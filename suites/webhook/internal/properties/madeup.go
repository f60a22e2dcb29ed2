package properties

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// This file decides whether a request failed only because of an invalid value that Gatehouse made
// up, which is not the webhook's bug. Many CRDs embed a container or a volume without validating
// it, and an injector just copies it into a pod, which the API server then rejects.

// variation is an edited object that a webhook reads.
type variation struct {
	check.Input
	stored object
	// values holds the map keys and the scalars that the edits set, as strings, except for the
	// scalars that are known to be valid.
	values sets.Set[string]
	// fields holds the field names that an error about the edits might mention: the edited fields,
	// their parents, and all fields in the schemas of the structs that the edits add.
	fields sets.Set[string]
}

func newVariation(in check.Input, stored object, schema *edit.Schema) variation {
	v := variation{Input: in, stored: stored, values: sets.New[string](), fields: sets.New[string]()}
	for _, e := range in.Edits {
		// A removed field does not explain an error, because the webhook should have a default for
		// it. Record only its parents.
		if e.Op == edit.Remove && !slices.ContainsFunc(e.Path, edit.IsIndex) {
			v.fields.Insert(e.Path[:len(e.Path)-1]...)
			continue
		}
		for _, leaf := range (edit.Path{}).Leaves(e.Value) {
			path, value := e.Path.Child(leaf...), leaf.Get(e.Value)
			if !generate.IsKnownValid(value, edit.SchemaAt(schema, path)) {
				v.values.Insert(fmt.Sprint(value))
			}
			v.values.Insert(leaf.Field()...)
			v.fields.Insert(path.Field()...)
			for end := len(e.Path); end <= len(path); end++ {
				v.fields.Insert(slices.Collect(maps.Keys(edit.SchemaAt(schema, path[:end]).Properties))...)
			}
		}
	}
	v.fields.Delete("spec") // too common to link an error to an edit
	return v
}

// isImplausible reports whether an edit sets an empty string, zero or a negative number. Such
// values find crashes, but nobody expects a webhook to compute a valid name or port from them.
func isImplausible(e edit.Edit) bool {
	return slices.ContainsFunc(scalarsIn(e.Value), func(value any) bool {
		number, isNumber := value.(int64)
		return value == "" || (isNumber && number <= 0)
	})
}

func (v variation) hasImplausibleValue() bool { return slices.ContainsFunc(v.Edits, isImplausible) }

// explainsDenial reports whether the edits justify a denial. They do if the message quotes a
// generated word, such as the name of a Secret that does not exist; if they rename or move the
// object, so that the webhook may not find it; or if they set an implausible value.
func (v variation) explainsDenial(r *check.Result) bool {
	words := sets.New(nameLike.FindAllString(r.Reason(), -1)...)
	for _, e := range v.Edits {
		for _, word := range nameLike.FindAllString(fmt.Sprint(e.Value), -1) {
			if generate.IsMadeUp(word) && words.Has(word) {
				return true
			}
		}
	}
	return v.IsMoved() || v.hasImplausibleValue()
}

var nameLike = regexp.MustCompile(`\w+([-.]\w+)*`)

// explainsDecodingError reports whether the API server failed to parse a quantity and the patched
// object contains a generated string that is not a quantity. This is only a guess, because the
// error names neither the field nor the value.
func (v variation) explainsDecodingError(r *check.Result) bool {
	if !strings.Contains(r.Reason(), resource.ErrFormatWrong.Error()) {
		return false
	}
	return slices.ContainsFunc(scalarsIn(r.Patcher().Patched()), func(value any) bool {
		text, isText := value.(string)
		_, err := resource.ParseQuantity(text)
		return isText && err != nil && v.values.Has(text)
	})
}

// unexplained returns the validation errors for a patched object that the edits do not explain.
func (v variation) unexplained(causes []metav1.StatusCause, patched object) []metav1.StatusCause {
	return slices.DeleteFunc(slices.Clone(causes), func(cause metav1.StatusCause) bool {
		return v.explains(cause, patched) || isMountOfInvalidVolume(cause, patched)
	})
}

// isMountOfInvalidVolume reports whether an error only follows from another one: API servers do not
// find the volume of a mount if that volume is invalid.
func isMountOfInvalidVolume(cause metav1.StatusCause, patched object) bool {
	name, _ := badValue(cause).(string)
	isVolume := func(path edit.Path) bool {
		return strings.HasSuffix(path.Field().String(), ".volumes.name") && path.Get(patched) == name
	}
	return cause.Type == metav1.CauseTypeFieldValueNotFound && slices.ContainsFunc(edit.Leaves(patched), isVolume)
}

// explains reports whether a validation error for the patched object is due to a generated value
// that the webhook merely copied from the variation.
func (v variation) explains(cause metav1.StatusCause, patched object) bool {
	path, value := edit.ParseField(patched, cause.Field), badValue(cause)
	names := path.Field()
	if len(names) == 0 {
		return false
	}
	field, parent := names[len(names)-1], names[max(len(names)-2, 0)]
	text, _ := value.(string)
	switch name := v.nameIn(text); {
	case cause.Type == metav1.CauseTypeFieldValueNotFound: // such as a copied mount without a volume
		return v.hasAll(path[:len(path)-1].Get(patched))
	case v.hasImplausibleValue():
		return true
	case cause.Type == metav1.CauseTypeFieldValueRequired && v.isLost(field, patched):
		return false
	case cause.Type == metav1.CauseTypeFieldValueDuplicate:
		return v.repeats(fmt.Sprint(value))
	case name != "" && !generate.IsReference(path):
		// A valid object name does not explain the error: the webhook must adapt it before using it
		// elsewhere, such as in the name of a volume.
		return !isNameOfObject(name, v.stored) && !isNameOfObject(name, patched)
	case value != nil && v.values.Has(fmt.Sprint(value)), generate.IsWord(strings.ToLower(text)):
		return true
	case text != "": // the value may conflict with a copied field, as a CPU request can with its limit
		_, err := resource.ParseQuantity(text)
		isQuantity := err == nil
		return v.fields.Has(parent) && (isQuantity || v.hasAll(text))
	}
	// A copied struct is incomplete, or a copied field needs another one.
	return v.fields.HasAny(field, parent) || v.fields.HasAny(camelCase.FindAllString(cause.Message, -1)...)
}

// camelCase matches the words in a message that can only be names of fields.
var camelCase = regexp.MustCompile(`\b[a-z]+[A-Z]\w*`)

// badValue returns the value that a validation error quotes, or nil.
func badValue(cause metav1.StatusCause) (value any) {
	_, rest, _ := strings.Cut(cause.Message, ": ")
	decoder := json.NewDecoder(strings.NewReader(rest))
	decoder.UseNumber()
	_ = decoder.Decode(&value) // some errors quote no value
	return value
}

// nameIn returns the generated name that text contains, or "". That is either the variation's
// edited metadata.name or a name with dots, such as gatehouse-1.example.com.
func (v variation) nameIn(text string) string {
	for _, value := range sets.List(v.values) {
		isName := value == edit.NameOf(v.stored) || strings.HasSuffix(value, generate.Domain)
		if isName && strings.Contains(text, value) {
			return value
		}
	}
	return ""
}

// isNameOfObject reports whether name is the name of o, or the value of a field in o that refers to
// another object, such as secretName.
func isNameOfObject(name string, o object) bool {
	return edit.NameOf(o) == name || slices.ContainsFunc(edit.Leaves(o), func(path edit.Path) bool {
		return path.Get(o) == name && generate.IsReference(path)
	})
}

// isLost reports whether the variation's only edit sets the named field to a string that appears
// nowhere in the patched object. The webhook then failed to copy the value.
func (v variation) isLost(field string, patched object) bool {
	if len(v.Edits) != 1 {
		return false
	}
	return slices.ContainsFunc(v.Edits[0].Path.Leaves(v.Edits[0].Value), func(path edit.Path) bool {
		text, _ := path.Get(v.stored).(string)
		return path[len(path)-1] == field && !strings.Contains(fmt.Sprint(patched), text)
	})
}

// hasAll reports whether every scalar in value also occurs somewhere in the stored variation.
func (v variation) hasAll(value any) bool {
	return sets.New(scalarsIn(v.stored)...).HasAll(scalarsIn(value)...)
}

// repeats reports whether the value in a "Duplicate value" error contains a generated value that
// already occurs more than once in the stored variation.
func (v variation) repeats(duplicate string) bool {
	seen := sets.New[string]()
	for _, scalar := range scalarsIn(v.stored) {
		text := fmt.Sprint(scalar)
		if seen.Has(text) && v.values.Has(text) && strings.Contains(duplicate, text) {
			return true
		}
		seen.Insert(text)
	}
	return false
}
