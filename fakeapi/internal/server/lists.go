package server

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"sync"

	"github.com/klauspost/compress/gzhttp"
	"github.com/klauspost/compress/gzip"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apimachinery/pkg/runtime"
	auditinternal "k8s.io/apiserver/pkg/apis/audit"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/handlers"
	"k8s.io/apiserver/pkg/endpoints/handlers/negotiation"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// listResource handles lists and watches. It caches the JSON encoding of each listed object, so
// that later lists can reuse it.
func listResource(lister rest.Lister, watcher rest.Watcher, scope *handlers.RequestScope) http.HandlerFunc {
	return compressed(func(w http.ResponseWriter, req *http.Request) {
		accepted, _, err := negotiation.NegotiateOutputMediaType(req, scope.Serializer, scope)
		event := audit.AuditContextFrom(req.Context())
		audited := event.Enabled() && !event.GetEventLevel().Less(auditinternal.LevelRequestResponse)
		used := lister
		// An encodedList cannot be converted to another kind, such as Table, or to the form in
		// audit events.
		if err == nil && accepted.Convert == nil && !audited {
			used = encodingLister{lister}
		}
		handlers.ListResource(used, watcher, scope, false, minWatchTimeout)(w, req)
	})
}

// minCompressed is the size in bytes from which upstream compresses responses.
const minCompressed = 128 << 10

var compress = sync.OnceValue(func() func(http.Handler) http.HandlerFunc {
	wrap, err := gzhttp.NewWrapper(gzhttp.MinSize(minCompressed), gzhttp.CompressionLevel(gzip.BestSpeed),
		gzhttp.EnableZstd(false))
	if err != nil {
		panic(fmt.Sprintf("server: configure compression: %v", err)) // the options are constant
	}
	return wrap
})

// compressed compresses large responses as upstream does, but takes half of the time.
func compressed(handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		if info, found := request.RequestInfoFrom(req.Context()); !found || info.Verb != "list" {
			handle(w, req)
			return
		}
		compress()(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			req.Header.Del("Accept-Encoding") // or upstream compresses the response too
			handle(w, req)
		}))(w, req)
	}
}

// encodingLister returns each list as an encodedList.
type encodingLister struct{ rest.Lister }

// List implements rest.Lister.
func (l encodingLister) List(ctx context.Context, options *internalversion.ListOptions) (runtime.Object, error) {
	ctx, stored := store.WithSelection(ctx)
	list, err := l.Lister.List(ctx, options)
	if err != nil || stored.Len() == 0 || stored.Len() != meta.LenList(list) {
		return list, err
	}
	return &encodedList{list, stored}, nil
}

// encodedList is a list whose JSON form consists of parts that were encoded earlier.
type encodedList struct {
	runtime.Object
	stored *store.Selection
}

var _ runtime.CacheableObject = (*encodedList)(nil)

// GetObject implements runtime.CacheableObject.
func (l *encodedList) GetObject() runtime.Object { return l.Object }

// endOfList ends each list in JSON.
var endOfList = []byte("]}\n")

// CacheEncode implements runtime.CacheableObject.
func (l *encodedList) CacheEncode(
	encoder runtime.Identifier, encode func(runtime.Object, io.Writer) error, w io.Writer,
) error {
	var empty bytes.Buffer
	if err := encode(l.items(0, 0), &empty); err != nil {
		return err
	}
	start, isJSON := bytes.CutSuffix(empty.Bytes(), endOfList)
	if !isJSON || !bytes.HasSuffix(start, []byte(`"items":[`)) {
		return encode(l.Object, w)
	}
	// The server compresses a response only if the first write is larger than 128 KiB.
	buffered := bufio.NewWriterSize(w, 256<<10)
	_, _ = buffered.Write(start) // Flush returns the error
	for i := range l.stored.Len() {
		item, err := l.stored.Encoding(i, encoder, func() ([]byte, error) {
			var list bytes.Buffer
			if err := encode(l.items(i, i+1), &list); err != nil {
				return nil, err
			}
			return bytes.Clone(bytes.TrimSuffix(list.Bytes(), endOfList)[len(start):]), nil
		})
		if err != nil {
			return err
		}
		if i > 0 {
			_ = buffered.WriteByte(',')
		}
		_, _ = buffered.Write(item)
	}
	_, _ = buffered.Write(endOfList)
	return buffered.Flush()
}

// items returns a shallow copy of the list that contains only Items[from:to].
func (l *encodedList) items(from, to int) runtime.Object {
	list := reflect.New(reflect.TypeOf(l.Object).Elem())
	list.Elem().Set(reflect.ValueOf(l.Object).Elem())
	items := list.Elem().FieldByName("Items")
	items.Set(items.Slice(from, to))
	return list.Interface().(runtime.Object)
}
