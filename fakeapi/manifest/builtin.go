package manifest

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/kubernetes/scheme"
)

// BuiltInTypes returns a scheme with only the kinds of client-go. Do not change it. Use it instead
// of client-go's global scheme, to which the tests of operators add their own kinds.
func BuiltInTypes() *runtime.Scheme { return builtInTypes() }

var builtInTypes = sync.OnceValue(func() *runtime.Scheme {
	types := runtime.NewScheme()
	utilruntime.Must(scheme.AddToScheme(types))
	return types
})

// IsBuiltIn reports whether an API group belongs to kube-apiserver. These are the groups of
// [BuiltInTypes], and those of CRDs and APIServices.
func IsBuiltIn(group string) bool {
	return BuiltInTypes().IsGroupRegistered(group) || group == "apiextensions.k8s.io" ||
		group == "apiregistration.k8s.io"
}

// CanHaveCRDs reports whether a CRD can define a kind in an API group. Such a group contains a dot,
// and is not built in.
func CanHaveCRDs(group string) bool { return strings.Contains(group, ".") && !IsBuiltIn(group) }

// IntendedKind returns the built-in kind of which an unknown kind is probably a misspelling, such as Service
// for SERVICE. Otherwise it returns "".
func IntendedKind(kind schema.GroupVersionKind) string {
	known := slices.Sorted(maps.Keys(BuiltInTypes().KnownTypes(kind.GroupVersion())))
	if kind.Group == "apiextensions.k8s.io" {
		known = []string{"CustomResourceDefinition"}
	}
	i := slices.IndexFunc(known, func(name string) bool { return differInTwoLetters(name, kind.Kind) })
	if i < 0 || slices.Contains(known, kind.Kind) {
		return ""
	}
	return known[i]
}

// isBuiltInKind reports whether any built-in API group has a kind with this name.
func isBuiltInKind(name string) bool {
	for kind := range BuiltInTypes().AllKnownTypes() {
		if kind.Kind == name {
			return true
		}
	}
	return name == "CustomResourceDefinition" || name == "APIService"
}
