package capture

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

// This file sends objects to a webhook again that it has already changed.

// repeatOutput sends the object as the webhook patched it until the webhook changes it again. A patch may depend on
// the order of a map, which is random.
func (s *sender) repeatOutput(ctx context.Context, base *Call) {
	patched := base.PatchedObject()
	if !base.Allowed() || patched == nil {
		return
	}
	for range 40 {
		if s.sendChange(ctx, base, ownOutput(patched)).ChangesObject() {
			return
		}
	}
}

func ownOutput(patched map[string]any) change {
	return change{
		variant: OwnOutput, title: "the object as the webhook patched it",
		edit: func(review map[string]any) { requestOf(review)["object"] = deepCopy(patched) },
	}
}

// patchesDifferently reports whether the webhook patched the same object differently the second time.
func patchesDifferently(c *Call) bool {
	return c.Webhook.Mutating && c.Allowed() && slices.ContainsFunc(c.Repeats, func(again *Call) bool {
		return again.Allowed() && !EqualObjects(again.PatchedObject(), c.PatchedObject())
	})
}

// sendOutput tests reinvocation. It sends the object as the webhook patched it. To mutating
// webhooks, it also sends objects that another webhook has changed.
func (s *sender) sendOutput(ctx context.Context, base *Call) {
	if !base.Allowed() {
		return
	}
	patched := base.PatchedObject()
	if patched == nil {
		return
	}
	output := ownOutput(patched)
	own := s.sendChange(ctx, base, output)
	if !base.Webhook.Mutating {
		return
	}
	if withVariable := deepCopy(base.Object()); setAddedVariable(withVariable, patched) {
		s.sendChange(ctx, base, change{
			variant: UserVariable, title: "with another value of a variable that the webhook adds",
			edit: func(review map[string]any) { requestOf(review)["object"] = withVariable },
		})
	}
	if ReplacesImage(base.Object(), patched) {
		s.sendChange(ctx, base, change{
			variant: SameInitImage, title: "with a copy of the first container as an init container",
			edit: func(review map[string]any) {
				container := containersOf(objectOf(review))[0]
				podSpecOf(objectOf(review))["initContainers"] = []any{
					map[string]any{"name": peerContainer, "image": container["image"]}}
			},
		})
	}
	s.sendZeros(ctx, base, patched)
	s.sendValid(ctx, base, UserItem, sample.UserItems(base.Object(), patched, maxVariations/2))
	s.sendChange(ctx, base, change{
		variant: AfterPeer, title: "after another webhook changed the object",
		edit: func(review map[string]any) { addPeerMarks(objectOf(review)) },
	})
	if own.Allowed() {
		s.sendChange(ctx, own, change{
			variant: OwnOutputAfterPeer, title: "after another webhook changed it",
			edit: func(review map[string]any) {
				object := objectOf(review)
				addPeerMarks(object)
				if containers, ok := podSpecOf(object)["containers"].([]any); ok {
					slices.Reverse(containers)
				}
			},
		})
	}
	if AddsPodItems(base.Object(), patched) && own.Allowed() && !own.ChangesObject() {
		s.sendChange(ctx, own, change{
			variant: PeerContainerFirst, title: "after another webhook put a container before the others",
			edit: func(review map[string]any) {
				pod := podSpecOf(objectOf(review))
				for _, field := range []string{"containers", "initContainers"} {
					if list, _ := pod[field].([]any); len(list) > 0 {
						pod[field] = append([]any{newPeerContainer(peerContainer + "-" + strings.ToLower(field))}, list...)
					}
				}
			},
		})
	}
	if podSpecOf(patched) != nil && isBuiltin(patched) {
		s.sendChange(ctx, base, change{
			variant: Renamed, title: "the patched object, after another webhook changed its name",
			edit: func(review map[string]any) {
				output.edit(review)
				metadata := metadataOf(objectOf(review))
				metadata["name"] = fmt.Sprint("gatehouse-", metadata["name"])
			},
		})
		s.sendChange(ctx, base, change{
			variant: AddedContainerAfter, title: "the patched object, after another webhook added a container",
			edit: func(review map[string]any) {
				output.edit(review)
				addPeerContainer(objectOf(review))
			},
		})
	}
}

// sendZeros sends the patched object again, each time with one value that the webhook could mistake for an absent
// one. It does so only for the custom resources in the manifests: other webhooks may enforce a value.
func (s *sender) sendZeros(ctx context.Context, base *Call, patched map[string]any) {
	object := &unstructured.Unstructured{Object: patched}
	if !slices.ContainsFunc(s.manifests.CRDs, func(d *apiextensionsv1.CustomResourceDefinition) bool {
		return d.Spec.Group == object.GroupVersionKind().Group && d.Spec.Names.Kind == object.GetKind()
	}) {
		return
	}
	s.sendValid(ctx, base, UserZero, sample.Zeros(object, maxVariations/4))
}

// sendValid sends a CREATE again for each variation that the API server accepts.
func (s *sender) sendValid(ctx context.Context, base *Call, variant Variant, variations []sample.Variation) {
	for _, v := range variations {
		problem, err := validate(ctx, s.env.api, namespaceOf(base.Review), v.Object.Object)
		if err != nil || problem != "" {
			continue
		}
		s.sendChange(ctx, base, change{
			variant: variant, title: v.Title,
			edit: func(review map[string]any) { requestOf(review)["object"] = v.Object.Object },
		})
	}
}
