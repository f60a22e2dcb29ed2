package rules

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
)

// otherKind returns a message if the details of a denial are about another kind than that of the object, or about a
// group that does not have it.
func otherKind(c *capture.Call) string {
	details := c.Answer.Response.Result.Details
	kind, _, _ := unstructured.NestedString(c.Request(), "kind", "kind")
	group, _, _ := unstructured.NestedString(c.Request(), "kind", "group")
	if details == nil || details.Kind != kind || details.Group == "" || details.Group == group {
		return ""
	}
	return fmt.Sprintf("the denial names the group %s, but the group of the %s is %s: %s", details.Group, kind,
		cmp.Or(group, `"" (core)`), c.Message())
}

// responseRules are about the content of the AdmissionReview that a webhook sends.
func responseRules() []Rule {
	const (
		noAnswers     = "the webhook answered no review"
		noDenials     = "the webhook denied no request"
		noWarnings    = "no answer contains warnings"
		noAnnotations = "no answer contains audit annotations"
	)
	return []Rule{
		{
			ID:     "contract.response.same-version-as-request",
			Change: "Set apiVersion in the answer to the apiVersion of the review, and kind to AdmissionReview.",
			check:  eachReview(noAnswers, versionProblem),
		},
		{
			ID:     "contract.response.response-present",
			Change: "Add a response with uid and allowed to every AdmissionReview that you send.",
			check:  eachReview(noAnswers, missingResponse),
		},
		{
			ID:     "contract.response.uid-echoed",
			Change: "Copy request.uid to response.uid.",
			check:  eachCall(noAnswers, allCalls, uidProblem),
		},
		{
			ID: "contract.response.each-declared-version-supported",
			Change: "Answer reviews of all versions in admissionReviewVersions in the same way, or remove the version " +
				"from the list.",
			check: all(
				answeredAlike("the webhooks declare only one version of AdmissionReview", capture.OtherReviewVersion),
				otherVersionsAnswered),
		},
		{
			ID: "contract.response.denial-has-explanation",
			Change: "Explain in response.status.message why you deny the request and what would be correct. If you " +
				"use functions such as errors.NewInvalid, give them the group and kind of request.kind.",
			check: eachCall(noDenials, denials, func(c *capture.Call) string {
				if c.Message() == "" {
					return `response.status.message is missing in a denial: ` +
						`users see only "denied the request without explanation"`
				}
				return otherKind(c)
			}),
		},
		{
			ID:     "contract.response.denial-code-sensible",
			Change: "Omit response.status.code in a denial, or set it to a code from 400 to 499.",
			check: eachCall(noDenials, denials, func(c *capture.Call) string {
				result := c.Answer.Response.Result
				// Other variants may name missing objects, which mutating webhooks hardly read.
				isSample := !slices.Contains([]capture.Variant{capture.Extended, capture.OtherMetadata,
					capture.OtherForm, capture.EdgeCase, capture.RefusedRenamed, capture.MadeInvalid}, c.Variant) &&
					(c.Variant != capture.Varied || c.Webhook.Mutating)
				if !isSample || result == nil || result.Code == 0 || result.Code >= 400 && result.Code < 500 ||
					c.Variant == capture.Create && c.Sample.Position != "" { // contract.samples.admitted reports these
					return ""
				}
				if c.Base != nil && c.Base.Message() == c.Message() && ruleForFailure(c.Base) != "" {
					return "" // another rule reports the original request
				}
				return fmt.Sprintf("the webhook denies the request with code %d: use a code from 400 to 499",
					result.Code)
			}),
		},
		{
			ID: "contract.response.within-timeout",
			Change: "Answer faster, or set a longer timeoutSeconds. The API server sends its timeout in the query parameter " +
				"timeout of the URL.",
			check: func(e *capture.Evidence) Result {
				r := Result{NotApplicable: "no review was sent"}
				for _, c := range e.Calls {
					r.Checked++
					if c.Fault == exchange.TimedOut {
						r.addCall(c, c.Title+": "+c.Problem)
					}
				}
				if len(r.Findings) > 0 && r.Findings[0].Call.Variant == capture.Burst {
					r.change = "Read objects from an informer instead of the API server. Or set QPS and Burst in the rest.Config of " +
						"the webhook's client: by default, it sends only 5 requests per second."
				}
				return r
			},
		},
		{
			ID: "contract.response.no-secrets-in-messages",
			Change: "Do not put values of Secrets into messages, warnings or audit annotations, because these appear in logs " +
				"and on terminals.",
			check: eachCall("the webhooks' rules do not match secrets", isAboutSecret, disclosedSecret),
		},
		{
			ID: "contract.warnings.length",
			Change: "Write each warning in one line of at most 256 characters, preferably 120. All warnings of an answer " +
				"together may have at most 4096 characters.",
			check: eachCall(noWarnings, hasWarnings, warningProblem),
		},
		{
			ID:     "contract.warnings.no-prefix",
			Change: `Remove "Warning:" from the text, because clients add it.`,
			check: eachCall(noWarnings, hasWarnings, func(c *capture.Call) string {
				for _, w := range c.Answer.Response.Warnings {
					if strings.HasPrefix(strings.ToLower(strings.TrimSpace(w)), "warning:") {
						return fmt.Sprintf(`the warning %q begins with "Warning:"`, w)
					}
				}
				return ""
			}),
		},
		{
			ID: "contract.audit.key-format",
			Change: "Use only letters, digits, -, _ and . in the keys of audit annotations, and at most 63 " +
				"characters. The API server adds the webhook's name and a slash before the key.",
			check: eachCall(noAnnotations, hasAuditAnnotations, func(c *capture.Call) string {
				for key := range c.Answer.Response.AuditAnnotations {
					problems := validation.IsQualifiedName(key)
					if strings.Contains(key, "/") {
						problems = append(problems, "the key must not contain a slash")
					}
					if len(problems) > 0 {
						return fmt.Sprintf("the API server ignores the audit annotation %q: %s", key,
							strings.Join(problems, "; "))
					}
				}
				return ""
			}),
		},
		{
			ID:     "contract.audit.value-size",
			Change: "Put a short text into an audit annotation, not an object.",
			check: eachCall(noAnnotations, hasAuditAnnotations, func(c *capture.Call) string {
				const maxBytes = 1024
				for key, value := range c.Answer.Response.AuditAnnotations {
					if len(value) > maxBytes {
						return fmt.Sprintf("the audit annotation %q adds %d bytes to every audit event",
							key, len(value))
					}
				}
				return ""
			}),
		},
	}
}

