// Package scaffold writes the first table for a policy or a definition. It asks an API server about each
// case that it writes, so the table passes. Start reading at [Table].
package scaffold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/tables"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rows"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/server"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

type object = generate.Object

// ErrNoCase means that a table would be empty.
var ErrNoCase = errors.New("found no case")

// Table returns a table for a policy or a definition, to be written into the directory of its manifest. It
// takes bindings, params, definitions and sample objects from all.
func Table(ctx context.Context, tested *format.Manifest, all []*format.Manifest, schemas *check.Schemas) (
	_ string, err error) {
	all = byDistance(tested, all)
	needed := neededBy(tested, all)
	manifests := tables.Complete(needed)
	s := &server.Server{Options: target.Options{Name: target.FakeAPI}, Schemas: schemas}
	defer func() { err = errors.Join(err, s.Stop()) }()
	env, err := s.Start(ctx, manifests, []*format.Manifest{tested})
	if err != nil {
		return "", err
	}
	w := &writer{ctx: ctx, env: env, tested: tested, all: all, denied: map[string]*check.Result{},
		versions: rules.NewCoverage([]*format.Manifest{tested})}
	if err := w.prepare(manifests); err != nil {
		return "", err
	}
	cases := w.cases()
	if w.err != nil {
		return "", w.err
	}
	title := "The policy "
	if tested.IsDefinition() {
		title = "The definition "
	}
	fields := []rows.Field{{Name: "title", Value: title + tested.Name()},
		{Name: "manifests", Value: references(needed, all)}}
	if tested.IsPolicy() && !slices.ContainsFunc(needed, rules.IsBinding) {
		fields = append(fields, rows.Field{Name: "bind", Value: true})
	}
	return w.shared.Format(append(fields, w.shared.Fields()...)...) + "cases:\n" + cases, nil
}

// byDistance returns the manifests, those in the nearest directories first.
func byDistance(tested *format.Manifest, all []*format.Manifest) []*format.Manifest {
	return slices.SortedStableFunc(slices.Values(all), func(a, b *format.Manifest) int {
		return cmp.Compare(strings.Count(relative(tested, a), "../"), strings.Count(relative(tested, b), "../"))
	})
}

// relative returns the path of the file of a manifest in the table for a policy or definition.
func relative(tested, m *format.Manifest) string {
	path, err := filepath.Rel(filepath.Dir(tested.Position.File), m.Position.File)
	if err != nil {
		path = m.Position.File
	}
	return filepath.ToSlash(path)
}

// neededBy returns a policy or definition and what it needs: the bindings in the first file that has some,
// their params, and the definitions of the params and of the resources in its rules.
func neededBy(tested *format.Manifest, all []*format.Manifest) []*format.Manifest {
	needed, spec := []*format.Manifest{tested}, rules.SpecOf(tested)
	addFirst := func(is func(*format.Manifest) bool) {
		if i := slices.IndexFunc(all, is); i >= 0 && !slices.Contains(needed, all[i]) {
			needed = append(needed, all[i])
		}
	}
	isParam := func(m *format.Manifest) bool { return m.Object.Unstructured().GroupVersionKind() == spec.Params() }
	file := ""
	for _, binding := range all {
		if !rules.Binds(binding, tested) || cmp.Or(file, binding.Position.File) != binding.Position.File {
			continue
		}
		needed, file = append(needed, binding), binding.Position.File
		addFirst(func(m *format.Manifest) bool { return isParam(m) && rules.Selects(binding, m.Object) })
	}
	if file == "" {
		addFirst(isParam)
	}
	for _, m := range all {
		if m.IsDefinition() && tested.IsPolicy() && rules.Needs(tested, rules.DefinitionOf(m)) {
			addFirst(func(other *format.Manifest) bool { return other.IsDefinition() && other.Name() == m.Name() })
		}
	}
	return needed
}

// references returns the entries of the field manifests. The first one of needed is the tested manifest.
func references(needed, all []*format.Manifest) []string {
	var entries []string
	for _, m := range needed {
		entry := relative(needed[0], m)
		if slices.ContainsFunc(all, func(other *format.Manifest) bool {
			return other.Position.File == m.Position.File && !slices.Contains(needed, other)
		}) {
			entry += "#" + m.Name()
		}
		if !slices.Contains(entries, entry) {
			entries = append(entries, entry)
		}
	}
	return entries
}

// prepare creates the namespace of the cases, and the params that the manifests lack.
func (w *writer) prepare(manifests []*format.Manifest) error {
	words := rules.WordsOf([]*format.Manifest{w.tested})
	namespace := w.env.NewNamespace(check.Namespace)
	path := generate.Path{"metadata", "labels", corev1.LabelMetadataName}
	w.namespace, _ = path.Get(namespace).(string)
	namespace = generate.Without(namespace, path...)
	for _, field := range []string{"labels", "annotations"} {
		for _, read := range words.Reads("namespaceObject", "metadata", field) {
			if path := (generate.Path{"metadata", field, read.Path[0]}); path.Get(namespace) == nil {
				namespace = generate.With(namespace, fmt.Sprint(cmp.Or[any](read.Value, "1")), path...)
			}
		}
	}
	w.shared.Namespace = namespace
	objects := server.Objects(manifests)
	for _, binding := range manifests {
		isSelected := func(o object) bool { return rules.Selects(binding, o) }
		if rules.Binds(binding, w.tested) && !slices.ContainsFunc(objects, isSelected) {
			if param := w.newParam(words, binding); param != nil {
				objects, w.shared.Setup = append(objects, param), append(w.shared.Setup, param)
			}
		}
	}
	hints := words.Hints(objects)
	if words.Uses("namespaceObject") {
		hints.Values = append(hints.Values, check.Namespace)
	}
	w.env.Vary = hints.Variations
	return w.env.Use(w.ctx, []object{namespace}, objects, nil)
}

// newParam returns a param for a binding, with the fields that the policy reads, or nil if it needs none.
func (w *writer) newParam(words *rules.Words, binding *format.Manifest) object {
	kind, ref := rules.SpecOf(w.tested).ParamKind, rules.SpecOf(binding).ParamRef
	param := object{"apiVersion": kind.APIVersion, "kind": kind.Kind}
	if ref == nil || w.env.ResourceOf(param) == nil {
		return nil
	}
	schema := w.env.SchemaOf(param)
	param = generate.MinimalObject(kind.APIVersion, kind.Kind, schema)
	for _, read := range words.Reads("params") {
		if read.Path.Get(param) == nil && read.Path[0] != "metadata" {
			value := generate.Example(read.Path[len(read.Path)-1], generate.SchemaAt(schema, read.Path))
			param = generate.With(param, cmp.Or(read.Value, value), read.Path...)
		}
	}
	metadata := object{"name": cmp.Or(ref.Name, "params")}
	if ref.Namespace != "" {
		metadata["namespace"] = ref.Namespace
	}
	if labels := check.RequiredLabels(ref.Selector); len(labels) > 0 {
		metadata["labels"] = labels
	}
	param["metadata"] = metadata
	return param
}
