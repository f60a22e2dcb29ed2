// Package remote shares a target between processes. The process that started the target serves it
// on a Unix socket. The other processes connect to that socket and to the API server. The shards of
// a conformance run share one server in this way.
package remote

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
)

// Handover contains everything that another process needs to use a target, including an
// administrator's credentials.
type Handover struct {
	// Socket is the path of the owner's Unix socket.
	Socket string `json:"socket"`
	// Kubeconfig is the content of a kubeconfig file with an administrator's credentials.
	Kubeconfig []byte `json:"kubeconfig"`
	// The other fields are the results of the Target's methods Info, Abilities, WebhookAddress,
	// Labels and StaticDir.
	Info           reports.TargetInfo `json:"info"`
	Needs          []format.Need      `json:"needs"`
	WebhookAddress string             `json:"webhookAddress"`
	Labels         map[string]string  `json:"labels"`
	StaticDir      string             `json:"staticDir"`
}

// Owner serves a target to other processes.
type Owner struct {
	handover Handover
	group    *process.Group
	server   *http.Server
	done     chan struct{}
}

// Serve shares the target with other processes of the same user until Close is called.
func Serve(t runner.Target) (*Owner, error) {
	kubeconfig, err := kubeconfigOf(t.RESTConfig())
	if err != nil {
		return nil, fmt.Errorf("share the target: %w", err)
	}
	group, err := process.NewGroup("socket") // for a directory that is removed even after SIGKILL
	if err != nil {
		return nil, fmt.Errorf("share the target: %w", err)
	}
	socket := filepath.Join(group.Dir, "target")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		_ = group.Close()
		return nil, fmt.Errorf("share the target: %w", err)
	}
	o := &Owner{
		handover: Handover{Socket: socket, Kubeconfig: kubeconfig, Info: t.Info(), Needs: t.Abilities().UnsortedList(),
			WebhookAddress: t.WebhookAddress(), Labels: t.Labels(), StaticDir: t.StaticDir()},
		group:  group,
		server: &http.Server{Handler: handler(t), ReadHeaderTimeout: time.Minute},
		done:   make(chan struct{}),
	}
	go func() {
		defer close(o.done)
		_ = o.server.Serve(listener) // returns ErrServerClosed
	}()
	return o, nil
}

// Handover returns the data that another process passes to Connect.
func (o *Owner) Handover() Handover { return o.handover }

// Close stops sharing the target. It does not stop the target.
func (o *Owner) Close() error {
	err := o.server.Close()
	<-o.done
	removal := o.group.Close()
	if err == nil {
		err = removal
	}
	return err
}

// The paths of the service, with the JSON types of the request and the response.
const (
	waitPath    = "/wait"    // request: []schema.GroupResource
	auditPath   = "/audit"   // request: an Audit-ID; response: []auditv1.Event
	storePath   = "/store"   // request: an object
	restartPath = "/restart" // null
	explainPath = "/explain" // request: an Audit-ID; response: a string
	logsPath    = "/logs"    // response: a string
)

func handler(t runner.Target) http.Handler {
	mux := http.NewServeMux()
	handle(mux, waitPath, func(ctx context.Context, resources []schema.GroupResource) (struct{}, error) {
		return struct{}{}, t.WaitUntilEffective(ctx, resources...)
	})
	handle(mux, auditPath, func(ctx context.Context, auditID string) ([]auditv1.Event, error) {
		return t.AuditEvents(ctx, auditID)
	})
	handle(mux, storePath, func(ctx context.Context, object json.RawMessage) (struct{}, error) {
		return struct{}{}, t.StoreRaw(ctx, object)
	})
	handle(mux, restartPath, func(ctx context.Context, _ struct{}) (struct{}, error) {
		return struct{}{}, t.Restart(ctx)
	})
	handle(mux, explainPath, func(_ context.Context, auditID string) (string, error) { return t.Explain(auditID), nil })
	handle(mux, logsPath, func(context.Context, struct{}) (string, error) { return t.Logs(), nil })
	return mux
}

// handle serves a function. The function's argument is the request body, and its result is the
// response body. An error becomes the text of a response with status 500.
func handle[In, Out any](mux *http.ServeMux, path string, f func(context.Context, In) (Out, error)) {
	mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		var in In
		if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		out, err := f(r.Context(), in)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		_ = json.NewEncoder(w).Encode(out) // fails only if the caller has closed the connection
	})
}
