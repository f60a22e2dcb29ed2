// Package plugins creates the admission plugins that are built into a kube-apiserver, from
// Kubernetes' own code. Package admission implements NamespaceLifecycle and the plugins for webhooks
// and policies itself, so this package returns only their names.
//
// The plugins find stored objects through a [lookup.Objects], not through informers. So a write takes
// effect with the next request, and no plugin needs a goroutine.
package plugins

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/initializer"
	"k8s.io/apiserver/pkg/admission/plugin/resourcequota"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/util/compatibility"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/restmapper"
	basecompatibility "k8s.io/component-base/compatibility"
	kubeoptions "k8s.io/kubernetes/pkg/kubeapiserver/options"
	"k8s.io/kubernetes/plugin/pkg/admission/serviceaccount"

	chain "github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/lookup"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/metrics"
)

// Options configure the plugins.
type Options struct {
	// Enable and Disable change the plugins that run by default.
	Enable, Disable []string
	// AssumeServiceAccounts enables the plugin ServiceAccount, and makes it act as if every service
	// account existed.
	AssumeServiceAccounts bool
	// ConfigFile is the path of an AdmissionConfiguration, or empty.
	ConfigFile string
	// Objects finds stored objects.
	Objects lookup.Objects
	// Configurations are the stored webhook configurations and policies.
	Configurations lookup.Configurations
	// Client sends requests to the API server in which the plugins run.
	Client kubernetes.Interface
	// Authorizer decides whether a user may make a request.
	Authorizer authorizer.Authorizer
	// Metrics counts the attempts to load files with configurations.
	Metrics *metrics.Metrics
}

// New returns the enabled plugins in the order in which a kube-apiserver runs them, and all webhook
// configurations and policies: those that are stored and those in files.
func New(options Options) ([]chain.Plugin, *Configurations, error) {
	configurations := &Configurations{Configurations: options.Configurations}
	if options.AssumeServiceAccounts {
		options.Enable = append(slices.Clone(options.Enable), serviceaccount.PluginName)
		options.Objects = assumedServiceAccounts{options.Objects}
	}
	names, err := enabled(options.Enable, options.Disable)
	if err != nil {
		return nil, nil, err
	}
	configuration, err := readConfiguration(names, options.ConfigFile)
	if err != nil {
		return nil, nil, err
	}
	stored := informerFactory{objects: options.Objects}
	initialize := initializer.New(options.Client, nil, stored, options.Authorizer, utilfeature.DefaultFeatureGate,
		compatibility.DefaultComponentGlobalsRegistry.EffectiveVersionFor(basecompatibility.DefaultKubeComponent),
		nil, restMapper{client: options.Client.Discovery()})
	upstream := registered()
	plugins := make([]chain.Plugin, len(names))
	for i, name := range names {
		plugins[i].Name = name
		config, err := configuration.ConfigFor(name)
		if err != nil {
			return nil, nil, fmt.Errorf("admission plugin %s: %w", name, err)
		}
		switch {
		case name == resourcequota.PluginName:
			plugins[i].Interface, err = newQuotas(config, stored, options.Client)
		case slices.Contains(upstream.Registered(), name):
			plugins[i].Interface, err = upstream.InitPlugin(name, config, initialize)
		case config != nil:
			plugins[i].Credentials, err = configurations.configure(name, config, options.Metrics)
		}
		if err != nil && config != nil {
			err = fmt.Errorf("%s: %s: %w", options.ConfigFile, name, err)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	return plugins, configurations, nil
}

// registered returns the plugins of k8s.io/kubernetes.
var registered = sync.OnceValue(func() *admission.Plugins {
	plugins := admission.NewPlugins()
	kubeoptions.RegisterAllAdmissionPlugins(plugins)
	return plugins
})

// enabled returns the names of the enabled plugins in order.
func enabled(enable, disable []string) ([]string, error) {
	for _, name := range slices.Concat(enable, disable) {
		if !slices.Contains(kubeoptions.AllOrderedPlugins, name) {
			return nil, fmt.Errorf("the admission plugin %q is unknown: want one of %s", name,
				strings.Join(slices.Sorted(slices.Values(kubeoptions.AllOrderedPlugins)), ", "))
		}
		if slices.Contains(enable, name) && slices.Contains(disable, name) {
			return nil, fmt.Errorf("the admission plugin %s is both enabled and disabled", name)
		}
	}
	// Without a controller that creates the service account "default", the plugin ServiceAccount
	// rejects most pods.
	off := kubeoptions.DefaultOffAdmissionPlugins().Insert(serviceaccount.PluginName)
	off.Insert(disable...).Delete(enable...)
	return slices.DeleteFunc(slices.Clone(kubeoptions.AllOrderedPlugins), off.Has), nil
}

// restMapper finds the resources of a kind. It reads the discovery documents each time, so that it
// knows new CustomResourceDefinitions.
type restMapper struct {
	meta.RESTMapper // nil, because plugins call only RESTMappings
	client          discovery.DiscoveryInterface
}

// RESTMappings implements meta.RESTMapper.
func (m restMapper) RESTMappings(kind schema.GroupKind, versions ...string) ([]*meta.RESTMapping, error) {
	groups, err := restmapper.GetAPIGroupResources(m.client)
	if err != nil {
		return nil, err
	}
	return restmapper.NewDiscoveryRESTMapper(groups).RESTMappings(kind, versions...)
}
