package properties

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file has the checks that send reviews to the webhook directly, because no API server would send
// them, or not fast enough. They start from reviews of dry runs that the API server has sent.

func directChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.consistent.load", Level: reports.LevelFailure,
			Statement: "Concurrent reviews get the same answers as single ones.",
			Effect:    "If several users send requests at the same time, some requests {fail} or get the result of another one.",
			Change:    "Keep the data of a request in local variables: the server handles many requests at the same time.",
			Source:    goodPractices,
		},
		InGo: "Run the webhook's tests with -race.",
		Run:  sameUnderLoad,
	}, {
		Rule: reports.Rule{
			ID: "contract.preserves.unknown-fields", Level: reports.LevelWarning,
			Statement: "The webhook ignores fields that it does not know, and keeps them in the object.",
			Effect:    "After an upgrade of Kubernetes or of a definition, requests {fail} or objects lose new fields.",
			Change:    "Do not decode reviews strictly. Patch single fields, instead of encoding the whole object.",
			Source:    "k8s.io/api admission/v1 AdmissionRequest",
		},
		Run: toleratesUnknownFields,
	}, {
		Rule: reports.Rule{
			ID: "contract.time.half-timeout", Level: reports.LevelWarning,
			Statement: "The webhook answers 64 concurrent reviews within half of its timeout.",
			Effect:    "Users wait for the webhook. When the cluster is busy, some requests time out.",
			Change:    "Do less work during a review: avoid locks and calls to other servers, and read objects from a cache.",
			Source:    "k8s.io/api admissionregistration/v1 MutatingWebhook.timeoutSeconds",
		},
		InGo: "By default, client-go sends only 5 requests per second: set QPS and Burst.",
		Run:  answersInTime,
	}, {
		Rule: reports.Rule{
			ID: "contract.endpoint.large-objects", Level: reports.LevelWarning,
			Statement: "The webhook answers a review of 3 MiB.",
			Effect:    "Requests for very large objects {fail}.",
			Change: "Accept request bodies of at least 4 MiB: a review may contain an object and its old version, and " +
				"etcd stores up to 1.5 MiB for each.",
			Source: "k8s.io/apiserver pkg/server/config.go",
		},
		Run: acceptsLargeReviews,
	}, {
		Rule: reports.Rule{
			ID: "contract.endpoint.malformed-requests", Level: reports.LevelWarning,
			Statement: "The webhook still answers reviews after requests that are not reviews.",
			Effect:    "One request of a scanner or a probe can stop the webhook. Until it runs again, users' requests {fail}.",
			Change:    "Answer a body that is not an AdmissionReview with status 400, and other methods with status 405.",
			Source:    reference + "#request",
		},
		Run: survivesMalformed,
	}}
}

// typicalCalls returns a call with a valid answer for each webhook that has one.
func typicalCalls(p *check.Pass) []*check.Result {
	var results []*check.Result
	add := func(step check.Step) {
		step.Mode = check.DryRun
		r := p.Do(step)
		for _, c := range r.Calls {
			isKnown := slices.ContainsFunc(results, func(other *check.Result) bool { return other.Called(c.Webhook) })
			if !isKnown && r.Broken == nil && !c.Webhook.IsConversion {
				single := *r
				single.Calls, single.Denial = []*check.Call{c}, nil
				results = append(results, &single)
			}
		}
	}
	for _, s := range p.Samples {
		if len(results) < len(undertest.WebhookOf(p).Manifests.Webhooks) && s.Source != check.Denied {
			add(creation(s))
		}
	}
	for _, s := range p.Samples {
		if len(results) == 0 {
			old := p.Do(creation(s)).Stored()
			add(annotating(old))
			add(deleting(old))
		}
	}
	return results
}

// resend sends the review of a call with a new uid. It returns the call, and why an API server would
// reject its answer, or "".
func resend(p *check.Pass, c *check.Call) (*check.Call, string) {
	uid := uuid.NewUUID()
	review := bytes.Replace(c.Review, []byte(c.Request.UID), []byte(uid), 1)
	sent := undertest.WebhookOf(p).Post(p.Context(), http.MethodPost, c, review)
	if problem := sent.Problem(); problem != "" || sent.Response.UID == uid || c.Response.UID != c.Request.UID {
		return sent, problem
	}
	return sent, "the answer has the uid of another review"
}

// outcome describes the decision and the patch of a call, whose operations may be in any order.
func outcome(c *check.Call) string {
	var operations []json.RawMessage
	_ = json.Unmarshal(c.Response.Patch, &operations) // there may be no patch
	slices.SortFunc(operations, func(a, b json.RawMessage) int { return bytes.Compare(a, b) })
	return fmt.Sprintf("allowed: %t, patch: %s", c.Response.Allowed, operations)
}

// concurrently calls send with the numbers from 0 to count, in 64 goroutines.
func concurrently(p *check.Pass, count int, send func(i int)) {
	const workers = 64
	var all sync.WaitGroup
	for worker := range workers {
		all.Go(func() {
			defer utilruntime.HandleCrash()
			for i := worker; i < count && p.Context().Err() == nil; i += workers {
				send(i)
			}
		})
	}
	all.Wait()
}

// directStep names a review that is sent directly.
type directStep struct{ id, title string }

// reportCall reports a finding about a direct call, and starts the webhook again if it has ended.
func reportCall(p *check.Pass, typical *check.Result, c *check.Call, sent directStep, message, output string) {
	w := undertest.WebhookOf(p)
	r := &check.Result{
		Step: check.Step{ID: sent.id, Title: sent.title, Body: typical.Body}, Calls: []*check.Call{c},
		Output: w.Hide(output),
	}
	w.Recover(p.Context())
	p.Reportf(r, "%s", message)
}

