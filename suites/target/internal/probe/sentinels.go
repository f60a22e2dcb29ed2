package probe

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilrand "k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	"k8s.io/client-go/util/retry"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

const (
	// workerLabel holds the name of a worker's sentinel. The sentinel selects objects by this
	// label, so it matches only the requests of its own worker.
	workerLabel = "settle.gatehouse.dev/worker"
	// roundLabel holds the token of the round.
	roundLabel = "settle.gatehouse.dev/round"
)

// sentinels writes the objects of a prober, and sends the requests that they match.
type sentinels struct {
	client dynamic.Interface
	asCase *client.Client // sends requests as the cases do, with their impersonation and their discovery
	mapper *restmapper.DeferredDiscoveryRESTMapper
	name   string            // the name of the namespace and the prefix of the sentinels' names; unique
	labels map[string]string // set on every object that the prober creates
	// namespaceLabels are additional labels for the prober's namespace. Set them before the first
	// call of WaitUntilEffective.
	namespaceLabels labels.Set
	// undeletable lists the kinds that the prober must not create, because the cluster denies their
	// deletion. Set it before the first call of WaitUntilEffective.
	undeletable []reports.Undeletable

	hasMatchConditions bool // whether the server supports the match conditions of webhooks

	hasNamespace atomic.Bool
}

func newSentinels(config *rest.Config, run string, server reports.TargetInfo) (*sentinels, error) {
	release, err := server.Release()
	if err != nil {
		return nil, fmt.Errorf("parse the server's version: %w", err)
	}
	plain, err := client.New(config)
	if err != nil {
		return nil, err
	}
	objects, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("create a client for the API server: %w", err)
	}
	discoveryClient, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("create a client for the API server: %w", err)
	}
	return &sentinels{
		client: objects, asCase: plain,
		mapper: restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(discoveryClient)),
		// The server calls webhooks of different configurations in the order of their names. The
		// name starts with a digit, so that a sentinel rejects the dry-run request before other
		// webhooks are called.
		name:   "0-gatehouse-settle-" + utilrand.String(8),
		labels: cluster.RunLabels(run),

		namespaceLabels: server.Cluster.NamespaceLabels, undeletable: server.Cluster.Undeletable,
		hasMatchConditions: release.Emulated.AtLeast(version.MajorMinor(1, 28)),
	}, nil
}

// namespace returns a namespace of the prober. It sets the label kubernetes.io/metadata.name, because
// not every server adds it.
func (s *sentinels) namespace(name string) *unstructured.Unstructured {
	namespace := s.object("v1", "Namespace", "", name, nil)
	namespace.SetLabels(labels.Merge(s.namespaceLabels, s.labels))
	setLabel(namespace, corev1.LabelMetadataName, name)
	return namespace
}

// unselected returns the name of a namespace that no sentinel selects. TryMechanisms creates it.
func (s *sentinels) unselected() string { return s.name + "-unselected" }

// createNamespace creates the prober's namespace, unless an earlier call has done that.
func (s *sentinels) createNamespace(ctx context.Context) error {
	if s.hasNamespace.Load() {
		return nil
	}
	if err := s.store(ctx, namespaces, s.namespace(s.name)); err != nil && !apierrors.IsAlreadyExists(err) {
		return err
	}
	s.hasNamespace.Store(true)
	return nil
}

// write creates or updates an object with this content.
func (s *sentinels) write(
	ctx context.Context, gvr schema.GroupVersionResource, kind, namespace, name string, content map[string]any,
) error {
	return s.store(ctx, gvr, s.object(gvr.GroupVersion().String(), kind, namespace, name, content))
}

// store creates or updates an object. It does not use PATCH, which an incomplete API server may not
// support.
func (s *sentinels) store(
	ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured,
) error {
	if err := cluster.CheckDeletable(s.undeletable, object.GetKind()); err != nil {
		return err
	}
	// For some seconds after a CRD is created, the cluster's own mutating policies fail for objects
	// of the new kind.
	forNewKinds := wait.Backoff{Duration: time.Second, Steps: 30}
	// An update can conflict with the controllers that write the status of policies and CRDs.
	forConflicts := wait.Backoff{Duration: probePauseMax, Jitter: 1, Steps: 30}
	return retry.OnError(forNewKinds, cluster.IsUnknownKind, func() error {
		return retry.RetryOnConflict(forConflicts, func() error { return s.storeOnce(ctx, gvr, object) })
	})
}

// storeOnce is one attempt of store. An update keeps the metadata that others have added.
func (s *sentinels) storeOnce(
	ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured,
) error {
	resource := s.client.Resource(gvr).Namespace(object.GetNamespace())
	verb := "get"
	stored, err := resource.Get(ctx, object.GetName(), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		verb = "create"
		_, err = resource.Create(ctx, object, metav1.CreateOptions{})
	} else if err == nil {
		verb = "update"
		stored.SetLabels(labels.Merge(stored.GetLabels(), object.GetLabels()))
		stored.Object = merged(stored.Object, object.Object, map[string]any{"metadata": stored.Object["metadata"]})
		_, err = resource.Update(ctx, stored, metav1.UpdateOptions{})
	}
	if err != nil {
		return fmt.Errorf("%s %s %s: %w", verb, gvr.GroupResource(), object.GetName(), err)
	}
	return nil
}

// object returns an object with the prober's labels.
func (s *sentinels) object(apiVersion, kind, namespace, name string, content map[string]any) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: map[string]any{}}
	maps.Copy(object.Object, content)
	object.SetAPIVersion(apiVersion)
	object.SetKind(kind)
	object.SetNamespace(namespace)
	object.SetName(name)
	object.SetLabels(s.labels)
	return object
}

func setLabel(object *unstructured.Unstructured, key, value string) {
	labels := object.GetLabels()
	labels[key] = value
	object.SetLabels(labels)
}

// sentinel returns the name of a worker's sentinel.
func (s *sentinels) sentinel(worker string) string { return s.name + "-" + worker }

// delete deletes the objects that make up a worker's sentinel, if they exist. It goes through
// resources in reverse order, so that a binding is deleted before its policy or role.
func (s *sentinels) delete(
	ctx context.Context, namespace, worker string, resources ...schema.GroupVersionResource,
) error {
	for _, resource := range slices.Backward(resources) {
		err := s.client.Resource(resource).Namespace(namespace).Delete(ctx, s.sentinel(worker), metav1.DeleteOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete %s %s: %w", resource.GroupResource(), s.sentinel(worker), err)
		}
	}
	return nil
}
