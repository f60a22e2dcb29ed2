package plugins

import (
	"context"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/informers/core"
	"k8s.io/client-go/informers/internalinterfaces"
	"k8s.io/client-go/informers/networking"
	"k8s.io/client-go/informers/node"
	"k8s.io/client-go/informers/scheduling"
	"k8s.io/client-go/informers/storage"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/cache"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/lookup"
)

// informerFactory gives plugins listers that read the current stored objects. It has the API groups
// and methods that plugins use; the others of the embedded interface are nil.
type informerFactory struct {
	informers.SharedInformerFactory
	objects lookup.Objects
}

func (f informerFactory) Core() core.Interface             { return core.New(f, "", nil) }
func (f informerFactory) Networking() networking.Interface { return networking.New(f, "", nil) }
func (f informerFactory) Node() node.Interface             { return node.New(f, "", nil) }
func (f informerFactory) Scheduling() scheduling.Interface { return scheduling.New(f, "", nil) }
func (f informerFactory) Storage() storage.Interface       { return storage.New(f, "", nil) }

// InformerFor implements informers.SharedInformerFactory.
func (f informerFactory) InformerFor(
	example runtime.Object, _ internalinterfaces.NewInformerFunc,
) cache.SharedIndexInformer {
	kinds, _, err := scheme.Scheme.ObjectKinds(example)
	if err != nil {
		panic(err) // the scheme has all kinds of client-go
	}
	return informer{indexer: indexer{objects: f.objects, kind: kinds[0]}}
}

// informer is an informer that always has all stored objects.
type informer struct {
	cache.SharedIndexInformer // nil, because plugins call only the methods below
	indexer                   indexer
}

func (i informer) HasSynced() bool           { return true }
func (i informer) GetIndexer() cache.Indexer { return i.indexer }

// indexer reads the stored objects of a kind. It has the methods that listers use.
type indexer struct {
	cache.Indexer
	objects lookup.Objects
	kind    schema.GroupVersionKind
}

// List implements cache.Store.
func (i indexer) List() []any { return i.list("") }

// Index implements cache.Indexer for cache.NamespaceIndex, the only index that listers use.
func (i indexer) Index(_ string, example any) ([]any, error) {
	metadata, err := meta.Accessor(example)
	if err != nil {
		return nil, err
	}
	return i.list(metadata.GetNamespace()), nil
}

func (i indexer) list(namespace string) []any {
	stored, err := i.objects.ListObjects(context.Background(), i.kind, namespace, labels.Everything())
	if err != nil {
		return nil // the server does not serve the kind
	}
	objects := make([]any, len(stored))
	for at, object := range stored {
		objects[at] = object
	}
	return objects
}

// GetByKey implements cache.Store.
func (i indexer) GetByKey(key string) (any, bool, error) {
	namespace, name, namespaced := strings.Cut(key, "/")
	if !namespaced {
		namespace, name = "", key
	}
	object, err := i.objects.Object(context.Background(), i.kind, namespace, name)
	if apierrors.IsNotFound(err) {
		return nil, false, nil
	}
	return object, err == nil, err
}

// assumedServiceAccounts is a lookup in which every service account exists: it returns an empty
// ServiceAccount if the requested one is not stored.
type assumedServiceAccounts struct{ lookup.Objects }

// Object implements lookup.Objects.
func (a assumedServiceAccounts) Object(
	ctx context.Context, kind schema.GroupVersionKind, namespace, name string,
) (runtime.Object, error) {
	object, err := a.Objects.Object(ctx, kind, namespace, name)
	if apierrors.IsNotFound(err) && kind == corev1.SchemeGroupVersion.WithKind("ServiceAccount") {
		return &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}, nil
	}
	return object, err
}
