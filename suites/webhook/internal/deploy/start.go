package deploy

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"sync"
	"time"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// Command is a command that runs the webhook's server.
type Command struct {
	// Run is the run section of gatehouse.yaml.
	Run config.Run
	// ConfigDir is the directory of gatehouse.yaml. Relative paths in Run start there.
	ConfigDir string
	// Container is the container in the manifests whose settings the process gets. For a local
	// program, it may be the zero value.
	Container pod.Container
	// Images holds the images of Container and of its init containers. If it is nil, the program
	// runs as a local process.
	Images *Images
	// Kubeconfig is the content of the kubeconfig file for the webhook, and APIServer is the HOST:PORT in it.
	Kubeconfig []byte
	APIServer  string
	// Authority signs the server's certificate for ServerNames.
	Authority   *certs.Authority
	ServerNames []string
	// CA has further certificates, in PEM, that verify the server. It may be nil.
	CA []byte
	// OnStart, if not nil, gets the command line before the first process starts.
	OnStart func(words []string)
	// OnLaunch, if not nil, gets a copy of the server before the process is ready. It can only make connections.
	OnLaunch func(*Endpoint)
	// Progress, if not nil, gets a line if the start takes long, and warnings.
	Progress func(line string)
	// Debugging, if not nil, gets the output of the process, which then has unlimited time to start.
	Debugging io.Writer

	// ports maps ports in the manifests to the ports that the program uses instead. A restart keeps
	// them.
	ports map[int]int
	// ownTokenDir has the token of Gatehouse's own service account, if Gatehouse runs in a pod.
	ownTokenDir string
}

// portFor translates a port in the manifests to the port on which the program really listens.
func (c Command) portFor(port int) int { return cmp.Or(c.ports[port], port) }

// host is where a program runs: this machine, or a container.
type host interface {
	// prepare is called once, before start.
	prepare(context.Context) error
	// start writes the current files of the volumes, and starts the program.
	start(context.Context) (_ program, isGo bool, _ error)
	dial(ctx context.Context, network, address string) (net.Conn, error)
	// writeCertificate writes a new certificate to ${certDir}.
	writeCertificate(context.Context) error
	// close kills the program with its descendants, and removes its files.
	close() error
}

// program is the webhook's process, on this machine or in a container. See process.Process for the
// methods.
type program interface {
	Done() <-chan struct{}
	Exit() error
	Output() string
	Follow() func() string
	CopyOutputTo(io.Writer)
	Terminate() error
}

// Start starts the command and waits until the server is ready. If the process starts but does not
// become ready, the error is a *StartError.
func Start(ctx context.Context, command Command) (*Endpoint, error) {
	command.ports = map[int]int{}
	command.ownTokenDir = pod.ServiceAccountDir
	if command.Run.Port != 0 {
		command.ports[command.Container.Port] = command.Run.Port
	}
	return start(ctx, command, 5*time.Second)
}

// start is like Start. grace is how long Endpoint.Stop waits after SIGTERM before it kills the
// process.
func start(ctx context.Context, command Command, grace time.Duration) (*Endpoint, error) {
	var h host = &localHost{command: command, unmount: func() {}}
	if command.Images != nil {
		h = &imageHost{command: command, unmount: func() {}, emptyDirs: emptyDirs{}}
	}
	if err := h.prepare(ctx); err != nil {
		return nil, errors.Join(err, h.close())
	}
	command.OnStart = nil
	s := &Endpoint{
		Address: localAddress(command.portFor(command.Container.Port)), Roots: command.Authority.Pool(),
		LacksSIGTERM: runtime.GOOS == "windows" && command.Images == nil,
		dial:         h.dial, rotate: h.writeCertificate, ports: command.ports,
		restart: func(ctx context.Context) (*Endpoint, error) { return start(ctx, command, 0) },
	}
	s.Roots = s.RootsWith(command.CA)
	err := s.launch(ctx, h, command)
	s.HasExitedOnce = errors.Is(err, process.ErrSucceeded)
	if s.HasExitedOnce { // some programs write their certificate, exit, and expect a restart
		err = s.launch(ctx, h, command)
	}
	if err != nil {
		return nil, errors.Join(err, h.close())
	}
	s.follow = s.program.Follow
	s.stop = sync.OnceValue(func() error {
		_ = s.program.Terminate() // fails if it has ended
		s.waitForEnd(grace)
		return h.close()
	})
	return s, nil
}

// launch starts the program, and waits until it is ready.
func (s *Endpoint) launch(ctx context.Context, h host, command Command) (err error) {
	if s.program, s.IsGo, err = h.start(ctx); err != nil {
		return err
	}
	if command.OnLaunch != nil {
		command.OnLaunch(new(*s))
	}
	if command.Debugging != nil {
		s.program.CopyOutputTo(command.Debugging)
	}
	return s.waitUntilReady(ctx, command)
}
