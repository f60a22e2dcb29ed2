package controllers

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/go-logr/logr"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
	"k8s.io/kube-aggregator/pkg/apis/apiregistration"
	"k8s.io/kubernetes/cmd/kube-controller-manager/names"
	"k8s.io/kubernetes/pkg/apis/admissionregistration"
	api "k8s.io/kubernetes/pkg/apis/core"
	"k8s.io/kubernetes/pkg/apis/discovery"
	"k8s.io/kubernetes/pkg/apis/networking"
	"k8s.io/kubernetes/pkg/apis/rbac"
	"k8s.io/kubernetes/pkg/apis/storage"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// These controllers are part of a kube-apiserver.
const (
	crdStatus        = "crd-status"
	crdFinalizer     = "crd-finalizer"
	addressRepair    = "ipaddress-repair"
	autoRegistration = "autoregister"
	apiServiceStatus = "apiservice-status"
)

// Builtin runs the controllers that a server has without being asked: those of a kube-apiserver,
// and the few of kube-controller-manager without which deletions never end and roles stay empty.
//
// They read the store instead of informers, so they cost nothing while they are idle. They write
// through the handlers, as the users that they are in a cluster. A client gets its answer after the
// writes that its own write causes, unless these call a webhook.
type Builtin struct {
	registry *registry.Registry
	// controllers are those that run, by name.
	controllers map[string]builtinController
	queue       *queue
	isObserved  func(group string) bool
	// isServing is false while the server creates its first objects.
	isServing atomic.Bool

	mu sync.Mutex
	// accepting has the names that are being written to the status of CRDs, by the name of the CRD.
	accepting map[string]apiextensions.CustomResourceDefinitionNames
	// terminating has the names of the terminating namespaces.
	terminating sets.Set[string]
}

type builtinController struct {
	sync func(context.Context, task) error
	// inBackground is true if clients never wait for the controller.
	inBackground bool
}

// BuiltinOptions configure a Builtin.
type BuiltinOptions struct {
	// OnlyAPIServer leaves out the controllers of kube-controller-manager.
	OnlyAPIServer bool
	// IsObserved reports whether a webhook, a policy or a log can see the writes in an API group.
	IsObserved func(group string) bool
	Logger     logr.Logger
}

// NewBuiltin returns the controllers of a registry, which must call Changed. The caller must call
// Stop.
func NewBuiltin(reg *registry.Registry, options BuiltinOptions) *Builtin {
	b := &Builtin{
		registry: reg, isObserved: options.IsObserved,
		accepting: map[string]apiextensions.CustomResourceDefinitionNames{}, terminating: sets.New[string](),
	}
	b.controllers = map[string]builtinController{
		crdStatus:        {sync: b.syncCRD},
		crdFinalizer:     {sync: b.finalizeCRD, inBackground: true},
		addressRepair:    {sync: b.repairAddress},
		autoRegistration: {sync: b.registerVersions},
		apiServiceStatus: {sync: b.syncAPIService},
	}
	if !options.OnlyAPIServer {
		for name, sync := range map[string]func(context.Context, task) error{
			names.ClusterRoleAggregationController:          b.aggregateRoles,
			names.PersistentVolumeClaimProtectionController: b.protectClaim,
			names.PersistentVolumeProtectionController:      b.protectVolume,
			names.VolumeAttributesClassProtectionController: b.protectClass,
			names.ValidatingAdmissionPolicyStatusController: b.checkTypes,
		} {
			b.controllers[name] = builtinController{sync: sync}
		}
		b.controllers[names.NamespaceController] = builtinController{sync: b.deleteNamespace, inBackground: true}
	}
	b.queue = newQueue(klog.NewContext(context.Background(), options.Logger), func(ctx context.Context, t task) error {
		return b.controllers[t.controller].sync(ctx, t)
	})
	return b
}

