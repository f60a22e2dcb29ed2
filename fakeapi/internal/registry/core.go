package registry

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/labels"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/server/egressselector"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	admissionregistrationclient "k8s.io/client-go/kubernetes/typed/admissionregistration/v1"
	policyclient "k8s.io/client-go/kubernetes/typed/policy/v1"
	"k8s.io/kubernetes/pkg/features"
	kubelet "k8s.io/kubernetes/pkg/kubelet/client"
	"k8s.io/kubernetes/pkg/probe"
	"k8s.io/kubernetes/pkg/registry/core/componentstatus"
	configmapstorage "k8s.io/kubernetes/pkg/registry/core/configmap/storage"
	endpointsstorage "k8s.io/kubernetes/pkg/registry/core/endpoint/storage"
	eventstorage "k8s.io/kubernetes/pkg/registry/core/event/storage"
	limitrangestorage "k8s.io/kubernetes/pkg/registry/core/limitrange/storage"
	namespacestorage "k8s.io/kubernetes/pkg/registry/core/namespace/storage"
	nodestorage "k8s.io/kubernetes/pkg/registry/core/node/storage"
	volumestorage "k8s.io/kubernetes/pkg/registry/core/persistentvolume/storage"
	claimstorage "k8s.io/kubernetes/pkg/registry/core/persistentvolumeclaim/storage"
	podstorage "k8s.io/kubernetes/pkg/registry/core/pod/storage"
	podtemplatestorage "k8s.io/kubernetes/pkg/registry/core/podtemplate/storage"
	controllerstorage "k8s.io/kubernetes/pkg/registry/core/replicationcontroller/storage"
	quotastorage "k8s.io/kubernetes/pkg/registry/core/resourcequota/storage"
	secretstorage "k8s.io/kubernetes/pkg/registry/core/secret/storage"
	accountstorage "k8s.io/kubernetes/pkg/registry/core/serviceaccount/storage"
	"k8s.io/kubernetes/pkg/serviceaccount"
)

// defaultServiceRange is the range of cluster IPs, the same as that of envtest.
var defaultServiceRange = net.IPNet{IP: net.IPv4(10, 0, 0, 0).To4(), Mask: net.CIDRMask(24, 32)}

// nodePortRange is the range of node ports, the default of a kube-apiserver.
var nodePortRange = utilnet.PortRange{Base: 30000, Size: 2768}

// coreStorages returns the storages of the core group. The provider in k8s.io/kubernetes cannot be
// used because it allocates node ports in etcd.
func (r *Registry) coreStorages() (storages, error) {
	options := r.optionsFor("")
	built := map[string]rest.Storage{"componentstatuses": componentstatus.NewStorage(
		func() map[string]componentstatus.Server {
			return map[string]componentstatus.Server{"etcd-0": healthy{}}
		})}
	var failure error
	// add adds storages to built, or keeps the error.
	add := func(err error, storages map[string]rest.Storage) {
		if err != nil && failure == nil {
			failure = err
			return
		}
		maps.Copy(built, storages)
	}

	configMaps, err := configmapstorage.NewREST(options)
	add(err, map[string]rest.Storage{"configmaps": configMaps})
	endpoints, err := endpointsstorage.NewREST(options)
	add(err, map[string]rest.Storage{"endpoints": endpoints})
	events, err := eventstorage.NewREST(options, uint64(time.Hour.Seconds()))
	add(err, map[string]rest.Storage{"events": events})
	limitRanges, err := limitrangestorage.NewREST(options)
	add(err, map[string]rest.Storage{"limitranges": limitRanges})
	templates, err := podtemplatestorage.NewREST(options)
	add(err, map[string]rest.Storage{"podtemplates": templates})
	secrets, err := secretstorage.NewREST(options)
	add(err, map[string]rest.Storage{"secrets": secrets})
	quotas, quotaStatus, err := quotastorage.NewREST(options)
	add(err, map[string]rest.Storage{"resourcequotas": quotas, "resourcequotas/status": quotaStatus})
	volumes, volumeStatus, err := volumestorage.NewREST(options)
	add(err, map[string]rest.Storage{"persistentvolumes": volumes, "persistentvolumes/status": volumeStatus})
	claims, claimStatus, err := claimstorage.NewREST(options)
	add(err, map[string]rest.Storage{"persistentvolumeclaims": claims, "persistentvolumeclaims/status": claimStatus})
	controllers, err := controllerstorage.NewStorage(options)
	add(err, map[string]rest.Storage{
		"replicationcontrollers": controllers.Controller, "replicationcontrollers/status": controllers.Status,
		"replicationcontrollers/scale": controllers.Scale,
	})
	namespaces, namespaceStatus, finalize, err := namespacestorage.NewREST(options)
	add(err, map[string]rest.Storage{"namespaces": namespaces, "namespaces/status": namespaceStatus,
		"namespaces/finalize": finalize})
	if failure != nil {
		return nil, failure
	}
	return storages{"v1": built}, r.addPodsAndServices(built, secrets)
}

