package properties

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func errorCheck() *check.Check {
	return &check.Check{
		Rule: reports.Rule{
			ID: "policy.error", Level: reports.LevelWarning, Source: policyGuide,
			Statement: "No expression ends in an error for a valid request, and each patch applies.",
			Change: "Test optional fields with has(), or read them as in object.?spec.?replicas.orValue(1). " +
				"oldObject is null for CREATE, and object is null for DELETE.",
		},
		Scope: check.Inputs, Requests: sendRequests, Observe: evaluates,
	}
}

// Errors returns the errors in a step that matter: all of them, unless a validation is false anyway.
func Errors(step decision.Step) []check.ExpressionError {
	return slices.DeleteFunc(check.Errors(step), func(failed check.ExpressionError) bool {
		return !failed.Reader.IsMessage() && len(check.Violations(step)) > 0
	})
}

// ErrorFinding returns the finding for an expression that has failed. when names the request. The finding is a
// note if the request gets the right verdict, so that only the message is wrong.
func ErrorFinding(failed check.ExpressionError, when string) check.Finding {
	f := check.Finding{
		Check: errorCheck(), Expression: failed.Expression, Cause: failed.Path, Fault: failed.Message,
		Expect:  "allowed",
		Message: fmt.Sprintf("the expression fails %s, so %s: %s", when, failed.Effect, failed.Message),
	}
	if failed.IsRule() {
		f.Change = "Test optional fields with has(), as in !has(self.size) || self.size < 10, also those of " +
			"oldSelf. Or make the field required."
	}
	if failed.Unparsed != "" {
		f.Change = "Test for the values that cannot be parsed first, or do not allow them."
	}
	if failed.IsMutation() {
		f.Change = "Test optional fields with has(). A JSON patch must add a parent such as /metadata/labels " +
			"before its fields; an ApplyConfiguration does that itself."
	}
	if failed.RejectsAnyway {
		f.Message = "a request that is rejected anyway gets an error instead of the message: " + failed.Message
	}
	if failed.RejectsAnyway || failed.Reader.IsMessage() {
		f.Level, f.Cause, f.Expect = reports.LevelNote, f.Cause+" message", denial(failed.Expression)
	}
	return f
}

// evaluates reports the first error of each policy or CRD.
func evaluates(p *check.Pass, r *check.Result) check.Outcome {
	outcome := check.Passed(r)
	for _, step := range r.Decisions {
		for _, failed := range Errors(step) {
			// API servers apply mutating policies before they validate an object.
			if !r.FitsSchema() || !failed.IsRule() && !p.Control(r.Step, check.AllWebhooks).Allowed() {
				continue
			}
			failed.Message = r.Hide(failed.Message)
			failed.RejectsAnyway = failed.RejectsAnyway && !isNamedBySchema(p, r, failed)
			f := ErrorFinding(failed, "for a valid request")
			f.Result = r
			outcome = check.Join(outcome, check.Failed(f))
			break // the others often have the same cause
		}
	}
	return outcome
}

// isNamedBySchema reports whether a rule cannot parse a value that an enum or a pattern of its own CRD names.
func isNamedBySchema(p *check.Pass, r *check.Result, failed check.ExpressionError) bool {
	return failed.IsRule() && slices.ContainsFunc(edit.Leaves(r.Sent), func(path edit.Path) bool {
		text, isText := path.Get(r.Sent).(string)
		if !isText || !strings.Contains(failed.Unparsed, strconv.Quote(text)) {
			return false
		}
		schema := edit.SchemaAt(p.SchemaOf(r.Sent), path)
		pattern, err := syntax.Parse(schema.Pattern, syntax.Perl)
		return len(schema.Enum) > 0 || err == nil && text != "" && names(pattern, text)
	})
}

// names reports whether an alternative of a pattern matches a text without repeating anything.
func names(pattern *syntax.Regexp, text string) bool {
	if !repeats(pattern) {
		isMatch, _ := regexp.MatchString("^(?:"+pattern.String()+")$", text)
		return isMatch
	}
	return !isRepetition(pattern) &&
		slices.ContainsFunc(pattern.Sub, func(part *syntax.Regexp) bool {
			return (pattern.Op == syntax.OpAlternate || repeats(part)) && names(part, text)
		})
}

func repeats(pattern *syntax.Regexp) bool {
	return isRepetition(pattern) || slices.ContainsFunc(pattern.Sub, repeats)
}

func isRepetition(pattern *syntax.Regexp) bool {
	return pattern.Op == syntax.OpStar || pattern.Op == syntax.OpPlus || pattern.Op == syntax.OpRepeat
}
