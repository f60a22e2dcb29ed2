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
	// WriteVolume has a Volume.
	WriteVolume = "/write-volume"
	// WriteEntries has a list of Entry values with absolute paths.
	WriteEntries = "/write-entries"
	// ReadEntries has a path. The answer has an Entry for all that is there, relative to that path.
	ReadEntries = "/read-entries"
	// Run has a Program. The answer is its output, with HeaderGo and TrailerExit.
	Run = "/run"
	// Terminate sends SIGTERM to the program.
	Terminate = "/terminate"
	// Dial is followed by a port. The request and the answer carry a connection to it.
	Dial = "/dial/"
	// Accept is like Dial, for the next connection of the program to APIPort.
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

// HTTP2 returns the settings of both sides. A connection whose reader waits must not hold up the others.
func HTTP2() (*http.Protocols, *http.HTTP2Config) {
	const streams, buffer = 2048, 128 << 10
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	return &protocols, &http.HTTP2Config{
		MaxConcurrentStreams:      streams,
		MaxReceiveBufferPerStream: buffer, MaxReceiveBufferPerConnection: streams * buffer,
	}
}

// NewConn returns a connection that reads from r and writes to w. It ends when r does. After that, or after its
// Close, it closes w.
func NewConn(r io.Reader, w io.WriteCloser) net.Conn {
	near, far := net.Pipe()
	go func() { // ends with r
		_, _ = io.Copy(far, r) // the reader sees the end
		_ = far.Close()
	}()
	go func() { // ends when either side is closed
		_, _ = io.Copy(w, far)
		_, _ = io.Copy(io.Discard, far) // if w has failed, r may still have an answer
		_ = w.Close()
	}()
	return near
}
