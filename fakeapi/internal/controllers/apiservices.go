package controllers

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	apiregistrationv1 "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
	"k8s.io/kube-aggregator/pkg/apis/apiregistration/v1/helper"
	apiregistrationclient "k8s.io/kube-aggregator/pkg/client/clientset_generated/clientset/typed/apiregistration/v1"
	"k8s.io/kube-aggregator/pkg/controllers/autoregister"
	"k8s.io/utils/ptr"
)

var apiServiceKind = apiregistrationv1.SchemeGroupVersion.WithKind("APIService")

// apiServiceTasks returns the tasks of the APIServices whose Service is in a namespace.
func (b *Builtin) apiServiceTasks(ctx context.Context, namespace string) []task {
	// The list fails if the server does not serve the kind.
	stored, _ := b.registry.Sources().ListObjects(ctx, apiServiceKind, "", labels.Everything())
	var tasks []task
	for _, object := range stored {
		if s := object.(*apiregistrationv1.APIService); s.Spec.Service != nil && s.Spec.Service.Namespace == namespace {
			tasks = append(tasks, task{controller: apiServiceStatus, name: s.Name})
		}
	}
	return tasks
}

// registerVersions keeps an APIService for each version that the CRDs of a group serve, as
// k8s.io/kube-aggregator/pkg/controllers/autoregister does. Discovery lists only those versions.
// Unlike in a cluster, built-in versions have no APIService.
func (b *Builtin) registerVersions(ctx context.Context, t task) error {
	if _, isServed := b.registry.ForKind(apiServiceKind); !isServed {
		return nil
	}
	missing := sets.New[string]()
	for _, d := range b.registry.CRDs(t.name) {
		for _, version := range d.Spec.Versions {
			if version.Served {
				missing.Insert(version.Name)
			}
		}
	}
	missing.Delete(b.registry.BuiltinVersions(t.name)...)
	stored, err := b.registry.Sources().ListObjects(ctx, apiServiceKind, "", labels.Everything())
	if err != nil {
		return err
	}
	client, err := apiregistrationclient.NewForConfigAndClient(b.asServer())
	if err != nil {
		return err
	}
	var failures []error
	for _, object := range stored {
		switch s := object.(*apiregistrationv1.APIService); {
		case s.Spec.Group != t.name:
		case missing.Has(s.Spec.Version):
			missing.Delete(s.Spec.Version)
		case s.Labels[autoregister.AutoRegisterManagedLabel] == "true" && s.DeletionTimestamp == nil:
			options := metav1.NewPreconditionDeleteOptions(string(s.UID))
			failures = append(failures, client.APIServices().Delete(ctx, s.Name, *options))
		}
	}
	for _, version := range sets.List(missing) {
		_, err := client.APIServices().Create(ctx, &apiregistrationv1.APIService{
			ObjectMeta: metav1.ObjectMeta{
				Name: version + "." + t.name, Labels: map[string]string{autoregister.AutoRegisterManagedLabel: "true"},
			},
			Spec: apiregistrationv1.APIServiceSpec{
				Group: t.name, Version: version, GroupPriorityMinimum: 1000, VersionPriority: 100,
			},
		}, metav1.CreateOptions{})
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

// syncAPIService sets the condition Available of an APIService, as the controllers in
// k8s.io/kube-aggregator/pkg/controllers/status do if no request reaches the Service.
func (b *Builtin) syncAPIService(ctx context.Context, t task) error {
	object, err := b.registry.Sources().Object(ctx, apiServiceKind, "", t.name)
	if err != nil {
		return unlessGone(err)
	}
	stored := object.(*apiregistrationv1.APIService)
	condition := helper.NewLocalAvailableAPIServiceCondition()
	if stored.Spec.Service != nil {
		condition.Status = apiregistrationv1.ConditionFalse
		if condition.Reason, condition.Message, err = b.whyUnavailable(ctx, stored.Spec.Service); err != nil {
			return err
		}
	}
	changed := stored.DeepCopy()
	helper.SetAPIServiceCondition(changed, condition)
	if equality.Semantic.DeepEqual(stored.Status, changed.Status) {
		return nil
	}
	client, err := apiregistrationclient.NewForConfigAndClient(b.asServer())
	if err != nil {
		return err
	}
	_, err = client.APIServices().UpdateStatus(ctx, changed, metav1.UpdateOptions{})
	return err
}

// whyUnavailable returns the reason and the message for the condition Available=False of an
// APIService. There always is a reason, because this server does not forward requests to a Service.
func (b *Builtin) whyUnavailable(
	ctx context.Context, reference *apiregistrationv1.ServiceReference,
) (reason, message string, err error) {
	name := fmt.Sprintf("service/%s in %q", reference.Name, reference.Namespace)
	service, err := get[corev1.Service](ctx, b.registry, reference.Namespace, reference.Name)
	if apierrors.IsNotFound(err) {
		return "ServiceNotFound", name + " is not present", nil
	}
	if err != nil {
		return "", "", err
	}
	if service.Spec.Type == corev1.ServiceTypeClusterIP {
		number := ptr.Deref(reference.Port, 0)
		at := slices.IndexFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == number })
		if at < 0 {
			return "ServicePortError", fmt.Sprintf("%s is not listening on port %d", name, number), nil
		}
		found, err := list[discoveryv1.EndpointSlice](ctx, b, service.Namespace)
		if err != nil {
			return "", "", err
		}
		found = slices.DeleteFunc(found, func(s *discoveryv1.EndpointSlice) bool {
			return s.Labels[discoveryv1.LabelServiceName] != service.Name
		})
		if len(found) == 0 {
			return "EndpointsNotFound", "cannot find endpointslices for " + name, nil
		}
		port := service.Spec.Ports[at].Name
		if !slices.ContainsFunc(found, func(s *discoveryv1.EndpointSlice) bool { return isReadyAt(s, port) }) {
			return "MissingEndpoints",
				fmt.Sprintf("endpointslices for %s have no addresses with port name %q", name, port), nil
		}
	}
	return "FailedDiscoveryCheck", "this API server does not forward requests to " + name, nil
}

// isReadyAt reports whether an EndpointSlice has a ready endpoint and a port of this name.
func isReadyAt(slice *discoveryv1.EndpointSlice, port string) bool {
	isReady := func(e discoveryv1.Endpoint) bool { return ptr.Deref(e.Conditions.Ready, true) }
	isPort := func(p discoveryv1.EndpointPort) bool { return ptr.Deref(p.Name, "") == port }
	return slices.ContainsFunc(slice.Endpoints, isReady) && slices.ContainsFunc(slice.Ports, isPort)
}
