// Package check runs checks against admission webhooks and turns their outcomes into findings.
//
// A [Check] tests one rule, and does not depend on a specific [Input]. [Run] calls each check
// with each input. The check gets a [Pass], which it uses to send requests to the webhook
// ([UnderTest]). The check returns an [Outcome]. Run confirms each finding by running the check
// again, shrinks its input, and returns a [Summary] for each check.
//
// Start reading at Check and Step. The checks themselves are in package properties, and package
// undertest implements UnderTest. Package crash detects whether a call crashed. Only this package
// decides whether the webhook is to blame for the crash; see [Pass.Assess].
//
// The package uses these terms:
//
//   - An input is a sample, or a variation of it: the sample with some edits.
//   - A batch is a variation that sets many absent fields at once, to save requests. A probe is a
//     request that only finds out which variations are worth giving to the checks.
//   - A step is a request to the API server. Its setup is the other objects that exist at the time.
//   - A call is a review that is sent to a webhook, with its response.
//   - A control request repeats a step without some webhooks, to show whether they cause its
//     result.
//   - An observer is a check that evaluates the requests of all checks; see [Check.Observe].
//   - A reader is a sample whose result depends on an object in its setup; see [Reader].
//   - The key of a finding identifies it in a baseline. Its cause groups it with the other findings
//     of the same bug, so that reports show them as one. Its symptom tells it apart from another
//     bug with the same key.
package check

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// Object is a Kubernetes object as decoded JSON.
type Object = edit.Object

// UnderTest is a webhook behind an API server. The tests of this package replace it.
type UnderTest interface {
	// ResourceOf returns the resource of an object, or nil if the API server does not serve its kind.
	ResourceOf(Object) *Resource
	// SchemaOf returns the schema of an object. It is empty if the API server publishes none.
	SchemaOf(Object) *edit.Schema
	// Matches reports whether the webhook rules of any webhook match the resource or subresource
	// with one of the operations. Checks use it only to save requests: the API server decides which
	// webhooks it calls.
	Matches(r *Resource, subresource string, operations ...admissionregistrationv1.OperationType) bool
	// Environment returns the webhooks, manifests and users that the checks work with.
	Environment() Environment
	// Send sends the request of a step and returns its result. It does nothing once Err returns an
	// error.
	Send(context.Context, Step) *Result
	// TakeRecordedCalls returns the results that were recorded since it was last called and for
	// which [Result.MayBeWrong] is true. It omits the requests that made a case fail, because the
	// case already reports them.
	TakeRecordedCalls() []*Result
	// LateStackTraces waits for the webhook's buffered log output. It returns an updated result for
	// each earlier step whose stack trace was printed only after Send had returned.
	LateStackTraces(context.Context) []*Result
	// Count records that a check has evaluated the result of a step for an input.
	Count(*Result, Input)
	// SkipReason returns why a check with the given need cannot run. The Reason of the gap is empty
	// if the check can run.
	SkipReason(Need) reports.Gap
	// Err returns the first error that prevents further testing, such as a failure of the API
	// server.
	Err() error
}

// Environment is what checks know about a webhook.
type Environment struct {
	// Webhooks lists all webhooks under test, including conversion webhooks.
	Webhooks []*installation.Webhook
	// Manifests are the objects of the installation.
	Manifests []manifest.Object
	// User makes the requests for the samples that name no user.
	User *User
	// Controller is the user of the controllers in the webhook's process.
	Controller *User
	// AddedFinalizers returns the finalizers that the mutating webhooks, or the controllers in their
	// process, add to a sample.
	AddedFinalizers func(context.Context, *Sample) []string
	// IsNamed reports whether a webhook rule names a resource, in its version and without a wildcard.
	IsNamed func(*Resource) bool
	// GetsOnlyPodsOf reports whether a resource is a workload of which the webhooks get only the
	// pods.
	GetsOnlyPodsOf func(*Resource) bool
	// HasFailed reports whether the case with an id ran and failed.
	HasFailed func(id string) bool
	// Managers returns the field managers that the webhook's process has used in its writes.
	Managers func() sets.Set[string]
	// IsExpectedDenial reports whether one of the user's cases expects the denial of a request that
	// resembles the step: a deletion of the same kind, or a request for the same subresource.
	IsExpectedDenial func(Step) bool
	// ExpectedLike returns the allowed writes of passing cases that have the same user, operation,
	// resource and subresource as the step, which must be a creation or a patch. The Body of the
	// returned writes is nil.
	ExpectedLike func(context.Context, Step) []CaseWrite
}

