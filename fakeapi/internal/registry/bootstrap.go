package registry

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strconv"
	"sync"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/uuid"
	flowcontrolbootstrap "k8s.io/apiserver/pkg/apis/flowcontrol/bootstrap"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/kubernetes/pkg/apis/rbac"
	schedulingv1 "k8s.io/kubernetes/pkg/apis/scheduling/v1"
	"k8s.io/kubernetes/plugin/pkg/auth/authorizer/rbac/bootstrappolicy"
	netutils "k8s.io/utils/net"
)

// Bootstrap creates the objects that every kube-apiserver creates when it starts: namespaces,
// roles, priority classes and others. The address is that of the server. clientAuthority is the PEM
// certificate of the authority that signs client certificates.
//
// It omits a kube-apiserver's Lease, its ConfigMap
// kube-apiserver-legacy-service-account-token-tracking, and the condition Dangling of FlowSchemas.
// The ConfigMap extension-apiserver-authentication contains only clientAuthority, even if the
// server accepts other authorities too.
func (r *Registry) Bootstrap(ctx context.Context, address string, clientAuthority []byte) error {
	service, err := serviceObjects(address, r.options.ServiceRanges, metav1.Now().Rfc3339Copy())
	if err != nil {
		return err
	}
	own, err := internalObjects(append(service, namespaceObjects(clientAuthority)...))
	if err != nil {
		return err
	}
	common, err := commonObjects()
	if err != nil {
		return err
	}
	r.bootstrapping = true
	defer func() { r.bootstrapping = false }()
	for _, object := range slices.Concat(own, common) {
		if err := r.bootstrap(ctx, object); err != nil {
			return fmt.Errorf("create the default objects: %s %s: %w", object.resource,
				accessor(object.Object).GetName(), err)
		}
	}
	return nil
}

// internalObject is an object of a built-in kind in its internal version.
type internalObject struct {
	runtime.Object
	resource schema.GroupResource
}

// internalObjects sets the defaults of objects and converts them to the internal version.
func internalObjects(objects []runtime.Object) ([]internalObject, error) {
	scheme := builtinCodecs().scheme
	converted := make([]internalObject, len(objects))
	for i, object := range objects {
		kinds, _, err := scheme.ObjectKinds(object)
		if err != nil {
			return nil, err
		}
		scheme.Default(object)
		internal, err := scheme.UnsafeConvertToVersion(object,
			schema.GroupVersion{Group: kinds[0].Group, Version: runtime.APIVersionInternal})
		if err != nil {
			return nil, err
		}
		plural, _ := meta.UnsafeGuessKindToResource(kinds[0])
		converted[i] = internalObject{internal, plural.GroupResource()}
	}
	return converted, nil
}

// commonObjects returns the objects that are the same on every server. The process makes them once;
// callers must not change them.
var commonObjects = sync.OnceValues(func() ([]internalObject, error) {
	return internalObjects(slices.Concat(accessObjects(), priorityObjects()))
})

// updatedAtStart lists the resources whose default objects are overwritten at each start. They
// contain the server's address, the cluster IP ranges or the client CA, which can differ from what
// an earlier server stored.
var updatedAtStart = []string{"configmaps", "endpoints", "endpointslices", "servicecidrs", "services"}

// bootstrap stores an object without validation or admission. If the object exists, it reconciles it.
func (r *Registry) bootstrap(ctx context.Context, object internalObject) error {
	wanted := object.DeepCopyObject()
	if role, isRole := wanted.(*rbac.ClusterRole); isRole && role.AggregationRule != nil && r.options.OnlyAPIServer {
		role.Rules = nil
	}
	metadata := accessor(wanted)
	metadata.SetUID(uuid.NewUUID())
	metadata.SetCreationTimestamp(metav1.Now().Rfc3339Copy())
	objects := r.builtinTable(object.resource, newLike(wanted))
	key := objects.key(metadata.GetNamespace(), metadata.GetName())
	err := objects.Create(ctx, key, wanted, nil, 0)
	if !storage.IsExist(err) {
		return err
	}
	return objects.GuaranteedUpdate(ctx, key, newLike(wanted), false, nil,
		storage.SimpleUpdate(func(current runtime.Object) (runtime.Object, error) {
			if slices.Contains(updatedAtStart, object.resource.Resource) {
				*objectMeta(wanted) = *objectMeta(current)
				return wanted, nil
			}
			return current, reconcile(current, wanted)
		}), nil)
}

// objectMeta returns the metadata of an object of a built-in kind.
func objectMeta(object runtime.Object) *metav1.ObjectMeta {
	return object.(metav1.ObjectMetaAccessor).GetObjectMeta().(*metav1.ObjectMeta)
}

// newLike returns an empty object of the same type.
func newLike(object runtime.Object) runtime.Object {
	return reflect.New(reflect.TypeOf(object).Elem()).Interface().(runtime.Object)
}

func namespaceObjects(clientAuthority []byte) []runtime.Object {
	var objects []runtime.Object
	for _, name := range []string{metav1.NamespaceDefault, metav1.NamespaceSystem, metav1.NamespacePublic,
		corev1.NamespaceNodeLease} {
		objects = append(objects, &corev1.Namespace{
			ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelMetadataName: name}},
			Spec:       corev1.NamespaceSpec{Finalizers: []corev1.FinalizerName{corev1.FinalizerKubernetes}},
		})
	}
	return append(objects, &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "extension-apiserver-authentication"},
		Data:       map[string]string{"client-ca-file": string(clientAuthority)},
	})
}

