package rules

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
)

// requestRules are about the kinds of requests that a webhook must be able to answer.
func requestRules() []Rule {
	const (
		noCreate       = "the webhooks' rules do not match CREATE requests"
		onlyOneVersion = "the webhooks' rules match only one version of each resource"
	)
	return []Rule{
		{
			ID: "contract.requests.admitted",
			Change: "Allow these requests: while the webhook is registered, nobody in the cluster can make them. If the " +
				"webhook denies the object on purpose, add an object that it allows to samples.admitted.",
			check: all(
				deniedKinds, uncorrectable, failedLookups, staleCaches,
				advise("Make the same patches and decisions in a dry run. Omit only the side effects.", rejectedDryRuns),
				advise("Look up an object only if its name is set.", emptyLookups),
				advise("Skip the object itself when you compare it with the stored objects.", selfConflicts),
				answered("", capture.OtherNamespace, capture.Existing, capture.BesideInvalid, capture.SystemPod,
					capture.OwnPod, capture.ChallengeIngress, capture.OtherController, capture.BuiltinFirst,
					capture.InNewNamespace, capture.OptionalReferences),
				admitted(capture.SystemPod, "nobody can create pods in kube-system, which the cluster needs: "),
				admitted(capture.BuiltinFirst, "the webhook denies an object that is created before those to which it refers, "+
					"although Kubernetes allows any order: "),
				admitted(capture.OwnPod, "the project itself cannot be installed or started again: "),
				admitted(capture.ChallengeIngress, "cert-manager cannot get a certificate for the host of an Ingress: "),
				admitted(capture.OtherController, "the webhook denies an Ingress of another controller: "),
				admitted(capture.Existing, "controllers that create an object unless it exists, as kubelets do, get this error "+
					"instead of AlreadyExists: "),
				admitted(capture.BesideInvalid, "nobody can make this request while there is an invalid object of another kind: "),
				eachCall("", callsWith(capture.OtherNamespace), func(c *capture.Call) string {
					if !c.Webhook.Mutating || !c.Base.Allowed() || !denials(c) {
						return "" // a validating webhook may deny objects in some namespaces on purpose
					}
					return "the webhook denies this object only in a namespace without labels: " + c.Message()
				}),
				eachCall("", callsWith(capture.OptionalReferences), func(c *capture.Call) string {
					if !denials(c) || !strings.Contains(c.Message(), capture.MissingObject) {
						return "" // a webhook may deny all references to Secrets in the environment
					}
					return "the webhook denies a pod because of a missing object, although the reference to it is optional: " +
						c.Message()
				}),
				eachCall("", callsWith(capture.Varied), func(c *capture.Call) string {
					if c.Resource().Resource != "pods" || !denials(c) || !withoutCommand.MatchString(c.Title) {
						return ""
					}
					return "the webhook denies a pod only because a container uses the command or the arguments of its image: " +
						c.Message()
				}),
				eachCall("", callsWith(capture.DryRun), func(c *capture.Call) string {
					if !c.Base.Allowed() || !denials(c) {
						return ""
					}
					return "the webhook denies dry runs, such as kubectl diff: " + c.Message()
				}),
				eachCall("", isPlainUpdate, func(c *capture.Call) string {
					if !denials(c) {
						return ""
					}
					what := "an update that only adds an annotation: "
					switch c.Variant {
					case capture.Subresource:
						what = "the status that a controller writes: "
					case capture.OtherQuantities:
						what = "an update that only writes quantities in another way, such as 64Mi for 64.0Mi: "
					}
					return "the webhook denies " + what + c.Message()
				})),
		},
		{
			ID: "contract.requests.clean-up",
			Change: "Allow DELETE requests, updates of the status, and updates of objects with a deletionTimestamp that do not " +
				"change the spec. Do not validate the object: it may be older than the validation, or refer to a deleted object.",
			check: all(
				answered("the webhooks' rules match no DELETE or UPDATE requests", capture.FinalizerRemoval,
					capture.CollectGarbage, capture.ScaledDown),
				admitted(capture.ScaledDown, "a rollout that replaces pods which are older than this validation never ends, "+
					"because the webhook does not let the deployment controller stop them: "),
				eachCall("", callsWith(capture.Delete), func(c *capture.Call) string {
					if !c.Undeletable || !denials(c) || isCleanUp(c) || repeatsDenial(c) {
						return ""
					}
					return "nobody can delete any object of this kind: the webhook also denies the deletion of objects to which no " +
						"other object refers: " + c.Message()
				}),
				eachCall("", isCleanUp, func(c *capture.Call) string {
					patched := unstructured.Unstructured{Object: c.PatchedObject()}
					sent := unstructured.Unstructured{Object: c.Object()}
					finalizers := sets.List(sets.New(patched.GetFinalizers()...).Delete(sent.GetFinalizers()...))
					if c.Variant == capture.FinalizerRemoval && len(finalizers) > 0 {
						return "the object stays forever, because the webhook adds a finalizer to it during its deletion: " +
							strings.Join(finalizers, ", ")
					}
					if !denials(c) {
						return ""
					}
					if c.Variant == capture.Subresource {
						return "controllers cannot update the status of the object: " + c.Message()
					}
					if c.Variant == capture.CollectGarbage {
						return "the object stays after its owner was deleted, because the webhook denies the deletion by the garbage " +
							"collector: " + c.Message()
					}
					if c.Variant == capture.FinalizerRemoval {
						object := "the object"
						if c.HasMissingReference() {
							object = "an object that is no longer valid"
						} else if create := c.Base.Base; c.Base.Denied() || create != nil && create.Denied() {
							object = "an object that is older than this validation"
						}
						return object + " stays forever if it has a finalizer or is deleted in the foreground, as Argo CD does, " +
							"because the webhook denies the update that removes the finalizer: " + c.Message()
					}
					if c.OfNamespace != nil && c.OfNamespace.Denied() {
						return "the namespace of the object can never be deleted, because the webhook also denies this request of the " +
							"namespace controller: " + c.OfNamespace.Message()
					}
					return "nobody can remove the object, because the webhook denies this request: " + c.Message()
				})),
		},
		{
			ID: "contract.requests.create",
			Change: "For CREATE, read only request.object, because request.oldObject is null. Optional fields of the object " +
				"may be absent.",
			check: func(e *capture.Evidence) Result {
				r := answered(noCreate, capture.Create, capture.CreateDenied)(e)
				if !slices.ContainsFunc(r.Findings, func(f Finding) bool { return needsBothObjects(f.Call) }) {
					r.change = "Find the cause in the webhook's log. The handler may use something that was not set up, or an " +
						"optional field of the object that is absent."
				}
				return r
			},
		},
		{
			ID: "contract.requests.update",
			Change: "For UPDATE, read both request.object and request.oldObject. Optional fields may be absent in " +
				"either of them.",
			check: all(
				answered("the webhooks' rules do not match UPDATE requests", capture.Update, capture.UpdateDenied,
					capture.Corrected, capture.TemplateDryRun),
				deniedTemplateDryRuns),
		},
		{
			ID: "contract.requests.optional-fields",
			Change: "Check whether an optional field is nil before you read it, and whether a list is long enough. In an " +
				"UPDATE, the lists of object and oldObject may have different lengths. " +
				"Deny values that you cannot use.",
			check: answered("the webhooks' rules match no CREATE or UPDATE requests", capture.Varied, capture.Extended,
				capture.OtherForm, capture.EdgeCase, capture.OtherStatus, capture.OtherMetadata, capture.VariedUpdate,
				capture.VariedDelete, capture.SameInitImage, capture.OtherQuantities, capture.OtherContainers,
				capture.OtherImages, capture.InitImages, capture.OtherReplicas, capture.Duplicate, capture.OtherSetup,
				capture.AfterSetup, capture.Scaled, capture.NeverValidated, capture.StatusWrite,
				capture.PartialDefault, capture.Completed),
		},
		{
			ID: "contract.requests.delete",
			Change: "For DELETE, read request.oldObject, because request.object is null. Optional fields of the old object " +
				"may be absent. request.name is empty if all objects of a namespace are deleted. " +
				"If the webhook denies the deletion on purpose, answer with code 403.",
			check: all(
				answered("the webhooks' rules do not match DELETE requests", capture.Delete, capture.UnusedDelete),
				answeredAlike("", capture.DeleteCollection)),
		},
		{
			ID: "contract.connect-and-subresources",
			Change: "Check request.subResource, and decode the object by request.kind: the object of pods/exec is a " +
				"PodExecOptions, and the object of a scale subresource is a Scale.",
			check: answered("the webhooks' rules do not match subresources", capture.Subresource,
				capture.ViaSubresource),
		},
		{
			ID: "contract.generate-name",
			Change: "Accept an empty request.name and metadata.name: the API server generates the name from generateName " +
				"after it calls mutating webhooks.",
			check: all(
				answered(noCreate, capture.GenerateName, capture.LongNames),
				eachCall("", callsWith(capture.GenerateName), func(c *capture.Call) string {
					if !c.Webhook.Mutating {
						return ""
					}
					name, _, _ := unstructured.NestedString(c.Base.Object(), "metadata", "name")
					path := lostName(c.Base.PatchedObject(), c.PatchedObject(), name)
					if name == "" || path == "" || path == "metadata.labels."+corev1.LabelMetadataName {
						return ""
					}
					return "the webhook copies metadata.name to " + path + ", but the name is still empty if the API server " +
						"generates it"
				})),
		},
		{
			ID:     "contract.requests.cluster-scoped",
			Change: "Accept an empty request.namespace, because cluster-scoped objects have no namespace.",
			check:  answered("the webhooks' rules do not match cluster-scoped resources", capture.CreateClusterScoped),
		},
		{
			ID: "contract.requests.each-version",
			Change: "Decode the object by request.kind, in every version that the webhook's rules match. Or remove versions " +
				"from the rules.",
			check: answered(onlyOneVersion, capture.CreateOtherVersion),
		},
		{
			ID: "contract.converted-object",
			Change: "Decode the object by request.kind, which is the version that the API server sends. The version that the " +
				"client sent is in request.requestKind.",
			check: all(answeredConverted, deniedInOtherVersion),
		},
		{
			ID: "contract.requests.other-users",
			Change: "Accept every userInfo: uid and extra may be absent, and groups and extra may contain any " +
				"values. Copy all of it to the SubjectAccessReviews that you send.",
			check: all(
				answered(noCreate, capture.OtherUser),
				eachCall("", callsWith(capture.OtherUser), incompleteUser),
				eachCall("", callsWith(capture.OtherUser), func(c *capture.Call) string {
					username, _, _ := unstructured.NestedString(c.Request(), "userInfo", "username")
					isPodOfController := strings.HasPrefix(username, "system:serviceaccount:kube-system:") &&
						c.Resource().Resource == "pods" && c.Request()["operation"] == "CREATE"
					if !isPodOfController || !denials(c) || !c.Base.Allowed() {
						return "" // a webhook may deny requests of some users
					}
					return "the webhook allows administrators to create this pod, but not controllers: " + c.Message()
				})),
		},
		{
			ID:     "contract.dry-run.same-decision",
			Change: "Answer a dry run in the same way as the real request. Omit only the side effects.",
			check: all(
				answered("no request matched the webhooks", capture.DryRun),
				eachCall("", callsWith(capture.DryRun), func(c *capture.Call) string {
					if c.Base == nil || !c.Base.Allowed() || !c.Allowed() ||
						c.ChangesObject() == c.Base.ChangesObject() {
						return ""
					}
					return "the webhook patches the object only in the dry run or only in the real request, not in both"
				})),
		},
		{
			ID: "contract.requests.equal-answers",
			Change: "Decide only by the request and by stored data, not by random values, the time or earlier " +
				"requests.",
			check: all(answeredAlike("no request matched the webhooks", capture.Repeated), sameDecisionUnderLoad),
		},
		{
			ID: "contract.unknown-request-fields-tolerated",
			Change: "Ignore unknown fields and keep them in the object. Patch single fields: if you encode the object with " +
				"an older type, the unknown fields are lost.",
			check: all(
				answeredAlike(noCreate, capture.UnknownFields),
				eachCall("", callsWith(capture.UnknownFields), func(c *capture.Call) string {
					if patched := c.PatchedObject(); patched != nil && c.Object()["gatehouseUnknown"] != nil &&
						patched["gatehouseUnknown"] == nil {
						return "the patch removes a field that the webhook does not know"
					}
					return ""
				})),
		},
		{
			ID:     "contract.access.allowed",
			Change: missingPermission,
			check: func(e *capture.Evidence) Result {
				switch {
				case !e.APIRequestsKnown:
					return Result{NotChecked: apiRequestsUnknown}
				case e.StartError != nil:
					return Result{NotApplicable: "the webhook does not start"}
				}
				return Result{Checked: 1, Findings: forbiddenRequests(e)}
			},
		},
	}
}

