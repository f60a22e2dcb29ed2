// Package scaffold writes the first table for a policy or a CRD. It asks an API server about each
// case that it writes, so the table passes. Start reading at [New].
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

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/samples"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/search"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/server"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

type object = edit.Object

// Table is the first table for a policy or a CRD.
type Table struct {
	// Text is empty if there is no case.
	Text string
	// Rejected says why samples are rejected, and Unanswered which cases are missing.
	Rejected, Unanswered []string
}

// Options say where a table is, and what it can use.
type Options struct {
	// Dir is the directory of the table.
	Dir string
	// Manifests have the bindings, the params, the CRDs and the samples.
	Manifests []*manifest.Object
	// Limit is the largest number of requests for each expression.
	Limit   int
	Schemas *undertest.Schemas
}

// New returns a table for a policy or a CRD.
func New(ctx context.Context, tested *manifest.Object, o Options) (_ *Table, err error) {
	all := byDistance(tested, o.Manifests)
	needed := neededBy(tested, all)
	for _, m := range needed {
		if !casetext.CanBeNamed(casetext.Relative(o.Dir, m.Position.File)) {
			err := fmt.Errorf("a table cannot name the file %q: rename it", m.Position.File)
			return nil, &reports.InputError{Err: err}
		}
	}
	manifests := tables.Complete(needed)
	s := &server.Server{Options: target.Options{Name: target.FakeAPI}, Schemas: o.Schemas}
	defer func() { err = errors.Join(err, s.Stop()) }()
	policies, err := s.Start(ctx, manifests, []*manifest.Object{tested})
	if err != nil {
		return nil, err
	}
	w := &writer{
		ctx: ctx, server: policies, tested: tested, limit: o.Limit, table: &Table{},
		warns: slices.ContainsFunc(needed, warns),
	}
	written := w.samplesIn(all, needed)
	seeds := samples.Of(written)
	namespace, err := w.prepare(manifests, seeds)
	if err != nil {
		return nil, err
	}
	for i, sample := range seeds {
		reference := ""
		if hasOnlySamples(written[i].Position.File, all) && w.isAsWritten(sample, written[i]) {
			reference = casetext.ReferenceTo(o.Dir, written[i], all)
		}
		w.addSample(sample, reference)
	}
	seeds = slices.DeleteFunc(seeds, func(s *check.Sample) bool { return secrets.Is(s.Object) }) // cases copy them
	found := search.Run(ctx, tested, search.Options{
		Server: policies, Manifests: manifests, Namespace: namespace, Samples: seeds, Limit: o.Limit,
	})
	if len(found.Resources) == 0 {
		w.table.Unanswered = append(w.table.Unanswered, "the rules name no resource that the API server has, "+
			"or only subresources: check the plural names, and add CustomResourceDefinitions to the directory")
	}
	w.addAllowed(found)
	w.addViolations(found)
	if w.text.HasCases() {
		w.table.Text = w.header(o.Dir, needed, all) + "cases:\n" + w.text.String()
	}
	return w.table, cmp.Or(context.Cause(ctx), policies.Err())
}

// warns reports whether a manifest is a binding with the action Warn.
func warns(m *manifest.Object) bool {
	actions, _ := edit.Path{"spec", "validationActions"}.Get(m.Object).([]any)
	return slices.Contains(actions, "Warn")
}

// header returns the fields of a table before its cases.
func (w *writer) header(dir string, needed, all []*manifest.Object) string {
	title := "The policy "
	if w.tested.IsCRD() {
		title = "The CRD "
	}
	fields := []casetext.Field{{Name: "title", Value: title + w.tested.GetName()},
		{Name: "manifests", Value: references(dir, needed, all)}}
	if w.tested.IsPolicy() && !slices.ContainsFunc(needed, rules.IsBinding) {
		fields = append(fields, casetext.Field{Name: "bind", Value: true})
	}
	return w.shared.Format(append(fields, w.shared.Fields()...)...)
}

// samplesIn returns the objects among the manifests whose creation the tested one matches.
func (w *writer) samplesIn(all, needed []*manifest.Object) []*manifest.Object {
	return slices.DeleteFunc(slices.Clone(all), func(m *manifest.Object) bool {
		r := w.server.ResourceOf(m.Object)
		return r == nil || !w.server.Matches(r, "", "CREATE") || !isSample(m, needed)
	})
}

// isSample reports whether a case can create a manifest without affecting other cases.
func isSample(m *manifest.Object, needed []*manifest.Object) bool {
	return !m.IsCRD() && !m.IsAdmissionConfiguration() && m.GetKind() != "Namespace" &&
		!slices.Contains(needed, m)
}

// hasOnlySamples reports whether a case can name a file. That makes all of its objects samples.
func hasOnlySamples(file string, all []*manifest.Object) bool {
	needed := tables.Needed(all)
	return !slices.ContainsFunc(all, func(m *manifest.Object) bool {
		return m.Position.File == file && !isSample(m, needed)
	})
}

// byDistance returns the manifests, those in the nearest directories first.
func byDistance(tested *manifest.Object, all []*manifest.Object) []*manifest.Object {
	dir := filepath.Dir(tested.Position.File)
	distance := func(m *manifest.Object) int { return strings.Count(casetext.Relative(dir, m.Position.File), "../") }
	return slices.SortedStableFunc(slices.Values(all), func(a, b *manifest.Object) int { return distance(a) - distance(b) })
}

