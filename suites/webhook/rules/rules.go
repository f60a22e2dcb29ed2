// Package rules contains the rules of a webhook check. Each rule is a pure function of the evidence
// that package capture collected. [Evaluate] applies all rules. There is one file for each topic.
package rules

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// Rule is one requirement for webhooks. The behavior with the same id in the ledger says what it
// requires, whether the webhook must or should meet it, and where this is documented.
type Rule struct {
	// ID is the id of the behavior, such as contract.response.uid-echoed.
	ID string
	// Change tells the webhook's author what to change if the webhook breaks the rule.
	Change string

	check func(*capture.Evidence) Result
}

// Result is what a rule found.
type Result struct {
	Rule     Rule
	Findings []Finding
	// Checked is the number of things that the rule checked, such as calls. If it is 0, the rule
	// could not be evaluated, and NotApplicable explains why.
	Checked       int
	NotApplicable string
	// change, if it is not "", is the advice for the findings that have none of their own.
	change string
	// CausedBy is the framework that causes the findings, such as controller-runtime, if the webhook's
	// author cannot change them.
	CausedBy string
	// NotChecked explains why Gatehouse could not see what the rule needs. It is "" if it could.
	NotChecked string
	// Notes are observations that do not affect the result.
	Notes []string
}

// Finding is one reason why a webhook breaks a rule.
type Finding struct {
	// Webhook is nil if the finding does not belong to one webhook.
	Webhook *manifests.Webhook
	Message string
	// Change tells the webhook's author what to change. By default, it is that of the rule.
	Change string
	// Call, MalformedCall or Sample shows the problem. All are nil for problems in manifests and
	// measurements.
	Call          *capture.Call
	MalformedCall *capture.MalformedCall
	Sample        *capture.SampleResult
	// Position (FILE:LINE) and Path (the field) are those of the manifest or sample.
	Position, Path string
}

// All returns the rules in the order in which Evaluate applies them.
func All() []Rule {
	return slices.Concat(
		endpointRules(),
		certificateRules(),
		responseRules(),
		requestRules(),
		mutatingRules(),
		validatingRules(),
		sideEffectRules(),
		robustnessRules(),
		performanceRules(),
		registrationRules(),
		sampleRules(), // last, because they depend on the results of the others
	)
}

// Evaluate applies all rules to the evidence. isMust reports whether webhooks must meet a rule.
func Evaluate(evidence *capture.Evidence, isMust func(id string) bool) []Result {
	e := *evidence
	var results []Result
	for _, rule := range All() {
		result := advise(rule.Change, rule.check)(&e)
		result.Findings = variedFirst(result.Findings)
		result.Rule = rule
		if len(result.Findings) > 0 && slices.Contains(controllerRuntimeRules, rule.ID) && usesControllerRuntime(&e) {
			result.CausedBy = "controller-runtime"
		}
		e.MustBroken = e.MustBroken || len(result.Findings) > 0 && result.CausedBy == "" && isMust(rule.ID)
		results = append(results, result)
	}
	return results
}

// variedFirst puts the first finding of each kind before the others, because reports show only the first ones.
// Objects without a spec come last, because they are rare.
func variedFirst(findings []Finding) []Finding {
	type kind struct {
		variant  capture.Variant
		problem  string // the message without its details
		isSample bool
	}
	known := map[kind]bool{}
	var first, rest, withoutSpec []Finding
	for _, f := range findings {
		if f.Call != nil && strings.Contains(f.Call.Title, "without spec)") {
			withoutSpec = append(withoutSpec, f)
			continue
		}
		k := kind{isSample: f.Sample != nil}
		if f.Call != nil {
			k.variant = f.Call.Variant
			if !strings.HasPrefix(f.Message, f.Call.Title) {
				k.problem, _, _ = strings.Cut(f.Message, ": ")
			}
		}
		if known[k] {
			rest = append(rest, f)
		} else {
			first = append(first, f)
		}
		known[k] = true
	}
	return slices.Concat(first, rest, withoutSpec)
}

// controllerRuntimeRules are the rules that every webhook with controller-runtime breaks. Its answers have
// no Content-Type, and it handles all methods and reviews without a request like others.
var controllerRuntimeRules = []string{
	"contract.endpoint.content-type", "contract.robustness.wrong-method", "contract.robustness.no-request",
}

