package compare

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/server"
)

// This file lists what differs between the manifests of the sides. That is what a comparison has to check.

// The kinds of the items that only a comparison has.
const (
	kindExpression reports.ItemKind = "expression"
	kindConstraint reports.ItemKind = "constraint"
)

// List puts on a list the samples, the webhooks, and each expression and constraint that differs.
func (c *Comparison) List(list *reports.Checklist) {
	for _, s := range c.sent {
		item := s.Item()
		list.Add(item, reports.Gap{Reason: "the sides have not both answered a request for it"})
		item.Requests = c.answered[s]
		if item.Requests > 0 {
			list.Check(item)
		}
	}
	if c.Focus.String() != "" { // the user has left out requests
		return
	}
	for _, pair := range [][2]*Side{{c.Old, c.New}, {c.New, c.Old}} {
		c.listExpressions(list, pair[0], pair[1])
		driver.ListSkipped(list, pair[0].skipped...)
		pair[0].listWebhooks(list)
		pair[0].listUncalled(list, pair[1])
	}
	c.listConstraints(list)
	if c.readsUser {
		list.Add(reports.Item{Kind: kindConstraint, Name: "request.userInfo"}, reports.Gap{
			Reason: "an expression reads the user, but only the users of the cases were tried",
			Remedy: "Add a case for each user that the expression names.",
		})
	}
}

func (s *Side) listWebhooks(list *reports.Checklist) {
	if s.env == nil || s.env.Policies != nil {
		return
	}
	for _, h := range s.env.Manifests.Webhooks {
		item := check.WebhookItem(h)
		item.Name = s.Name + ": " + item.Name
		list.Add(item, reports.Gap{Reason: "no request reaches the webhook", Remedy: "Add a sample that it matches."})
		if s.env.Reached(h) {
			list.Check(item)
		}
	}
}

// listUncalled lists the webhook configurations in the directory of a side, unless the other one has the same.
func (s *Side) listUncalled(list *reports.Checklist, other *Side) {
	for _, m := range s.uncalled {
		isSame := func(o *format.Manifest) bool { return reflect.DeepEqual(m.Object, o.Object) }
		if !slices.ContainsFunc(other.uncalled, isSame) {
			list.Add(reports.Item{Kind: reports.KindWebhook, Name: s.Name + ": " + m.Name(), Position: m.Position},
				reports.Gap{
					Reason: "its configuration differs between the sides, but it is not called",
					Remedy: "To compare a webhook, name its gatehouse.yaml as " + webhookPrefix + "FILE.",
				})
		}
	}
}

// indexes matches the positions of items in a path.
var indexes = regexp.MustCompile(`\[\d+\]`)

// identity is equal for the expressions that have the same meaning on both sides.
type identity struct{ kind, owner, list, variable, text string }

func (s *Side) identify(p reports.PolicyCoverage, e reports.ExpressionCoverage) identity {
	id := identity{
		kind: p.Kind, owner: p.Name, list: indexes.ReplaceAllString(reports.ShortPath(e.Path), ""), text: e.Expression,
	}
	owner := rules.Owner(s.tested, check.Expression{Kind: p.Kind, Name: p.Name})
	variables, _ := generate.Path{"spec", "variables"}.Get(generate.Object(owner.Object)).([]any)
	for i, variable := range variables {
		if e.Path == fmt.Sprintf("spec.variables[%d].expression", i) {
			id.variable = fmt.Sprint(generate.Path{"name"}.Get(variable))
		}
	}
	return id
}

// listExpressions lists the expressions of a side that the other one does not have in the same place.
func (c *Comparison) listExpressions(list *reports.Checklist, side, other *Side) {
	shared := sets.New[identity]()
	for _, p := range other.Coverage.Policies() {
		for _, e := range p.Expressions {
			shared.Insert(other.identify(p, e))
		}
	}
	for _, p := range side.Coverage.Policies() {
		for _, e := range p.Expressions {
			if shared.Has(side.identify(p, e)) {
				continue
			}
			item := reports.Item{
				Kind: kindExpression, Name: side.Name + ": " + p.Name + " " + reports.ShortPath(e.Path),
				Position: tree.Position{File: p.File, Line: e.Line},
			}
			list.Add(item, reports.Gap{
				Reason: "it differs between the sides, but was not both true and false, and has shown no difference",
				Remedy: "Add samples or cases for which it is true and false. Only --target fakeapi records that.",
			})
			isCause := func(d Difference) bool { return d.Position.File == p.File && d.Position.Line == e.Line }
			isCovered := e.True > 0 && e.False > 0 || !e.Boolean && e.Values > 0
			if isCovered || slices.ContainsFunc(c.Differences, isCause) {
				list.Check(item)
			}
		}
	}
}

