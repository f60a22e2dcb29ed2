package properties

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func preservesChecks() []*check.Check {
	fields := newLostFields()
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.preserves", Level: reports.LevelFailure,
			Statement: "A mutating webhook keeps the fields and list items that users and other webhooks have set. " +
				"The finding is a note if Gatehouse has given the field a value that API servers reject.",
			Effect: "Objects lose what users or other webhooks added to them.",
			Fix: "Patch only your own fields: add single keys instead of replacing a map, and append to a list " +
				"with the path /- instead of replacing it. If the webhook removes the field on purpose, accept the " +
				"finding in a baseline.",
			Source: GoodPractices,
		},
		Expect: keepsValue,
		InGo:   "If the webhook encodes the whole object, it loses the fields that its types lack: update the types.",
		Scope:  check.Inputs, Generalize: fields.generalize,
		Run: func(p *check.Pass) check.Outcome { return preservesFields(p, fields) },
	}, {
		Rule: reports.Rule{
			ID: "contract.preserves.values", Level: reports.LevelNote,
			Statement: "A mutating webhook does not replace a value that the user has set. The finding is a " +
				"warning if it replaces a string with an empty one, if it replaces 0 or false in a custom " +
				"resource, or if it hides an environment variable with a second definition.",
			Effect: "The stored value differs from the value that the user wrote.",
			Fix:    "Set a default only if the field is absent. Ignore this if the webhook enforces the value.",
			Source: GoodPractices,
		},
		InGo:  "If 0 or false are valid values, the field must be a pointer.",
		Scope: check.Inputs, Run: ifPatched(preservesValues),
	}}
}

// ifPatched returns a check that calls run only if the input is allowed and a mutating webhook
// changed it.
func ifPatched(run func(p *check.Pass, created *check.Result) check.Outcome) check.Func {
	return func(p *check.Pass) check.Outcome {
		created := p.Created()
		if !created.IsChanged() {
			return withoutPatch(p)
		}
		if !created.Allowed() || created.Mutated == nil {
			return NotAllowed(p)
		}
		return run(p, created)
	}
}

// overwritten returns the changes that the webhooks make to what the user has written.
func overwritten(p *check.Pass, r *check.Result) []edit.Change {
	dropsStatus := p.ResourceOf(r.Body).Has("status")
	return slices.DeleteFunc(p.Diff(r.Sent, r.Mutated), func(change edit.Change) bool {
		return change.Old == nil || change.Path.Get(r.Body) == nil || (dropsStatus && change.Path[0] == "status") ||
			recordsUser(r, change.Path)
	})
}

// recordsUser reports whether a field is a part of the identity of the user who has made the request. Webhooks
// may record it, as API servers do for a CertificateSigningRequest.
func recordsUser(r *check.Result, path edit.Path) bool {
	for i, name := range path {
		isIdentity := slices.Contains([]string{"username", "uid", "groups", "extra"}, name)
		if isIdentity && path[:i].Child("username").Get(r.Mutated) == r.Patcher().Request.UserInfo.Username {
			return true
		}
	}
	return false
}

// scalarsIn returns the strings, numbers and booleans in a value, including those inside strings
// that contain JSON.
func scalarsIn(value any) (scalars []any) {
	switch value := value.(type) {
	case object:
		return scalarsIn(slices.Collect(maps.Values(value)))
	case []any:
		for _, item := range value {
			scalars = append(scalars, scalarsIn(item)...)
		}
		return scalars
	case string:
		var decoded any
		if strings.ContainsAny(value, "{[") && utiljson.Unmarshal([]byte(value), &decoded) == nil {
			scalars = scalarsIn(decoded)
		}
	}
	return append(scalars, value)
}

