package probe

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

// paramProbes returns the probes for resources that are params of policies. There is one for each
// kind of policy, because the two admission plugins watch params independently. Resources that are
// not params of any policy need no probe.
func (p *Prober) paramProbes(ctx context.Context, resources []schema.GroupResource) ([]probe, error) {
	var probes []probe
	for _, kind := range []policyKind{validating, mutating} {
		if p.found[model.MechanismOf(kind.policies.GroupResource())].IsMissing() {
			continue
		}
		policies, err := p.sentinels.client.Resource(kind.policies).List(ctx, metav1.ListOptions{})
		if apierrors.IsNotFound(err) {
			continue
		} else if err != nil {
			return nil, fmt.Errorf("list %s: %w", kind.policies.GroupResource(), err)
		}
		seen := map[schema.GroupVersionKind]bool{}
		for _, policy := range policies.Items {
			paramKind, _, _ := unstructured.NestedStringMap(policy.Object, "spec", "paramKind")
			gv, err := schema.ParseGroupVersion(paramKind["apiVersion"])
			gvk := gv.WithKind(paramKind["kind"])
			if paramKind == nil || err != nil || seen[gvk] {
				continue
			}
			seen[gvk] = true
			if !slices.ContainsFunc(resources, func(r schema.GroupResource) bool { return r.Group == gvk.Group }) {
				continue
			}
			mapping, err := p.sentinels.mapping(ctx, gvk)
			if meta.IsNoMatchError(err) {
				continue // without the kind there are no objects
			} else if err != nil {
				return nil, fmt.Errorf("find the resource of %s: %w", gvk, err)
			}
			if slices.Contains(resources, mapping.Resource.GroupResource()) {
				probes = append(probes, paramProbe(p.sentinels, kind, mapping))
			}
		}
	}
	return probes, nil
}

// mapping finds the resource of a kind. It refreshes the cached discovery if a custom resource was
// added or removed.
func (s *sentinels) mapping(ctx context.Context, gvk schema.GroupVersionKind) (*meta.RESTMapping, error) {
	mapping, err := s.mapper.RESTMapping(gvk.GroupKind(), gvk.Version)
	if err == nil && !manifest.BuiltInTypes().IsGroupRegistered(gvk.Group) {
		_, err = s.client.Resource(mapping.Resource).List(ctx, metav1.ListOptions{Limit: 1})
	}
	if meta.IsNoMatchError(err) || apierrors.IsNotFound(err) {
		s.mapper.Reset()
		mapping, err = s.mapper.RESTMapping(gvk.GroupKind(), gvk.Version)
	}
	return mapping, err
}

// paramProbe waits for changes of objects that are params of one kind of policy. The sentinel is a
// param whose label holds the token, with a policy that compares the label with the one in the
// request. The binding selects the param by label, because the server reads a param that is
// selected by name from the store if its cache does not have it.
func paramProbe(s *sentinels, kind policyKind, mapping *meta.RESTMapping) probe {
	const param = "param"
	gvk := mapping.GroupVersionKind
	namespace := ""
	if mapping.Scope.Name() == meta.RESTScopeNameNamespace {
		namespace = s.name
	}
	// content has the fields that the kind requires in addition to metadata. Rounds do not run in parallel.
	var content map[string]any
	if gvk == corev1.SchemeGroupVersion.WithKind("Service") {
		// A copy of one of the cluster's Services could take its traffic, or create a load balancer.
		content = map[string]any{"spec": map[string]any{"clusterIP": corev1.ClusterIPNone}}
	}
	result := probe{
		name: fmt.Sprintf("%s as params of %s", mapping.Resource.GroupResource(), kind.policies.Resource),
		write: func(ctx context.Context, worker, token string) error {
			var err error
			if content, err = s.writeParam(ctx, mapping, namespace, worker, token, content); err != nil {
				return err
			}
			paramRef := map[string]any{
				"selector": map[string]any{
					"matchLabels": map[string]any{workerLabel: s.sentinel(worker)},
				},
				"parameterNotFoundAction": "Deny",
			}
			if namespace != "" {
				paramRef["namespace"] = namespace
			}
			condition := fmt.Sprintf(
				"params.metadata.labels['%s'] != object.metadata.labels['%s'] || object.metadata.annotations['%s'] == ''",
				roundLabel, roundLabel, markOf(param))
			return s.writePolicy(ctx, kind, worker,
				map[string]any{
					"paramKind":       map[string]any{"apiVersion": gvk.GroupVersion().String(), "kind": gvk.Kind},
					"matchConditions": []any{map[string]any{"name": markOf(param), "expression": condition}},
				},
				map[string]any{"paramRef": paramRef})
		},
		check: func(ctx context.Context, worker, token string) (bool, string) {
			response := s.dryRunLease(ctx, worker, token)
			return isRejectedBy(response, param), response
		},
	}
	if manifest.BuiltInTypes().IsGroupRegistered(mapping.Resource.Group) {
		// Keep the sentinel. When the last policy with params of a built-in kind is deleted,
		// kube-apiserver (v1.37.4) never watches that kind again, and later policies would see old
		// params forever. See format.NeedDisposable.
		return result
	}
	if strings.HasSuffix(mapping.Resource.Group, format.ParamsDomain) {
		return result // the CRD stays until the end of the run, so later rounds can use the sentinel
	}
	// Delete the sentinel after each round. Its policy would keep the server watching a custom
	// resource whose CRD a case may delete and create again, and other policies could select its
	// param.
	result.remove = func(ctx context.Context, worker string) error {
		err := s.client.Resource(mapping.Resource).Namespace(namespace).Delete(ctx, s.sentinel(worker),
			metav1.DeleteOptions{})
		if err == nil {
			err = pollUntil(ctx, func() (bool, string) {
				response := s.dryRunLease(ctx, worker, "")
				return strings.Contains(response, s.sentinel(worker)), response
			})
		}
		if err != nil {
			return err
		}
		return s.delete(ctx, "", worker, kind.policies, kind.bindings)
	}
	return result
}

// writeParam sets the token of the worker's param, and creates the param if necessary. If the kind
// requires more than metadata, it copies the content of any existing object. It returns that
// content for the next call.
func (s *sentinels) writeParam(
	ctx context.Context, mapping *meta.RESTMapping, namespace, worker, token string, content map[string]any,
) (map[string]any, error) {
	for {
		gvk := mapping.GroupVersionKind
		object := s.object(gvk.GroupVersion().String(), gvk.Kind, namespace, s.sentinel(worker), content)
		setLabel(object, workerLabel, s.sentinel(worker))
		setLabel(object, roundLabel, token)
		err := s.store(ctx, mapping.Resource, object)
		if !apierrors.IsInvalid(err) || content != nil {
			return content, err
		}
		others, listErr := s.client.Resource(mapping.Resource).List(ctx, metav1.ListOptions{Limit: 1})
		if listErr != nil {
			return nil, fmt.Errorf("list %s: %w", mapping.Resource.GroupResource(), listErr)
		}
		if len(others.Items) == 0 {
			return nil, fmt.Errorf(
				"cannot create a test param: the kind has required fields, "+
					"and no object exists to copy: %w", err)
		}
		content = others.Items[0].Object
		delete(content, "metadata")
		delete(content, "status")
	}
}
