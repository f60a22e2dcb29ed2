package registry

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/handlers"
	"k8s.io/apiserver/pkg/registry/rest"
	serverstorage "k8s.io/apiserver/pkg/server/storage"
	"k8s.io/kubernetes/pkg/capabilities"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/services"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// Options configure a Registry.
type Options struct {
	// OnlyAPIServer leaves the aggregated ClusterRoles empty, which kube-controller-manager fills.
	OnlyAPIServer bool
	// Store holds the objects. Its Written function must call Changed.
	Store *store.Store
	// RuntimeConfig enables or disables versions and resources, as the flag --runtime-config of a
	// kube-apiserver.
	RuntimeConfig map[string]string
	// V1beta1Configurations also serves webhook configurations in
	// admissionregistration.k8s.io/v1beta1, as a kube-apiserver up to v1.21 did.
	V1beta1Configurations bool
	// LegacyWorkloads also serves workloads in apps/v1beta1, apps/v1beta2 and extensions/v1beta1,
	// as a kube-apiserver up to v1.15 did.
	LegacyWorkloads bool
	// Services finds the addresses of conversion webhooks. The registry sets its Objects.
	Services services.Resolver
	// Tokens signs and verifies service account tokens.
	Tokens *Tokens
	// ServiceRanges are the ranges of cluster IPs: one, or one for IPv4 and one for IPv6. The Service
	// "kubernetes" has an address of the first one. The default is 10.0.0.0/24.
	ServiceRanges []net.IPNet
}

// Hooks are the other parts of the server that a Registry uses. Most of them need the Registry, so
// Bind sets them later.
type Hooks struct {
	// Admission handles the requests for custom resources.
	Admission admission.Interface
	// Authorizer decides whether a user may make a request.
	Authorizer Authorizer
	// Authenticator answers TokenReviews.
	Authenticator authenticator.Request
	// Transport sends requests to this server as the given user, without authentication or
	// authorization.
	Transport func(user.Info) http.RoundTripper
	// Changed is called after each write, before the client gets its response, and without a lock.
	Changed func(context.Context, store.Change)
	// NotReleased is called if the IPAddress of a cluster IP could not be deleted.
	NotReleased func(ip string)
}

// Registry serves the built-in kinds and the custom resources. Its methods are safe for concurrent
// use.
type Registry struct {
	options Options
	hooks   Hooks

	// enabled are the versions of built-in kinds that are served.
	enabled *serverstorage.ResourceConfig
	groups  []*group
	// equivalents knows which built-in resources serve the same objects, for matchPolicy
	// Equivalent.
	equivalents runtime.EquivalentResourceRegistry

	// bootstrapping is true while Bootstrap runs, before the first request.
	bootstrapping bool

	// versionedNamespaces returns the stored namespaces in v1. The table is cached, because
	// admission looks up a namespace for most requests.
	versionedNamespaces func() (table, error)

	custom customKinds
	// serving lets one call of serveCRD run at a time.
	serving sync.Mutex
	// kindsChanged has room for one value; see KindsChanged.
	kindsChanged chan struct{}

	inFlight inFlight

	lists lists
	mu    sync.Mutex
	// tables holds the stored objects of the built-in resources by key prefix.
	tables map[string]table
	// followed maps the uid of an object to its resource versions before and after the latest
	// consecutive writes of built-in controllers, oldest first. See acceptOlderVersion.
	followed map[types.UID][]string
}

// Resource is a resource or subresource in a served version.
type Resource struct {
	// GVR is the resource. For a subresource, it is the parent.
	GVR schema.GroupVersionResource
	// Subresource is the name of the subresource, such as status, or empty.
	Subresource string
	// GVK is the kind in requests. A subresource can have a kind of another group, such as Scale.
	GVK schema.GroupVersionKind
	// Discovery is the entry in the discovery document.
	Discovery metav1.APIResource
	// Warnings are sent with every response. They say that the version is deprecated.
	Warnings []string
	// RemovedRelease is the Kubernetes release that removes the version, such as 1.40, or empty if
	// it is not known.
	RemovedRelease string
	// Custom reports whether a CustomResourceDefinition defines the resource. Registry.Custom
	// returns its handler.
	Custom bool
	// Decorator sets the defaults that the storage adds to each object that it reads, as that of
	// Services does. It is nil for most resources.
	Decorator func(runtime.Object)

	storage rest.Storage
	scope   func() *handlers.RequestScope
	// converted caches the result of the method versioned.
	converted atomic.Pointer[store.Resource]
}

