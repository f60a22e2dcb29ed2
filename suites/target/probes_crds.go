package target

import (
	"context"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// crdProbe waits for changes of CustomResourceDefinitions, such as versions, schemas and
// conversions. The sentinel's schema requires a field named like the token.
func (p *prober) crdProbe() probe {
	sentinel := func(lane string) schema.GroupVersionResource {
		group := p.sentinel(lane) + ".settle.gatehouse.dev"
		return schema.GroupVersionResource{Group: group, Version: "v1", Resource: "sentinels"}
	}
	return probe{
		name:       crds.Resource,
		writeTwice: true,
		write: func(ctx context.Context, lane, token string) error {
			resource := sentinel(lane)
			return p.write(ctx, crds, "CustomResourceDefinition", "", resource.GroupResource().String(),
				map[string]any{"spec": map[string]any{
					"group": resource.Group,
					"scope": "Cluster",
					"names": map[string]any{
						"plural": resource.Resource, "singular": "sentinel", "kind": "Sentinel",
						"listKind": "SentinelList",
					},
					"versions": []any{map[string]any{
						"name": resource.Version, "served": true, "storage": true,
						"schema": map[string]any{"openAPIV3Schema": map[string]any{
							"type": "object", "required": []any{token},
							"properties": map[string]any{token: map[string]any{"type": "string"}},
						}},
					}},
				}})
		},
		check: func(ctx context.Context, lane, token string) (bool, string) {
			resource := sentinel(lane)
			object := p.object(resource.GroupVersion().String(), "Sentinel", "", "sentinel", nil)
			_, err := p.client.Resource(resource).Create(ctx, object, dryRun)
			if err == nil {
				return false, "the object was admitted"
			}
			return strings.Contains(err.Error(), token), err.Error()
		},
	}
}
