package openapi

import (
	"crypto/sha512"
	"fmt"
	"sync"
)

// Document is an OpenAPI document. It never changes.
type Document struct {
	json, protobuf func() ([]byte, error)
	etag           func() (string, error)
}

// newDocument returns a document with the content that json returns. toProtobuf converts the
// content. Both functions are called when their result is first needed, and at most once.
func newDocument(json func() ([]byte, error), toProtobuf func(json []byte) ([]byte, error)) *Document {
	d := &Document{json: sync.OnceValues(json)}
	d.protobuf = sync.OnceValues(func() ([]byte, error) {
		data, err := d.json()
		if err != nil {
			return nil, err
		}
		return toProtobuf(data)
	})
	d.etag = sync.OnceValues(func() (string, error) {
		data, err := d.json()
		return fmt.Sprintf("%X", sha512.Sum512(data)), err
	})
	return d
}

// JSON returns the document in JSON. Callers must not change the result.
func (d *Document) JSON() ([]byte, error) { return d.json() }

// Protobuf returns the document as a protobuf message of the gnostic project. Callers must not
// change the result.
func (d *Document) Protobuf() ([]byte, error) { return d.protobuf() }

// ETag returns a hash that identifies the document. It is the same for JSON and protobuf.
func (d *Document) ETag() (string, error) { return d.etag() }
