package capture

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

// This file sends reviews that depend on the webhook's answers to others.

// sendFollowUps sends the reviews that depend on the answer to an original review of the API server.
func (s *sender) sendFollowUps(ctx context.Context, c *Call, original map[string]any) {
	if c.Variant == EdgeCase && c.Request()["operation"] == "UPDATE" && !c.hasFailed() {
		s.sendCompletions(ctx, c)
	}
	switch h := c.Webhook; {
	case (c.Variant == Varied || c.Variant == Extended) && c.Denied() && !h.Mutating &&
		c.Request()["operation"] == "CREATE" && s.isMutated(c.requestKey()):
		s.sendChange(ctx, c, change{
			variant: WithoutMutation, title: "as the user sent it",
			edit: func(changed map[string]any) { requestOf(changed)["object"] = objectOf(original) },
		})
	case c.Variant == Varied && c.Denied() && c.Request()["operation"] == "UPDATE" && isClusterTemplate(c):
		s.compareTemplate(ctx, c)
	case c.deniesValue() && !isValidated(s.manifests, c, admissionregistrationv1.Create):
		s.sendChange(ctx, c, change{
			variant: NeverValidated, title: "without a change",
			edit: func(review map[string]any) { requestOf(review)["oldObject"] = objectOf(review) },
		})
	case c.Variant == OtherStatus && !c.hasFailed():
		s.sendChange(ctx, c, change{variant: FinalizerRemoval, title: finalizerRemoval, edit: removeFinalizer})
	case c.isCreate() && (c.Fault == exchange.ConnectionClosed || c.DeniedByError()):
		c.WithBoth = s.sendChange(ctx, c, change{
			variant: BothObjects, title: "with an old object",
			edit: func(review map[string]any) { requestOf(review)["oldObject"] = objectOf(review) },
		})
	case (c.Variant == CreateDenied || c.Variant == OtherMetadata) && c.isDecision() && !h.Mutating:
		s.makeInvalid(ctx, c)
	case c.Variant == Delete && c.Fault == exchange.NoFault:
		if c.Denied() {
			s.deleteWithObject(ctx, c)
			s.deleteUnused(ctx, c)
		}
		if !h.Mutating {
			s.deleteVaried(ctx, c)
		}
	case c.Variant == Update && c.Fault == exchange.NoFault:
		s.sendVariedUpdates(ctx, c)
		s.scaleDown(ctx, c)
		if s.isMutated(requestKey{sample: c.Sample}) {
			s.updateOlder(ctx, c, original)
		}
	}
}

// sendAgain sends requests that the webhooks allowed again, one for each resource and operation, while the objects of
// the reviews exist: the CREATEs of these objects or, if the webhooks must deny these, the requests for other kinds. It
// omits the CREATEs of custom resources, of which a webhook may allow only one.
func (s *sender) sendAgain(ctx context.Context, reviews []matchedReview) {
	change, isInvalid := change{variant: Existing, title: "while the object exists"}, reviews[0].sample.MustBeDenied
	if isInvalid {
		kind := reviews[0].sample.Object.GetKind()
		change.variant, change.title = BesideInvalid, "while the API server has an invalid "+kind
	}
	change.edit = func(map[string]any) {}
	type key struct {
		webhook   *manifests.Webhook
		resource  schema.GroupResource
		operation any
	}
	done := map[key]bool{}
	for _, c := range slices.Clone(s.calls) {
		if !c.isCreate() && c.Variant != Delete {
			continue
		}
		hasObject := slices.ContainsFunc(reviews, func(r matchedReview) bool {
			return resourceOf(r.review) == c.Resource() && (isInvalid || objectKey(r.review) == c.ObjectKey())
		})
		key := key{c.Webhook, c.Resource(), c.Request()["operation"]}
		isSelected := isInvalid || c.isCreate() && isBuiltin(c.Object())
		if isSelected && c.Allowed() && c.isRepeatable() && !done[key] && hasObject != isInvalid {
			done[key] = true
			s.sendChange(ctx, c, change)
		}
	}
}

