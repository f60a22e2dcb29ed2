package rules

import (
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// sampleRules are about the samples that the webhook's author provides.
func sampleRules() []Rule {
	return []Rule{
		{
			ID: "contract.samples.matched",
			Change: "Correct the selector, or the labels that it needs. If users or controllers add these labels, add them to " +
				"the samples too: to the object, or to a Namespace in samples.setup.",
			check: all(eachWebhook("", allWebhooks, excludedSamples), unchangedPods),
		},
		{
			ID:     "contract.samples.valid",
			Change: "Correct the sample, or add the objects that it needs to samples.setup.",
			check:  all(invalidSamples, untestedWebhooks),
		},
		{
			ID:     "contract.samples.admitted",
			Change: "Allow the object. Or correct it in the file that samples.admitted names.",
			check: eachSample("samples.admitted in gatehouse.yaml is empty", false,
				func(s capture.SampleResult) string {
					switch {
					case s.Error == "":
						return ""
					case s.DeniedByWebhook || s.Code >= http.StatusInternalServerError:
						return "the object is rejected: " + s.Error
					}
					return "the object is rejected, but not by the webhook: " + s.Error
				}),
		},
		{
			ID:     "contract.samples.refused",
			Change: "Deny the object with the message that the sample expects, or remove it from samples.refused.",
			check:  all(eachSample("samples.refused in gatehouse.yaml is empty", true, admittedSample), deniedInitImages),
		},
	}
}

// excludedSamples returns a finding if the selectors of a webhook exclude all requests, although its rules match
// samples of the author. The selectors of several webhooks with the same path and rules may exclude each other.
func excludedSamples(e *capture.Evidence, h *manifests.Webhook) []Finding {
	if e.Matches[h].Samples == 0 || hasMatchConditions(h) || isRejected(e, h) ||
		slices.ContainsFunc(e.Manifests.Webhooks, func(other *manifests.Webhook) bool {
			return other.Mutating == h.Mutating && other.Path() == h.Path() && e.Matches[other].All > 0 &&
				reflect.DeepEqual(other.Rules, h.Rules)
		}) {
		return nil
	}
	f := Finding{Webhook: h, Position: h.Position}
	var selectors []string
	for _, s := range []struct {
		name     string
		selector *metav1.LabelSelector
	}{{"namespaceSelector", h.NamespaceSelector}, {"objectSelector", h.ObjectSelector}} {
		if s.selector != nil && len(s.selector.MatchLabels)+len(s.selector.MatchExpressions) > 0 {
			f.Path = h.Field() + "." + s.name
			selectors = append(selectors, fmt.Sprintf("%s (%s)", s.name, metav1.FormatLabelSelector(s.selector)))
		}
	}
	if len(selectors) == 0 {
		return nil
	}
	f.Message = fmt.Sprintf("no request reaches the webhook: its rules match samples, but its %s excludes them",
		strings.Join(selectors, " or "))
	return []Finding{f}
}

// invalidSamples checks that the API server accepts the objects in samples.admitted. Otherwise the
// check could pass although the webhook got no review for them.
func invalidSamples(e *capture.Evidence) Result {
	r := Result{NotApplicable: "samples.admitted in gatehouse.yaml is empty"}
	for _, s := range e.Samples {
		if s.MustBeDenied {
			continue
		}
		r.Checked++
		if isInvalid(e, s) {
			r.Findings = append(r.Findings, Finding{
				Message: "the API server itself rejects the object: " + s.Error, Sample: &s, Position: s.Position,
			})
		}
	}
	return r
}

// isInvalid reports whether the API server rejects a sample both with and without the webhooks.
func isInvalid(e *capture.Evidence, s capture.SampleResult) bool {
	return s.Error != "" && !s.DeniedByWebhook && s.Code < http.StatusInternalServerError &&
		e.InvalidSamples[s.Position]
}

// untestedWebhooks checks that some request reached a webhook, unless another rule shows the
// reason.
func untestedWebhooks(e *capture.Evidence) Result {
	webhooks := e.Manifests.Webhooks
	isMatched := func(h *manifests.Webhook) bool { return e.Matches[h].Rules > 0 }
	if e.MustBroken || len(e.Unmatched) < len(webhooks) || slices.ContainsFunc(webhooks, isMatched) {
		return Result{}
	}
	return Result{Checked: 1, Findings: []Finding{{
		Webhook: webhooks[0], Position: webhooks[0].Position, Path: webhooks[0].Field() + ".rules",
		Message: "only the manifests were checked, because the rules match no request of this check",
		Change: "Check the API groups and resources in the rules. Add the CustomResourceDefinitions of these " +
			"resources to the manifests, and a sample of each to samples.admitted.",
	}}}
}

// unchangedPods notes the paths of mutating webhooks for pods that leave all of the author's pods as they are.
func unchangedPods(e *capture.Evidence) Result {
	isChanged := map[string]bool{} // by path
	for _, c := range e.Calls {
		if c.Webhook.Mutating && c.Variant == capture.Create && c.Resource().Resource == "pods" && c.Sample.Position != "" {
			isChanged[c.Webhook.Path()] = isChanged[c.Webhook.Path()] || !c.Allowed() || c.ChangesObject()
		}
	}
	r := Result{}
	for _, path := range slices.Sorted(maps.Keys(isChanged)) {
		if !isChanged[path] {
			r.Notes = append(r.Notes, fmt.Sprintf("The mutating webhook at %s does not change any pod in samples.admitted.", path))
		}
	}
	return r
}

// rejectedDryRuns checks that a dry run succeeds if the same real request does. Another check reports
// webhooks that deny the review of a dry run.
func rejectedDryRuns(e *capture.Evidence) Result {
	r := Result{}
	if slices.ContainsFunc(e.Calls, func(c *capture.Call) bool {
		return c.Variant == capture.DryRun && denials(c)
	}) {
		return r
	}
	for _, s := range e.Samples {
		if s.DryRunError != "" {
			r.Findings = append(r.Findings, Finding{Sample: &s, Position: s.Position, Message: "the object can be created, but " +
				"not in a dry run, such as kubectl diff: " + s.DryRunError})
		}
	}
	return r
}

// staleCaches checks that the webhook allows and changes an object also if its namespace or those in samples.setup were
// created so late that its informers have not seen them.
func staleCaches(e *capture.Evidence) Result {
	r := Result{}
	for _, c := range e.Calls {
		if c.Variant != capture.AfterSetup && c.Variant != capture.InNewNamespace {
			continue
		}
		r.Checked++
		if ruleForFailure(c) != "" || len(c.Repeats) == 0 || !c.Repeats[0].Allowed() || c.Repeats[0].HasSameResult(c) {
			continue // another rule reports this, or the answer depends on something else
		}
		problem := "the request may be " + decision(c) + ", although the webhook allows it a moment later"
		if c.Allowed() {
			problem = "the object may stay without changes that the webhook makes a moment later: " +
				capture.Difference(c.PatchedObject(), c.Repeats[0].PatchedObject())
		}
		others := "its namespace"
		if c.Variant == capture.AfterSetup {
			others = "those in samples.setup"
		}
		r.addCall(c, fmt.Sprintf("if a user creates this object together with %s, as kubectl apply and helm install do, %s",
			others, problem))
		r.change = "If the cache of the webhook does not have an object, read the object from the API server before you " +
			"decide: informers see new objects with a delay."
	}
	return r
}

// admittedSample returns why a sample that must be denied was not denied as expected, or "".
func admittedSample(s capture.SampleResult) string {
	switch matches, err := regexp.MatchString(s.WantMessage, s.Error); {
	case strings.HasSuffix(s.Error, "denied the request without explanation"):
		return "" // contract.response.denial-has-explanation reports this
	case s.Error == "":
		return "the object is admitted"
	case !strings.Contains(s.Error, s.WantMessage) && (err != nil || !matches):
		return fmt.Sprintf("the error message does not match %q: %s", s.WantMessage, s.Error)
	}
	return ""
}

// deniedInitImages checks that a webhook that denies pods because of their images also denies these images in init
// containers. If it allows the pod with other images, they are the reason.
func deniedInitImages(e *capture.Evidence) Result {
	r := Result{}
	isImageDenied := map[*capture.Call]bool{} // by the call with the original pod
	for _, c := range e.Calls {
		switch {
		case c.Variant == capture.OtherImages:
			isImageDenied[c.Base] = c.Allowed() && denials(c.Base)
		case c.Variant == capture.InitImages && isImageDenied[c.Base]:
			r.Checked++
			if c.Allowed() {
				r.addCall(c, "the webhook denies pods with this image, but allows it in init containers")
			}
		}
	}
	return r
}

// eachSample returns a check of the samples that must be denied, or of those that must be admitted.
// The problem function returns what is wrong with a result, or "".
func eachSample(
	notApplicable string, mustBeDenied bool, problem func(capture.SampleResult) string,
) func(*capture.Evidence) Result {
	return func(e *capture.Evidence) Result {
		r := Result{NotApplicable: notApplicable}
		for _, s := range e.Samples {
			if s.MustBeDenied != mustBeDenied {
				continue
			}
			// Do not report a sample if the reason is a problem that another rule reports.
			isServerError := s.Code >= http.StatusInternalServerError && (!s.DeniedByWebhook || panicsFor(e, s))
			if e.MustBroken && (isServerError || s.MustBeDenied && !areAllCalled(e)) {
				r.NotChecked = "the webhook was not called, or its answer was invalid: see the findings of the other rules"
				continue
			}
			if isInvalid(e, s) {
				r.NotChecked = "the API server itself rejects " + s.Position + ": " + s.Error
				continue
			}
			r.Checked++
			if message := problem(s); message != "" {
				r.Findings = append(r.Findings, Finding{Message: message, Sample: &s, Position: s.Position})
			}
		}
		return r
	}
}

// panicsFor reports whether a webhook panicked for the review that creates a sample.
func panicsFor(e *capture.Evidence, s capture.SampleResult) bool {
	return slices.ContainsFunc(e.Calls, func(c *capture.Call) bool {
		return c.Panicked() && c.IsFromAPIServer() && c.Request()["operation"] == "CREATE" &&
			c.Sample != nil && c.Sample.Position == s.Position
	})
}

// areAllCalled reports whether all webhooks were registered while the samples were created, and match some of them.
func areAllCalled(e *capture.Evidence) bool {
	return len(e.Rejections) == 0 && !slices.ContainsFunc(e.Manifests.Webhooks, func(h *manifests.Webhook) bool {
		return e.HasNoAnswers(h) || len(excludedSamples(e, h)) > 0
	})
}
