package registry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	"k8s.io/apiextensions-apiserver/pkg/apihelpers"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensionsserver "k8s.io/apiextensions-apiserver/pkg/apiserver"
	informers "k8s.io/apiextensions-apiserver/pkg/client/informers/externalversions/apiextensions/v1"
	listers "k8s.io/apiextensions-apiserver/pkg/client/listers/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/controller/finalizer"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apiserver/pkg/endpoints/discovery"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/apiserver/pkg/storage/storagebackend/factory"
	"k8s.io/client-go/tools/cache"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/record"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/typecheck"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/crdrules"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/openapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/recent"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

const (
	// requestTimeout limits how long a request may continue with an old version of its CRD.
	requestTimeout = time.Minute
	// minWatchTimeout is the minimum duration of a watch without a timeout. The handler adds a
	// random time.
	minWatchTimeout = 30 * time.Minute
)

// customKinds holds the kind of each CustomResourceDefinition whose names are accepted, by the name
// of the CRD.
type customKinds struct {
	mu    sync.RWMutex
	kinds map[string]*customKind
	// changes is the number of changes of kinds. served caches the result of Registry.Resources
	// until the next change.
	changes int
	served  []*Resource
}

// customKind serves the custom resources of a CustomResourceDefinition. It is replaced when the
// spec or the accepted names of the CRD change.
type customKind struct {
	registry *Registry
	// served holds the current CRD.
	served atomic.Pointer[servedCRD]
	// documents returns the OpenAPI documents of the CRD. Each call returns the same pointer.
	documents func() *openapi.Custom
	types     *typecheck.Types
	converter func() managedfields.TypeConverter
	// handler returns the handler of apiextensions-apiserver, which is created for the first
	// request.
	handler func() (customHandler, error)
	// replaced is canceled when the CRD changes or is removed. This ends watches.
	replaced context.Context
	replace  context.CancelFunc
	// isResumed is true if the CRD was stored before the server started. Bind sets it.
	isResumed bool

	mu     sync.Mutex
	tables map[string]table // by version; set when the handler creates the storage

	validation *customRules
}

// customRules evaluates the validation rules of a CRD for decision records. It is separate from
// customKind so that old records do not keep a replaced customKind in memory.
type customRules struct {
	crd *servedCRD
	// rules maps each version of the CRD to a func() *crdrules.Rules, which compiles its validation
	// rules once.
	rules     sync.Map
	isCounted atomic.Bool
}

// servedCRD is a CRD and the resources that it serves.
type servedCRD struct {
	// The embedded CRD has no OpenAPI schemas; withSchemas returns the complete CRD. The schemas
	// are converted to v1 only on the first call, because a server often has many CRDs that no
	// client uses.
	*apiextensionsv1.CustomResourceDefinition
	withSchemas func() *apiextensionsv1.CustomResourceDefinition
	stored      *apiextensions.CustomResourceDefinition
	resources   []*Resource
}

func (r *Registry) newServedCRD(stored *apiextensions.CustomResourceDefinition) (*servedCRD, error) {
	crd := &apiextensionsv1.CustomResourceDefinition{}
	if err := convertV1(withoutSchemas(stored), crd); err != nil {
		return nil, err
	}
	var resources []*Resource
	if apihelpers.IsCRDConditionTrue(crd, apiextensionsv1.Established) {
		builtin := r.BuiltinVersions(crd.Spec.Group) // these take precedence over the CRD's versions
		resources = slices.DeleteFunc(customResources(crd), func(resource *Resource) bool {
			return slices.Contains(builtin, resource.GVR.Version)
		})
	}
	return &servedCRD{
		CustomResourceDefinition: crd, stored: stored, resources: resources,
		withSchemas: sync.OnceValue(func() *apiextensionsv1.CustomResourceDefinition {
			complete := &apiextensionsv1.CustomResourceDefinition{}
			if err := convertV1(stored, complete); err != nil {
				panic(err) // schemas from JSON can be converted, and the rest was converted above
			}
			return complete
		}),
	}, nil
}

// customHandler is the part of apiextensions-apiserver's handler for custom resources that this
// package uses. The handler's own type is not exported.
type customHandler interface {
	http.Handler
	GetCustomResourceListerCollectionDeleter(*apiextensionsv1.CustomResourceDefinition) (
		finalizer.ListerCollectionDeleter, error)
}