// admitted returns a check that the webhook denies no call of a variant. The problem is the beginning of the message.
func admitted(v capture.Variant, problem string) func(*capture.Evidence) Result {
	return eachCall("", callsWith(v), func(c *capture.Call) string {
		if !denials(c) {
			return ""
		}
		return problem + c.Message()
	})
}

const missingPermission = "Add the missing permission to a Role or ClusterRole of the webhook's service account, or remove the " +
	"request from the webhook."

// forbiddenRequests returns a finding for each request that the webhook is not allowed to send to the API server.
func forbiddenRequests(e *capture.Evidence) []Finding {
	var findings []Finding
	account := e.Manifests.WebhookAccount()
	reported := map[string]bool{}
	for _, request := range e.APIRequests {
		if text := request.String(); request.Code == http.StatusForbidden && !reported[text] {
			reported[text] = true
			findings = append(findings, Finding{Message: fmt.Sprintf("the service account %s/%s of the webhook is not allowed "+
				"to %s", account.Namespace, account.Name, text)})
		}
	}
	return findings
}

// withoutCommand matches the titles of the calls for pods in which a container lacks its command or arguments.
var withoutCommand = regexp.MustCompile(`^CREATE .*\(without spec\.\w+\[\d+\]\.(command|args)\)$`)

