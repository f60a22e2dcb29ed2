package capture

import (
	"slices"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/lint"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// Evidence is everything that a check recorded about a webhook. Rules are functions of it.
type Evidence struct {
	// Target describes the API server.
	Target reports.TargetInfo
	// StartedAt is the time at which the check started.
	StartedAt time.Time

	// Manifests are the manifests of the webhook, and Lint are the mistakes that package lint found
	// in them.
	Manifests *manifests.Set
	Lint      []lint.Finding
	// Rejections are the webhooks that the API server does not accept in a configuration.
	Rejections []Rejection
	// StartError says why the webhook's server did not become ready, if that is a fault of the webhook. Then there are
	// no calls.
	StartError error
	// Certificates are the certificates that the webhook's server presents.
	Certificates map[*manifests.Webhook]Certificate

	// Matches counts the requests on the API server that matched each webhook.
	Matches map[*manifests.Webhook]MatchCount
	// Unmatched are the webhooks that no request matched.
	Unmatched []*manifests.Webhook
	// FailedRequests describes the requests that could not be made on the API server.
	FailedRequests []string
	// InvalidSamples has the positions of the samples that the API server rejects without the webhook.
	InvalidSamples map[string]bool
	// ResendErrors are the error messages when samples were sent again without the webhook, by position and command.
	ResendErrors map[string]map[string]string

	// Calls are the reviews that were sent to the webhook, in order.
	Calls []*Call
	// InvalidPatches are the patches that turn a valid object into an invalid one.
	InvalidPatches []InvalidPatch
	// Bypasses are the calls for samples that the webhook denies, but that users can make with an update that no
	// validating webhook sees or denies.
	Bypasses []*Call
	// MalformedCalls are the requests to the webhook that are not valid reviews, in order.
	MalformedCalls []*MalformedCall
	// UnregisteredPaths are the paths of webhooks that the server has but the manifests do not register, by kind.
	UnregisteredPaths map[string]string

	// APIRequests are the requests from the webhook to the API server. Gatehouse sees them only if
	// APIRequestsKnown is true.
	APIRequests      []apiproxy.Request
	APIRequestsKnown bool
	// ChangedFiles are the files in the webhook's working directory that changed during reviews.
	// Gatehouse sees them only if ChangedFilesKnown is true.
	ChangedFiles      []string
	ChangedFilesKnown bool

	// Samples are the results of creating the author's sample objects while the webhook was
	// registered. TableResults are those of the author's test cases.
	Samples      []SampleResult
	TableResults []reports.Result
	// CreateTimes compares the time of a request with and without the webhook.
	CreateTimes CreateTimes

	// Omitted is the number of reviews that were not sent because the webhook is slow or its answers are very large.
	Omitted int
	// Loads are the measurements with concurrent reviews.
	Loads    []Load
	Memory   Memory
	Rotation Rotation
	Shutdown Shutdown
	Restart  Restart
	// Outages describes what users see while a webhook is down.
	Outages []Outage

	// MustBroken is set during the evaluation of the rules, if the webhook breaks a rule that it must
	// meet.
	MustBroken bool
}

// HasNoAnswers reports whether reviews were sent to a webhook, but none was answered.
func (e *Evidence) HasNoAnswers(h *manifests.Webhook) bool { return hasNoAnswers(e.Calls, h) }

func hasNoAnswers(calls []*Call, h *manifests.Webhook) bool {
	wasCalled := false
	for _, c := range calls {
		if c.Webhook == h {
			wasCalled = true
			if c.Fault == exchange.NoFault {
				return false
			}
		}
	}
	return wasCalled
}

func (e *Evidence) addRejections(rejections ...Rejection) {
	for _, r := range rejections {
		if !slices.Contains(e.Rejections, r) {
			e.Rejections = append(e.Rejections, r)
		}
	}
}

// Rejection means that the API server does not accept a webhook in a configuration.
type Rejection struct {
	Webhook *manifests.Webhook
	// Field is the invalid field, such as webhooks[0].sideEffects.
	Field   string
	Message string
}

// MatchCount counts requests on the API server.
type MatchCount struct {
	// Rules is the number of requests that match the rules of the webhook.
	Rules int
	// Samples is the number of those for samples that the author provides.
	Samples int
	// All is the number of requests that also match its selectors and match conditions.
	All int
	// Failed are the titles of the requests for which a match condition fails.
	Failed []string
}

// MalformedKind is a kind of request that is not a valid review.
type MalformedKind string

const (
	MalformedJSON  MalformedKind = "malformed JSON"
	EmptyBody      MalformedKind = "empty body"
	OversizedBody  MalformedKind = "oversized body"
	WrongMethod    MalformedKind = "wrong method"
	Probe          MalformedKind = "probe"
	MissingRequest MalformedKind = "review without a request"
)

// MalformedCall is a request to a webhook that is not a valid review.
type MalformedCall struct {
	*exchange.Exchange
	Webhook *manifests.Webhook
	Kind    MalformedKind
	// Title describes the request.
	Title string
	// Next is a valid review that was sent afterwards.
	Next *Call
}

// Load is a measurement with concurrent reviews.
type Load struct {
	Webhook *manifests.Webhook
	// Concurrency is the number of concurrent reviews, and Reviews is the number of all reviews.
	Concurrency int
	Reviews     int
	// P50, P95 and P99 are percentiles of the response time.
	P50, P95, P99 time.Duration
	// WrongUID is an answer that has the uid of another review, or nil.
	WrongUID *Call
	// Unanswered is a review without an answer, or nil.
	Unanswered *Call
	// OtherDecision is an answer that differs from the answer to the same review without load, or
	// nil.
	OtherDecision *Call
	// OtherResult is an answer that allows a request with another result than without load, or nil. Without load, the
	// webhook always answers this review in the same way.
	OtherResult *Call
}

// Memory shows how the resident memory of the webhook's process grew.
type Memory struct {
	// NotMeasured explains why there is no measurement. It is "" if there is one.
	NotMeasured string
	// Bytes[i] is the memory after Reviews[i] reviews.
	Reviews []int
	Bytes   []uint64
}

// InvalidPatch is a patch that turns a valid object into an invalid one.
type InvalidPatch struct {
	Call *Call
	// Problem is the message of the API server.
	Problem string
}

// SampleResult is the result of creating a sample object while the webhook was registered.
type SampleResult struct {
	// Position is the position of the sample, FILE:LINE.
	Position string
	// Title describes the request.
	Title string
	// MustBeDenied is true if the webhook must deny the object with an error that matches the
	// regular expression WantMessage.
	MustBeDenied bool
	WantMessage  string
	// Code is the status code of the API server's answer. Error is its error message, or "" if it
	// created the object.
	Code  int
	Error string
	// DryRunError is the error message of the same request as a dry run, if only the real request succeeded.
	DryRunError string
	// ResendErrors are the error messages when the same sample was sent again, by command. They are "" for the
	// commands that work.
	ResendErrors map[string]string
	// DeniedByWebhook is true if a webhook denied the request.
	DeniedByWebhook bool
	// Calls are the calls of the webhook during the request.
	Calls []reports.Call
}

// CreateTimes holds the median time of a CREATE request with and without the webhook. A value is 0
// if it was not measured.
type CreateTimes struct{ With, Without time.Duration }

// Rotation is the result of replacing the certificate of the webhook's server.
type Rotation struct {
	// NotTested explains why there is no result. It is "" if there is one.
	NotTested string
	// Problem is "" if the server presents the new certificate.
	Problem string
}

// Shutdown is the result of asking the process to end during a review.
type Shutdown struct {
	// NotTested explains why there is no result. It is "" if there is one.
	NotTested string
	// Problem is "" if the webhook answered the review.
	Problem string
}

// Restart is the result of starting the webhook's process again while its webhooks are registered.
type Restart struct {
	// NotTested explains why there is no result. It is "" if there is one.
	NotTested string
	// Rejected is a request that the process needs to start, but that the API server rejects because the webhook does
	// not answer yet. It is "" if the process starts.
	Rejected string
	// Ended says why the process ends each time that it is started again. It is nil if it starts.
	Ended error
	// NeedsAllGroups says why the process does not start while the server of an API group is down. It is nil if it
	// starts.
	NeedsAllGroups error
	// DownGroupCalls are the calls that the webhook answers in another way while the server of an API group is down.
	DownGroupCalls []*Call
	// EarlyCalls are the calls right after the start that the webhook did not answer as before. The last one of their
	// Repeats has the answer to the same review later.
	EarlyCalls []*Call
	// RejectedReplicas is true if the process has written another caBundle, with which API servers reject the
	// certificates of other replicas.
	RejectedReplicas bool
}

// Outage is the result of a request while a webhook is down.
type Outage struct {
	Webhook *manifests.Webhook
	// Request describes the request.
	Request string
	// Error is what the user sees, or nil if the request succeeds.
	Error error
}
