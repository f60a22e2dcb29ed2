package capture

import (
	"context"
	"net/http"
	"net/url"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

// useSubresource makes a request for a subresource of the object.
func (s *sampleRequests) useSubresource(ctx context.Context, r apiResource, name string) error {
	path := r.path(s.namespace, name)
	metadata := map[string]any{"name": name, "namespace": s.namespace}
	var answer apiResponse
	var err error
	switch r.subresource() {
	case "exec", "attach":
		query := url.Values{"command": {"date"}, "stdout": {"true"}}
		_, err = s.send(ctx, Subresource, http.MethodPost, path+"?"+query.Encode(), nil)
		return err // ignore the answer: the container does not run
	case "portforward", "proxy":
		_, err = s.send(ctx, Subresource, http.MethodPost, path, nil)
		return err
	case "eviction":
		answer, err = s.send(ctx, Subresource, http.MethodPost, path, map[string]any{
			"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata,
			"deleteOptions": map[string]any{"dryRun": []string{"All"}},
		})
	case "binding":
		var nodeName string
		if nodeName, err = s.findNode(ctx); err != nil {
			return err
		}
		answer, err = s.send(ctx, Subresource, http.MethodPost, path, map[string]any{
			"apiVersion": "v1", "kind": "Binding", "metadata": metadata,
			"target": map[string]any{"kind": "Node", "name": nodeName},
		})
	case "token":
		answer, err = s.send(ctx, Subresource, http.MethodPost, path, map[string]any{
			"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "metadata": metadata,
			"spec": map[string]any{},
		})
	case "log":
		return nil // read-only, so no webhook is called
	default: // status, scale, finalize, approval, ephemeralcontainers, resize
		if answer, err = s.requester.api.do(ctx, http.MethodGet, path, nil); err != nil {
			return err
		}
		object := answer.object
		if answer.err() != nil {
			if r.subresource() != "scale" {
				return nil
			}
			// Nobody can read the scale of a custom resource without replicas, but users can set it.
			object = &unstructured.Unstructured{Object: map[string]any{
				"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": metadata,
				"spec": map[string]any{"replicas": int64(1)},
			}}
		}
		if r.subresource() == "status" {
			if object, err = s.changeStatus(ctx, path, object); err != nil {
				return err
			}
		}
		answer, err = s.send(ctx, Subresource, http.MethodPut, path, object)
	}
	if err == nil && answer.err() != nil {
		s.recordFailure("%s: %v", r.Resource, answer.err())
	}
	return err
}

// findNode returns the name of the first node in samples.setup, or of a new node.
func (s *sampleRequests) findNode(ctx context.Context) (string, error) {
	for _, other := range s.requester.samples {
		if other.Setup && other.Object.GetKind() == "Node" {
			return other.Object.GetName(), nil
		}
	}
	node := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Node"}}
	node.SetName("gatehouse")
	node.SetLabels(map[string]string{
		corev1.LabelHostname: "gatehouse", corev1.LabelTopologyRegion: "region-1", corev1.LabelTopologyZone: "zone-1",
	})
	if err := s.requester.api.install(ctx, node); err != nil {
		return "", err
	}
	return node.GetName(), s.discardReviews(ctx)
}

// changeStatus returns the object with a status as controllers write it, or unchanged if the API server does
// not accept that.
func (s *sampleRequests) changeStatus(
	ctx context.Context, path string, object *unstructured.Unstructured,
) (*unstructured.Unstructured, error) {
	if schema := sample.SchemaOf(object, s.requester.definitions); schema != nil {
		if _, found := schema.Properties["status"].Properties["conditions"]; !found {
			return object, nil // the schema may allow unknown fields, but the webhook need not
		}
	}
	status := map[string]any{"conditions": []any{map[string]any{
		"type": "GatehouseCheck", "status": "True", "reason": "Checked", "message": "The object was checked.",
		"lastTransitionTime": object.GetCreationTimestamp().UTC().Format(time.RFC3339),
	}}}
	if hard, found, _ := unstructured.NestedMap(object.Object, "spec", "hard"); found { // a ResourceQuota
		status["hard"], status["used"] = hard, hard
	}
	changed := object.DeepCopy()
	changed.Object["status"] = status
	answer, err := s.requester.api.do(ctx, http.MethodPut, path+"?dryRun=All", changed)
	if err != nil {
		return nil, err
	}
	if answer.err() != nil {
		changed = object
	}
	return changed, s.discardReviews(ctx)
}
