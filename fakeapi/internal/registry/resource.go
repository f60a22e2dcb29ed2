package registry

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	extensionsv1beta1 "k8s.io/api/extensions/v1beta1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apiserver/pkg/endpoints"
	"k8s.io/apiserver/pkg/endpoints/deprecation"
	"k8s.io/apiserver/pkg/endpoints/discovery"
	"k8s.io/apiserver/pkg/endpoints/handlers"
	"k8s.io/apiserver/pkg/features"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/compatibility"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	basecompatibility "k8s.io/component-base/compatibility"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/fieldschema"
)

// maxRequestBody is the maximum size of a request in bytes, the default of a kube-apiserver.
const maxRequestBody = 3 * 1024 * 1024

// releases returns the Kubernetes release of the modules in go.mod, and the one that servers in this
// process emulate.
func releases() (binary, emulated *version.Version) {
	effective := compatibility.DefaultComponentGlobalsRegistry.EffectiveVersionFor(
		basecompatibility.DefaultKubeComponent)
	return effective.BinaryVersion(), effective.EmulationVersion()
}

// newResource returns the resource of a storage. The installer in k8s.io/apiserver/pkg/endpoints
// does the same when it adds routes. siblings are the storages of the same version by path.
func (r *Registry) newResource(codecs codecs, gv schema.GroupVersion, path string, siblings map[string]rest.Storage) (
	*Resource, error) {
	storage := siblings[path]
	name, subresource, _ := strings.Cut(path, "/")
	kind, err := endpoints.GetResourceKind(gv, storage, codecs.scheme)
	if err != nil {
		return nil, err
	}
	scoper, ok := siblings[name].(rest.Scoper)
	if !ok {
		return nil, fmt.Errorf("%T does not say whether it is namespaced", siblings[name])
	}
	resource := &Resource{
		GVR: gv.WithResource(name), Subresource: subresource, GVK: kind, storage: storage,
		Decorator: decoratorOf(storage),
		Discovery: metav1.APIResource{Name: path, Namespaced: scoper.NamespaceScoped(), Kind: kind.Kind,
			Verbs: verbs(storage)},
	}
	if err := describe(&resource.Discovery, storage, gv, codecs.scheme); err != nil {
		return nil, err
	}
	if versioned, err := codecs.scheme.New(kind); err == nil {
		versioned.GetObjectKind().SetGroupVersionKind(kind)
		if binary, _ := releases(); deprecation.IsDeprecated(versioned, int(binary.Major()), int(binary.Minor())) {
			resource.Warnings = []string{deprecation.WarningMessage(versioned)}
			resource.RemovedRelease = deprecation.RemovedRelease(versioned)
		}
	}
	resource.scope = sync.OnceValue(func() *handlers.RequestScope {
		scope, err := r.newScope(codecs, resource)
		if err != nil {
			panic(fmt.Sprintf("scope of %s/%s: %v", gv, path, err)) // does not depend on user input
		}
		return scope
	})
	return resource, nil
}

// decoratorOf returns the Decorator of a storage that embeds Kubernetes' generic store, or nil. No
// method returns it.
func decoratorOf(storage rest.Storage) func(runtime.Object) {
	value := reflect.Indirect(reflect.ValueOf(storage))
	if field := value.FieldByName("Decorator"); field.IsValid() {
		return field.Interface().(func(runtime.Object))
	}
	return nil
}

// describe sets the discovery fields that the storage knows.
func describe(resource *metav1.APIResource, storage rest.Storage, gv schema.GroupVersion,
	scheme *runtime.Scheme) error {
	if names, ok := storage.(rest.ShortNamesProvider); ok {
		resource.ShortNames = names.ShortNames()
	}
	if categories, ok := storage.(rest.CategoriesProvider); ok &&
		gv.Group != extensionsv1beta1.GroupName { // that group had no categories
		resource.Categories = categories.Categories()
	}
	if singular, ok := storage.(rest.SingularNameProvider); ok && !strings.Contains(resource.Name, "/") {
		resource.SingularName = singular.GetSingularName()
	}
	if kinds, ok := storage.(rest.GroupVersionKindProvider); ok {
		kind := kinds.GroupVersionKind(gv)
		resource.Group, resource.Version, resource.Kind = kind.Group, kind.Version, kind.Kind
	}
	versions, ok := storage.(rest.StorageVersionProvider)
	if ok && versions.StorageVersion() != nil && utilfeature.DefaultFeatureGate.Enabled(features.StorageVersionHash) {
		kinds, _, err := scheme.ObjectKinds(storage.New())
		if err != nil {
			return err
		}
		if stored, ok := versions.StorageVersion().KindForGroupVersionKinds(kinds); ok {
			resource.StorageVersionHash = discovery.StorageVersionHash(stored.Group, stored.Version, stored.Kind)
		}
	}
	return nil
}

