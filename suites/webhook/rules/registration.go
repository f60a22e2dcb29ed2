package rules

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// registrationRules are about the manifests. Package lint checks most of them without the webhook's
// server.
func registrationRules() []Rule {
	const noConditions = "no webhook has match conditions"
	rules := []Rule{
		{
			ID:     "contract.registration.accepted",
			Change: "Correct the field that the API server's message names.",
			check: all(eachWebhook("", allWebhooks, func(e *capture.Evidence, h *manifests.Webhook) []Finding {
				return rejections(e, h, "the API server rejects the webhook configuration: ", func(field string) bool {
					return !hasOwnRule(h, field)
				})
			}), lintFindings("contract.registration.accepted")),
		},
		{
			ID: "contract.registration.match-conditions-compile",
			Change: "Write the condition as a CEL expression with a boolean result. It can use request, object, oldObject " +
				"and authorizer.",
			check: eachWebhook(noConditions, hasMatchConditions,
				func(e *capture.Evidence, h *manifests.Webhook) []Finding {
					return rejections(e, h, "the API server rejects the match condition: ", func(field string) bool {
						return strings.Contains(field, "matchConditions")
					})
				}),
		},
		{
			ID: "contract.registration.match-conditions-hold",
			Change: "Write match conditions that are true for the requests that the webhook needs, and add samples " +
				"for such requests.",
			check: eachWebhook(noConditions, hasMatchConditions, unmatchedConditions),
		},
		{
			ID: "contract.registration.match-conditions-evaluate",
			Change: "Test optional fields with has(), and map keys with in. For DELETE, object is null: read oldObject instead. " +
				"For CREATE, oldObject is null.",
			check: eachWebhook(noConditions, hasMatchConditions, failedConditions),
		},
		{
			ID:     "contract.registration.if-needed-where-required",
			Change: "Set reinvocationPolicy: IfNeeded, so that the webhook sees what later webhooks add.",
			// With IfNeeded, other webhooks would make the same change twice.
			check: all(ofIdempotent(eachCall("no mutating webhook with reinvocationPolicy Never patches pods",
				func(c *capture.Call) bool {
					return c.Variant == capture.AddedContainerAfter && !c.Webhook.CanBeReinvoked() &&
						c.Resource().Resource == "pods"
				}, func(c *capture.Call) string {
					if !c.Allowed() || !c.ChangesObject() || capture.EqualExceptOrder(c.Object(), c.PatchedObject()) {
						return ""
					}
					return "if another webhook adds a container later, this webhook would change the object again, but it is not " +
						"called again: " + string(c.Answer.Response.Patch)
				})), keptImages),
		},
		{
			ID: "contract.registration.hot-resources",
			Change: "Remove the resource from the rules. Or exclude kube-system and kube-node-lease, and set " +
				"a short timeout and failurePolicy: Ignore.",
			check: all(lintFindings("contract.registration.hot-resources"),
				eachCall("", callsWith(capture.SystemPod), func(c *capture.Call) string {
					if c.Webhook.FailsClosed() || !c.ChangesObject() {
						return "" // contract.registration.namespace-exclusion reports webhooks that fail closed
					}
					return "the webhook also changes the pods in kube-system, and delays them while it does not answer"
				})),
		},
		{
			ID: "contract.registration.needed-deletions",
			Change: "If the webhook denies the deletion of some objects, add one of these to samples.admitted. " +
				"Otherwise, remove DELETE from the rules.",
			check: neededDeletions,
		},
		{
			ID: "contract.registration.subresources",
			Change: "Add a rule for updates of the subresource, and validate them too. The object of a request for " +
				"scale is a Scale, and that for ephemeralcontainers is a Pod.",
			check: all(bypassingSubresources, bypassingScale,
				advise("Validate spec.replicas of a Scale, and spec.ephemeralContainers of a Pod.", ignoredSubresources),
				advise("Add the operation CREATE to the rules.", uncheckedCreates),
				advise("Deny an UPDATE to an object that you would not allow to create.",
					all(admittedLater, bypassingUpdates))),
		},
	}
	rules = append(rules, Rule{
		ID: "contract.registration.complete",
		Change: "Register the webhook: with kubebuilder, add the marker +kubebuilder:webhook, run make manifests, and include " +
			"the result in the kustomization or chart.",
		check: func(e *capture.Evidence) Result {
			r := Result{Checked: 1}
			for _, kind := range slices.Sorted(maps.Keys(e.UnregisteredPaths)) {
				r.Findings = append(r.Findings, Finding{Message: fmt.Sprintf(
					"the server has a webhook for %s at %s, but API servers never call it, because no configuration registers it",
					kind, e.UnregisteredPaths[kind])})
			}
			return r
		},
	})
	for _, l := range lintRules {
		rules = append(rules, Rule{ID: l.id, Change: l.change, check: lintFindings(l.id)})
	}
	return rules
}

