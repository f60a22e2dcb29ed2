package store

import (
	"bytes"
	"context"
	"io"
	"path"
	"reflect"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Reading is a request that only sends stored objects to a client, so it can use the encodings that
// the store keeps. With a Reading in the context, Get and GetList return no objects, but set
// Versions, and the objects of watch events are a runtime.CacheableObject.
type Reading struct {
	// Decorate, if set, changes a shallow copy of each object before it is encoded. It must be the same
	// for all Readings of a Resource.
	Decorate func(runtime.Object)
	// NeedsItems makes GetList also return the objects, from which the cells of a table are computed.
	NeedsItems bool
	// Versions are the objects that the caller must add to the response.
	Versions []Version
}

func (r *Reading) set(versions ...Version) {
	for i := range versions {
		versions[i].decorate = r.Decorate
	}
	r.Versions = versions
}

type readingKey struct{}

// WithReading returns a context with a Reading, or without one if it is nil.
func WithReading(ctx context.Context, reading *Reading) context.Context {
	return context.WithValue(ctx, readingKey{}, reading)
}

// readingFrom returns the Reading of a request, or nil.
func readingFrom(ctx context.Context) *Reading {
	reading, _ := ctx.Value(readingKey{}).(*Reading)
	return reading
}

// Version is an object at one resource version. It never changes.
type Version struct {
	resource *Resource
	entry    *entry
	object   runtime.Object // decoded from entry, and shared
	revision uint64         // that of the entry, or of its deletion
	decorate func(runtime.Object)
}

func (r *Resource) version(e *entry, object runtime.Object) Version {
	return Version{resource: r, entry: e, object: object, revision: e.revision}
}

// Name returns the name of the object.
func (v Version) Name() string { return path.Base(v.entry.key) }

// copy returns a shallow copy of the object, as a client sees it.
func (v Version) copy() runtime.Object {
	copied := reflect.New(reflect.TypeOf(v.object).Elem())
	shallowCopyTo(copied.Elem(), v.object)
	object := copied.Interface().(runtime.Object)
	_ = versioner.UpdateObject(object, v.revision) // cannot fail: the same call succeeded in decode
	if v.decorate != nil {
		v.decorate(object)
	}
	return object
}

// Encode returns what an encoder writes for the object. Callers must not change the result.
func (v Version) Encode(encoder runtime.Encoder) ([]byte, error) {
	return v.encoding(encoder.Identifier(), func(w io.Writer) error { return encoder.Encode(v.copy(), w) })
}

// encoding returns what encode writes. It calls encode only if the store does not have the result.
func (v Version) encoding(encoder runtime.Identifier, encode func(io.Writer) error) ([]byte, error) {
	if data := v.resource.store.encodings.get(v.entry, v.format(encoder)); data != nil {
		return data, nil
	}
	var buffer bytes.Buffer
	if err := encode(&buffer); err != nil {
		return nil, err
	}
	v.keep(encoder, buffer.Bytes())
	return buffer.Bytes(), nil
}

// keep adds what an encoder has written for the object to the encodings of the store.
func (v Version) keep(encoder runtime.Identifier, data []byte) {
	if !v.resource.config.DecodeEachGet { // the result of a conversion webhook can change
		v.resource.store.encodings.add(v.entry, encoding{v.format(encoder), data})
	}
}

func (v Version) format(encoder runtime.Identifier) format {
	return format{codec: v.resource.config.Codec, revision: v.revision, encoder: encoder}
}

// eventObject is the object of a watch event. Kubernetes' handler calls CacheEncode for the whole
// event, and within that call once more for the object, whose encoding get and list also use.
type eventObject struct {
	version Version
	// embedded returns what the encoder gets.
	embedded func() runtime.Object
}

var _ runtime.CacheableObject = eventObject{}

func newEventObject(v Version) eventObject {
	return eventObject{v, func() runtime.Object { return eventObject{v, v.copy} }}
}

// CacheEncode implements runtime.CacheableObject. It writes once, because each write is one frame.
func (o eventObject) CacheEncode(
	encoder runtime.Identifier, encode func(runtime.Object, io.Writer) error, w io.Writer,
) error {
	data, err := o.version.encoding(encoder, func(w io.Writer) error { return encode(o.embedded(), w) })
	if err != nil {
		return err
	}
	_, err = w.Write(data)
	return err
}

// GetObject implements runtime.CacheableObject.
func (o eventObject) GetObject() runtime.Object { return o.version.copy().DeepCopyObject() }

// GetObjectKind implements runtime.Object.
func (o eventObject) GetObjectKind() schema.ObjectKind { return o.version.copy().GetObjectKind() }

// DeepCopyObject implements runtime.Object. An eventObject never changes.
func (o eventObject) DeepCopyObject() runtime.Object { return o }
