package deploy

import (
	"errors"
	"net"
	"testing"
)

// endingProgram has ended when done is closed.
type endingProgram struct {
	program
	done chan struct{}
}

func (p endingProgram) Done() <-chan struct{} { return p.done }

func (p endingProgram) Exit() error {
	select {
	case <-p.done:
		return errors.New("exit status 1")
	default:
		return nil
	}
}

// TestExitWhileThePortIsOpen has a process whose end takes until somebody waits for its response.
func TestExitWhileThePortIsOpen(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	p := endingProgram{done: make(chan struct{})}
	go func() { // ends with the listener
		connection, err := listener.Accept()
		if err != nil {
			return
		}
		defer connection.Close()
		if _, err := connection.Read(make([]byte, 1)); err == nil {
			close(p.done)
		}
	}()
	server := &Endpoint{Address: listener.Addr().String(), program: p}
	if server.Exit(t.Context()) == nil {
		t.Error("got no exit, want that of the process")
	}
}