// CaseWrite is a creation or an update that was allowed in a passing case.
type CaseWrite struct {
	*Result
	// Whole is the whole object after the write, even if the request was for a subresource.
	Whole Object
	// Namespaces lists where a check must repeat the write to reproduce the name and the labels of
	// the case's namespace. It is never empty.
	Namespaces []CaseNamespace
}

// CaseNamespace is a namespace in which a check repeats the write of a case. Setup contains the
// Namespace object if the step must create it first. The name is "" for a cluster-scoped kind.
type CaseNamespace struct {
	Namespace string
	Setup     []Object
}

// Check is one rule for webhooks, with its documentation and its code.
type Check struct {
	// Rule documents the check. Its Effect may contain the placeholder {fail}, which reports
	// replace with what the webhook's failurePolicy does to a request that gets no valid response.
	reports.Rule
	// InGo is appended to the rule's Fix if the webhook is written in Go.
	InGo  string
	Needs Need
	Scope Scope
	// Only, if not zero, limits the kinds of webhooks for which reports list the rule as a test;
	// see [Summary.Tests].
	Only Kinds
	// IsKeyedByInput means that different inputs usually show different bugs, so the key of a
	// finding includes its kind and its edited fields. If Scope is Samples, it names the sample.
	IsKeyedByInput bool
	// ImpliedBy, if not nil, is a check whose bugs break this rule too. A finding has the Cause of
	// the one with the same key in that check, if there is one.
	ImpliedBy *Check
	// Generalize, if not nil, returns the final KeyPart and Field of a finding, after the check has
	// seen all inputs. Findings that get the same key become one.
	Generalize func(Finding) (keyPart, field string)
	// Run makes the requests of the check and evaluates them. If a webhook gives no valid response
	// to one of the requests, the input counts as not checked for that webhook.
	Run Func
	// Observe is set instead of Run for a rule that applies to every request, such as "the webhook
	// does not crash". It is called with the results of the other checks' requests, and of the
	// requests that Requests sends.
	Observe  func(*Pass, *Result) Outcome
	Requests func(*Pass)

	// isReplay marks the temporary check that run.replay creates to send a recorded request again.
	isReplay bool
}

// Func is the code of a check.
type Func func(*Pass) Outcome

// Documented returns the rule as the catalog of rules shows it, with the placeholder {fail}
// replaced.
func (c *Check) Documented() reports.Rule {
	rule := c.Rule
	rule.Effect = strings.ReplaceAll(rule.Effect, "{fail}", "fail")
	return rule
}

// Need is a prerequisite of a check. If it is not met, the rule is reported as not checked.
type Need int

const (
	// NeedWebhook requires a running webhook behind an API server.
	NeedWebhook Need = iota
	// NeedProxy requires the proxy that records the webhook's own requests to the API server.
	NeedProxy
	// NeedProcess requires that Gatehouse started the webhook's process.
	NeedProcess
	// NeedServer requires an API server, but not a running webhook.
	NeedServer
	// NeedManifests requires only the manifests.
	NeedManifests
)

// Kinds is a bit set that says what a rule applies to: certain types of webhooks, or the process
// that serves them.
type Kinds int

// The values of Kinds. A rule for Process is reported as a single test, not as one test per
// webhook.
const (
	Mutating Kinds = 1 << iota
	Validating
	Conversion
	Process
)

