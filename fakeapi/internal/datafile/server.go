package datafile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/rpc"
	"sync"
	"time"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

// The protocol is net/rpc on a connection that begins with an HTTP request. The methods are those of
// session.
const (
	path     = "/gatehouse/data"
	greeting = "HTTP/1.1 200 Connected\r\n\r\n"
)

// Serve gives Clients access to a file until ctx is done. It also answers the health checks that
// envtest sends to etcd.
func Serve(ctx context.Context, listener net.Listener, file *File) error {
	s := &sessions{file: file, open: map[*session]bool{}}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"health":"true","reason":""}`) // fails only if the client has gone
	})
	mux.Handle("CONNECT "+path, s)
	server := &http.Server{
		Handler: mux, ReadHeaderTimeout: time.Minute, BaseContext: func(net.Listener) context.Context { return ctx },
	}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	defer s.disconnect() // now, so that no client gets an error from the closed file
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// sessions are the connections of Clients.
type sessions struct {
	file *File

	mu   sync.Mutex
	open map[*session]bool // those that have loaded a section and are still connected
}

// disconnect closes the connections of all clients that have loaded a section, so that they cannot
// write any more.
func (s *sessions) disconnect() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for session := range s.open {
		_ = session.connection.Close() // the client may have closed it
	}
}

// ServeHTTP serves one Client until it closes the connection or the server ends.
func (s *sessions) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	connection, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	defer context.AfterFunc(req.Context(), func() { _ = connection.Close() })()
	client := &session{all: s, connection: connection}
	calls := rpc.NewServer()
	if err := calls.RegisterName("Data", client); err != nil {
		panic(err) // the methods of session have the right types
	}
	_, _ = io.WriteString(connection, greeting) // on an error, ServeConn returns
	calls.ServeConn(connection)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, client)
}

// session is the connection of one Client. Its exported methods are called with net/rpc.
type session struct {
	all        *sessions
	connection io.Closer
	section    string
	// isStale is true if another session has written to the section since Load.
	isStale bool
}

// Load reads a section, which is the data of one API server, into snapshot, and binds the session
// to it. Unlike Write, it does not make the other sessions of that section stale.
func (s *session) Load(section string, snapshot *store.Snapshot) (err error) {
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	s.section, s.isStale = section, false
	s.all.open[s] = true
	*snapshot, err = s.all.file.Section(section).Load()
	return err
}

// Write writes a record to the section that Load returned. From then on, the other sessions that
// have loaded the section cannot write to it, because they do not know the record.
func (s *session) Write(record store.Record, _ *struct{}) error {
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	if s.isStale {
		return fmt.Errorf("another API server uses the prefix %s now", s.section)
	}
	for other := range s.all.open {
		if other != s && other.section == s.section {
			other.isStale = true
		}
	}
	return s.all.file.Section(s.section).Write(record)
}
