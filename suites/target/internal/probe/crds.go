package probe

import (
	"context"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// sentinelResource returns the custom resource of a worker's sentinel CRD.
func (s *sentinels) sentinelResource(worker, version string) schema.GroupVersionResource {
	return schema.GroupVersionResource{
		Group: s.sentinel(worker) + ".settle.gatehouse.dev", Version: version, Resource: "sentinels",
	}
}

// writeCRD writes a worker's sentinel CRD. It adds the group, the scope and the names to spec.
func (s *sentinels) writeCRD(ctx context.Context, worker string, spec map[string]any) error {
	resource := s.sentinelResource(worker, "").GroupResource()
	spec = merged(spec, map[string]any{
		"group": resource.Group,
		"scope": "Cluster",
		"names": map[string]any{
			"plural": resource.Resource, "singular": "sentinel", "kind": "Sentinel", "listKind": "SentinelList",
		},
	})
	return s.write(ctx, crds, "CustomResourceDefinition", "", resource.String(), map[string]any{"spec": spec})
}

// crdVersion returns an entry for spec.versions of a sentinel CRD. v1 is the storage version.
func crdVersion(name string, openAPI map[string]any) map[string]any {
	return map[string]any{
		"name": name, "served": true, "storage": name == "v1", "schema": map[string]any{"openAPIV3Schema": openAPI},
	}
}

// createCustomResource creates an empty object of a sentinel CRD.
func (s *sentinels) createCustomResource(
	ctx context.Context, resource schema.GroupVersionResource, options metav1.CreateOptions,
) error {
	object := s.object(resource.GroupVersion().String(), "Sentinel", "", "sentinel", nil)
	_, err := s.client.Resource(resource).Create(cluster.SendOnce(ctx), object, options)
	return err
}

// crdProbe waits for changes of CustomResourceDefinitions, such as versions, schemas and
// conversions. The sentinel's schema requires a field named like the token.
func crdProbe(s *sentinels) probe {
	return probe{
		name:       crds.Resource,
		writeTwice: true,
		write: func(ctx context.Context, worker, token string) error {
			return s.writeCRD(ctx, worker, map[string]any{"versions": []any{crdVersion("v1", map[string]any{
				"type": "object", "required": []any{token},
				"properties": map[string]any{token: map[string]any{"type": "string"}},
			})}})
		},
		check: func(ctx context.Context, worker, token string) (bool, string) {
			err := s.createCustomResource(ctx, s.sentinelResource(worker, "v1"), dryRun)
			if err == nil {
				return false, "the object was admitted"
			}
			return strings.Contains(err.Error(), token), err.Error()
		},
	}
}

// tryConversion finds out whether the server calls conversion webhooks. It returns the zero value
// if the server does not serve the sentinel CRD; the conversion cases then run and report the
// error.
func tryConversion(ctx context.Context, s *sentinels) reports.Probe {
	const worker = "conversion"
	empty := map[string]any{"type": "object"}
	err := s.writeCRD(ctx, worker, map[string]any{
		"versions": []any{crdVersion("v1", empty), crdVersion("v2", empty)},
		"conversion": map[string]any{"strategy": "Webhook", "webhook": map[string]any{
			"clientConfig": map[string]any{"url": closedPort}, "conversionReviewVersions": []any{"v1"},
		}},
	})
	if err != nil {
		return reports.Probe{}
	}
	resource := s.sentinelResource(worker, "v2")
	await(ctx, func(ctx context.Context) bool {
		err = s.createCustomResource(ctx, resource, metav1.CreateOptions{})
		return err == nil || (isRejection(err) && !apierrors.IsNotFound(err))
	})
	// If this fails, the CRD is deleted at the end of the run.
	_ = s.client.Resource(crds).Delete(ctx, resource.GroupResource().String(), metav1.DeleteOptions{})
	switch {
	case err == nil:
		return reports.Probe{Effect: reports.EffectNone, Evidence: "the server created a custom resource in a " +
			"version that is not the storage version, although its conversion webhook cannot be reached"}
	case apierrors.IsInternalError(err):
		return reports.Probe{Effect: reports.EffectSeen}
	}
	return reports.Probe{}
}