// Only sets the field Only of some checks, and returns them.
func Only(kinds Kinds, checks ...*Check) []*Check {
	for _, c := range checks {
		c.Only = kinds
	}
	return checks
}

// Scope says how often a check runs.
type Scope int

const (
	// Once runs the check a single time, without an input. Unless the check needs only the
	// manifests, it runs after the checks that take inputs.
	Once Scope = iota
	// Samples runs the check for each sample.
	Samples
	// Inputs runs the check for each sample and for each of its variations.
	Inputs
	// References runs the check for each setup object that affects the result of a sample (see
	// [Reader]), and for each variation of that object.
	References
)

// Input is a sample with edits.
type Input struct {
	Sample *Sample
	Edits  edit.Edits
	// IsFromDenied means that the edits copy their values from an object that a case expects to be
	// denied.
	IsFromDenied bool
	// IsBatch means that the input combines unrelated edits, possibly hundreds, to save requests.
	IsBatch bool
}

// Object returns the edited sample.
func (in Input) Object() Object { return in.Edits.Apply(in.Sample.Object) }

// IsEdited reports whether the input differs from its sample.
func (in Input) IsEdited() bool { return len(in.Edits) > 0 }

// IsMoved reports whether the input has another name or namespace than its sample.
func (in Input) IsMoved() bool {
	return in.Edits.Touch("metadata", "name") || in.Edits.Touch("metadata", "namespace")
}

// String describes the input, without the values of a Secret.
func (in Input) String() string {
	if in.IsBatch {
		return fmt.Sprintf("%s with %d more fields", in.Sample, len(in.Edits))
	}
	edits := slices.Clone(in.Edits)
	for i, e := range edits {
		if secrets.Is(in.Sample.Object) {
			edits[i].Value = secrets.OmitAt(e.Path, e.Value)
		}
	}
	return strings.TrimSpace(in.Sample.String() + " " + edits.String())
}

// Finding is one reason why a rule is broken.
type Finding struct {
	// Webhook is the webhook to blame. The default is the webhook that decided Result.
	Webhook *installation.Webhook
	// KeyPart is the part of Key that the check supplies to tell its findings apart. Baselines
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
	// Operation is the JSON patch operation that causes the finding, or nil; see [Finding.Blame].
	Operation *Operation
	// Effect, Fix and Level, if set, override the values in the check's rule.
	Effect, Fix string
	Level       reports.Level
	// Result is the request that shows the bug, or nil.
	Result *Result
	// StackTraces are the stack traces that show the bug. By default, they come from the failed
	// call of Result.
	StackTraces stacktrace.List
	// Position and Path locate the problem in a manifest.
	Position tree.Position
	Path     string
	// IsCertain means that Run accepts the finding without running the check again, because a
	// confirmation is unnecessary or the bug makes it impossible.
	IsCertain bool
	// NeedsWholeRun means that running only this check may not reproduce the finding, for example
	// because another check or a case made the request.
	NeedsWholeRun bool
	// ShowsCase means that the webhook may behave this way on purpose. The report then suggests a
	// case that expects Result, which the user can add to resolve the finding.
	ShowsCase bool
	// IsAboutRun marks a note that says more about the run than about the webhook.
	IsAboutRun bool

	// Check, Origin and Input are set by Run. Origin is the check that made the request.
	Check, Origin *Check
	Input         Input
	// Key identifies the finding among those of its check. It stays the same while the input is shrunk.
	Key string

	symptom   symptom
	impliedBy *Finding // see Check.ImpliedBy
}

