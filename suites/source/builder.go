package source

import (
	"bufio"
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"runtime/metrics"
	"sync"
	"time"

	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/kustomize/kyaml/openapi"
	"sigs.k8s.io/kustomize/kyaml/openapi/kubernetesapi"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// Kustomize starts git and fetches URLs for many kinds of field, and has no option to turn that
// off. It cannot be canceled either. So a Sandbox sends its builds to a child process, which has no
// PATH and no HTTP transport, and which can be killed. This file contains the code of both the
// parent and the child.

// The limits of one kustomize build. A few small kustomizations that include each other can expand
// to millions of objects.
const (
	maxBuildTime   = time.Minute
	maxBuildMemory = 2 << 30
)

// ErrBuilder means that the child process of a Sandbox could not be started.
var ErrBuilder = errors.New("start the process that builds kustomizations")

// ErrBuildLimit means that a kustomization needs too much time or memory.
var ErrBuildLimit = errors.New("the build exceeded its limit")

var errNoBuilder = errors.New("a kustomization can start git and fetch URLs, so it needs a child process: use the " +
	`output of "kustomize build", or a source.Sandbox with a builder`)

type buildRequest struct {
	Directory string
	// Confinement and Reach are copied from the parent's Sandbox. They say which files the build
	// may read.
	Confinement confinement
	Reach       []string
}

type buildResponse struct {
	YAML []byte
	// Files are the paths of the files that the build read, with symbolic links resolved.
	Files []string
	// Origins lists the source file of each document in YAML, relative to the kustomization's
	// directory, or "" if it is unknown.
	Origins []string
	// IsUnrestricted means that the build needs --load-restrictor LoadRestrictionsNone.
	IsUnrestricted bool
	Problem        string
	// Position is where the Problem is in the user's files, or zero if that is unknown.
	Position manifest.Position
	// IsRejected means that Gatehouse stopped the build, because a file is too large or outside the
	// Sandbox. The kustomization itself may be valid.
	IsRejected bool
	// Remote is the URL or the repository that the build needs.
	Remote string
	// Flags is set if the build needs Helm or a plugin. It holds the flags of kustomize that would
	// allow that, such as --enable-helm.
	Flags string
	// Limit describes the limit that the build exceeded, such as "60 seconds", or is "". The parent
	// must then kill the child process, because the build cannot be canceled.
	Limit string
}

// builder starts the child process that builds kustomizations, and sends requests to it.
type builder struct {
	ctx     context.Context
	command []string

	mu        sync.Mutex
	child     *exec.Cmd // nil if it does not run
	requests  *gob.Encoder
	responses *gob.Decoder
}

func newBuilder(ctx context.Context, command []string) *builder {
	return &builder{ctx: ctx, command: command}
}

func (b *builder) build(request buildRequest) (buildResponse, error) {
	if len(b.command) == 0 {
		return buildResponse{}, errNoBuilder
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.child == nil {
		if err := b.start(); err != nil {
			return buildResponse{}, cmp.Or(context.Cause(b.ctx), fmt.Errorf("%w: %w", ErrBuilder, err))
		}
	}
	var response buildResponse
	err := b.requests.Encode(request)
	if err == nil {
		err = b.responses.Decode(&response)
	}
	if err != nil { // such as after log.Fatal or a stack overflow
		crash := fmt.Sprintf(`kustomize crashed (%v): run "kustomize build %s" to see why`, b.stop(),
			argument(request.Directory))
		return buildResponse{Problem: crash}, context.Cause(b.ctx)
	}
	if response.Limit != "" {
		_ = b.stop() // the response has the reason
	}
	return response, nil
}

func (b *builder) start() error {
	child := exec.CommandContext(b.ctx, b.command[0], b.command[1:]...)
	requests, err := child.StdinPipe()
	if err != nil {
		return err
	}
	responses, err := child.StdoutPipe()
	if err != nil {
		return err
	}
	if err := child.Start(); err != nil {
		return err
	}
	b.child, b.requests, b.responses = child, gob.NewEncoder(requests), gob.NewDecoder(responses)
	return nil
}

// stop kills the child, and returns how it has ended.
func (b *builder) stop() error {
	child := b.child
	b.child = nil
	_ = child.Process.Kill() // fails if it has ended
	return cmp.Or(child.Wait(), io.EOF)
}

func (b *builder) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.child != nil {
		_ = b.stop() // "killed"
	}
}

// ServeBuilds builds kustomizations for a [Sandbox] in the parent process, until standard input ends.
// It takes over this process: it removes PATH, and replaces standard output and http.DefaultTransport.
// The caller must exit afterward, because a build may still run.
func ServeBuilds() error {
	if err := os.Unsetenv("PATH"); err != nil {
		return err
	}
	transport := &offlineTransport{}
	http.DefaultTransport = transport
	responses := gob.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr

	requests := make(chan buildRequest)
	go func() { // ends with the parent, which closes the pipe even if it is killed
		defer close(requests)
		decoder := gob.NewDecoder(bufio.NewReader(os.Stdin))
		for {
			var request buildRequest
			if decoder.Decode(&request) != nil {
				return
			}
			requests <- request
		}
	}()
	for request := range requests {
		built := make(chan buildResponse, 1)
		go func() { built <- serveBuild(request, transport) }() // ends with the process, at the latest
		response := awaitBuild(built, requests)
		if err := responses.Encode(response); err != nil || response.Limit != "" {
			return err
		}
	}
	return nil
}

// awaitBuild waits until a build ends or exceeds a limit, or until requests is closed.
func awaitBuild(built <-chan buildResponse, requests <-chan buildRequest) buildResponse {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	timeout, ticks := time.After(maxBuildTime), time.Tick(20*time.Millisecond)
	for {
		select {
		case response := <-built:
			return response
		case <-requests:
			return buildResponse{Limit: "the lifetime of its parent"}
		case <-timeout:
			return buildResponse{Limit: fmt.Sprintf("%.0f seconds", maxBuildTime.Seconds())}
		case <-ticks:
			metrics.Read(heap)
			if heap[0].Value.Uint64() > maxBuildMemory {
				return buildResponse{Limit: fmt.Sprintf("%d GiB of memory", maxBuildMemory>>30)}
			}
		}
	}
}

func serveBuild(request buildRequest, transport *offlineTransport) buildResponse {
	if openapi.GetSchemaVersion() != kubernetesapi.DefaultOpenAPI { // an earlier build set its own schema
		openapi.ResetOpenAPI()
	}
	transport.rejected = ""
	files := &buildFiles{
		FileSystem: filesys.MakeFsInMemory(), sandbox: &Sandbox{confinement: request.Confinement, reach: request.Reach},
	}
	response := kustomize(files, request.Directory)
	if response.Problem != "" {
		response.Remote = cmp.Or(transport.rejected, response.Remote)
	}
	return response
}

// offlineTransport fails all HTTP requests, so that kustomize cannot fetch anything.
type offlineTransport struct {
	rejected string // the last URL
}

// RoundTrip implements http.RoundTripper.
func (t *offlineTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	t.rejected = request.URL.String()
	return nil, errors.ErrUnsupported
}
