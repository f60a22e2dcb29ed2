package search

import (
	"fmt"
	"slices"

	"github.com/google/cel-go/common/overloads"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
)

// Constraint is a field of a custom resource whose schema is to be tried at its limits.
type Constraint struct {
	Version string
	// Field may have rules.Any.
	Field edit.Path
	// Schemas are the forms that the schema of the field has.
	Schemas []*edit.Schema
}

// target returns a target that reads the field, and compares it with what the schemas name.
func (c Constraint) target() *target {
	r := &read{path: edit.Path{newObject}.Child(c.Field...), isUsed: true}
	t := &target{reads: []*read{r}, isConstraint: true}
	t.Field = c.Field
	for _, schema := range c.Schemas {
		r.values = appendNew(r.values, generate.Example(fieldName(r.path), schema))
		for _, raw := range schema.Enum {
			var value any
			if utiljson.Unmarshal(raw.Raw, &value) == nil {
				r.values = appendNew(r.values, value)
			}
		}
		if schema.Pattern != "" {
			r.values = appendNew(r.values, valuesFor(overloads.Matches, schema.Pattern)...)
		}
		for _, bound := range []*float64{schema.Minimum, schema.Maximum, schema.MultipleOf} {
			if bound != nil {
				r.values = appendNew(r.values, slices.Concat(valuesFor("", int64(*bound)), valuesFor("", *bound))...)
			}
		}
		for _, limit := range []*int64{
			schema.MinLength, schema.MaxLength, schema.MinItems, schema.MaxItems, schema.MinProperties,
			schema.MaxProperties,
		} {
			if limit != nil {
				r.sizes = appendNew(r.sizes, sizesFor([]any{*limit})...)
			}
		}
		for _, name := range schema.Required {
			t.reads = append(t.reads, &read{path: r.path.Child(name)})
		}
		if schema.Type == "array" { // its type says whether items may be equal
			t.reads = append(t.reads, &read{path: r.path.Child(rules.Any)})
		}
	}
	slices.SortStableFunc(r.values, func(a, b any) int { return len(fmt.Sprint(a)) - len(fmt.Sprint(b)) })
	return t
}
