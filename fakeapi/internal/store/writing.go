package store

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/request"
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

// writingKey belongs to one request. The server's own clients pass the values of a context on, and their
// writes must not get the response of the request that caused them.
type writingKey struct{ request *request.RequestInfo }

func writingKeyOf(ctx context.Context) writingKey {
	info, _ := request.RequestInfoFrom(ctx)
	return writingKey{info}
}

// WithWriting returns a context with a Writing for the request of ctx.
func WithWriting(ctx context.Context, writing *Writing) context.Context {
	return context.WithValue(ctx, writingKeyOf(ctx), writing)
}

// writingFrom returns the Writing of a request that is for a resource, or nil. A request for another
// resource, such as a Binding that changes a pod, does not respond with the written object.
func writingFrom(ctx context.Context, written schema.GroupResource) *Writing {
	key := writingKeyOf(ctx)
	if info := key.request; info == nil || info.APIGroup != written.Group || info.Resource != written.Resource {
		return nil
	}
	writing, _ := ctx.Value(key).(*Writing)
	return writing
}