// sendCopies sends the author's objects again with another name, while the originals exist. If the webhook
// denies such a copy, it must still let one that is older than this validation go.
func (s *sender) sendCopies(ctx context.Context) {
	for _, c := range slices.Clone(s.calls) {
		if !c.isCreate() || !c.Allowed() || c.Webhook.Mutating || !c.Webhook.MatchesUpdates() ||
			c.Sample.Position == "" {
			continue
		}
		duplicate := s.sendThroughChain(ctx, c, change{
			variant: Duplicate, title: "with another name, while the original exists",
			edit: func(review map[string]any) {
				name := fmt.Sprintf("%v-copy", requestOf(review)["name"])
				requestOf(review)["name"], metadataOf(objectOf(review))["name"] = name, name
				metadataOf(objectOf(review))["uid"] = exchange.NewUID()
			},
		})
		if duplicate == nil {
			continue
		}
		duplicate.Sample, duplicate.defaulter = c.Sample, c.defaulter
		if duplicate.isDecision() {
			s.release(ctx, duplicate)
			if isIngress(c) && areOfController(s.manifests) {
				s.sendOfOtherClass(ctx, duplicate)
			}
		}
	}
}

// sendOfOtherClass sends the CREATE of an Ingress again, with the class of another controller.
func (s *sender) sendOfOtherClass(ctx context.Context, create *Call) {
	class := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "networking.k8s.io/v1", "kind": "IngressClass", "metadata": map[string]any{"name": "gatehouse-other"},
		"spec": map[string]any{"controller": "gatehouse.example.com/other"},
	}}
	if s.env.api.install(ctx, class) != nil {
		return // a policy of the cluster may deny it
	}
	waitForInformers(ctx)
	s.sendChange(ctx, create, change{
		variant: OtherController, title: "of another controller",
		edit: func(review map[string]any) { specOf(objectOf(review))["ingressClassName"] = class.GetName() },
	})
}

// releaseVaried removes the last finalizer of objects that differ from the author's samples in one place and that the
// webhook does not allow to create, as if they were older than this validation. It sends one for each message. It omits
// invalid names, because controllers cannot make other objects with these names either.
func (s *sender) releaseVaried(ctx context.Context) {
	messages := map[string]bool{}
	for _, create := range slices.Clone(s.calls) {
		if create.couldHaveExisted() && (create.isDecision() || create.HasMissingReference()) &&
			!create.Webhook.Mutating && create.Sample.Position != "" &&
			create.ObjectKey() == create.Base.ObjectKey() && !messages[create.Message()] {
			messages[create.Message()] = true
			s.release(ctx, create)
		}
	}
}

// release sends the update that removes the last finalizer of an object that the webhook does not allow to create.
func (s *sender) release(ctx context.Context, create *Call) {
	update := s.sendChange(ctx, create, change{
		variant: FinalizerRemoval, title: finalizerRemoval, edit: func(review map[string]any) {
			request := requestOf(review)
			request["operation"], request["oldObject"] = "UPDATE", deepCopy(objectOf(review))
			request["options"] = map[string]any{"kind": "UpdateOptions", "apiVersion": "meta.k8s.io/v1"}
			removeFinalizer(review)
		},
	})
	update.Title = strings.Replace(update.Title, "CREATE", "UPDATE", 1)
}

// removeFirstFinalizers sends the updates again that removed the last finalizer of a denied object,
// but with another finalizer that stays. Some webhooks skip the validation only for the last one.
func (s *sender) removeFirstFinalizers(ctx context.Context, calls []*Call) {
	for _, c := range calls {
		if c.Variant != FinalizerRemoval || !c.Allowed() || !c.Base.Denied() {
			continue
		}
		first := s.sendChange(ctx, c, change{variant: FinalizerRemoval, edit: func(review map[string]any) {
			for _, field := range []string{"object", "oldObject"} {
				metadata := metadataOf(requestOf(review)[field].(map[string]any))
				finalizers, _ := metadata["finalizers"].([]any)
				metadata["finalizers"] = append(finalizers, peerFinalizer)
			}
		}})
		first.Base = c.Base
		first.Title = strings.Replace(c.Title, finalizerRemoval, "removing one of several finalizers", 1)
	}
}

