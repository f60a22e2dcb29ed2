package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/sys/unix"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/gatehouse-dev/gatehouse/suites/target/assets"
)

// server is a running API server in its own processes.
type server struct {
	config *rest.Config
	client *kubernetes.Clientset
	// start is the time from the start of the program to the first response.
	start time.Duration
	// processes are the IDs of its processes.
	processes []int
	stop      func() error
	// creates is the number of ConfigMaps that one measurement creates.
	creates int
	// baselineProgram is the gatehouse program with which relativeCreate compares the server.
	baselineProgram string
}

// startFake runs gatehouse serve.
func startFake(ctx context.Context, program string, arguments ...string) (*server, error) {
	command := exec.Command(program, append([]string{"serve"}, arguments...)...)
	command.Stderr = os.Stderr
	output, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	begin := time.Now()
	if err := command.Start(); err != nil {
		return nil, err
	}
	stop := func() error { return errors.Join(command.Process.Signal(os.Interrupt), command.Wait()) }
	for lines := bufio.NewScanner(output); lines.Scan(); {
		path, found := strings.CutPrefix(lines.Text(), "export KUBECONFIG=")
		if !found {
			continue
		}
		config, err := clientcmd.BuildConfigFromFlags("", strings.Trim(path, "'")) // a path with a space is quoted
		if err != nil {
			return nil, errors.Join(err, stop())
		}
		return connect(ctx, &server{
			config: config, processes: []int{command.Process.Pid}, stop: stop, creates: createsOnFake,
		}, begin)
	}
	return nil, errors.Join(errors.New("gatehouse serve printed no kubeconfig"), stop())
}

// startReal runs kube-apiserver and etcd.
func startReal(ctx context.Context) (*server, error) {
	directory, err := assets.Directory()
	if err != nil {
		return nil, err
	}
	ctrl.SetLogger(logr.Discard()) // otherwise controller-runtime logs that no logger is set
	environment := &envtest.Environment{BinaryAssetsDirectory: directory}
	begin := time.Now()
	config, err := environment.Start()
	if err != nil {
		return nil, errors.Join(err, environment.Stop())
	}
	s := &server{config: config, processes: children(), stop: environment.Stop, creates: createsOnReal}
	return connect(ctx, s, begin)
}

// children returns the IDs of the processes that this process has started.
func children() []int {
	var found []int
	directories, _ := os.ReadDir("/proc") // the bench runs only on Linux
	for _, directory := range directories {
		if id, err := strconv.Atoi(directory.Name()); err == nil && isChild(id) {
			found = append(found, id)
		}
	}
	return found
}

// isChild reports whether a process exists and was started by this one.
func isChild(process int) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", process))
	return err == nil && bytes.Contains(status, fmt.Appendf(nil, "\nPPid:\t%d\n", os.Getpid()))
}

// connect creates the client of a server and waits for the first response.
func connect(ctx context.Context, s *server, begin time.Time) (*server, error) {
	s.config.QPS = -1
	var err error
	if s.client, err = kubernetes.NewForConfig(s.config); err != nil {
		return nil, errors.Join(err, s.stop())
	}
	for range 10_000 {
		_, err = s.client.CoreV1().Namespaces().Get(ctx, metav1.NamespaceDefault, metav1.GetOptions{})
		if err == nil {
			s.start = time.Since(begin)
			return s, nil
		}
		time.Sleep(time.Millisecond)
	}
	return nil, errors.Join(err, s.stop())
}

// usage is the CPU time and the memory that the processes of a server use.
type usage struct {
	cpu    time.Duration
	memory float64 // private memory in MB
}

// cpuTime returns the CPU time of a process. /proc/PID/stat has it only in steps of 10 ms.
func cpuTime(process int) (time.Duration, error) {
	clock := int32(^process<<3 | 2) // as clock_getcpuclockid(3) computes it on Linux
	var used unix.Timespec
	if err := unix.ClockGettime(clock, &used); err != nil {
		return 0, fmt.Errorf("read the CPU time of process %d: %w", process, err)
	}
	return time.Duration(used.Nano()), nil
}

// usage returns the sum for all processes of the server.
func (s *server) usage() (usage, error) {
	var used usage
	for _, process := range s.processes {
		cpu, err := cpuTime(process)
		if err != nil {
			return usage{}, err
		}
		used.cpu += cpu
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", process))
		if err != nil {
			return usage{}, err
		}
		var kilobytes float64
		_, private, _ := strings.Cut(string(status), "RssAnon:")
		if _, err := fmt.Sscan(private, &kilobytes); err != nil {
			return usage{}, fmt.Errorf("/proc/%d/status: RssAnon: %w", process, err)
		}
		used.memory += kilobytes * 1024 / 1e6
	}
	return used, nil
}

// cpuFor returns the CPU time that the server uses during an operation.
func (s *server) cpuFor(run operation) (time.Duration, error) {
	before, beforeErr := s.usage()
	runErr := run()
	after, err := s.usage()
	return after.cpu - before.cpu, errors.Join(beforeErr, runErr, err)
}