// verbs returns the sorted verbs of a storage, as in discovery.
func verbs(storage rest.Storage) metav1.Verbs {
	list := metav1.Verbs{}
	add := func(verb string, can bool) {
		if can {
			list = append(list, verb)
		}
	}
	_, creates := storage.(rest.Creater)
	_, createsNamed := storage.(rest.NamedCreater)
	add("create", creates || createsNamed)
	_, can := storage.(rest.GracefulDeleter)
	add("delete", can)
	_, can = storage.(rest.CollectionDeleter)
	add("deletecollection", can)
	_, gets := storage.(rest.Getter)
	_, getsWithOptions := storage.(rest.GetterWithOptions)
	add("get", gets || getsWithOptions)
	_, can = storage.(rest.Lister)
	add("list", can)
	_, can = storage.(rest.Patcher)
	add("patch", can)
	_, can = storage.(rest.Updater)
	add("update", can)
	_, can = storage.(rest.Watcher)
	add("watch", can)
	if connecter, ok := storage.(rest.Connecter); ok {
		for _, method := range connecter.ConnectMethods() {
			add(connectVerbs[method], connectVerbs[method] != "")
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// connectVerbs are the verbs that discovery shows for the HTTP methods of a connect request.
var connectVerbs = map[string]string{"GET": "get", "POST": "create", "PUT": "update", "PATCH": "patch",
	"DELETE": "delete"}

// newScope returns the parameters of the handlers for a built-in resource.
func (r *Registry) newScope(codecs codecs, resource *Resource) (*handlers.RequestScope, error) {
	scheme := codecs.scheme
	hub := schema.GroupVersion{Group: resource.GVK.Group, Version: runtime.APIVersionInternal}
	var resets map[fieldpath.APIVersion]fieldpath.Filter
	if strategy, ok := resource.storage.(rest.ResetFieldsStrategy); ok {
		resets = fieldpath.NewExcludeFilterSetMap(strategy.GetResetFields())
	} else if strategy, ok := resource.storage.(rest.ResetFieldsFilterStrategy); ok {
		resets = strategy.GetResetFieldsFilter()
	}
	fields, err := managedfields.NewDefaultFieldManager(fieldschema.Converter{Scheme: scheme},
		runtime.UnsafeObjectConvertor(scheme),
		scheme, scheme, resource.GVK, hub, resource.Subresource, resets)
	if err != nil {
		return nil, err
	}
	scope := &handlers.RequestScope{
		Namer: handlers.ContextBasedNaming{Namer: runtime.Namer(meta.NewAccessor()),
			ClusterScoped: !resource.Discovery.Namespaced},
		Serializer: codecs.serializer, ParameterCodec: codecs.parameters,
		Creater: scheme, Convertor: scheme, Defaulter: scheme, Typer: scheme,
		UnsafeConvertor: runtime.UnsafeObjectConvertor(scheme),
		Authorizer:      r.hooks.Authorizer, EquivalentResourceMapper: equivalents{r}, FieldManager: fields,
		Resource: resource.GVR, Kind: resource.GVK, Subresource: resource.Subresource,
		MetaGroupVersion: metav1.SchemeGroupVersion, HubGroupVersion: hub, MaxRequestBodyBytes: maxRequestBody,
	}
	scope.TableConvertor, _ = resource.storage.(rest.TableConvertor)
	scope.AcceptsGroupVersionDelegate, _ = resource.storage.(rest.GroupVersionAcceptor)
	return scope, nil
}

// equivalents is an EquivalentResourceMapper that builds all API groups before each lookup. Groups
// are built on first use, and register their resources only then.
type equivalents struct{ registry *Registry }

var _ runtime.EquivalentResourceMapper = equivalents{}

// EquivalentResourcesFor implements runtime.EquivalentResourceMapper.
func (e equivalents) EquivalentResourcesFor(resource schema.GroupVersionResource,
	subresource string) []schema.GroupVersionResource {
	e.registry.Resources()
	return e.registry.equivalents.EquivalentResourcesFor(resource, subresource)
}

// KindFor implements runtime.EquivalentResourceMapper.
func (e equivalents) KindFor(resource schema.GroupVersionResource, subresource string) schema.GroupVersionKind {
	e.registry.Resources()
	return e.registry.equivalents.KindFor(resource, subresource)
}
