package registry

import (
	"context"
	"fmt"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/storage"
	applyadmissionregistrationv1 "k8s.io/client-go/applyconfigurations/admissionregistration/v1"
	"k8s.io/kubernetes/pkg/apis/admissionregistration"
	api "k8s.io/kubernetes/pkg/apis/core"
	"k8s.io/kubernetes/pkg/apis/rbac"
	storageapi "k8s.io/kubernetes/pkg/apis/storage"
	policystorage "k8s.io/kubernetes/pkg/registry/admissionregistration/validatingadmissionpolicy/storage"
	clusterrolestorage "k8s.io/kubernetes/pkg/registry/rbac/clusterrole/policybased"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/typecheck"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// Changed must be called after every write, before the client gets its answer.
func (r *Registry) Changed(change store.Change) {
	if r.bootstrapping {
		return // the objects that Bootstrap writes already have their status and aggregated rules
	}
	name, deleted := accessor(change.Object).GetName(), change.Type == watch.Deleted
	if _, ok := change.Object.(*apiextensions.CustomResourceDefinition); ok {
		r.definitionChanged(name, deleted)
	}
	if !r.options.WithoutControllers {
		r.control(change)
	}
	if deleted {
		r.mu.Lock()
		delete(r.followed, accessor(change.Object).GetUID())
		r.mu.Unlock()
		r.removed(change)
	}
}

// control does what a cluster's controllers do a moment after a write: it checks the types of policies,
// aggregates ClusterRoles and finishes the deletion of volumes and claims at once, so that the client's
// next request sees the result and resource versions are the same in each run. The cleanup of
// namespaces runs in the background.
func (r *Registry) control(change store.Change) {
	deleted := change.Type == watch.Deleted
	switch object := change.Object.(type) {
	case *admissionregistration.ValidatingAdmissionPolicy:
		if !deleted && object.Generation > object.Status.ObservedGeneration {
			r.checkTypes(object)
		}
	case *rbac.ClusterRole:
		r.aggregateRoles()
	case *api.Namespace:
		if !deleted && object.DeletionTimestamp != nil {
			r.namespaces.enqueue(object.Name)
		}
	case *api.PersistentVolumeClaim, *api.PersistentVolume, *storageapi.VolumeAttributesClass:
		if !deleted {
			r.unprotect(r.findTable(change.Prefix), change.Object)
		}
	case *api.Pod:
		if deleted || isFinished(object) {
			r.unprotectClaims(object.Namespace)
		}
	}
}

// followUp changes an object after a client has written it. The client can still update the object
// with the resourceVersion that it last read: see acceptOlderVersion. followUp ignores errors, for
// example if the object no longer exists.
func (r *Registry) followUp(objects table, name string, example runtime.Object,
	change func(runtime.Object) (runtime.Object, error)) {
	key, before, after := objects.key("", name), "", example
	err := objects.GuaranteedUpdate(context.Background(), key, after, false, nil,
		storage.SimpleUpdate(func(current runtime.Object) (runtime.Object, error) {
			before = accessor(current).GetResourceVersion()
			return change(current)
		}), nil)
	if err != nil || accessor(after).GetResourceVersion() == before {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	uid := accessor(after).GetUID()
	versions := r.followed[uid]
	if len(versions) == 0 ||
		versions[len(versions)-1] != before { // a client has written the object since the last followUp
		versions = []string{before}
	}
	const maxVersions = 1000
	r.followed[uid] = append(versions[max(0, len(versions)-maxVersions):], accessor(after).GetResourceVersion())
}

// acceptOlderVersion prevents a conflict when a client updates an object that only followUp has
// changed since the client read it.
func (r *Registry) acceptOlderVersion(info rest.UpdatedObjectInfo) rest.UpdatedObjectInfo {
	return rest.WrapUpdatedObjectInfo(info, func(_ context.Context, updated, current runtime.Object) (runtime.Object,
		error) {
		r.mu.Lock()
		versions := r.followed[accessor(current).GetUID()]
		r.mu.Unlock()
		latest := accessor(current).GetResourceVersion()
		if len(versions) > 0 && versions[len(versions)-1] == latest &&
			slices.Contains(versions, accessor(updated).GetResourceVersion()) {
			accessor(updated).SetResourceVersion(latest)
		}
		return updated, nil
	})
}

// These storages accept updates from versions before a followUp.
type (
	followedPolicyStatus struct {
		*policystorage.StatusREST
		registry *Registry
	}
	followedPolicies struct {
		*policystorage.REST
		registry *Registry
	}
	followedRoles struct {
		*clusterrolestorage.Storage
		registry *Registry
	}
)

// Update implements rest.Updater.
func (s followedPolicies) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo,
	create rest.ValidateObjectFunc, update rest.ValidateObjectUpdateFunc, forceAllowCreate bool,
	options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	return s.REST.Update(ctx, name, s.registry.acceptOlderVersion(info), create, update, forceAllowCreate, options)
}

// Update implements rest.Updater.
func (s followedPolicyStatus) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo,
	create rest.ValidateObjectFunc, update rest.ValidateObjectUpdateFunc, forceAllowCreate bool,
	options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	return s.StatusREST.Update(ctx, name, s.registry.acceptOlderVersion(info), create, update, forceAllowCreate,
		options)
}

// Update implements rest.Updater.
func (s followedRoles) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo,
	create rest.ValidateObjectFunc, update rest.ValidateObjectUpdateFunc, forceAllowCreate bool,
	options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	return s.Storage.Update(ctx, name, s.registry.acceptOlderVersion(info), create, update, forceAllowCreate, options)
}