// neededBy returns a policy or CRD and what it needs: the bindings in the first file that has some,
// their params, and the CRDs of the params and of the resources in its rules.
func neededBy(tested *manifest.Object, all []*manifest.Object) []*manifest.Object {
	needed, spec := []*manifest.Object{tested}, rules.SpecOf(tested)
	addFirst := func(is func(*manifest.Object) bool) {
		if i := slices.IndexFunc(all, is); i >= 0 && !slices.Contains(needed, all[i]) {
			needed = append(needed, all[i])
		}
	}
	isParam := func(m *manifest.Object) bool { return m.GroupVersionKind() == spec.Params() }
	file := ""
	for _, binding := range all {
		if !rules.Binds(binding, tested) || cmp.Or(file, binding.Position.File) != binding.Position.File {
			continue
		}
		needed, file = append(needed, binding), binding.Position.File
		for _, param := range all {
			if isParam(param) && rules.Selects(binding, param.Object) { // other directories may have copies
				addFirst(func(m *manifest.Object) bool { return isParam(m) && hasSameName(m, param) })
			}
		}
	}
	if file == "" {
		addFirst(isParam)
	}
	for _, m := range all {
		if m.IsCRD() && tested.IsPolicy() && rules.Needs(tested, rules.CRDOf(m)) {
			addFirst(func(other *manifest.Object) bool { return other.IsCRD() && other.GetName() == m.GetName() })
		}
	}
	return needed
}

func hasSameName(a, b *manifest.Object) bool {
	return a.GetName() == b.GetName() && a.GetNamespace() == b.GetNamespace()
}

// references returns the entries of the field manifests.
func references(dir string, needed, all []*manifest.Object) []string {
	var entries []string
	for _, m := range needed {
		entry := casetext.Relative(dir, m.Position.File)
		if slices.ContainsFunc(all, func(other *manifest.Object) bool {
			return other.Position.File == m.Position.File && !slices.Contains(needed, other)
		}) {
			entry += "#" + m.GetName()
		}
		if !slices.Contains(entries, entry) {
			entries = append(entries, entry)
		}
	}
	return entries
}

// prepare creates the namespace of the cases, and the params that the manifests lack. It returns the namespace
// for generated objects, which is another one if a selector asks for a name.
func (w *writer) prepare(manifests []*manifest.Object, seeds []*check.Sample) (object, error) {
	namespace := w.server.NewNamespace(check.Namespace)
	nameLabel := edit.Path{"metadata", "labels", corev1.LabelMetadataName}
	name, hasName := nameLabel.Get(namespace).(string)
	namespace = edit.Without(namespace, nameLabel...)
	w.local.Namespace = object{"metadata": object{"name": check.Namespace}}
	w.shared.Namespace = namespace
	if hasName {
		namespace, w.shared.Namespace = edit.With(namespace, name, "metadata", "name"), w.local.Namespace
	}
	if hasName && !edit.IsZero(nameLabel[:2].Get(namespace)) { // tables add plain namespaces themselves
		w.shared.Setup = append(w.shared.Setup, namespace)
	}
	objects := tables.Objects(manifests)
	if err := w.server.Use(w.ctx, []object{namespace}, objects, seeds); err != nil {
		return nil, err
	}
	var added []object
	for _, binding := range manifests {
		isSelected := func(o object) bool { return rules.Selects(binding, o) }
		if !rules.Binds(binding, w.tested) || slices.ContainsFunc(slices.Concat(objects, added), isSelected) {
			continue
		}
		if empty := w.emptyParams(binding, namespace); empty != nil {
			o := search.Options{Server: w.server, Manifests: manifests, Namespace: namespace, Limit: w.limit}
			added = append(added, search.Params(w.ctx, w.tested, empty, o))
		}
	}
	w.shared.Setup = append(w.shared.Setup, added...)
	return namespace, w.server.Use(w.ctx, []object{namespace}, added, nil)
}

// isAsWritten reports whether a case that names a manifest creates the same object as its sample.
func (w *writer) isAsWritten(sample *check.Sample, m *manifest.Object) bool {
	namespace := format.Object(sample.Object).Unstructured().GetNamespace()
	return slices.Contains([]string{"", check.Namespace, m.GetNamespace()}, namespace)
}

// emptyParams returns the smallest params for a binding, or nil if it needs none. namespace is that of the requests.
func (w *writer) emptyParams(binding *manifest.Object, namespace object) object {
	kind, ref := rules.SpecOf(w.tested).ParamKind, rules.SpecOf(binding).ParamRef
	resource := w.server.ResourceOf(object{"apiVersion": kind.APIVersion, "kind": kind.Kind})
	if ref == nil || resource == nil {
		return nil
	}
	metadata := object{"name": cmp.Or(ref.Name, "params")}
	if resource.IsNamespaced {
		metadata["namespace"] = cmp.Or(ref.Namespace, format.Object(namespace).Unstructured().GetName())
	}
	if labels := undertest.RequiredLabels(ref.Selector); len(labels) > 0 {
		metadata["labels"] = labels
	}
	empty := generate.MinimalObject(kind.APIVersion, kind.Kind, w.server.SchemaOf(resource.Empty()))
	return edit.With(empty, metadata, "metadata")
}
