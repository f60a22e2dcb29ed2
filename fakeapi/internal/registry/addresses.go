package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	genericregistry "k8s.io/apiserver/pkg/registry/generic/registry"
	"k8s.io/apiserver/pkg/registry/rest"
	networkinginformers "k8s.io/client-go/informers/networking/v1"
	networkingv1client "k8s.io/client-go/kubernetes/typed/networking/v1"
	networkinglisters "k8s.io/client-go/listers/networking/v1"
	"k8s.io/client-go/tools/cache"
	api "k8s.io/kubernetes/pkg/apis/core"
	"k8s.io/kubernetes/pkg/apis/networking"
	"k8s.io/kubernetes/pkg/registry/core/service/ipallocator"
	"k8s.io/kubernetes/pkg/registry/core/service/portallocator"
	servicestorage "k8s.io/kubernetes/pkg/registry/core/service/storage"
	netutils "k8s.io/utils/net"
)

// addServices adds the storages of Services.
func (r *Registry) addServices(built map[string]rest.Storage, pods servicestorage.PodStorage) error {
	ports, err := r.nodePorts()
	if err != nil {
		return err
	}
	options, err := r.optionsFor("").GetRESTOptions(corev1.Resource("services"), &api.Service{})
	if err != nil {
		return err
	}
	client, err := networkingv1client.NewForConfigAndClient(r.Loopback())
	if err != nil {
		return err
	}
	allocatorsFor := func(service runtime.Object) map[api.IPFamily]ipallocator.Interface {
		allocators := map[api.IPFamily]ipallocator.Interface{}
		for _, network := range r.options.ServiceRanges {
			family := familyOf(network.IP)
			allocators[family] = clusterIPs{registry: r, client: client, family: family, service: service}
		}
		return allocators
	}
	primary := familyOf(r.options.ServiceRanges[0].IP)
	services, status, proxy, err := servicestorage.NewREST(options, primary, allocatorsFor(nil), ports,
		endpointSlices{r}, pods, proxyTransport)
	if err != nil {
		return err
	}
	built["services"], built["services/status"], built["services/proxy"] = services, status, proxy

	// An allocator must know the Service, because an IPAddress names it in parentRef. Kubernetes'
	// storage passes the Service only to an ipallocator.MetaAllocator, which is not used here
	// because it needs informers and holds a lock while it writes. So each write gets new
	// allocators that already know its Service.
	storageFor := func(service runtime.Object) *servicestorage.REST {
		storage, _, _, _ := servicestorage.NewREST(options, primary, allocatorsFor(service), ports, nil, nil, nil)
		return storage // NewREST has accepted the options above
	}
	services.BeginCreate = func(
		ctx context.Context, service runtime.Object, options *metav1.CreateOptions,
	) (genericregistry.FinishFunc, error) {
		finish, err := storageFor(service).BeginCreate(ctx, service, options)
		return withoutCommit(finish), err
	}
	services.BeginUpdate = func(
		ctx context.Context, service, old runtime.Object, options *metav1.UpdateOptions,
	) (genericregistry.FinishFunc, error) {
		finish, err := storageFor(service).BeginUpdate(ctx, service, old, options)
		if onlyAllocates(service.(*api.Service), old.(*api.Service)) {
			finish = withoutCommit(finish)
		}
		return finish, err
	}
	return nil
}

// withoutCommit returns a function that finishes only a write of a Service that failed. Use it for
// writes that release no address and no port: all that their commit does is to print the new
// addresses with the global klog, past Options.Logger.
func withoutCommit(finish genericregistry.FinishFunc) genericregistry.FinishFunc {
	return func(ctx context.Context, success bool) {
		if !success {
			finish(ctx, success)
		}
	}
}

// onlyAllocates reports whether an update gives a Service a cluster IP, and cannot release a node port.
func onlyAllocates(service, old *api.Service) bool {
	hasNodePorts := old.Spec.Type == api.ServiceTypeNodePort || old.Spec.Type == api.ServiceTypeLoadBalancer
	return len(service.Spec.ClusterIPs) > len(old.Spec.ClusterIPs) && !hasNodePorts
}

// nodePorts returns a node port allocator. It marks the ports of stored Services as used, which
// matters after a restart.
func (r *Registry) nodePorts() (portallocator.Interface, error) {
	ports, err := portallocator.NewInMemory(nodePortRange)
	if err != nil {
		return nil, err
	}
	stored, err := r.builtinTable(corev1.Resource("services"), &api.Service{}).list("")
	for _, object := range stored {
		// Allocate fails for the port 0, and for a port that a Service uses for two protocols.
		spec := &object.(*api.Service).Spec
		_ = ports.Allocate(int(spec.HealthCheckNodePort))
		for _, port := range spec.Ports {
			_ = ports.Allocate(int(port.NodePort))
		}
	}
	return ports, err
}

// checkRanges returns an error if no Service could get an address from one of the ranges.
func checkRanges(ranges []net.IPNet) error {
	for i, network := range ranges {
		if ones, bits := network.Mask.Size(); bits-ones < 2 || bits-ones > 64 {
			return fmt.Errorf("%s is too small or too large: want 2 to 64 bits for addresses", &network)
		}
		if i > 1 || (i == 1 && familyOf(network.IP) == familyOf(ranges[0].IP)) {
			return fmt.Errorf("%s is one too many: want at most one for IPv4 and one for IPv6", &network)
		}
	}
	return nil
}

