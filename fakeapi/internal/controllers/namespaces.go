package controllers

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/kubernetes/pkg/controller/namespace/deletion"
	"k8s.io/utils/ptr"
)

// deleteNamespace deletes the objects in a terminating namespace, and then the namespace, with the
// code of kube-controller-manager. It runs again when a remaining object changes.
func (b *Builtin) deleteNamespace(ctx context.Context, t task) error {
	const account = "namespace-controller"
	if _, err := b.registry.Sources().Namespace(ctx, t.name); err != nil {
		return err
	}
	core, err := corev1client.NewForConfigAndClient(b.as(account))
	if err != nil {
		return err
	}
	objects, err := metadata.NewForConfigAndClient(b.as(account))
	if err != nil {
		return err
	}
	// The deleter sends two requests for each resource, so it gets only those that have objects. It
	// ends the process if it gets no list at all.
	lists := []*metav1.APIResourceList{{GroupVersion: "v1"}}
	for _, resource := range b.registry.ResourcesIn(t.name) {
		lists = append(lists, &metav1.APIResourceList{
			GroupVersion: resource.GVR.GroupVersion().String(), APIResources: []metav1.APIResource{resource.Discovery},
		})
	}
	discover := func() ([]*metav1.APIResourceList, error) { return lists, nil }
	deleter := deletion.NewNamespacedResourcesDeleter(ctx, core.Namespaces(), objects, core, discover,
		corev1.FinalizerKubernetes)
	err = deleter.Delete(ctx, t.name)
	if _, remain := errors.AsType[*deletion.ResourcesRemainingError](err); remain {
		err = nil
	}
	return errors.Join(err, b.removeDeletedPods(ctx, t.name))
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
		core, err := corev1client.NewForConfigAndClient(b.registry.Client(kubeletOf(pod.Spec.NodeName), kubeletAgent))
		if err == nil {
			err = removePod(ctx, core, pod)
		}
		if !apierrors.IsNotFound(err) {
			failures = append(failures, err)
		}
	}
	return errors.Join(failures...)
}
