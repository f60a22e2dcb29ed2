package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// BehaviorVerdict says whether a behavior held, according to the cases that cover it.
type BehaviorVerdict string

const (
	// Held: at least one case passed and none failed.
	Held BehaviorVerdict = "held"
	// Failed: a case failed or warned. Known failures count too.
	Failed BehaviorVerdict = "failed"
	// Unproven: no case passed, failed or warned.
	Unproven BehaviorVerdict = "unproven"
	// NotApplicable: the target is not expected to have the behavior, because of its version or
	// because only webhooks need it.
	NotApplicable BehaviorVerdict = "not-applicable"
)

// Values returns all verdicts on a behavior.
func (BehaviorVerdict) Values() []string {
	return []string{string(Held), string(Failed), string(Unproven), string(NotApplicable)}
}

// Verdict is the result of a run.
type Verdict string

const (
	// Conformant: all cases were selected, nothing failed, and no applicable must behavior is
	// unproven. There may be warnings.
	Conformant Verdict = "conformant"
	// ConformantWithKnownFailures: all failures are known failures.
	ConformantWithKnownFailures Verdict = "conformant with known failures"
	// NotConformant: at least one case failed, or the list of known failures is wrong. In a strict
	// webhook check, a warning suffices.
	NotConformant Verdict = "not conformant"
	// Partial: nothing failed, but only some cases were selected, or an applicable must behavior is
	// unproven.
	Partial Verdict = "partial"
	// TestsPassed: in a run of policy tests, nothing failed and the expression coverage is
	// sufficient. In a check of manifests, nothing failed.
	TestsPassed Verdict = "passed"
	// TestsFailed: in a run of policy tests, a case failed or the expression coverage is too low. In a
	// check of manifests, an object or its pods were denied.
	TestsFailed Verdict = "failed"
	// Inconclusive: the run was interrupted, or the suite or the environment failed.
	Inconclusive Verdict = "error"
)

// Values returns all verdicts on a run.
func (Verdict) Values() []string {
	return []string{string(Conformant), string(ConformantWithKnownFailures), string(NotConformant), string(Partial),
		string(TestsPassed), string(TestsFailed), string(Inconclusive)}
}

// ExitStatus returns the exit status of a command with this verdict: 0 if nothing failed, 1 if the
// target is not conformant or policy tests failed, and 3 if the suite or the environment failed.
func (v Verdict) ExitStatus() int {
	switch v {
	case Conformant, ConformantWithKnownFailures, Partial, TestsPassed:
		return 0
	case NotConformant, TestsFailed:
		return 1
	default:
		return 3
	}
}

// WebhookRulePrefix is the beginning of the ids of behaviors that apply to webhooks, not to API
// servers.
const WebhookRulePrefix = "contract."

// behaviorsOf returns the behaviors of the ledger with their verdicts.
func behaviorsOf(ledger *format.Ledger, target TargetInfo, results []Result) []Behavior {
	covering := map[string][]Result{}
	for _, r := range results {
		for _, id := range r.Behaviors {
			covering[id] = append(covering[id], r)
		}
	}
	behaviors := make([]Behavior, len(ledger.Behaviors))
	for i, entry := range ledger.Behaviors {
		entry.Notes, entry.Position = "", format.Position{}
		b := Behavior{Behavior: entry, Cases: []string{}}
		for _, r := range covering[b.ID] {
			b.Cases = append(b.Cases, r.ID)
		}
		b.Verdict, b.Reason = behaviorVerdict(covering[b.ID])
		if excluded := exclusion(entry, target, len(b.Cases) > 0); b.Verdict == Unproven && excluded != "" {
			b.Verdict, b.Reason = NotApplicable, excluded
		}
		behaviors[i] = b
	}
	return behaviors
}

// behaviorVerdict returns the verdict on a behavior from the results of the cases that cover it. If
// the behavior is unproven or not applicable, it also returns the reason.
func behaviorVerdict(covering []Result) (BehaviorVerdict, string) {
	count := CaseCounts{}
	otherCause := slices.IndexFunc(covering, func(r Result) bool {
		return r.Outcome == NotRun && r.Cause != CauseVersion && r.Cause != CauseInapplicable
	})
	for _, r := range covering {
		count.Add(r.Outcome)
	}
	switch {
	case len(covering) == 0:
		return Unproven, "no case"
	case count.Fail+count.KnownFail+count.Warn > 0:
		return Failed, ""
	case count.Pass > 0:
		return Held, ""
	case count.Error > 0:
		return Unproven, "error"
	case otherCause >= 0:
		return Unproven, covering[otherCause].NotRunReason()
	default:
		return NotApplicable, covering[0].NotRunReason()
	}
}

// exclusion returns the reason why a behavior does not apply to the target, or "" if it applies.
// Behaviors of webhooks apply if there are cases for them.
func exclusion(b format.Behavior, target TargetInfo, hasCases bool) string {
	if strings.HasPrefix(b.ID, WebhookRulePrefix) && !hasCases {
		return "applies to webhooks, not to API servers"
	}
	if release, err := target.Release(); err == nil && !b.Versions().Contains(release) {
		return "only in " + b.Versions().String()
	}
	return ""
}

