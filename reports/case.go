package reports

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

// Outcome is the result of one case.
type Outcome string

const (
	// Pass: the case ran and everything was as expected.
	Pass Outcome = "pass"
	// Fail: the case ran and something was not as expected.
	Fail Outcome = "fail"
	// KnownFault: the case failed because the server's Kubernetes release has a known fault. The
	// server is still conformant.
	KnownFault Outcome = "known-fault"
	// Optional: the case failed, but it covers only behaviors that a server is not required to
	// have.
	Optional Outcome = "optional"
	// NotRun: the case was not run, or its result is inconclusive. Case.Cause and Case.Reason say
	// why.
	NotRun Outcome = "not-run"
	// Error: the suite or the environment failed, so the case says nothing about the behavior.
	Error Outcome = "error"
)

// Values returns the closed list of outcomes.
func (Outcome) Values() []string {
	return []string{string(Pass), string(Fail), string(KnownFault), string(Optional), string(NotRun), string(Error)}
}

// IsExecuted reports whether the case ran to a conclusive result, that is, whether it passed or
// failed. It is false for NotRun and Error.
func (o Outcome) IsExecuted() bool { return o == Pass || o == Fail || o == KnownFault || o == Optional }

// NotRunCause classifies the reasons why a case was not run, or why its result is inconclusive.
type NotRunCause string

const (
	// CauseVersion: the case does not apply to the target's Kubernetes version, or that version
	// does not serve an API that the case needs. A behavior that only such cases cover is not
	// applicable.
	CauseVersion NotRunCause = "version"
	// CauseTarget: the target lacks a capability that the case needs.
	CauseTarget NotRunCause = "target"
	// CauseClusterRule: something that was already installed in the cluster, such as one of its own
	// webhooks or policies, interfered with a request of the case or would do so, for example by
	// denying it. Case.Reason names it.
	CauseClusterRule NotRunCause = "cluster-rule"
	// CauseFlaky: the server returned a wrong response, but passed the case when it was repeated.
	// The fields Reason, Failures and Transcript of the case describe the wrong response.
	CauseFlaky NotRunCause = "unstable"
	// CauseShortWaits is like CauseFlaky, but the repetitions that passed waited longer for
	// configurations to take effect, as with --long-waits. So the server may only be slow.
	CauseShortWaits NotRunCause = "short-waits"
	// CauseUnconfirmed: the server returned a wrong response, but the run lost access to the
	// cluster or was interrupted before it could repeat the case.
	CauseUnconfirmed NotRunCause = "unconfirmed"
	// CauseKind: the target does not serve a built-in kind that the case needs.
	CauseKind NotRunCause = "kind"
	// CauseUsers: the case impersonates a user, and the server rejects such users even though RBAC
	// grants them permission.
	CauseUsers NotRunCause = "users"
	// CauseRoute: the case requires its webhook to be registered in a particular way, by URL or
	// through a Service, and the cluster cannot reach the suite's test webhooks that way.
	CauseRoute NotRunCause = "route"
	// CauseDeselected: the user excluded the case, for example with --skip or --shard.
	CauseDeselected NotRunCause = "deselected"
	// CauseManifest: the API server rejected a manifest that the case needs. A finding reports it.
	CauseManifest NotRunCause = "manifest"
	// CauseInterrupted: the run ended before the case started.
	CauseInterrupted NotRunCause = "interrupted"
)

// Values returns the closed list of causes.
func (NotRunCause) Values() []string {
	return []string{string(CauseVersion), string(CauseTarget), string(CauseClusterRule), string(CauseFlaky),
		string(CauseShortWaits), string(CauseUnconfirmed), string(CauseKind), string(CauseUsers), string(CauseRoute),
		string(CauseDeselected), string(CauseManifest), string(CauseInterrupted)}
}

