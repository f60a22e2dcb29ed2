package compare

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
)

// This file lists what differs between the manifests of the sides. That is what a comparison has to check.

const kindConstraint reports.ItemKind = "constraint"

// List puts on a list the samples, the webhooks, and each expression and constraint that differs. It returns the
// expressions that are checked without a difference.
func (c *Comparison) List(list *reports.Checklist) (withoutEffect []reports.Item) {
	for _, s := range c.sent {
		item := s.Item()
		list.Add(item, reports.Gap{Reason: "the sides have not both answered a request for it"})
		item.Requests = c.answered[s]
		if item.Requests > 0 {
			list.Check(item)
		}
	}
	if c.Focus.String() != "" { // the user has left out requests
		return nil
	}
	for _, pair := range [][2]*Side{{c.Old, c.New}, {c.New, c.Old}} {
		withoutEffect = append(withoutEffect, c.listExpressions(list, pair[0], pair[1])...)
		driver.ListSkipped(list, pair[0].skipped...)
		pair[0].listWebhooks(list)
		pair[0].listUncalled(list, pair[1])
	}
	c.listConstraints(list)
	return withoutEffect
}

func kindItem(kind string) reports.Item { return reports.Item{Kind: "kind", Name: kind} }

// Tests returns a test for each kind that the rules match. A difference does not belong to one policy or sample.
func (c *Comparison) Tests() (tests []reports.Test) {
	answered := map[string]int{}
	for _, s := range c.sent {
		answered[fmt.Sprint(s.Object["kind"])] += c.answered[s]
	}
	for _, kind := range sets.List(sets.KeySet(answered)) {
		t := reports.Test{Rule: c.Rule.ID, Item: kindItem(kind)}
		if answered[kind] == 0 {
			t.State = reports.TestNotChecked
		}
		tests = append(tests, t)
	}
	return tests
}

func (s *Side) listWebhooks(list *reports.Checklist) {
	if s.webhook == nil {
		return
	}
	for _, h := range s.webhook.Manifests.Webhooks {
		item := check.WebhookItem(h)
		item.Name = s.Name + ": " + item.Name
		list.Add(item, reports.Gap{Reason: "no request reaches the webhook", Remedy: "Add a sample that it matches."})
		if s.webhook.Reached(h) {
			list.Check(item)
		}
	}
}

// listUncalled lists the webhook configurations in the directory of a side, unless the other one has the same.
func (s *Side) listUncalled(list *reports.Checklist, other *Side) {
	for _, m := range s.uncalled {
		isSame := func(o *manifest.Object) bool { return reflect.DeepEqual(m.Object, o.Object) }
		if !slices.ContainsFunc(other.uncalled, isSame) {
			list.Add(reports.Item{Kind: reports.KindWebhook, Name: s.Name + ": " + m.GetName(), Position: m.Position},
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
type identity struct {
	kind, owner, version, list, variable, text string
	hasOptionalOld                             bool
}

func identify(x rules.Expression) identity {
	list := indexes.ReplaceAllString(reports.ShortPath(x.Path), "")
	if x.IsMutation() { // their order matters
		list = x.Path
	}
	return identity{x.Kind, x.Name, x.Version, list, x.Variable, x.Text, x.HasOptionalOld}
}

// identities returns those of all expressions of a side.
func (s *Side) identities() sets.Set[identity] {
	all := sets.New[identity]()
	for _, m := range s.tested {
		for _, x := range rules.Expressions(m) {
			all.Insert(identify(x))
		}
	}
	return all
}

// listExpressions lists the expressions of a side that the other one does not have in the same place. It returns
// those without an effect.
func (c *Comparison) listExpressions(list *reports.Checklist, side, other *Side) (withoutEffect []reports.Item) {
	shared := other.identities()
	for i, p := range side.Coverage.Policies() {
		differing := map[string]rules.Expression{}
		for _, x := range rules.Expressions(side.tested[i]) {
			if !shared.Has(identify(x)) {
				differing[x.First] = x
			}
		}
		for _, e := range p.Expressions {
			x, differs := differing[e.Path]
			if !differs {
				continue
			}
			item := reports.Item{
				Kind: reports.KindExpression, Name: side.Name + ": " + p.Name + " " + reports.ShortPath(e.Path),
				Position: tree.Position{File: p.File, Line: e.Line},
			}
			isNear := slices.ContainsFunc(c.Differences, func(d Difference) bool { return d.isNear(x) })
			isCause := slices.ContainsFunc(c.Differences, func(d Difference) bool {
				return d.expression == check.Expression{Kind: x.Kind, Name: x.Name, Path: x.First} // on either side
			})
			gap := side.gapOf(x, e, other)
			list.Add(item, gap)
			if gap.Reason == "" || isCause || isNear && !x.IsValidation() {
				list.Check(item)
			}
			if gap.Reason == "" && !isNear {
				withoutEffect = append(withoutEffect, item)
			}
		}
	}
	return withoutEffect
}

// isNear reports whether a difference may follow from an expression, or from what the other side has instead.
func (d Difference) isNear(x rules.Expression) bool {
	if !x.IsRule() {
		return d.policies.Has(x.Name)
	}
	return d.resource == x.Name && (d.field == "" || d.isAt(x.Field))
}

// isAt reports whether a difference is in a field of an object, or in one that contains it or that it contains.
func (d Difference) isAt(path edit.Path) bool {
	field := strings.Join(slices.DeleteFunc(slices.Clone(path), func(name string) bool { return name == rules.Any }), ".")
	own := brackets.ReplaceAllString(d.field, "")
	return field == "" || own != "" && (strings.HasPrefix(own+".", field+".") || strings.HasPrefix(field+".", own+"."))
}

// brackets matches the indexes and the keys in a path.
var brackets = regexp.MustCompile(`\[[^]]*\]`)
