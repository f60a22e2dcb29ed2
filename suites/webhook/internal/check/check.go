// Package check runs checks of admission, and turns what they report into findings.
//
// A [Check] tests one rule, and does not depend on a specific [Input]. [Run] calls each check
// with each input. The check gets a [Pass], which it uses to send requests to the webhook
// ([UnderTest]). The check returns an [Outcome]. Run confirms each finding by running the check
// again, shrinks its input, and returns a [Summary] for each check.
//
// Start reading at Check and Step. The checks themselves are in package properties, and
// package undertest has the webhook. Package crash says whether a call has crashed. Only this
// package decides whether the webhook is at fault for that; see [Pass.Assess].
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
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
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
	// Matches reports whether a request with one of the operations may show something new. It only saves
	// requests: the API server decides what applies to them.
	Matches(r *Resource, subresource string, operations ...admissionregistrationv1.OperationType) bool
	// Environment returns what belongs to the webhook.
	Environment() Environment
	// Send makes a step. After an error of the environment, it does nothing.
	Send(context.Context, Step) *Result
	// TakeRecord returns the results of all requests since its last call for which MayBeWrong is true. It
	// leaves out those for which a case has failed.
	TakeRecord() []*Result
	// LateStackTraces waits for the output of the webhook. It returns a new result for each earlier step whose
	// stack trace came too late for the first one.
	LateStackTraces(context.Context) []*Result
	// Count records that a check has evaluated the result of a step for an input.
	Count(*Result, Input)
	// SkipReason returns why a check cannot run. The gap has no reason if it can.
	SkipReason(Need) reports.Gap
	// Err returns the first error of the environment.
	Err() error
}

// Environment is what checks know about a webhook.
type Environment struct {
	// Webhooks are all that are under test, also those for conversions.
	Webhooks []*manifests.Webhook
	// Manifests are the objects of the installation.
	Manifests []manifest.Object
	// User makes the requests for the samples that name no user.
	User *User
	// Controller is the user of the controllers in the webhook's process.
	Controller *User
	// AddsFinalizer reports whether that process puts a finalizer on an object that a step stores.
	AddsFinalizer func(context.Context, Step) bool
	// Managers returns the field managers with which that process has written.
	Managers func() sets.Set[string]
	// IsExpectedDenial reports whether a case expects that a request like a step is denied: a deletion of the
	// same kind, or a request for the same subresource.
	IsExpectedDenial func(Step) bool
	// ExpectedLike returns the allowed requests of passing cases that have the user, the operation, the resource and
	// the subresource of a creation or a patch. They have no Body.
	ExpectedLike func(context.Context, Step) []CaseWrite
}

// CaseWrite is an allowed write of a case that has passed.
type CaseWrite struct {
	*Result
	// Whole is the object after the write, also if the request was for a subresource.
	Whole Object
	// Places stand for the namespace of the case. There is at least one.
	Places []Place
}

// Place is a namespace, with the objects that a step must create for it. The name is "" for a cluster-scoped kind.
type Place struct {
	Namespace string
	Setup     []Object
}

// Check is one rule for webhooks, with its documentation and its code.
type Check struct {
	// Rule may have {fail} in its Effect, which stands for what happens to a request without a valid
	// answer. That depends on failurePolicy.
	reports.Rule
	// InGo is added to the advice for webhooks that are written in Go.
	InGo  string
	Needs Need
	Scope Scope
	// Only, if not zero, has the kinds of webhooks for which the rule is a test.
	Only Kinds
	// IsKeyedByInput means that each input shows a fault of its own, so the input is a part of the key.
	IsKeyedByInput bool
	// Run makes the requests of the check and evaluates them. If one of them gets no valid answer, the
	// input does not count as checked for that webhook.
	Run Func
	// Observe replaces Run for a rule about each request. It gets the results of the requests of all
	// checks, and of those that Requests makes.
	Observe  func(*Pass, *Result) Outcome
	Requests func(*Pass)

	// isReplay means that the check repeats a request which no check has observed.
	isReplay bool
}

// Func is the code of a check.
type Func func(*Pass) Outcome

// Documented returns the rule as a catalog has it.
func (c *Check) Documented() reports.Rule {
	rule := c.Rule
	rule.Effect = strings.ReplaceAll(rule.Effect, "{fail}", "fail")
	return rule
}

// Need is what a check works with. If it is missing, the rule is not checked.
type Need int

const (
	// NeedWebhook is the running webhook behind an API server.
	NeedWebhook Need = iota
	// NeedProxy is a webhook whose requests to the API server are recorded.
	NeedProxy
	// NeedProcess is a webhook whose process Gatehouse has started.
	NeedProcess
	// NeedServer is an API server.
	NeedServer
	// NeedManifests is nothing but the manifests.
	NeedManifests
)

// Kinds is a set of kinds of what is tested.
type Kinds int

// The kinds. A rule for the Process is one test.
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
	// Once runs the check without an input, after those that have one.
	Once Scope = iota
	// Samples runs the check for each sample.
	Samples
	// Inputs runs the check for each sample and for each of its variations.
	Inputs
	// References runs the check for each object that samples need, and for each of its variations.
	References
)