func (r *Registry) newCustomKind(crd *servedCRD) *customKind {
	k := &customKind{
		registry: r, tables: map[string]table{}, validation: &customRules{crd: crd},
		documents: sync.OnceValue(func() *openapi.Custom {
			return openapi.NewCustom(crd.CustomResourceDefinition, crd.withSchemas)
		}),
		converter: sync.OnceValue(func() managedfields.TypeConverter {
			return openapi.CustomTypeConverter(crd.withSchemas())
		}),
	}
	k.served.Store(crd)
	k.replaced, k.replace = context.WithCancel(context.Background())
	k.types = typecheck.NewTypes(func(kind schema.GroupVersionKind) (*spec.Schema, error) {
		return k.documents().Schema(kind.Version)
	})
	k.handler = sync.OnceValues(func() (customHandler, error) {
		return apiextensionsserver.NewCustomResourceDefinitionHandler(nil, nil, crdSource{k: k},
			http.NotFoundHandler(), k, r.hooks.Admission, nil, r.options.Services, r.options.Services.ForConversion, 1,
			r.hooks.Authorizer, requestTimeout, minWatchTimeout, map[string]*spec.Schema{}, maxRequestBody)
	})
	return k
}

// ServeHTTP implements http.Handler.
func (k *customKind) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	handler, err := k.handler()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	if info, ok := request.RequestInfoFrom(req.Context()); ok && info.Verb == "watch" {
		ctx, cancel := context.WithCancel(req.Context())
		defer cancel()
		defer context.AfterFunc(k.replaced, cancel)()
		req = req.WithContext(ctx)
	}
	record.SetValidation(req.Context(), k.validation)
	handler.ServeHTTP(w, req)
}

// CRD implements record.Validation.
func (v *customRules) CRD() string { return v.crd.Name }

// UncountedSize implements record.Validation.
func (v *customRules) UncountedSize() int {
	if v.isCounted.Swap(true) {
		return 0
	}
	return 2 * recent.SizeOf(v.crd.stored) // the CRD is in memory in two versions
}

// Evaluate implements record.Validation.
func (v *customRules) Evaluate(ctx context.Context, version string, object, old map[string]any) []decision.Evaluation {
	compile := sync.OnceValue(func() *crdrules.Rules {
		rules, err := crdrules.New(v.crd.withSchemas(), version)
		if err != nil {
			return &crdrules.Rules{} // the CRD was stored without validation
		}
		return rules
	})
	rules, _ := v.rules.LoadOrStore(version, compile)
	return rules.(func() *crdrules.Rules)().Evaluate(ctx, object, old)
}

// deleter returns an object that lists and deletes the custom resources.
func (k *customKind) deleter() (finalizer.ListerCollectionDeleter, error) {
	handler, err := k.handler()
	if err != nil {
		return nil, err
	}
	return handler.GetCustomResourceListerCollectionDeleter(k.served.Load().CustomResourceDefinition)
}

