package registry

import (
	"context"
	"slices"
	"strconv"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/kube-aggregator/pkg/apis/apiregistration"
	"k8s.io/kubernetes/pkg/apis/admissionregistration"
	api "k8s.io/kubernetes/pkg/apis/core"
	"k8s.io/kubernetes/pkg/apis/networking"
	"k8s.io/kubernetes/pkg/apis/rbac"
	"k8s.io/kubernetes/pkg/apis/storage"
	policystorage "k8s.io/kubernetes/pkg/registry/admissionregistration/validatingadmissionpolicy/storage"
	clusterrolestorage "k8s.io/kubernetes/pkg/registry/rbac/clusterrole/policybased"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// Changed updates the served CRDs and discovery after a write, and notifies the controllers. It
// must be called after every write, before the client gets its response. ctx is the context of the
// request that made the write.
func (r *Registry) Changed(ctx context.Context, change store.Change) {
	if r.bootstrapping {
		return // the objects that Bootstrap writes already have their status and aggregated rules
	}
	switch object := change.Object.(type) {
	case *apiextensions.CustomResourceDefinition:
		r.serveCRD(object.Name)
		r.announceKinds()
	case *apiregistration.APIService:
		r.custom.mu.Lock()
		r.custom.changes, r.custom.served = r.custom.changes+1, nil // discovery has changed
		r.custom.mu.Unlock()
		r.announceKinds()
	}
	if change.Type == watch.Deleted {
		r.mu.Lock()
		delete(r.followed, accessor(change.Object).GetUID())
		r.mu.Unlock()
	}
	r.hooks.Changed(ctx, change)
}

// KindsChanged returns a channel for one receiver, which gets a value after discovery has changed. A watch
// of CRDs is too early for that: discovery lists a new group only when it also has its APIService.
func (r *Registry) KindsChanged() <-chan struct{} { return r.kindsChanged }

func (r *Registry) announceKinds() {
	select {
	case r.kindsChanged <- struct{}{}:
	default: // the receiver has not handled the last change yet
	}
}

// Controlled returns the stored objects that built-in controllers work on, in their internal
// versions. They must not be changed.
func (r *Registry) Controlled() ([]runtime.Object, error) {
	var objects []runtime.Object
	for _, of := range []table{
		r.crdTable(),
		r.builtinTable(admissionregistrationv1.Resource("validatingadmissionpolicies"),
			&admissionregistration.ValidatingAdmissionPolicy{}),
		r.builtinTable(rbacv1.Resource("clusterroles"), &rbac.ClusterRole{}),
		r.builtinTable(corev1.Resource("namespaces"), &api.Namespace{}),
		r.builtinTable(corev1.Resource("persistentvolumeclaims"), &api.PersistentVolumeClaim{}),
		r.builtinTable(corev1.Resource("persistentvolumes"), &api.PersistentVolume{}),
		r.builtinTable(storagev1.Resource("volumeattributesclasses"), &storage.VolumeAttributesClass{}),
		r.builtinTable(corev1.Resource("services"), &api.Service{}),
		r.builtinTable(networkingv1.Resource("ipaddresses"), &networking.IPAddress{}),
		r.apiServiceTable(),
	} {
		stored, err := of.list("")
		if err != nil {
			return nil, err
		}
		objects = append(objects, stored...)
	}
	return objects, nil
}

// ResourcesIn returns the resources that have objects in a namespace, each in its preferred
// version.
func (r *Registry) ResourcesIn(namespace string) []*Resource {
	var resources []*Resource
	seen := map[string]bool{}
	for _, resource := range r.Resources() {
		if !resource.Discovery.Namespaced || resource.Subresource != "" {
			continue
		}
		prefix := "/" + groupPrefix(resource.GVR.GroupResource())
		if !resource.Custom {
			prefix = "/" + storagePrefix(resource.GVR.GroupResource())
		}
		if !seen[prefix] && r.options.Store.Has(prefix, prefix+"/"+namespace+"/") {
			seen[prefix] = true
			resources = append(resources, resource)
		}
	}
	return resources
}

// ConvertedResources returns the namespaced custom resources that have a conversion webhook and
// objects, each in its preferred version.
func (r *Registry) ConvertedResources() []*Resource {
	var resources []*Resource
	seen := map[string]bool{}
	for _, resource := range r.Resources() {
		prefix := "/" + groupPrefix(resource.GVR.GroupResource())
		if !resource.Custom || !resource.Discovery.Namespaced || resource.Subresource != "" || seen[prefix] ||
			!r.options.Store.Has(prefix, prefix+"/") {
			continue
		}
		seen[prefix] = true
		d, err := r.CRD(resource.GVR.GroupResource().String())
		if err == nil && d.Spec.Conversion != nil && d.Spec.Conversion.Strategy == apiextensions.WebhookConverter {
			resources = append(resources, resource)
		}
	}
	return resources
}

// RecordControllerWrite records that a built-in controller made a write. If the object is a
// ValidatingAdmissionPolicy or a ClusterRole, a client can still update it with the resourceVersion
// from before that write: see acceptOlderVersion.
func (r *Registry) RecordControllerWrite(change store.Change) {
	switch change.Object.(type) {
	case *admissionregistration.ValidatingAdmissionPolicy, *rbac.ClusterRole:
	default:
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	uid, before := accessor(change.Object).GetUID(), strconv.FormatUint(change.Replaced, 10)
	versions := r.followed[uid]
	if len(versions) == 0 || versions[len(versions)-1] != before { // a client has written the object since
		versions = []string{before}
	}
	const maxVersions = 1000
	r.followed[uid] = append(versions[max(0, len(versions)-maxVersions):], strconv.FormatUint(change.Revision, 10))
}

// acceptOlderVersion prevents a conflict when a client updates an object that only built-in
// controllers have changed since the client read it.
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

// These storages accept an update with an outdated resourceVersion if only built-in controllers
// have changed the object since. See acceptOlderVersion.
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
