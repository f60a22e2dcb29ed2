package registry

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensionsv1beta1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1beta1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/registry/generic"
	serveroptions "k8s.io/apiserver/pkg/server/options"
	serverstorage "k8s.io/apiserver/pkg/server/storage"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/storagebackend"
	"k8s.io/apiserver/pkg/storage/storagebackend/factory"
	"k8s.io/client-go/tools/cache"
	apiregistrationv1 "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
	"k8s.io/kubernetes/pkg/kubeapiserver"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// restOptions connects storages with the store of the registry. It implements
// generic.RESTOptionsGetter.
type restOptions struct {
	registry *Registry
	// prefix returns the key prefix of a resource. config returns how its objects are encoded.
	prefix func(schema.GroupResource) string
	config func(resource schema.GroupResource, example runtime.Object) (*storagebackend.ConfigForResource, error)
}

// GetRESTOptions implements generic.RESTOptionsGetter.
func (o restOptions) GetRESTOptions(resource schema.GroupResource, example runtime.Object) (generic.RESTOptions,
	error) {
	config, err := o.config(resource, example)
	if err != nil {
		return generic.RESTOptions{}, err
	}
	return generic.RESTOptions{
		StorageConfig:           config,
		Decorator:               o.decorate,
		EnableGarbageCollection: true,
		DeleteCollectionWorkers: 1,
		ResourcePrefix:          o.prefix(resource),
	}, nil
}

// decorate is a generic.StorageDecorator. It returns the storage of a resource in the store.
func (o restOptions) decorate(config *storagebackend.ConfigForResource, prefix string,
	_ func(runtime.Object) (string, error),
	newObject, _ func() runtime.Object, _ storage.AttrFunc, _ storage.IndexerFuncs, _ *cache.Indexers,
) (storage.Interface, factory.DestroyFunc, error) {
	return cached{o.registry.addTable(store.Config{
		Prefix: prefix, GroupResource: config.GroupResource, Codec: config.Codec, New: newObject,
	})}, func() {}, nil
}

// cached wraps the storage of a resource. Where the watch cache of a kube-apiserver behaves
// differently from etcd, it imitates the watch cache.
type cached struct{ *store.Resource }

// Get implements storage.Interface. It returns an internal error for an invalid resource version.
func (c cached) Get(ctx context.Context, key string, options storage.GetOptions, into runtime.Object) error {
	if _, err := c.Versioner().ParseResourceVersion(options.ResourceVersion); err != nil {
		return err
	}
	return c.Resource.Get(ctx, key, options, into)
}

// GetList implements storage.Interface. It ignores the limit for resource version 0.
func (c cached) GetList(ctx context.Context, key string, options storage.ListOptions, list runtime.Object) error {
	if options.ResourceVersion == "0" && options.ResourceVersionMatch != metav1.ResourceVersionMatchExact {
		options.Predicate.Limit = 0
	}
	return c.Resource.GetList(ctx, key, options, list)
}

// converted is the storage of objects that need a conversion webhook. The watch cache of a
// kube-apiserver first converts all objects of the resource, and answers no request until that
// works.
type converted struct {
	cached
	prefix  string
	newList func() runtime.Object
	// isReady is true once all objects could be read.
	isReady atomic.Bool
}

// GetList implements storage.Interface. It fails if the imitated watch cache is not ready, except
// for the lists that a kube-apiserver then reads from etcd: those with a limit and no selector,
// with a continue token, or at an exact resource version.
func (c *converted) GetList(ctx context.Context, key string, options storage.ListOptions, list runtime.Object) error {
	p := options.Predicate
	hasSelector := (p.Label != nil && !p.Label.Empty()) || (p.Field != nil && !p.Field.Empty())
	isPage := (p.Limit > 0 && !hasSelector) || p.Continue != ""
	if !isPage && options.ResourceVersionMatch != metav1.ResourceVersionMatchExact {
		if err := c.checkReadable(ctx); err != nil {
			return err
		}
	}
	return c.cached.GetList(ctx, key, options, list)
}

// Watch implements storage.Interface.
func (c *converted) Watch(ctx context.Context, key string, options storage.ListOptions) (watch.Interface, error) {
	if err := c.checkReadable(ctx); err != nil {
		return nil, err
	}
	return c.cached.Watch(ctx, key, options)
}

// checkReadable returns a 429 error until all stored objects have been converted once, like a watch
// cache that cannot initialize.
func (c *converted) checkReadable(ctx context.Context) error {
	if c.isReady.Load() {
		return nil
	}
	all := storage.ListOptions{Recursive: true, Predicate: storage.Everything}
	if err := c.Resource.GetList(store.WithReading(ctx, nil), c.prefix, all, c.newList()); err != nil {
		const notReady = "storage is (re)initializing: failed to list <unspecified>: "
		return apierrors.NewTooManyRequests(notReady+err.Error(), 1)
	}
	c.isReady.Store(true)
	return nil
}

