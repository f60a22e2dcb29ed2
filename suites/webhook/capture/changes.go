package capture

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"k8s.io/apiserver/pkg/authentication/serviceaccount"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// change is a change to the reviews of a webhook.
type change struct {
	variant Variant
	// title describes the changed review.
	title string
	// appliesTo selects the calls whose reviews are changed, and scope limits their number.
	appliesTo func(*Call) bool
	scope     scope
	edit      func(review map[string]any)
}

// apply returns a call with the changed review of base. It does not send the review.
func (c change) apply(base *Call) *Call {
	review := copyReview(base.Review)
	c.edit(review)
	if object := objectOf(review); object != nil && !reflect.DeepEqual(specOf(object), specOf(base.Object())) {
		requestOf(review)["object"] = deepCopy(object) // the edit may share maps with other calls
		base.origin().defaulter.Default(objectOf(review))
	}
	return &Call{
		Webhook: base.Webhook, Variant: c.variant, Title: base.Title + " (" + c.title + ")", Base: base, Review: review,
	}
}

// scope limits how many reviews are changed.
type scope int

const (
	oncePerResource scope = iota
	once
	always
)

// changesFor returns the changes to the reviews of a webhook. Some use objects that it allowed to create.
func (s *sender) changesFor(h *manifests.Webhook) []change {
	list := []change{
		{variant: DryRun, title: "dry run", appliesTo: canDryRun, scope: always, edit: func(review map[string]any) {
			request := requestOf(review)
			request["dryRun"] = true
			if options, ok := request["options"].(map[string]any); ok {
				options["dryRun"] = []any{"All"}
			}
		}},
		{
			variant: LongNames, title: "with long names",
			appliesTo: func(c *Call) bool { // names of custom resources often become labels
				return c.isCreate() && isBuiltin(c.Object())
			},
			edit: func(review map[string]any) {
				name := "gatehouse-" + strings.Repeat("x", 60) // longer than a label
				requestOf(review)["name"], metadataOf(objectOf(review))["name"] = name, name
				if !h.RequiresLabels() {
					delete(metadataOf(objectOf(review)), "labels")
				}
				// Of several containers, one may come from another webhook.
				if containers, _ := podSpecOf(objectOf(review))["containers"].([]any); len(containers) == 1 {
					if container, ok := containers[0].(map[string]any); ok {
						container["name"] = name[:63]
					}
				}
			},
		},
		{
			variant: OtherUser, title: "from a service account", appliesTo: isCreateOrUpdate,
			edit: func(review map[string]any) {
				setUser(controllerUser("replicaset-controller"))(review)
				if owner := s.replicaSets[namespaceOf(review)]; owner != nil && requestOf(review)["operation"] == "CREATE" {
					metadataOf(objectOf(review))["ownerReferences"] = []any{owner}
				}
			},
		},
		{
			variant: OtherUser, title: "from a user with extra information", appliesTo: isCreateOrUpdate, scope: always,
			edit: setUser(map[string]any{
				"username": "jane@example.com", "groups": []any{"developers", "system:authenticated"},
				"extra": map[string]any{
					"example.com/scopes":                         []any{"read", "write"},
					"authentication.kubernetes.io/credential-id": []any{"JTI=1"},
				},
			}),
		},
		{
			variant: OtherUser, title: "from a user with only one group", appliesTo: isCreateOrUpdate,
			edit: setUser(map[string]any{"username": "jane", "groups": []any{"system:authenticated"}}),
		},
		{
			variant: OtherUser, title: "from the controller of a custom resource",
			appliesTo: func(c *Call) bool { return c.isCreate() && c.Resource().Resource == "pods" },
			edit: func(review map[string]any) {
				setOwner(objectOf(review), "gatehouse.example.com/v1", "TrainingJob")
				setUser(controllerUser("training-controller"))(review)
			},
		},
		{
			variant: CollectGarbage, title: "by the garbage collector",
			appliesTo: func(c *Call) bool { return c.Variant == Delete },
			edit: func(review map[string]any) {
				if oldObject, ok := requestOf(review)["oldObject"].(map[string]any); ok {
					setOwner(oldObject, "apps/v1", "Deployment")
				}
				setUser(controllerUser("generic-garbage-collector"))(review)
			},
		},
		{
			variant: UnknownFields, title: "with unknown fields", appliesTo: (*Call).isCreate,
			edit: func(review map[string]any) {
				review["gatehouseUnknown"] = "a field of a later version"
				requestOf(review)["gatehouseUnknown"] = map[string]any{"a": "b"}
				if isBuiltin(objectOf(review)) { // others are the webhook's own kinds
					objectOf(review)["gatehouseUnknown"] = "a field of a later version"
				}
			},
		},
		{
			variant: LargeObject, title: "with a large object", appliesTo: (*Call).isCreate, scope: once, edit: enlarge,
		},
		{
			variant: LargeObject, title: "of a large object", scope: once,
			appliesTo: func(c *Call) bool { return c.Variant == Update }, edit: enlarge,
		},
		{
			variant: UnchangedUpdate, title: "without a change",
			appliesTo: func(c *Call) bool { return c.Variant == Update },
			edit: func(review map[string]any) {
				request := requestOf(review)
				request["oldObject"] = request["object"]
			},
		},
	}
	list = append(list, changesToOthers(h, s.manifests)...)
	list = append(list, change{
		variant: FinalizerRemoval, title: finalizerRemoval, scope: always,
		appliesTo: func(c *Call) bool { return c.Variant == Update || c.Variant == UpdateDenied },
		edit:      removeFinalizer,
	})
	list = append(list, changesOfRefused(s.allowedCreates(h))...)
	for _, version := range h.ReviewVersions()[1:] {
		list = append(list, change{
			variant: OtherReviewVersion, title: "AdmissionReview " + version, appliesTo: isAdmissible, scope: always,
			edit: func(review map[string]any) { review["apiVersion"] = "admission.k8s.io/" + version },
		})
	}
	if h.Mutating {
		list = append(list, change{
			variant: OfDeployment, title: "by the deployment controller",
			appliesTo: func(c *Call) bool { return c.isCreate() && c.Resource().Resource == "replicasets" },
			edit: func(review map[string]any) {
				setOwner(objectOf(review), "apps/v1", "Deployment")
				setUser(controllerUser("deployment-controller"))(review)
			},
		}, change{
			variant: PeerFields, title: "with fields and a container of another webhook", appliesTo: (*Call).isCreate,
			edit: func(review map[string]any) { addPeerFields(objectOf(review)) },
		})
	}
	return list
}