func familyOf(ip net.IP) api.IPFamily {
	if netutils.IsIPv6(ip) {
		return api.IPv6Protocol
	}
	return api.IPv4Protocol
}

// AddressOf returns the IPAddress for a cluster IP of a Service.
func AddressOf(service *corev1.Service, ip string) *networkingv1.IPAddress {
	return &networkingv1.IPAddress{
		ObjectMeta: metav1.ObjectMeta{Name: ip, Labels: map[string]string{
			networkingv1.LabelIPAddressFamily: string(familyOf(net.ParseIP(ip))),
			networkingv1.LabelManagedBy:       ipallocator.ControllerName,
		}},
		Spec: networkingv1.IPAddressSpec{ParentRef: &networkingv1.ParentReference{
			Resource: "services", Namespace: service.Namespace, Name: service.Name,
		}},
	}
}

// clusterIPs allocates addresses from the stored ServiceCIDRs by creating IPAddresses. It has the
// methods that the storage of Services uses.
type clusterIPs struct {
	ipallocator.Interface // nil

	registry *Registry
	client   networkingv1client.NetworkingV1Interface
	family   api.IPFamily
	// service is the *api.Service that gets the addresses, or nil if they are only released.
	service  runtime.Object
	isDryRun bool
}

// DryRun implements ipallocator.Interface.
func (c clusterIPs) DryRun() ipallocator.Interface {
	c.isDryRun = true
	return c
}

// Allocate implements ipallocator.Interface.
func (c clusterIPs) Allocate(ip net.IP) error {
	ranges, err := c.ranges()
	for _, allocator := range ranges {
		switch outOfRange := allocator.DryRun().Allocate(ip); {
		case outOfRange != nil && c.isDryRun: // only a dry run gets the error of a range
			err = cmp.Or(err, outOfRange)
		case outOfRange != nil:
		case c.isDryRun:
			return nil
		default:
			return allocator.AllocateService(c.service.(*api.Service), ip)
		}
	}
	return cmp.Or(err, ipallocator.ErrMismatchedNetwork)
}

// AllocateNext implements ipallocator.Interface.
func (c clusterIPs) AllocateNext() (net.IP, error) {
	ranges, err := c.ranges()
	for _, allocator := range ranges {
		if c.isDryRun {
			return allocator.DryRun().AllocateNext()
		}
		if ip, err := allocator.AllocateNextService(c.service.(*api.Service)); !errors.Is(err, ipallocator.ErrFull) {
			return ip, err
		}
	}
	return nil, cmp.Or(err, ipallocator.ErrFull)
}

// Release implements ipallocator.Interface.
func (c clusterIPs) Release(ip net.IP) error {
	if !c.isDryRun && c.client.IPAddresses().Delete(context.Background(), ip.String(), metav1.DeleteOptions{}) != nil {
		c.registry.hooks.NotReleased(ip.String())
	}
	return nil
}

// ranges returns an allocator for each range of the family in the ServiceCIDRs that are ready.
func (c clusterIPs) ranges() ([]*ipallocator.Allocator, error) {
	stored, err := c.registry.builtinTable(networkingv1.Resource("servicecidrs"), &networking.ServiceCIDR{}).list("")
	if err != nil {
		return nil, err
	}
	var allocators []*ipallocator.Allocator
	for _, object := range stored {
		ranges := object.(*networking.ServiceCIDR)
		ready := meta.FindStatusCondition(ranges.Status.Conditions, networkingv1.ServiceCIDRConditionReady)
		if ranges.DeletionTimestamp != nil || (ready != nil && ready.Status != metav1.ConditionTrue) {
			continue
		}
		for _, text := range ranges.Spec.CIDRs {
			_, network, err := netutils.ParseCIDRSloppy(text)
			if err != nil || familyOf(network.IP) != c.family {
				continue
			}
			// As in a cluster, a range that is too large has no effect.
			allocator, err := ipallocator.NewIPAllocator(network, c.client, addressSource{r: c.registry})
			if err == nil {
				allocators = append(allocators, allocator)
			}
		}
	}
	return allocators, nil
}

// addressSource is an informer that gives an allocator the stored IPAddresses.
type addressSource struct {
	cache.SharedIndexInformer // nil
	r                         *Registry
}

var _ networkinginformers.IPAddressInformer = addressSource{}

func (s addressSource) Informer() cache.SharedIndexInformer       { return s }
func (s addressSource) Lister() networkinglisters.IPAddressLister { return s }
func (s addressSource) HasSynced() bool                           { return true }

func (s addressSource) Get(name string) (*networkingv1.IPAddress, error) {
	return storedObject[*networkingv1.IPAddress](context.Background(), s.r.Sources(), networkingv1.SchemeGroupVersion,
		"IPAddress", "", name)
}

// List always returns an empty list, to save time. The allocator calls it after each write, but
// only to count the addresses for its metrics.
func (s addressSource) List(labels.Selector) ([]*networkingv1.IPAddress, error) { return nil, nil }