// Cause returns a string that is equal for all findings of one bug, so that reports can show them
// as one. The findings may come from different checks, because a single patch operation, crash or
// denial can break several rules.
func (f Finding) Cause() string {
	isNote := f.isNote()
	switch {
	case f.impliedBy != nil:
		return f.impliedBy.Cause()
	case f.Result.IsUntrusted() && !isNote:
		return CauseUntrusted
	case f.Operation != nil && !isNote:
		return f.Operation.cause()
	case f.Place() != "" && !isNote:
		return CauseOfCrash(f.StackTraces)
	case f.IsCrash() && !isNote:
		return fmt.Sprint(f.Result.Broken.Webhook, " crash ", f.crashSymptom().checksum())
	case f.ShowsCase && f.Result.Denied():
		return fmt.Sprint(f.Webhook, " denies ", f.Result.ID)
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

// Pass is one run of a check.
type Pass struct {
	UnderTest
	// Samples are all samples of the run.
	Samples []*Sample
	// Input has no sample if the scope of the check is Once.
	Input

	ctx           context.Context
	redactor      secrets.Redactor
	check, origin *Check
	used          []*Result // the results on which the outcome of the check depends
	*attempt
}

// run runs the check of the pass.
func (p *Pass) run() {
	if p.check.Observe != nil {
		p.check.Requests(p)
		return
	}
	outcome := p.check.Run(p)
	p.conclude(Join(Each(p.used, Unanswered), outcome))
}

// Context returns the context of the run.
func (p *Pass) Context() context.Context { return p.ctx }

// Diff returns the changes between two states of an object, compared according to its schema. The
// values of Secrets are redacted, so messages can quote the changes.
func (p *Pass) Diff(from, to Object) []edit.Change {
	if from == nil || to == nil {
		return p.redactor.Diff(nil, from, to)
	}
	return p.redactor.Diff(p.SchemaOf(from), from, to)
}

// report fills in the defaults and the key of a finding, and adds it to the findings for the
// current input.
func (p *Pass) report(f Finding) {
	f.Check, f.Origin, f.Input = p.check, p.origin, p.Input
	f.NeedsWholeRun = f.NeedsWholeRun || p.origin.isReplay
	if f.Message != "" && f.Reason != "" {
		f.Message += ": "
	}
	f.Message = strings.TrimSuffix(f.Message+f.Reason, ": ") // the message of a webhook can be empty
	if r := f.Result; r != nil {
		f.KeyPart, f.CausePart = cmp.Or(f.KeyPart, r.ID), cmp.Or(f.CausePart, r.ID)
		if c := r.Deciding(); f.Webhook == nil && c != nil {
			f.Webhook = c.Webhook
		}
		if c := r.FailedCall(); c != nil && f.Operation == nil && (c.Webhook == f.Webhook || c.Webhook.IsConversion) {
			f.StackTraces = c.StackTraces
		}
	}
	f.KeyPart, f.symptom = cmp.Or(f.KeyPart, f.Path), symptomOf(f)
	if f.Check.IsKeyedByInput && f.Input.IsEdited() {
		f.Field = cmp.Or(f.Field, f.Input.Edits[0].Path.Field().String())
	}
	for _, text := range []*string{&f.KeyPart, &f.Field, &f.Message} { // a patch can use a Secret's value as a key
		*text = p.redactor.ServerText(*text)
	}
	f.Key = f.KeyFor(f.Input.Edits)
	p.findings = append(p.findings, f)
}

// KeyFor returns the key that the finding would have if its input had the given edits. A key
// contains the paths of the edits, but not their values. It names only the kind of the sample, so
// that it stays the same if samples are added or renamed, unless the rule is about the sample itself.
func (f Finding) KeyFor(edits edit.Edits) string {
	words := []string{"", f.KeyPart}
	if f.Webhook != nil {
		words[0] = f.Webhook.String()
	}
	switch sample := f.Input.Sample; {
	case sample == nil, !f.Check.IsKeyedByInput:
	case f.Check.Scope == Samples:
		words = append(words, sample.String())
	default:
		kind := fmt.Sprint(sample.Object["apiVersion"], " ", sample.Object["kind"])
		words = append(words, kind, sample.forKey(edits).Paths())
	}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}