// patchEffect is what the patches for a request have written and removed.
type patchEffect struct {
	*check.Result
	schema *edit.Schema
	// changes is the difference between the sent object and the mutated one. written holds the
	// scalars that the changes set.
	changes []edit.Change
	written sets.Set[any]
	// removed holds the JSON pointers of the fields that a patch removed, even if they got a
	// default afterward.
	removed sets.Set[string]
	// emptied holds the JSON pointers of the fields that a patch set to "", even if they got a
	// default afterward.
	emptied sets.Set[string]
	// replaced holds the scalars that the patches overwrote or removed, in whichever API version
	// the webhooks got the object. Unlike changes, it excludes what a conversion lost.
	replaced sets.Set[any]
}

func effectOf(p *check.Pass, r *check.Result) patchEffect {
	e := patchEffect{
		Result: r, schema: p.SchemaOf(r.Body), changes: p.Diff(r.Sent, r.Mutated),
		written: sets.New[any](), removed: sets.New[string](), emptied: sets.New[string](), replaced: sets.New[any](),
	}
	for _, change := range e.changes {
		e.written.Insert(scalarsIn(change.New)...)
	}
	for _, c := range r.Calls {
		for _, change := range c.Changes() {
			e.replaced.Insert(scalarsIn(change.Old)...)
			if change.IsRemoval() {
				e.removed.Insert(change.Path.Pointer())
			}
			if change.New == "" {
				e.emptied.Insert(change.Path.Pointer())
			}
		}
	}
	return e
}

// isRemoved reports whether a patch has removed a value, even if the API server has then set its default.
func (e patchEffect) isRemoved(change edit.Change) bool {
	for length := range len(change.Path) {
		if e.removed.Has(change.Path[:length+1].Pointer()) {
			return true
		}
	}
	return change.IsRemoval()
}

// isEmptied reports whether a patch replaced a string with "", even if the field then got a
// default.
func (e patchEffect) isEmptied(change edit.Change) bool {
	text, _ := change.Old.(string)
	return strings.TrimSpace(text) != "" && (change.New == "" || e.emptied.Has(change.Path.Pointer()))
}

// isWrittenElsewhere reports whether the patch writes all values of a removed field to other places.
func (e patchEffect) isWrittenElsewhere(removed edit.Change) bool {
	return e.written.HasAll(scalarsIn(removed.Old)...)
}

// isRenamed reports whether the patch adds the value of a removed map entry under a new key of the
// same map. It is false for the fields of a struct.
func (e patchEffect) isRenamed(removed edit.Change) bool {
	parent := removed.Path[:len(removed.Path)-1]
	return edit.IsMap(edit.SchemaAt(e.schema, parent)) && slices.ContainsFunc(e.changes, func(c edit.Change) bool {
		return c.Old == nil && slices.Equal(c.Path[:len(c.Path)-1], parent) && reflect.DeepEqual(c.New, removed.Old)
	})
}

// isDistinctive reports whether a value is unusual enough that finding it in another field shows
// that it was moved there. Booleans and small numbers, even as strings, are often equal by
// coincidence.
func isDistinctive(scalar any) bool {
	const maxSmall = 1024
	text := fmt.Sprint(scalar)
	if number, err := strconv.ParseFloat(text, 64); err == nil {
		return math.Abs(number) > maxSmall
	}
	return !slices.Contains([]string{"", "true", "false"}, text)
}

// isExplicitZero reports whether a value is 0 or false, which programs often take for an absent one.
func isExplicitZero(value any) bool { return value == false || value == int64(0) }

// ofZero adjusts the level and the fix of a finding about a lost zero value in a custom resource or
// in metadata. The finding becomes a note, because only the controller's code shows whether an
// absent field means the same. It becomes a warning if 0 or false was replaced by another value.
func ofZero(f check.Diagnostic, change edit.Change) check.Diagnostic {
	f.Level, f.KeyPart = reports.LevelNote, f.KeyPart+" zero"
	f.Fix = "Nothing, if an absent field means the same. Otherwise, keep the value: in Go, make the field a pointer."
	if !change.IsRemoval() && isExplicitZero(change.Old) {
		f.Level = reports.LevelWarning
		f.Effect = "Users cannot set the field to 0 or false."
		f.Fix = "If this value is meant to select the default, accept the finding in a baseline. Otherwise, set " +
			"the default only if the field is absent. In Go, that needs a pointer."
	}
	return f
}