// table returns the stored objects in the given version.
func (k *customKind) table(version string) (table, error) {
	if _, err := k.deleter(); err != nil { // creates the storage of all versions
		return table{}, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	found, ok := k.tables[version]
	if !ok {
		return table{}, fmt.Errorf("%s has no version %s", k.served.Load().Name, version)
	}
	return found, nil
}

var _ generic.RESTOptionsGetter = (*customKind)(nil)

// GetRESTOptions implements generic.RESTOptionsGetter. The handler adds conversion, pruning and
// defaulting to the codec.
func (k *customKind) GetRESTOptions(resource schema.GroupResource, _ runtime.Object) (generic.RESTOptions, error) {
	return generic.RESTOptions{
		StorageConfig: (&storagebackend.Config{Codec: unstructured.UnstructuredJSONScheme}).ForResource(
			resource),
		Decorator:               k.decorate,
		EnableGarbageCollection: true,
		DeleteCollectionWorkers: 1,
		ResourcePrefix:          groupPrefix(resource),
	}, nil
}

// decorate is a generic.StorageDecorator. Each version has its own storage for the same objects.
func (k *customKind) decorate(config *storagebackend.ConfigForResource, prefix string,
	_ func(runtime.Object) (string, error),
	newObject, newList func() runtime.Object, _ storage.AttrFunc, _ storage.IndexerFuncs, _ *cache.Indexers,
) (storage.Interface, factory.DestroyFunc, error) {
	conversion := k.served.Load().Spec.Conversion
	hasWebhook := conversion != nil && conversion.Strategy == apiextensionsv1.WebhookConverter
	// When a CRD changes, a kube-apiserver starts a new watch cache without history. Imitate that,
	// so that clients must list again and see the objects with the new defaults and pruning.
	var since uint64
	if !k.isResumed {
		since = k.registry.options.Store.Revision()
	}
	stored := k.registry.options.Store.Resource(store.Config{
		Prefix: prefix, GroupResource: config.GroupResource, Codec: config.Codec, New: newObject, NewList: newList,
		DecodeEachGet: hasWebhook, WatchSince: since,
	})
	k.mu.Lock()
	defer k.mu.Unlock()
	k.tables[newObject().GetObjectKind().GroupVersionKind().Version] = table{stored, prefix}
	if hasWebhook {
		withCache := &converted{cached: cached{stored}, prefix: prefix, newList: newList}
		withCache.isReady.Store(!k.registry.options.Store.Has(prefix, prefix))
		return withCache, func() {}, nil
	}
	return cached{stored}, func() {}, nil
}

// crdSource is an informer that gives the handler its CRD. It sends no events,
// because a new CRD gets a new handler.
type crdSource struct {
	cache.SharedIndexInformer
	listers.CustomResourceDefinitionLister
	k *customKind
}

var _ informers.CustomResourceDefinitionInformer = crdSource{}

func (s crdSource) Informer() cache.SharedIndexInformer { return s }

func (s crdSource) Lister() listers.CustomResourceDefinitionLister { return s }

func (crdSource) AddEventHandler(cache.ResourceEventHandler) (cache.ResourceEventHandlerRegistration, error) {
	return nil, nil
}

// Get returns the CRD. It removes the time of the condition Established, because the handler
// delays creates for some seconds after that time to wait for other API servers.
func (s crdSource) Get(name string) (*apiextensionsv1.CustomResourceDefinition, error) {
	current := s.k.served.Load().withSchemas()
	if name != current.Name {
		return nil, apierrors.NewNotFound(apiextensionsv1.Resource("customresourcedefinitions"), name)
	}
	crd := *current
	crd.Status.Conditions = slices.Clone(crd.Status.Conditions)
	if established := apihelpers.FindCRDCondition(&crd, apiextensionsv1.Established); established != nil {
		established.LastTransitionTime = metav1.Time{}
	}
	return &crd, nil
}

func (s crdSource) List(labels.Selector) ([]*apiextensionsv1.CustomResourceDefinition, error) {
	return []*apiextensionsv1.CustomResourceDefinition{s.k.served.Load().withSchemas()}, nil
}

// customResources returns the resources that a CRD serves, as in the discovery of
// apiextensions-apiserver.
func customResources(crd *apiextensionsv1.CustomResourceDefinition) []*Resource {
	var (
		resources []*Resource
		names     = crd.Status.AcceptedNames
		verbs     = metav1.Verbs{"delete", "deletecollection", "get", "list", "patch", "create", "update", "watch"}
		partVerbs = metav1.Verbs{"get", "patch", "update"}
		hash      string
	)
	if apihelpers.IsCRDConditionTrue(crd, apiextensionsv1.Terminating) {
		verbs = metav1.Verbs{"delete", "deletecollection", "get", "list", "watch"}
	}
	for _, version := range crd.Spec.Versions {
		if version.Storage {
			hash = discovery.StorageVersionHash(crd.Spec.Group, version.Name, crd.Spec.Names.Kind)
		}
	}
	for _, version := range crd.Spec.Versions {
		if !version.Served {
			continue
		}
		gv := schema.GroupVersion{Group: crd.Spec.Group, Version: version.Name}
		add := func(subresource string, kind schema.GroupVersionKind, api metav1.APIResource) {
			api.Name, api.Kind = strings.TrimSuffix(names.Plural+"/"+subresource, "/"), kind.Kind
			api.Namespaced = crd.Spec.Scope == apiextensionsv1.NamespaceScoped
			resources = append(resources, &Resource{GVR: gv.WithResource(names.Plural), Subresource: subresource,
				GVK: kind, Discovery: api, Custom: true})
		}
		add("", gv.WithKind(names.Kind), metav1.APIResource{
			SingularName: names.Singular, ShortNames: names.ShortNames, Categories: names.Categories, Verbs: verbs,
			StorageVersionHash: hash,
		})
		if version.Subresources != nil && version.Subresources.Status != nil {
			add("status", gv.WithKind(names.Kind), metav1.APIResource{Verbs: partVerbs})
		}
		if version.Subresources != nil && version.Subresources.Scale != nil {
			scale := autoscalingv1.SchemeGroupVersion.WithKind("Scale")
			add("scale", scale, metav1.APIResource{Group: scale.Group, Version: scale.Version, Verbs: partVerbs})
		}
	}
	return resources
}

// set starts, updates or stops serving the custom resources of the named CRD. crd is nil if the CRD
// was deleted or its names are not accepted.
func (c *customKinds) set(r *Registry, name string, crd *servedCRD) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changes, c.served = c.changes+1, nil
	old := c.kinds[name]
	if old != nil && crd != nil {
		before := old.served.Load()
		if before.UID == crd.UID && equality.Semantic.DeepEqual(before.stored.Spec, crd.stored.Spec) &&
			equality.Semantic.DeepEqual(before.Status.AcceptedNames, crd.Status.AcceptedNames) {
			old.served.Store(crd)
			return
		}
	}
	if old != nil {
		old.replace()
		delete(c.kinds, name)
		prefix := "/" + groupPrefix(schema.ParseGroupResource(name))
		if crd == nil && r.findTable(prefix).Resource == nil { // a built-in resource can have the same name
			r.options.Store.RemoveIfEmpty(prefix)
		}
		r.options.Store.ClearDecoded(prefix)
	}
	if crd != nil {
		if c.kinds == nil {
			c.kinds = map[string]*customKind{}
		}
		c.kinds[name] = r.newCustomKind(crd)
	}
}