// removed tells the controllers of terminating namespaces and CustomResourceDefinitions that an
// object was deleted.
func (r *Registry) removed(change store.Change) {
	group, plural, _ := strings.Cut(strings.TrimPrefix(change.Prefix, "/"), "/") // see groupPrefix
	if kind := r.custom.of(schema.GroupResource{Group: group, Resource: plural}); kind != nil {
		if definition := kind.served.Load(); definition.DeletionTimestamp != nil {
			r.definitions.enqueue(definition.Name)
		}
	}
	if name := accessor(change.Object).GetNamespace(); name != "" && !r.options.WithoutControllers {
		if namespace, err := r.terminating(name); err == nil && namespace != nil {
			r.namespaces.enqueue(name)
		}
	}
}

var validatingPolicies = admissionregistrationv1.SchemeGroupVersion.WithResource("validatingadmissionpolicies")

func (r *Registry) policyTable() table {
	return r.builtinTable(validatingPolicies.GroupResource(), &admissionregistration.ValidatingAdmissionPolicy{})
}

// checkTypes writes the result of type checking to the status of a policy.
func (r *Registry) checkTypes(policy *admissionregistration.ValidatingAdmissionPolicy) {
	versioned := &admissionregistrationv1.ValidatingAdmissionPolicy{}
	if convertV1(policy, versioned) != nil {
		return // the policy was stored without validation
	}
	checking := applyadmissionregistrationv1.TypeChecking()
	for _, w := range typecheck.CheckTypes(versioned, servedKinds{r}) {
		checking.WithExpressionWarnings(applyadmissionregistrationv1.ExpressionWarning().WithFieldRef(
			w.FieldRef).WithWarning(w.Warning))
	}
	status := applyadmissionregistrationv1.ValidatingAdmissionPolicy(policy.Name).WithStatus(
		applyadmissionregistrationv1.ValidatingAdmissionPolicyStatus().WithObservedGeneration(
			policy.Generation).WithTypeChecking(checking))
	r.followUp(r.policyTable(), policy.Name,
		&admissionregistration.ValidatingAdmissionPolicy{}, func(current runtime.Object) (runtime.Object, error) {
			if accessor(current).GetUID() != policy.UID || accessor(current).GetGeneration() != policy.Generation {
				return current, nil
			}
			return r.apply(validatingPolicies, "status", "validatingadmissionpolicy-status", current, status)
		})
}

// apply merges an apply configuration into a stored object with force, as controllers do.
func (r *Registry) apply(resource schema.GroupVersionResource, subresource, manager string, current runtime.Object,
	configuration any) (runtime.Object, error) {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(configuration)
	if err != nil {
		return nil, err
	}
	served, ok := r.Lookup(resource, subresource)
	if !ok {
		return nil, fmt.Errorf("%s/%s is not served", resource, subresource)
	}
	return served.Scope().FieldManager.Apply(current, &unstructured.Unstructured{Object: content}, manager, true)
}

// aggregateRoles sets the rules of all ClusterRoles that have an aggregationRule. Such a
// ClusterRole can select others of its kind, so aggregateRoles repeats until nothing changes, at
// most once for each ClusterRole.
func (r *Registry) aggregateRoles() {
	for range r.clusterRoles() {
		changed := false
		for _, role := range r.clusterRoles() {
			if role.AggregationRule == nil {
				continue
			}
			rules := aggregate(role, r.clusterRoles())
			if slices.EqualFunc(rules, role.Rules, sameRule) || len(rules) == 0 && !r.aggregated(role) {
				continue // up to date, or the selectors find no rules and a client wrote the current ones
			}
			changed = true
			r.followUp(r.roleTable(), role.Name, &rbac.ClusterRole{},
				func(current runtime.Object) (runtime.Object, error) {
					current.(*rbac.ClusterRole).Rules = rules
					return current, nil
				})
		}
		if !changed {
			return
		}
	}
}

// aggregated reports whether aggregateRoles has set the rules of the role.
func (r *Registry) aggregated(role *rbac.ClusterRole) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.followed[role.UID]) > 0
}

func (r *Registry) roleTable() table {
	return r.builtinTable(rbacv1.Resource("clusterroles"), &rbac.ClusterRole{})
}

func (r *Registry) clusterRoles() []*rbac.ClusterRole {
	stored, _ := r.roleTable().list("") // the registry of roles wrote them, so they can be decoded
	roles := make([]*rbac.ClusterRole, len(stored))
	for i, object := range stored {
		roles[i] = object.(*rbac.ClusterRole)
	}
	return roles
}

// aggregate returns the rules of the roles that the aggregationRule of role selects, without
// duplicates.
func aggregate(role *rbac.ClusterRole, roles []*rbac.ClusterRole) []rbac.PolicyRule {
	if role.AggregationRule == nil {
		return nil
	}
	var rules []rbac.PolicyRule
	for i := range role.AggregationRule.ClusterRoleSelectors {
		selector, err := metav1.LabelSelectorAsSelector(&role.AggregationRule.ClusterRoleSelectors[i])
		if err != nil {
			return nil
		}
		for _, from := range roles {
			if from.Name == role.Name || !selector.Matches(labels.Set(from.Labels)) {
				continue
			}
			for _, rule := range from.Rules {
				if !slices.ContainsFunc(rules, func(known rbac.PolicyRule) bool { return sameRule(known, rule) }) {
					rules = append(rules, rule)
				}
			}
		}
	}
	return rules
}

func sameRule(a, b rbac.PolicyRule) bool {
	return slices.Equal(a.Verbs, b.Verbs) && slices.Equal(a.APIGroups, b.APIGroups) &&
		slices.Equal(a.Resources, b.Resources) &&
		slices.Equal(a.ResourceNames, b.ResourceNames) && slices.Equal(a.NonResourceURLs, b.NonResourceURLs)
}
