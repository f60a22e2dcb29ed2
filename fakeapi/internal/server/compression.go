package server

import (
	"bufio"
	"io"
	"net/http"
	"sync"

	"github.com/klauspost/compress/gzip"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion/scheme"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/responsewriter"
	"k8s.io/apiserver/pkg/features"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/streaming/pkg/httpstream/wsstream"
)

// The server compresses the same responses as Kubernetes' handlers do, but with a faster library.
// Compression costs CPU time, but clients must get the same responses as from a kube-apiserver.

// maxUncompressed is the size in bytes above which a response is compressed.
const maxUncompressed = 128 << 10

var (
	compressors = sync.Pool{New: func() any {
		compressor, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // fails only for an invalid level
		return compressor
	}}
	// buffers join small writes, each of which would be an HTTP/2 frame and a system call.
	buffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, maxUncompressed) }}
)

// withoutCompression returns a copy of a request whose response Kubernetes' handlers do not compress.
func withoutCompression(req *http.Request) *http.Request {
	copied := *req
	copied.Header = req.Header.Clone()
	copied.Header.Del("Accept-Encoding")
	return &copied
}

func announceCompression(w http.ResponseWriter) {
	w.Header().Set("Content-Encoding", "gzip")
	w.Header().Add("Vary", "Accept-Encoding")
}

// send sends a response whose body consists of parts.
func send(w http.ResponseWriter, req *http.Request, code int, parts [][]byte) {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	body := newBody(w)
	if size > maxUncompressed && responsewriters.ContentEncodingSupported(req, features.APIResponseCompression) != "" {
		announceCompression(w)
		body.compress()
	}
	w.WriteHeader(code)
	for _, part := range parts {
		_, _ = body.Write(part) // fails if the client has closed the connection
	}
	body.close()
}

// body writes the body of a response, or a part of it, through pooled buffers.
type body struct {
	io.Writer
	buffer     *bufio.Writer
	compressor *gzip.Writer // nil if the body is not compressed
}

func newBody(w io.Writer) *body {
	buffer := buffers.Get().(*bufio.Writer)
	buffer.Reset(w)
	return &body{Writer: buffer, buffer: buffer}
}

// compress compresses all later writes.
func (b *body) compress() {
	b.compressor = compressors.Get().(*gzip.Writer)
	b.compressor.Reset(b.buffer)
	b.Writer = b.compressor
}

// close writes the rest. It ignores errors, which mean that the client has closed the connection.
func (b *body) close() {
	if b.compressor != nil {
		// Without the flush, a client in Go returns the last data only when the next event begins.
		_ = b.compressor.Flush()
		_ = b.compressor.Close()
		b.compressor.Reset(nil)
		compressors.Put(b.compressor)
	}
	_ = b.buffer.Flush()
	b.buffer.Reset(nil)
	buffers.Put(b.buffer)
}

// compressWatch calls the handler of a watch, and compresses the events if the watch begins with the
// stored objects and a bookmark, as that of an informer does.
func compressWatch(next http.Handler, w http.ResponseWriter, req *http.Request) {
	flusher, canFlush := w.(http.Flusher)
	isAccepted := responsewriters.ContentEncodingSupported(req, features.WatchListCompression) != ""
	if !canFlush || !isAccepted || wsstream.IsWebSocketRequest(req) || !isWatchList(req) {
		next.ServeHTTP(w, req)
		return
	}
	events := &compressedEvents{ResponseWriter: w, flusher: flusher}
	defer events.closeBody()
	next.ServeHTTP(responsewriter.WrapForHTTP1Or2(events), withoutCompression(req))
}

func isWatchList(req *http.Request) bool {
	var options internalversion.ListOptions
	if err := scheme.ParameterCodec.DecodeParameters(req.URL.Query(), metav1.SchemeGroupVersion, &options); err != nil {
		return false
	}
	internalversion.SetListOptionsDefaults(&options, utilfeature.DefaultFeatureGate.Enabled(features.WatchList))
	return options.SendInitialEvents != nil && *options.SendInitialEvents && options.AllowWatchBookmarks
}

// compressedEvents is the response to a watch. Each flush ends a member of the gzip stream, so that an
// idle watch has no compressor.
type compressedEvents struct {
	http.ResponseWriter
	flusher http.Flusher
	code    int
	body    *body // nil if nothing was written since the last flush
}

func (e *compressedEvents) Unwrap() http.ResponseWriter { return e.ResponseWriter }

func (e *compressedEvents) WriteHeader(code int) {
	e.code = code
	if code == http.StatusOK {
		announceCompression(e.ResponseWriter)
	}
	e.ResponseWriter.WriteHeader(code)
}

func (e *compressedEvents) Write(data []byte) (int, error) {
	if e.code != http.StatusOK {
		return e.ResponseWriter.Write(data)
	}
	if e.body == nil {
		e.body = newBody(e.ResponseWriter)
		e.body.compress()
	}
	return e.body.Write(data)
}

func (e *compressedEvents) Flush() {
	e.closeBody()
	e.flusher.Flush()
}

func (e *compressedEvents) closeBody() {
	if e.body != nil {
		e.body.close()
		e.body = nil
	}
}
