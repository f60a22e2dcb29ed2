// Package apireference lists the types and fields of the API groups admissionregistration.k8s.io and
// admission.k8s.io, with their documentation.
package apireference

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admission/v1"
	admissionv1beta1 "k8s.io/api/admission/v1beta1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes/scheme"
)

// Entry is a type or a field in one version of an API.
type Entry struct {
	// Package is the directory in k8s.io/api, such as admission/v1.
	Package string
	// Name is the name of a type, or Type.field with the field's name in JSON.
	Name string
	// Text is the documentation.
	Text string
}

// IsField reports whether the entry is a field.
func (e Entry) IsField() bool { return strings.Contains(e.Name, ".") }

// Entries returns the entries of all versions, sorted by name.
func Entries() []Entry {
	types := sets.New[reflect.Type]()
	collect(types, reflect.TypeFor[admissionv1.AdmissionReview]())
	collect(types, reflect.TypeFor[admissionv1beta1.AdmissionReview]())
	for _, kind := range scheme.Scheme.AllKnownTypes() {
		collect(types, kind)
	}
	var entries []Entry
	for t := range types {
		entries = append(entries, entriesOf(t)...)
	}
	slices.SortFunc(entries, func(a, b Entry) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Package, b.Package))
	})
	return entries
}

// collect adds t and the types of its fields, if they are structs of the two API groups.
func collect(types sets.Set[reflect.Type], t reflect.Type) {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		collect(types, t.Elem())
	case reflect.Struct:
		if types.Has(t) || !strings.HasPrefix(t.PkgPath(), "k8s.io/api/admission") {
			return
		}
		types.Insert(t)
		for field := range t.Fields() {
			collect(types, field.Type)
		}
	}
}

func entriesOf(t reflect.Type) []Entry {
	var texts map[string]string
	if documented, ok := reflect.Zero(t).Interface().(interface{ SwaggerDoc() map[string]string }); ok {
		texts = documented.SwaggerDoc()
	}
	dir := strings.TrimPrefix(t.PkgPath(), "k8s.io/api/")
	entries := []Entry{{Package: dir, Name: t.Name(), Text: texts[""]}}
	for field := range t.Fields() {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
			entries = append(entries, Entry{Package: dir, Name: t.Name() + "." + name, Text: texts[name]})
		}
	}
	return entries
}
