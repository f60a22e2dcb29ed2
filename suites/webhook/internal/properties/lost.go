package properties

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// lostFields finds the keys for the fields that a webhook loses. One input cannot show whether it
// loses a whole struct, or only some fields and then omits the empty struct. So a check reports
// each field, and the key names the outermost struct around it that is only ever lost as a whole.
// Labels and annotations count as one field if the webhook loses all that the user has set.
//
// A scope names the objects that are comparable, such as those of one kind.
type lostFields struct {
	kept map[scopedField]edit.Path
	lost sets.Set[scopedField]
	// added has the values that the webhook gives to labels and annotations. If users have the same
	// ones, it only seems to keep them. spared has the values that it kept while it lost others.
	added, spared map[scopedField]sets.Set[string]
	// divided has the structs of which the webhook keeps a part.
	divided sets.Set[scopedField]
	// findings has the field of each finding, by its webhook and its KeyPart.
	findings map[string]lostField
	// isComplete means that generalize was called. Later requests, as for shrinking, change no key.
	isComplete bool
}

type scopedField struct{ scope, field string }

// lostField is a leaf that an input has lost, together with everything else in whole.
type lostField struct {
	scope       string
	whole, leaf edit.Path
}

func newLostFields() *lostFields {
	return &lostFields{
		kept: map[scopedField]edit.Path{}, lost: sets.New[scopedField](), divided: sets.New[scopedField](),
		added: map[scopedField]sets.Set[string]{}, spared: map[scopedField]sets.Set[string]{},
		findings: map[string]lostField{},
	}
}

// keep records the fields of the webhook's result for the object sent.
func (l *lostFields) keep(scope string, sent, result object) {
	for _, leaf := range edit.Leaves(result) {
		field := scopedField{scope, leaf.Field().String()}
		if !edit.IsZero(leaf.Get(result)) {
			l.kept[field] = leaf.Field()
		}
		switch value, _ := leaf.Get(result).(string); {
		case !leaf.IsLabelOrAnnotation():
		case leaf.Get(sent) != value:
			l.added[field] = l.added[field].Union(sets.New(value))
		case losesEntry(leaf[:2], sent, result):
			l.spared[field] = l.spared[field].Union(sets.New(value))
		}
	}
}

// losesEntry reports whether result lacks a key that the map at a path has in sent.
func losesEntry(path edit.Path, sent, result object) bool {
	before, _ := path.Get(sent).(object)
	after, _ := path.Get(result).(object)
	return !sets.KeySet(after).IsSuperset(sets.KeySet(before))
}

// add records that a finding is about a lost field, whose path its KeyPart must contain.
func (l *lostFields) add(lost lostField, f check.Diagnostic) {
	if l.isComplete {
		return
	}
	l.findings[fmt.Sprint(f.Webhook, f.KeyPart)] = lost
	l.lost.Insert(scopedField{lost.scope, lost.path().String()})
	if !lost.whole.IsLabelOrAnnotation() { // only the webhook's own labels may be left
		l.divided.Insert(fieldsAlong(lost.scope, lost.whole[:len(lost.whole)-1].Field())...)
	}
}

// generalize implements check.Check.Generalize.
func (l *lostFields) generalize(f check.Finding) (keyPart, field string) {
	if !l.isComplete {
		l.complete()
	}
	if lost, isKnown := l.findings[fmt.Sprint(f.Webhook, f.KeyPart)]; isKnown {
		for _, outer := range fieldsAlong(lost.scope, lost.path()) {
			if !l.divided.Has(outer) {
				return strings.Replace(f.KeyPart, " "+lost.path().String(), " "+outer.field, 1), outer.field
			}
		}
	}
	return f.KeyPart, f.Field
}

// complete marks the structs as divided that have a field which is spared or never lost. That also
// finds a union, of which no input has two members.
func (l *lostFields) complete() {
	l.isComplete = true
	for field, path := range l.kept {
		along := fieldsAlong(field.scope, path)
		isSpared := !l.added[field].IsSuperset(l.spared[field])
		isNeverLost := l.added[field] == nil && !l.lost.HasAny(along...)
		if isSpared || isNeverLost {
			l.divided.Insert(along...)
		}
	}
}

// fieldsAlong returns a field and all fields around it, the outermost first.
func fieldsAlong(scope string, path edit.Path) (fields []scopedField) {
	for i := range path {
		fields = append(fields, scopedField{scope, path[:i+1].String()})
	}
	return fields
}

// path returns the field to report. A lost list or list item is not divided.
func (l lostField) path() edit.Path {
	if edit.IsIndex(l.whole[len(l.whole)-1]) {
		return l.whole.Field()
	}
	return l.whole.Field().Child(l.leaf[len(l.whole):].OutsideLists()...)
}
