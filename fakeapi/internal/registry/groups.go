package registry

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	admissionregistrationv1beta1 "k8s.io/api/admissionregistration/v1beta1"
	appsv1beta1 "k8s.io/api/apps/v1beta1"
	appsv1beta2 "k8s.io/api/apps/v1beta2"
	extensionsv1beta1 "k8s.io/api/extensions/v1beta1"
	apiextensionsserver "k8s.io/apiextensions-apiserver/pkg/apiserver"
	"k8s.io/apiextensions-apiserver/pkg/registry/customresourcedefinition"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/runtime/serializer/cbor"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/apiserver/pkg/features"
	"k8s.io/apiserver/pkg/registry/generic"
	"k8s.io/apiserver/pkg/registry/rest"
	genericapiserver "k8s.io/apiserver/pkg/server"
	serveroptions "k8s.io/apiserver/pkg/server/options"
	"k8s.io/apiserver/pkg/server/resourceconfig"
	serverstorage "k8s.io/apiserver/pkg/server/storage"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/discovery"
	aggregatorscheme "k8s.io/kube-aggregator/pkg/apiserver/scheme"
	apiservicerest "k8s.io/kube-aggregator/pkg/registry/apiservice/rest"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
	admissionregistrationrest "k8s.io/kubernetes/pkg/registry/admissionregistration/rest"
	policystorage "k8s.io/kubernetes/pkg/registry/admissionregistration/validatingadmissionpolicy/storage"
	apiserverinternalrest "k8s.io/kubernetes/pkg/registry/apiserverinternal/rest"
	authenticationrest "k8s.io/kubernetes/pkg/registry/authentication/rest"
	authorizationrest "k8s.io/kubernetes/pkg/registry/authorization/rest"
	autoscalingrest "k8s.io/kubernetes/pkg/registry/autoscaling/rest"
	batchrest "k8s.io/kubernetes/pkg/registry/batch/rest"
	certificatesrest "k8s.io/kubernetes/pkg/registry/certificates/rest"
	coordinationrest "k8s.io/kubernetes/pkg/registry/coordination/rest"
	discoveryrest "k8s.io/kubernetes/pkg/registry/discovery/rest"
	eventsrest "k8s.io/kubernetes/pkg/registry/events/rest"
	flowcontrolrest "k8s.io/kubernetes/pkg/registry/flowcontrol/rest"
	lifecyclerest "k8s.io/kubernetes/pkg/registry/lifecycle/rest"
	networkingrest "k8s.io/kubernetes/pkg/registry/networking/rest"
	noderest "k8s.io/kubernetes/pkg/registry/node/rest"
	policyrest "k8s.io/kubernetes/pkg/registry/policy/rest"
	clusterrolestorage "k8s.io/kubernetes/pkg/registry/rbac/clusterrole/policybased"
	rbacrest "k8s.io/kubernetes/pkg/registry/rbac/rest"
	resourcerest "k8s.io/kubernetes/pkg/registry/resource/rest"
	schedulingrest "k8s.io/kubernetes/pkg/registry/scheduling/rest"
	storagerest "k8s.io/kubernetes/pkg/registry/storage/rest"
	storagemigrationrest "k8s.io/kubernetes/pkg/registry/storagemigration/rest"
)

// storages holds the REST storages of an API group by version and path, such as deployments/status.
type storages map[string]map[string]rest.Storage

// group is an API group of built-in kinds.
type group struct {
	name string
	// versions are the served versions, the preferred one first.
	versions []string
	// load returns the resources, sorted by version and path, and an index of them. It builds them
	// once.
	load func() ([]*Resource, map[address]*Resource)
}

func (g *group) lookup(at address) (*Resource, bool) {
	if !slices.Contains(g.versions, at.resource.Version) {
		return nil, false
	}
	_, index := g.load()
	found, ok := index[at]
	return found, ok
}

