package rules

import (
	"fmt"
	"maps"
	"slices"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// mutatingRules are about the patches of mutating webhooks.
func mutatingRules() []Rule {
	const noMutating = "there is no mutating webhook that answers reviews"
	return []Rule{
		{
			ID:     "contract.mutating.patch-with-type",
			Change: "Set patchType to JSONPatch if there is a patch, and omit it otherwise.",
			check: eachCall(noMutating, callsOfMutating, func(c *capture.Call) string {
				response := c.Answer.Response
				switch {
				case !isV1(c):
					return ""
				case len(response.Patch) > 0 && response.PatchType == nil:
					return "the answer has a patch but no patchType"
				case len(response.Patch) == 0 && response.PatchType != nil:
					return fmt.Sprintf("the answer has the patchType %s but no patch", *response.PatchType)
				case response.PatchType != nil && *response.PatchType != admissionv1.PatchTypeJSONPatch:
					return fmt.Sprintf("patchType is %q: the only valid value is JSONPatch", *response.PatchType)
				}
				return ""
			}),
		},
		{
			ID: "contract.mutating.patch-valid-json-patch",
			Change: "Send a JSON patch (RFC 6902), encoded with base64, that can be applied to request.object. Add a parent " +
				"such as /metadata/annotations before you add its fields.",
			check: func(e *capture.Evidence) Result {
				r := eachCall(noMutating, patchesOfMutating, func(c *capture.Call) string {
					if err := c.PatchError(); err != nil {
						return err.Error()
					}
					return ""
				})(e)
				r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool { return isDeniedAnyway(e, f.Call) })
				return r
			},
		},
		{
			ID:     "contract.mutating.container-resources",
			Change: "Set requests and limits for CPU and memory in the containers that the webhook adds.",
			check:  eachCall("no webhook patches pods", patchesOfNewPods, unlimitedContainer),
		},
		{
			ID:     "contract.mutating.patched-object-decodes",
			Change: "Patch the object only with fields and values that its kind allows.",
			check: all(func(e *capture.Evidence) Result {
				r := Result{NotApplicable: "no webhook patches an object"}
				for _, c := range e.Calls {
					if c.Webhook.Mutating && c.StoresObject() && c.Allowed() && c.ChangesObject() {
						r.Checked++
					}
				}
				for _, invalid := range e.InvalidPatches {
					if c := invalid.Call; c.Variant != capture.OwnOutput { // contract.mutating.idempotent reports these
						r.Findings = append(r.Findings, Finding{
							Webhook: c.Webhook, Call: c, Message: "the patched object is invalid: " + invalid.Problem,
							Change: changeForInvalidPatch(c),
						})
					}
				}
				for _, c := range e.Calls {
					if c.Variant == capture.WithoutMutation && c.Allowed() {
						r.addCall(c.Base, "this validating webhook denies a value that a mutating webhook sets: "+
							c.Base.Message())
					}
				}
				return r
			}, unusableContainers),
		},
		{
			ID: "contract.mutating.idempotent",
			Change: "Check whether the object already has the change, such as a container, before you make it: API " +
				"servers send the changed object to the webhook again in updates, with reinvocationPolicy IfNeeded, and when " +
				"a user restores it from a backup.",
			check: all(
				secondChanges("no webhook that API servers call again for the same object patches an object", true),
				eachCall("", callsWith(capture.Renamed), func(c *capture.Call) string {
					if !c.Webhook.CanBeReinvoked() || !capture.AddsPodItems(c.Object(), c.PatchedObject()) {
						return ""
					}
					return secondChange(c)
				})),
		},
		{
			ID: "contract.mutating.idempotent-anyway",
			Change: "Check whether the object already has the change before you make it: the webhook gets the object again " +
				"when a user restores it from a backup.",
			check: secondChanges("no other webhook patches an object", false),
		},
		{
			ID: "contract.mutating.handles-previously-admitted",
			Change: "Allow objects that the webhook allowed before, including its own changes, updates that " +
				"change nothing, and manifests that are applied again: they have the old values of fields that the webhook changed.",
			check: all(
				answeredAlike("no object was admitted", capture.OwnOutput, capture.UnchangedUpdate, capture.OlderObject),
				resentSamples),
		},
		{
			ID:     "contract.mutating.deterministic",
			Change: "Make the same patch for the same object. Do not use random values, the time or the order of a map.",
			// The others may set a new time in each call.
			check: ofIdempotent(eachCall(noMutating, func(c *capture.Call) bool {
				return c.Variant == capture.Repeated && c.Webhook.Mutating && c.Base.HasResponse()
			}, func(c *capture.Call) string {
				if patchesDifferently(c) {
					return "the webhook patches the same object differently the second time: " +
						capture.Difference(c.Base.PatchedObject(), c.PatchedObject())
				}
				return ""
			})),
		},
		{
			ID: "contract.mutating.preserves-others",
			Change: "Patch only your own fields: add single keys instead of replacing a map, and append to a list " +
				"with the path /- instead of replacing it. Set a value only if the user has not set it.",
			check: all(
				answered(noMutating, capture.PeerFields, capture.UserVariable, capture.UserZero, capture.UserItem,
					capture.OfDeployment),
				advise("Add omitempty to the JSON tags of these fields, or make them pointers.", keepsDefaults),
				advise("Change Deployments or pods instead of ReplicaSets.", changedReplicaSets),
				advise("Keep this field. If the webhook encodes the whole object, it loses the fields that its Go "+
					"types do not have: patch single fields, or update the types.",
					eachCall("", callsWith(capture.Extended), removedField)),
				eachCall("", callsWith(capture.PeerFields), removedPeerField),
				advise("Make the field a pointer, and set the default only if it is nil.",
					eachCall("", callsWith(capture.UserZero), replacedZero)),
				eachCall("", callsWith(capture.UserItem), removedUserItem),
				misplacedDefaults,
				eachCall("", callsWith(capture.UserVariable), replacedVariable)),
		},
		{
			ID: "contract.mutating.tolerates-reordering",
			Change: "Decide only by the fields that your webhook needs, not by the number of labels or by changes that other " +
				"webhooks have not made yet.",
			check: all(
				answeredAlike("no mutating webhook allowed an object", capture.AfterPeer, capture.OwnOutputAfterPeer),
				answered("", capture.Renamed, capture.AddedContainerAfter, capture.PeerContainerFirst),
				eachCall("", callsWith(capture.PeerContainerFirst), func(c *capture.Call) string {
					if !c.Allowed() || !capture.AddsPodItems(c.Object(), c.PatchedObject()) {
						return ""
					}
					return "the webhook adds its containers or volumes again, because another webhook has put a container before them"
				}),
				eachCall("", callsWith(capture.AfterPeer), dependsOnOrder),
				eachCall("", callsWith(capture.OwnOutputAfterPeer), func(c *capture.Call) string {
					if c.Base.ChangesObject() {
						return "" // another rule reports this
					}
					patched := c.PatchedObject()
					if capture.EqualExceptOrder(c.Object(), patched) || capture.CopiesPeerMarks(patched) {
						return ""
					}
					return secondChange(c)
				})),
		},
		{
			ID: "contract.mutating.complete-after-reinvocation",
			Change: "Check each container, instead of a label or an annotation that says that the object is complete: with " +
				"reinvocationPolicy IfNeeded, API servers send the object again after another webhook changed it.",
			check: all(completesAddedContainers, replacesInitImages),
		},
		{
			ID:     "contract.mutating.no-patch-on-delete",
			Change: "Do not send a patch if request.object is null.",
			check: eachCall("the rules of the mutating webhooks do not match DELETE requests",
				func(c *capture.Call) bool {
					return c.Webhook.Mutating && c.Object() == nil
				}, func(c *capture.Call) string {
					if patch := string(c.Answer.Response.Patch); patch == "" || patch == "null" {
						return ""
					}
					return "the answer has a patch, but the request has no object to patch"
				}),
		},
		{
			ID:     "contract.mutating.no-patch-when-denying",
			Change: "Do not send a patch if you deny the request, because API servers ignore it.",
			check: eachCall("no mutating webhook denied a request", func(c *capture.Call) bool {
				return c.Webhook.Mutating && denials(c)
			}, func(c *capture.Call) string {
				if len(c.Answer.Response.Patch) == 0 {
					return ""
				}
				return "the webhook denies the request, but its answer has a patch"
			}),
		},
		{
			ID: "contract.mutating.does-not-assume-final-state",
			Change: "Deny objects in a validating webhook, because other webhooks may change the object after your mutating " +
				"webhook.",
			check: eachWebhook(noMutating, func(h *manifests.Webhook) bool { return h.Mutating },
				func(e *capture.Evidence, h *manifests.Webhook) []Finding {
					for _, c := range e.Calls {
						if c.Webhook == h && c.Variant == capture.CreateDenied && denials(c) &&
							!isDeniedByValidating(e, c) {
							return []Finding{{
								Webhook: h, Call: c,
								Message: "a mutating webhook denies the object, but no validating webhook does",
							}}
						}
					}
					return nil
				}),
		},
	}
}