// unlessGone returns the error of reading the object of a task, or nil if the object is gone. The same error of a
// write may be a denial, after which the task must run again.
func unlessGone(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// Resume does the work that an earlier server with the same objects has left.
func (b *Builtin) Resume(ctx context.Context) error {
	stored, err := b.registry.Controlled()
	if err != nil {
		return fmt.Errorf("resume the controllers: %w", err)
	}
	var tasks []task
	for _, object := range stored {
		tasks = append(tasks, b.tasksFor(ctx, object, watch.Modified)...)
	}
	for _, t := range slices.Compact(tasks) {
		b.start(ctx, t, false) // webhooks cannot reach the server yet
	}
	return nil
}

// Serve tells the controllers that the server has created its first objects. Until then, writes
// also wait for webhooks, so that a custom resource can follow its CRD.
func (b *Builtin) Serve() { b.isServing.Store(true) }

// Stop returns when all goroutines have ended.
func (b *Builtin) Stop() { b.queue.stop() }

// Changed starts the work that a write causes. ctx is that of the writer.
func (b *Builtin) Changed(ctx context.Context, change store.Change) {
	if roundOf(ctx) != nil {
		b.registry.Followed(change)
	}
	for _, t := range b.tasksFor(ctx, change.Object, change.Type) {
		b.start(ctx, t, !b.isServing.Load())
	}
}

// start adds a task to the queue if its controller runs, and lets a client wait for it.
func (b *Builtin) start(ctx context.Context, t task, throughWebhooks bool) {
	controller, runs := b.controllers[t.controller]
	cause := roundOf(ctx)
	switch {
	case !runs:
	case controller.inBackground && (cause == nil || cause.task != t):
		b.queue.add(t, nil)
	case cause != nil:
		b.queue.add(t, cause)
	default:
		b.queue.wait(ctx, b.queue.add(t, nil), throughWebhooks)
	}
}

// tasksFor returns the tasks that a change of an object causes. The object has its internal
// version.
func (b *Builtin) tasksFor(ctx context.Context, object runtime.Object, event watch.EventType) []task {
	deleted := event == watch.Deleted
	tasks := b.cleanupsFor(ctx, object, deleted)
	switch object := object.(type) {
	case *apiextensions.CustomResourceDefinition:
		// A namespace may wait for the conversion webhook, or for objects that are no longer served.
		return slices.Concat(tasks, b.crdTasks(object), b.namespaceTasks())
	case *admissionregistration.ValidatingAdmissionPolicy:
		if !deleted && object.Generation > object.Status.ObservedGeneration {
			return append(b.retries(),
				task{controller: names.ValidatingAdmissionPolicyStatusController, name: object.Name})
		}
		if deleted {
			return b.retries()
		}
	case *admissionregistration.ValidatingAdmissionPolicyBinding, *admissionregistration.MutatingAdmissionPolicy,
		*admissionregistration.MutatingAdmissionPolicyBinding, *admissionregistration.MutatingWebhookConfiguration,
		*admissionregistration.ValidatingWebhookConfiguration:
		return b.retries()
	case *rbac.ClusterRole:
		return []task{{controller: names.ClusterRoleAggregationController}}
	case *api.Namespace:
		b.trackNamespace(ctx, object.Name)
		if !deleted && object.DeletionTimestamp != nil {
			return []task{{controller: names.NamespaceController, name: object.Name}}
		}
	case *api.Pod, *api.PersistentVolumeClaim, *api.PersistentVolume, *storage.VolumeAttributesClass:
		return append(tasks, b.protectionTasks(ctx, object)...)
	case *api.Service:
		if !deleted {
			tasks = append(tasks, b.missingAddresses(ctx, object)...)
		}
		return append(tasks, b.apiServiceTasks(ctx, object.Namespace)...)
	case *discovery.EndpointSlice:
		return append(tasks, b.apiServiceTasks(ctx, object.Namespace)...)
	case *networking.IPAddress:
		// The allocator creates and deletes an IPAddress before it stores the Service.
		writer, _ := request.UserFrom(ctx)
		isAllocator := writer != nil && writer.GetName() == user.APIServerUser
		if event != watch.Added && !isAllocator && b.isUsed(ctx, object) == deleted {
			return []task{{controller: addressRepair, name: object.Name}}
		}
	case *apiregistration.APIService:
		return []task{
			{controller: apiServiceStatus, name: object.Name}, {controller: autoRegistration, name: object.Spec.Group},
		}
	}
	return tasks
}

// retries returns the tasks that have failed. They run at once when the rules of admission change,
// so that no test has to wait for their next attempt.
func (b *Builtin) retries() []task {
	return slices.SortedFunc(slices.Values(b.queue.failed()), func(a, b task) int {
		return cmp.Or(cmp.Compare(a.controller, b.controller), cmp.Compare(a.namespace, b.namespace),
			cmp.Compare(a.name, b.name))
	})
}

// cleanupsFor returns the tasks of the terminating namespace and CRD that wait for an
// object.
func (b *Builtin) cleanupsFor(ctx context.Context, object runtime.Object, deleted bool) []task {
	metadata := object.(metav1.Object)
	if !deleted && metadata.GetDeletionTimestamp() == nil {
		return nil
	}
	var tasks []task
	if name := metadata.GetNamespace(); name != "" {
		namespace, err := b.registry.Sources().Namespace(ctx, name)
		if err == nil && namespace.DeletionTimestamp != nil {
			tasks = append(tasks, task{controller: names.NamespaceController, name: name})
		}
	}
	if _, isCustom := object.(runtime.Unstructured); isCustom && deleted {
		kind := object.GetObjectKind().GroupVersionKind()
		for _, crd := range b.registry.CRDs(kind.Group) {
			if crd.DeletionTimestamp != nil && crd.Status.AcceptedNames.Kind == kind.Kind {
				tasks = append(tasks, task{controller: crdFinalizer, name: crd.Name})
			}
		}
	}
	return tasks
}

// managerAgent is the user agent of kube-controller-manager, and so its name in managedFields.
const managerAgent = "kube-controller-manager"

// serviceAccountOf returns the service account that a controller has in a cluster, where it uses a token.
func serviceAccountOf(name string) *user.DefaultInfo {
	username := serviceaccount.MakeUsername(metav1.NamespaceSystem, name)
	return &user.DefaultInfo{
		Name: username, UID: registry.StableUID(username),
		Groups: append(serviceaccount.MakeGroupNames(metav1.NamespaceSystem), user.AllAuthenticated),
		Extra:  map[string][]string{user.CredentialIDKey: {"JTI=" + registry.StableUID("token of "+username)}},
	}
}

// as returns the configuration of a client for a controller of kube-controller-manager.
func (b *Builtin) as(serviceAccount string) (*rest.Config, *http.Client) {
	return b.registry.Client(serviceAccountOf(serviceAccount), managerAgent)
}

// asServer returns the configuration of a client for a controller of the kube-apiserver.
func (b *Builtin) asServer() (*rest.Config, *http.Client) {
	return b.registry.Client(registry.ServerUser(), registry.ServerAgent)
}

// object is a pointer to an object of a kind in client-go.
type object[T any] interface {
	*T
	runtime.Object
}

// get returns a stored object, which must not be changed.
func get[T any, P object[T]](ctx context.Context, reg *registry.Registry, namespace, name string) (P, error) {
	kinds, _, err := scheme.Scheme.ObjectKinds(P(new(T)))
	if err != nil {
		return nil, err
	}
	found, err := reg.Sources().Object(ctx, kinds[0], namespace, name)
	if err != nil {
		return nil, err
	}
	return found.(P), nil
}

// list returns the stored objects of a namespace, or of all if it is empty. They must not be
// changed.
func list[T any, P object[T]](ctx context.Context, b *Builtin, namespace string) ([]P, error) {
	kinds, _, err := scheme.Scheme.ObjectKinds(P(new(T)))
	if err != nil {
		return nil, err
	}
	found, err := b.registry.Sources().ListObjects(ctx, kinds[0], namespace, labels.Everything())
	objects := make([]P, len(found))
	for i := range found {
		objects[i] = found[i].(P)
	}
	return objects, err
}