// eachReview returns a check of every AdmissionReview that a webhook sent, also of those without a
// response. It ignores answers to other versions of AdmissionReview.
func eachReview(notApplicable string, problem func(*capture.Call) string) func(*capture.Evidence) Result {
	return func(e *capture.Evidence) Result {
		r := Result{NotApplicable: notApplicable}
		for _, c := range e.Calls {
			if c.Fault != exchange.NoFault || c.Variant == capture.OtherReviewVersion {
				continue
			}
			r.Checked++
			if message := problem(c); message != "" {
				r.addCall(c, message)
			}
		}
		return r
	}
}

// otherVersionsAnswered checks the answers to other versions of AdmissionReview, if the webhook
// answers the first version correctly.
func otherVersionsAnswered(e *capture.Evidence) Result {
	r := Result{}
	for _, c := range e.Calls {
		if c.Variant != capture.OtherReviewVersion || c.Fault != exchange.NoFault || !c.Base.HasResponse() ||
			versionProblem(c.Base) != "" || uidProblem(c.Base) != "" {
			continue
		}
		for _, problem := range []func(*capture.Call) string{versionProblem, missingResponse, uidProblem} {
			if message := problem(c); message != "" {
				r.addCall(c, message)
				break
			}
		}
	}
	return r
}

func versionProblem(c *capture.Call) string {
	want := c.Review["apiVersion"]
	if c.Answer.APIVersion == want && c.Answer.Kind == "AdmissionReview" ||
		!isV1(c) && c.Answer.APIVersion == "" && c.Answer.Kind == "" {
		return ""
	}
	return fmt.Sprintf("the answer has apiVersion %q and kind %q: use %q and %q",
		c.Answer.APIVersion, c.Answer.Kind, want, "AdmissionReview")
}

func missingResponse(c *capture.Call) string {
	if c.HasResponse() {
		return ""
	}
	return "the AdmissionReview in the answer has no response"
}

// isV1 reports whether a review has the version v1. API servers check fewer fields in the answers to v1beta1.
func isV1(c *capture.Call) bool { return c.Review["apiVersion"] == "admission.k8s.io/v1" }

func uidProblem(c *capture.Call) string {
	if want := c.Request()["uid"]; isV1(c) && string(c.Answer.Response.UID) != want {
		return fmt.Sprintf("response.uid is %q, but request.uid is %q", c.Answer.Response.UID, want)
	}
	return ""
}

func hasWarnings(c *capture.Call) bool { return len(c.Answer.Response.Warnings) > 0 }

func hasAuditAnnotations(c *capture.Call) bool { return len(c.Answer.Response.AuditAnnotations) > 0 }

// warningProblem returns why API servers may shorten or drop a warning, or "".
func warningProblem(c *capture.Call) string {
	const maxCharacters, maxTotalBytes = 256, 4096
	total := 0
	for _, w := range c.Answer.Response.Warnings {
		total += len(w)
		switch characters := utf8.RuneCountInString(w); {
		case characters > maxCharacters:
			return fmt.Sprintf("a warning has %d characters: API servers may shorten it to %d", characters,
				maxCharacters)
		case strings.ContainsFunc(w, unicode.IsControl):
			return fmt.Sprintf("the warning %q contains control characters: API servers drop it", w)
		}
	}
	if total > maxTotalBytes {
		return fmt.Sprintf(
			"the warnings have %d bytes in total: API servers may shorten warnings if all of them exceed %d bytes",
			total, maxTotalBytes)
	}
	return ""
}

func isAboutSecret(c *capture.Call) bool {
	resource := c.Resource()
	return resource.Group == "" && resource.Resource == "secrets" && c.Object() != nil
}

// disclosedSecret returns a problem if the answer contains a value of the Secret in the request, or
// "".
func disclosedSecret(c *capture.Call) string {
	data, _ := c.Object()["data"].(map[string]any)
	response := c.Answer.Response
	texts := append([]string{c.Message()}, response.Warnings...)
	for _, value := range response.AuditAnnotations {
		texts = append(texts, value)
	}
	for key, field := range data {
		encoded, _ := field.(string)
		value, err := base64.StdEncoding.DecodeString(encoded)
		const minBytes = 6 // a text may contain shorter values by chance
		if err != nil || len(bytes.TrimSpace(value)) < minBytes {
			continue
		}
		for _, text := range texts {
			if strings.Contains(text, string(value)) || strings.Contains(text, encoded) {
				redacted := strings.NewReplacer(string(value), "[value]", encoded, "[value]").Replace(text)
				return fmt.Sprintf("the answer contains the value of data[%s]: %q", key, redacted)
			}
		}
	}
	return ""
}
