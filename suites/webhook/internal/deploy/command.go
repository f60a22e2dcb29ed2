package deploy

import (
	"cmp"
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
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
	// Container is the one that the process stands for. It may be the zero value.
	Container pod.Container
	// Kubeconfig is the content of the kubeconfig file for the webhook, and APIServer is the HOST:PORT in it.
	Kubeconfig []byte
	APIServer  string
	// Authority signs the server's certificate for ServerNames.
	Authority   *certs.Authority
	ServerNames []string
	// OnStart, if not nil, gets the command line before the first process starts.
	OnStart func(words []string)

	// ports has the ports on this machine for those in the manifests. A restart keeps them.
	ports map[int]int
}

// Start starts the command and waits until the server is ready. The error for a process that has run is a
// *StartError.
func Start(ctx context.Context, command Command) (*Endpoint, error) {
	command.ports = map[int]int{}
	return start(ctx, command, 5*time.Second)
}

// start is like Start. The process has the time grace to end after SIGTERM before it is killed.
func start(ctx context.Context, command Command, grace time.Duration) (_ *Endpoint, err error) {
	group, err := process.NewGroup("webhook")
	if err != nil {
		return nil, err
	}
	p := &childProcess{command: command, group: group, root: filepath.Join(group.Dir, "root"), unmount: func() {}}
	defer func() {
		if err != nil {
			err = errors.Join(err, p.close())
		}
	}()
	if err := p.choosePorts(ctx); err != nil {
		return nil, err
	}
	err = p.launch(ctx)
	hasExited := errors.Is(err, process.ErrSucceeded)
	if hasExited { // programs do that after they have written their certificate
		p.unmount()
		err = p.launch(ctx)
	}
	if err != nil {
		return nil, err
	}
	command.OnStart = nil
	return &Endpoint{
		Address: localAddress(p.port), Roots: command.Authority.Pool(), IsGo: p.isGo, HasExitedOnce: hasExited,
		addressOf: p.addressOf,
		terminate: p.Terminate, follow: p.Follow, done: p.Done(), rotate: p.writeCertificate,
		stop: sync.OnceValue(func() error {
			p.Stop(grace)
			return p.close()
		}),
		restart: func(ctx context.Context) (*Endpoint, error) { return start(ctx, command, 0) },
	}, nil
}

// childProcess is the process of a Command.
type childProcess struct {
	*process.Process
	command Command
	group   *process.Group // its directory contains the files that Gatehouse makes for the process
	root    string         // has the volumes at their paths in the container
	unmount func()
	certDir string
	workDir string
	isGo    bool
	port    int               // of the webhook's server
	values  map[string]string // of the placeholders in config.Run
}

// launch writes the current files, starts the process, and waits until it is ready.
func (p *childProcess) launch(ctx context.Context) error {
	if err := p.writeFiles(ctx); err != nil {
		return err
	}
	if err := p.start(); err != nil {
		return err
	}
	return p.waitUntilReady(ctx)
}

// addressOf returns the address on this machine for a port in the manifests, or "". Only a port that Gatehouse has
// chosen is certain to belong to the process.
func (p *childProcess) addressOf(ctx context.Context, port int) string {
	local := p.command.ports[port]
	if local == 0 || local == p.port || !isListening(ctx, localAddress(local)) {
		return ""
	}
	return localAddress(local)
}

// close kills the process with its descendants, and removes its files.
func (p *childProcess) close() error {
	p.unmount()
	return p.group.Close()
}

// choosePorts replaces the ports that the arguments and the variables of the container name by free ones. The
// program has the others compiled in.
func (p *childProcess) choosePorts(ctx context.Context) (err error) {
	c, run, ports := p.command.Container, p.command.Run, p.command.ports
	choose := func(port int) {
		if ports[port] == 0 && err == nil {
			ports[port], err = freePort(ctx)
		}
	}
	if run.Port != 0 {
		ports[c.Port] = run.Port
	}
	if run.UsesPort() {
		choose(c.Port)
	}
	for _, text := range p.containerTexts() {
		pod.WithPorts(text.Name, text.Value, func(port int) int {
			if slices.Contains(c.Ports, port) {
				choose(port)
			}
			return port
		})
	}
	p.port = p.localPort(c.Port)
	if p.port == 0 && err == nil {
		return errors.New("the manifests do not say on which port the webhook listens: add its Service and its " +
			"workload, or a flag such as --port=${port} to the command, or set run.port")
	}
	needed := []int{p.port}
	for _, probe := range p.probes() {
		needed = append(needed, portOf(&probe).IntValue())
	}
	for _, port := range needed {
		if isListening(ctx, localAddress(port)) {
			return fmt.Errorf("another program already listens on port %d: stop it, or use another port", port)
		}
	}
	return err
}

// containerTexts returns the arguments and the values of variables that the process gets from its container.
func (p *childProcess) containerTexts() []pod.Variable {
	run := p.command.Run
	texts := p.containerArgs()
	for _, variable := range p.command.Container.Env {
		if _, isReplaced := run.Env[variable.Name]; !isReplaced {
			texts = append(texts, variable)
		}
	}
	return texts
}

