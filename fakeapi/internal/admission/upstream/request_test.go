package upstream

import (
	"encoding/json"
	"math/rand/v2"
	"sync"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/conversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured/unstructuredscheme"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/kubernetes/pkg/api/legacyscheme"

	// These packages register the kinds with legacyscheme.
	_ "k8s.io/kubernetes/pkg/apis/admissionregistration/install"
	_ "k8s.io/kubernetes/pkg/apis/apps/install"
	_ "k8s.io/kubernetes/pkg/apis/autoscaling/install"
	_ "k8s.io/kubernetes/pkg/apis/core/install"
)

// endpoint is a resource or subresource to which requests are sent.
type endpoint struct {
	resource    schema.GroupVersionResource
	subresource string
	kind        schema.GroupVersionKind
	isCluster   bool
	operations  []admission.Operation
	newObject   func() runtime.Object
}

// widgets is the kind of a custom resource.
var widgets = schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Widget"}

var endpoints = []endpoint{
	{
		resource: corev1.SchemeGroupVersion.WithResource("configmaps"), kind: corev1.SchemeGroupVersion.WithKind("ConfigMap"),
		operations: []admission.Operation{admission.Create, admission.Update, admission.Delete},
		newObject:  func() runtime.Object { return &corev1.ConfigMap{} },
	},
	{
		resource: corev1.SchemeGroupVersion.WithResource("pods"), kind: corev1.SchemeGroupVersion.WithKind("Pod"),
		operations: []admission.Operation{admission.Create, admission.Update},
		newObject:  func() runtime.Object { return &corev1.Pod{} },
	},
	{
		resource: corev1.SchemeGroupVersion.WithResource("namespaces"), kind: corev1.SchemeGroupVersion.WithKind("Namespace"),
		isCluster: true, operations: []admission.Operation{admission.Create, admission.Update, admission.Delete},
		newObject: func() runtime.Object { return &corev1.Namespace{} },
	},
	{
		resource:   autoscalingv1.SchemeGroupVersion.WithResource("horizontalpodautoscalers"),
		kind:       autoscalingv1.SchemeGroupVersion.WithKind("HorizontalPodAutoscaler"),
		operations: []admission.Operation{admission.Create, admission.Update, admission.Delete},
		newObject:  func() runtime.Object { return &autoscalingv1.HorizontalPodAutoscaler{} },
	},
	{
		resource:   autoscalingv2.SchemeGroupVersion.WithResource("horizontalpodautoscalers"),
		kind:       autoscalingv2.SchemeGroupVersion.WithKind("HorizontalPodAutoscaler"),
		operations: []admission.Operation{admission.Create, admission.Update},
		newObject:  func() runtime.Object { return &autoscalingv2.HorizontalPodAutoscaler{} },
	},
	{
		resource: appsv1.SchemeGroupVersion.WithResource("deployments"), subresource: "scale",
		kind:       autoscalingv1.SchemeGroupVersion.WithKind("Scale"),
		operations: []admission.Operation{admission.Update},
		newObject:  func() runtime.Object { return &autoscalingv1.Scale{} },
	},
	{
		resource: widgets.GroupVersion().WithResource("widgets"), kind: widgets,
		operations: []admission.Operation{admission.Create, admission.Update, admission.Delete},
		newObject:  func() runtime.Object { return &unstructured.Unstructured{} },
	},
	{
		resource:   schema.GroupVersionResource{Group: widgets.Group, Version: "v2", Resource: "widgets"},
		kind:       schema.GroupVersionKind{Group: widgets.Group, Version: "v2", Kind: "Widget"},
		operations: []admission.Operation{admission.Create, admission.Update},
		newObject:  func() runtime.Object { return &unstructured.Unstructured{} },
	},
	{ // no webhook or policy applies to it
		resource:  admissionregistrationv1.SchemeGroupVersion.WithResource("validatingwebhookconfigurations"),
		kind:      admissionregistrationv1.SchemeGroupVersion.WithKind("ValidatingWebhookConfiguration"),
		isCluster: true, operations: []admission.Operation{admission.Create, admission.Delete},
		newObject: func() runtime.Object { return &admissionregistrationv1.ValidatingWebhookConfiguration{} },
	},
	{
		resource: corev1.SchemeGroupVersion.WithResource("pods"), subresource: "exec",
		kind:       corev1.SchemeGroupVersion.WithKind("PodExecOptions"),
		operations: []admission.Operation{admission.Connect},
		newObject:  func() runtime.Object { return &corev1.PodExecOptions{Command: []string{"date"}} },
	},
}