func preservesFields(p *check.Pass, fields *lostFields) check.Outcome {
	if created := p.Created(); created.Allowed() && reachesMutating(created) {
		fields.keep(p.ResourceOf(created.Body).Kind, created.Body, created.Mutated)
	}
	evaluate := ifPatched(func(p *check.Pass, r *check.Result) check.Outcome { return removals(p, fields, r) })
	return evaluate(p)
}

// removals returns a finding for each field of the user that the patches for r remove.
func removals(p *check.Pass, fields *lostFields, r *check.Result) check.Outcome {
	effect := effectOf(p, r)
	isConverted := r.IsConvertedForPatch() && p.ResourceOf(r.Body).HasConversionWebhook()
	return check.Join(check.Passed(r), check.Each(overwritten(p, r), func(change edit.Change) check.Outcome {
		if !effect.isRemoved(change) || len(scalarsIn(change.Old)) == 0 {
			return check.Join()
		}
		if isConverted && !effect.replaced.HasAll(scalarsIn(change.Old)...) {
			return check.NotApplicable("a conversion has lost the value, which contract.round-trip reports")
		}
		if isDroppedAnyway(p, r, change.Path) {
			return check.NotApplicable("the API server drops the field, because its feature is turned off")
		}
		f := removalFinding(p, effect, change)
		if cmp.Or(f.Level, reports.LevelFailure) == reports.LevelFailure && isMadeInvalidAt(p, change.Path) {
			f.Level, f.KeyPart = reports.LevelNote, f.KeyPart+" invalid"
			f.Fix = "Nothing, if the webhook corrects an invalid value on purpose."
		}
		if f.Level != "" {
			return check.Failed(f)
		}
		return check.Each(change.Path.Leaves(change.Old), func(leaf edit.Path) check.Outcome {
			lost := lostField{p.ResourceOf(r.Body).Kind, change.Path, leaf}
			f.KeyPart, f.Webhook = lost.scope+" "+lost.path().String(), cmp.Or(f.Webhook, r.Patcher().Webhook)
			fields.add(lost, f)
			return check.Failed(f)
		})
	}))
}

// isMadeInvalidAt reports whether the input's edits of a field are enough to make the API server
// reject the otherwise valid sample. A webhook may drop such a value, because no user would set it
// on purpose. For a resource limit, the edits of the matching request count too, and vice versa.
func isMadeInvalidAt(p *check.Pass, field edit.Path) bool {
	counterpart := slices.Clone(field)
	for i, name := range counterpart {
		counterpart[i] = cmp.Or(map[string]string{"limits": "requests", "requests": "limits"}[name], name)
	}
	edits := slices.DeleteFunc(slices.Clone(p.Edits), func(e edit.Edit) bool {
		removesCounterpart := e.Op == edit.Remove && counterpart.HasPrefix(e.Path)
		return !e.Path.HasPrefix(field) && !e.Path.HasPrefix(counterpart) && !removesCounterpart
	})
	create := func(o object) *check.Result {
		return p.Control(p.Sample.Complete(check.Creation(o)), check.AllWebhooks)
	}
	return len(edits) > 0 && create(p.Sample.Object).Allowed() && create(edits.Apply(p.Sample.Object)).Rejected()
}

