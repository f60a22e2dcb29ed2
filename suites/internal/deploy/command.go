package deploy

import (
	"context"
	"crypto/tls"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
)

// Command is a command that runs the webhook's server.
type Command struct {
	// Run is the run section of gatehouse.yaml.
	Run config.Run
	// ConfigDir is the directory of gatehouse.yaml. Relative paths in Run start there.
	ConfigDir string
	// Kubeconfig is the content of the kubeconfig file for the webhook.
	Kubeconfig []byte
	// Authority signs the server's certificate for ServerNames.
	Authority   *certs.Authority
	ServerNames []string
}

// Start starts the command and waits until the server is ready. An error contains the end of the
// process's output.
func Start(ctx context.Context, command Command) (*Server, error) {
	return start(ctx, command, 5*time.Second)
}

// start is like Start. The process has the time grace to end after SIGTERM before it is killed.
func start(ctx context.Context, command Command, grace time.Duration) (_ *Server, err error) {
	group, err := process.NewGroup("webhook")
	if err != nil {
		return nil, err
	}
	p := &childProcess{command: command, group: group}
	defer func() {
		if err != nil {
			err = errors.Join(err, p.close())
		}
	}()
	if err := p.prepare(ctx); err != nil {
		return nil, err
	}
	if err := p.start(); err != nil {
		return nil, err
	}
	if err := p.waitUntilReady(ctx); err != nil {
		return nil, err
	}
	return &Server{
		Address: p.address, Roots: command.Authority.Pool(), Dir: p.workDir, IsGo: p.isGo,
		memory: p.memory, terminate: p.Terminate, follow: p.Follow, done: p.Done(),
		rotate: func() error { return writeCertificates(p.certDir, command.Authority, command.ServerNames) },
		stop: sync.OnceValue(func() error {
			p.Stop(grace)
			return p.close()
		}),
		restart: func(ctx context.Context) (*Server, error) { return start(ctx, p.command, 0) },
	}, nil
}

// childProcess is the process of a Command.
type childProcess struct {
	*process.Process
	command Command
	group   *process.Group // its directory contains the files that Gatehouse makes for the process
	certDir string
	workDir string
	isGo    bool
	address string            // of the webhook's server
	values  map[string]string // of the placeholders in config.Run
}

// close kills the process with its descendants, and removes its files.
func (p *childProcess) close() error {
	err := p.group.Close()
	if p.certDir == "" {
		return err
	}
	return errors.Join(err, restoreCertificates(p.certDir))
}

// prepare chooses the port and makes the files and directories that the command uses.
func (p *childProcess) prepare(ctx context.Context) error {
	run := p.command.Run
	for _, used := range []struct {
		field string
		port  int
	}{{"port", run.Port}, {"ready.port", run.Ready.Port}} {
		if used.port != 0 && isListening(ctx, net.JoinHostPort("127.0.0.1", strconv.Itoa(used.port))) {
			return fmt.Errorf("%s: another program already listens on port %d: stop it, or use another port",
				used.field, used.port)
		}
	}
	port := run.Port
	if port == 0 {
		var err error
		if port, err = freePort(ctx); err != nil {
			return err
		}
		p.command.Run.Port = port // for Restart
	}
	p.address = net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	p.certDir = filepath.Join(p.group.Dir, "certs")
	if run.CertDir != "" {
		var err error
		if p.certDir, err = filepath.Abs(p.resolve(run.CertDir)); err != nil {
			return err
		}
		if err := saveCertificates(p.certDir); err != nil {
			return err
		}
	}
	kubeconfig := filepath.Join(p.group.Dir, "kubeconfig")
	if err := os.WriteFile(kubeconfig, p.command.Kubeconfig, 0o600); err != nil {
		return err
	}
	if err := writeCertificates(p.certDir, p.command.Authority, p.command.ServerNames); err != nil {
		return err
	}
	configDir, err := filepath.Abs(p.command.ConfigDir)
	if err != nil {
		return err
	}
	p.values = map[string]string{
		"certDir": p.certDir, "port": strconv.Itoa(port), "kubeconfig": kubeconfig, "configDir": configDir,
	}
	p.workDir = filepath.Join(p.group.Dir, "work")
	if run.Dir != "" {
		p.workDir = p.resolve(config.Expand(run.Dir, p.values))
	}
	if _, err := os.Stat(p.workDir); err != nil && !strings.HasPrefix(p.workDir, p.group.Dir) {
		return fmt.Errorf("dir: %w", err)
	}
	return os.MkdirAll(p.workDir, 0o755)
}

