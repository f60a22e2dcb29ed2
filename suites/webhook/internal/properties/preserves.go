package properties

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func preservesChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.preserves", Level: reports.LevelFailure,
			Statement: "A mutating webhook keeps the fields and list items that users and other webhooks have set.",
			Effect:    "Objects lose what users or other webhooks added to them.",
			Change: "Patch only your own fields: add single keys instead of replacing a map, and append to a list " +
				"with the path /- instead of replacing it.",
			Source: GoodPractices,
		},
		InGo:  "If the webhook encodes the whole object, it loses the fields that its types do not have: update them.",
		Scope: check.Inputs, Run: ifPatched(preservesFields),
	}, {
		Rule: reports.Rule{
			ID: "contract.preserves.values", Level: reports.LevelNote,
			Statement: "A mutating webhook does not replace a value that the user has set.",
			Effect:    "Objects get another value than the user has written.",
			Change:    "Set a default only if the field is absent. Ignore this note if the webhook enforces the value.",
			Source:    GoodPractices,
		},
		InGo:  "If 0 or false are valid values, make the field a pointer.",
		Scope: check.Inputs, Run: ifPatched(preservesValues),
	}}
}

// ifPatched returns a check for the inputs that admission has changed and that are allowed.
func ifPatched(run func(p *check.Pass, created *check.Result) check.Outcome) check.Func {
	return func(p *check.Pass) check.Outcome {
		created := p.Created()
		if !created.IsChanged() {
			return notChanged()
		}
		if !created.Allowed() || created.Mutated == nil {
			return notAllowed(p)
		}
		return run(p, created)
	}
}

// overwritten returns the changes that the webhooks make to what the user has written.
func overwritten(p *check.Pass, r *check.Result) []edit.Change {
	return slices.DeleteFunc(p.Diff(r.Sent, r.Mutated), func(change edit.Change) bool {
		return change.Old == nil || change.Path.Get(r.Body) == nil || change.Path[0] == "status" ||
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

// scalarsIn returns the strings, the numbers and the booleans in a value, also those in a string with JSON.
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

// isMoved reports whether the patch writes all values of a removed field to other places.
func isMoved(p *check.Pass, r *check.Result, removed edit.Change) bool {
	var written []any
	for _, change := range p.Diff(r.Sent, r.Mutated) {
		written = append(written, scalarsIn(change.New)...)
	}
	return !slices.ContainsFunc(scalarsIn(removed.Old), func(value any) bool { return !slices.Contains(written, value) })
}

func preservesFields(p *check.Pass, r *check.Result) check.Outcome {
	outcome := check.Passed(r)
	for _, change := range overwritten(p, r) {
		if change.New != nil || edit.IsZero(change.Old) {
			continue
		}
		f := check.Finding{Result: r, Cause: fmt.Sprint(r.Body["kind"], " ", change.Path.Field()),
			Message: fmt.Sprintf("the patch removes %s, which the user has set", change.Path)}
		f.Field = change.Path.Field().String()
		if isMoved(p, r, change) {
			f.Level, f.Cause = reports.LevelNote, f.Cause+" moved"
			f.Message += ", but writes the same value to another field"
			f.Change = "Nothing, if the webhook moves the field on purpose."
		}
		outcome = check.Join(outcome, check.Failed(f.Blame(change.Path)))
	}
	return outcome
}

func preservesValues(p *check.Pass, r *check.Result) check.Outcome {
	outcome := check.Passed(r)
	for _, change := range overwritten(p, r) {
		before, isText := change.Old.(string)
		isCompleted := isText && strings.Contains(fmt.Sprint(change.New), before) // such as an image without a tag
		if change.New != nil && !isCompleted {
			f := check.Finding{Result: r, Cause: fmt.Sprint(r.Body["kind"], " ", change.Path.Field()),
				Message: "the patch replaces a value of the user: " + change.String(),
				Field:   change.Path.Field().String()}
			outcome = check.Join(outcome, check.Failed(f))
		}
	}
	return outcome
}