// serviceObjects returns the Service "kubernetes", by which pods reach the server, and the objects
// that belong to it.
func serviceObjects(address string, ranges []net.IPNet, now metav1.Time) ([]runtime.Object, error) {
	const name, portName = "kubernetes", "https"
	host, portText, err := net.SplitHostPort(address)
	if err != nil { // the address of a server without a port is only a name
		host, portText = "127.0.0.1", "443"
	}
	if net.ParseIP(host) == nil {
		host = "127.0.0.1"
	}
	port, err := strconv.ParseInt(portText, 10, 32)
	if err != nil {
		return nil, fmt.Errorf("port of %q: %w", address, err)
	}
	first, err := netutils.GetIndexedIP(&ranges[0], 1)
	if err != nil {
		return nil, fmt.Errorf("range of cluster IPs: %w", err)
	}
	var networks []string
	for _, network := range ranges {
		networks = append(networks, network.String())
	}
	metadata := metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name}
	labeled := metadata
	labeled.Labels = map[string]string{discoveryv1.LabelServiceName: name}
	labeled.Generation = 1
	return []runtime.Object{
		&networkingv1.ServiceCIDR{ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec: networkingv1.ServiceCIDRSpec{CIDRs: networks},
			Status: networkingv1.ServiceCIDRStatus{Conditions: []metav1.Condition{{
				Type: networkingv1.ServiceCIDRConditionReady, Status: metav1.ConditionTrue, LastTransitionTime: now,
				Message: "Kubernetes default Service CIDR is ready",
			}}}},
		AddressOf(&corev1.Service{ObjectMeta: metadata}, first.String()),
		&corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: metadata.Namespace, Name: name,
				Labels: map[string]string{"component": "apiserver", "provider": "kubernetes"}},
			Spec: corev1.ServiceSpec{
				Type: corev1.ServiceTypeClusterIP, ClusterIP: first.String(), ClusterIPs: []string{first.String()},
				IPFamilies:     []corev1.IPFamily{corev1.IPFamily(familyOf(first))},
				IPFamilyPolicy: new(corev1.IPFamilyPolicySingleStack),
				Ports: []corev1.ServicePort{{Name: portName, Protocol: corev1.ProtocolTCP, Port: 443,
					TargetPort: intstr.FromInt32(int32(port))}},
			},
		},
		//nolint:staticcheck // a kube-apiserver still has it
		&corev1.Endpoints{
			ObjectMeta: metav1.ObjectMeta{Namespace: metadata.Namespace, Name: name,
				Labels: map[string]string{discoveryv1.LabelSkipMirror: "true"}},
			//nolint:staticcheck // a kube-apiserver still has it
			Subsets: []corev1.EndpointSubset{{
				Addresses: []corev1.EndpointAddress{{IP: host}},
				Ports:     []corev1.EndpointPort{{Name: portName, Port: int32(port), Protocol: corev1.ProtocolTCP}},
			}},
		},
		&discoveryv1.EndpointSlice{
			ObjectMeta: labeled, AddressType: discoveryv1.AddressTypeIPv4,
			Endpoints: []discoveryv1.Endpoint{{Addresses: []string{host},
				Conditions: discoveryv1.EndpointConditions{Ready: new(true)}}},
			Ports: []discoveryv1.EndpointPort{{Name: new(portName), Port: new(int32(port)),
				Protocol: new(corev1.ProtocolTCP)}},
		},
	}, nil
}

// accessObjects returns the default roles and bindings of Kubernetes.
func accessObjects() []runtime.Object {
	var objects []runtime.Object
	var roles []*rbacv1.ClusterRole
	for _, role := range slices.Concat(bootstrappolicy.ClusterRoles(), bootstrappolicy.ControllerRoles()) {
		objects, roles = append(objects, &role), append(roles, &role)
	}
	slices.SortFunc(roles, func(a, b *rbacv1.ClusterRole) int { return cmp.Compare(a.Name, b.Name) })
	for range 3 { // admin aggregates edit, which aggregates view
		for _, role := range roles {
			role.Rules = AggregatedRules(role, roles)
		}
	}
	for _, binding := range slices.Concat(bootstrappolicy.ClusterRoleBindings(),
		bootstrappolicy.ControllerRoleBindings()) {
		objects = append(objects, &binding)
	}
	for namespace, roles := range bootstrappolicy.NamespaceRoles() {
		for _, role := range roles {
			role.Namespace = namespace
			objects = append(objects, &role)
		}
	}
	for namespace, bindings := range bootstrappolicy.NamespaceRoleBindings() {
		for _, binding := range bindings {
			binding.Namespace = namespace
			objects = append(objects, &binding)
		}
	}
	// The order is fixed so that the objects have the same resource versions in each run.
	slices.SortStableFunc(objects, func(a, b runtime.Object) int {
		return cmp.Or(cmp.Compare(reflect.TypeOf(a).String(), reflect.TypeOf(b).String()),
			cmp.Compare(accessor(a).GetNamespace(), accessor(b).GetNamespace()),
			cmp.Compare(accessor(a).GetName(), accessor(b).GetName()))
	})
	return objects
}

// priorityObjects returns the default priority classes, priority levels and flow schemas.
func priorityObjects() []runtime.Object {
	var objects []runtime.Object
	for _, class := range schedulingv1.SystemPriorityClasses() {
		objects = append(objects, class.DeepCopy())
	}
	for _, level := range slices.Concat(flowcontrolbootstrap.MandatoryPriorityLevelConfigurations,
		flowcontrolbootstrap.SuggestedPriorityLevelConfigurations) {
		objects = append(objects, level.DeepCopy())
	}
	for _, schema := range slices.Concat(flowcontrolbootstrap.MandatoryFlowSchemas,
		flowcontrolbootstrap.SuggestedFlowSchemas) {
		objects = append(objects, schema.DeepCopy())
	}
	for _, object := range objects {
		accessor(object).SetGeneration(1)
	}
	return objects
}
