package rules

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
)

// robustnessRules are about requests that API servers do not send, but scanners and probes do, and
// about restarts.
func robustnessRules() []Rule {
	return []Rule{
		{
			ID:     "contract.response.malformed-request-handled",
			Change: "Answer a body that is not an AdmissionReview with status 400, or with a denial.",
			check:  rejectsMalformed(capture.MalformedJSON, capture.EmptyBody),
		},
		{
			ID: "contract.robustness.no-request",
			Change: "Check that the review has a request before you read it. API servers always send one, but the handler " +
				"should not panic without it.",
			check: rejectsMalformed(capture.MissingRequest),
		},
		{
			ID:     "contract.robustness.wrong-method",
			Change: "Answer methods other than POST with status 405.",
			check:  rejectsMalformed(capture.WrongMethod),
		},
		{
			ID: "contract.robustness.over-large",
			Change: "Limit the size of request bodies to a few MiB (http.MaxBytesReader), and answer larger ones with " +
				"status 413.",
			check: rejectsMalformed(capture.OversizedBody),
		},
		{
			ID:     "contract.robustness.probes",
			Change: "Answer GET and HEAD requests with any status. Do not close the connection without an answer.",
			check: eachMalformed(func(c *capture.MalformedCall) string {
				if c.Kind == capture.Probe && c.Fault == exchange.ConnectionClosed {
					return fmt.Sprintf("%s: %s", c.Title, c.Problem)
				}
				return ""
			}),
		},
		{
			ID:     "contract.robustness.survives",
			Change: "Make sure that no request can stop the process or affect the answers to later requests.",
			check: eachMalformed(func(c *capture.MalformedCall) string {
				if c.Next.HasResponse() {
					return ""
				}
				return fmt.Sprintf("after %s, the webhook no longer answers valid reviews: %s", c.Title, c.Next.Problem)
			}),
		},
		{
			ID:     "contract.availability.graceful-shutdown",
			Change: "After SIGTERM, accept no new connections and finish the reviews in progress (http.Server.Shutdown).",
			check: func(e *capture.Evidence) Result {
				if e.Shutdown.NotTested != "" {
					return Result{NotChecked: e.Shutdown.NotTested}
				}
				r := Result{Checked: 1}
				if e.Shutdown.Problem != "" {
					r.Findings = []Finding{{Message: "after SIGTERM, " + e.Shutdown.Problem}}
				}
				return r
			},
		},
		{
			ID: "contract.availability.restart",
			Change: "Let the readiness probe fail until the webhook's port is open and its caches are filled, or wait for the " +
				"caches before you answer a review.",
			check: checkRestart,
		},
		{
			ID: "contract.availability.cert-rotation",
			Change: "Read the certificate again when its files change (tls.Config.GetCertificate), because certificates are " +
				"renewed while the process runs.",
			check: func(e *capture.Evidence) Result {
				if e.Rotation.NotTested != "" {
					return Result{NotChecked: e.Rotation.NotTested}
				}
				r := Result{Checked: 1}
				if e.Rotation.Problem != "" {
					r.Findings = []Finding{{Message: e.Rotation.Problem}}
				}
				return r
			},
		},
	}
}

const needsAllGroups = "Ignore discovery.ErrGroupDiscoveryFailed, or ask only for the API groups that the webhook needs."

func checkRestart(e *capture.Evidence) Result {
	restart := e.Restart
	if restart.NotTested != "" {
		return Result{NotChecked: restart.NotTested}
	}
	r := Result{Checked: 1}
	if restart.Rejected != "" {
		r.change = "Serve the webhook before you send requests that it matches, or exclude these requests with " +
			"namespaceSelector or matchConditions."
		r.Findings = []Finding{{Message: "after a crash, the webhook cannot start again: the API server rejects its own " +
			"request " + restart.Rejected + ", because the webhook does not answer yet"}}
	}
	if restart.Ended != nil {
		r.change = "Let the process start with what an earlier one left, such as objects on the API server."
		r.Findings = []Finding{{Message: "the webhook starts only once: " + restart.Ended.Error()}}
	}
	if restart.NeedsAllGroups != nil {
		r.change = needsAllGroups
		r.Findings = []Finding{{Message: "the webhook cannot start while the server of any other API group is down, such as " +
			"metrics-server: " + restart.NeedsAllGroups.Error()}}
	}
	for _, c := range restart.DownGroupCalls {
		r.change = needsAllGroups
		r.addCall(c, "the webhook needs the servers of all API groups, so it also fails while metrics-server is down: "+
			cmp.Or(c.Problem, c.Message()))
	}
	if restart.RejectedReplicas {
		r.change = "Keep the certificate and its authority in a Secret that all replicas use."
		r.Findings = append(r.Findings, Finding{Message: "each replica writes its own caBundle, so API servers reject the " +
			"certificates of the other replicas, and some requests fail"})
	}
	for _, c := range restart.EarlyCalls {
		switch {
		case c.Fault == exchange.BadCertificate:
			r.change = "Keep the certificate in a Secret, or write the caBundle of the new one at each start."
			r.addCall(c, "after a restart, API servers reject the webhook's certificate, because the caBundle in the "+
				"configuration does not verify it: "+c.Problem)
		case !c.Repeats[len(c.Repeats)-1].HasResponse():
			r.addCall(c, "after a restart, the webhook is ready, but does not answer: "+c.Problem)
		case !c.HasResponse():
			r.addCall(c, "requests right after each rollout fail: "+c.Problem)
		case c.Denied():
			r.addCall(c, "requests right after each rollout are denied: "+c.Message())
		default:
			r.addCall(c, "the webhook does not change objects as usual right after each rollout")
		}
	}
	return r
}

// eachMalformed returns a check of the malformed requests. The problem function returns what is
// wrong with the answer to one, or "".
func eachMalformed(problem func(*capture.MalformedCall) string) func(*capture.Evidence) Result {
	return func(e *capture.Evidence) Result {
		r := Result{NotApplicable: "the webhook answered no review"}
		for _, c := range e.MalformedCalls {
			r.Checked++
			if message := problem(c); message != "" {
				r.Findings = append(r.Findings, Finding{Webhook: c.Webhook, Message: message, MalformedCall: c})
			}
		}
		return r
	}
}

// rejectsMalformed returns a check that the webhook rejects some kinds of malformed requests.
func rejectsMalformed(kinds ...capture.MalformedKind) func(*capture.Evidence) Result {
	return eachMalformed(func(c *capture.MalformedCall) string {
		switch {
		case !slices.Contains(kinds, c.Kind) || c.IsRejected():
			return ""
		case !c.Next.HasResponse(): // contract.robustness.survives reports this
			return ""
		case c.Fault != exchange.NoFault:
			return fmt.Sprintf("%s: %s", c.Title, c.Problem)
		default:
			return fmt.Sprintf("the webhook answers %s with status %d: want a status from 400 to 499, or a denial",
				c.Title, c.Code)
		}
	})
}
