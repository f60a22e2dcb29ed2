package edit

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Get returns the field of a value at a path, or nil.
func Get(value any, path ...string) any { return Path(path).Get(value) }

// NameOf returns metadata.name, or "".
func NameOf(object Object) string {
	name, _ := Get(object, "metadata", "name").(string)
	return name
}

// NamespaceOf returns metadata.namespace, or "default" if the object has none.
func NamespaceOf(object Object) string {
	namespace, _ := Get(object, "metadata", "namespace").(string)
	return cmp.Or(namespace, metav1.NamespaceDefault)
}

// UIDOf returns metadata.uid, or "".
func UIDOf(object Object) string {
	uid, _ := Get(object, "metadata", "uid").(string)
	return uid
}

// IsSameAs returns a function that reports whether an object has the API group, the kind, the
// namespace and the name of a.
func IsSameAs(a Object) func(Object) bool {
	return func(b Object) bool {
		return NameOf(a) == NameOf(b) && NamespaceOf(a) == NamespaceOf(b) && kindOf(a) == kindOf(b)
	}
}

func kindOf(object Object) schema.GroupKind {
	return (&unstructured.Unstructured{Object: object}).GroupVersionKind().GroupKind()
}

// NewNamespace returns a Namespace. labels may be nil.
func NewNamespace(name string, labels Object) Object {
	return Object{"apiVersion": "v1", "kind": "Namespace", "metadata": Object{"name": name, "labels": labels}}
}