// contentOf returns an object without its metadata and status.
func contentOf(object map[string]any) map[string]any {
	content := maps.Clone(object)
	delete(content, "metadata")
	delete(content, "status")
	return content
}

// bypassingUpdates checks that no update can make an object that a webhook does not allow to create.
func bypassingUpdates(e *capture.Evidence) Result {
	r := Result{}
	for _, c := range e.Bypasses {
		reason, change := "no rule matches updates", "Add the operation UPDATE to the rules."
		if c.Variant == capture.MadeInvalid {
			reason, change = "the webhook allows this update", ""
		}
		r.Findings = append(r.Findings, Finding{Webhook: c.Webhook, Call: c, Change: change,
			Message: "the webhook denies this object, but an update of an allowed object can make the same change " +
				"later: " + reason})
	}
	return r
}

// uncheckedCreates checks that a webhook gets CREATE requests if it denies some objects in every
// update. Webhooks that only protect immutable fields need no CREATE requests.
func uncheckedCreates(e *capture.Evidence) Result {
	return admitted(capture.NeverValidated, "no rule matches CREATE, so users can create this invalid object: ")(e)
}

// onlyForNew matches messages which say that a field is denied only in new objects.
var onlyForNew = regexp.MustCompile(`(?i)creat|\bnew\b`)

// admittedLater checks that a webhook does not allow to change a field to a value that it denies in a new object.
func admittedLater(e *capture.Evidence) Result {
	r := Result{}
	for _, c := range e.Calls {
		// Some objects need a replica or a member only for their first start.
		isEmptied := strings.Contains(c.Title, "the value 0 ") || strings.Contains(c.Title, "the value [] ")
		hasNewValue := c.Variant == capture.EdgeCase && !isEmptied || c.Variant == capture.Extended
		isUpdate := isVariedUpdate(c) || hasNewValue && c.Request()["operation"] == "UPDATE"
		if c.Webhook.Mutating || !isUpdate || !c.Allowed() || strings.Contains(c.Title, capture.OldObject) ||
			c.Base.Base == nil || !c.Base.Base.Allowed() {
			continue
		}
		if create := variedCreate(e, c); create != nil && denials(create) && !clientError.MatchString(create.Message()) &&
			!create.HasMissingReference() && capture.EqualObjects(contentOf(create.Object()), contentOf(c.Object())) &&
			(c.Variant != capture.Extended || !onlyForNew.MatchString(create.Message())) {
			r.addCall(c, "the webhook allows this update, but does not let users create the same object: "+
				create.Message())
		}
	}
	return r
}

// bypassingSubresources checks whether users can change what a webhook denies with a subresource that
// its rules omit. If the webhook allows a sample that it must deny after one field was replaced, this
// field is the reason.
func bypassingSubresources(e *capture.Evidence) Result {
	r := Result{NotApplicable: "samples.refused has no object with containers or replicas that a webhook denies"}
	for _, c := range e.Calls {
		resource := schema.GroupVersionResource{Group: c.Resource().Group, Resource: c.Resource().Resource}
		var command string
		switch {
		case !c.HasResponse() || c.Base == nil || !denials(c.Base):
			continue
		case c.Variant == capture.OtherContainers:
			resource.Resource, command = "pods/ephemeralcontainers", "kubectl debug"
		case c.Variant == capture.OtherReplicas && hasScale(e.Manifests, resource):
			resource.Resource, command = resource.Resource+"/scale", "kubectl scale"
		default:
			continue
		}
		r.Checked++
		if hasPolicy(e, resource) {
			continue
		}
		if c.Allowed() && !slices.ContainsFunc(e.Manifests.Webhooks, func(h *manifests.Webhook) bool {
			return (c.Webhook.Mutating || !h.Mutating) && h.MatchesResource(resource)
		}) {
			r.addCall(c.Base, fmt.Sprintf("the webhook denies this object, but %s can make the same change later: no rule "+
				"matches %s", command, resource.Resource))
		}
	}
	return r
}

