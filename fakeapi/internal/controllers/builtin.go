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

// Builtin runs the controllers that are enabled by default: those inside a kube-apiserver, and a
// few from kube-controller-manager, without which deletions would never finish and aggregated
// ClusterRoles would stay empty.
//
// The controllers read the store directly instead of using informers, so they cost nothing while
// idle. They write through the API handlers, with the same usernames as in a cluster. If a client's
// write triggers a controller, the response waits for the controller's writes, unless these call a
// webhook or the controller runs in the background.
type Builtin struct {
	registry *registry.Registry
	// controllers are those that run, by name.
	controllers map[string]builtinController
	queue       *queue
	isObserved  func(group string) bool
	// isServing is false while the server creates its first objects.
	isServing atomic.Bool

	mu sync.Mutex
	// accepting reserves the status.acceptedNames of a CRD while they are being written, so that no
	// other CRD is given the same names. The key is the name of the CRD.
	accepting map[string]apiextensions.CustomResourceDefinitionNames
	// terminating has the names of the terminating namespaces.
	terminating sets.Set[string]
}

type builtinController struct {
	sync func(context.Context, task) error
	// inBackground is true if the response to a write does not wait for the work that the write
	// causes in this controller.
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

// unlessGone returns nil for a NotFound error, and err otherwise: a task whose object is gone has
// nothing to do. Use it only for reads. NotFound from a write can be a webhook's denial, after
// which the task must be retried.
func unlessGone(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// Resume queues tasks for the stored objects after a restart, to complete unfinished work such as
// the deletion of a namespace.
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

// Serve marks the end of startup, when the initial objects have been loaded. During startup, a
// write waits for the controllers even if they call webhooks, so that a CRD is established before
// its custom resources are loaded.
func (b *Builtin) Serve() { b.isServing.Store(true) }

// Stop returns when all goroutines have ended.
func (b *Builtin) Stop() { b.queue.stop() }

// Changed starts the controller tasks that a write causes. ctx is the context of the request that
// made the write.
func (b *Builtin) Changed(ctx context.Context, change store.Change) {
	if roundOf(ctx) != nil {
		b.registry.RecordControllerWrite(change)
	}
	for _, t := range b.tasksFor(ctx, change.Object, change.Type) {
		b.start(ctx, t, !b.isServing.Load())
	}
}

// start queues a task, unless its controller is disabled. If a client's write caused the task,
// start also waits for it, except for controllers that run in the background. See queue.wait for
// throughWebhooks.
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
		// A change of a CRD can unblock a terminating namespace: it may repair a conversion
		// webhook, or stop serving the remaining objects.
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
		// Ignore writes of the cluster IP allocator. It creates and deletes an IPAddress before the
		// Service is stored, so the two disagree for a moment.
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

// retries returns the failed tasks in a fixed order. They run again as soon as a webhook
// configuration, policy or binding changes, so that a test does not have to wait for their backoff.
func (b *Builtin) retries() []task {
	return slices.SortedFunc(slices.Values(b.queue.failed()), func(a, b task) int {
		return cmp.Or(cmp.Compare(a.controller, b.controller), cmp.Compare(a.namespace, b.namespace),
			cmp.Compare(a.name, b.name))
	})
}

// cleanupsFor returns the tasks that the deletion of an object can unblock: the deletion of its
// namespace and of its CRD, if these are terminating.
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

// serviceAccountOf returns the user that a controller has in a cluster: a service account in
// kube-system that is authenticated by a token.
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
