package sample

import (
	_ "embed"
	"fmt"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"
)

//go:embed forms.yaml
var formsYAML []byte

// form is an entry of forms.yaml.
type form struct {
	Title string         `json:"title"`
	Patch map[string]any `json:"patch"`
}

var formsByKind = sync.OnceValue(func() map[string][]form {
	var forms map[string][]form
	if err := yaml.UnmarshalStrict(formsYAML, &forms); err != nil {
		panic("sample: forms.yaml: " + err.Error()) // a test reads the file
	}
	return forms
})

// Forms returns copies of an object of a built-in kind in other common forms of this kind, such as
// a Service of type ExternalName. API servers may reject some, because of the object's other fields.
func Forms(object *unstructured.Unstructured) []Variation {
	typed, err := scheme.Scheme.New(object.GroupVersionKind())
	if err != nil {
		return nil // a custom resource
	}
	variations := templateForms(object)
	for _, form := range formsByKind()[object.GetKind()] {
		patch := runtime.DeepCopyJSON(form.Patch)
		if container := firstContainer(patch); container != nil {
			container["name"] = firstContainer(object.Object)["name"]
		}
		changed, err := strategicpatch.StrategicMergeMapPatch(object.DeepCopy().Object, patch, typed)
		if err != nil {
			panic(fmt.Sprintf("sample: forms.yaml: %s %s: %v", object.GetKind(), form.Title, err))
		}
		variations = append(variations,
			Variation{Title: form.Title, Object: &unstructured.Unstructured{Object: changed}})
	}
	return variations
}

// templateForms returns copies of a workload with the forms of a pod in its template.
func templateForms(workload *unstructured.Unstructured) []Variation {
	path := []string{"spec", "template", "spec"}
	spec, found, _ := unstructured.NestedMap(workload.Object, path...)
	if !found {
		return nil
	}
	pod := map[string]any{"apiVersion": "v1", "kind": "Pod", "spec": spec}
	variations := Forms(&unstructured.Unstructured{Object: pod})
	for i, v := range variations {
		variations[i].Object = workload.DeepCopy()
		_ = unstructured.SetNestedField(variations[i].Object.Object, v.Object.Object["spec"], path...) // it exists
	}
	return variations
}

// firstContainer returns the first container of a pod, or nil.
func firstContainer(pod map[string]any) map[string]any {
	containers, _, _ := unstructured.NestedFieldNoCopy(pod, "spec", "containers")
	if list, _ := containers.([]any); len(list) > 0 {
		container, _ := list[0].(map[string]any)
		return container
	}
	return nil
}
