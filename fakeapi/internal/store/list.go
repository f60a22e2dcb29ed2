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
	selected, read, err := r.selectVersions(ctx, entries, &opts.Predicate)
	if err != nil {
		return err
	}
	if reading := readingFrom(ctx); reading != nil {
		reading.set(selected...)
		if !reading.NeedsItems {
			selected = nil
		}
	}
	items.Set(reflect.MakeSlice(items.Type(), len(selected), len(selected)))
	for i, version := range selected {
		shallowCopyTo(items.Index(i), version.object)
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

// selectVersions returns the objects that match a predicate, up to its limit, and the number of
// entries that it has read.
func (r *Resource) selectVersions(
	ctx context.Context, entries []*entry, predicate *storage.SelectionPredicate,
) (selected []Version, read int, err error) {
	if predicate.Empty() && predicate.Limit == 0 {
		selected = make([]Version, 0, len(entries))
	}
	required := r.requiredLabels(predicate)
	var corrupt []*storage.StorageError
	for i, e := range entries {
		if (predicate.Limit > 0 && int64(len(selected)) == predicate.Limit) || len(corrupt) == maxCorrupt {
			break
		}
		read = i + 1
		if labelMask(e.labels.Load()).lacks(required) {
			continue
		}
		// Decoding may take long if it needs a conversion webhook.
		if ctx.Err() != nil {
			return nil, 0, storage.NewTimeoutError(etcdRoot+e.key, "request did not complete within requested timeout")
		}
		version, matches, err := r.match(e, predicate)
		if err != nil {
			if !reportsCorruption() {
				return nil, 0, err
			}
			corrupt = append(corrupt, storage.NewCorruptObjError(etcdRoot+e.key, err))
		}
		if matches {
			selected = append(selected, version)
		}
	}
	if len(corrupt) > 0 {
		return nil, 0, corruptListError(r.config.GroupResource, corrupt)
	}
	return selected, read, nil
}