// usesControllerRuntime reports whether the webhook answers an empty body as controller-runtime does.
func usesControllerRuntime(e *capture.Evidence) bool {
	return slices.ContainsFunc(e.MalformedCalls, func(c *capture.MalformedCall) bool {
		return c.Kind == capture.EmptyBody && c.Code == http.StatusOK &&
			bytes.Contains(c.Body, []byte("request body is empty"))
	})
}

// addCall adds a finding about a call. The message may end with that of the webhook, which can be empty.
func (r *Result) addCall(c *capture.Call, message string) {
	message = strings.TrimSuffix(message, ": ")
	r.Findings = append(r.Findings, Finding{Webhook: c.Webhook, Message: message, Call: c})
}

// eachCall returns a check of the answers to the selected calls. The problem function returns what
// is wrong with an answer, or "". The text notApplicable is used if no call is selected.
func eachCall(
	notApplicable string, selects func(*capture.Call) bool, problem func(*capture.Call) string,
) func(*capture.Evidence) Result {
	return func(e *capture.Evidence) Result {
		r := Result{NotApplicable: notApplicable}
		for _, c := range e.Calls {
			if !isEvaluated(c) || !selects(c) {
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

// isEvaluated reports whether rules about responses apply to a call. A separate rule checks the
// answers to other versions of AdmissionReview, and API servers send no reviews with both objects, nor with
// objects that a mutating webhook did not change yet. BeforeValidation calls duplicate other calls.
func isEvaluated(c *capture.Call) bool {
	return c.HasResponse() && c.Variant != capture.OtherReviewVersion && c.Variant != capture.BothObjects &&
		c.Variant != capture.WithoutMutation && c.Variant != capture.BeforeValidation
}

func allCalls(*capture.Call) bool { return true }

func callsOfMutating(c *capture.Call) bool { return c.Webhook.Mutating }

func callsOfValidating(c *capture.Call) bool { return !c.Webhook.Mutating }

// denials selects the calls that the webhook denied on purpose, not because of an error.
func denials(c *capture.Call) bool { return c.Denied() && ruleForFailure(c) == "" }

// callsWith selects the calls of a variant.
func callsWith(v capture.Variant) func(*capture.Call) bool {
	return func(c *capture.Call) bool { return c.Variant == v }
}

// eachWebhook returns a check of the selected webhooks.
func eachWebhook(
	notApplicable string, selects func(*manifests.Webhook) bool,
	check func(*capture.Evidence, *manifests.Webhook) []Finding,
) func(*capture.Evidence) Result {
	return func(e *capture.Evidence) Result {
		r := Result{NotApplicable: notApplicable}
		for _, h := range e.Manifests.Webhooks {
			if selects(h) {
				r.Checked++
				r.Findings = append(r.Findings, check(e, h)...)
			}
		}
		return r
	}
}

func allWebhooks(*manifests.Webhook) bool { return true }

// all returns a check that combines the findings of several checks. The first one says why the rule does not apply.
func all(first func(*capture.Evidence) Result, more ...func(*capture.Evidence) Result) func(*capture.Evidence) Result {
	return func(e *capture.Evidence) Result {
		r := advise("", first)(e)
		for _, check := range more {
			other := advise("", check)(e)
			r.Findings, r.Notes = append(r.Findings, other.Findings...), append(r.Notes, other.Notes...)
			r.Checked += other.Checked
		}
		return r
	}
}

// advise returns a check that adds advice to the findings that have none.
func advise(change string, check func(*capture.Evidence) Result) func(*capture.Evidence) Result {
	return func(e *capture.Evidence) Result {
		r := check(e)
		for i, f := range r.Findings {
			r.Findings[i].Change = cmp.Or(f.Change, r.change, change)
		}
		r.change = ""
		return r
	}
}

// ruleOfVariant names, for each variant of a review, the rule that is broken if the webhook does
// not answer it or answers with an error.
var ruleOfVariant = map[capture.Variant]string{
	capture.Create:              "contract.requests.create",
	capture.Update:              "contract.requests.update",
	capture.Delete:              "contract.requests.delete",
	capture.DeleteCollection:    "contract.requests.delete",
	capture.Subresource:         "contract.connect-and-subresources",
	capture.CreateClusterScoped: "contract.requests.cluster-scoped",
	capture.CreateOtherVersion:  "contract.requests.each-version",
	capture.Converted:           "contract.converted-object",
	capture.CreateDenied:        "contract.requests.create",
	capture.UpdateDenied:        "contract.requests.update",
	capture.Varied:              "contract.requests.optional-fields",
	capture.Extended:            "contract.requests.optional-fields",
	capture.OtherForm:           "contract.requests.optional-fields",
	capture.EdgeCase:            "contract.requests.optional-fields",
	capture.Scaled:              "contract.requests.optional-fields",
	capture.NeverValidated:      "contract.requests.optional-fields",
	capture.ViaSubresource:      "contract.connect-and-subresources",
	capture.PartialDefault:      "contract.requests.optional-fields",
	capture.StatusWrite:         "contract.requests.optional-fields",
	capture.OtherStatus:         "contract.requests.optional-fields",
	capture.OtherMetadata:       "contract.requests.optional-fields",
	capture.Completed:           "contract.requests.optional-fields",
	capture.VariedUpdate:        "contract.requests.optional-fields",
	capture.OtherSetup:          "contract.requests.optional-fields",
	capture.Duplicate:           "contract.requests.optional-fields",
	capture.AfterSetup:          "contract.requests.optional-fields",
	capture.InNewNamespace:      "contract.requests.admitted",
	capture.OptionalReferences:  "contract.requests.admitted",
	capture.TemplateDryRun:      "contract.requests.update",
	capture.VariedDelete:        "contract.requests.optional-fields",
	capture.UnusedDelete:        "contract.requests.delete",
	capture.LongNames:           "contract.generate-name",
	capture.OtherQuantities:     "contract.requests.optional-fields",
	capture.OtherNamespace:      "contract.requests.admitted",
	capture.Existing:            "contract.requests.admitted",
	capture.BesideInvalid:       "contract.requests.admitted",
	capture.ScaledDown:          "contract.requests.clean-up",
	capture.OlderObject:         "contract.mutating.handles-previously-admitted",
	capture.OtherReviewVersion:  "contract.response.each-declared-version-supported",
	capture.DryRun:              "contract.dry-run.same-decision",
	capture.GenerateName:        "contract.generate-name",
	capture.OtherUser:           "contract.requests.other-users",
	capture.UnknownFields:       "contract.unknown-request-fields-tolerated",
	capture.LargeObject:         "contract.endpoint.large-objects",
	capture.Repeated:            "contract.requests.equal-answers",
	capture.OwnOutput:           "contract.mutating.handles-previously-admitted",
	capture.UnchangedUpdate:     "contract.mutating.handles-previously-admitted",
	capture.FinalizerRemoval:    "contract.requests.clean-up",
	capture.PeerFields:          "contract.mutating.preserves-others",
	capture.UserVariable:        "contract.mutating.preserves-others",
	capture.UserItem:            "contract.mutating.preserves-others",
	capture.UserZero:            "contract.mutating.preserves-others",
	capture.SameInitImage:       "contract.requests.optional-fields",
	capture.SystemPod:           "contract.requests.admitted",
	capture.BuiltinFirst:        "contract.requests.admitted",
	capture.OwnPod:              "contract.requests.admitted",
	capture.ChallengeIngress:    "contract.requests.admitted",
	capture.OtherController:     "contract.requests.admitted",
	capture.Corrected:           "contract.requests.update",
	capture.CollectGarbage:      "contract.requests.clean-up",
	capture.OfDeployment:        "contract.mutating.preserves-others",
	capture.OtherImages:         "contract.requests.optional-fields",
	capture.InitImages:          "contract.requests.optional-fields",
	capture.Renamed:             "contract.mutating.tolerates-reordering",
	capture.OtherContainers:     "contract.requests.optional-fields",
	capture.OtherReplicas:       "contract.requests.optional-fields",
	capture.AfterPeer:           "contract.mutating.tolerates-reordering",
	capture.OwnOutputAfterPeer:  "contract.mutating.tolerates-reordering",
	capture.PeerContainerFirst:  "contract.mutating.tolerates-reordering",
	capture.AddedContainerAfter: "contract.mutating.tolerates-reordering",
}

// undecoded matches the error messages of strict JSON and YAML decoders, and of those that do not know the kind.
var undecoded = regexp.MustCompile("unknown field|not found in type|no kind .+ is registered")

// decodingError matches the error messages of decoders.
var decodingError = regexp.MustCompile(`cannot unmarshal|invalid character|unexpected end of JSON|unexpected EOF|` +
	`yaml: |strconv\.|'Kind' is missing`)

// failsToDecode reports whether the message of a denial is that of a decoder.
func failsToDecode(c *capture.Call) bool {
	return undecoded.MatchString(c.Message()) || decodingError.MatchString(c.Message())
}

// isInternalError reports whether the message of a denial is an error in the webhook, not a decision about the object.
func isInternalError(c *capture.Call) bool {
	return failsToDecode(c) || clientError.MatchString(c.Message())
}

// mayBeInvalid are the variants that a webhook may reject in any way, except with a panic.
var mayBeInvalid = []capture.Variant{
	capture.OtherSetup, capture.EdgeCase, capture.Scaled, capture.UserItem, capture.StatusWrite,
	capture.ViaSubresource, capture.PartialDefault, capture.Completed,
}

// ruleForFailure returns the rule that reports a call without a usable answer, or "" if the answer
// is usable. Only one rule reports each failure, so that the author sees the cause, not the
// consequences.
func ruleForFailure(c *capture.Call) string {
	switch {
	case c.Denied() && c.Variant != capture.Repeated && isDeniedLater(c):
		return ruleOfVariant[capture.Repeated]
	case c.Fault == exchange.TimedOut:
		return "contract.response.within-timeout"
	case c.Fault == exchange.BadCertificate:
		return "contract.endpoint.tls-name-matches"
	case c.Fault == exchange.BadStatus && slices.Contains(mayBeInvalid, c.Variant):
		return "" // the field or the object may be required, or the value may be invalid
	case c.Fault != exchange.NoFault && c.Variant == capture.InNewNamespace &&
		(len(c.Repeats) == 0 || c.Repeats[0].Fault != exchange.NoFault):
		return "" // the namespace is not the reason
	case c.Fault != exchange.NoFault:
		return ruleOfVariant[c.Variant]
	case c.Panicked() && c.Variant == capture.Update && c.Base != nil && c.Base.Message() == c.Message():
		return ruleForFailure(c.Base) // the webhook also panics for the CREATE of this object
	case c.Panicked(), c.Variant == capture.Delete && needsBothObjects(c):
		return ruleOfVariant[c.Variant]
	case c.DeniedByError() && (isPlainCreate(c) || repeatsDenial(c)):
		return "contract.requests.admitted"
	case c.IsFromAPIServer() && c.Denied() && c.Sample != nil && !c.Sample.MustBeDenied &&
		undecoded.MatchString(c.Message()):
		return ruleOfVariant[c.Variant]
	case slices.Contains(mayBeInvalid, c.Variant), slices.Contains([]capture.Variant{capture.OtherMetadata,
		capture.AfterSetup, capture.InNewNamespace, capture.OptionalReferences, capture.Duplicate}, c.Variant):
		return "" // the value may be invalid or taken, the field may be required, or the object may not exist yet
	case c.Variant == capture.Extended && c.Denied():
		return "" // the value of the field may be invalid, or the webhook denies all fields that it does not know
	case (c.Variant == capture.Varied || c.Variant == capture.OtherForm || c.Variant == capture.LongNames) &&
		c.DeniedByError() &&
		(!c.Webhook.Mutating || c.Answer.Response.Result.Code == http.StatusBadRequest || !failsToDecode(c)):
		return "" // a webhook may require a field, some forms of a kind, or short names
	case isStatusUpdate(c) && c.Base == nil && c.Sample.FromSchema && !isInternalError(c):
		return "" // the generated object may be invalid
	case c.Variant == capture.Corrected && c.DeniedByError() && !isInternalError(c):
		return "" // the webhook may not allow to change some of the fields
	case (c.Variant == capture.OtherUser || c.Variant == capture.OtherStatus) && c.DeniedByError() &&
		!isInternalError(c) && c.Answer.Response.Result.Code == http.StatusBadRequest:
		return "" // a webhook may deny requests of some users, and changes of objects in some states
	case c.DeniedByError() && c.Base != nil && (c.Base.Allowed() || c.Variant == capture.Delete),
		c.DeniedByError() && c.Base == nil && c.Variant == capture.Subresource && !c.Sample.MustBeDenied:
		return ruleOfVariant[c.Variant]
	}
	return ""
}

// isDeniedLater reports whether the webhook denies the original request with the same message if it gets it again. So
// the change to the request is not the reason.
func isDeniedLater(c *capture.Call) bool {
	return c.Base != nil && c.Base.Allowed() && slices.ContainsFunc(c.Base.Repeats, func(again *capture.Call) bool {
		return again.Denied() && again.Message() == c.Message()
	})
}

// needsBothObjects reports whether the webhook does not allow a CREATE or DELETE only because request.oldObject or
// request.object is null.
func needsBothObjects(c *capture.Call) bool { return c.WithBoth != nil && c.WithBoth.Allowed() }

// answered returns a check that the webhook answers reviews of some variants, and not with an
// error.
func answered(notApplicable string, variants ...capture.Variant) func(*capture.Evidence) Result {
	return checkAnswers(notApplicable, false, variants)
}

// answeredAlike is like answered, but also checks that the decision is the same as for the review
// that was changed.
func answeredAlike(notApplicable string, variants ...capture.Variant) func(*capture.Evidence) Result {
	return checkAnswers(notApplicable, true, variants)
}

func checkAnswers(
	notApplicable string, compareDecision bool, variants []capture.Variant,
) func(*capture.Evidence) Result {
	return func(e *capture.Evidence) Result {
		r := Result{NotApplicable: notApplicable}
		for _, c := range e.Calls {
			if !slices.Contains(variants, c.Variant) || e.HasNoAnswers(c.Webhook) {
				continue
			}
			r.Checked++
			isReportedHere := ruleForFailure(c) == ruleOfVariant[c.Variant]
			switch {
			case c.Fault != exchange.NoFault && isReportedHere:
				r.addCall(c, fmt.Sprintf("%s: %s", c.Title, c.Problem))
			case isReportedHere && c.Panicked():
				r.addCall(c, fmt.Sprintf("%s: the webhook panics: %s", c.Title, c.Message()))
			case isReportedHere && c.Variant == capture.Delete && needsBothObjects(c):
				r.addCall(c, fmt.Sprintf("%s: the webhook denies the deletion because request.object is null: %s",
					c.Title, c.Message()))
			case isReportedHere && undecoded.MatchString(c.Message()):
				r.addCall(c, fmt.Sprintf("%s: the webhook cannot decode the object: %s", c.Title, c.Message()))
			case isReportedHere:
				r.addCall(c, fmt.Sprintf("%s: the webhook answers with error code %d: %s",
					c.Title, c.Answer.Response.Result.Code, c.Message()))
			case c.Variant == capture.UnchangedUpdate && c.Allowed():
				// The webhook may deny the original change.
			case compareDecision && c.Base != nil && c.HasResponse() && c.Base.HasResponse() &&
				c.Allowed() != c.Base.Allowed():
				r.addCall(c, fmt.Sprintf("%s: %s, but the original request was %s", c.Title, decision(c),
					decision(c.Base)))
			}
		}
		return r
	}
}

// decision describes the decision of an answer, such as "allowed" or "denied (the image is too
// old)".
func decision(c *capture.Call) string {
	switch {
	case !c.HasResponse():
		return "not answered"
	case c.Allowed():
		return "allowed"
	case c.Message() != "":
		return fmt.Sprintf("denied (%s)", c.Message())
	default:
		return "denied"
	}
}

// firstFault returns the first call of a webhook that has a fault and is selected, or nil.
func firstFault(e *capture.Evidence, h *manifests.Webhook, selects func(*capture.Call) bool) *capture.Call {
	for _, c := range e.Calls {
		if c.Webhook == h && c.Fault != exchange.NoFault && selects(c) {
			return c
		}
	}
	return nil
}