// burst sends the review of a call 64 times at once, and returns the slowest call.
func burst(p *check.Pass, c *check.Call) *check.Call {
	calls := make([]*check.Call, 64)
	concurrently(p, len(calls), func(i int) { calls[i], _ = resend(p, c) })
	calls = append(slices.DeleteFunc(calls, func(c *check.Call) bool { return c == nil }), c)
	return slices.MaxFunc(calls, func(a, b *check.Call) int { return int(a.Took - b.Took) })
}

func answersInTime(p *check.Pass) {
	for _, r := range typicalCalls(p) {
		if slowest := burst(p, r.Calls[0]); slowest.Took > slowest.Webhook.Timeout()/2 {
			reportCall(p, r, slowest, directStep{"concurrent", "concurrent reviews"}, fmt.Sprintf("one of 64 concurrent reviews takes %s, more than "+
				"half of the timeout of %s", slowest.Took.Round(10*time.Millisecond), slowest.Webhook.Timeout()), "")
		}
		undertest.WebhookOf(p).Recover(p.Context())
	}
}

func sameUnderLoad(p *check.Pass) {
	w := undertest.WebhookOf(p)
	for _, r := range typicalCalls(p) {
		// The reviews differ in their names, so that the result of another one can be seen.
		calls := []*check.Call{r.Calls[0]}
		for i := 1; i < 4 && r.Verb == check.Create; i++ {
			step := r.Step
			step.Body = edit.With(step.Body, fmt.Sprint(get(r.Stored(), "metadata", "name"), "-", i), "metadata", "name")
			other := p.Do(step)
			i := slices.IndexFunc(other.Calls, func(c *check.Call) bool { return c.Webhook == calls[0].Webhook })
			if i >= 0 &&
				other.Broken == nil {
				calls = append(calls, other.Calls[i])
			}
		}
		var once sync.Once
		var wrong, original *check.Call
		var problem string
		output := w.Server.Follow()
		concurrently(p, 256, func(i int) {
			c := calls[i%len(calls)]
			sent, found := resend(p, c)
			if sent.Took > c.Webhook.Timeout() { // another check reports the time
				return
			}
			if found != "" || outcome(sent) != outcome(c) {
				once.Do(func() { wrong, original, problem = sent, c, found })
			}
		})
		if wrong != nil && problem == "" {
			// The answer may depend on something else, such as the time.
			if alone, _ := resend(p, original); outcome(alone) == outcome(original) {
				problem = fmt.Sprintf("the answer is {%s}, but alone it is {%s}", outcome(wrong), outcome(original))
				if r.IsSecret() {
					problem = "the answer is not the same as alone"
				}
				problem = w.Hide(problem)
			}
		}
		if problem != "" {
			reportCall(p, r, wrong, directStep{"concurrent", "concurrent reviews"},
				"with 64 concurrent reviews, "+problem, output())
		}
	}
}

func toleratesUnknownFields(p *check.Pass) {
	const field = "gatehouseUnknown"
	step := directStep{"unknown-fields", "review with unknown fields"}
	for _, r := range typicalCalls(p) {
		c := r.Calls[0]
		body := c.Review
		for _, before := range []string{`{"`, `"request":{"`, `"object":{"`} {
			body = bytes.Replace(body, []byte(before), []byte(before+field+`":"a field of a later version","`), 1)
		}
		switch sent := undertest.WebhookOf(p).Post(p.Context(), http.MethodPost, c, body); {
		case sent.Problem() != "":
			reportCall(p, r, sent, step, sent.Problem(), "")
		case c.Response.Allowed && !sent.Response.Allowed:
			reportCall(p, r, sent, step, "the webhook denies it: "+sent.Status().Message, "")
		case strings.Contains(string(sent.Response.Patch), `"/`+field+`"`):
			reportCall(p, r, sent, step, "the patch removes a field that the webhook does not know", "")
		}
	}
}

func acceptsLargeReviews(p *check.Pass) {
	typical := typicalCalls(p)
	for _, r := range typical[:min(len(typical), 2)] { // webhooks share their server
		c := r.Calls[0]
		review := slices.Concat(c.Review[:1], bytes.Repeat([]byte(" "), 3<<20), c.Review[1:])
		sent := undertest.WebhookOf(p).Post(p.Context(), http.MethodPost, c, review)
		sent.Review = c.Review
		if sent.Problem() != "" || c.Response.Allowed && !sent.Response.Allowed {
			reportCall(p, r, sent, directStep{"large", "review of 3 MiB"}, "the webhook does not accept a review of 3 MiB: "+
				sent.Problem()+sent.Status().Message, "")
		}
	}
}

func survivesMalformed(p *check.Pass) {
	w := undertest.WebhookOf(p)
	typical := typicalCalls(p)
	for _, r := range typical[:min(len(typical), 2)] { // webhooks share their server
		for _, request := range []struct{ id, title, method, body string }{
			{"empty", "an empty body", http.MethodPost, ""},
			{"not-json", "a body that is not JSON", http.MethodPost, "{"},
			{"no-request", "a review without a request", http.MethodPost,
				`{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview"}`},
			{"get", "a GET request", http.MethodGet, ""},
		} {
			output := w.Server.Follow()
			sent := w.Post(p.Context(), request.method, r.Calls[0], []byte(request.body))
			if _, problem := resend(p, r.Calls[0]); problem != "" {
				p.Report(check.Finding{
					Result: &check.Result{Step: check.Step{ID: request.id, Title: request.title},
						Calls:  []*check.Call{sent},
						Output: w.Hide(output())},
					Message: "the webhook no longer answers valid reviews after " + request.title, IsCertain: true,
				})
				_ = w.Restart(p.Context(), false) // so that later checks get answers, if the process is ours
				return
			}
		}
	}
}
