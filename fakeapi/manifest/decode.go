package manifest

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	kjson "sigs.k8s.io/json"
)

// FieldError means that a field of a manifest has a value that its type cannot hold.
type FieldError struct {
	// Path has the field names and the list indexes, as [Object.Locate] takes them.
	Path    []string
	Problem string
}

func (e *FieldError) Error() string {
	var field strings.Builder
	for _, step := range e.Path {
		if _, err := strconv.Atoi(step); err == nil {
			field.WriteString("[" + step + "]")
		} else {
			field.WriteString("." + step)
		}
	}
	return strings.TrimPrefix(field.String(), ".") + ": " + e.Problem
}

// Decode fills in a Go type from a part of a manifest, as API servers do. at is the path of that part. The
// error for a wrong value is a *FieldError.
func Decode(value, into any, at ...string) error {
	encoded, _ := json.Marshal(value) // no error for decoded JSON
	err := kjson.UnmarshalCaseSensitivePreserveInts(encoded, into)
	if err == nil {
		return nil
	}
	// The decoder of API servers does not say which item of a list or a map is wrong.
	wrong, isLocated := errors.AsType[*jsonv2.SemanticError](jsonv2.Unmarshal(encoded, into, json.DefaultOptionsV1(),
		jsonv2.MatchCaseInsensitiveNames(false), json.ReportErrorsWithLegacySemantics(false)))
	if !isLocated {
		return err
	}
	return &FieldError{Path: slices.AppendSeq(slices.Clone(at), wrong.JSONPointer.Tokens()), Problem: describe(wrong)}
}

func describe(wrong *jsonv2.SemanticError) string {
	if wrong.Err != nil {
		return fmt.Sprintf("the value is not a valid %s: %v", wrong.GoType, wrong.Err)
	}
	got := map[rune]string{'t': "bool", 'f': "bool", '0': "number", '"': "string", '[': "array", '{': "object"}
	want := wrong.GoType.Kind().String()
	switch wrong.GoType.Kind() {
	case reflect.Slice:
		want = "array"
	case reflect.Map, reflect.Struct:
		want = "object"
	}
	return fmt.Sprintf("a value has the type %s, want %s", got[rune(wrong.JSONKind)], want)
}