// table reads and writes the stored objects of a resource.
type table struct {
	*store.Resource
	prefix string
}

// key returns the key of an object. The namespace is empty for cluster-scoped objects.
func (t table) key(namespace, name string) string {
	if namespace != "" {
		name = namespace + "/" + name
	}
	return t.prefix + "/" + name
}

// list returns the objects of a namespace, or all if it is empty, sorted by namespace and name. The
// pointer to an object stays the same until the object changes. Callers must not change the
// objects.
func (t table) list(namespace string) ([]runtime.Object, error) {
	below := t.prefix + "/"
	if namespace != "" {
		below += namespace + "/"
	}
	objects, _, err := t.Stored(below)
	return objects, err
}

// addTable returns the table for a key prefix. All versions of a built-in resource share one.
func (r *Registry) addTable(config store.Config) *store.Resource {
	r.mu.Lock()
	defer r.mu.Unlock()
	known, ok := r.tables[config.Prefix]
	if !ok {
		known = table{r.options.Store.Resource(config), config.Prefix}
		r.tables[config.Prefix] = known
	}
	return known.Resource
}

// storageFactory returns the key prefixes and the stored versions of the built-in resources.
var storageFactory = sync.OnceValue(func() *serverstorage.DefaultStorageFactory {
	config := kubeapiserver.NewStorageFactoryConfig()
	enabled, err := enabledVersions(Options{})
	if err != nil {
		panic(err) // fails only for invalid options
	}
	config.APIResourceConfig = enabled
	options := serveroptions.NewEtcdOptions(storagebackend.NewDefaultConfig("/registry", nil))
	// Store protobuf, as a kube-apiserver does. This is visible to clients: an empty list becomes
	// null in responses.
	options.DefaultStorageMediaType = runtime.ContentTypeProtobuf
	built, err := config.Complete(options).New()
	if err != nil {
		panic(err) // fails only for an invalid list of etcd servers
	}
	return built
})

func storagePrefix(resource schema.GroupResource) string {
	return storageFactory().ResourcePrefix(resource)
}

// groupPrefix returns the key prefix of a resource outside of legacyscheme.
func groupPrefix(resource schema.GroupResource) string {
	return resource.Group + "/" + resource.Resource
}

// encodedBy returns a config function that uses one codec for all resources.
func encodedBy(codec runtime.Codec, version runtime.GroupVersioner) func(schema.GroupResource,
	runtime.Object) (*storagebackend.ConfigForResource, error) {
	return func(resource schema.GroupResource, _ runtime.Object) (*storagebackend.ConfigForResource, error) {
		return (&storagebackend.Config{Codec: codec, EncodeVersioner: version}).ForResource(resource), nil
	}
}

// optionsFor returns the storage options of a group.
func (r *Registry) optionsFor(group string) restOptions {
	switch group {
	case apiextensionsv1.GroupName:
		// Store JSON, as a kube-apiserver does. Protobuf is faster, but turns empty lists into null.
		version := apiextensionsv1beta1.SchemeGroupVersion // the version that a kube-apiserver stores
		return restOptions{r, groupPrefix, encodedBy(
			extensionCodecs().serializer.LegacyCodec(version, apiextensionsv1.SchemeGroupVersion), version)}
	case apiregistrationv1.GroupName:
		version := apiregistrationv1.SchemeGroupVersion
		return restOptions{r, groupPrefix, encodedBy(registrationCodecs().serializer.LegacyCodec(version), version)}
	}
	return restOptions{r, storagePrefix, storageFactory().NewConfig}
}

// builtinTable returns the table of a built-in resource without building its group. example has the
// Go type of the objects.
func (r *Registry) builtinTable(resource schema.GroupResource, example runtime.Object) table {
	options := r.optionsFor(resource.Group)
	prefix := "/" + options.prefix(resource)
	if found := r.findTable(prefix); found.Resource != nil {
		return found
	}
	config, err := options.config(resource, example)
	if err != nil {
		panic(fmt.Sprintf("storage of %s: %v", resource, err)) // does not depend on user input
	}
	r.addTable(store.Config{Prefix: prefix, GroupResource: resource, Codec: config.Codec, New: example.DeepCopyObject})
	return r.findTable(prefix)
}

// findTable returns the table for a key prefix. Its Resource is nil if there is none.
func (r *Registry) findTable(prefix string) table {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.tables[prefix]
}