// lostName returns the path of a text that contains the name in the first object, and lacks only the name in the second
// one, or "".
func lostName(object, generated map[string]any, name string) string {
	for _, field := range slices.Sorted(maps.Keys(object)) {
		switch value := object[field].(type) {
		case string:
			if strings.Contains(value, name) && generated[field] == strings.ReplaceAll(value, name, "") {
				return field
			}
		case map[string]any:
			fields, _ := generated[field].(map[string]any)
			if path := lostName(value, fields, name); path != "" {
				return field + "." + path
			}
		}
	}
	return ""
}

// incompleteUser returns a message if the webhook asks whether the user of a request may do something, but does not
// copy all of userInfo.
func incompleteUser(c *capture.Call) string {
	info, _ := c.Request()["userInfo"].(map[string]any)
	for _, review := range c.AccessReviews {
		if review.User != info["username"] {
			continue
		}
		missing := ""
		switch {
		case len(review.Groups) == 0 && info["groups"] != nil:
			missing = "groups"
		case len(review.Extra) == 0 && info["extra"] != nil:
			missing = "extra"
		default:
			continue
		}
		return "the webhook asks the API server what the user may do, but its SubjectAccessReview lacks userInfo." +
			missing + ": the answer can be wrong, because permissions may depend on it"
	}
	return ""
}