func isCreateOrUpdate(c *Call) bool { return c.isCreate() || c.Variant == Update }

// changesOfRefused returns changes to samples that a webhook must deny. They show which field is the reason, and
// whether users can set it in another way.
func changesOfRefused(allowed []*Call) []change {
	list := []change{
		{
			variant: OtherReplicas, title: "with other replicas", scope: always, appliesTo: hasReplicas,
			edit: func(review map[string]any) {
				replicas := specOf(allowedObject(allowed, &Call{Review: review}))["replicas"]
				if replicas == nil {
					replicas = 1
				}
				specOf(objectOf(review))["replicas"] = replicas
			},
		},
		{
			variant: OtherReplicas, title: "without replicas", scope: always, appliesTo: hasReplicas,
			edit: func(review map[string]any) { specOf(objectOf(review))["replicas"] = 0 },
		},
		{
			variant: Corrected, title: "to an object that the webhook allows", scope: always,
			appliesTo: func(c *Call) bool { return c.Variant == UpdateDenied && allowedObject(allowed, c) != nil },
			edit: func(review map[string]any) {
				object := deepCopy(allowedObject(allowed, &Call{Review: review}))
				metadata := metadataOf(objectOf(review))
				for _, field := range []string{"labels", "annotations"} {
					metadata[field] = metadataOf(object)[field]
				}
				object["metadata"] = metadata
				requestOf(review)["object"] = object
			},
		},
	}
	isPod := func(c *Call) bool { return c.Resource().Resource == "pods" }
	isRefusedPod := func(c *Call) bool { return c.Variant == CreateDenied && isPod(c) }
	i := slices.IndexFunc(allowed, isPod)
	if i < 0 {
		return append(list, change{
			variant: OtherContainers, title: "with other containers", scope: always, appliesTo: isRefusedPod,
			edit: func(review map[string]any) {
				pod := podSpecOf(objectOf(review))
				delete(pod, "initContainers")
				pod["containers"] = []any{}
				addPeerContainer(objectOf(review))
			},
		})
	}
	allowedPod := allowed[i].Object()
	return append(list,
		change{
			variant: OtherContainers, title: "with other containers", scope: always, appliesTo: isRefusedPod,
			edit: func(review map[string]any) {
				pod := podSpecOf(objectOf(review))
				delete(pod, "initContainers")
				pod["containers"] = podSpecOf(allowedPod)["containers"]
			},
		},
		change{
			variant: OtherImages, title: "with other images", scope: always, appliesTo: isRefusedPod,
			edit: func(review map[string]any) {
				for _, container := range containersOf(objectOf(review)) {
					container["image"] = containersOf(allowedPod)[0]["image"]
				}
			},
		},
		change{
			variant: InitImages, title: "with the images in init containers of another pod", scope: always,
			appliesTo: isRefusedPod,
			edit: func(review map[string]any) {
				pod := deepCopy(allowedPod)
				var added []any
				for i, container := range containersOf(objectOf(review)) {
					copied := deepCopy(containersOf(pod)[0]) // has the fields that mutating webhooks set
					copied["name"], copied["image"] = fmt.Sprint("gatehouse-", i), container["image"]
					for _, field := range []string{"lifecycle", "livenessProbe", "readinessProbe", "startupProbe"} {
						delete(copied, field)
					}
					added = append(added, copied)
				}
				podSpecOf(pod)["initContainers"] = added
				pod["metadata"] = metadataOf(objectOf(review))
				requestOf(review)["object"] = pod
			},
		})
}

