package controllers

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/authentication/user"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/kubernetes/cmd/kube-controller-manager/names"
	"k8s.io/kubernetes/pkg/controller/namespace/deletion"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
)

// deleteNamespace deletes the objects in a terminating namespace, and then the namespace, with the
// code of kube-controller-manager. It runs again when a remaining object changes.
func (b *Builtin) deleteNamespace(ctx context.Context, t task) error {
	const serviceAccount = "namespace-controller"
	if _, err := b.registry.Sources().Namespace(ctx, t.name); err != nil {
		return unlessGone(err)
	}
	if err := b.registry.WaitForWrites(ctx, func(w registry.Write) bool { return w.Namespace == t.name }); err != nil {
		return err
	}
	core, err := corev1client.NewForConfigAndClient(b.as(serviceAccount))
	if err != nil {
		return err
	}
	objects, err := metadata.NewForConfigAndClient(b.as(serviceAccount))
	if err != nil {
		return err
	}
	// The deleter sends two requests for each resource. To save time, give it only the resources
	// that have objects in the namespace or that cannot be listed. Always include a list for v1,
	// because the deleter exits the process if discovery returns nothing.
	resources, broken := b.registry.ResourcesIn(t.name), map[schema.GroupVersionResource]bool{}
	for _, resource := range b.registry.ConvertedResources() {
		_, err := objects.Resource(resource.GVR).List(ctx, metav1.ListOptions{})
		broken[resource.GVR] = err != nil && !apierrors.IsNotFound(err)
		if broken[resource.GVR] && !slices.Contains(resources, resource) {
			resources = append(resources, resource)
		}
	}
	lists := []*metav1.APIResourceList{{GroupVersion: "v1"}}
	for _, resource := range resources {
		lists = append(lists, &metav1.APIResourceList{
			GroupVersion: resource.GVR.GroupVersion().String(), APIResources: []metav1.APIResource{resource.Discovery},
		})
	}
	discover := func() ([]*metav1.APIResourceList, error) { return lists, nil }
	deleter := deletion.NewNamespacedResourcesDeleter(ctx, &fewConflicts{NamespaceInterface: core.Namespaces()},
		cachedClient{objects, broken}, core, discover, corev1.FinalizerKubernetes)
	err = deleter.Delete(ctx, t.name)
	if _, remain := errors.AsType[*deletion.ResourcesRemainingError](err); remain {
		err = nil
	} else if err == nil && b.isStuck(ctx, t.name) { // the deleter ignores a denial with the code 404
		err = errors.New("the namespace still has its finalizer")
	}
	return errors.Join(err, b.removeDeletedPods(ctx, t.name))
}

// trackNamespace records whether a namespace is terminating. It reads the store, because changes can
// arrive out of order.
func (b *Builtin) trackNamespace(ctx context.Context, name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if namespace, err := b.registry.Sources().Namespace(ctx, name); err == nil && namespace.DeletionTimestamp != nil {
		b.terminating.Insert(name)
	} else {
		b.terminating.Delete(name)
	}
}

// namespaceTasks returns the tasks of all terminating namespaces.
func (b *Builtin) namespaceTasks() (tasks []task) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, name := range sets.List(b.terminating) {
		tasks = append(tasks, task{controller: names.NamespaceController, name: name})
	}
	return tasks
}

// isStuck reports whether a terminating namespace has the finalizer of the controller.
func (b *Builtin) isStuck(ctx context.Context, name string) bool {
	namespace, err := b.registry.Sources().Namespace(ctx, name)
	return err == nil && namespace.DeletionTimestamp != nil &&
		slices.Contains(namespace.Spec.Finalizers, corev1.FinalizerKubernetes)
}

// fewConflicts is a namespace client whose Get fails after a few calls. Kubernetes' namespace
// deleter reads the namespace again and retries after each conflict, so it would loop forever if a
// webhook denied its writes with 409.
type fewConflicts struct {
	corev1client.NamespaceInterface
	reads int
}

// Get implements corev1client.NamespaceInterface.
func (c *fewConflicts) Get(ctx context.Context, name string, options metav1.GetOptions) (*corev1.Namespace, error) {
	c.reads++
	if c.reads > 1+maxConflicts {
		return nil, errors.New("each write of the namespace has a conflict")
	}
	return c.NamespaceInterface.Get(ctx, name, options)
}

// cachedClient imitates a failure of the watch cache of a kube-apiserver. That cache holds the
// objects of all namespaces, so if one custom resource cannot be converted, DeleteCollection fails
// for its resource in every namespace.
type cachedClient struct {
	metadata.Interface
	isBroken map[schema.GroupVersionResource]bool
}

// Resource implements metadata.Interface.
func (c cachedClient) Resource(resource schema.GroupVersionResource) metadata.Getter {
	if c.isBroken[resource] {
		return brokenResource{c.Interface.Resource(resource)}
	}
	return c.Interface.Resource(resource)
}

// brokenResource is the client for a resource that cannot be listed. Its DeleteCollection always
// fails, with the error from listing the resource in all namespaces.
type brokenResource struct{ metadata.Getter }

// Namespace implements metadata.Getter.
func (r brokenResource) Namespace(string) metadata.ResourceInterface { return r }

// DeleteCollection implements metadata.ResourceInterface.
func (r brokenResource) DeleteCollection(ctx context.Context, _ metav1.DeleteOptions, _ metav1.ListOptions) error {
	_, err := r.List(ctx, metav1.ListOptions{})
	return cmp.Or(err, errors.New("the resource could not be listed"))
}

// removeDeletedPods removes the pods that wait for their grace period, because there is no kubelet
// to do it.
func (b *Builtin) removeDeletedPods(ctx context.Context, namespace string) error {
	pods, err := list[corev1.Pod](ctx, b, namespace)
	if err != nil {
		return err
	}
	var failures []error
	for _, pod := range pods {
		if ptr.Deref(pod.DeletionGracePeriodSeconds, 0) == 0 {
			continue
		}
		core, err := corev1client.NewForConfigAndClient(b.registry.Client(kubeletOf(pod.Spec.NodeName), "kubelet"))
		if err == nil {
			err = core.Pods(namespace).Delete(ctx, pod.Name, metav1.DeleteOptions{
				GracePeriodSeconds: ptr.To[int64](0), Preconditions: metav1.NewUIDPreconditions(string(pod.UID)),
			})
		}
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

// kubeletOf returns the user of the kubelet on a node, which has a client certificate in a cluster.
func kubeletOf(node string) user.Info {
	name := "system:node:" + node
	return &user.DefaultInfo{
		Name: name, Groups: []string{user.NodesGroup, user.AllAuthenticated},
		Extra: map[string][]string{user.CredentialIDKey: {fmt.Sprintf("X509SHA256=%x", sha256.Sum256([]byte(name)))}},
	}
}