// interfaces returns the interfaces of a server with all endpoints, for requests to this one.
func (e endpoint) interfaces() admission.ObjectInterfaces {
	equivalent := runtime.NewEquivalentResourceRegistry()
	for _, e := range endpoints {
		equivalent.RegisterKindFor(e.resource, e.subresource, e.kind)
	}
	if e.kind.Group == widgets.Group {
		return &admission.RuntimeObjectInterfaces{
			ObjectCreater:            unstructuredscheme.NewUnstructuredCreator(),
			ObjectTyper:              unstructuredscheme.NewUnstructuredObjectTyper(),
			ObjectDefaulter:          noDefaults{},
			ObjectConvertor:          widgetConverter(),
			EquivalentResourceMapper: equivalent,
		}
	}
	scheme := legacyscheme.Scheme
	return &admission.RuntimeObjectInterfaces{
		ObjectCreater: scheme, ObjectTyper: scheme, ObjectDefaulter: scheme, ObjectConvertor: scheme,
		EquivalentResourceMapper: equivalent,
	}
}

type noDefaults struct{}

func (noDefaults) Default(runtime.Object) {}

// widgetConverter returns a converter between the versions of widgets, which differ only in apiVersion.
var widgetConverter = sync.OnceValue(func() runtime.ObjectConvertor {
	factory, err := conversion.NewCRConverterFactory(nil, nil)
	if err != nil {
		panic(err)
	}
	converter, _, err := factory.NewConverter(&apiextensionsv1.CustomResourceDefinition{
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: widgets.Group, Names: apiextensionsv1.CustomResourceDefinitionNames{Kind: widgets.Kind},
			Versions:   []apiextensionsv1.CustomResourceDefinitionVersion{{Name: "v1"}, {Name: "v2"}},
			Conversion: &apiextensionsv1.CustomResourceConversion{Strategy: apiextensionsv1.NoneConverter},
		},
	})
	if err != nil {
		panic(err)
	}
	return converter
})

// request is an API request. Its fields are those that a failing test prints.
type request struct {
	Endpoint    int
	Operation   admission.Operation
	Namespace   string
	Name        string
	Object, Old json.RawMessage `json:",omitempty"`
	DryRun      bool
}

// attributes returns new attributes, with new objects.
func (r request) attributes() admission.Attributes {
	e := endpoints[r.Endpoint]
	options := map[admission.Operation]runtime.Object{
		admission.Create: &metav1.CreateOptions{}, admission.Update: &metav1.UpdateOptions{},
		admission.Delete: &metav1.DeleteOptions{},
	}[r.Operation]
	var object, old runtime.Object
	if r.Object != nil {
		object = decode(e, r.Object)
	}
	if r.Old != nil {
		old = decode(e, r.Old)
	}
	jane := &user.DefaultInfo{Name: "jane", UID: "7", Groups: []string{"system:authenticated"}}
	return admission.NewAttributesRecord(object, old, e.kind, r.Namespace, r.Name, e.resource, e.subresource,
		r.Operation, options, r.DryRun, jane)
}

// decode returns an object in the internal version, which the handlers of an API server use.
func decode(e endpoint, data []byte) runtime.Object {
	object := e.newObject()
	err := json.Unmarshal(data, object)
	if _, isCustom := object.(*unstructured.Unstructured); err == nil && !isCustom {
		legacyscheme.Scheme.Default(object)
		object, err = legacyscheme.Scheme.ConvertToVersion(object,
			schema.GroupVersion{Group: e.kind.Group, Version: runtime.APIVersionInternal})
	}
	if err != nil {
		panic(err)
	}
	return object
}

var namespaceNames = []string{"red", "blue", "green"}

