package server

import (
	"bufio"
	"compress/gzip"
	"io"
	"net/http"
	"sync"

	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/features"
)

// The server joins some responses itself, and must compress them as Kubernetes' handlers would.

// maxUncompressed is the size in bytes above which a response is compressed.
const maxUncompressed = 128 << 10

var (
	compressors = responsewriters.NewGzipWriterPoolOrDie()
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

// send sends a response whose body consists of parts. It ignores errors, which mean that the client
// has closed the connection.
func send(w http.ResponseWriter, req *http.Request, code int, parts [][]byte) {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	buffer := buffers.Get().(*bufio.Writer)
	buffer.Reset(w)
	defer func() {
		_ = buffer.Flush()
		buffer.Reset(nil)
		buffers.Put(buffer)
	}()
	var body io.Writer = buffer
	if size > maxUncompressed && responsewriters.ContentEncodingSupported(req, features.APIResponseCompression) != "" {
		w.Header().Set("Content-Encoding", "gzip")
		w.Header().Add("Vary", "Accept-Encoding")
		compressor := compressors.Get().(*gzip.Writer)
		compressor.Reset(buffer)
		defer func() {
			_ = compressor.Close()
			compressor.Reset(nil)
			compressors.Put(compressor)
		}()
		body = compressor
	}
	w.WriteHeader(code)
	for _, part := range parts {
		_, _ = body.Write(part)
	}
}