// bypassingScale checks that kubectl scale cannot set a number of replicas that a webhook denies in
// an update of a custom resource.
func bypassingScale(e *capture.Evidence) Result {
	return eachCall("", func(c *capture.Call) bool {
		return c.Variant == capture.Scaled && c.Request()["operation"] == "UPDATE" && !c.Sample.FromSchema
	}, func(c *capture.Call) string {
		scale := schema.GroupVersionResource{Group: c.Resource().Group, Resource: c.Resource().Resource + "/scale"}
		matchesScale := func(h *manifests.Webhook) bool { return h.MatchesResource(scale) }
		if !c.DeniesScale() || !denials(c) ||
			slices.ContainsFunc(e.Manifests.Webhooks, matchesScale) || hasPolicy(e, scale) {
			return ""
		}
		return fmt.Sprintf("no rule matches %s, so kubectl scale can make this change, which the webhook denies: %s",
			scale.Resource, c.Message())
	})(e)
}

// ignoredSubresources checks that a webhook denies or changes a value in a subresource if it denies
// the value in the object.
func ignoredSubresources(e *capture.Evidence) Result {
	return eachCall("", callsWith(capture.ViaSubresource), func(c *capture.Call) string {
		name := fmt.Sprint(c.Resource().Resource, "/", c.Request()["subResource"])
		prevents := func(other *capture.Call) bool {
			return other.Title == c.Title && (!other.Allowed() || other.ChangesObject())
		}
		if slices.ContainsFunc(e.Calls, prevents) || hasPolicy(e, schema.GroupVersionResource{Resource: name}) {
			return ""
		}
		return "the webhook allows a value in " + name + " that is denied in the object itself"
	})(e)
}

// hasPolicy reports whether a ValidatingAdmissionPolicy in the manifests names a subresource.
func hasPolicy(e *capture.Evidence, subresource schema.GroupVersionResource) bool {
	for _, object := range e.Manifests.Unused {
		if object.GetKind() == "ValidatingAdmissionPolicy" &&
			strings.Contains(fmt.Sprint(object.Object["spec"]), subresource.Resource) {
			return true
		}
	}
	return false
}

// keptImages checks that webhooks that replace the images of pods also get those of ephemeral containers.
func keptImages(e *capture.Evidence) Result {
	r := Result{change: "Add a rule for updates of pods/ephemeralcontainers, and replace these images too."}
	ephemeral := schema.GroupVersionResource{Version: "v1", Resource: "pods/ephemeralcontainers"}
	for _, c := range e.Calls {
		if c.Variant != capture.Create || c.Resource().Resource != "pods" || !c.Webhook.Mutating || !c.Allowed() ||
			!capture.ReplacesImage(c.Object(), c.PatchedObject()) || selectsContainers(e, c) {
			continue
		}
		r.Checked++
		if !slices.ContainsFunc(e.Manifests.Webhooks, func(h *manifests.Webhook) bool {
			return h.Mutating && h.MatchesResource(ephemeral)
		}) {
			r.addCall(c, "the webhook replaces the image of a container, but not the images that kubectl debug adds: no rule "+
				"matches pods/ephemeralcontainers")
		}
	}
	return r
}