// Input is a sample with edits.
type Input struct {
	Sample *Sample
	Edits  edit.Edits
	// IsFromDenied means that the values of the edits come from a case that is denied.
	IsFromDenied bool
	// IsBatch means that the edits are independent. There may be hundreds.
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
	// Webhook is the webhook at fault. The default is the one that decided Result.
	Webhook *manifests.Webhook
	// KeyPart distinguishes the findings of a check. It is a part of the key, so it has only ids and
	// paths. The default is the id of the step of Result, or Path.
	KeyPart string
	Message string
	// CausePart is the same for the findings of a check that one mistake explains, whatever their inputs and
	// webhooks are. It is data, and no message of a webhook. The default is the id of the step of Result.
	CausePart string
	// Field and Version say where the mistake shows. The default of Field are the edited fields.
	Field, Version string
	// Operation is the operation at fault, or nil; see Blame.
	Operation *Operation
	// Effect, Change and Level replace those of the check.
	Effect, Fix string
	Level       reports.Level
	// Result is the request that shows the fault, or nil.
	Result *Result
	// StackTraces are the stack traces that show the bug. The default are those of the failed call of Result.
	StackTraces stacktrace.List
	// Position and Path are the place of the fault in a manifest.
	Position tree.Position
	Path     string
	// IsCertain means that the finding needs no confirmation, or that the fault prevents one.
	IsCertain bool
	// NeedsWholeRun means that any other check or case may have made the request.
	NeedsWholeRun bool
	// ShowsCase means that a case can expect Result, so that it is no finding.
	ShowsCase bool

	// Check, Origin and Input are set by Run. Origin is the check that made the request.
	Check, Origin *Check
	Input         Input
	// Key identifies the finding among those of its check. It stays the same while the input is shrunk.
	Key string
}

// Cause returns what is the same for the findings that people should see as one. A wrong operation, a
// crash or a denial can break several rules.
func (f Finding) Cause() string {
	if f.Operation != nil && cmp.Or(f.Level, f.Check.Level) != reports.LevelNote {
		return f.Operation.cause()
	}
	if f.IsCrash() && f.Result.Defect != Untrusted && cmp.Or(f.Level, f.Check.Level) == reports.LevelFailure {
		return fmt.Sprint(f.Result.Broken.Webhook, " crash ", f.Result.Defect, f.Result.Broken.Code, f.Place())
	}
	if f.ShowsCase && f.Result.Denied() {
		return fmt.Sprint(f.Webhook, " denies ", f.Result.ID)
	}
	return fmt.Sprint(f.Check.ID, " ", f.Level, " ", f.CausePart, f.Place())
}

// Place returns where in the webhook's code the request of the finding has crashed, or "".
func (f Finding) Place() string { return f.StackTraces.Place() }

// Covers reports whether another finding of the same check adds nothing to f: it has the same key,
// and is not a crash at another place.
func (f Finding) Covers(other Finding) bool { return f.Key == other.Key && f.hasPlaceOf(other) }

func (f Finding) hasPlaceOf(other Finding) bool {
	return other.Place() == "" || other.Place() == f.Place()
}

// IsCrash reports whether the finding is about a request without a valid answer.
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
	used          []*Result // by the check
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

// Diff returns the changes between two forms of an object, by its schema. Messages can show them.
func (p *Pass) Diff(from, to Object) []edit.Change {
	if from == nil || to == nil {
		return p.redactor.Diff(nil, from, to)
	}
	return p.redactor.Diff(p.SchemaOf(from), from, to)
}

// report completes a finding, and adds it to the attempt.
func (p *Pass) report(f Finding) {
	f.Check, f.Origin, f.Input = p.check, p.origin, p.Input
	f.NeedsWholeRun = f.NeedsWholeRun || p.origin.isReplay
	f.Message = strings.TrimSuffix(f.Message, ": ") // the message of a webhook can be empty
	if r := f.Result; r != nil {
		f.KeyPart, f.CausePart = cmp.Or(f.KeyPart, r.ID), cmp.Or(f.CausePart, r.ID)
		if c := r.Deciding(); f.Webhook == nil && c != nil {
			f.Webhook = c.Webhook
		}
		if c := r.FailedCall(); c != nil && f.Operation == nil && (c.Webhook == f.Webhook || c.Webhook.IsConversion) {
			f.StackTraces = c.StackTraces
		}
	}
	f.KeyPart = cmp.Or(f.KeyPart, f.Path)
	if f.Check.IsKeyedByInput && f.Input.IsEdited() {
		f.Field = cmp.Or(f.Field, f.Input.Edits[0].Path.Field().String())
	}
	for _, text := range []*string{&f.KeyPart, &f.Field, &f.Message} { // a patch can use a Secret's value as a key
		*text = p.redactor.ServerText(*text)
	}
	f.Key = f.KeyFor(f.Input.Edits)
	p.findings = append(p.findings, f)
}

// KeyFor returns the key that the finding has for its sample with some edits. It has no values. With edits, it
// has only the kind of the sample, because a new case can change which sample gets variations.
func (f Finding) KeyFor(edits edit.Edits) string {
	words := []string{"", f.KeyPart}
	if f.Webhook != nil {
		words[0] = f.Webhook.String()
	}
	switch sample := f.Input.Sample; {
	case sample == nil, !f.Check.IsKeyedByInput:
	case len(edits) == 0:
		words = append(words, sample.String())
	default:
		words = append(words, fmt.Sprint(sample.Object["apiVersion"], " ", sample.Object["kind"]), edits.Paths())
	}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}
