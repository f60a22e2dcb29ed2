package runner

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// This file contains the code for cases that test a user's webhooks.

// Tested is the runner's interface to the user's webhooks under test. They are called only for
// requests that go through Send, not for the runner's other requests.
type Tested interface {
	// WaitForCaches gives the webhooks' informer caches time to see earlier writes. It is called
	// before each step that sends a request. changed is the API path of the existing object that the
	// step is about, or "".
	WaitForCaches(_ context.Context, changed string, _ format.Expect)
	// NoteNamespaceWrite is called after the case has created its namespace, or has labeled another.
	NoteNamespaceWrite()
	// HoldWrites keeps the webhook's controllers from writing the object at a path until the next Send has
	// returned. An update without a resourceVersion reads one first, and must not conflict.
	HoldWrites(path string)
	// StoreRaw calls store, which writes an object directly to the store of the API server. caseName
	// is as in [Request.Case].
	StoreRaw(_ context.Context, caseName string, _ client.Resource, _ format.Object, store func() error) error
	// AwaitKind waits for the kind of an object to be served, in case the webhook's program creates
	// the CRD at run time.
	AwaitKind(context.Context, format.Object)
	// OtherCRDCreators names the workloads in the user's manifests that Gatehouse does not run and
	// that have permission to create CRDs. They may explain why a kind is missing.
	OtherCRDCreators(context.Context) []string
	// Send sends a request of a case, and returns the responses of the API server and of the
	// webhooks. If the API server did not respond, the response's Code is 0.
	Send(context.Context, Request) (*client.Response, Responses)
	// Undo reverts the writes of the case.
	Undo(context.Context) error
	// Redactor returns a redactor for all Secrets that the webhooks can read, not only the Secrets
	// of the case.
	Redactor() secrets.Redactor
}

// Request is the argument of Tested.Send: an HTTP request, and its place in the case.
type Request struct {
	client.Request
	// Case is the unique name of this run of the case, which tables write as ${case}.
	Case string
	// Part is the place in the case that sends the request, such as steps[1]. IsSetup means that
	// the request belongs to the setup, before the first step.
	Part    string
	IsSetup bool
	// Resource is the API resource that the request is for.
	Resource client.Resource
	// Stores means that the request changes stored objects if it succeeds.
	Stores bool
	// Object is the API path of the request's object, or "" if it has no name. IsForeign means that
	// the case did not create the object.
	Object    string
	IsForeign bool
}

// Responses summarizes how the webhooks under test responded to one request.
type Responses struct {
	// IsCalled says for each admission webhook, by name, whether it was called for the request.
	IsCalled map[string]bool
	// Denials and Warnings are collected from the responses of all webhooks. The message of a denial
	// is the text that expect.denied searches.
	Denials  []metav1.Status
	Warnings []string
	// Problem says which webhook crashed, was too slow or sent an invalid response, or is "".
	Problem string
	// Explanation describes what each webhook did with the request, one line each, for the
	// transcript.
	Explanation string
}

// deliver sends a request through Tested.Send if webhooks are under test, and otherwise directly to
// the API server.
func (u *userCase) deliver(ctx context.Context, a *action) (*client.Response, error) {
	a.request.User = cmp.Or(a.request.User, u.tables.User)
	if u.tables.Tested == nil {
		return u.tables.client.Do(cluster.SendOnce(ctx), a.request)
	}
	request := Request{
		Request: *a.request, Case: u.run.vars.Case, Part: u.run.journal.part, IsSetup: !u.run.isSetUp,
		Resource: a.resource, Stores: a.writes, Object: a.objectPath(nil),
	}
	request.IsForeign = request.Object != "" && !u.run.left.owns(request.Object)
	got, responses := u.tables.Tested.Send(ctx, request)
	if got.Code == 0 {
		return nil, got.Err()
	}
	u.responses = responses
	return got, nil
}

// check is like compare.Response, but expect.denied and expect.warned are met only if the denial or
// warning came from a webhook under test.
func (a Responses) check(expect format.Expect, got *client.Response, s format.Strictness) ([]reports.Failure, error) {
	const path = "expect.denied"
	hasText := func(d metav1.Status) bool { return strings.Contains(d.Message, *expect.Denied) }
	isDeliberate := func(d metav1.Status) bool { return d.Code < http.StatusInternalServerError }
	isExpected := func(warning string) bool { return strings.Contains(warning, expect.Warned) }
	switch {
	case a.Problem != "" && expect.Error == nil:
		return []reports.Failure{{Path: "expect", Message: a.Problem}}, nil
	case expect.Warned != "" && got.Succeeded() && !slices.ContainsFunc(a.Warnings, isExpected):
		return []reports.Failure{compare.Difference("expect.warned", "no warning of a webhook contains this text",
			expect.Warned, a.Warnings)}, nil
	case expect.Denied == nil, got.Succeeded():
	case len(a.Denials) == 0:
		message := fmt.Sprintf("no webhook denied the request. It failed with code %d: %s", got.Code, got.Problem())
		return []reports.Failure{{Path: path, Message: message}}, nil
	case *expect.Denied == "" && !slices.ContainsFunc(a.Denials, isDeliberate):
		return []reports.Failure{{
			Path: path, Message: fmt.Sprintf("the webhook answers with the error %d: %s", got.Code, got.Problem()),
			Fix: "if it denies the request on purpose, let it use the code 403, or expect {denied: TEXT}",
		}}, nil
	case slices.ContainsFunc(a.Denials, hasText):
		expect.Denied = new("") // the error has only one of several denials, and lacks its causes
	default:
		return []reports.Failure{
			compare.Difference(path, "the message does not contain this text", *expect.Denied, a.Denials[0].Message),
		}, nil
	}
	return compare.Response(expect, got, s)
}

// checkSkipped checks expect.skipped: the named webhook was not called. If no webhook has that
// name, for example because it names a policy, it checks that no webhook at all was called.
func (a Responses) checkSkipped(name *string) []reports.Failure {
	if name == nil {
		return nil
	}
	_, isWebhook := a.IsCalled[*name]
	for _, other := range slices.Sorted(maps.Keys(a.IsCalled)) {
		if a.IsCalled[other] && (other == *name || !isWebhook) {
			return []reports.Failure{{Path: "expect.skipped", Message: "the webhook " + other + " was called"}}
		}
	}
	return nil
}
