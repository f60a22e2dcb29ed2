package rules

import (
	"fmt"
	"mime"
	"net/http"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/lint"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// endpointRules are about the webhook's server: it must be reachable and use HTTPS and JSON.
func endpointRules() []Rule {
	const noCalls, noAnswers = "no review was sent", "the webhook answered no review"
	return []Rule{
		{
			ID: "contract.endpoint.https-post-json",
			Change: "If the webhook panics, find the cause in its log. Otherwise, serve HTTPS, and accept an " +
				"AdmissionReview in JSON with the method POST. Answer with status 200 and an " +
				"AdmissionReview in JSON, whether you allow or deny the request.",
			check: all(eachWebhook(noCalls, allWebhooks, func(e *capture.Evidence, h *manifests.Webhook) []Finding {
				c := firstFault(e, h, func(c *capture.Call) bool {
					return c.Fault != exchange.BadCertificate && c.Fault != exchange.TimedOut && !isNotFound(c)
				})
				if c == nil || !e.HasNoAnswers(h) {
					return nil
				}
				return []Finding{{Webhook: h, Call: c, Message: "the webhook answers no review: " + c.Problem}}
			}), neverStarted),
		},
		{
			ID: "contract.endpoint.tls-name-matches",
			Change: "Serve a certificate that caBundle verifies. Its subject alternative names must contain " +
				"SERVICE.NAMESPACE.svc of the Service, or the host of clientConfig.url. If Gatehouse starts the server, use the " +
				"certificate in ${certDir}. If the server runs at a url, set ca or caBundle.",
			check: eachWebhook(noCalls, allWebhooks, func(e *capture.Evidence, h *manifests.Webhook) []Finding {
				c := firstFault(e, h, func(c *capture.Call) bool { return c.Fault == exchange.BadCertificate })
				if c == nil {
					return nil
				}
				message := "the certificate is not valid for " + h.ServerName() + ": " + c.Problem
				return []Finding{{Webhook: h, Call: c, Message: message}}
			}),
		},
		{
			ID: "contract.endpoint.path-served",
			Change: "Register the path that the server serves, in clientConfig.service.path or in clientConfig.url. " +
				"Ignore the query parameter timeout, which API servers add.",
			check: eachWebhook(noCalls, allWebhooks, func(e *capture.Evidence, h *manifests.Webhook) []Finding {
				c := firstFault(e, h, isNotFound)
				if c == nil || !e.HasNoAnswers(h) {
					return nil
				}
				message := fmt.Sprintf("the server does not serve the path %s: status 404", h.Path())
				return []Finding{{Webhook: h, Call: c, Message: message}}
			}),
		},
		{
			ID:     "contract.endpoint.content-type",
			Change: "Set the header Content-Type: application/json before you write the answer.",
			check: eachCall(noAnswers, allCalls, func(c *capture.Call) string {
				header := c.Header.Get("Content-Type")
				if mediaType, _, err := mime.ParseMediaType(header); err == nil && mediaType == "application/json" {
					return ""
				}
				return fmt.Sprintf("the Content-Type of the answer is %q: want application/json", header)
			}),
		},
		{
			ID: "contract.endpoint.concurrent-requests",
			Change: "Keep the data of a request in local variables, because the server calls the handler for many requests " +
				"at the same time.",
			check: func(e *capture.Evidence) Result {
				r := Result{NotApplicable: noAnswers}
				for _, load := range e.Loads {
					r.Checked += load.Reviews
					if load.WrongUID != nil {
						r.addCall(load.WrongUID, fmt.Sprintf(
							"with %d concurrent reviews, an answer has the uid of another review", load.Concurrency))
					}
					if c := load.OtherResult; c != nil {
						r.addCall(c, fmt.Sprintf("with %d concurrent reviews, an answer contains the result of another request: %s",
							load.Concurrency, otherResult(c)))
					}
					if c := load.Unanswered; c != nil && load.Concurrency > 1 && c.Fault != exchange.TimedOut {
						r.addCall(c, fmt.Sprintf(
							"with %d concurrent reviews, the webhook did not answer one: %s", load.Concurrency,
							c.Problem))
					}
				}
				return r
			},
		},
		{
			ID: "contract.endpoint.large-objects",
			Change: "Accept request bodies of at least 4 MiB: a review may contain an object and its old version, " +
				"and etcd stores up to 1.5 MiB for each.",
			check: answered("no object was created", capture.LargeObject),
		},
	}
}

// neverStarted returns the reasons why the webhook's server does not start, such as a missing permission.
func neverStarted(e *capture.Evidence) Result {
	if e.StartError == nil {
		return Result{}
	}
	r := Result{Checked: 1, change: missingPermission}
	for _, f := range forbiddenRequests(e) {
		r.Findings = append(r.Findings, Finding{Message: "the webhook does not start: " + f.Message})
	}
	if len(r.Findings) > 0 {
		return r
	}
	r.change = "Read these objects only if the API server serves them. If the webhook always needs them, add their " +
		"CustomResourceDefinition to the manifests."
	unserved := sets.New[string]()
	for _, request := range e.APIRequests {
		if resource := request.Unserved(e.StartError.Error()); resource != "" {
			unserved.Insert(resource)
		}
	}
	for _, resource := range sets.List(unserved) {
		r.Findings = append(r.Findings, Finding{Message: "the webhook does not start in a cluster without " + resource})
	}
	if len(r.Findings) > 0 {
		return r
	}
	r.change = "Correct this request. The objects of an earlier start may still exist."
	for _, request := range e.APIRequests {
		if request.Code == http.StatusUnprocessableEntity {
			r.Findings = append(r.Findings, Finding{Message: fmt.Sprintf("the webhook does not start, because the API server "+
				"considers its request %s invalid", request)})
			return r
		}
	}
	r.change = "Look for the reason in the output of the webhook, which is below. If the command or its port in gatehouse.yaml " +
		"is wrong, correct it there."
	r.Findings = []Finding{{Message: "the webhook runs, but does not get ready in time"}}
	return r
}

// otherResult says how the result of an allowed request differs from that of the same request alone.
func otherResult(c *capture.Call) string {
	if !c.Base.Allowed() {
		return "allowed, but the same request alone was " + decision(c.Base)
	}
	return "the patched object differs from that of the same request alone: " +
		capture.Difference(c.Base.PatchedObject(), c.PatchedObject())
}

// isNotFound reports whether the server answered with status 404.
func isNotFound(c *capture.Call) bool {
	return c.Fault == exchange.BadStatus && c.Code == http.StatusNotFound
}

// certificateRules are about the certificate that the webhook's server presents, if Gatehouse did
// not make it. The rule contract.endpoint.tls-name-matches reports certificates that API servers
// cannot use at all.
func certificateRules() []Rule {
	return []Rule{
		{
			ID: "contract.endpoint.certificate-names",
			Change: "Test the webhook with the certificate of its deployment, which must be valid for " +
				"SERVICE.NAMESPACE.svc or for the host of clientConfig.url.",
			check: eachCertificate(func(_ *capture.Evidence, h *manifests.Webhook, c capture.Certificate) string {
				name := h.ServerName()
				if name == "" || c.X509.VerifyHostname(name) == nil || c.X509.VerifyHostname(c.ServerName) != nil {
					return ""
				}
				return fmt.Sprintf(
					"the server's certificate is valid for %s, but not for %s, the name that API servers use",
					c.ServerName, name)
			}),
		},
		{
			ID:     "contract.endpoint.certificate-lasting",
			Change: "Renew the certificate, and automate its renewal, for example with cert-manager.",
			check: eachCertificate(func(e *capture.Evidence, _ *manifests.Webhook, c capture.Certificate) string {
				problem := lint.ValidityProblem(c.X509, e.StartedAt)
				if problem == "" || e.StartedAt.Before(c.X509.NotBefore) || e.StartedAt.After(c.X509.NotAfter) {
					return "" // contract.endpoint.tls-name-matches reports invalid certificates
				}
				return "the server's certificate " + problem
			}),
		},
		{
			ID:     "contract.endpoint.certificate-strong",
			Change: strongCertificate,
			check: eachCertificate(func(_ *capture.Evidence, _ *manifests.Webhook, c capture.Certificate) string {
				problem := lint.StrengthProblem(c.X509)
				if problem == "" {
					return ""
				}
				return "the server's certificate " + problem
			}),
		},
	}
}

const strongCertificate = "Use an RSA key of at least 2048 bits or an ECDSA key on P-256, and sign with SHA-256."

// eachCertificate returns a check of the certificates that the server presents. The problem
// function returns what is wrong with one, or "". The same problem is reported only once.
func eachCertificate(
	problem func(*capture.Evidence, *manifests.Webhook, capture.Certificate) string,
) func(*capture.Evidence) Result {
	return func(e *capture.Evidence) Result {
		r := Result{NotApplicable: "the server presents no certificate"}
		reported := map[string]bool{}
		for _, h := range e.Manifests.Webhooks {
			certificate := e.Certificates[h]
			switch {
			case certificate.X509 == nil:
				continue
			case certificate.MadeByGatehouse:
				r.NotApplicable = "the server uses a certificate that Gatehouse made"
				continue
			}
			r.Checked++
			if message := problem(e, h, certificate); message != "" && !reported[message] {
				reported[message] = true
				r.Findings = append(r.Findings, Finding{Webhook: h, Message: message})
			}
		}
		return r
	}
}
