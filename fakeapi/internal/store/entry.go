package store

import (
	"fmt"
	"reflect"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/conversion"
	"k8s.io/apimachinery/pkg/runtime"
)

// entry is the encoded object at one revision. After it is stored, only the caches decoded and
// listed change.
type entry struct {
	key      string
	data     []byte
	revision uint64
	decoded  atomic.Pointer[decoding]
	listed   atomic.Pointer[encoding]
}

// encoding caches an object as an encoder wrote it in a list response.
type encoding struct {
	encoder runtime.Identifier
	data    []byte
}

// decoding is an object that a codec decoded from an entry. next has the results of other codecs.
// There are several only if an object is served in several versions.
type decoding struct {
	codec  runtime.Codec
	object runtime.Object
	next   *decoding
}

// by returns the object that a codec decoded, or nil.
func (d *decoding) by(codec runtime.Codec) runtime.Object {
	for ; d != nil; d = d.next {
		if d.codec == codec {
			return d.object
		}
	}
	return nil
}

// converter is the codec of a Resource that Converted returns. Instead of decoding data, such a
// Resource gets the object from the original Resource and converts it.
type converter struct {
	runtime.Codec // nil
	from          *Resource
	convert       func(runtime.Object) (runtime.Object, error)
}

// decode returns the object of an entry. All callers share it and must not change it. Do not hold a
// lock: the codec may call a conversion webhook.
func (r *Resource) decode(e *entry) (runtime.Object, error) {
	codec := r.config.Codec
	if object := e.decoded.Load().by(codec); object != nil {
		return object, nil
	}
	if c, ok := codec.(*converter); ok {
		object, err := c.from.decode(e)
		if err == nil {
			object, err = c.convert(object)
		}
		if err != nil {
			return nil, err
		}
		return e.remember(codec, object), nil
	}
	var into runtime.Object
	if r.config.New != nil {
		into = r.config.New()
	}
	object, _, err := codec.Decode(e.data, nil, into)
	if err == nil {
		err = versioner.UpdateObject(object, e.revision)
	}
	if err != nil {
		if reportsCorruption() { // in the same words as etcd3
			err = fmt.Errorf("object not decodable revision=%d: %w", e.revision, err)
		}
		return nil, err
	}
	return e.remember(codec, object), nil
}

// remember adds what a codec decoded to the cache. It returns the object that all callers share:
// another goroutine may have decoded the entry meanwhile.
func (e *entry) remember(codec runtime.Codec, object runtime.Object) runtime.Object {
	added := &decoding{codec: codec, object: object}
	for {
		added.next = e.decoded.Load()
		if known := added.next.by(codec); known != nil {
			return known
		}
		if e.decoded.CompareAndSwap(added.next, added) {
			return object
		}
	}
}

// copyTo sets out to a deep copy of a stored object.
func copyTo(out, stored runtime.Object) error {
	to, err := conversion.EnforcePtr(out)
	if err != nil {
		return fmt.Errorf("unable to convert output object to pointer: %w", err)
	}
	from := reflect.ValueOf(stored.DeepCopyObject()).Elem()
	if from.Type() != to.Type() {
		return fmt.Errorf("unable to return a stored %v as %v", from.Type(), to.Type())
	}
	to.Set(from)
	return nil
}

// shallowCopyTo sets out to a copy of a stored object that shares memory with it. The fields of the
// copy can be changed, but not what they point to. Upstream's watch cache does the same. The content
// of an unstructured object, even its kind, is behind a pointer, so it is copied completely.
func shallowCopyTo(out reflect.Value, stored runtime.Object) {
	if _, ok := stored.(runtime.Unstructured); ok {
		stored = stored.DeepCopyObject()
	}
	out.Set(reflect.ValueOf(stored).Elem())
}