// allowedObject returns an object of the kind in a call that a webhook allowed to create, or nil.
func allowedObject(calls []*Call, c *Call) map[string]any {
	i := slices.IndexFunc(calls, func(other *Call) bool {
		return other.isCreate() && other.Allowed() && kindOf(other.Request(), "kind") == kindOf(c.Request(), "kind")
	})
	if i < 0 {
		return nil
	}
	return calls[i].Object()
}

func isAdmissible(c *Call) bool { return !c.Sample.MustBeDenied }

func canDryRun(c *Call) bool { return isAdmissible(c) && c.Request()["operation"] != "CONNECT" }

// hasReplicas reports whether a call is for an object with replicas that the webhook must deny.
func hasReplicas(c *Call) bool {
	return c.Variant == CreateDenied && specOf(c.Object())["replicas"] != nil
}

func specOf(object map[string]any) map[string]any {
	spec, _ := object["spec"].(map[string]any)
	return spec
}

// setOwner makes an object of a kind the owner of another one.
func setOwner(object map[string]any, apiVersion, kind string) {
	metadataOf(object)["ownerReferences"] = []any{map[string]any{
		"apiVersion": apiVersion, "kind": kind, "name": "gatehouse", "uid": "6b5d5b52-6f4c-4c5c-a7b3-9f7f6a4b7d02",
		"controller": true, "blockOwnerDeletion": true,
	}}
}

// controllerUser returns the userInfo of a controller of Kubernetes.
func controllerUser(name string) map[string]any {
	return accountUser(manifests.Account{Namespace: "kube-system", Name: name})
}

// accountUser returns the userInfo of a service account.
func accountUser(a manifests.Account) map[string]any {
	return map[string]any{
		"username": serviceaccount.MakeUsername(a.Namespace, a.Name),
		"uid":      "6b5d5b52-6f4c-4c5c-a7b3-9f7f6a4b7d01",
		"groups":   []any{"system:serviceaccounts", "system:serviceaccounts:" + a.Namespace, "system:authenticated"},
	}
}

func setUser(userInfo map[string]any) func(map[string]any) {
	return func(review map[string]any) { requestOf(review)["userInfo"] = userInfo }
}

const finalizerRemoval = "removing the last finalizer during deletion"

// removeFinalizer turns an UPDATE into the one with which a controller removes the last finalizer of
// an object that is being deleted. Without it, the object stays forever.
func removeFinalizer(review map[string]any) {
	request := requestOf(review)
	oldObject, _ := request["oldObject"].(map[string]any)
	metadata := metadataOf(oldObject)
	metadata["deletionTimestamp"] = time.Now().UTC().Format(time.RFC3339)
	metadata["deletionGracePeriodSeconds"] = 0
	finalizers := metadata["finalizers"]
	delete(metadata, "finalizers")
	request["object"] = deepCopy(oldObject)
	if metadata["finalizers"] = finalizers; finalizers == nil {
		metadata["finalizers"] = []any{"gatehouse.example.com/cleanup"}
	}
}

// enlarge makes the objects in a review almost as large as etcd allows by default, which is 1.5 MiB.
// It adds managed fields, because validation does not limit their size.
func enlarge(review map[string]any) {
	fields := map[string]any{}
	for i := range 1400 {
		fields[fmt.Sprintf("f:%04d%s", i, strings.Repeat("x", 1000))] = map[string]any{}
	}
	for _, name := range []string{"object", "oldObject"} {
		if object, ok := requestOf(review)[name].(map[string]any); ok {
			metadataOf(object)["managedFields"] = []any{map[string]any{
				"manager": "gatehouse", "operation": "Update", "apiVersion": "v1", "fieldsType": "FieldsV1",
				"fieldsV1": map[string]any{"f:data": fields},
			}}
		}
	}
}
