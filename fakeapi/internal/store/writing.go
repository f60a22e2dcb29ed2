package store

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
)

// Writing is a request that creates or updates one object, and whose response is that object as a
// get would send it. A client usually reads in the format in which it writes, so the store keeps the
// response for later Readings.
type Writing struct {
	written *Version // nil if the request has stored nothing, as in a dry run
}

// Keep keeps the response as an encoding of the written object, if there is one. The caller must not
// change the response afterward.
func (w *Writing) Keep(encoder runtime.Identifier, response []byte) {
	if w.written != nil {
		w.written.keep(encoder, response)
	}
}

type writingKey struct{}

// WithWriting returns a context with a Writing. Do not use it for writes of other objects.
func WithWriting(ctx context.Context, writing *Writing) context.Context {
	return context.WithValue(ctx, writingKey{}, writing)
}

// writingFrom returns the Writing of a request, or nil.
func writingFrom(ctx context.Context) *Writing {
	writing, _ := ctx.Value(writingKey{}).(*Writing)
	return writing
}
