package registry

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	storageerrors "k8s.io/apiserver/pkg/storage/errors"
	"k8s.io/kubernetes/pkg/apis/admissionregistration"
	"k8s.io/kubernetes/pkg/apis/flowcontrol"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/fieldschema"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/openapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// Sources looks up stored objects for admission. It reads the store each time, so a write has an
// effect on the next request. It implements lookup.Namespaces, lookup.Configurations and
// lookup.Objects.
type Sources struct{ registry *Registry }

// Sources returns the lookups for admission.
func (r *Registry) Sources() *Sources { return &Sources{r} }

// lists caches v1 objects that many requests need.
type lists struct {
	mutatingWebhooks list[admissionregistrationv1.MutatingWebhookConfiguration,
		*admissionregistrationv1.MutatingWebhookConfiguration]
	validatingWebhooks list[admissionregistrationv1.ValidatingWebhookConfiguration,
		*admissionregistrationv1.ValidatingWebhookConfiguration]
	validatingPolicies list[admissionregistrationv1.ValidatingAdmissionPolicy,
		*admissionregistrationv1.ValidatingAdmissionPolicy]
	validatingPolicyBindings list[admissionregistrationv1.ValidatingAdmissionPolicyBinding,
		*admissionregistrationv1.ValidatingAdmissionPolicyBinding]
	mutatingPolicies list[admissionregistrationv1.MutatingAdmissionPolicy,
		*admissionregistrationv1.MutatingAdmissionPolicy]
	mutatingPolicyBindings list[admissionregistrationv1.MutatingAdmissionPolicyBinding,
		*admissionregistrationv1.MutatingAdmissionPolicyBinding]
	clusterRoleBindings list[rbacv1.ClusterRoleBinding, *rbacv1.ClusterRoleBinding]
	flowSchemas         list[flowcontrolv1.FlowSchema, *flowcontrolv1.FlowSchema]
	priorityLevels      list[flowcontrolv1.PriorityLevelConfiguration, *flowcontrolv1.PriorityLevelConfiguration]
}

// list caches the stored objects of a resource in v1. The pointer to an object stays the same until
// the object changes, so callers can cache by pointer.
type list[T any, P interface {
	*T
	runtime.Object
}] struct {
	mu sync.Mutex
	// stored is nil until the first use. objects caches its content as of the revision latest.
	stored  *table
	latest  uint64
	objects []P
}

// of returns the objects, sorted by name. Callers must not change them or the slice.
func (l *list[T, P]) of(r *Registry, resource schema.GroupResource, example runtime.Object) ([]P, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stored == nil {
		internal := r.builtinTable(resource, example)
		l.stored = &table{internal.Converted(func(stored runtime.Object) (runtime.Object, error) {
			object := P(new(T))
			return object, convertV1(stored, object)
		}), internal.prefix}
	}
	latest := l.stored.LatestChange()
	if l.objects != nil && l.latest == latest {
		return l.objects, nil
	}
	stored, err := l.stored.list("")
	if err != nil {
		return nil, err
	}
	l.latest, l.objects = latest, make([]P, len(stored))
	for i, object := range stored {
		l.objects[i] = object.(P)
	}
	return l.objects, nil
}

// convertV1 converts a stored object of a built-in kind to v1.
func convertV1(stored, into runtime.Object) error {
	scheme := builtinCodecs().scheme
	if _, ok := into.(*apiextensionsv1.CustomResourceDefinition); ok {
		scheme = extensionCodecs().scheme
	}
	return scheme.Convert(stored, into, nil)
}

// configurations returns the objects of a list. It returns nil if an object cannot be converted,
// which validation prevents.
func configurations[T any, P interface {
	*T
	runtime.Object
}](r *Registry, l *list[T, P], resource string, example runtime.Object) []P {
	objects, err := l.of(r, admissionregistrationv1.Resource(resource), example)
	if err != nil {
		return nil
	}
	return objects
}

// MutatingWebhooks implements lookup.Configurations.
func (s *Sources) MutatingWebhooks() []*admissionregistrationv1.MutatingWebhookConfiguration {
	return configurations(s.registry, &s.registry.lists.mutatingWebhooks, "mutatingwebhookconfigurations",
		&admissionregistration.MutatingWebhookConfiguration{})
}

// ValidatingWebhooks implements lookup.Configurations.
func (s *Sources) ValidatingWebhooks() []*admissionregistrationv1.ValidatingWebhookConfiguration {
	return configurations(s.registry, &s.registry.lists.validatingWebhooks, "validatingwebhookconfigurations",
		&admissionregistration.ValidatingWebhookConfiguration{})
}

// ValidatingPolicies implements lookup.Configurations.
func (s *Sources) ValidatingPolicies() []*admissionregistrationv1.ValidatingAdmissionPolicy {
	return configurations(s.registry, &s.registry.lists.validatingPolicies, "validatingadmissionpolicies",
		&admissionregistration.ValidatingAdmissionPolicy{})
}

// ValidatingPolicyBindings implements lookup.Configurations.
func (s *Sources) ValidatingPolicyBindings() []*admissionregistrationv1.ValidatingAdmissionPolicyBinding {
	return configurations(s.registry, &s.registry.lists.validatingPolicyBindings, "validatingadmissionpolicybindings",
		&admissionregistration.ValidatingAdmissionPolicyBinding{})
}

// MutatingPolicies implements lookup.Configurations.
func (s *Sources) MutatingPolicies() []*admissionregistrationv1.MutatingAdmissionPolicy {
	return configurations(s.registry, &s.registry.lists.mutatingPolicies, "mutatingadmissionpolicies",
		&admissionregistration.MutatingAdmissionPolicy{})
}

// MutatingPolicyBindings implements lookup.Configurations.
func (s *Sources) MutatingPolicyBindings() []*admissionregistrationv1.MutatingAdmissionPolicyBinding {
	return configurations(s.registry, &s.registry.lists.mutatingPolicyBindings, "mutatingadmissionpolicybindings",
		&admissionregistration.MutatingAdmissionPolicyBinding{})
}

// FlowControl returns the FlowSchemas and the priority levels, sorted by name. They must not be
// changed.
func (s *Sources) FlowControl() ([]*flowcontrolv1.FlowSchema, []*flowcontrolv1.PriorityLevelConfiguration) {
	r := s.registry
	// The lists fail only for objects that were stored without validation.
	schemas, _ := r.lists.flowSchemas.of(r, flowcontrol.Resource("flowschemas"), &flowcontrol.FlowSchema{})
	levels, _ := r.lists.priorityLevels.of(r, flowcontrol.Resource("prioritylevelconfigurations"),
		&flowcontrol.PriorityLevelConfiguration{})
	return schemas, levels
}

// Namespace returns a stored namespace, or an apierrors.IsNotFound error.
func (s *Sources) Namespace(_ context.Context, name string) (*corev1.Namespace, error) {
	namespaces, err := s.registry.versionedNamespaces()
	if err != nil {
		return nil, err
	}
	stored, err := namespaces.Find(namespaces.key("", name))
	if err != nil {
		return nil, storageerrors.InterpretGetError(err, corev1.Resource("namespaces"), name)
	}
	return stored.(*corev1.Namespace), nil
}

// storedObject is like Sources.Object for a known Go type.
func storedObject[T runtime.Object](ctx context.Context, s *Sources, gv schema.GroupVersion, kind, namespace,
	name string) (found T, err error) {
	object, err := s.Object(ctx, gv.WithKind(kind), namespace, name)
	if err != nil {
		return found, err
	}
	return object.(T), nil
}

// Scope reports whether a kind is served and whether it is namespaced.
func (s *Sources) Scope(kind schema.GroupVersionKind) (namespaced, served bool) {
	resource, ok := s.registry.ForKind(kind)
	return ok && resource.Discovery.Namespaced, ok
}

var errNotStored = errors.New("objects of this kind are not stored")

// tableOf returns the stored objects of a served kind.
func (r *Registry) tableOf(kind schema.GroupVersionKind) (table, *Resource, error) {
	resource, ok := r.ForKind(kind)
	if !ok {
		return table{}, nil, fmt.Errorf("no resource for kind %s in %s", kind.Kind, kind.GroupVersion())
	}
	if resource.Custom {
		found, err := r.custom.table(resource)
		return found, resource, err
	}
	found := r.findTable("/" + r.optionsFor(resource.GVR.Group).prefix(resource.GVR.GroupResource()))
	if found.Resource == nil {
		return table{}, nil, errNotStored
	}
	return found, resource, nil
}

// Object returns an object in the version of the kind, or a NotFound error. The object must not be
// changed.
func (s *Sources) Object(_ context.Context, kind schema.GroupVersionKind, namespace, name string) (runtime.Object,
	error) {
	objects, resource, err := s.registry.versionedTableOf(kind)
	if err != nil {
		return nil, err
	}
	if !resource.Discovery.Namespaced {
		namespace = ""
	}
	stored, err := objects.Find(objects.key(namespace, name))
	if err != nil {
		return nil, storageerrors.InterpretGetError(err, resource.GVR.GroupResource(), name)
	}
	return stored, nil
}

// ListObjects returns the selected objects in the version of the kind, sorted by namespace and name.
// An empty namespace means all. The objects must not be changed.
func (s *Sources) ListObjects(_ context.Context, kind schema.GroupVersionKind, namespace string,
	selector labels.Selector) ([]runtime.Object, error) {
	objects, resource, err := s.registry.versionedTableOf(kind)
	if err != nil {
		return nil, err
	}
	if !resource.Discovery.Namespaced {
		namespace = ""
	}
	stored, err := objects.list(namespace)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(stored, func(object runtime.Object) bool {
		return !selector.Matches(labels.Set(accessor(object).GetLabels()))
	}), nil
}

// versionedTableOf returns the stored objects of a served kind in the version of that kind.
func (r *Registry) versionedTableOf(kind schema.GroupVersionKind) (table, *Resource, error) {
	objects, resource, err := r.tableOf(kind)
	if err == nil && !resource.Custom { // custom resources have a table for each version
		objects.Resource = resource.versioned(objects.Resource)
	}
	return objects, resource, err
}

// versioned returns the stored objects of a built-in resource in its version.
func (r *Resource) versioned(stored *store.Resource) *store.Resource {
	if r.converted.Load() == nil {
		r.converted.CompareAndSwap(nil, stored.Converted(r.convert))
	}
	return r.converted.Load()
}

// convert returns a stored object in the version of the resource. As in the informers of a
// kube-apiserver, it has no managedFields: policies do not see them in params.
func (r *Resource) convert(stored runtime.Object) (runtime.Object, error) {
	scope := r.Scope()
	object, err := scope.Creater.New(r.GVK)
	if err != nil {
		return nil, err
	}
	if err := scope.Convertor.Convert(stored, object, nil); err != nil {
		return nil, fmt.Errorf("%s in %s: %w", r.GVR.GroupResource(), r.GVK.GroupVersion(), err)
	}
	object.GetObjectKind().SetGroupVersionKind(r.GVK)
	accessor(object).SetManagedFields(nil)
	return object, nil
}

// TypeConverter returns the converter for the applyConfiguration of a mutating policy, or nil if
// there is no schema. As in a kube-apiserver, it knows only the kinds in the OpenAPI document of
// their own group version. So it returns an error for kinds that only subresources use.
func (s *Sources) TypeConverter(kind schema.GroupVersionKind) managedfields.TypeConverter {
	resource, served := s.registry.ForKind(kind)
	if served && resource.Custom {
		return s.registry.custom.typeConverter(resource)
	}
	// Prefer package fieldschema to the OpenAPI documents: it has the same schema for most kinds,
	// and loads faster.
	for _, codecs := range []codecs{builtinCodecs(), extensionCodecs(), registrationCodecs()} {
		if served && codecs.scheme.Recognizes(kind) && fieldschema.Has(codecs.scheme, kind) {
			return fieldschema.Converter{Scheme: codecs.scheme}
		}
	}
	converter, err := openapi.TypeConverter(kind.GroupVersion())
	if err != nil {
		return nil
	}
	return converter
}