// deniedKinds checks that no webhook denies every object of a built-in kind.
func deniedKinds(e *capture.Evidence) Result {
	r := Result{NotApplicable: "the webhooks' rules match no CREATE requests for built-in kinds"}
	for _, h := range e.Manifests.Webhooks {
		var kinds []string
		var first *capture.Call
		for _, c := range e.Calls {
			if c.Webhook != h || !isPlainCreate(c) {
				continue
			}
			r.Checked++
			if c.Denied() && !c.Panicked() {
				kind, _, _ := unstructured.NestedString(c.Request(), "kind", "kind")
				kinds = append(kinds, kind)
				first = cmp.Or(first, c)
			}
		}
		const maxKinds = 5
		if omitted := len(kinds) - maxKinds; omitted > 0 {
			kinds = append(kinds[:maxKinds], fmt.Sprintf("and %d other kinds", omitted))
		}
		if first != nil {
			r.addCall(first, fmt.Sprintf("the webhook denies every %s: %s", strings.Join(kinds, ", "), first.Message()))
		}
	}
	return r
}

// clientError matches messages that say that the webhook sent a wrong request to the API server. They are no decisions
// about the reviewed object.
var clientError = regexp.MustCompile(`resource name may not be empty|"" not found|an empty namespace may not be set|` +
	`is forbidden: User "system:serviceaccount:|no matches for kind|no kind is registered for the type|` +
	`the server could not find the requested resource`)

