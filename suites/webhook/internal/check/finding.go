package check

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// Diagnostic is what a check says about one reason why its rule is broken. [Run] makes a [Finding]
// of it.
type Diagnostic struct {
	// Webhook is the webhook to blame. The default is the webhook that decided Result.
	Webhook *installation.Webhook
	// KeyPart is the part of [Finding.Key] that the check supplies to tell its findings apart. Baselines
	// store the key, so it must contain only ids and field paths. The default is the step id of
	// Result, or else Path.
	KeyPart string
	Message string
	// Reason is the message of the webhook or the API server that identifies the bug. Run appends it
	// to Message. Findings with one key are kept apart if it differs in more than values, so a
	// message that is only an example belongs in Message.
	Reason string
	// CausePart is the part of [Finding.Cause] that the check supplies. It must be equal for all
	// findings that one bug explains, whatever their inputs and webhooks are, so it must not quote
	// a webhook's message. The default is the step id of Result.
	CausePart string
	// Field and Version are the field path and the API version in which the bug shows. If the check
	// is keyed by input, Field defaults to the first edited field.
	Field, Version string
	// Operation is the JSON patch operation that causes the finding, or nil; see [Diagnostic.Blame].
	Operation *Operation
	// FirstRule, if not "", is the id of the rule that Operation breaks in the first place. Findings
	// for one operation have one cause only if they share that rule.
	FirstRule string
	// Change is the wrong change of the object, if the finding is about one.
	Change edit.Change
	// Effect, Fix and Level, if set, override the values in the check's rule.
	Effect, Fix string
	Level       reports.Level
	// Result is the request that shows the bug, or nil.
	Result *Result
	// StackTraces are the stack traces that show the bug. By default, they come from the failed
	// call of Result.
	StackTraces stacktrace.List
	// Path is the field of a manifest that has the problem, if there is one; see [FailedAt].
	Path string
	// IsCertain means that Run accepts the finding without running the check again, because a
	// confirmation is unnecessary or the bug makes it impossible.
	IsCertain bool
	// NeedsWholeRun means that running only this check may not reproduce the finding, for example
	// because another check or a case made the request.
	NeedsWholeRun bool
	// ShowsCase means that the webhook may behave this way on purpose. The report then suggests a
	// case that expects Result, which the user can add to resolve the finding.
	ShowsCase bool
	// ShowsRegression means that the fix prints the case for Check.Expect.
	ShowsRegression bool
	// IsAboutRun marks a note that says more about the run than about the webhook.
	IsAboutRun bool

	// blamedField names the field for which Operation is blamed. Unlike the operation itself, it does
	// not depend on the order of the patch.
	blamedField string
	// quoted is the change that Message describes; see Quoting.
	quoted edit.Change
}

// Quoting returns the diagnostic with the description of a change at the end of its message. Do not
// format a change yourself: its description cuts the values, so a report could not redact them.
func (d Diagnostic) Quoting(change edit.Change) Diagnostic {
	d.Message, d.quoted = d.Message+change.String(), change
	return d
}

// Finding is a Diagnostic with its position, and with what the run knows about it.
type Finding struct {
	Diagnostic
	// Check has reported the finding, and Origin is the check that made the request.
	Check, Origin *Check
	Input         Input
	// Key identifies the finding among those of its check. It stays the same while the input is shrunk.
	Key string
	// Unshrunk is the finding before fields were removed from its sample, or nil.
	Unshrunk *Finding
	// Case is the YAML of a case that was seen to fail for the bug, or "".
	Case string

	position tree.Position
	// isFlaky means that only some repetitions have shown the finding.
	isFlaky   bool
	symptom   symptom
	impliedBy *Finding // see Check.ImpliedBy
}

// newFinding returns a finding at a position. If that is zero, it is at its webhook, or else at the
// file that names the manifests.
func newFinding(tested UnderTest, at tree.Position, d Diagnostic) Finding {
	if d.Webhook != nil {
		at = cmp.Or(at, d.Webhook.Position)
	}
	if at == (tree.Position{}) {
		at.File = tested.Environment().ManifestsFrom
	}
	return Finding{Diagnostic: d, position: at}
}

// Position returns the place in the user's files that the finding is about.
func (f Finding) Position() tree.Position { return f.position }

// Cause returns a string that is equal for all findings of one bug, so that reports can show them
// as one. The findings may come from different checks, because a single crash or denial can break
// several rules. But a patch operation that breaks two rules can need two fixes.
func (f Finding) Cause() string {
	isNote := f.isNote()
	switch {
	case f.impliedBy != nil:
		return f.impliedBy.Cause()
	case f.Result.IsUntrusted() && !isNote:
		return CauseUntrusted
	case f.Operation != nil && !isNote:
		return cmp.Or(f.FirstRule, f.Check.ID) + " " + f.Operation.Cause()
	case f.Place() != "" && !isNote:
		return CauseOfCrash(f.StackTraces)
	case f.IsCrash() && !isNote:
		return fmt.Sprint(f.Result.Broken.Webhook.Handler(), " crash ", f.crashSymptom().checksum())
	case f.ShowsCase && f.Result.Denied():
		return fmt.Sprint(f.Webhook.Handler(), " denies ", f.Result.ID)
	case f.ShowsCase:
		return "allows " + f.CausePart
	}
	return fmt.Sprint(f.Check.ID, " ", f.Level, " ", f.CausePart, f.Place())
}

// CauseOfCrash returns the Cause of all findings with stack traces from one place.
func CauseOfCrash(traces stacktrace.List) string { return "crash at " + traces.Place() }

func (f Finding) level() reports.Level { return cmp.Or(f.Level, f.Check.Level) }

func (f Finding) isNote() bool { return f.level() == reports.LevelNote }

// severity is higher for a worse level.
func (f Finding) severity() int {
	return slices.Index([]reports.Level{reports.LevelNote, reports.LevelWarning, reports.LevelFailure}, f.level())
}

// outweighs reports whether f has a worse level than other. Inputs can show one key at several
// levels, and a milder finding must not hide a worse one.
func (f Finding) outweighs(other Finding) bool { return f.severity() > other.severity() }

// Place returns the location in the webhook's source code where the request crashed, or "" if it is
// not known.
func (f Finding) Place() string { return f.StackTraces.Place() }

// IsCrash reports whether the finding is about a request that got no valid response.
func (f Finding) IsCrash() bool { return f.Result != nil && f.Result.HasCrashed() }

// IsSporadic reports whether a run may miss the finding although its bug is there.
func (f Finding) IsSporadic() bool {
	return f.isFlaky || f.KeyPart == raceKeyPart || f.Check.IsSporadic || f.Check.IsAboutSpeed
}

// The ranks of findings, by what their inputs do to a sample.
const (
	keeps = iota
	removes
	setsOne
	editsSeveral
	hasNoSample
)

// Rank says how far the request of a finding is from an unchanged sample. The lowest rank is 0.
func (f Finding) Rank() int {
	switch edits := f.Input.Edits; {
	case f.Input.Sample == nil && f.Result != nil:
		return hasNoSample
	case len(edits) == 0:
		return keeps
	case len(edits) > 1:
		return editsSeveral
	case edits[0].Op == edit.Remove:
		return removes
	}
	return setsOne
}