// changeForInvalidPatch returns the advice for a patch that makes an object invalid, or "".
func changeForInvalidPatch(c *capture.Call) string {
	switch {
	case c.Resource().Resource == "pods" && c.Request()["operation"] == "UPDATE":
		return "Most fields of an existing pod cannot change: if the webhook adds containers or volumes, leave " +
			"UPDATE out of its rules."
	case c.Variant == capture.LongNames:
		return "Shorten or hash a name before you use it in a label, a key or another name."
	}
	return ""
}

// changedReplicaSets checks that no webhook changes the pod template of a ReplicaSet that a Deployment makes, unless it
// also changes that of the Deployment.
func changedReplicaSets(e *capture.Evidence) Result {
	r := Result{}
	templateOf := func(object map[string]any) map[string]any {
		template, _, _ := unstructured.NestedMap(object, "spec", "template")
		return template
	}
	changesTemplate := func(c *capture.Call) bool {
		return c.Allowed() && c.ChangesObject() &&
			!capture.EqualObjects(templateOf(c.Object()), templateOf(c.PatchedObject()))
	}
	changesDeployments := slices.ContainsFunc(e.Calls, func(c *capture.Call) bool {
		return c.Variant == capture.OlderObject && c.Resource().Resource == "deployments" && changesTemplate(c)
	})
	for _, c := range e.Calls {
		if c.Variant == capture.OfDeployment && !changesDeployments && changesTemplate(c) {
			r.addCall(c, "the webhook changes the pod template of the ReplicaSet of a Deployment, but not that of an older "+
				"Deployment: its controller does not recognize the ReplicaSet, and makes new ones without end")
		}
	}
	return r
}

