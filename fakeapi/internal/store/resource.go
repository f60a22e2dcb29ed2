package store

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/storage"
)

// Config describes the objects of one resource, as one codec decodes them.
type Config struct {
	// Prefix is the root of the keys, such as "/pods" or "/apps/deployments", without a slash at
	// the end.
	Prefix        string
	GroupResource schema.GroupResource
	// Codec encodes and decodes the objects on each write and read. The store remembers what a
	// codec decoded, so a codec must be comparable (a pointer) and always decode to the same object.
	Codec runtime.Codec
	// New returns an empty object. Without New, watches have no bookmarks. NewList may be nil.
	New, NewList func() runtime.Object
	// DecodeEachGet makes Get decode an object on each call, because the result of a conversion
	// webhook can change. Lists and watches use the decoded object, as on a kube-apiserver. The store
	// keeps no encodings of such objects.
	DecodeEachGet bool
	// WatchSince is the earliest revision from which clients can watch.
	WatchSince uint64
}

// Resource is the storage of one resource.
type Resource struct {
	config     Config
	store      *Store
	collection *collection
}

var _ storage.Interface = (*Resource)(nil)

var versioner storage.APIObjectVersioner

// Versioner implements storage.Interface.
func (r *Resource) Versioner() storage.Versioner { return versioner }

// prepareKey checks a key. A recursive one gets a slash at the end.
func (r *Resource) prepareKey(key string, recursive bool) (string, error) {
	return storage.PrepareKey(r.config.Prefix, key, recursive)
}

// latest returns the entry of a key, or nil, and the revision of the store.
func (r *Resource) latest(key string) (*entry, uint64) {
	r.store.mu.RLock()
	defer r.store.mu.RUnlock()
	return r.collection.get(key), r.store.revision
}

// Get implements storage.Interface.
func (r *Resource) Get(ctx context.Context, key string, opts storage.GetOptions, out runtime.Object) error {
	key, err := r.prepareKey(key, false)
	if err != nil {
		return err
	}
	e, revision := r.latest(key)
	if err := checkNotTooNew(opts.ResourceVersion, revision); err != nil {
		return err
	}
	if e == nil && opts.IgnoreNotFound {
		return runtime.SetZeroValue(out)
	}
	if e != nil && r.config.DecodeEachGet {
		e = &entry{key: e.key, data: e.data, revision: e.revision}
	}
	object, err := r.read(key, e)
	if err != nil {
		return err
	}
	// The handlers treat a custom resource with the field items as a list, so they need the object.
	if reading := readingFrom(ctx); reading != nil && !meta.IsListType(object) {
		reading.set(r.version(e, object))
		return nil
	}
	return copyTo(out, object)
}

// read decodes an entry and returns the errors that Get must return, such as "key not found" if e
// is nil.
func (r *Resource) read(key string, e *entry) (runtime.Object, error) {
	if e == nil {
		return nil, storage.NewKeyNotFoundError(etcdRoot+key, 0)
	}
	object, err := r.decode(e)
	if err != nil && reportsCorruption() {
		// For this error, Kubernetes' etcd3 storage reports the key without the prefix /registry.
		return nil, storage.NewCorruptObjError(key, err)
	}
	return object, err
}

// checkNotTooNew returns an error if a client requires a resource version that does not exist yet.
func checkNotTooNew(resourceVersion string, current uint64) error {
	required, err := versioner.ParseResourceVersion(resourceVersion)
	if err != nil {
		return apierrors.NewBadRequest(fmt.Sprintf("invalid resource version: %v", err))
	}
	if required > current {
		return tooNewError(required, current)
	}
	return nil
}

// Find returns the object of a key, or an error for which storage.IsNotFound holds. The object is
// shared and must not be changed.
func (r *Resource) Find(key string) (runtime.Object, error) {
	key, err := r.prepareKey(key, false)
	if err != nil {
		return nil, err
	}
	e, _ := r.latest(key)
	return r.read(key, e)
}

// Stored returns the objects below a key such as "/pods/default/", in order of their keys, and the
// revision of that state. If below is empty, it returns all objects of the resource. The objects
// are shared and must not be changed. Each call returns the same pointer to an object until the
// object changes.
func (r *Resource) Stored(below string) ([]runtime.Object, uint64, error) {
	if below == "" {
		below = r.config.Prefix
	}
	key, err := r.prepareKey(below, true)
	if err != nil {
		return nil, 0, err
	}
	r.store.mu.RLock()
	entries, revision := r.collection.list(scope{key, true}), r.store.revision
	r.store.mu.RUnlock()

	objects := make([]runtime.Object, len(entries))
	for i, e := range entries {
		if objects[i], err = r.read(e.key, e); err != nil {
			return nil, 0, err
		}
	}
	return objects, revision, nil
}

// Converted returns a Resource that reads the same objects in another form. It cannot write. convert
// must not change its argument. It is called once for each state of an object that is read.
func (r *Resource) Converted(convert func(runtime.Object) (runtime.Object, error)) *Resource {
	converted := *r
	converted.config.Codec = &converter{from: r, convert: convert}
	return &converted
}

// LatestChange returns the revision of the latest write to an object of the resource. If there was
// none, it is lower than the revision of the next write.
func (r *Resource) LatestChange() uint64 {
	r.store.mu.RLock()
	defer r.store.mu.RUnlock()
	if changes := r.collection.history; len(changes) > 0 {
		return changes[len(changes)-1].revision
	}
	return r.collection.forgotten
}

// Stats implements storage.Interface.
func (r *Resource) Stats(context.Context) (storage.Stats, error) {
	r.store.mu.RLock()
	defer r.store.mu.RUnlock()
	stats := storage.Stats{ObjectCount: int64(r.collection.entries.Len())}
	for _, e := range r.collection.list(scope{recursive: true}) {
		stats.EstimatedAverageObjectSizeBytes += int64(len(e.data))
	}
	stats.EstimatedAverageObjectSizeBytes /= max(stats.ObjectCount, 1)
	return stats, nil
}

// EnableResourceSizeEstimation implements storage.Interface. Stats always has the size.
func (r *Resource) EnableResourceSizeEstimation(storage.KeysFunc) error { return nil }

// ReadinessCheck implements storage.Interface.
func (r *Resource) ReadinessCheck() error { return nil }

// RequestWatchProgress implements storage.Interface. Only a watch cache needs it.
func (r *Resource) RequestWatchProgress(context.Context) error { return nil }

// GetCurrentResourceVersion implements storage.Interface.
func (r *Resource) GetCurrentResourceVersion(context.Context) (uint64, error) {
	return r.store.Revision(), nil
}

// CompactRevision implements storage.Interface. It returns the revision before which the resource
// has no history, or 0 if it has all of it.
func (r *Resource) CompactRevision() int64 {
	r.store.mu.RLock()
	defer r.store.mu.RUnlock()
	if r.collection.forgotten <= max(r.store.options.Snapshot.Revision, 1) {
		return 0
	}
	return int64(r.collection.forgotten)
}
