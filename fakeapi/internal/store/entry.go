package store

import (
	"fmt"
	"maps"
	"reflect"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/conversion"
	"k8s.io/apimachinery/pkg/runtime"
)

// entry is the encoded object at one revision. After it is stored, only the fields below revision
// change, which are caches.
type entry struct {
	key       string
	data      []byte
	revision  uint64
	decoded   atomic.Pointer[decoding]
	labels    atomic.Uint64 // a labelMask, or 0 if no selector has needed it yet
	encodings *encodings    // guarded by the lock of the encodingCache
}

// decoding is an object that a codec decoded from an entry. next has the results of other codecs.
// There are several only if an object is served in several versions.
type decoding struct {
	codec  runtime.Codec
	object runtime.Object
	// attributes are set when a selector first needs them.
	attributes atomic.Pointer[attributes]
	next       *decoding
}

// by returns what a codec decoded, or nil.
func (d *decoding) by(codec runtime.Codec) *decoding {
	for d != nil && d.codec != codec {
		d = d.next
	}
	return d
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
	decoded, err := r.decoding(e)
	if err != nil {
		return nil, err
	}
	return decoded.object, nil
}

// decoding is like decode, but returns the object with its attributes.
func (r *Resource) decoding(e *entry) (*decoding, error) {
	codec := r.config.Codec
	if known := e.decoded.Load().by(codec); known != nil {
		return known, nil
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

// remember adds what a codec decoded to the cache. It returns the decoding that all callers share:
// another goroutine may have decoded the entry meanwhile.
func (e *entry) remember(codec runtime.Codec, object runtime.Object) *decoding {
	added := &decoding{codec: codec, object: object}
	for {
		added.next = e.decoded.Load()
		if known := added.next.by(codec); known != nil {
			return known
		}
		if e.decoded.CompareAndSwap(added.next, added) {
			return added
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
// copy can be changed, but not what they point to. Upstream's watch cache does the same. Of an
// unstructured object, it copies the maps that hold the kind and the fields of the metadata.
func shallowCopyTo(out reflect.Value, stored runtime.Object) {
	if u, ok := stored.(*unstructured.Unstructured); ok {
		content := maps.Clone(u.Object)
		if metadata, ok := content["metadata"].(map[string]any); ok {
			content["metadata"] = maps.Clone(metadata)
		}
		stored = &unstructured.Unstructured{Object: content}
	}
	out.Set(reflect.ValueOf(stored).Elem())
}
