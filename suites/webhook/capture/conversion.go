package capture

import (
	"context"
	"fmt"
	"net/http"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// converter calls the conversion webhook of a custom resource.
type converter struct {
	client        *exchange.Client
	path          string
	reviewVersion string
}

// forwardConversions connects the API server with the conversion webhooks of the custom resources.
// Test servers forward the requests, because the API server may not reach the webhook's server.
func (env *testEnv) forwardConversions(
	ctx context.Context, crds []*apiextensionsv1.CustomResourceDefinition,
) error {
	env.converters = map[schema.GroupKind]converter{}
	for i, crd := range crds {
		webhook, ok := manifests.ConversionWebhook(crd)
		if !ok {
			continue
		}
		certificate := env.findCertificate(ctx, manifests.ServerName(webhook))
		client := exchange.NewClient(env.server.Address, certificate.ServerName, env.server.RootsWith(webhook.CABundle))
		env.addCleanup(func() error { client.Close(); return nil })
		c := converter{client: client, path: manifests.URLPath(webhook), reviewVersion: "v1"}
		for _, version := range crd.Spec.Conversion.Webhook.ConversionReviewVersions {
			if version == "v1" || version == "v1beta1" {
				c.reviewVersion = version
				break
			}
		}
		env.converters[schema.GroupKind{Group: crd.Spec.Group, Kind: crd.Spec.Names.Kind}] = c
		path := "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/" + crd.Name
		name := fmt.Sprintf("conversion-%d", i)
		servers, err := env.testServers.Open(name, map[string]fixtures.Webhook{name: {}})
		if err != nil {
			return err
		}
		env.addCleanup(func() error { servers.Close(); return nil })
		if err := servers.Forward(name, client.URL(c.path, 0), client.TLS()); err != nil {
			return err
		}
		config := servers.ClientConfigs()[name]
		patch := map[string]any{"spec": map[string]any{"conversion": map[string]any{"webhook": map[string]any{
			"clientConfig": map[string]any{"service": nil, "url": config.URL, "caBundle": config.CABundle},
		}}}}
		if _, err := env.api.doOK(ctx, http.MethodPatch, path, patch); err != nil {
			return fmt.Errorf("set the address of the conversion webhook of %s: %w", crd.Name, err)
		}
	}
	return env.api.waitUntilInEffect(ctx)
}

func objectKind(object map[string]any) schema.GroupVersionKind {
	return (&unstructured.Unstructured{Object: object}).GroupVersionKind()
}

// convert returns an object in the given version of its kind. The result may be the object itself.
// It is nil if the conversion fails, and for other versions of built-in kinds.
func (env *testEnv) convert(ctx context.Context, object map[string]any, to schema.GroupVersionKind) map[string]any {
	from := objectKind(object)
	if from == to {
		return object
	}
	if from.GroupKind() != to.GroupKind() || isBuiltin(object) {
		return nil
	}
	if c, found := env.converters[to.GroupKind()]; found {
		return c.convert(ctx, object, to.GroupVersion())
	}
	converted := deepCopy(object)
	converted["apiVersion"] = to.GroupVersion().String()
	return converted
}

// convert sends a ConversionReview and returns the converted object, or nil.
func (c converter) convert(ctx context.Context, object map[string]any, to schema.GroupVersion) map[string]any {
	const timeout = 30 * time.Second // as in API servers
	answer := c.client.Do(ctx, http.MethodPost, c.path, timeout, 0, encodeJSON(map[string]any{
		"apiVersion": "apiextensions.k8s.io/" + c.reviewVersion, "kind": "ConversionReview",
		"request": map[string]any{"uid": exchange.NewUID(), "desiredAPIVersion": to.String(), "objects": []any{object}},
	}))
	var review struct {
		Response struct {
			Objects []map[string]any `json:"convertedObjects"`
		} `json:"response"`
	}
	if json.Unmarshal(answer.Body, &review) != nil || len(review.Response.Objects) != 1 {
		return nil
	}
	return review.Response.Objects[0]
}
