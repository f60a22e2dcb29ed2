package compare

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/search"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/server"
)

// constraint is a field besides expressions in which the manifests of the sides differ.
type constraint struct {
	manifest *manifest.Object
	path     edit.Path // in the result of constraintsOf
	// Constraint has no schemas, unless the field is a part of the schema of a CRD.
	search.Constraint
}

// differingConstraints returns the constraints, sorted by their manifests and paths.
func (c *Comparison) differingConstraints() (all []*constraint) {
	before, after := byName(c.Old.manifests), byName(c.New.manifests)
	for _, name := range sets.List(sets.KeySet(before).Union(sets.KeySet(after))) {
		m := cmp.Or(after[name], before[name])
		if before[name] == nil || after[name] == nil {
			hasExpressions := server.IsShared(m) || rules.IsBinding(m) && !c.bothHave(m)
			if !hasExpressions {
				all = append(all, &constraint{manifest: m})
			}
			continue
		}
		sides := []edit.Object{constraintsOf(before[name]), constraintsOf(after[name])}
		for _, path := range differingPaths(sides[0], sides[1]) {
			k := &constraint{manifest: m, path: path}
			if m.IsCRD() && path[0] != "scope" && path[0] != "subresources" {
				k.readSchemas(sides)
			}
			all = append(all, k)
		}
	}
	return all
}

// readSchemas sets the field and the schemas of a constraint in the schema of a version.
func (k *constraint) readSchemas(sides []edit.Object) {
	k.Version = k.path[0]
	end := 1 // of the path of the field's schema
	for ; end < len(k.path); end++ {
		if name := k.path[end]; name == "properties" && end+1 < len(k.path) {
			end++
			k.Field = k.Field.Child(k.path[end])
		} else if (name == "items" || name == "additionalProperties") && end+1 < len(k.path) {
			k.Field = k.Field.Child(rules.Any)
		} else {
			break
		}
	}
	for _, side := range sides {
		fields, exists := k.path[:end].Get(side).(edit.Object)
		if exists {
			k.Schemas = append(k.Schemas, asSchema(fields))
		}
	}
}

func asSchema(fields edit.Object) *edit.Schema {
	schema := &edit.Schema{}
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(fields, schema) // the API server has accepted it
	return schema
}

// listConstraints lists the constraints that differ, and checks those that have shown a difference.
func (c *Comparison) listConstraints(list *reports.Checklist) {
	for _, k := range c.constraints {
		m := k.manifest
		name := strings.TrimSpace(m.GetKind() + " " + m.GetName() + " " + k.path.String())
		item := reports.Item{Kind: kindConstraint, Name: name, Position: m.Position}
		list.Add(item, reports.Gap{
			Reason: "it differs between the sides, but no request has shown a difference",
			Remedy: "Add a sample or a case that depends on it. If the change has no effect, accept the gap in a baseline.",
		})
		if slices.ContainsFunc(c.Differences, func(d Difference) bool { return d.mayFollowFrom(k) }) {
			list.Check(item)
		}
	}
}

// bothHave reports whether both sides have the policy of a binding.
func (c *Comparison) bothHave(binding *manifest.Object) bool {
	isBound := func(policy *manifest.Object) bool { return rules.Binds(binding, policy) }
	return slices.ContainsFunc(c.Old.tested, isBound) && slices.ContainsFunc(c.New.tested, isBound)
}

func byName(manifests []*manifest.Object) map[string]*manifest.Object {
	all := map[string]*manifest.Object{}
	for _, m := range manifests {
		all[m.GetKind()+" "+m.GetName()] = m
	}
	return all
}

// constraintsOf returns the fields of a manifest that can decide about a request, except for expressions. For
// a CRD, these are the scope, and the schemas and subresources by version.
func constraintsOf(m *manifest.Object) edit.Object {
	object := m.Object
	if !m.IsCRD() {
		for _, list := range []string{"variables", "matchConditions", "validations", "auditAnnotations", "mutations"} {
			object = edit.Without(object, "spec", list)
		}
		labels := edit.Path{"metadata", "labels"}.Get(object)
		object = edit.Without(edit.Without(object, "status"), "apiVersion")
		if m.IsAdmissionConfiguration() {
			labels = nil // nothing selects it
		}
		return edit.With(object, edit.Object{"labels": labels}, "metadata")
	}
	subresources := edit.Object{}
	schemas := edit.Object{"scope": edit.Path{"spec", "scope"}.Get(object), "subresources": subresources}
	versions, _ := edit.Path{"spec", "versions"}.Get(object).([]any)
	for _, version := range versions {
		if fields, _ := version.(edit.Object); fields["served"] == true {
			name := fmt.Sprint(fields["name"])
			schemas[name] = withoutRules(edit.Path{"schema", "openAPIV3Schema"}.Get(fields))
			subresources[name] = fields["subresources"]
		}
	}
	return schemas
}

// differingPaths returns the paths of the values that differ. It compares lists as a whole.
func differingPaths(a, b edit.Object) (paths []edit.Path) {
	for _, name := range sets.List(sets.KeySet(a).Union(sets.KeySet(b))) {
		inA, isObjectInA := a[name].(edit.Object)
		inB, isObjectInB := b[name].(edit.Object)
		switch {
		case isObjectInA && isObjectInB:
			for _, inner := range differingPaths(inA, inB) {
				paths = append(paths, append(edit.Path{name}, inner...))
			}
		case name == "description" && !isObjectInA && !isObjectInB: // a text, and not a property with this name
		case !reflect.DeepEqual(a[name], b[name]):
			paths = append(paths, edit.Path{name})
		}
	}
	return paths
}

// mayFollowFrom reports whether a constraint can be the cause of a difference.
func (d Difference) mayFollowFrom(k *constraint) bool {
	switch m := k.manifest; {
	case m.IsPolicy():
		return d.policies.Has(m.GetName())
	case rules.IsBinding(m):
		return d.policies.Has(rules.SpecOf(m).PolicyName)
	case !m.IsCRD():
		return len(d.policies) > 0 // it is a param, or something else that policies read
	}
	return d.resource == k.manifest.GetName() && d.field != "" && d.isAt(k.Field)
}