func (g *group) forKind(gvk schema.GroupVersionKind) (*Resource, bool) {
	if !slices.Contains(g.versions, gvk.Version) {
		return nil, false
	}
	resources, _ := g.load()
	return forKind(resources, gvk)
}

func forKind(resources []*Resource, gvk schema.GroupVersionKind) (*Resource, bool) {
	i := slices.IndexFunc(resources, func(r *Resource) bool { return r.GVK == gvk && r.Subresource == "" })
	if i < 0 {
		return nil, false
	}
	return resources[i], true
}

// codecs encode, convert and default the objects of a group.
type codecs struct {
	scheme     *runtime.Scheme
	serializer serializer.CodecFactory
	parameters runtime.ParameterCodec
}

// Kubernetes has three schemes for its built-in kinds.
var (
	builtinCodecs = sync.OnceValue(func() codecs {
		return newCodecs(legacyscheme.Scheme, legacyscheme.ParameterCodec)
	})
	extensionCodecs = sync.OnceValue(func() codecs {
		return newCodecs(apiextensionsserver.Scheme, runtime.NewParameterCodec(apiextensionsserver.Scheme))
	})
	registrationCodecs = sync.OnceValue(func() codecs {
		return newCodecs(aggregatorscheme.Scheme, runtime.NewParameterCodec(aggregatorscheme.Scheme))
	})
)

func newCodecs(scheme *runtime.Scheme, parameters runtime.ParameterCodec) codecs {
	return codecs{scheme, NewCodecFactory(scheme,
		serializer.WithStreamingCollectionEncodingToJSON(), serializer.WithStreamingCollectionEncodingToProtobuf()),
		parameters}
}

// NewCodecFactory returns the codecs of a scheme for all media types that the feature gates enable.
func NewCodecFactory(scheme *runtime.Scheme, options ...serializer.CodecFactoryOptionsMutator) serializer.CodecFactory {
	if utilfeature.DefaultFeatureGate.Enabled(features.CBORServingAndStorage) {
		options = append(options, serializer.WithSerializer(cbor.NewSerializerInfo))
	}
	return serializer.NewCodecFactory(scheme, options...)
}

// provider creates the storages of an API group. Each group in k8s.io/kubernetes/pkg/registry has
// one.
type provider interface {
	GroupName() string
	NewRESTStorage(serverstorage.APIResourceConfigSource, generic.RESTOptionsGetter) (genericapiserver.APIGroupInfo,
		error)
}

// builtinGroups returns the built-in groups in the order of discovery.
func (r *Registry) builtinGroups() []*group {
	provided := func(name string, newProvider func() provider) *group {
		return r.newGroup(name, builtinCodecs, func() (storages, error) { return r.provide(newProvider()) })
	}
	return []*group{
		r.newGroup("", builtinCodecs, r.coreStorages),
		r.newGroup("apiregistration.k8s.io", registrationCodecs, r.registrationStorages),
		r.newGroup("extensions", builtinCodecs, r.extensionsStorages),
		r.newGroup("apps", builtinCodecs, r.appsStorages),
		provided("events.k8s.io", func() provider { return eventsrest.RESTStorageProvider{} }),
		provided("authentication.k8s.io", func() provider {
			return authenticationrest.RESTStorageProvider{Authenticator: r.hooks.Authenticator,
				APIAudiences: r.options.Tokens.audiences}
		}),
		provided("authorization.k8s.io", func() provider {
			return authorizationrest.RESTStorageProvider{
				Authorizer: r.hooks.Authorizer, RuleResolver: r.hooks.Authorizer}
		}),
		provided("autoscaling", func() provider { return autoscalingrest.RESTStorageProvider{} }),
		provided("batch", func() provider { return batchrest.RESTStorageProvider{} }),
		provided("certificates.k8s.io", func() provider {
			return certificatesrest.RESTStorageProvider{Authorizer: r.hooks.Authorizer}
		}),
		provided("networking.k8s.io", func() provider { return networkingrest.RESTStorageProvider{} }),
		provided("policy", func() provider { return policyrest.RESTStorageProvider{} }),
		r.newGroup("rbac.authorization.k8s.io", builtinCodecs, r.roleStorages),
		provided("storage.k8s.io", func() provider { return storagerest.RESTStorageProvider{} }),
		r.newGroup("admissionregistration.k8s.io", builtinCodecs, r.admissionStorages),
		r.newGroup("apiextensions.k8s.io", extensionCodecs, r.crdStorages),
		provided("scheduling.k8s.io", func() provider { return schedulingrest.RESTStorageProvider{} }),
		provided("coordination.k8s.io", func() provider { return coordinationrest.RESTStorageProvider{} }),
		provided("node.k8s.io", func() provider { return noderest.RESTStorageProvider{} }),
		provided("discovery.k8s.io", func() provider { return discoveryrest.StorageProvider{} }),
		provided("resource.k8s.io", func() provider {
			return resourcerest.RESTStorageProvider{
				NamespaceClient: r.coreClient().Namespaces(), Authorizer: r.hooks.Authorizer,
			}
		}),
		provided("flowcontrol.apiserver.k8s.io", func() provider { return flowcontrolrest.RESTStorageProvider{} }),
		provided("storagemigration.k8s.io", func() provider { return storagemigrationrest.RESTStorageProvider{} }),
		provided("internal.apiserver.k8s.io", func() provider { return apiserverinternalrest.StorageProvider{} }),
		provided("lifecycle.k8s.io", func() provider { return lifecyclerest.RESTStorageProvider{} }),
	}
}

