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

// This file extracts the samples from the cases of tables.

// CaseName is the value of ${case} in samples.
const CaseName = "sample"

// caseGroup holds the samples from cases that have the same namespace settings and the same setup
// objects.
type caseGroup struct {
	// Namespace is the Namespace that the samples use in place of each case's own namespace.
	Namespace check.Object
	// Objects are all objects that exist besides the manifests of the webhook.
	Objects []check.Object
	Samples []*check.Sample
	// Labeled are the namespaces that the cases name explicitly, and that must get the labels and
	// annotations of Namespace.
	Labeled []string
	// Moved are the explicitly named namespaces that cannot get these labels, because other samples
	// need different ones. Their objects are moved to Namespace.
	Moved []string
}

// groupsOf groups the cases of all tables by namespace settings and setup. It omits cases that
// create policies or CRDs themselves. reserved names the namespaces whose labels must not change.
func groupsOf(all []*tables.Table, reserved []string) []*caseGroup {
	named := settingsByName(all, reserved)
	var groups []*caseGroup
	byContent := map[string]*caseGroup{}
	for _, table := range all {
		for _, c := range table.Cases {
			s := groupOf(table, c, named, check.Namespace)
			if s == nil {
				continue
			}
			key, _ := json.Marshal([]any{s.Namespace, s.Objects, s.Labeled, s.Moved}) // no error for decoded JSON
			group := byContent[string(key)]
			if group == nil { // each group has its own namespace, because the labels differ
				group = groupOf(table, c, named, fmt.Sprintf("%s-%d", check.Namespace, len(groups)+1))
				groups, byContent[string(key)] = append(groups, group), group
				continue
			}
			for _, sample := range groupOf(table, c, named, group.namespace()).Samples {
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

// settingsByName chooses the labels and annotations for each namespace that cases name explicitly.
// They stay the same during all checks. A namespace gets none if it is reserved, or if any case
// uses it without labels and annotations. Otherwise it gets those of the first case that names it.
func settingsByName(all []*tables.Table, reserved []string) map[string]format.Namespace {
	named := map[string]format.Namespace{}
	for _, name := range reserved {
		named[name] = format.Namespace{}
	}
	vars := format.Vars{Case: CaseName, Namespace: check.Namespace}
	for _, table := range all {
		for _, c := range table.Cases {
			settings, _ := c.ResolveNamespace(vars) // the case reports an error
			for _, name := range c.OtherNamespaces(vars) {
				if _, isKnown := named[name]; !isKnown || isEmpty(settings) {
					named[name] = settings
				}
			}
		}
	}
	return named
}

func isEmpty(settings format.Namespace) bool {
	return len(settings.Labels)+len(settings.Annotations) == 0
}

func (s *caseGroup) namespace() string { return format.Object(s.Namespace).Unstructured().GetName() }

// groupOf returns a group with the samples of one case. It returns nil if the case is invalid, or
// creates CRDs or admission configurations.
func groupOf(
	table *tables.Table, c *format.LoadedCase, named map[string]format.Namespace, namespace string,
) *caseGroup {
	vars := format.Vars{Case: CaseName, Namespace: namespace}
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
	s := &caseGroup{Namespace: own.Object, Objects: tables.Objects(table.Manifests)}
	shared, changed := setup[:min(table.SharedSetup, len(setup))], []format.Object{}
	for i := range c.Steps {
		step, err := c.ResolveStep(i, vars)
		if err != nil { // it refers to the response of another step
			continue
		}
		for _, object := range []format.Object{step.Create, step.Update} {
			if object != nil && step.Subresource == "" {
				s.add(c, object, step, shared)
			}
		}
		for _, object := range setup {
			if slices.ContainsFunc([]format.Object{step.Update, step.Patch, step.Delete}, isSameAs(object)) {
				changed = append(changed, object)
				s.add(c, object, step, shared)
			}
			if isSameAs(object)(step.Patch) && step.Merge != nil && step.Subresource == "" && !step.Expect.Fails() {
				s.add(c, edit.Merged(object, step.Merge), step, shared)
			}
		}
	}
	for _, object := range setup {
		if !slices.ContainsFunc(changed, isSameAs(object)) {
			s.Objects = append(s.Objects, object)
		}
	}
	for _, name := range c.OtherNamespaces(vars) {
		switch {
		case isEmpty(settings):
		case reflect.DeepEqual(settings, named[name]):
			s.Labeled = append(s.Labeled, name)
		default:
			s.moveFrom(name)
		}
	}
	return s
}

// moveFrom moves the group's objects and samples from a namespace to s.Namespace.
func (s *caseGroup) moveFrom(namespace string) {
	s.Moved = append(s.Moved, namespace)
	moved := func(object check.Object) check.Object {
		if format.Object(object).Unstructured().GetNamespace() != namespace {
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

// add adds the object of a step as a sample. If the table's shared setup contains an object with
// the same name, the sample gets the suffix "-copy", so that creating it does not conflict.
func (s *caseGroup) add(c *format.LoadedCase, object format.Object, step format.Step, shared []format.Object) {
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
	if sample.Source == check.Denied || (step.Create != nil && !step.Expect.Fails()) {
		sample.Case = c.ID
	}
	s.Samples = append(s.Samples, sample)
}

func isSameAs(a format.Object) func(format.Object) bool {
	return func(b format.Object) bool {
		x, y := a.Unstructured(), b.Unstructured()
		return b != nil && x.GetKind() == y.GetKind() && x.GetName() == y.GetName()
	}
}
