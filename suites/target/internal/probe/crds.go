package probe

import (
	"context"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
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

// deleteCRD deletes a worker's sentinel CRD. If that fails, it is deleted at the end of the run.
func (s *sentinels) deleteCRD(ctx context.Context, worker string) {
	name := s.sentinelResource(worker, "").GroupResource().String()
	_ = s.client.Resource(crds).Delete(ctx, name, metav1.DeleteOptions{})
}

// twoVersions returns spec.versions for a sentinel CRD with v1 and v2, which have no fields.
func twoVersions() []any {
	empty := map[string]any{"type": "object"}
	return []any{crdVersion("v1", empty), crdVersion("v2", empty)}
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

// TryCRDVersions finds out whether the server serves only the first version of a CRD, and then
// returns the evidence. It waits as long as a case would. It returns "" if not even the first version
// is served, or if the server was unavailable: the cases report that.
func (p *Prober) TryCRDVersions(ctx context.Context) (evidence string) {
	const worker = "versions"
	s := p.sentinels
	first, second := s.sentinelResource(worker, "v1"), s.sentinelResource(worker, "v2")
	hasSeenOutage := p.monitor.WatchOutages(ctx)
	if s.writeCRD(ctx, worker, map[string]any{"versions": twoVersions()}) != nil {
		return ""
	}
	defer s.deleteCRD(ctx, worker)
	if s.waitUntilServed(ctx, first) != nil {
		return ""
	}
	err := s.waitUntilServed(ctx, second)
	if !errors.Is(err, errNotServed) || ctx.Err() != nil || hasSeenOutage() {
		return ""
	}
	return fmt.Sprintf("%v after the server began to serve v1 of a CRD, v2 was %v", cluster.EstablishTimeout, err)
}

var errNotServed = errors.New("not served")

// waitUntilServed waits until discovery has a custom resource, and it can be listed. If the time
// runs out, it returns the error of the last complete check.
func (s *sentinels) waitUntilServed(ctx context.Context, resource schema.GroupVersionResource) (err error) {
	_ = wait.PollUntilContextTimeout(ctx, setupInterval, cluster.EstablishTimeout, true,
		func(context.Context) (bool, error) { // the deadline must not cut a check short
			err = s.checkServed(ctx, resource)
			return err == nil, nil
		})
	return err
}

// checkServed returns errNotServed if the server says that it does not have a resource.
func (s *sentinels) checkServed(ctx context.Context, resource schema.GroupVersionResource) error {
	ctx, cancel := context.WithTimeout(ctx, client.Timeout)
	defer cancel()
	isWanted := func(r client.Resource) bool { return r.Resource == resource.Resource }
	_, isListed, err := s.asCase.Find(ctx, resource.GroupVersion(), isWanted)
	if err != nil {
		return err
	} else if !isListed {
		return fmt.Errorf("%w: discovery does not list it", errNotServed)
	}
	_, err = s.client.Resource(resource).List(cluster.SendOnce(ctx), metav1.ListOptions{})
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("%w: a list request gets 404", errNotServed)
	}
	return err
}

// tryConversion finds out whether the server calls conversion webhooks. It returns the zero value
// if the server does not serve the sentinel CRD; the conversion cases then run and report the
// error.
func tryConversion(ctx context.Context, s *sentinels) reports.Probe {
	const worker = "conversion"
	err := s.writeCRD(ctx, worker, map[string]any{
		"versions": twoVersions(),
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
	s.deleteCRD(ctx, worker)
	switch {
	case err == nil:
		return reports.Probe{Effect: reports.EffectNone, Evidence: "the server created a custom resource in a " +
			"version that is not the storage version, although its conversion webhook cannot be reached"}
	case apierrors.IsInternalError(err):
		return reports.Probe{Effect: reports.EffectSeen}
	}
	return reports.Probe{}
}
