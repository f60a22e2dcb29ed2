// Package wire defines the protocol between Gatehouse and its agent in a container. They speak
// HTTP/2 over the agent's standard input and output, and Gatehouse is the client. The package
// imports only the standard library.
package wire

import (
	"io"
	"io/fs"
	"net"
	"net/http"
)

// The requests that the agent serves, all with the method POST.
const (
	// WriteVolume writes the files of the Volume in the request body.
	WriteVolume = "/write-volume"
	// WriteEntries creates the list of Entry values in the request body. Their paths are absolute.
	WriteEntries = "/write-entries"
	// ReadEntries reads the path in the request body. The response contains an Entry, with a
	// relative path, for each file, directory and link there.
	ReadEntries = "/read-entries"
	// Run starts the Program in the request body. The response streams its output, and has the
	// header HeaderGo and the trailer TrailerExit.
	Run = "/run"
	// Terminate sends SIGTERM to the program.
	Terminate = "/terminate"
	// Dial connects to a port in the container, as in /dial/9443. The bodies of the request and the
	// response carry the two directions of the connection.
	Dial = "/dial/"
	// Accept is like Dial, but waits for the next connection that the program opens to APIPort.
	Accept = "/accept"
)

const (
	// HeaderGo is "true" if the program is written in Go.
	HeaderGo = "Is-Go"
	// TrailerExit says how the program has ended, such as "exit status 0".
	TrailerExit = "Exit"
	// OutOfMemory is the TrailerExit of a program that the kernel has killed for a lack of memory.
	OutOfMemory = "out of memory"
	// APIPort is the port on the container's loopback address at which the program reaches the API server.
	APIPort = "26443"
)

// Program is a process to start.
type Program struct {
	Command, Env []string
	Dir          string
}

// Entry is a file, a directory or a link in an emptyDir.
type Entry struct {
	Path string
	Mode fs.FileMode
	// Data is the content of a file, or the target of a link.
	Data []byte
}

// HTTP2 returns the HTTP/2 settings of both Gatehouse and the agent. The connection's buffer is as
// large as those of all streams together, so that a stream with a slow reader cannot block the
// others.
func HTTP2() (*http.Protocols, *http.HTTP2Config) {
	const streams, buffer = 2048, 128 << 10
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	return &protocols, &http.HTTP2Config{
		MaxConcurrentStreams:      streams,
		MaxReceiveBufferPerStream: buffer, MaxReceiveBufferPerConnection: streams * buffer,
	}
}

// NewConn returns a connection that reads from r and writes to w. When r ends or the connection is
// closed, it closes w.
func NewConn(r io.Reader, w io.WriteCloser) net.Conn {
	near, far := net.Pipe()
	go func() { // ends with r
		_, _ = io.Copy(far, r) // the reader sees the end
		_ = far.Close()
	}()
	go func() { // ends when either side is closed
		_, _ = io.Copy(w, far)
		_, _ = io.Copy(io.Discard, far) // if w has failed, r may still have a response
		_ = w.Close()
	}()
	return near
}
