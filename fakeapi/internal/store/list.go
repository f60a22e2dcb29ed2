package store

import (
	"context"
	"fmt"
	"reflect"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/conversion"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
)

// GetList implements storage.Interface.
func (r *Resource) GetList(ctx context.Context, key string, opts storage.ListOptions, list runtime.Object) error {
	key, err := r.prepareKey(key, opts.Recursive)
	if err != nil {
		return err
	}
	itemsPtr, err := meta.GetItemsPtr(list)
	if err != nil {
		return err
	}
	items, err := conversion.EnforcePtr(itemsPtr)
	if err != nil || items.Kind() != reflect.Slice {
		return fmt.Errorf("need ptr to slice: %v", err)
	}
	entries, revision, err := r.entries(key, opts)
	if err != nil {
		return err
	}
	objects, selected, read, err := r.selectObjects(ctx, entries, &opts.Predicate)
	if err != nil {
		return err
	}
	if s, ok := ctx.Value(selectionKey{}).(*Selection); ok {
		s.entries = selected
	}
	items.Set(reflect.MakeSlice(items.Type(), len(objects), len(objects)))
	for i, object := range objects {
		shallowCopyTo(items.Index(i), object)
	}

	var last string
	if read > 0 {
		last = entries[read-1].key
	}
	next, remaining, err := storage.PrepareContinueToken(
		last, key, int64(revision), int64(len(entries)), read < len(entries), opts)
	if err != nil {
		return err
	}
	opts.Predicate.SetShardInfoOnList(list)
	return versioner.UpdateList(list, revision, next, remaining)
}

// entries returns the entries that a list selects from, without the entries of earlier pages, and
// the revision of that state.
func (r *Resource) entries(key string, opts storage.ListOptions) ([]*entry, uint64, error) {
	exact, from, err := storage.ValidateListOptions(key, versioner, opts)
	if err != nil {
		return nil, 0, err
	}
	r.store.mu.RLock()
	defer r.store.mu.RUnlock()
	current := r.store.revision
	revision := uint64(exact)
	switch {
	case revision == 0:
		if err := checkNotTooNew(opts.ResourceVersion, current); err != nil {
			return nil, 0, err
		}
		revision = current
	case revision > current:
		return nil, 0, tooNewError(revision, current)
	case revision < r.collection.forgotten:
		return nil, 0, tooOldError(from, key)
	}
	entries := r.collection.listAt(revision, scope{key, opts.Recursive})
	return entries[search(entries, from):], revision, nil
}

// Selection refers to the stored objects that a call of GetList returned. It gives access to their
// cached encodings, so that an unchanged object is not encoded again for each list response.
type Selection struct{ entries []*entry }

type selectionKey struct{}

// WithSelection returns a context and an empty Selection. A call of GetList with this context fills
// the Selection.
func WithSelection(ctx context.Context) (context.Context, *Selection) {
	s := &Selection{}
	return context.WithValue(ctx, selectionKey{}, s), s
}

// Len returns the number of objects.
func (s *Selection) Len() int { return len(s.entries) }

// Encoding returns the encoded form of the object at index. It calls encode only if no result is
// cached for this revision of the object and this encoder.
func (s *Selection) Encoding(index int, encoder runtime.Identifier, encode func() ([]byte, error)) ([]byte, error) {
	e := s.entries[index]
	if known := e.listed.Load(); known != nil && known.encoder == encoder {
		return known.data, nil
	}
	data, err := encode()
	if err == nil {
		e.listed.Store(&encoding{encoder, data})
	}
	return data, err
}

// selectObjects returns the objects that match a predicate, up to its limit, with their entries, and the
// number of entries that it has read.
func (r *Resource) selectObjects(
	ctx context.Context, entries []*entry, predicate *storage.SelectionPredicate,
) (objects []runtime.Object, selected []*entry, read int, err error) {
	objects, selected = make([]runtime.Object, 0, len(entries)), make([]*entry, 0, len(entries))
	var corrupt []*storage.StorageError
	for i, e := range entries {
		if (predicate.Limit > 0 && int64(len(objects)) == predicate.Limit) || len(corrupt) == maxCorrupt {
			break
		}
		// Decoding may take long if it needs a conversion webhook.
		if ctx.Err() != nil {
			return nil, nil, 0, storage.NewTimeoutError(etcdRoot+e.key, "request did not complete within requested timeout")
		}
		object, matches, err := r.match(e, predicate)
		if err != nil {
			if !reportsCorruption() {
				return nil, nil, 0, err
			}
			corrupt = append(corrupt, storage.NewCorruptObjError(etcdRoot+e.key, err))
		}
		if matches {
			objects, selected = append(objects, object), append(selected, e)
		}
		read = i + 1
	}
	if len(corrupt) > 0 {
		return nil, nil, 0, corruptListError(r.config.GroupResource, corrupt)
	}
	return objects, selected, read, nil
}

// match decodes an entry and reports whether the object matches a predicate.
func (r *Resource) match(e *entry, predicate *storage.SelectionPredicate) (runtime.Object, bool, error) {
	object, err := r.decode(e)
	if err != nil || predicate.Empty() { // Matches would look up a feature gate for each object
		return object, err == nil, err
	}
	matches, err := predicate.Matches(object)
	// An object without the attributes that the predicate needs does not match.
	return object, err == nil && matches, nil
}