// scaleDown sends an update of a ReplicaSet that the webhook allowed again, as the deployment controller does when it
// replaces pods, with the pods of a sample that the webhook denies.
func (s *sender) scaleDown(ctx context.Context, update *Call) {
	i := slices.IndexFunc(s.calls, func(c *Call) bool {
		return c.Webhook == update.Webhook && c.Variant == CreateDenied && c.isRefusal() &&
			podSpecOf(c.Object()) != nil
	})
	if i < 0 || update.Resource().Resource != "replicasets" || !update.Allowed() {
		return
	}
	s.sendChange(ctx, update, change{
		variant: ScaledDown, title: "to 0 replicas, with the pods of a sample that the webhook denies",
		edit: func(review map[string]any) {
			for replicas, field := range []string{"object", "oldObject"} {
				object, _ := requestOf(review)[field].(map[string]any)
				specOf(object)["replicas"] = replicas
				copyPod(podTemplateOf(s.calls[i].Object()), podTemplateOf(object))
				setOwner(object, "apps/v1", "Deployment")
			}
			setUser(controllerUser("deployment-controller"))(review)
		},
	})
}

// sendVariedUpdates sends an update that the webhook allowed again, for each object that differs from the sample in
// one field or list and that the webhook allowed too.
func (s *sender) sendVariedUpdates(ctx context.Context, update *Call) {
	if !update.Allowed() {
		return
	}
	for _, create := range slices.Clone(s.calls) {
		if create.Webhook != update.Webhook || create.Sample != update.Sample ||
			create.Variant != Varied && create.Variant != Extended || create.Request()["operation"] != "CREATE" ||
			!create.Allowed() || s.env.omits() {
			continue
		}
		s.sendChange(ctx, update, change{
			variant: VariedUpdate, title: ofObject + create.Variation(),
			edit: func(review map[string]any) {
				for _, field := range []string{"oldObject", "object"} {
					object := deepCopy(create.Object())
					object["metadata"] = metadataOf(requestOf(review)[field].(map[string]any))
					requestOf(review)[field] = object
				}
			},
		})
	}
}

// sendCompletions sends an update that adds all optional objects to a field again, for old objects
// that lack a part of this field. Webhooks that compare both objects often check only the new one
// for nil.
func (s *sender) sendCompletions(ctx context.Context, update *Call) {
	path, isComplete := strings.CutPrefix(update.Variation(), sample.AllObjects+" ")
	if !isComplete {
		return
	}
	lacksPart := regexp.MustCompile(`^without ` + regexp.QuoteMeta(path) + `\b`)
	for _, create := range slices.Clone(s.calls) {
		if create.Webhook != update.Webhook || create.Sample != update.Sample || create.Variant != Varied ||
			create.Request()["operation"] != "CREATE" || !lacksPart.MatchString(create.Variation()) ||
			!create.Allowed() || create.PatchedObject() == nil || s.env.omits() {
			continue
		}
		s.sendChange(ctx, update, change{
			variant: Completed, title: "old object " + create.Variation(),
			edit: func(review map[string]any) {
				oldObject := requestOf(review)["oldObject"].(map[string]any)
				oldObject["spec"] = copyValue(create.PatchedObject()["spec"])
			},
		})
	}
}

