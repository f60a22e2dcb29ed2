package store

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"reflect"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/conversion"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
)

// Create implements storage.Interface.
func (r *Resource) Create(ctx context.Context, key string, object, out runtime.Object, _ uint64) error {
	key, err := r.prepareKey(key, false)
	if err != nil {
		return err
	}
	if version, err := versioner.ObjectResourceVersion(object); err == nil && version != 0 {
		return storage.ErrResourceVersionSetOnCreate
	}
	data, err := r.encode(object)
	if err != nil {
		return err
	}
	created, ok, err := r.write(ctx, nil, &entry{key: key, data: data})
	if err != nil {
		return err
	}
	if !ok {
		return storage.NewKeyExistsError(etcdRoot+key, 0)
	}
	if out == nil {
		return nil
	}
	return copyTo(out, created)
}

// GuaranteedUpdate implements storage.Interface. It ignores the suggested object, because reading
// the stored one costs nothing.
//
// A kube-apiserver starts with the object in its cache. If that differs from the stored one, it
// runs the update again, and so calls the webhooks twice. This is common when a pod is deleted. It
// also happens if a CRD has a status subresource and a default for the status, and the first patch
// of an object changes nothing.
func (r *Resource) GuaranteedUpdate(
	ctx context.Context, key string, out runtime.Object, ignoreNotFound bool,
	preconditions *storage.Preconditions, update storage.UpdateFunc, _ runtime.Object,
) error {
	key, err := r.prepareKey(key, false)
	if err != nil {
		return err
	}
	outValue, err := conversion.EnforcePtr(out)
	if err != nil {
		return fmt.Errorf("unable to convert output object to pointer: %w", err)
	}
	for ctx.Err() == nil {
		var old, input runtime.Object
		var response storage.ResponseMeta
		current, _ := r.latest(key)
		switch {
		case current != nil:
			if old, err = r.decode(current); err != nil {
				return err
			}
			input, response.ResourceVersion = old.DeepCopyObject(), current.revision
		case ignoreNotFound:
			input = reflect.New(outValue.Type()).Interface().(runtime.Object)
		default:
			return storage.NewKeyNotFoundError(etcdRoot+key, 0)
		}
		if err := preconditions.Check(etcdRoot+key, input); err != nil {
			return err
		}
		updated, _, err := update(input, response)
		if err != nil {
			return err
		}
		data, err := r.encode(updated)
		if err != nil {
			return err
		}
		if current != nil && bytes.Equal(data, current.data) {
			return copyTo(out, old)
		}
		written, ok, err := r.write(ctx, current, &entry{key: key, data: data})
		if err != nil {
			return err
		}
		if ok {
			return copyTo(out, written)
		}
	}
	return ctx.Err()
}

// Replace replaces an object with the result of a function, or does nothing if the function returns
// its argument. The function must not change its argument, but the result can share memory with it.
// Replace copies and decodes nothing, so the result must be as the codec would decode it.
func (r *Resource) Replace(
	ctx context.Context, key string, replace func(stored runtime.Object) runtime.Object,
) error {
	key, err := r.prepareKey(key, false)
	if err != nil {
		return err
	}
	for {
		current, _ := r.latest(key)
		old, err := r.read(key, current)
		if err != nil {
			return err
		}
		replacement := replace(old)
		if replacement == old {
			return nil
		}
		data, err := r.encode(replacement)
		if err != nil {
			return err
		}
		next := &entry{key: key, data: data}
		if err := checkSize(next); err != nil {
			return err
		}
		next.remember(r.config.Codec, replacement)
		if _, ok, err := r.replace(ctx, current, next); ok || err != nil {
			return err
		}
	}
}