// newGroup returns a group that builds its storages when it is first used.
func (r *Registry) newGroup(name string, codecs func() codecs, build func() (storages, error)) *group {
	g := &group{name: name}
	for _, gv := range codecs().scheme.PrioritizedVersionsForGroup(name) {
		if serves(r.enabled, gv) {
			g.versions = append(g.versions, gv.Version)
		}
	}
	slices.SortFunc(g.versions, func(a, b string) int { return version.CompareKubeAwareVersionStrings(b, a) })
	g.load = sync.OnceValues(func() ([]*Resource, map[address]*Resource) {
		built, err := build()
		if err != nil {
			panic(fmt.Sprintf("storage of API group %q: %v", name, err)) // does not depend on user input
		}
		var resources []*Resource
		index := map[address]*Resource{}
		for _, served := range g.versions {
			for _, path := range slices.Sorted(maps.Keys(built[served])) {
				resource, err := r.newResource(codecs(), schema.GroupVersion{Group: name, Version: served}, path,
					built[served])
				if err != nil {
					panic(fmt.Sprintf("resource %s in %s/%s: %v", path, name, served, err))
				}
				resources = append(resources, resource)
				index[address{resource.GVR, resource.Subresource}] = resource
				r.equivalents.RegisterKindFor(resource.GVR, resource.Subresource, resource.GVK)
			}
		}
		return resources, index
	})
	return g
}

// provide returns the storages of the enabled versions, without kinds that this release has
// removed.
func (r *Registry) provide(p provider) (storages, error) {
	info, err := p.NewRESTStorage(r.enabled, r.optionsFor(""))
	if err != nil {
		return nil, err
	}
	_, emulated := releases()
	evaluator, err := genericapiserver.NewResourceExpirationEvaluator(emulated)
	if err != nil {
		return nil, err
	}
	built := info.VersionedResourcesStorageMap
	return built, evaluator.RemoveUnavailableKinds(p.GroupName(), legacyscheme.Scheme, built, r.enabled)
}

func (r *Registry) registrationStorages() (storages, error) {
	return apiservicerest.NewRESTStorage(r.enabled, r.optionsFor("apiregistration.k8s.io"),
		false).VersionedResourcesStorageMap, nil
}

func (r *Registry) crdStorages() (storages, error) {
	crds, err := customresourcedefinition.NewREST(apiextensionsserver.Scheme,
		r.optionsFor("apiextensions.k8s.io"))
	if err != nil {
		return nil, err
	}
	return storages{"v1": {
		"customresourcedefinitions": crds,
		"customresourcedefinitions/status": customresourcedefinition.NewStatusREST(apiextensionsserver.Scheme,
			crds),
	}}, nil
}

