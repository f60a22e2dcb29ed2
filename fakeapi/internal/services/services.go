// Package services finds the network addresses of the services that admission webhooks and
// conversion webhooks name in clientConfig.service, and configures the connections to all webhooks.
package services

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apiserver/pkg/util/proxy"
	"k8s.io/apiserver/pkg/util/webhook"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/lookup"
)

// ErrNoAddress means that a service has only in-cluster addresses, such as a cluster IP. The server
// does not connect to these, because no pods run.
var ErrNoAddress = errors.New("no address for the service")

// Resolver returns the addresses of services. It is safe for concurrent use.
type Resolver struct {
	// Addresses maps "namespace/name:port" or "namespace/name" to "host:port". An entry takes
	// precedence over the stored service. A key "host:port" redirects the webhooks whose URL has
	// this host and port.
	Addresses map[string]string
	// OnlyAddresses means that admission webhooks without an entry in Addresses or Handlers are
	// skipped, and that connections to other addresses fail.
	OnlyAddresses bool
	// Objects finds services and their endpoints. If Objects is nil, no services are stored.
	Objects lookup.Objects
	// Dial connects to webhooks. The default is a net.Dialer.
	Dial utilnet.DialFunc
	// Handlers receive the calls to their addresses. The field may be nil.
	Handlers *Handlers
}

var _ webhook.ServiceResolver = Resolver{}

// ResolveEndpoint implements webhook.ServiceResolver.
func (r Resolver) ResolveEndpoint(namespace, name string, port int32) (*url.URL, error) {
	address, err := r.Resolve(context.Background(), namespace, name, port)
	if err != nil {
		return nil, err
	}
	return &url.URL{Scheme: "https", Host: address}, nil
}

// Address returns the address of the handler for a port of a service, or its entry in Addresses, or "".
func (r Resolver) Address(namespace, name string, port int32) string {
	inCluster := net.JoinHostPort(name+"."+namespace+".svc", strconv.Itoa(int(port)))
	if r.Handlers.For(inCluster) != nil {
		return inCluster
	}
	service := namespace + "/" + name
	return cmp.Or(r.Addresses[service+":"+strconv.Itoa(int(port))], r.Addresses[service])
}

// Resolve returns the address of a port of a service, in the form "host:port". This is the result
// of Address, or else the external name or a loopback endpoint of the stored service. Where a
// kube-apiserver uses the cluster IP, Resolve returns ErrNoAddress: that IP can belong to any machine
// in the user's network. The other errors are those of a kube-apiserver.
func (r Resolver) Resolve(ctx context.Context, namespace, name string, port int32) (string, error) {
	if address := r.Address(namespace, name, port); address != "" {
		return address, nil
	}
	notFound := apierrors.NewNotFound(corev1.Resource("service"), name)
	if r.Objects == nil {
		return "", notFound
	}
	object, err := r.Objects.Object(ctx, corev1.SchemeGroupVersion.WithKind("Service"), namespace, name)
	if apierrors.IsNotFound(err) {
		return "", notFound
	}
	if err != nil {
		return "", err
	}
	service := object.(*corev1.Service)
	switch service.Spec.Type {
	case corev1.ServiceTypeExternalName:
		return net.JoinHostPort(service.Spec.ExternalName, strconv.Itoa(int(port))), nil
	case corev1.ServiceTypeClusterIP, corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeNodePort:
	default:
		return "", fmt.Errorf("unsupported service type %q", service.Spec.Type)
	}
	if service.Spec.Type == corev1.ServiceTypeClusterIP && service.Spec.ClusterIP == corev1.ClusterIPNone {
		return "", errors.New(`cannot route to service with ClusterIP "None"`)
	}
	for _, served := range service.Spec.Ports {
		if served.Port == port {
			return r.loopbackEndpoint(ctx, service, served)
		}
	}
	reason := fmt.Sprintf("no service port %d found for service %q", port, service.Name)
	return "", apierrors.NewServiceUnavailable(reason)
}

// loopbackEndpoint returns a ready endpoint of a port that has a loopback address. As in a cluster,
// the API rejects such an address in an EndpointSlice of type IPv4 or IPv6, so a test must store
// that slice with fakeapi.Server.StoreRaw.
func (r Resolver) loopbackEndpoint(
	ctx context.Context, service *corev1.Service, port corev1.ServicePort,
) (string, error) {
	objects, err := r.Objects.ListObjects(ctx, discoveryv1.SchemeGroupVersion.WithKind("EndpointSlice"),
		service.Namespace, labels.SelectorFromSet(labels.Set{discoveryv1.LabelServiceName: service.Name}))
	if err != nil {
		return "", err
	}
	var slices []*discoveryv1.EndpointSlice
	for _, object := range objects {
		slices = append(slices, object.(*discoveryv1.EndpointSlice))
	}
	isLoopback := func(endpoint *discoveryv1.Endpoint) bool {
		return len(endpoint.Addresses) > 0 && net.ParseIP(endpoint.Addresses[0]).IsLoopback()
	}
	address, err := proxy.RandomEndpoint(service.Name, slices, port.Name, corev1.IPFamilyUnknown, isLoopback)
	if err != nil {
		key := fmt.Sprintf("%s/%s:%d", service.Namespace, service.Name, port.Port)
		return "", fmt.Errorf("%w %s: no containers run; use --service %s=HOST:PORT (in Go: Options.ServiceAddresses)",
			ErrNoAddress, key, key)
	}
	return address, nil
}