// Delete implements storage.Interface. It ignores the suggested object, as GuaranteedUpdate does.
func (r *Resource) Delete(
	ctx context.Context, key string, out runtime.Object, preconditions *storage.Preconditions,
	validate storage.ValidateObjectFunc, _ runtime.Object, opts storage.DeleteOptions,
) error {
	key, err := r.prepareKey(key, false)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		current, _ := r.latest(key)
		if current == nil {
			return storage.NewKeyNotFoundError(etcdRoot+key, 0)
		}
		object, err := r.decode(current)
		var input runtime.Object // stays nil if the object is corrupt
		switch {
		case err == nil && opts.ExpectTransformOrDecodeError:
			return storage.NewInvalidObjError(etcdRoot+key,
				"unsafe deletion is not allowed because the object is decodable from storage")
		case err == nil:
			input = object.DeepCopyObject()
		case !opts.ExpectTransformOrDecodeError:
			return err
		}
		if err := preconditions.Check(etcdRoot+key, input); err != nil {
			return err
		}
		if err := validate(ctx, input); err != nil {
			return err
		}
		revision, ok, err := r.replace(ctx, current, nil)
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		if object == nil {
			return nil
		}
		if err := copyTo(out, object); err != nil {
			return err
		}
		return versioner.UpdateObject(out, revision)
	}
	return ctx.Err()
}

// Put stores encoded data under a key, and replaces an existing object. It does not check the data,
// which can be in any API version that the codec can decode later.
func (r *Resource) Put(ctx context.Context, key string, data []byte) error {
	key, err := r.prepareKey(key, false)
	if err != nil {
		return err
	}
	next := &entry{key: key, data: bytes.Clone(data)}
	for ctx.Err() == nil {
		current, _ := r.latest(key)
		if _, ok, err := r.replace(ctx, current, next); ok || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// encode returns the data to write for an object.
func (r *Resource) encode(object runtime.Object) ([]byte, error) {
	if err := versioner.PrepareObjectForStorage(object); err != nil {
		return nil, fmt.Errorf("PrepareObjectForStorage failed: %w", err)
	}
	return runtime.Encode(r.config.Codec, object)
}

// write replaces an entry, like replace, and returns the decoded object.
func (r *Resource) write(ctx context.Context, previous, next *entry) (runtime.Object, bool, error) {
	if err := checkSize(next); err != nil {
		return nil, false, err
	}
	// Decode and cache the object before the write wakes the watches, which would otherwise all
	// decode it at once. An error is reported by the second call below, when the revision for its
	// message is known.
	_, _ = r.decode(next)
	if _, ok, err := r.replace(ctx, previous, next); !ok {
		return nil, false, err
	}
	object, err := r.decode(next)
	if writing := writingFrom(ctx, r.config.GroupResource); writing != nil && err == nil {
		writing.written = new(r.version(next, object))
	}
	return object, true, err
}

// replace stores next instead of previous and returns the revision of the write. Either may be nil.
// It returns false if previous is no longer the stored entry, or if the backend returned an error.
func (r *Resource) replace(ctx context.Context, previous, next *entry) (uint64, bool, error) {
	made, ok, err := r.commit(change{previous: previous, current: next})
	if !ok || r.store.options.Written == nil {
		return made.revision, ok, err
	}
	if eventType, version, err := r.event(made, &storage.Everything); err == nil {
		written := Change{Type: eventType, Object: version.copy(), Revision: made.revision}
		if previous != nil {
			written.Replaced = previous.revision
		}
		r.store.options.Written(ctx, written)
	}
	return made.revision, true, nil
}

// commit makes a change and returns it with its revision.
func (r *Resource) commit(c change) (change, bool, error) {
	s := r.store
	s.writing.Lock()
	defer s.writing.Unlock()
	if r.collection.isRemoved {
		return c, false, apierrors.NewNotFound(r.config.GroupResource, path.Base(c.key()))
	}
	if r.collection.get(c.key()) != c.previous {
		return c, false, nil
	}
	c.revision = s.revision + 1
	if err := s.save(c); err != nil {
		return c, false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.revision = c.revision
	if e := c.current; e != nil {
		e.revision = c.revision
		if decoded := e.decoded.Load(); decoded != nil {
			_ = versioner.UpdateObject(decoded.object, c.revision) // cannot fail: the same call succeeded in decode
		}
	}
	s.apply(r.collection, c)
	return c, true, nil
}