// containerArgs returns the arguments that follow the command. The name of each is the flag before it, or "".
func (p *childProcess) containerArgs() (args []pod.Variable) {
	run := p.command.Run
	if run.Args != nil {
		return nil
	}
	flag := ""
	for _, word := range p.command.Container.CommandLine(run.Command)[len(run.Command):] {
		args, flag = append(args, pod.Variable{Name: flag, Value: word}), ""
		if strings.HasPrefix(word, "-") && !strings.Contains(word, "=") {
			flag = word
		}
	}
	return args
}

// localPort returns the port on this machine for one in the manifests.
func (p *childProcess) localPort(port int) int { return cmp.Or(p.command.ports[port], port) }

// local returns an argument or the value of a variable of the container with the ports and the paths on this machine.
func (p *childProcess) local(v pod.Variable) string {
	text := pod.WithPorts(v.Name, v.Value, p.localPort)
	if p.command.Run.ContainerPaths {
		return text
	}
	return p.command.Container.WithRoot(text, p.root)
}

// tempDir is the directory for temporary files in a container. controller-runtime looks for its certificate in
// defaultCertDir there.
const (
	tempDir        = "/tmp"
	defaultCertDir = tempDir + "/k8s-webhook-server/serving-certs"
)

// writeFiles writes the volumes, the kubeconfig and the certificate.
func (p *childProcess) writeFiles(ctx context.Context) (err error) {
	mounts := p.command.Container.Mounts
	if p.unmount, err = mountVolumes(ctx, mounts, p.root); err != nil {
		return fmt.Errorf("write the volumes: %w", err)
	}
	p.certDir = filepath.Join(p.root, defaultCertDir)
	hasFiles := func(m pod.Mount) bool { return m.Files != nil && strings.HasPrefix(m.Path+"/", defaultCertDir+"/") }
	if slices.ContainsFunc(mounts, hasFiles) {
		p.certDir = filepath.Join(p.group.Dir, "certs")
	}
	kubeconfig := filepath.Join(p.group.Dir, "kubeconfig")
	if err := errors.Join(os.WriteFile(kubeconfig, p.command.Kubeconfig, 0o600), p.writeCertificate()); err != nil {
		return err
	}
	configDir, err := filepath.Abs(p.command.ConfigDir)
	if err != nil {
		return err
	}
	p.values = map[string]string{
		"certDir": p.certDir, "port": strconv.Itoa(p.port), "kubeconfig": kubeconfig, "configDir": configDir,
	}
	p.workDir = p.resolve(config.Expand(p.command.Run.Dir, p.values))
	if _, err := os.Stat(p.workDir); err != nil {
		return fmt.Errorf("dir: %w", err)
	}
	return nil
}

// writeCertificate writes a new certificate to ${certDir}.
func (p *childProcess) writeCertificate() error {
	files, err := CertificateFiles(p.command.Authority, p.command.ServerNames)
	if err != nil {
		return err
	}
	return writeVolume(p.certDir, files)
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

// resolve returns the absolute form of a path that is relative to the directory of gatehouse.yaml.
func (p *childProcess) resolve(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(p.values["configDir"], path)
}

func (p *childProcess) start() error {
	run := p.command.Run
	var words []string
	for _, word := range slices.Concat(run.Command, run.Args) {
		words = append(words, config.Expand(word, p.values))
	}
	for _, word := range p.containerArgs() {
		words = append(words, p.local(word))
	}
	if p.command.OnStart != nil {
		p.command.OnStart(slices.Clone(words))
	}
	if strings.Contains(words[0], "/") {
		words[0] = p.resolve(words[0])
	}
	program, err := exec.LookPath(words[0])
	if err != nil {
		return fmt.Errorf("command: %w: use the path of a program, or the name of one in $PATH", err)
	}
	_, err = buildinfo.ReadFile(program) // also true for "go run"
	p.isGo = err == nil
	if run.ContainerPaths {
		wrapper, err := bubblewrap(p.command.Container.Mounts, p.root, p.workDir)
		if err != nil {
			return err
		}
		words = append(wrapper, words...)
	}
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Dir, cmd.Env = p.workDir, p.environment()
	if p.Process, err = p.group.Start(cmd); err != nil {
		return fmt.Errorf("command: %w", err)
	}
	return nil
}

// environment returns the variables of the process. A later one replaces an earlier one.
func (p *childProcess) environment() []string {
	env := append(os.Environ(), "TMPDIR="+filepath.Join(p.root, tempDir))
	for _, variable := range p.command.Container.Env {
		if variable.Name != "PATH" && variable.Name != "HOME" { // the program is not in its image
			env = append(env, variable.Name+"="+p.local(variable))
		}
	}
	// If the check runs in a pod, the in-cluster configuration must not lead the webhook to that cluster.
	var host, port string
	if p.command.Run.ContainerPaths {
		host, port, _ = net.SplitHostPort(p.command.APIServer)
	}
	env = append(env, "KUBECONFIG="+p.values["kubeconfig"], "KUBERNETES_SERVICE_HOST="+host,
		"KUBERNETES_SERVICE_PORT="+port)
	for name, value := range p.command.Run.Env {
		env = append(env, name+"="+config.Expand(value, p.values))
	}
	return env
}