// makeInvalid sends UPDATEs that turn an object that the webhook allows into one that nobody can create, if its
// rules match updates. The first one changes the whole object, the others one field each, because the webhook may deny
// the first for another reason. It stops after one that the webhook allows.
func (s *sender) makeInvalid(ctx context.Context, denied *Call) {
	version, _, _ := unstructured.NestedString(denied.Request(), "resource", "version")
	allowed := allowedObject(s.allowedCreates(denied.Webhook), denied)
	if allowed == nil || !denied.Webhook.MatchesResource(denied.Resource().WithVersion(version),
		admissionregistrationv1.Update) {
		return
	}
	renamed := deepCopy(denied.Object())
	metadataOf(renamed)["name"], metadataOf(renamed)["uid"] = metadataOf(allowed)["name"], metadataOf(allowed)["uid"]
	invalid := []sample.Variation{{Title: "with another name", Object: &unstructured.Unstructured{Object: renamed}}}
	for _, v := range append(invalid, sample.DeniedValues(allowed, denied.Object())...) {
		create := s.sendChange(ctx, denied, change{
			variant: RefusedRenamed, title: v.Title, edit: func(review map[string]any) {
				requestOf(review)["object"], requestOf(review)["name"] = v.Object.Object, v.Object.GetName()
			},
		})
		if !create.isDecision() {
			continue // another field is the reason, or the webhook failed
		}
		update := s.sendChange(ctx, create, change{
			variant: MadeInvalid, title: "as an update of an object that the webhook allows",
			edit: func(review map[string]any) {
				request := requestOf(review)
				request["operation"], request["oldObject"] = "UPDATE", deepCopy(allowed)
				request["options"] = map[string]any{"kind": "UpdateOptions", "apiVersion": "meta.k8s.io/v1"}
			},
		})
		if update.Allowed() {
			return
		}
	}
}

// isClusterTemplate reports whether a call is for a template that Cluster API compares, such as an AWSMachineTemplate.
func isClusterTemplate(c *Call) bool {
	kind := kindOf(c.Request(), "kind")
	return strings.HasSuffix(kind.Group, "cluster.x-k8s.io") &&
		(strings.HasSuffix(kind.Kind, "MachineTemplate") || strings.HasSuffix(kind.Kind, "ConfigTemplate"))
}

// compareTemplate sends an update that the webhook denied again, as Cluster API does to compare templates: as a dry run
// with an annotation. By its contract, webhooks allow this although templates are immutable.
func (s *sender) compareTemplate(ctx context.Context, update *Call) {
	s.sendChange(ctx, update, change{
		variant: TemplateDryRun, title: "as a dry run of Cluster API", edit: func(review map[string]any) {
			request, object := requestOf(review), unstructured.Unstructured{Object: objectOf(review)}
			request["dryRun"] = true
			annotations := object.GetAnnotations()
			if annotations == nil {
				annotations = map[string]string{}
			}
			annotations["topology.cluster.x-k8s.io/dry-run"] = ""
			object.SetAnnotations(annotations)
		},
	})
}

// deleteWithObject sends a deletion that the webhook denied again, with an object that it allows, although API servers
// send none. If the webhook allows the deletion then, it reads the wrong field.
func (s *sender) deleteWithObject(ctx context.Context, deletion *Call) {
	deletion.WithBoth = s.sendChange(ctx, deletion, change{
		variant: BothObjects, title: "with an object",
		edit: func(review map[string]any) {
			request := requestOf(review)
			request["object"] = request["oldObject"]
			if object := allowedObject(s.allowedCreates(deletion.Webhook), deletion); object != nil {
				request["object"] = object
			}
		},
	})
}

// deleteUnused sends a deletion that the webhook denied again, for objects to which no other object refers: they have
// another name, and some lack a field. It stops after one that the webhook does not deny for the same reason.
func (s *sender) deleteUnused(ctx context.Context, deletion *Call) {
	const name = "gatehouse-unused"
	objects := []map[string]any{requestOf(deletion.Review)["oldObject"].(map[string]any)}
	for _, c := range s.calls {
		if c.Sample == deletion.Sample && c.Variant == Varied && c.Request()["operation"] == "CREATE" {
			objects = append(objects, c.Object())
		}
	}
	for _, object := range objects {
		unused := s.sendChange(ctx, deletion, change{
			variant: UnusedDelete, title: "of an object to which no other refers", edit: func(review map[string]any) {
				object := deepCopy(object)
				object["metadata"] = map[string]any{"name": name, "namespace": metadataOf(object)["namespace"]}
				delete(object, "status")
				requestOf(review)["oldObject"], requestOf(review)["name"] = object, name
			},
		})
		oldName, _ := deletion.Request()["name"].(string)
		if !unused.Denied() || strings.ReplaceAll(unused.Message(), name, oldName) != deletion.Message() {
			return
		}
	}
	deletion.Undeletable = true
}