// verdictOf returns the verdict on a report and its reasons. The counts of the report must be
// complete.
func verdictOf(r Report) (Verdict, []string) {
	if r.Kind == KindPreflight {
		return preflightVerdict(r)
	}
	count := r.Total.CaseCounts
	faults := contradictions(r)
	failures := failureReasons(r)
	gaps := gapReasons(r)
	var errors []string
	if r.Interrupted != "" {
		errors = append(errors, "the run was interrupted: "+r.Interrupted)
	}
	if r.Kind == KindWebhook && r.Webhook.Unreached {
		errors = append(errors, "no request has reached a webhook")
	}
	if count.Error > 0 {
		errors = append(errors, plural(count.Error, "case", "cases")+" ended in an error: "+someOf(r.Results, Error))
	}
	reasons := slices.Concat(faults, failures, errors, gaps, toleratedReasons(r), wordingReasons(r), retryReasons(r))
	if reasons == nil {
		reasons = []string{}
	}
	switch {
	case len(faults) > 0:
		return Inconclusive, reasons
	case r.Kind.HasPolicies() && (len(failures) > 0 || r.PolicyTests.Strict && count.Warn > 0):
		return TestsFailed, reasons
	case len(failures) > 0, r.Kind == KindWebhook && r.Webhook.Strict && count.Warn > 0:
		return NotConformant, reasons
	case len(errors) > 0:
		return Inconclusive, reasons
	case len(gaps) > 0:
		return Partial, reasons
	case r.Kind.HasPolicies():
		return TestsPassed, reasons
	case count.KnownFail > 0:
		return ConformantWithKnownFailures, reasons
	default:
		return Conformant, reasons
	}
}

// contradictions returns the problems that make all results unreliable.
func contradictions(r Report) []string {
	var faults []string
	behaviors := make(map[string]bool, len(r.Behaviors))
	for _, b := range r.Behaviors {
		if behaviors[b.ID] {
			faults = append(faults, fmt.Sprintf("behavior %s is in the ledger twice", b.ID))
		}
		behaviors[b.ID] = true
	}
	ids := make(map[string]bool, len(r.Results))
	for _, result := range r.Results {
		if ids[result.ID] {
			faults = append(faults, fmt.Sprintf("case %s has two results", result.ID))
		}
		ids[result.ID] = true
		if !slices.Contains(result.Outcome.Values(), string(result.Outcome)) {
			faults = append(faults, fmt.Sprintf("case %s has the unknown outcome %q", result.ID, result.Outcome))
		}
		for _, id := range result.Behaviors {
			if !behaviors[id] {
				faults = append(faults, fmt.Sprintf("case %s covers %s, which is not in the ledger", result.ID, id))
			}
		}
	}
	if r.Total.CaseCounts.Executed() == 0 {
		faults = append(faults, "no case was executed")
	}
	return faults
}

func failureReasons(r Report) []string {
	reasons := failedCases(r)
	// A selection of cases does not evaluate all expressions.
	if r.Kind.HasPolicies() && !r.Selection.Partial() && r.Interrupted == "" {
		if shortfall := r.PolicyTests.shortfall(); shortfall != "" {
			reasons = append(reasons, shortfall)
		}
	}
	return append(reasons, staleEntries(r)...)
}

// failedCases returns the reason that names the failed cases, if there are any.
func failedCases(r Report) []string {
	n := r.Total.CaseCounts.Fail
	if n == 0 {
		return nil
	}
	if r.Kind == KindComparison {
		return []string{plural(n, "difference", "differences")}
	}
	return []string{plural(n, "case", "cases") + " failed: " + someOf(r.Results, Fail)}
}

// toleratedReasons counts the known failures and the warnings.
func toleratedReasons(r Report) []string {
	var reasons []string
	if n := r.Total.CaseCounts.KnownFail; n > 0 {
		reasons = append(reasons, plural(n, "known failure", "known failures"))
	}
	if n := r.Total.CaseCounts.Warn; n > 0 {
		reasons = append(reasons, plural(n, "warning", "warnings"))
	}
	return reasons
}

// wordingReasons counts the cases in which the server's wording differs.
func wordingReasons(r Report) []string {
	n := len(r.WithOtherWording())
	if n == 0 {
		return nil
	}
	return []string{plural(n, "case has a wording note", "cases have wording notes") +
		": Kubernetes does not promise these texts, so they fail only with --exact"}
}

// retryReasons returns a reason for each retry, so that every format shows it with the verdict.
func retryReasons(r Report) []string {
	var reasons []string
	for _, result := range r.Results {
		for _, retry := range result.Retries {
			reasons = append(reasons, fmt.Sprintf("%s was retried after an error in its first attempt: %s", result.ID,
				retry.Message))
		}
	}
	return reasons
}

// gapReasons returns the reasons why a run without failures does not prove that the target is
// conformant.
func gapReasons(r Report) []string {
	var reasons []string
	if r.Selection.Partial() {
		reasons = append(reasons, "only part of the cases was selected: "+r.Selection.String())
	}
	var unproven, withoutCase int
	for _, b := range r.Behaviors {
		if b.Level == format.Must && b.Verdict == Unproven {
			unproven++
			if len(b.Cases) == 0 {
				withoutCase++
			}
		}
	}
	switch {
	case r.Kind == KindWebhook && r.Selection.Partial():
	case unproven > 0 && r.Kind == KindWebhook:
		reasons = append(reasons, plural(unproven, "required rule was not checked", "required rules were not checked"))
	case unproven > 0:
		reason := plural(unproven, "must behavior is unproven", "must behaviors are unproven")
		if withoutCase > 0 {
			reason += fmt.Sprintf(" (%d without a case)", withoutCase)
		}
		reasons = append(reasons, reason)
	}
	return reasons
}

// namedCases is the number of cases that a reason names.
const namedCases = 3

// someOf returns the ids of the first cases with the given outcome.
func someOf(results []Result, o Outcome) string {
	var ids []string
	for _, result := range results {
		if result.Outcome == o {
			ids = append(ids, result.ID)
		}
	}
	if more := len(ids) - namedCases; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(ids[:namedCases], ", "), more)
	}
	return strings.Join(ids, ", ")
}

// plural returns the number with the singular or plural word.
func plural(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}