// Storage returns the REST storage of a built-in resource. The interfaces of package rest that it
// implements are the supported requests.
func (r *Resource) Storage() rest.Storage { return r.storage }

// Scope returns the parameters of the handlers for a built-in resource. Callers must not change it.
func (r *Resource) Scope() *handlers.RequestScope { return r.scope() }

// New returns a registry. Call Bind before any other method. New returns an error if the options are
// invalid.
func New(options Options) (*Registry, error) {
	enabled, err := enabledVersions(options)
	if err != nil {
		return nil, fmt.Errorf("RuntimeConfig: %w", err)
	}
	if len(options.ServiceRanges) == 0 {
		options.ServiceRanges = []net.IPNet{defaultServiceRange}
	}
	if err := checkRanges(options.ServiceRanges); err != nil {
		return nil, fmt.Errorf("ranges of cluster IPs: %w", err)
	}
	r := &Registry{
		options: options, enabled: enabled, tables: map[string]table{}, followed: map[types.UID][]string{},
		kindsChanged: make(chan struct{}, 1),
	}
	r.options.Services.Objects = r.Sources()
	r.equivalents = runtime.NewEquivalentResourceRegistryWithIdentity(storagePrefix)
	r.groups = r.builtinGroups()
	capabilities.Setup(true, 0) // for the whole process: allows privileged pods
	r.versionedNamespaces = sync.OnceValues(func() (table, error) {
		objects, _, err := r.versionedTableOf(corev1.SchemeGroupVersion.WithKind("Namespace"))
		return objects, err
	})
	return r, nil
}

// Bind sets the hooks and starts to serve the stored CRDs. It must be called once, before
// the first request.
func (r *Registry) Bind(hooks Hooks) error {
	r.hooks = hooks
	stored, err := r.crdTable().list("")
	for _, crd := range stored {
		r.serveCRD(accessor(crd).GetName())
	}
	for _, kind := range r.custom.all() {
		kind.isResumed = true
	}
	return err
}

// BuiltinVersions returns the versions of an API group in which the server has built-in resources.
func (r *Registry) BuiltinVersions(name string) []string {
	var versions []string
	for _, group := range r.groups {
		if group.name == name {
			resources, _ := group.load()
			for _, resource := range resources {
				versions = append(versions, resource.GVR.Version)
			}
		}
	}
	return slices.Compact(versions)
}

// Lookup returns a resource or subresource.
func (r *Registry) Lookup(gvr schema.GroupVersionResource, subresource string) (*Resource, bool) {
	for _, group := range r.groups {
		if group.name == gvr.Group {
			if found, ok := group.lookup(address{gvr, subresource}); ok {
				return found, true
			}
		}
	}
	return r.custom.lookup(address{gvr, subresource})
}

// ForKind returns the resource of a kind, never a subresource.
func (r *Registry) ForKind(gvk schema.GroupVersionKind) (*Resource, bool) {
	for _, group := range r.groups {
		if group.name == gvk.Group {
			if found, ok := group.forKind(gvk); ok {
				return found, true
			}
		}
	}
	return r.custom.forKind(gvk)
}

// address identifies a resource or subresource.
type address struct {
	resource    schema.GroupVersionResource
	subresource string
}

// accessor returns the metadata of a stored object.
func accessor(object runtime.Object) metav1.Object {
	metadata, err := meta.Accessor(object)
	if err != nil {
		panic(err) // all stored objects have metadata
	}
	return metadata
}
