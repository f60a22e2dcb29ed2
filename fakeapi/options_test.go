package fakeapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// widgets returns a CRD whose version v1 requires spec.size.
func widgets() *apiextensionsv1.CustomResourceDefinition {
	object := func(properties map[string]apiextensionsv1.JSONSchemaProps,
		required ...string) apiextensionsv1.JSONSchemaProps {
		return apiextensionsv1.JSONSchemaProps{Type: "object", Properties: properties, Required: required}
	}
	root := object(map[string]apiextensionsv1.JSONSchemaProps{
		"spec": object(map[string]apiextensionsv1.JSONSchemaProps{
			"size":  {Type: "integer", Minimum: new(1.0)},
			"color": {Type: "string", Default: &apiextensionsv1.JSON{Raw: []byte(`"blue"`)}},
		}, "size"),
		"status": object(map[string]apiextensionsv1.JSONSchemaProps{"ready": {Type: "boolean"}}),
	}, "spec")
	return &apiextensionsv1.CustomResourceDefinition{
		ObjectMeta: metav1.ObjectMeta{Name: "widgets.example.com"},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Group: "example.com",
			Names: apiextensionsv1.CustomResourceDefinitionNames{
				Plural: "widgets", Singular: "widget", Kind: "Widget", ListKind: "WidgetList",
			},
			Scope: apiextensionsv1.NamespaceScoped,
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{
				Name: "v1", Served: true, Storage: true,
				Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &root},
				Subresources: &apiextensionsv1.CustomResourceSubresources{
					Status: &apiextensionsv1.CustomResourceSubresourceStatus{},
				},
			}},
		},
	}
}

func widget(name string, size int64) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "example.com/v1",
		"kind":       "Widget",
		"metadata":   map[string]any{"name": name, "namespace": "default"},
		"spec":       map[string]any{"size": size},
	}}
}

var widgetResource = schema.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "widgets"}

// Options.Objects and Options.Load can contain custom resources after their CRD.
func TestStartWithCustomResources(t *testing.T) {
	const more = `
apiVersion: example.com/v1
kind: Widget
metadata: {name: from-file}
spec: {size: 2}
`
	server := start(t, fakeapi.Options{
		Objects: []runtime.Object{widgets(), widget("from-options", 1)},
		Load:    []string{manifestFile(t, more)},
	})
	client, err := dynamic.NewForConfig(server.RESTConfig())
	if err != nil {
		t.Fatal(err)
	}
	list, err := client.Resource(widgetResource).Namespace("default").List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, item := range list.Items {
		got = append(got, fmt.Sprint(item.GetName(), " ", item.Object["spec"]))
	}
	want := []string{"from-file map[color:blue size:2]", "from-options map[color:blue size:1]"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEachAPICanBeOff(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it starts a server for each API")
	}
	t.Parallel()
	_, lists, err := clientFor(t, start(t, fakeapi.Options{}).RESTConfig()).ServerGroupsAndResources()
	if err != nil {
		t.Fatal(err)
	}
	for _, list := range lists {
		version, _ := schema.ParseGroupVersion(list.GroupVersion)
		apis := []string{version.Group + "/" + version.Version}
		for _, resource := range list.APIResources {
			if !strings.Contains(resource.Name, "/") {
				apis = append(apis, apis[0]+"/"+resource.Name)
			}
		}
		for _, api := range apis {
			server := start(t, fakeapi.Options{API: fakeapi.API{RuntimeConfig: map[string]string{api: "false"}}})
			if _, _, err := clientFor(t, server.RESTConfig()).ServerGroupsAndResources(); err != nil {
				t.Errorf("without %s: %v", api, err)
			}
			server.Stop()
		}
	}
}

func TestRolesWithoutControllerManager(t *testing.T) {
	t.Parallel()
	s := script{t, start(t, fakeapi.Options{API: fakeapi.API{WithoutControllerManager: true}})}
	s.get("/apis/rbac.authorization.k8s.io/v1/clusterroles/admin", `"rules":null`)
}

func TestDecisionsOnOneOfSeveralObjects(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		const path = "/api/v1/namespaces/default/configmaps"
		for _, name := range []string{"a", "b", "c"} {
			s.must("POST "+path, "metadata: {name: "+name+"}")
		}
		s.must("PATCH "+path+"/b", "data: {a: b}")
		var got []string
		for _, r := range s.server.DecisionsOn("ConfigMap", "default", "b") {
			got = append(got, fmt.Sprint(r.Request.Operation, " ", r.Request.Name))
		}
		if want := []string{"CREATE b", "UPDATE b"}; !slices.Equal(got, want) {
			s.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestDecisionsOnAGeneratedName(t *testing.T) {
	t.Parallel()
	server := start(t, fakeapi.Options{})
	unnamed := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "a-"}}
	client := clientFor(t, server.RESTConfig()).CoreV1()
	created, _ := client.ConfigMaps("default").Create(t.Context(), unnamed, metav1.CreateOptions{})
	_, _ = client.ConfigMaps("missing").Create(t.Context(), unnamed, metav1.CreateOptions{})
	for namespace, name := range map[string]string{"default": created.Name, "missing": ""} {
		if got := server.DecisionsOn("ConfigMap", namespace, name); len(got) != 1 {
			t.Errorf("got %d decisions on %s/%s, want 1", len(got), namespace, name)
		}
	}
}
