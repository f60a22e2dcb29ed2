package registry

import (
	"context"
	"reflect"
	"slices"
	"strings"

	appsv1beta2 "k8s.io/api/apps/v1beta2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/endpoints/request"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/kubernetes/pkg/apis/admissionregistration"
	"k8s.io/kubernetes/pkg/apis/admissionregistration/validation"
	mutatingwebhookstorage "k8s.io/kubernetes/pkg/registry/admissionregistration/mutatingwebhookconfiguration/storage"
	validatingwebhookstorage "k8s.io/kubernetes/pkg/registry/admissionregistration/validatingwebhookconfiguration/storage"
	appsrest "k8s.io/kubernetes/pkg/registry/apps/rest"
)

// Kubernetes still has the types, defaults and conversions of the versions in this file, but no
// longer serves them. Its storages can handle objects of any version. The functions here add the
// other differences of these versions.

// appsStorages returns the storages of the group apps, with the beta versions if they are enabled.
func (r *Registry) appsStorages() (storages, error) {
	built, err := r.provide(appsrest.StorageProvider{})
	if err == nil && r.options.LegacyWorkloads {
		built["v1beta2"] = legacyWorkloads(built["v1"], false, "controllerrevisions", "daemonsets", "deployments",
			"replicasets", "statefulsets")
		built["v1beta1"] = legacyWorkloads(built["v1"], true, "controllerrevisions", "deployments", "statefulsets")
	}
	return built, err
}

// extensionsStorages returns the storages of the workloads in extensions/v1beta1, if they are
// enabled.
func (r *Registry) extensionsStorages() (storages, error) {
	built, err := r.provide(appsrest.StorageProvider{})
	if err != nil {
		return nil, err
	}
	served := legacyWorkloads(built["v1"], true, "daemonsets", "deployments", "replicasets")
	for path, storage := range served {
		if scale, ok := storage.(scaleStorage); ok && strings.HasSuffix(path, "/scale") {
			served[path] = extensionsScale{scale}
		}
	}
	return storages{"v1beta1": served}, nil
}

// legacyWorkloads returns storages that behave as in a version before apps/v1: by default, a
// deletion orphans dependents, and in some versions the selector can change. The OpenAPI documents
// do not describe these versions.
func legacyWorkloads(current map[string]rest.Storage, selectorChanges bool,
	resources ...string) map[string]rest.Storage {
	served := map[string]rest.Storage{}
	for path, storage := range current {
		name, subresource, _ := strings.Cut(path, "/")
		if !slices.Contains(resources, name) {
			continue
		}
		if subresource == "" {
			storage = withStore(storage, func(store *genericregistry.Store) {
				store.DeleteStrategy = orphaning{store.DeleteStrategy}
				if selectorChanges && name != "controllerrevisions" && name != "statefulsets" {
					store.UpdateStrategy = selectorMayChange{store.UpdateStrategy}
				}
			})
		}
		served[path] = storage
	}
	return served
}

// withStore returns a copy of a storage in which change has modified the embedded generic store.
func withStore(storage rest.Storage, change func(*genericregistry.Store)) rest.Storage {
	copied := reflect.New(reflect.TypeOf(storage).Elem())
	copied.Elem().Set(reflect.ValueOf(storage).Elem())
	embedded := copied.Elem().FieldByName("Store")
	store := *embedded.Interface().(*genericregistry.Store)
	change(&store)
	embedded.Set(reflect.ValueOf(&store))
	return copied.Interface().(rest.Storage)
}

type orphaning struct{ rest.RESTDeleteStrategy }

// DefaultGarbageCollectionPolicy implements rest.GarbageCollectionDeleteStrategy.
func (orphaning) DefaultGarbageCollectionPolicy(context.Context) rest.GarbageCollectionPolicy {
	return rest.OrphanDependents
}

type selectorMayChange struct{ rest.RESTUpdateStrategy }

// ValidateUpdate implements rest.RESTUpdateStrategy.
func (s selectorMayChange) ValidateUpdate(ctx context.Context, object, old runtime.Object) field.ErrorList {
	old = old.DeepCopyObject()
	selector := func(o runtime.Object) reflect.Value {
		return reflect.ValueOf(o).Elem().FieldByName("Spec").FieldByName("Selector")
	}
	selector(old).Set(selector(object))
	return s.RESTUpdateStrategy.ValidateUpdate(ctx, object, old)
}

// scaleStorage has the methods of a scale subresource's storage.
type scaleStorage interface {
	rest.Patcher
	rest.GroupVersionKindProvider
	rest.TableConvertor
	Destroy()
}

// extensionsScale updates scales as apps/v1beta2 does. The original storage panics for an unknown
// version.
type extensionsScale struct{ scaleStorage }

// Update implements rest.Updater.
func (s extensionsScale) Update(ctx context.Context, name string, info rest.UpdatedObjectInfo,
	create rest.ValidateObjectFunc, update rest.ValidateObjectUpdateFunc, forceAllowCreate bool,
	options *metav1.UpdateOptions) (runtime.Object, bool, error) {
	if requested, ok := request.RequestInfoFrom(ctx); ok {
		known := *requested
		known.APIGroup, known.APIVersion = appsv1beta2.GroupName, appsv1beta2.SchemeGroupVersion.Version
		ctx = request.WithRequestInfo(ctx, &known)
	}
	return s.scaleStorage.Update(ctx, name, info, create, update, forceAllowCreate, options)
}

// addV1beta1Configurations adds the storages of webhook configurations in v1beta1.
func (r *Registry) addV1beta1Configurations(built storages) error {
	mutating, err := mutatingwebhookstorage.NewREST(r.optionsFor(""))
	if err != nil {
		return err
	}
	validating, err := validatingwebhookstorage.NewREST(r.optionsFor(""))
	if err != nil {
		return err
	}
	for _, store := range []*genericregistry.Store{mutating.Store, validating.Store} {
		strategy := v1beta1Configurations{store.CreateStrategy.(rest.RESTCreateUpdateStrategy)}
		store.CreateStrategy, store.UpdateStrategy = strategy, strategy
	}
	if built["v1beta1"] == nil {
		built["v1beta1"] = map[string]rest.Storage{}
	}
	built["v1beta1"]["mutatingwebhookconfigurations"] = mutating
	built["v1beta1"]["validatingwebhookconfigurations"] = validating
	return nil
}

// v1beta1Configurations validates webhook configurations without the restrictions that v1
// introduced, such as unique webhook names. It validates each object as an update of itself,
// because Kubernetes does not enforce these restrictions if the old object already violates them.
// It accepts matchConditions, which the Go types contain although no kube-apiserver that served
// v1beta1 supported them.
type v1beta1Configurations struct{ rest.RESTCreateUpdateStrategy }

// Validate implements rest.RESTCreateStrategy.
func (v1beta1Configurations) Validate(_ context.Context, object runtime.Object) field.ErrorList {
	old := object.DeepCopyObject()
	known := []string{"v1", "v1beta1"} // v1beta1 required a known version too
	switch old := old.(type) {
	case *admissionregistration.MutatingWebhookConfiguration:
		for i := range old.Webhooks {
			old.Webhooks[i].AdmissionReviewVersions = known
		}
		return validation.ValidateMutatingWebhookConfigurationUpdate(
			object.(*admissionregistration.MutatingWebhookConfiguration), old)
	case *admissionregistration.ValidatingWebhookConfiguration:
		for i := range old.Webhooks {
			old.Webhooks[i].AdmissionReviewVersions = known
		}
		return validation.ValidateValidatingWebhookConfigurationUpdate(
			object.(*admissionregistration.ValidatingWebhookConfiguration), old)
	}
	return nil
}

// ValidateUpdate implements rest.RESTUpdateStrategy.
func (s v1beta1Configurations) ValidateUpdate(ctx context.Context, object, _ runtime.Object) field.ErrorList {
	return s.Validate(ctx, object)
}
