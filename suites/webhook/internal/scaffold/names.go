package scaffold

import (
	"cmp"
	"fmt"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// name returns words that say what a case shows, such as "replicas above 100 denied".
func (r *request) name() string {
	outcome := r.outcome()
	switch {
	case r.has(permits):
		return "update of " + reports.Count(len(r.traits), "field") + " allowed"
	case r.other.Version != "":
		return sampleName(r.Sample) + " in " + path.Base(r.other.Version)
	case r.other.ID != "":
		return r.other.ID + " " + outcome
	case r.verb == check.Delete:
		return "delete " + r.distinction() + " " + outcome
	case r.has(denies) && r.boundary.with.verb == check.Patch && r.boundary.direction == 0:
		return "update of " + listed(r.editedFields()) + " denied"
	case r.verb == check.Patch:
		return "update " + r.cause() + " " + outcome
	case r.getsDefaults():
		return listed(r.fieldsOf(changes)) + " defaulted"
	case !r.IsEdited():
		return sampleName(r.Sample) + " " + outcome
	}
	return r.cause() + " " + outcome
}

func sampleName(s *check.Sample) string {
	if !isWritten(s) {
		return "generated"
	}
	written := format.Object(cmp.Or(s.Workload, s).Object).Unstructured()
	return cmp.Or(written.GetName(), written.GetGenerateName())
}

// outcome says what the webhook does with the request.
func (r *request) outcome() string {
	isEdited := func(field edit.Path) bool { return r.Edits.Touch(field...) }
	switch {
	case r.has(denies):
		return "denied"
	case r.has(changes):
		return "changes " + listed(r.fieldsOf(changes))
	case slices.ContainsFunc(r.fieldsOf(keeps), isEdited):
		return "kept"
	case r.has(keeps):
		return "leaves " + listed(r.fieldsOf(keeps))
	case r.has(skips), len(r.shown) == 0 && !r.isNeighbor:
		return "skipped"
	case r.has(warns):
		return "warned"
	}
	return "allowed"
}

// cause says how the object of the request differs from its sample, or from that of its neighbor.
func (r *request) cause() string {
	b := r.boundary
	if b.direction == 0 {
		return r.distinction()
	}
	side, limit := " above ", describe(b.without.Object(), b.field)
	if r.isNeighbor {
		side = " "
	} else if b.direction < 0 {
		side = " below "
	}
	if text, isText := b.field.Get(b.without.Object()).(string); isText && edit.HasLength(text) {
		limit = fmt.Sprint(len(text), " characters")
	}
	return lastName(b.field) + side + limit
}

// getsDefaults reports whether the request is only about fields that its object lacks, and a patch sets.
func (r *request) getsDefaults() bool {
	fields := r.fieldsOf(changes)
	isOtherEdit := func(e edit.Edit) bool {
		return !edit.IsZero(e.Value) || !slices.ContainsFunc(fields, overlaps(e.Path))
	}
	isNoDefault := func(field edit.Path) bool {
		isNewItem := edit.IsIndex(field[len(field)-1])
		return isNewItem || !edit.IsZero(field.Get(r.result.Sent)) || field.Get(r.result.Mutated) == nil
	}
	return fields != nil && !slices.ContainsFunc(r.Edits, isOtherEdit) && !slices.ContainsFunc(fields, isNoDefault)
}

func (r *request) editedFields() (fields []edit.Path) {
	for _, e := range r.Edits {
		fields = append(fields, e.Path)
	}
	return fields
}

// fieldsOf returns the fields of the traits of a class.
func (r *request) fieldsOf(c class) (fields []edit.Path) {
	for _, t := range r.traits {
		if t.class == c {
			fields = append(fields, t.field)
		}
	}
	return fields
}

// listed names the first of some fields, and counts the others.
func listed(fields []edit.Path) string {
	names := sets.New[string]()
	for _, field := range fields {
		names.Insert(lastName(field))
	}
	if len(names) > 2 {
		return fmt.Sprint(sets.List(names)[0], " and ", len(names)-1, " more")
	}
	return strings.Join(sets.List(names), " and ")
}

func lastName(path edit.Path) string {
	field := path.Field()
	return field[len(field)-1]
}

var (
	// keyPrefix matches the prefix of a label or an annotation.
	keyPrefix = regexp.MustCompile(`\S+\.\w+/`)
	// capital matches the places between the words of a name such as customPDBConfig.
	capital = regexp.MustCompile(`([a-z])([A-Z])|([A-Z])([A-Z][a-z]{2})`)
)

// inWords separates the words in the fields and the values of a name.
func inWords(name string) string {
	return capital.ReplaceAllString(keyPrefix.ReplaceAllString(name, ""), "$1$3 $2$4")
}

// distinction describes up to two fields in which the object differs from its sample, such as
// "replicas 11" or "without image". The last is the one in which the two sides of its boundary differ.
func (r *request) distinction() string {
	var parts []string
	var edits, deciding edit.Edits
	of := r.Object()
	with, without := r.boundary.with.Object(), r.boundary.without.Object()
	for _, e := range edit.Between(r.Sample.Object, of) {
		if !reflect.DeepEqual(e.Path.Get(with), e.Path.Get(without)) {
			deciding = append(deciding, e)
		} else {
			edits = append(edits, e)
		}
	}
	edits = append(edits, deciding...)
	for _, e := range edits[max(len(edits)-2, 0):] {
		field := e.Path
		if leaves := edit.Leaves(e.Value); len(leaves) == 1 {
			field = field.Child(leaves[0]...)
		}
		_, isStruct := field.Get(of).(object)
		switch {
		case e.Op == edit.Remove:
			parts = append(parts, "without "+lastName(field))
		case isStruct && !edit.IsZero(e.Value):
			parts = append(parts, "with "+lastName(field))
		default:
			parts = append(parts, lastName(field)+" "+describe(of, field))
		}
	}
	return strings.Join(parts, " ")
}

// describe returns the value of a field, or its length.
func describe(o object, field edit.Path) string {
	const maxLength = 24
	if value := field.Get(o); value != "" && !reflect.DeepEqual(value, field.Get(secrets.OmitIn(o, nil))) {
		return "changed"
	}
	switch value := field.Get(o).(type) {
	case object:
		return "empty"
	case []any:
		return reports.Count(len(value), "item")
	case string:
		if len(value) > maxLength {
			return fmt.Sprint(len(value), " characters")
		}
		return cmp.Or(minus.ReplaceAllString(value, "minus $1"), "empty")
	default:
		return minus.ReplaceAllString(fmt.Sprint(value), "minus $1")
	}
}

var minus = regexp.MustCompile(`^-(\d)`)
