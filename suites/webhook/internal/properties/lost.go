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
//
// A scope names the objects that are comparable, such as those of one kind.
type lostFields struct {
	kept map[scopedField]edit.Path
	lost sets.Set[scopedField]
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
		findings: map[string]lostField{},
	}
}

// keep records the fields of an object that has passed through the webhook.
func (l *lostFields) keep(scope string, result object) {
	for _, leaf := range edit.Leaves(result) {
		if !edit.IsZero(leaf.Get(result)) {
			l.kept[scopedField{scope, leaf.Field().String()}] = leaf.Field()
		}
	}
}

// add records that a finding is about a lost field, whose path its KeyPart must contain.
func (l *lostFields) add(lost lostField, f check.Finding) {
	if !l.isComplete {
		l.findings[fmt.Sprint(f.Webhook, f.KeyPart)] = lost
		l.lost.Insert(scopedField{lost.scope, lost.path().String()})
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

// complete marks the structs as divided that have a field which is never lost. That finds a union,
// of which no input has two members.
func (l *lostFields) complete() {
	l.isComplete = true
	for field, path := range l.kept {
		if along := fieldsAlong(field.scope, path); !l.lost.HasAny(along...) {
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
