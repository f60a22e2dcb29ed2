// Command agent is process 1 in the container of a webhook. It writes the volumes, starts the program, and carries
// all connections over its standard input and output; see package wire. It exits when its input closes.
//
// Gatehouse compiles it without a network, so it imports only wire and the standard library.
package main

import (
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container/wire"
)

func main() {
	// The webhook's program runs as the same user. Keep it from opening the agent's standard input
	// and output through /proc.
	_, _, _ = syscall.Syscall(syscall.SYS_PRCTL, syscall.PR_SET_DUMPABLE, 0, 0)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP) // as after "kill 0"
	api, err := net.Listen("tcp", "127.0.0.1:"+wire.APIPort)
	if err != nil {
		log.Fatal(err)
	}
	var program supervisor
	mux := http.NewServeMux()
	handle(mux, wire.WriteVolume, func(_ http.ResponseWriter, v wire.Volume) error { return v.Write() })
	handle(mux, wire.WriteEntries, writeEntries)
	handle(mux, wire.ReadEntries, readEntries)
	handle(mux, wire.Run, program.run)
	handle(mux, wire.Terminate, program.terminate)
	mux.Handle(wire.Accept, tunnel(func(*http.Request) (net.Conn, error) { return api.Accept() }))
	mux.Handle(wire.Dial+"{port}", tunnel(func(r *http.Request) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(r.Context(), "tcp", "127.0.0.1:"+r.PathValue("port"))
	}))

	server := &http.Server{Handler: mux}
	server.Protocols, server.HTTP2 = wire.HTTP2()
	listener := stdioListener{api, make(chan net.Conn, 1)}
	listener.next <- wire.NewConn(os.Stdin, exitingWriter{os.Stdout})
	log.Fatal(server.Serve(listener))
}

// stdioListener accepts a single connection: the one over standard input and output.
type stdioListener struct {
	net.Listener
	next chan net.Conn
}

func (l stdioListener) Accept() (net.Conn, error) { return <-l.next, nil }

// exitingWriter exits the agent when it is closed, which ends the container.
type exitingWriter struct{ io.Writer }

func (exitingWriter) Close() error {
	os.Exit(0)
	return nil
}

// handle serves a request whose body is JSON.
func handle[T any](mux *http.ServeMux, path string, serve func(http.ResponseWriter, T) error) {
	mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		var body T
		err := json.NewDecoder(r.Body).Decode(&body)
		if err == nil {
			err = serve(w, body)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
}

// tunnel returns a handler that forwards a TCP connection: it copies the request body to the
// connection, and the data from the connection to the response body.
func tunnel(connect func(*http.Request) (net.Conn, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		connection, err := connect(r)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer connection.Close()
		go func() { // ends with the request
			_, _ = io.Copy(connection, r.Body)
			_, _ = io.Copy(io.Discard, r.Body) // a program can answer before it has read all
			_ = connection.Close()
		}()
		stream(w, connection)
	}
}

// stream sends the header, and then each part of a body as soon as it is there.
func stream(w http.ResponseWriter, body io.Reader) {
	buffer := make([]byte, 32<<10)
	for http.NewResponseController(w).Flush() == nil {
		n, err := body.Read(buffer)
		_, _ = w.Write(buffer[:n]) // Flush has the same error
		if err != nil {
			return
		}
	}
}

// supervisor runs one program at a time.
type supervisor struct{ process atomic.Pointer[os.Process] }

func (s *supervisor) run(w http.ResponseWriter, p wire.Program) error {
	// Of the agent's own environment, the program gets only PATH and HOME. The container engine
	// took HOME from the image's /etc/passwd.
	env := append([]string{"HOME=" + os.Getenv("HOME"), "PATH=" + os.Getenv("PATH")}, p.Env...)
	for _, variable := range env {
		if path, isPath := strings.CutPrefix(variable, "PATH="); isPath {
			_ = os.Setenv("PATH", path) // for exec.Command
		}
	}
	output, writer, err := os.Pipe()
	if err != nil {
		return err
	}
	defer output.Close()
	_ = os.MkdirAll(p.Dir, 0o755) // it can be in a volume; Chdir has the error
	err = os.Chdir(p.Dir)
	cmd := exec.Command(p.Command[0], p.Command[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = env, writer, writer
	if err == nil {
		err = cmd.Start()
	}
	if err := errors.Join(err, writer.Close()); err != nil {
		return err
	}
	s.process.Store(cmd.Process)
	exit := make(chan string, 1)
	go func() { exit <- reap(cmd.Process.Pid) }() // ends with the program

	_, err = buildinfo.ReadFile(cmd.Path)
	w.Header().Set(wire.HeaderGo, strconv.FormatBool(err == nil))
	w.Header().Set("Trailer", wire.TrailerExit)
	stream(w, output)
	w.Header().Set(wire.TrailerExit, <-exit)
	return nil
}

func (s *supervisor) terminate(http.ResponseWriter, struct{}) error {
	return s.process.Load().Signal(syscall.SIGTERM)
}

// reap reaps child processes, including orphans, until the program ends, and returns how it ended.
// As in a pod, all other processes of the container are then killed.
func reap(program int) string {
	var status syscall.WaitStatus
	for ended := 0; ended != program; {
		ended, _ = syscall.Wait4(-1, &status, 0, nil) // only a signal interrupts it
	}
	if os.Getpid() == 1 {
		_ = syscall.Kill(-1, syscall.SIGKILL) // fails if no process is left
	}
	const killedChild = 128 + int(syscall.SIGKILL) // the exit status of a shell
	switch isKilled := status.Signal() == syscall.SIGKILL || status.ExitStatus() == killedChild; {
	case isKilled && hasRunOutOfMemory():
		return wire.OutOfMemory
	case status.Signaled():
		return "signal: " + status.Signal().String()
	}
	return fmt.Sprint("exit status ", status.ExitStatus())
}

// hasRunOutOfMemory reports whether the kernel has killed a process of the container for a lack of memory.
func hasRunOutOfMemory() bool {
	v2, _ := os.ReadFile("/sys/fs/cgroup/memory.events") // only one of the files exists
	v1, _ := os.ReadFile("/sys/fs/cgroup/memory/memory.oom_control")
	_, count, _ := strings.Cut(string(v2)+string(v1), "oom_kill ")
	return count != "" && count[0] != '0'
}