// healthy is the health check behind the ComponentStatus etcd-0. It always succeeds, because the
// store is in this process.
type healthy struct{}

// DoServerCheck implements componentstatus.Server.
func (healthy) DoServerCheck() (probe.Result, string, error) { return probe.Success, "ok", nil }

// proxyTransport rejects every connection to a node, pod or service. Their addresses may belong to
// other machines.
var proxyTransport http.RoundTripper = &http.Transport{DialContext: dialNothing}

func dialNothing(_ context.Context, _, address string) (net.Conn, error) {
	return nil, fmt.Errorf("dialing %s: no containers run, so no node, pod or endpoint answers", address)
}

// addPodsAndServices adds the storages of nodes, pods, services and service accounts, which depend
// on each other.
func (r *Registry) addPodsAndServices(built map[string]rest.Storage, secrets rest.Getter) error {
	options := r.optionsFor("")
	config, client := r.Loopback()
	addressTypes := []string{"Hostname", "InternalDNS", "InternalIP", "ExternalDNS", "ExternalIP"}
	if r.options.Services.OnlyAddresses {
		addressTypes = nil // the proxy of nodes would send a DNS query for the address
	}
	nodes, err := nodestorage.NewStorage(options, kubelet.KubeletClientConfig{
		Port: 10250, PreferredAddressTypes: addressTypes, HTTPTimeout: 5 * time.Second,
		Lookup: func(egressselector.NetworkContext) (utilnet.DialFunc, error) { return dialNothing, nil },
	}, proxyTransport)
	if err != nil {
		return err
	}
	built["nodes"], built["nodes/status"], built["nodes/proxy"] = nodes.Node, nodes.Status, nodes.Proxy

	budgets, err := policyclient.NewForConfigAndClient(config, client)
	if err != nil {
		return err
	}
	pods, err := podstorage.NewStorage(options, nodes.KubeletConnectionInfo, proxyTransport, budgets,
		r.hooks.Authorizer)
	if err != nil {
		return err
	}
	maps.Copy(built, map[string]rest.Storage{
		"pods": pods.Pod, "pods/status": pods.Status, "pods/ephemeralcontainers": pods.EphemeralContainers,
		"pods/binding": pods.Binding, "bindings": pods.LegacyBinding, "pods/eviction": pods.Eviction,
		"pods/log": pods.Log, "pods/exec": pods.Exec, "pods/attach": pods.Attach, "pods/portforward": pods.PortForward,
		"pods/proxy": pods.Proxy,
	})
	if utilfeature.DefaultFeatureGate.Enabled(features.InPlacePodVerticalScaling) {
		built["pods/resize"] = pods.Resize
	}

	webhooks, err := admissionregistrationclient.NewForConfigAndClient(config, client)
	if err != nil {
		return err
	}
	serviceAccounts, err := accountstorage.NewREST(options, r.options.Tokens.generator, r.options.Tokens.audiences,
		r.hooks.Authorizer, r.options.Tokens.maxExpiration, pods.Pod, secrets, nodes.Node,
		webhooks.ValidatingWebhookConfigurations(), webhooks.MutatingWebhookConfigurations(),
		true, serviceaccount.ExpirationExtensionSeconds*time.Second)
	if err != nil {
		return err
	}
	built["serviceaccounts"], built["serviceaccounts/token"] = serviceAccounts, serviceAccounts.Token

	return r.addServices(built, pods.Pod)
}

// endpointSlices implements the lookup for the proxy subresource of services.
type endpointSlices struct{ registry *Registry }

// GetEndpointSlices implements proxy.EndpointSliceGetter.
func (e endpointSlices) GetEndpointSlices(namespace, service string) ([]*discoveryv1.EndpointSlice, error) {
	selector := labels.SelectorFromSet(labels.Set{discoveryv1.LabelServiceName: service})
	stored, err := e.registry.Sources().ListObjects(context.Background(),
		discoveryv1.SchemeGroupVersion.WithKind("EndpointSlice"), namespace, selector)
	if err != nil {
		return nil, err
	}
	slices := make([]*discoveryv1.EndpointSlice, len(stored))
	for i, object := range stored {
		slices[i] = object.(*discoveryv1.EndpointSlice)
	}
	return slices, nil
}