// hasScale reports whether a resource has the subresource scale.
func hasScale(set *manifests.Set, resource schema.GroupVersionResource) bool {
	if resource.Group == "apps" || resource.Group == "" {
		return resource.Resource != "daemonsets"
	}
	return slices.ContainsFunc(set.CRDs, func(crd *apiextensionsv1.CustomResourceDefinition) bool {
		return crd.Spec.Group == resource.Group && crd.Spec.Names.Plural == resource.Resource &&
			slices.ContainsFunc(crd.Spec.Versions, func(v apiextensionsv1.CustomResourceDefinitionVersion) bool {
				return v.Subresources != nil && v.Subresources.Scale != nil
			})
	})
}

func hasMatchConditions(h *manifests.Webhook) bool { return len(h.MatchConditions) > 0 }

// isRejected reports whether the API server rejects the configuration of a webhook.
func isRejected(e *capture.Evidence, h *manifests.Webhook) bool {
	return slices.ContainsFunc(e.Rejections, func(r capture.Rejection) bool { return r.Webhook == h })
}

// rejections returns findings for the fields of a webhook that the API server rejects.
func rejections(e *capture.Evidence, h *manifests.Webhook, prefix string, selects func(field string) bool) []Finding {
	var findings []Finding
	for _, rejection := range e.Rejections {
		if rejection.Webhook == h && selects(rejection.Field) {
			findings = append(findings, Finding{
				Webhook: h, Position: h.Position, Path: rejection.Field, Message: prefix + rejection.Message,
			})
		}
	}
	return findings
}

// hasOwnRule reports whether a separate rule is about this field of the webhook.
func hasOwnRule(h *manifests.Webhook, field string) bool {
	field = strings.TrimPrefix(field, h.Field()+".")
	return field == "sideEffects" || field == "name" || strings.HasPrefix(field, "admissionReviewVersions") ||
		strings.HasPrefix(field, "matchConditions") && hasMatchConditions(h)
}

// unmatchedConditions returns a finding if match conditions exclude all requests that the rules of
// a webhook match.
func unmatchedConditions(e *capture.Evidence, h *manifests.Webhook) []Finding {
	count := e.Matches[h]
	if count.Rules == 0 || count.All > 0 || isRejected(e, h) {
		return nil
	}
	return []Finding{{
		Webhook: h, Position: h.Position, Path: h.Field() + ".matchConditions",
		Message: fmt.Sprintf("the webhook's rules match %d requests of this check, "+
			"but the match conditions exclude all of them", count.Rules),
	}}
}

// failedConditions returns a finding for each operation for which API servers cannot evaluate a match condition.
func failedConditions(e *capture.Evidence, h *manifests.Webhook) []Finding {
	if !h.FailsClosed() || isRejected(e, h) {
		return nil
	}
	var findings []Finding
	known := map[string]bool{}
	for _, title := range e.Matches[h].Failed {
		operation, _, _ := strings.Cut(title, " ")
		if known[operation] {
			continue
		}
		known[operation] = true
		findings = append(findings, Finding{
			Webhook: h, Position: h.Position, Path: h.Field() + ".matchConditions",
			Message: "the API server rejects the request, because a match condition fails: " + title,
		})
	}
	return findings
}