// isDroppedAnyway reports whether a built-in object also loses a field without the webhooks.
func isDroppedAnyway(p *check.Pass, r *check.Result, field edit.Path) bool {
	if p.ResourceOf(r.Body).CRD != nil {
		return false
	}
	sent, stored := r.Sent, p.Control(r.Step, check.AllWebhooks).Object
	if stored == nil { // the other edits may be valid only after the patch
		isOther := func(e edit.Edit) bool { return !e.Path.HasPrefix(field) && !field.HasPrefix(e.Path) }
		sent = slices.DeleteFunc(slices.Clone(p.Edits), isOther).Apply(p.Sample.Object)
		stored = p.Control(check.Creation(sent), check.AllWebhooks).Object
	}
	return stored != nil && field.Get(sent) != nil && field.Get(stored) == nil
}

// replacesAll reports whether an operation overwrites a map or a list that has entries. o may be nil.
func replacesAll(o *check.Operation) bool {
	if o == nil {
		return false
	}
	_, isText := o.Value.(string) // a patch that is a diff renames list items, which looks like a removal
	return o.Replaces() && !isText
}

// addSingleEntries returns the fix for an operation for which replacesAll is true.
func addSingleEntries(o *check.Operation) string {
	return "The operation replaces all of " + o.Pointer + ". If that exists, add single entries to it: a key to a " +
		"map, and /- to a list."
}

func removalFinding(p *check.Pass, e patchEffect, change edit.Change) check.Diagnostic {
	f := fieldFinding(e.Result, change, fmt.Sprintf("the patch removes %s, which the user has set", change.Path))
	f = f.Blame(change)
	if !change.IsRemoval() {
		f.Message += ", so that "
		f = f.Quoting(change)
	}
	isCustom, isElsewhere := p.ResourceOf(e.Body).CRD != nil, e.isWrittenElsewhere(change)
	switch {
	case edit.IsZero(change.Old) && (isCustom || (change.Path[0] == "metadata" && p.IsEdited())):
		return ofZero(f, change)
	case isElsewhere && slices.ContainsFunc(scalarsIn(change.Old), isDistinctive):
		f.Level = reports.LevelNote
	case isElsewhere && e.isRenamed(change):
		f.Level, f.Operation, f.CausePart = reports.LevelWarning, nil, "renamed" // one warning for all keys
	case isElsewhere && isCustom:
		f.Level = reports.LevelWarning
	default:
		if replacesAll(f.Operation) {
			f.Fix = addSingleEntries(f.Operation) + " If it drops entries on purpose, accept the finding in a baseline."
		}
		return f
	}
	f.KeyPart += " moved"
	f.Message += ", but writes the same value to another field"
	f.Fix = "Nothing, if the webhook moves the field on purpose."
	return f
}

func fieldFinding(r *check.Result, change edit.Change, message string) check.Diagnostic {
	field := change.Path.Field().String()
	return check.Diagnostic{Result: r, KeyPart: fmt.Sprint(r.Body["kind"], " ", field), Field: field, Message: message}
}

func preservesValues(p *check.Pass, r *check.Result) check.Outcome {
	effect := effectOf(p, r)
	invalidAsWritten := sync.OnceValue(func() []edit.Path { return p.Control(r.Step, check.AllWebhooks).InvalidFields() })
	replaced := check.Each(overwritten(p, r), func(change edit.Change) check.Outcome {
		if effect.isRemoved(change) {
			return check.Join()
		}
		f := fieldFinding(r, change, "the patch replaces a value that the user set: ").Quoting(change)
		f.Webhook = r.Changer(change.Path)
		isChanged := func(field edit.Path) bool { return slices.Equal(field, change.Path) }
		isCustomZero := isExplicitZero(change.Old) && p.ResourceOf(r.Body).CRD != nil
		if isCustomZero && !slices.ContainsFunc(invalidAsWritten(), isChanged) {
			f = ofZero(f, change)
		}
		if effect.isEmptied(change) {
			f.Level, f.KeyPart = reports.LevelWarning, f.KeyPart+" emptied"
			f.Effect = "The value that the user wrote is lost."
			f.Fix = "Do not set the field to an empty string. If users must not set it, deny the request."
		}
		return check.Failed(f)
	})
	return check.Join(check.Passed(r), replaced, hiddenVariables(r))
}
