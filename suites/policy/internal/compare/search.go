package compare

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/search"
)

// search looks for requests at the limits of the expressions and the constraints that differ. It keeps those
// that the sides answer differently, and those that one side denies, which may depend on selectors.
func (c *Comparison) search(ctx context.Context) {
	c.constraints = c.differingConstraints()
	seen, searched := sets.New[string](), sets.New[*constraint]()
	for _, pair := range [][2]*Side{{c.New, c.Old}, {c.Old, c.New}} {
		side, other := pair[0], pair[1]
		if side.policies == nil {
			continue
		}
		o := search.Options{
			Server: side.policies, Manifests: side.manifests, Namespace: c.namespaces[0], Samples: c.sent,
			Goal: search.Boundaries, Limit: c.Inputs,
			Send: func(ctx context.Context, step check.Step) *check.Result {
				before, after, ok := c.sendToBoth(ctx, step)
				if key := c.differenceKey(before, after); ok && key != "" && !seen.Has(key) {
					seen.Insert(key)
					c.found = append(c.found, search.InputOf(step, nil))
				}
				if side == c.Old {
					return before
				}
				return after
			},
		}
		for _, m := range side.tested {
			o.Selects, o.Constraints = c.selection(m, other), nil
			for _, k := range c.constraints {
				if k.Schemas != nil && m.IsCRD() && k.manifest.GetName() == m.GetName() && !searched.Has(k) {
					o.Constraints = append(o.Constraints, k.Constraint)
					searched.Insert(k)
				}
			}
			if !c.isInFocus(side, m) || o.Constraints == nil && !slices.ContainsFunc(rules.Expressions(m), o.Selects) {
				continue
			}
			c.Progress("searching requests for " + m.GetName())
			end := c.Sandbox.Begin(m.Position.String())
			found := search.Run(ctx, m, o)
			end()
			if m.IsPolicy() {
				c.found = append(c.found, found.Inputs...)
			}
		}
	}
	c.found = slices.DeleteFunc(c.found, func(in check.Input) bool {
		r := c.New.rules().ResourceOf(in.Sample.Object)
		return r == nil || !c.Focus.MatchString(r.Kind)
	})
}

// isInFocus reports whether a policy or a CRD is for a selected kind.
func (c *Comparison) isInFocus(side *Side, m *manifest.Object) bool {
	return slices.ContainsFunc(rules.Matched(side.policies, m), func(r *check.Resource) bool {
		return c.Focus.MatchString(r.Kind)
	})
}

// selection returns a function that reports whether an expression of a manifest can decide differently on
// the other side. In a policy, that can follow from any other difference, such as one of a variable.
func (c *Comparison) selection(m *manifest.Object, other *Side) func(rules.Expression) bool {
	shared := other.identities()
	differs := func(x rules.Expression) bool { return !shared.Has(identify(x)) }
	if m.IsCRD() {
		return differs
	}
	mayApply := func(k *constraint) bool { return Difference{policies: sets.New(m.GetName())}.mayFollowFrom(k) }
	isAffected := slices.ContainsFunc(rules.Expressions(m), differs) || slices.ContainsFunc(c.constraints, mayApply)
	return func(rules.Expression) bool { return isAffected }
}

// differenceKey returns what distinguishes the answers of the sides to a request, or "".
func (c *Comparison) differenceKey(before, after *check.Result) string {
	switch {
	case before.Allowed() != after.Allowed():
		side, rejected := c.New, after
		if after.Allowed() {
			side, rejected = c.Old, before
		}
		return side.explain(&Difference{}, rejected, nil)
	case !before.Allowed() || before.Object == nil || after.Object == nil || before.Verb == check.Delete:
		return ""
	}
	key := ""
	if len(before.Warnings) != len(after.Warnings) {
		key = fmt.Sprint(len(before.Warnings) > len(after.Warnings))
	}
	if side := c.auditor(before, after); side != nil {
		key += side.Name
	}
	from, to := check.AsWritten(before.Object), check.AsWritten(after.Object)
	for _, change := range edit.Diff(c.New.rules().SchemaOf(to), from, to) {
		key += " " + change.Path.Field().String()
	}
	if key == "" {
		return ""
	}
	return fmt.Sprint(to["kind"], key)
}
