package capture

import (
	"context"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

// This file tries denied changes again through subresources. A rule for a subresource is not
// enough: the handler must also read another kind or another field.

// sendViaSubresources sends the reviews for subresources in calls again, with denied values.
func (s *sender) sendViaSubresources(ctx context.Context, calls []*Call) {
	for _, c := range calls {
		if c.Variant != Subresource || !c.Allowed() || c.Sample.FromSchema {
			continue
		}
		for _, other := range s.calls {
			switch subresource := c.Request()["subResource"]; {
			case subresource == "scale" && other.Sample == c.Sample && other.DeniesScale() &&
				kindOf(other.Request(), "kind") == c.Sample.Object.GroupVersionKind():
				s.sendChange(ctx, c, s.scaleLike(other))
			case subresource == "ephemeralcontainers" && other.Variant == OtherImages && other.Allowed() &&
				other.Base.isDecision() && namespaceOf(other.Review) == namespaceOf(c.Review):
				s.sendChange(ctx, c, debugLike(other))
			}
		}
	}
}

// DeniesScale reports whether the webhook denied an update of a custom resource only because of the
// new number of replicas.
func (c *Call) DeniesScale() bool {
	return c.Variant == Scaled && c.Request()["operation"] == "UPDATE" && !strings.Contains(c.Title, OldObject) &&
		c.Base.Allowed() && c.Denied() && !c.Panicked()
}

// scaleLike returns a change that gives a Scale the number of replicas in an update.
func (s *sender) scaleLike(update *Call) change {
	path := sample.ReplicasPath(&unstructured.Unstructured{Object: update.Object()}, s.manifests.CRDs)
	replicas, _, _ := unstructured.NestedFieldNoCopy(update.Object(), strings.Split(path, ".")...)
	return change{variant: ViaSubresource, title: update.Variation(), edit: func(review map[string]any) {
		objectOf(review)["spec"] = map[string]any{"replicas": replicas}
	}}
}

// debugLike returns a change that adds ephemeral containers to the pod of an OtherImages call. They
// have the images that the webhook denied.
func debugLike(allowed *Call) change {
	title := fmt.Sprint("with the images of the denied pod ", allowed.Request()["name"])
	return change{variant: ViaSubresource, title: title, edit: func(review map[string]any) {
		pod, stored := deepCopy(allowed.Object()), metadataOf(objectOf(review))
		for _, field := range []string{"name", "uid", "resourceVersion", "creationTimestamp"} {
			metadataOf(pod)[field] = stored[field]
		}
		requestOf(review)["oldObject"], requestOf(review)["object"] = deepCopy(pod), pod
		var added []any
		for i, denied := range containersOf(allowed.Base.Object()) {
			container := newPeerContainer(fmt.Sprint("gatehouse-", i))
			container["image"] = denied["image"]
			added = append(added, container)
		}
		specOf(pod)["ephemeralContainers"] = added
	}}
}
