package controllers

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	networkingv1client "k8s.io/client-go/kubernetes/typed/networking/v1"
	api "k8s.io/kubernetes/pkg/apis/core"
	"k8s.io/kubernetes/pkg/apis/networking"
	"k8s.io/kubernetes/pkg/registry/core/service/ipallocator"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
)

// NotReleased is called when the IPAddress of an unused cluster IP could not be deleted. It
// schedules another attempt.
func (b *Builtin) NotReleased(ip string) { b.queue.retry(task{controller: addressRepair, name: ip}) }

// missingAddresses returns a task for each cluster IP of a Service that has no IPAddress.
func (b *Builtin) missingAddresses(ctx context.Context, service *api.Service) []task {
	var tasks []task
	for _, ip := range service.Spec.ClusterIPs {
		if _, err := get[networkingv1.IPAddress](ctx, b.registry, "", ip); apierrors.IsNotFound(err) &&
			ip != api.ClusterIPNone {
			tasks = append(tasks, task{controller: addressRepair, name: ip})
		}
	}
	return tasks
}

// isUsed reports whether the Service that an IPAddress names has this address.
func (b *Builtin) isUsed(ctx context.Context, address *networking.IPAddress) bool {
	parent := address.Spec.ParentRef
	if parent == nil {
		return false
	}
	service, err := get[corev1.Service](ctx, b.registry, parent.Namespace, parent.Name)
	return err == nil && slices.Contains(service.Spec.ClusterIPs, address.Name)
}

// repairAddress creates the IPAddress for the cluster IP t.name if a Service uses that IP, and
// deletes it if no Service does, like the repair loop of a kube-apiserver.
func (b *Builtin) repairAddress(ctx context.Context, t task) error {
	services, err := list[corev1.Service](ctx, b, "")
	if err != nil {
		return err
	}
	client, err := networkingv1client.NewForConfigAndClient(b.asServer())
	if err != nil {
		return err
	}
	hasAddress := func(s *corev1.Service) bool { return slices.Contains(s.Spec.ClusterIPs, t.name) }
	owner := slices.IndexFunc(services, hasAddress)
	address, err := get[networkingv1.IPAddress](ctx, b.registry, "", t.name)
	switch {
	case apierrors.IsNotFound(err) && owner >= 0:
		_, err = client.IPAddresses().Create(ctx, registry.AddressOf(services[owner], t.name), metav1.CreateOptions{})
	case err == nil && owner < 0 && address.Labels[networkingv1.LabelManagedBy] == ipallocator.ControllerName:
		err = client.IPAddresses().Delete(ctx, t.name, *metav1.NewPreconditionDeleteOptions(string(address.UID)))
	default:
		err = unlessGone(err)
	}
	return err
}