// resentSamples checks whether users can send the same manifest again, after a webhook changed the object.
func resentSamples(e *capture.Evidence) Result {
	r := Result{}
	for _, s := range e.Samples {
		// Other rules report webhooks that do not allow any update.
		if s.MustBeDenied || s.Error != "" || slices.ContainsFunc(e.Calls, func(c *capture.Call) bool {
			return c.Variant == capture.Update && !c.Allowed() && c.Sample != nil && c.Sample.Position == s.Position
		}) {
			continue
		}
		for _, command := range slices.Sorted(maps.Keys(s.ResendErrors)) {
			without, isTried := e.ResendErrors[s.Position][command]
			if !isTried || without != "" {
				continue
			}
			r.Checked++
			if problem := s.ResendErrors[command]; problem != "" {
				r.Findings = append(r.Findings, Finding{
					Message:  fmt.Sprintf("after %s, %s fails with the same manifest: %s", s.Title, command, problem),
					Position: s.Position,
				})
				break // the other commands probably fail for the same reason
			}
		}
	}
	return r
}

// secondChanges returns a check of the webhooks that must not change their own output again, or of the others. No
// webhook may change it so that the API server rejects it.
func secondChanges(notApplicable string, isRequired bool) func(*capture.Evidence) Result {
	return func(e *capture.Evidence) Result {
		problems := map[*capture.Call]string{}
		for _, invalid := range e.InvalidPatches {
			problems[invalid.Call] = invalid.Problem
		}
		return eachCall(notApplicable, func(c *capture.Call) bool {
			return c.Variant == capture.OwnOutput && c.Webhook.Mutating &&
				isRequired == (getsObjectsAgain(c.Webhook) || problems[c] != "")
		}, func(c *capture.Call) string {
			if problems[c] == "" {
				return secondChange(c)
			}
			return "an object from a backup or from kubectl get cannot be created, because the webhook changes it again and " +
				"the API server rejects the result: " + problems[c]
		})(e)
	}
}