// of returns the kind that serves a resource, or nil.
func (c *customKinds) of(resource schema.GroupResource) *customKind {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.kinds[resource.String()] // a CRD has the name of its resource
}

func (c *customKinds) lookup(at address) (*Resource, bool) {
	kind := c.of(at.resource.GroupResource())
	if kind == nil {
		return nil, false
	}
	for _, resource := range kind.served.Load().resources {
		if resource.GVR == at.resource && resource.Subresource == at.subresource {
			return resource, true
		}
	}
	return nil, false
}

func (c *customKinds) forKind(gvk schema.GroupVersionKind) (*Resource, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, kind := range c.kinds {
		if crd := kind.served.Load(); crd.Spec.Group == gvk.Group &&
			crd.Status.AcceptedNames.Kind == gvk.Kind {
			return forKind(crd.resources, gvk)
		}
	}
	return nil, false
}

// all returns the kinds, sorted by the name of their CRD.
func (c *customKinds) all() []*customKind {
	c.mu.RLock()
	defer c.mu.RUnlock()
	kinds := make([]*customKind, 0, len(c.kinds))
	for _, kind := range c.kinds {
		kinds = append(kinds, kind)
	}
	slices.SortFunc(kinds, func(a, b *customKind) int {
		return strings.Compare(a.served.Load().Name, b.served.Load().Name)
	})
	return kinds
}

var errNotDefined = errors.New("the CustomResourceDefinition is gone")

func (c *customKinds) table(resource *Resource) (table, error) {
	kind := c.of(resource.GVR.GroupResource())
	if kind == nil {
		return table{}, errNotDefined
	}
	return kind.table(resource.GVR.Version)
}

func (c *customKinds) typeConverter(resource *Resource) managedfields.TypeConverter {
	kind := c.of(resource.GVR.GroupResource())
	if kind == nil {
		return nil
	}
	return kind.converter()
}

// Custom returns the handler of a custom resource and its subresources, or nil if the resource is
// not served. The handler returns 404 for unknown versions.
func (r *Registry) Custom(resource schema.GroupResource) http.Handler {
	if kind := r.custom.of(resource); kind != nil {
		return kind
	}
	return nil
}

// CustomDocuments returns the OpenAPI documents of the custom resources, sorted by the name of
// their CRD. The pointers stay the same until a CRD changes.
func (r *Registry) CustomDocuments() []*openapi.Custom {
	var documents []*openapi.Custom
	for _, kind := range r.custom.all() {
		if len(kind.served.Load().resources) > 0 {
			documents = append(documents, kind.documents())
		}
	}
	return documents
}