// freePort returns a port that is free on the loopback address.
func freePort(ctx context.Context) (int, error) {
	var config net.ListenConfig
	l, err := config.Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return 0, fmt.Errorf("find a free port: %w", err)
	}
	port := l.Addr().(*net.TCPAddr).Port
	return port, l.Close()
}

// isListening reports whether a program listens at an address.
func isListening(ctx context.Context, address string) bool {
	connection, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", address)
	if err != nil {
		return false
	}
	_ = connection.Close()
	return true
}

// resolve returns the path relative to the directory of gatehouse.yaml.
func (p *childProcess) resolve(path string) string {
	if !filepath.IsAbs(path) {
		path = filepath.Join(p.command.ConfigDir, path)
	}
	return path
}

func (p *childProcess) start() (err error) {
	run := p.command.Run
	var args []string
	for _, arg := range run.Command {
		args = append(args, config.Expand(arg, p.values))
	}
	program := args[0]
	if strings.Contains(program, "/") && !filepath.IsAbs(program) {
		absolute, err := filepath.Abs(p.resolve(program))
		if err != nil {
			return err
		}
		program = absolute
	}
	cmd := exec.Command(program, args[1:]...)
	_, err = buildinfo.ReadFile(cmd.Path) // also true for "go run"
	cmd.Dir, p.isGo = p.workDir, err == nil
	// If the check runs in a pod, the in-cluster configuration must not lead the webhook to that cluster.
	cmd.Env = append(os.Environ(), "KUBECONFIG="+p.values["kubeconfig"], "KUBERNETES_SERVICE_HOST=")
	for name, value := range run.Env {
		cmd.Env = append(cmd.Env, name+"="+config.Expand(value, p.values))
	}
	if p.Process, err = p.group.Start(cmd); err != nil {
		return fmt.Errorf("command: %w: use a path relative to gatehouse.yaml, or the name of a program in $PATH", err)
	}
	return nil
}

// ErrNotReady is the error of a command that still runs, but is not ready in time.
var ErrNotReady = errors.New("the webhook is not ready")

// StartError is the error of a process that has not become ready.
type StartError struct {
	Err error
	// Output is the end of the output of the process.
	Output string
}

func (e *StartError) Error() string {
	return fmt.Sprintf("%v. The end of its output:\n%s", e.Err, e.Output)
}
func (e *StartError) Unwrap() error { return e.Err }

// waitUntilReady waits until the server meets the condition in config.Ready.
func (p *childProcess) waitUntilReady(ctx context.Context) error {
	timeout := p.command.Run.ReadyTimeout()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var last error
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		last = p.checkReady(ctx)
		if last == nil {
			return nil
		}
		select {
		case <-p.Done():
			return &StartError{fmt.Errorf("the webhook ended before it was ready (%w)", p.Exit()), p.Output()}
		case <-ctx.Done():
			return &StartError{fmt.Errorf("%w after %s: %w", ErrNotReady, timeout, last), p.Output()}
		case <-time.After(pause):
		}
	}
}

// checkReady returns nil if the server is ready now.
func (p *childProcess) checkReady(ctx context.Context) error {
	ready := p.command.Run.Ready
	if ready.Path == "" && ready.Port == 0 {
		connection, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", p.address)
		if err != nil {
			return err
		}
		return connection.Close()
	}
	url := "https://" + p.address + ready.Path
	if ready.Port != 0 {
		url = "http://" + net.JoinHostPort("127.0.0.1", strconv.Itoa(ready.Port)) + ready.Path
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	transport := &http.Transport{
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, // a rule checks the certificate
		DisableKeepAlives: true,
	}
	defer transport.CloseIdleConnections()
	answer, err := (&http.Client{Transport: transport, Timeout: time.Second}).Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	_, _ = io.Copy(io.Discard, answer.Body)
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", url, answer.Status)
	}
	return nil
}

// memory returns the resident memory of the process in bytes. It works only on systems that have
// /proc.
func (p *childProcess) memory() (uint64, error) {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID()))
	if err != nil {
		return 0, fmt.Errorf("read the webhook's memory: %w", err)
	}
	for line := range strings.Lines(string(data)) {
		if rest, ok := strings.CutPrefix(line, "VmRSS:"); ok {
			number := strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(rest), "kB"))
			kilobytes, err := strconv.ParseUint(number, 10, 64)
			return kilobytes * 1024, err
		}
	}
	return 0, errors.New("read the webhook's memory: VmRSS is missing in /proc")
}