// onlyTextsDiffer reports whether two values of JSON objects are equal, apart from the content of strings.
func onlyTextsDiffer(a, b any) bool {
	switch a := a.(type) {
	case string:
		_, isText := b.(string)
		return isText
	case map[string]any:
		other, _ := b.(map[string]any)
		return maps.EqualFunc(a, other, onlyTextsDiffer)
	case []any:
		other, _ := b.([]any)
		return slices.EqualFunc(a, other, onlyTextsDiffer)
	}
	return a == b
}

// ofIdempotent returns a check that omits the findings about webhooks that change their own output again. Other rules
// report these webhooks.
func ofIdempotent(check func(*capture.Evidence) Result) func(*capture.Evidence) Result {
	return func(e *capture.Evidence) Result {
		r := check(e)
		r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool {
			return slices.ContainsFunc(e.Calls, func(c *capture.Call) bool {
				return c.Webhook == f.Webhook && c.Variant == capture.OwnOutput && c.HasResponse() && secondChange(c) != ""
			})
		})
		return r
	}
}

// getsObjectsAgain reports whether API servers send objects that the webhook has changed to it again.
func getsObjectsAgain(h *manifests.Webhook) bool { return h.CanBeReinvoked() || h.MatchesUpdates() }

// patchesOfMutating selects patches of objects. It omits those of large objects, because it takes long
// to apply a patch to them.
func patchesOfMutating(c *capture.Call) bool {
	return c.Webhook.Mutating && len(c.Answer.Response.Patch) > 0 && c.Object() != nil &&
		c.Variant != capture.LargeObject
}

// secondChange returns how a webhook changes its own output, or "". It omits new values, such as a token or the time:
// contract.mutating.deterministic reports these.
func secondChange(c *capture.Call) string {
	if !c.Allowed() || !c.ChangesObject() ||
		onlyTextsDiffer(c.Object(), c.PatchedObject()) && slices.ContainsFunc(c.Base.Repeats, patchesDifferently) {
		return ""
	}
	return "the webhook changes an object again that it has already changed: " + string(c.Answer.Response.Patch)
}

// patchesDifferently reports whether the patched objects of a call and of its base differ.
func patchesDifferently(c *capture.Call) bool {
	patched, base := c.PatchedObject(), c.Base.PatchedObject()
	return c.Allowed() && c.Base.Allowed() && patched != nil && base != nil && !capture.EqualObjects(patched, base)
}

// dependsOnOrder returns a message if the final object depends on whether another webhook was
// called before. Other rules report webhooks that remove the changes of others or patch at random.
func dependsOnOrder(c *capture.Call) string {
	afterPeer, alone := c.PatchedObject(), c.Base.PatchedObject()
	if afterPeer == nil || alone == nil || !capture.HasPeerMarks(afterPeer) || capture.CopiesPeerMarks(afterPeer) ||
		slices.ContainsFunc(c.Base.Repeats, patchesDifferently) {
		return ""
	}
	if capture.EqualObjects(afterPeer, capture.WithPeerMarks(alone)) {
		return ""
	}
	return "the final object depends on whether another webhook adds a label and an annotation before or after " +
		"this webhook"
}

// isDeniedAnyway reports whether a validating webhook denies the object of a call before it is patched. Then an
// invalid patch does no harm.
func isDeniedAnyway(e *capture.Evidence, c *capture.Call) bool {
	return slices.ContainsFunc(e.Calls, func(other *capture.Call) bool {
		return !other.Webhook.Mutating && other.Title == c.Title && other.Denied()
	})
}

// isDeniedByValidating reports whether a validating webhook denied the object of a call too.
func isDeniedByValidating(e *capture.Evidence, c *capture.Call) bool {
	return slices.ContainsFunc(e.Calls, func(other *capture.Call) bool {
		return !other.Webhook.Mutating && other.Variant == capture.CreateDenied && other.Denied() &&
			other.ObjectKey() == c.ObjectKey()
	})
}