// deleteVaried sends the deletion of a sample again, for objects that differ from it in one place and that the webhook
// does not allow to create. It sends one for each message.
func (s *sender) deleteVaried(ctx context.Context, deletion *Call) {
	messages := map[string]bool{}
	for _, create := range slices.Clone(s.calls) {
		if create.Webhook != deletion.Webhook || create.Sample != deletion.Sample || !create.couldHaveExisted() ||
			messages[create.Message()] {
			continue
		}
		messages[create.Message()] = true
		s.sendChange(ctx, deletion, change{
			variant: VariedDelete, title: "of an object " + create.Variation(),
			edit: func(review map[string]any) {
				object := deepCopy(create.Object())
				name := metadataOf(object)["name"]
				object["metadata"] = metadataOf(requestOf(review)["oldObject"].(map[string]any))
				metadataOf(object)["name"], requestOf(review)["name"] = name, name
				requestOf(review)["oldObject"] = object
			},
		}).Base = create
	}
}

// updateOlder sends an update for objects that are older than the mutating webhooks, as in the original review. If
// these set several fields of a custom resource, it also sends one for each, because their defaults may have come one
// by one.
func (s *sender) updateOlder(ctx context.Context, update *Call, original map[string]any) {
	send := func(v Variant, without string, review map[string]any) {
		older := &Call{Webhook: update.Webhook, Variant: v, Base: update, Review: review,
			Title: fmt.Sprintf("%s (created before mutating webhooks set %s)", update.Title, without)}
		older.Review["apiVersion"] = update.Review["apiVersion"]
		s.applyPatches(ctx, older.Request(), "object", older.requestKey())
		if v == OlderObject || !s.isStopped(older.requestKey()) && s.isValid(ctx, older.Object()) {
			s.recordMutation(s.send(ctx, older))
		}
	}
	sendWithout := func(v Variant, path []string) {
		review := copyReview(update.Review)
		for _, field := range []string{"object", "oldObject"} {
			object, _ := requestOf(review)[field].(map[string]any)
			unstructured.RemoveNestedField(specOf(object), path...)
			s.defaulter.Default(object)
		}
		send(v, "spec."+strings.Join(path, "."), review)
	}
	const maxFields = 8
	fields := newFields(specOf(objectOf(original)), specOf(update.Object()))
	if len(fields) > maxFields || isBuiltin(update.Object()) {
		fields = nil
	}
	for _, path := range fields {
		if len(fields) > 1 {
			sendWithout(OlderObject, path)
		}
		parts, _, _ := unstructured.NestedMap(specOf(update.Object()), path...)
		for _, name := range slices.Sorted(maps.Keys(parts)) {
			sendWithout(PartialDefault, append(slices.Clone(path), name))
		}
	}
	send(OlderObject, "any field", copyReview(original))
}

// newFields returns the paths of the fields that only the second one of two values has. It ignores lists.
func newFields(before, after map[string]any) [][]string {
	var paths [][]string
	for _, name := range slices.Sorted(maps.Keys(after)) {
		old, isOld := before[name]
		if !isOld {
			paths = append(paths, []string{name})
			continue
		}
		oldFields, _ := old.(map[string]any)
		fields, _ := after[name].(map[string]any)
		for _, path := range newFields(oldFields, fields) {
			paths = append(paths, append([]string{name}, path...))
		}
	}
	return paths
}
