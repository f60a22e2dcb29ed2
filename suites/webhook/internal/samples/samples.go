// Package samples finds the objects in the cases of tables, from which checks start.
package samples

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Group has the objects that cases send in the same surroundings.
type Group struct {
	// Namespace stands for the namespaces of the cases.
	Namespace check.Object
	// Objects are all objects that exist besides the manifests of the webhook.
	Objects []check.Object
	Samples []*check.Sample
}

// Groups returns the groups of the cases. It omits cases that create policies or CRDs themselves.
func Groups(all []*tables.Table) []*Group {
	var groups []*Group
	byContent := map[string]*Group{}
	for _, table := range all {
		for _, c := range table.Cases {
			s := groupOf(table, c, check.Namespace)
			if s == nil {
				continue
			}
			key, _ := json.Marshal([]any{s.Namespace, s.Objects}) // no error for decoded JSON
			group := byContent[string(key)]
			if group == nil { // each group has its own namespace, because the labels differ
				group = groupOf(table, c, fmt.Sprintf("%s-%d", check.Namespace, len(groups)+1))
				groups, byContent[string(key)] = append(groups, group), group
				continue
			}
			for _, sample := range groupOf(table, c, group.namespace()).Samples {
				if !slices.ContainsFunc(group.Samples, func(other *check.Sample) bool {
					return reflect.DeepEqual(sample.Object, other.Object) && reflect.DeepEqual(sample.User, other.User)
				}) {
					group.Samples = append(group.Samples, sample)
				}
			}
		}
	}
	return groups
}

func (s *Group) namespace() string { return format.Object(s.Namespace).Unstructured().GetName() }

// groupOf returns the group of one case, or nil.
func groupOf(table *tables.Table, c *format.LoadedCase, namespace string) *Group {
	vars := format.Vars{Case: "sample", Namespace: namespace}
	settings, err := c.ResolveNamespace(vars)
	setup, setupErr := c.ResolveSetup(vars)
	if err != nil || setupErr != nil || slices.ContainsFunc(c.Created, func(o format.Object) bool {
		m := &manifest.Object{Unstructured: format.Object(o).Unstructured()}
		return m.IsCRD() || m.IsAdmissionConfiguration()
	}) {
		return nil
	}
	own := format.Object{"apiVersion": "v1", "kind": "Namespace"}.Unstructured()
	own.SetName(namespace)
	own.SetLabels(settings.Labels)
	own.SetAnnotations(settings.Annotations)
	s := &Group{Namespace: own.Object, Objects: tables.Objects(table.Manifests)}
	shared, changed := setup[:min(table.SharedSetup, len(setup))], []format.Object{}
	for i := range c.Steps {
		step, err := c.ResolveStep(i, vars)
		if err != nil { // it refers to the answer of another step
			continue
		}
		for _, object := range []format.Object{step.Create, step.Update} {
			if object != nil && step.Subresource == "" {
				s.add(object, step, shared)
			}
		}
		for _, object := range setup {
			if slices.ContainsFunc([]format.Object{step.Update, step.Patch, step.Delete}, isSameAs(object)) {
				changed = append(changed, object)
				s.add(object, step, shared)
			}
		}
	}
	for _, object := range setup {
		if !slices.ContainsFunc(changed, isSameAs(object)) {
			s.Objects = append(s.Objects, object)
		}
	}
	if len(settings.Labels)+len(settings.Annotations) > 0 {
		s.moveFrom(c.OtherNamespaces(vars))
	}
	return s
}

// moveFrom moves the objects in some namespaces to that of the group, which alone has the labels of its cases.
func (s *Group) moveFrom(namespaces []string) {
	moved := func(object check.Object) check.Object {
		if !slices.Contains(namespaces, format.Object(object).Unstructured().GetNamespace()) {
			return object
		}
		return edit.With(object, s.namespace(), "metadata", "namespace")
	}
	for i, object := range s.Objects {
		s.Objects[i] = moved(object)
	}
	for _, sample := range s.Samples {
		sample.Object = moved(sample.Object)
	}
}

// add adds an object of a step. It gets another name if the setup of the table has it, so that a case can create it.
func (s *Group) add(object format.Object, step format.Step, shared []format.Object) {
	u := object.Unstructured().DeepCopy()
	u.SetResourceVersion("")
	if step.Namespace != nil {
		u.SetNamespace(*step.Namespace)
	}
	if slices.ContainsFunc(shared, isSameAs(object)) {
		u.SetName(u.GetName() + "-copy")
	}
	sample := &check.Sample{Object: u.Object, Source: check.Similar, User: step.User.Info(), IsFromCase: true}
	if step.Create != nil && step.Expect.Denied != nil {
		sample.Source = check.Denied
	}
	s.Samples = append(s.Samples, sample)
}

func isSameAs(a format.Object) func(format.Object) bool {
	return func(b format.Object) bool {
		x, y := a.Unstructured(), b.Unstructured()
		return b != nil && x.GetKind() == y.GetKind() && x.GetName() == y.GetName()
	}
}