// randomRequest returns a request to one of the endpoints.
func randomRequest(r *rand.Rand) request {
	i := r.IntN(len(endpoints))
	if r.IntN(5) < 3 {
		i = r.IntN(2) // ConfigMaps and pods have the most fields that expressions read
	}
	e := endpoints[i]
	q := request{Endpoint: i, Operation: pick(r, e.operations...), Name: pick(r, "a", "web", "long-name-of-an-object"),
		DryRun: r.IntN(8) == 0 && e.subresource != "exec"}
	if !e.isCluster {
		q.Namespace = pick(r, namespaceNames...)
		if r.IntN(40) == 0 {
			q.Namespace = "missing"
		}
	}
	if e.kind.Kind == "Namespace" {
		q.Name = pick(r, namespaceNames...)
		if q.Operation == admission.Create {
			q.Name = "new"
		}
		q.Namespace = q.Name // as an API server does
	}
	if q.Operation != admission.Delete {
		q.Object = randomObject(r, e, q)
	}
	if q.Operation == admission.Update || q.Operation == admission.Delete {
		q.Old = randomObject(r, e, q)
	}
	return q
}

// podSpecs has the spec for each name of a pod.
var podSpecs = map[string]string{
	"a": `{"containers": [{"name": "a", "image": "a"}]}`,
	"web": `{
		"containers": [
			{"name": "a", "image": "example.com/a", "args": ["x"], "env": [{"name": "A", "value": "1"}],
				"resources": {"requests": {"cpu": "100m"}}},
			{"name": "b", "image": "b:1", "resources": {"limits": {"memory": "64Mi"}}}
		],
		"tolerations": [{"key": "gpu", "operator": "Exists"}, {"key": "spot", "operator": "Exists"}]
	}`,
	"long-name-of-an-object": `{
		"containers": [{"name": "b", "image": "b", "env": [{"name": "A"}, {"name": "A", "value": "2"}]}],
		"initContainers": [{"name": "init", "image": "example.com/init"}],
		"nodeSelector": {"a": "1"}, "securityContext": {"runAsUser": 1000},
		"tolerations": [{"key": "gpu", "operator": "Exists"}]
	}`,
}

func randomObject(r *rand.Rand, e endpoint, q request) json.RawMessage {
	object := map[string]any{"apiVersion": e.kind.GroupVersion().String(), "kind": e.kind.Kind}
	if e.subresource != "exec" {
		metadata := map[string]any{"name": q.Name}
		if !e.isCluster {
			metadata["namespace"] = q.Namespace
		}
		if labels := randomLabels(r); len(labels) > 0 && e.subresource == "" {
			metadata["labels"] = labels
		}
		if r.IntN(4) == 0 {
			metadata["annotations"] = map[string]string{"note": "x"}
		}
		object["metadata"] = metadata
	}
	switch e.kind.Kind {
	case "ConfigMap":
		if r.IntN(4) > 0 {
			data := map[string]string{}
			for _, key := range []string{"k0", "k1", "size"} {
				if r.IntN(2) == 0 {
					data[key] = pick(r, "", "0", "3", "x", "64Mi", "1.2.3")
				}
			}
			object["data"] = data
		}
	case "Pod":
		object["spec"] = json.RawMessage(podSpecs[q.Name]) // an update cannot change it
	case "Widget":
		object["spec"] = map[string]any{"replicas": r.IntN(3), "maxReplicas": r.IntN(3)}
		object["data"] = map[string]any{"k0": "3", "size": "64Mi"}
	case "HorizontalPodAutoscaler":
		object["spec"] = map[string]any{"maxReplicas": 1 + r.IntN(3),
			"scaleTargetRef": map[string]any{"kind": "Deployment", "name": "web", "apiVersion": "apps/v1"}}
	case "Scale":
		object["spec"] = map[string]any{"replicas": r.IntN(3)}
	}
	encoded, err := json.Marshal(object)
	if err != nil {
		panic(err)
	}
	return encoded
}

// randomLabels returns a few labels, no labels, or nil.
func randomLabels(r *rand.Rand) map[string]string {
	if r.IntN(4) == 0 {
		return nil
	}
	labels := map[string]string{}
	for _, key := range []string{"a", "b", "c"} {
		if r.IntN(2) == 0 {
			labels[key] = pick(r, "", "1", "2")
		}
	}
	return labels
}

func pick[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }
