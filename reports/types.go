package reports

import (
	"cmp"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// Outcome is the result of one case.
type Outcome string

const (
	// Pass: the case ran and everything was as expected.
	Pass Outcome = "pass"
	// Fail: the case ran and something was not as expected.
	Fail Outcome = "fail"
	// KnownFail: the case failed and is listed as a known failure that has not expired.
	KnownFail Outcome = "known-fail"
	// NotRun: the case was not run; Reason says why.
	NotRun Outcome = "not-run"
	// Warn: the case found that a recommendation is not followed. Conformance cases do not warn.
	Warn Outcome = "warn"
	// Error: the suite or the environment failed, so the case says nothing about the behavior.
	Error Outcome = "error"
)

// Values returns the closed list of outcomes.
func (Outcome) Values() []string {
	return []string{string(Pass), string(Fail), string(KnownFail), string(NotRun), string(Warn), string(Error)}
}

// NotRunCause is the kind of reason why a case was not run.
type NotRunCause string

const (
	// CauseVersion: the case does not apply to the target's Kubernetes version, or that version
	// does not serve an API that the case needs. A behavior that only such cases cover is not
	// applicable.
	CauseVersion NotRunCause = "version"
	// CauseInapplicable: the rule does not apply to the webhook, such as a rule about patches to a
	// validating webhook. A behavior that only such cases cover is not applicable.
	CauseInapplicable NotRunCause = "inapplicable"
	// CauseTarget: the target lacks a capability that the case needs.
	CauseTarget NotRunCause = "target"
	// CauseDeselected: the selection excludes the case.
	CauseDeselected NotRunCause = "deselected"
	// CauseManifest: the API server rejected a manifest that the case needs. Another case reports it.
	CauseManifest NotRunCause = "manifest"
	// CauseInterrupted: the run ended before the case started.
	CauseInterrupted NotRunCause = "interrupted"
)

// Values returns the closed list of causes.
func (NotRunCause) Values() []string {
	return []string{string(CauseVersion), string(CauseInapplicable), string(CauseTarget), string(CauseDeselected),
		string(CauseManifest), string(CauseInterrupted)}
}

// Result is the result of one case. The runner returns it, and the process of a shard streams it to
// its parent process.
type Result struct {
	// ID is the id of the case: AREA/FILE/NAME.
	ID string `json:"id"`
	// Title is the title of the case.
	Title string `json:"title"`
	// Area is the ledger area (the fixture's directory).
	Area string `json:"area"`
	// Behaviors are the ids of the ledger behaviors that the case covers.
	Behaviors []string `json:"behaviors"`
	// File is the fixture's path, relative to the repository or to the directory given with --fixtures.
	File string `json:"file"`
	// Line is the line of the case in File.
	Line int `json:"line"`
	// Source is the kustomization or the template of a chart from which File was generated, if any.
	Source string `json:"source,omitempty"`
	// Outcome is the result of the case.
	Outcome Outcome `json:"outcome"`
	// Cause is the kind of reason why the case was not run. It is set only if Outcome is not-run.
	Cause NotRunCause `json:"cause,omitempty"`
	// Reason explains in one line why the case was not run, or why it is a known failure.
	Reason string `json:"reason,omitempty"`
	// Failures are the expectations that did not hold, in order. If Outcome is error, the last one
	// says what went wrong.
	Failures []Failure `json:"failures,omitempty"`
	// Fixture holds the lines of the fixture that contain the case and its failures. It is set for
	// cases that did not pass.
	Fixture []format.Excerpt `json:"fixture,omitempty"`
	// Retries are the errors, such as lost connections, after which the case or one of its requests
	// was run again. The other fields describe the last attempt.
	Retries []Failure `json:"retries,omitempty"`
	// Wording lists where the server's texts differ from the fixture only in wording, which
	// Kubernetes does not promise. They do not affect the outcome. In an exact run they are Failures.
	Wording []Failure `json:"wording,omitempty"`
	// Notes are further observations, such as measured times.
	Notes []string `json:"notes,omitempty"`
	// LeftOut lists the steps that were skipped because the target cannot run them, each with the
	// reason.
	LeftOut []string `json:"leftOut,omitempty"`
	// Start is when the case started.
	Start time.Time `json:"start"`
	// Duration is how long the case took, in nanoseconds.
	Duration time.Duration `json:"duration"`
	// Transcript lists the requests of the case. It is set for cases that did not pass, and for all
	// cases if the run was asked to explain them.
	Transcript []Step `json:"transcript,omitempty"`
	// Decided lists what admission policies decided in the steps, in order. It is set in policy
	// tests on servers that record decisions.
	Decided []Decided `json:"decided,omitempty"`
}

// Failure is one expectation that did not hold.
type Failure struct {
	// Step is the path of the step in the case, such as steps[1].
	Step string `json:"step"`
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
	// Advice says how to fix the failure, if that is known.
	Advice string `json:"advice,omitempty"`

	// Key identifies a finding of a check in a baseline.
	Key string `json:"key,omitempty"`
	// Object is the smallest object that shows a finding, as YAML. For policies, it is a row for Table.
	Object string `json:"object,omitempty"`
	// Table is the path of the table whose objects have led to the finding.
	Table string `json:"table,omitempty"`
	// Output is what the webhook's process wrote during the request.
	Output string `json:"output,omitempty"`
	// Case is the directory in which the finding is saved for gatehouse replay.
	Case string `json:"case,omitempty"`
	// Review is the file with the review that the webhook got.
	Review string `json:"review,omitempty"`
}

// Step is one request of a case, with its response and its effects.
type Step struct {
	// Step is the path of the step in the case, such as setup[0] or steps[1].
	Step string `json:"step"`
	// Request is the request line, such as POST /api/v1/namespaces/x/configmaps?dryRun=All.
	Request string `json:"request"`
	// Body is the body of the request.
	Body string `json:"body,omitempty"`
	// Code is the HTTP status code, or 0 if there was no response.
	Code int `json:"code"`
	// Answer is the body of the response.
	Answer string `json:"answer,omitempty"`
	// Warnings are the texts of the response's Warning headers.
	Warnings []string `json:"warnings,omitempty"`
	// AuditID is the response's Audit-ID header.
	AuditID string `json:"auditID,omitempty"`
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
	Hook string `json:"hook"`
	// Review is the AdmissionReview that the API server sent.
	Review string `json:"review"`
	// Answer is the response of the webhook.
	Answer string `json:"answer"`
}

// TargetInfo describes the API server that the cases ran on.
type TargetInfo struct {
	// Name is fakeapi, envtest or kubeconfig.
	Name string `json:"name"`
	// Version is the server's gitVersion.
	Version string `json:"version"`
	// EmulatedVersion is the older minor version that the server emulates, such as 1.35. It is
	// empty without emulation.
	EmulatedVersion string `json:"emulatedVersion,omitempty"`
	// Server is the server's URL. It is empty if the suite started the server.
	Server string `json:"server,omitempty"`
	// Flags are the flags that the suite started the server with.
	Flags []string `json:"flags,omitempty"`
}

// Release returns the versions of the server.
func (t TargetInfo) Release() (format.Release, error) {
	binary, err := version.ParseGeneric(t.Version)
	if err != nil {
		return format.Release{}, err
	}
	emulated, err := version.ParseGeneric(cmp.Or(t.EmulatedVersion, t.Version))
	return format.Release{Binary: binary, Emulated: emulated}, err
}

// VersionText returns the versions of the server for people, such as "v1.37.3 emulating 1.35".
func (t TargetInfo) VersionText() string {
	if t.EmulatedVersion == "" {
		return t.Version
	}
	return t.Version + " emulating " + t.EmulatedVersion
}

// WebhookInfo describes the webhooks under test.
type WebhookInfo struct {
	// Names are the names of the webhooks, each with its type, such as pods.example.com (validating).
	Names []string `json:"names"`
	// Config is the path of the gatehouse.yaml that describes the check.
	Config string `json:"config,omitempty"`
	// Strict says that warnings fail the check.
	Strict bool `json:"strict,omitempty"`
	// Unreached says that no request has reached any of the webhooks, so the check proves nothing.
	Unreached bool `json:"unreached,omitempty"`
	// SetAside lists the objects in the manifests that the check does not use.
	SetAside []string `json:"setAside,omitempty"`
	// Notes are observations that do not affect the verdict, such as the latency of a webhook or
	// what users see while it is down.
	Notes []string `json:"notes,omitempty"`
}

// NotRunReason returns the reason why the case was not run, or the cause if there is no reason.
func (r Result) NotRunReason() string {
	if r.Reason != "" {
		return r.Reason
	}
	return string(r.Cause)
}

const omittedMessage = "%d more failures are not shown"

// OmittedFailures returns a placeholder for n failures that a result omits.
func OmittedFailures(n int) Failure { return Failure{Message: fmt.Sprintf(omittedMessage, n)} }

// Omitted returns the number of failures that a placeholder stands for, or 0 if f is a real
// failure.
func (f Failure) Omitted() int {
	var n int
	if read, err := fmt.Sscanf(f.Message, omittedMessage, &n); err != nil || read != 1 || f != OmittedFailures(n) {
		return 0
	}
	return n
}
