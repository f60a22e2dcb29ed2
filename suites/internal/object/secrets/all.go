package secrets

import (
	"os"
	"reflect"
	"slices"
)

// ForCommand returns the redactor for the credentials in a command line and in the environment of
// this process, and for some others.
func ForCommand(words []string, others ...string) Redactor {
	credentials := slices.Concat(others, InArguments(words), InVariables(os.Environ()...))
	return Redactor{}.WithCredentials(credentials...).OnlyWhole()
}

// All is like [Redactor.OwnText] for each string that a pointer leads to, such as those of a
// *reports.Result, but keeps the names of objects. A new field is redacted unless it has one of
// these tags:
//
//	redact:"-"          it stays, because baselines or dashboards know something by it, or it has only our words
//	redact:"arguments"  it is a command line; see [Redactor.Arguments]
//
// All replaces the lists, maps and pointers below which it changes something, because others may share them.
func (r Redactor) All(pointer any) { r.replaceValue(reflect.ValueOf(pointer).Elem()) }

// redacted returns a redacted copy of a value, or false if there is nothing to redact.
func (r Redactor) redacted(value reflect.Value) (_ reflect.Value, isChanged bool) {
	switch value.Kind() {
	case reflect.String:
		text := r.replace(value.String(), func(text string, start, end int) bool {
			return isPlainName(text, start, end) || r.names.Has(text[start:end]) // as in Redactor.Object
		})
		return reflect.ValueOf(text).Convert(value.Type()), text != value.String()
	case reflect.Pointer:
		return r.redactedPointer(value)
	case reflect.Interface:
		return r.redacted(value.Elem())
	case reflect.Struct:
		return r.redactedStruct(value)
	case reflect.Slice, reflect.Array:
		return r.redactedList(value)
	case reflect.Map:
		return r.redactedMap(value)
	default:
		return value, false
	}
}

func (r Redactor) redactedPointer(pointer reflect.Value) (reflect.Value, bool) {
	target, isChanged := r.redacted(pointer.Elem())
	if !isChanged {
		return pointer, false
	}
	return copyOf(target).Addr(), true
}

func (r Redactor) redactedStruct(value reflect.Value) (_ reflect.Value, isChanged bool) {
	copied := copyOf(value)
	for field, inner := range copied.Fields() {
		switch tag := field.Tag.Get("redact"); {
		case tag == "-", !field.IsExported():
		case tag == "arguments":
			inner.Set(reflect.ValueOf(r.Arguments(inner.Interface().([]string))))
			isChanged = true
		default:
			isChanged = r.replaceValue(inner) || isChanged
		}
	}
	return copied, isChanged
}

func (r Redactor) redactedList(list reflect.Value) (_ reflect.Value, isChanged bool) {
	copied := copyOf(list)
	if list.Kind() == reflect.Slice {
		copied = reflect.AppendSlice(reflect.Zero(list.Type()), list)
	}
	for i := range copied.Len() {
		isChanged = r.replaceValue(copied.Index(i)) || isChanged
	}
	return copied, isChanged
}

func (r Redactor) redactedMap(entries reflect.Value) (_ reflect.Value, isChanged bool) {
	copied := reflect.MakeMap(entries.Type())
	for key, value := range entries.Seq2() {
		value = copyOf(value)
		isChanged = r.replaceValue(value) || isChanged
		copied.SetMapIndex(key, value)
	}
	return copied, isChanged
}

// replaceValue sets a value to its redacted copy, and reports whether that differs.
func (r Redactor) replaceValue(value reflect.Value) bool {
	redacted, isChanged := r.redacted(value)
	if isChanged {
		value.Set(redacted)
	}
	return isChanged
}

// copyOf returns a shallow copy that can be set.
func copyOf(value reflect.Value) reflect.Value {
	copied := reflect.New(value.Type()).Elem()
	copied.Set(value)
	return copied
}