// Case is the result of one case.
type Case struct {
	// ID is the id of the case: AREA/FILE/NAME.
	ID string `json:"id" redact:"-"`
	// Title is the title of the case.
	Title string `json:"title" redact:"-"`
	// Area is the directory of the case's table.
	Area string `json:"area" redact:"-"`
	// Behaviors are the ids of the behaviors that the case covers.
	Behaviors []string `json:"behaviors,omitempty" redact:"-"`
	// Mechanisms are the parts of admission that the case needs, such as validating-webhooks.
	Mechanisms []model.Mechanism `json:"mechanisms,omitempty"`
	// Missing lists the mechanisms that the case needs, but that have no effect on this server or
	// ignore namespaceSelector. If it is not empty, the case counts as failed, and none of its
	// requests were sent.
	Missing []model.Mechanism `json:"missing,omitempty"`
	// Untested lists the Behaviors that a failed case could not test, for example because the
	// server rejected its setup. The case does not fail them, but keeps them from passing.
	Untested []string `json:"untested,omitempty" redact:"-"`
	// Fault is the id of the known fault of Kubernetes that the case tests for, if any.
	Fault string `json:"fault,omitempty" redact:"-"`
	// File is the fixture's path, relative to the repository or to the directory given with
	// --fixtures.
	File string `json:"file" redact:"-"`
	// Line is the line of the case in File.
	Line int `json:"line"`
	// Outcome is the result of the case.
	Outcome Outcome `json:"outcome"`
	// Cause is the kind of reason why the case was not run. It is set only if Outcome is not-run.
	Cause NotRunCause `json:"cause,omitempty"`
	// Reason explains in one line why the case was not run, or why its failure does not count.
	Reason string `json:"reason,omitempty"`
	// Lacks names what the target lacks for a case that was not run, such as hooks or pods. All cases
	// with the same value share a gap.
	Lacks string `json:"lacks,omitempty" redact:"-"`
	// Fix says how to give the target what it lacks for the case, if that is known.
	Fix string `json:"fix,omitempty"`
	// Failures are the expectations that did not hold, in order. If Outcome is error, the last one
	// says what went wrong.
	Failures []Failure `json:"failures,omitempty"`
	// Fixture holds the lines of the fixture that contain the case and its failures. It is set for
	// cases that did not pass.
	Fixture []model.Excerpt `json:"fixture,omitempty"`
	// Retries lists the requests that got no response, for example because the connection was
	// closed, and after which the request or the whole case was repeated. The other fields describe
	// the last attempt.
	Retries []Failure `json:"retries,omitempty"`
	// Wording lists the server's messages that differ from the fixture only in wording, which
	// Kubernetes does not guarantee. They do not affect the outcome. With --exact, they are listed
	// as failures instead.
	Wording []Failure `json:"wording,omitempty"`
	// LeftOut lists the steps that were skipped because the target cannot run them, each with the
	// reason.
	LeftOut []string `json:"leftOut,omitempty"`
	// Start is when the case started.
	Start time.Time `json:"start"`
	// Duration is how long the case took, in nanoseconds.
	Duration time.Duration `json:"duration"`
	// Transcript lists the requests of the case. It is set for cases that did not pass.
	Transcript []Step `json:"transcript,omitempty"`
	// Decided lists what admission policies decided in the steps, in order. It is set in policy
	// tests on servers that record decisions.
	Decided []Decided `json:"decided,omitempty"`
	// Saved is where the requests of the case are saved.
	Saved Saved `json:"saved,omitzero" redact:"-"`
}

// Failure is one expectation that did not hold.
type Failure struct {
	// Step is the path of the step in the case, such as steps[1].
	Step string `json:"step" redact:"-"`
	// Line is the line of the expectation (or of its step) in the fixture.
	Line int `json:"line,omitempty"`
	// Path is the expectation, such as expect.calls[0].request.uid.
	Path string `json:"path"`
	// Message says in one line what is wrong.
	Message string `json:"message"`
	// Expected is the expected value, as YAML.
	Expected string `json:"expected,omitempty"`
	// Actual is the actual value, as YAML.
	Actual string `json:"actual,omitempty"`
	// Fix says how to fix the failure, if that is known.
	Fix string `json:"advice,omitempty"`
	// Cause groups failures in reports: it is equal in the failures of different cases that show
	// the same bug. It may be empty.
	Cause string `json:"cause,omitempty"`
	// Symptom says what happened, without the names and numbers of this case. It is set in the first
	// failure of a conformance case, if Cause does not say that.
	Symptom string `json:"symptom,omitempty"`
	// Crash is the line of the webhook's own code at which it crashed, as in Finding.
	Crash model.Position `json:"crash,omitzero"`
}

// String returns the place of the expectation in the case, and the message.
func (f Failure) String() string {
	if place := strings.Trim(f.Step+"."+f.Path, "."); place != "" {
		return place + ": " + f.Message
	}
	return f.Message
}

// Step is one request of a case, with its response and its effects.
type Step struct {
	// Step is the path of the step in the case, such as setup[0] or steps[1].
	Step string `json:"step" redact:"-"`
	// Request is the request line, such as POST /api/v1/namespaces/x/configmaps?dryRun=All.
	Request string `json:"request"`
	// Body is the body of the request.
	Body string `json:"body,omitempty"`
	// Code is the HTTP status code, or 0 if there was no response.
	Code int `json:"code"`
	// Response is the body of the response.
	Response string `json:"answer,omitempty"`
	// Warnings are the texts of the response's Warning headers.
	Warnings []string `json:"warnings,omitempty"`
	// AuditID is the response's Audit-ID header.
	AuditID string `json:"auditID,omitempty" redact:"-"`
	// Calls are the webhook calls made during the step, in order of arrival.
	Calls []Call `json:"calls,omitempty"`
	// Decision explains in words what admission decided. It is empty if the server does not record
	// decisions.
	Decision string `json:"decision,omitempty"`
	// Duration is how long the request took, in nanoseconds.
	Duration time.Duration `json:"duration"`
}

// Call is one call to a test webhook, as its server recorded it.
type Call struct {
	// Hook is the name of the webhook server in the fixture.
	Hook string `json:"hook" redact:"-"`
	// Review is the AdmissionReview that the API server sent.
	Review string `json:"review"`
	// Response is the response of the webhook.
	Response string `json:"answer"`
}