// lintRules are the rules that package lint checks.
var lintRules = []struct{ id, change string }{
	{"contract.registration.current-api",
		"Use admissionregistration.k8s.io/v1. It requires the fields sideEffects and " +
			"admissionReviewVersions."},
	{"contract.registration.side-effects-declared",
		"Set sideEffects to None, or to NoneOnDryRun if the webhook writes " +
			"data elsewhere."},
	{"contract.registration.review-versions-known", "Set admissionReviewVersions: [v1]."},
	{"contract.registration.review-version-v1",
		"Add v1 to admissionReviewVersions, before v1beta1, and answer in the " +
			"version of the review."},
	{"contract.registration.fully-qualified-name", "Use a name such as pods.webhook.example.com, in a domain that you own."},
	{"contract.registration.names-unique", "Give each webhook in a configuration a different name, and the configuration one " +
		"that starts with that of your project: with kustomize, set namePrefix and check its output."},
	{"contract.registration.does-not-block-itself", "Exclude the webhook's own namespace with namespaceSelector: " +
		"{matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [NAMESPACE]}]}. " +
		"Or set failurePolicy: Ignore."},
	{"contract.registration.namespace-exclusion", "Exclude kube-system with namespaceSelector: " +
		"{matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system]}]}."},
	{"contract.registration.not-own-configuration", "Remove the webhook configurations from the rules. Protect them " +
		"with RBAC or a ValidatingAdmissionPolicy."},
	{"contract.registration.narrow-rules", "Name only the API groups and resources that the webhook needs."},
	{"contract.registration.narrow-operations",
		"Name the operations that the webhook needs: CREATE, UPDATE, DELETE or " +
			"CONNECT."},
	{"contract.registration.connect-operation", "Add a separate rule for the subresource, with the operation CONNECT."},
	{"contract.registration.object-selector-opt-in-only", "Use namespaceSelector, or match conditions that users " +
		"cannot influence."},
	{"contract.registration.timeout-small", "Set timeoutSeconds to 10 or less. For most webhooks, 5 is enough."},
	{"contract.registration.match-policy-equivalent", "Use matchPolicy: Equivalent, which is the default."},
	{"contract.registration.versions-there", "Name a resource that a definition has, and a version that it serves. With matchPolicy " +
		"Equivalent, one version is enough."},
	{"contract.registration.ca-bundle", "Set caBundle. Or let cert-manager set it, with the annotation " +
		"cert-manager.io/inject-ca-from: NAMESPACE/CERTIFICATE."},
	{"contract.registration.service-reachable", "Set clientConfig.service to the name and namespace of the Service of the " +
		"webhook's pods and to one of its ports. The default port is 443."},
	{"contract.registration.service-exists", "Set clientConfig.service to the name and namespace of a Service in the " +
		"manifests."},
	{"contract.registration.no-shadows", "Remove one of the two webhooks, or change the rules so that no request " +
		"matches both."},
	{"contract.registration.certificate-names", "Make a certificate with the subject alternative name " +
		"SERVICE.NAMESPACE.svc."},
	{"contract.registration.certificate-lasting", "Renew the certificate, and automate its renewal."},
	{"contract.registration.certificate-strong", strongCertificate},
}

// lintFindings returns a check that contains the findings of package lint for a rule.
func lintFindings(id string) func(*capture.Evidence) Result {
	return func(e *capture.Evidence) Result {
		r := Result{Checked: len(e.Manifests.Webhooks)}
		for _, f := range e.Lint {
			if f.Rule == id {
				r.Findings = append(r.Findings, Finding{
					Webhook: f.Webhook, Position: f.Position, Path: f.Path, Message: f.Message,
				})
			}
		}
		return r
	}
}

// neededDeletions checks that a webhook which fails closed is not called for deletions of the project's own objects if
// it allows all of them.
func neededDeletions(e *capture.Evidence) Result {
	r := Result{NotApplicable: "no webhook that fails closed matches the custom resources in the manifests"}
	for _, h := range e.Manifests.Webhooks {
		var deletions []*capture.Call
		isNeeded, hasOther := false, false
		for _, c := range e.Calls {
			switch {
			case c.Webhook != h || !isEvaluated(c) || !isDefined(e.Manifests, c.Resource()):
			case c.Request()["operation"] != "DELETE":
				hasOther = true
			default:
				deletions = append(deletions, c)
				isNeeded = isNeeded || !c.Allowed() || len(c.Writes) > 0
			}
		}
		if !h.FailsClosed() || !hasOther {
			continue
		}
		r.Checked++
		if len(deletions) > 0 && !isNeeded {
			r.addCall(deletions[0], fmt.Sprintf("while the webhook is down or after its server was removed, nobody can delete "+
				"%s, although the webhook allowed all deletions in this check",
				deletions[0].Resource().Resource))
		}
	}
	return r
}

// isDefined reports whether the manifests have the definition of a resource.
func isDefined(set *manifests.Set, resource schema.GroupResource) bool {
	return slices.ContainsFunc(set.CRDs, func(crd *apiextensionsv1.CustomResourceDefinition) bool {
		return crd.Spec.Group == resource.Group && crd.Spec.Names.Plural == resource.Resource
	})
}
