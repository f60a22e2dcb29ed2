package check

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// Redaction makes the copies of findings and results that may be shown. Checks see only raw text; only
// the code that writes reports, files and messages for people has a Redaction.
//
// The objects of a request stay raw in a copy, because the code that prints them compares them first.
type Redaction struct {
	redactor secrets.Redactor
	// results and calls have the copies. Thousands of findings can have one request.
	results map[*Result]*Result
	calls   map[*Call]*Call
}

// NewRedaction returns a Redaction that has made no copies.
func NewRedaction(r secrets.Redactor) Redaction {
	return Redaction{redactor: r, results: map[*Result]*Result{}, calls: map[*Call]*Call{}}
}

// Summary returns a summary with redacted findings.
func (x Redaction) Summary(s Summary) Summary {
	for _, findings := range []*[]Finding{&s.Findings, &s.Unconfirmed, &s.Races} {
		*findings = slices.Clone(*findings)
		for i, f := range *findings {
			(*findings)[i] = x.Finding(f)
		}
	}
	return s
}

// Finding returns a finding whose texts and result are redacted.
func (x Redaction) Finding(f Finding) Finding {
	var object Object
	if f.Result != nil {
		object = f.Result.Subject()
	}
	if f.quoted.Path != nil {
		f.Message = strings.Replace(f.Message, f.quoted.String(), x.redactor.Change(object, f.quoted).String(), 1)
	}
	f.Message = x.redactor.Sentence(x.redactor.ServerText(x.requote(f.Message, f.Result)))

	// A patch can use a value as a key. The rest of the finding's key is names, which must stay.
	part, field := x.redactor.Key(f.KeyPart), x.redactor.Key(f.Field)
	if strings.Contains(f.Key, reports.OneLine(f.KeyPart)) {
		f.Key = replaceLast(f.Key, reports.OneLine(f.KeyPart), reports.OneLine(part))
	} else { // see Check.Generalize
		f.Key = replaceLast(f.Key, reports.OneLine(f.Field), reports.OneLine(field))
	}
	f.KeyPart, f.Field = part, field

	f.Result, f.StackTraces = x.Result(f.Result), f.StackTraces.Redacted(x.redactor.Text)
	if f.Operation != nil {
		f.Operation = new(*f.Operation)
		f.Operation.Call, f.Operation.Changes = x.call(f.Operation.Call), x.Changes(object, f.Operation.Changes)
	}
	if f.impliedBy != nil {
		f.impliedBy = new(x.Finding(*f.impliedBy))
	}
	return f
}

func replaceLast(text, from, to string) string {
	before, after, isFound := strings.CutLast(text, from)
	if !isFound {
		return text
	}
	return before + to + after
}

// requote replaces the parts of a request's responses that a message quotes, and that may be cut, by
// the same parts of the redacted responses. r may be nil.
func (x Redaction) requote(message string, r *Result) string {
	if r == nil {
		return message
	}
	shown := x.Result(r)
	message = x.requoteCalls(message, r.Calls)
	if r.Denial == nil && r.Message != shown.Message {
		message = strings.ReplaceAll(message, r.ReasonWithoutName(), shown.ReasonWithoutName())
	}
	return message
}

func (x Redaction) requoteCalls(message string, calls []*Call) string {
	for _, c := range calls {
		if problem := c.Problem(); problem != "" {
			message = strings.ReplaceAll(message, problem, x.call(c).Problem())
		}
	}
	return message
}

// Result returns a result whose messages, calls and output are redacted. r may be nil.
func (x Redaction) Result(r *Result) *Result {
	if r == nil || x.results[r] != nil {
		return x.results[r]
	}
	shown := *r
	x.results[r] = &shown
	shown.Calls, shown.Denial, shown.Broken = nil, x.call(r.Denial), x.call(r.Broken)
	for _, c := range r.Calls {
		shown.Calls = append(shown.Calls, x.call(c))
	}
	status := metav1.Status{Message: r.Message, Details: &metav1.StatusDetails{Causes: r.Causes}}
	shown.Message = x.redactor.Status(status, secrets.Is(r.Old) || secrets.Is(r.Body)).Message
	if r.IsChanged() { // the API server may quote what a webhook has written
		shown.Message = x.redactor.Text(shown.Message)
	}
	shown.Problem = x.redactor.Sentence(x.requoteCalls(r.Problem, r.Calls))
	shown.Warnings = x.redactor.Texts(r.Warnings)
	shown.Output, shown.LastOutput = x.redactor.Text(r.Output), x.redactor.Text(r.LastOutput)
	return &shown
}

// call returns a call whose bodies, messages and stack traces are redacted. The decoded Request
// and the patch stay raw. c may be nil.
func (x Redaction) call(c *Call) *Call {
	if c == nil || x.calls[c] != nil {
		return x.calls[c]
	}
	shown := *c
	x.calls[c] = &shown
	isSecret := c.Request != nil && c.Request.Kind.Kind == "Secret"
	shown.Review = []byte(x.redactor.Body(string(c.Review), isSecret))
	shown.Body = []byte(x.redactor.Body(string(c.Body), isSecret))
	shown.Response = *c.Response.DeepCopy()
	shown.Response.Warnings = x.redactor.Texts(c.Response.Warnings)
	if status := shown.Response.Result; status != nil { // Reason has the causes too
		status.Message, status.Details = x.redactor.Text(c.Reason()), nil
	}
	shown.Err = secrets.RedactError(c.Err, x.redactor.ServerText) // it quotes a malformed response
	shown.Crash, shown.StackTraces = x.redactor.Text(c.Crash), c.StackTraces.Redacted(x.redactor.Text)
	return &shown
}

// Changes returns redacted copies of some changes of an object.
func (x Redaction) Changes(object Object, changes []edit.Change) (shown []edit.Change) {
	for _, change := range changes {
		shown = append(shown, x.redactor.Change(object, change))
	}
	return shown
}
