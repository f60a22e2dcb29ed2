package properties

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
)

func preservesChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.preserves", Level: reports.LevelFailure,
			Statement: "A mutating webhook keeps the fields and list items that users and other webhooks have set.",
			Effect:    "Objects lose what users or other webhooks added to them.",
			Change: "Patch only your own fields: add single keys instead of replacing a map, and append to a list " +
				"with the path /- instead of replacing it.",
			Source: goodPractices,
		},
		InGo:  "If the webhook encodes the whole object, it loses the fields that its types do not have: update them.",
		Scope: check.Inputs, Run: preservesFields,
	}, {
		Rule: reports.Rule{
			ID: "contract.preserves.values", Level: reports.LevelWarning,
			Statement: "A mutating webhook does not replace a value that the user has set.",
			Effect:    "Objects get another value than the user has written.",
			Change:    "Set a default only if the field is absent. Ignore this warning if the webhook enforces the value.",
			Source:    goodPractices,
		},
		InGo:  "If 0 or false are valid values, make the field a pointer.",
		Scope: check.Inputs, Run: preservesValues,
	}}
}

// overwritten returns the changes that the webhooks make to what the user has written.
func overwritten(p *check.Pass) (*check.Result, []generate.Change) {
	r := p.Created()
	if !r.Allowed() || r.Patcher() == nil || r.Mutated == nil {
		return r, nil
	}
	p.Checked()
	changes := generate.Diff(r.Sent, r.Mutated)
	var added strings.Builder
	for _, change := range changes {
		fmt.Fprintln(&added, change.New)
	}
	return r, slices.DeleteFunc(changes, func(change generate.Change) bool {
		field := change.Path.Field()
		// Webhooks may record the user, as API servers do for a CertificateSigningRequest.
		isIdentity := slices.ContainsFunc(field, func(name string) bool {
			return slices.Contains([]string{"username", "uid", "groups", "extra"}, name)
		})
		return change.Old == nil || change.Path.Get(r.Body) == nil || field[0] == "status" || isIdentity ||
			change.New == nil && isIn(change.Old, added.String()) // it is moved, or saved in an annotation
	})
}

// isIn reports whether a text contains all values inside of a value.
func isIn(value any, text string) bool {
	switch value := value.(type) {
	case object:
		for _, field := range value {
			if !isIn(field, text) {
				return false
			}
		}
		return true
	case []any:
		return !slices.ContainsFunc(value, func(item any) bool { return !isIn(item, text) })
	}
	return strings.Contains(text, fmt.Sprint(value))
}

func preservesFields(p *check.Pass) {
	r, changes := overwritten(p)
	for _, change := range changes {
		if change.New == nil && !generate.IsZero(change.Old) {
			p.Report(check.Finding{Result: r, Cause: fmt.Sprint(r.Body["kind"], " ", change.Path.Field()),
				Message: fmt.Sprintf("the patch removes %s, which the user has set", change.Path)})
		}
	}
}

func preservesValues(p *check.Pass) {
	r, changes := overwritten(p)
	for _, change := range changes {
		before, isText := change.Old.(string)
		isCompleted := isText && strings.Contains(fmt.Sprint(change.New), before) // such as an image without a tag
		if change.New != nil && !isCompleted {
			p.Report(check.Finding{Result: r, Cause: fmt.Sprint(r.Body["kind"], " ", change.Path.Field()),
				Message: "the patch replaces a value of the user: " + r.Conceal(change).String()})
		}
	}
}