// emptyName matches the errors of clients that look for an object without a name.
var emptyName = regexp.MustCompile(`resource name may not be empty|"" not found$`)

// emptyLookups checks that a webhook does not fail if an optional reference is empty. It omits the
// webhook's own resources, in which it may require the reference.
func emptyLookups(e *capture.Evidence) Result {
	return eachCall("", func(c *capture.Call) bool {
		return (c.Variant == capture.Varied || c.Variant == capture.OtherForm) && c.Base.Allowed() &&
			c.Request()["operation"] == "CREATE" && !isDefined(e.Manifests, c.Resource()) && !c.Webhook.RequiresLabels()
	}, func(c *capture.Call) string {
		if !denials(c) || !emptyName.MatchString(c.Message()) {
			return ""
		}
		return "the webhook denies a valid object, because it looks up an empty name: " + c.Message()
	})(e)
}

// isPlainCreate selects the CREATE requests for built-in kinds with an object that most webhooks
// allow. The author's samples have a rule of their own.
func isPlainCreate(c *capture.Call) bool {
	return c.Sample != nil && (c.Variant == capture.Create || c.Variant == capture.CreateClusterScoped) &&
		c.Sample.Position == "" && !c.Sample.FromSchema && !c.Webhook.RequiresLabels()
}

func isStatusUpdate(c *capture.Call) bool {
	return c.Variant == capture.Subresource && c.Request()["subResource"] == "status"
}

// isCleanUp selects the requests that remove the last finalizer of an object, and those that delete an
// object or update its status although the webhook does not allow to create it. It omits objects that
// Gatehouse made for a webhook that requires a label: objects with this label may have more in common.
func isCleanUp(c *capture.Call) bool {
	sample := c.Sample
	switch {
	case c.Variant == capture.CollectGarbage: // contract.requests.equal-answers reports webhooks that deny repetitions
		return c.Base.Allowed() &&
			!slices.ContainsFunc(c.Base.Repeats, func(again *capture.Call) bool { return again.Denied() })
	case c.Variant == capture.FinalizerRemoval:
		if c.Base.Variant == capture.OtherStatus && c.Base.Denied() && strings.Contains(c.Message(), "status.") {
			return false // the status itself is invalid, although it fits the schema
		}
		sample = c.Base.Sample
	case c.Base == nil || !c.Base.Denied() || repeatsDenial(c) || c.OfNamespace != nil && c.OfNamespace.Allowed():
		return false
	case c.Variant == capture.VariedDelete && c.Message() == c.Base.Message():
		sample = c.Base.Sample
	case c.Variant != capture.Delete && (!isStatusUpdate(c) || c.Message() != c.Base.Message()):
		return false
	}
	return sample.Position != "" || !c.Webhook.RequiresLabels()
}

// repeatsDenial reports whether a webhook that denies every object of a kind denies another request for it
// with the same message. The rule contract.requests.admitted reports the cause.
func repeatsDenial(c *capture.Call) bool {
	return c.Base != nil && isPlainCreate(c.Base) && c.Base.Denied() && c.Message() == c.Base.Message()
}

const apiRequestsUnknown = "Gatehouse sees requests to the API server only if it starts the webhook's server"

// sameDecisionUnderLoad checks that the webhook's decisions do not change with concurrent reviews.
func sameDecisionUnderLoad(e *capture.Evidence) Result {
	r := Result{}
	for _, load := range e.Loads {
		if c := load.OtherDecision; c != nil {
			r.addCall(c, fmt.Sprintf("%s: %s, but the same request alone was %s", c.Title, decision(c),
				decision(c.Base)))
		}
	}
	return r
}