// NotRunReason returns the reason why the case was not run, or the cause if there is no reason.
func (c Case) NotRunReason() string { return cmp.Or(c.Reason, string(c.Cause)) }

// IsFlaky reports whether the case got a wrong response that was not reproduced, either because the
// case passed when it was repeated or because it could not be repeated.
func (c Case) IsFlaky() bool { return c.Cause.isFlaky() }

func (c NotRunCause) isFlaky() bool {
	return c == CauseFlaky || c == CauseShortWaits || c == CauseUnconfirmed
}

// Interrupted is the Cause of the error of a case that was running when the run ended.
const Interrupted = "interrupted"

// IsInterrupted reports whether the run ended before or during the case.
func (c Case) IsInterrupted() bool {
	return c.Cause == CauseInterrupted || (c.Outcome == Error && c.Finding().Cause == Interrupted)
}

// Table returns the id of the case's table: AREA/FILE.
func (c Case) Table() string { return path.Dir(c.ID) }

// TableCause returns the Cause of a failure that shows nothing specific. A table tests one subject,
// so such failures in one table probably come from the same bug.
func (c Case) TableCause() string { return "wrong results in " + c.Table() }

// Symptom says in a few words what happened in a failed case. Cases that fail alike have the same
// symptom.
func (c Case) Symptom() string {
	if len(c.Failures) == 0 {
		return ""
	}
	first := c.Failures[0]
	if first.Cause != "" && first.Cause != c.TableCause() {
		return first.Cause
	}
	return cmp.Or(first.Symptom, first.Message)
}

// LeftUntested reports whether the case failed without testing one of its behaviors.
func (c Case) LeftUntested(behavior string) bool {
	return c.Outcome == Fail && slices.Contains(c.Untested, behavior)
}

// isWaived reports whether a waiver applies to the case. Such a case might have failed if it had
// run normally, so it is reported as a gap even if other cases cover its behaviors.
func (c Case) isWaived() bool {
	return slices.ContainsFunc(waivers(), func(e waiver) bool { return e.cause == c.Cause })
}

// Item returns the Item that represents the case in checklists, findings and gaps.
func (c Case) Item() Item {
	return Item{Kind: KindCase, Name: c.ID, Position: model.Position{File: c.File, Line: c.Line}}
}

// Key returns the key that the case has in a baseline if it fails.
func (c Case) Key() string { return caseRule().ID + " " + c.ID }

// Keys returns the keys that the case can have in a baseline, as a failure and as a gap, except those
// for a flaky result.
func (c Case) Keys() []string {
	keys := []string{c.Key()}
	for _, e := range waivers() {
		if !e.cause.isFlaky() {
			keys = append(keys, e.keyOf(c))
		}
	}
	return keys
}

// Finding returns a finding with the first failure of the case, or with its error.
func (c Case) Finding() Finding {
	f := Finding{
		Key: c.ID, Item: c.Item(), Position: c.Item().Position, Case: c.ID, Saved: c.Saved,
		Focus: "^" + regexp.QuoteMeta(c.ID) + "$",
	}
	if len(c.Failures) == 0 {
		return f
	}
	failure := c.Failures[0]
	if c.Outcome == Error {
		failure = c.Failures[len(c.Failures)-1]
	}
	f.Message, f.Fix, f.Cause, f.Crash = failure.String(), failure.Fix, failure.Cause, failure.Crash
	f.Position.Line = cmp.Or(failure.Line, c.Line)
	return f
}

// AddCases adds the results of cases. It adds a finding for each failed case, and notes for
// problems that do not fail a case, such as retries or differences in wording.
func (r *Result) AddCases(cases []Case) {
	for _, c := range cases {
		c.Start = c.Start.UTC().Round(0)
		r.Cases = append(r.Cases, c)
		if c.Outcome == Fail {
			r.Add(caseRule(), c.Finding())
		}
		note := func(rule Rule, line int, message string) {
			at := model.Position{File: c.File, Line: cmp.Or(line, c.Line)}
			r.Add(rule, Finding{Key: c.ID, Item: c.Item(), Position: at, Message: message})
		}
		if c.Outcome == Optional {
			note(optionalRule(), 0, c.Finding().Message)
		}
		if c.IsFlaky() {
			r.Add(flakyRule(), c.Finding())
		}
		for _, f := range slices.Compact(slices.Clone(c.Wording)) {
			note(wordingRule(), f.Line, fmt.Sprintf("got %s, want %s", f.Actual, f.Expected))
		}
		for _, f := range c.Retries {
			note(retryRule(), f.Line, "Gatehouse retried the case because a request got no response: "+f.Message)
		}
		if len(c.LeftOut) > 0 {
			note(stepsRule(), 0, "left out: "+strings.Join(c.LeftOut, "; "))
		}
	}
}

// Case returns the case with an id, or nil.
func (r Result) Case(id string) *Case {
	for i := range r.Cases {
		if r.Cases[i].ID == id {
			return &r.Cases[i]
		}
	}
	return nil
}
