package apiproxy

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
)

// This file records what a garbage collector must know about the objects of the webhook's process.

// Dependent is an object with owners that the webhook's process has created.
type Dependent struct {
	// Path is the URL path of the object.
	Path   string
	Owners []metav1.OwnerReference
}

// objectID identifies an object in all versions of its resource.
type objectID struct {
	resource        schema.GroupResource
	namespace, name string
}

func idOf(path string) objectID {
	r := Request{Path: path}
	id := objectID{resource: r.GroupResource(), namespace: r.Info().Namespace, name: r.Info().Name}
	if id.resource == (schema.GroupResource{Resource: "namespaces"}) {
		id.namespace = ""
	}
	return id
}

// dependents is safe for concurrent use.
type dependents struct {
	mu sync.Mutex
	// created has the objects that the process has created, and owned those of them with owners.
	created sets.Set[objectID]
	owned   map[objectID]Dependent
	// deleted has the objects that any client has tried to delete.
	deleted sets.Set[objectID]
}

func newDependents() *dependents {
	return &dependents{created: sets.New[objectID](), owned: map[objectID]Dependent{}, deleted: sets.New[objectID]()}
}

func (d *dependents) noteDeletion(write Request) {
	if write.Method == http.MethodDelete {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.deleted.Insert(idOf(write.Path))
	}
}

func (d *dependents) isCreated(path string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.created.Has(idOf(path))
}

// store records the owners that an object of the process has now.
func (d *dependents) store(path string, owners []metav1.OwnerReference) {
	d.mu.Lock()
	defer d.mu.Unlock()
	id := idOf(path)
	d.created.Insert(id)
	delete(d.owned, id)
	if len(owners) > 0 {
		d.owned[id] = Dependent{Path: path, Owners: owners}
	}
}

// Dependents returns the objects with owners that the webhook's process has created, sorted by
// path. Some may be gone.
func (p *Proxy) Dependents() []Dependent {
	p.dependents.mu.Lock()
	defer p.dependents.mu.Unlock()
	return slices.SortedFunc(maps.Values(p.dependents.owned), func(a, b Dependent) int {
		return strings.Compare(a.Path, b.Path)
	})
}

// UpdateDependent records the owners that an object has now. Without any, it is no longer a dependent.
func (p *Proxy) UpdateDependent(d Dependent) { p.dependents.store(d.Path, d.Owners) }

// HasSeenDeletion reports whether the process has ever sent a DELETE for the object at a URL path or for
// its collection, or another client has announced one.
func (p *Proxy) HasSeenDeletion(path string) bool {
	p.dependents.mu.Lock()
	defer p.dependents.mu.Unlock()
	id := idOf(path)
	return p.dependents.deleted.HasAny(id, objectID{resource: id.resource, namespace: id.namespace})
}