func (r *Registry) admissionStorages() (storages, error) {
	config, client := r.Loopback()
	discoveryClient, err := discovery.NewDiscoveryClientForConfigAndClient(config, client)
	if err != nil {
		return nil, err
	}
	built, err := r.provide(admissionregistrationrest.RESTStorageProvider{
		Authorizer: r.hooks.Authorizer, DiscoveryClient: discoveryClient})
	if err != nil {
		return nil, err
	}
	for _, served := range built {
		if policies, ok := served["validatingadmissionpolicies"].(*policystorage.REST); ok {
			served["validatingadmissionpolicies"] = followedPolicies{policies, r}
			served["validatingadmissionpolicies/status"] = followedPolicyStatus{
				served["validatingadmissionpolicies/status"].(*policystorage.StatusREST), r}
		}
	}
	if r.options.V1beta1Configurations {
		return built, r.addV1beta1Configurations(built)
	}
	return built, nil
}

func (r *Registry) roleStorages() (storages, error) {
	built, err := r.provide(rbacrest.RESTStorageProvider{Authorizer: r.hooks.Authorizer})
	if err != nil {
		return nil, err
	}
	if roles, isServed := built["v1"]["clusterroles"].(*clusterrolestorage.Storage); isServed {
		built["v1"]["clusterroles"] = followedRoles{roles, r}
	}
	return built, nil
}

// enabledVersions returns the served versions: all stable ones, as on a kube-apiserver by default,
// changed by the options. It returns an error if RuntimeConfig is invalid.
func enabledVersions(options Options) (*serverstorage.ResourceConfig, error) {
	enabled := serverstorage.NewResourceConfig()
	schemes := []*runtime.Scheme{legacyscheme.Scheme, apiextensionsserver.Scheme, aggregatorscheme.Scheme}
	for _, scheme := range schemes {
		for _, gv := range scheme.PrioritizedVersionsAllGroups() {
			switch {
			case !strings.Contains(gv.Version, "alpha") && !strings.Contains(gv.Version, "beta"):
				enabled.EnableVersions(gv)
			case gv.Group != appsv1beta1.GroupName && gv.Group != extensionsv1beta1.GroupName:
				enabled.DisableVersions(gv) // api/all=true in RuntimeConfig enables them
			}
		}
	}
	flag := serveroptions.APIEnablementOptions{RuntimeConfig: options.RuntimeConfig}
	errs := flag.Validate(legacyscheme.Scheme, apiextensionsserver.Scheme, aggregatorscheme.Scheme)
	for _, scheme := range schemes {
		_, err := resourceconfig.MergeAPIResourceConfigs(enabled, options.RuntimeConfig, scheme)
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	if options.LegacyWorkloads {
		enabled.EnableVersions(appsv1beta1.SchemeGroupVersion, appsv1beta2.SchemeGroupVersion,
			extensionsv1beta1.SchemeGroupVersion)
	}
	if options.V1beta1Configurations {
		enabled.EnableResources(
			admissionregistrationv1beta1.SchemeGroupVersion.WithResource("mutatingwebhookconfigurations"),
			admissionregistrationv1beta1.SchemeGroupVersion.WithResource("validatingwebhookconfigurations"),
		)
	}
	return enabled, nil
}

// serves reports whether a resource of the version is enabled.
func serves(enabled *serverstorage.ResourceConfig, gv schema.GroupVersion) bool {
	if enabled.GroupVersionConfigs[gv] {
		return true
	}
	for resource, on := range enabled.ResourceConfigs {
		if on && resource.GroupVersion() == gv {
			return true
		}
	}
	return false
}

// Scheme returns the scheme of the built-in kinds.
func Scheme() *runtime.Scheme { return legacyscheme.Scheme }