// listConstraints lists the other fields in which the manifests of the sides differ.
func (c *Comparison) listConstraints(list *reports.Checklist) {
	before, after := byName(c.Old.manifests), byName(c.New.manifests)
	for _, name := range sets.List(sets.KeySet(before).Union(sets.KeySet(after))) {
		m := cmp.Or(after[name], before[name])
		paths := []generate.Path{nil}
		if before[name] != nil && after[name] != nil {
			paths = differingPaths(constraintsOf(before[name]), constraintsOf(after[name]))
		} else if server.IsShared(m) || rules.IsBinding(m) && !c.bothHave(m) {
			continue // its expressions are on the list
		}
		for _, path := range paths {
			item := reports.Item{
				Kind: kindConstraint, Name: strings.TrimSpace(name + " " + path.String()), Position: m.Position,
			}
			list.Add(item, reports.Gap{
				Reason: "it differs between the sides, but no request has shown a difference",
				Remedy: "Add a sample or a case that depends on it.",
			})
			if slices.ContainsFunc(c.Differences, func(d Difference) bool { return d.mayFollowFrom(m, path) }) {
				list.Check(item)
			}
		}
	}
}

// bothHave reports whether both sides have the policy of a binding.
func (c *Comparison) bothHave(binding *format.Manifest) bool {
	isBound := func(policy *format.Manifest) bool { return rules.Binds(binding, policy) }
	return slices.ContainsFunc(c.Old.tested, isBound) && slices.ContainsFunc(c.New.tested, isBound)
}

func byName(manifests []*format.Manifest) map[string]*format.Manifest {
	all := map[string]*format.Manifest{}
	for _, m := range manifests {
		all[m.Kind().Kind+" "+m.Name()] = m
	}
	return all
}

// constraintsOf returns the fields of a manifest that can decide about a request, except for expressions. For
// a definition, these are the scope, and the schemas and subresources by version.
func constraintsOf(m *format.Manifest) generate.Object {
	object := generate.Object(m.Object)
	if !m.IsDefinition() {
		for _, list := range []string{"variables", "matchConditions", "validations", "auditAnnotations", "mutations"} {
			object = generate.Without(object, "spec", list)
		}
		labels := generate.Path{"metadata", "labels"}.Get(object)
		object = generate.Without(generate.Without(object, "status"), "apiVersion")
		if m.IsAdmissionConfiguration() {
			labels = nil // nothing selects it
		}
		return generate.With(object, generate.Object{"labels": labels}, "metadata")
	}
	subresources := generate.Object{}
	schemas := generate.Object{"scope": generate.Path{"spec", "scope"}.Get(object), "subresources": subresources}
	versions, _ := generate.Path{"spec", "versions"}.Get(object).([]any)
	for _, version := range versions {
		if fields, _ := version.(generate.Object); fields["served"] == true {
			name := fmt.Sprint(fields["name"])
			schemas[name] = withoutRules(generate.Path{"schema", "openAPIV3Schema"}.Get(fields))
			subresources[name] = fields["subresources"]
		}
	}
	return schemas
}

// differingPaths returns the paths of the values that differ. It compares lists as a whole.
func differingPaths(a, b generate.Object) (paths []generate.Path) {
	for _, name := range sets.List(sets.KeySet(a).Union(sets.KeySet(b))) {
		inA, isObjectInA := a[name].(generate.Object)
		inB, isObjectInB := b[name].(generate.Object)
		switch {
		case isObjectInA && isObjectInB:
			for _, inner := range differingPaths(inA, inB) {
				paths = append(paths, append(generate.Path{name}, inner...))
			}
		case name == "description" && !isObjectInA && !isObjectInB: // a text, and not a property with this name
		case !reflect.DeepEqual(a[name], b[name]):
			paths = append(paths, generate.Path{name})
		}
	}
	return paths
}

// mayFollowFrom reports whether a constraint of a manifest can be the cause of a difference.
func (d Difference) mayFollowFrom(m *format.Manifest, constraint generate.Path) bool {
	switch {
	case m.IsPolicy():
		return d.policies.Has(m.Name())
	case rules.IsBinding(m):
		return d.policies.Has(rules.SpecOf(m).PolicyName)
	case !m.IsDefinition():
		return len(d.policies) > 0 // it is a param, or something else that policies read
	}
	var names []string // of the field that has the constraint
	for i := 1; i+1 < len(constraint); i++ {
		if constraint[i] == "properties" {
			i++
			names = append(names, constraint[i])
		}
	}
	field := strings.Join(names, ".")
	return d.kind == rules.DefinitionOf(m).Spec.Names.Kind && d.field != "" &&
		(strings.HasPrefix(d.field+".", field+".") || strings.HasPrefix(field+".", d.field+".") || field == "")
}
