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

// This file has what differs if the cases test a user's webhooks.

// Tested stands for the webhooks under test. They see only the requests that Send gets.
type Tested interface {
	// WaitForCaches lets the webhooks see earlier writes. It is called before each step.
	WaitForCaches(context.Context)
	// AwaitKind gives their program time to define the kind of an object.
	AwaitKind(context.Context, format.Object)
	// OtherCRDCreators names the workloads beside that program that do not run, and may create CRDs.
	OtherCRDCreators(context.Context) []string
	// Send sends a request of a case. Without a response, the code is 0.
	Send(context.Context, Request) (*client.Response, Responses)
	// Undo takes back the writes of the case.
	Undo(context.Context) error
	// Redactor knows all Secrets that the webhooks can read, not only those of the case.
	Redactor() secrets.Redactor
}

// Request is a request of a case.
type Request struct {
	client.Request
	// Case is the value of ${case}.
	Case string
	// Part is the part of the case, such as steps[1]. IsSetup means that it comes before the steps.
	Part    string
	IsSetup bool
	// Resource is the requested one.
	Resource client.Resource
	// Stores means that the request changes stored objects if it succeeds.
	Stores bool
	// Object is the path of its object, or "". IsForeign means that the case has not created the object.
	Object    string
	IsForeign bool
}

// Responses says what the webhooks under test have made of a request.
type Responses struct {
	// IsCalled says for each admission webhook, by name, whether it has got the request.
	IsCalled map[string]bool
	// Denials and Warnings are those in the answers.
	Denials  []metav1.Status
	Warnings []string
	// Problem says which webhook has crashed, was too slow or has given an invalid answer, or is "".
	Problem string
	// Explanation has a line for each webhook.
	Explanation string
}

// deliver sends a request, if necessary through the webhooks under test.
func (u *userCase) deliver(ctx context.Context, a *action) (*client.Response, error) {
	a.request.User = cmp.Or(a.request.User, u.tables.User)
	if u.tables.Tested == nil {
		return u.tables.client.Do(cluster.SendOnce(ctx), a.request)
	}
	request := Request{
		Request: *a.request, Case: u.run.vars.Case, Part: u.run.journal.part, IsSetup: !u.isSetUp,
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

// check is like compare.Answer, but only the webhooks under test can deny a request.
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
		expect.Denied = new("") // the response has only one of several denials
	}
	return compare.Response(expect, got, s)
}

// checkSkipped checks that the named webhook was not called. If no webhook has the name, for
// example because it is that of a policy, none may have been called.
func (a Responses) checkSkipped(name *string) []reports.Failure {
	if name == nil {
		return nil
	}
	_, isWebhook := a.IsCalled[*name]
	for _, other := range slices.Sorted(maps.Keys(a.IsCalled)) {
		if a.IsCalled[other] && (other == *name || !isWebhook) {
			return []reports.Failure{{Path: "expect.skipped", Message: "the webhook " + other + " is called"}}
		}
	}
	return nil
}
