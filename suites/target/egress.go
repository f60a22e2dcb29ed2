package target

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
)

// egressConfig makes a kube-apiserver send all its connections, except those to etcd, through a proxy.
const egressConfig = `apiVersion: apiserver.k8s.io/v1beta1
kind: EgressSelectorConfiguration
egressSelections:
- {name: cluster, connection: {proxyProtocol: HTTPConnect, transport: {uds: {udsName: %[1]q}}}}
- {name: controlplane, connection: {proxyProtocol: HTTPConnect, transport: {uds: {udsName: %[1]q}}}}
`

// egressProxy is an HTTP CONNECT proxy that lets a kube-apiserver connect only to the addresses in
// reachable. See Options.Isolated.
type egressProxy struct {
	configFile string // for --egress-selector-config-file
	reachable  []string
	server     *http.Server
	running    sync.WaitGroup
}

// startEgressProxy starts a proxy. Its socket and its configuration file are removed when group is
// closed.
func startEgressProxy(group *process.Group, reachable []string) (*egressProxy, error) {
	p := &egressProxy{configFile: filepath.Join(group.Dir, "egress.yaml"), reachable: reachable}
	listener, err := group.Listen("egress")
	if err != nil {
		return nil, fmt.Errorf("start the egress proxy: %w", err)
	}
	if err := os.WriteFile(p.configFile, fmt.Appendf(nil, egressConfig, listener.Addr()), 0o600); err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	p.server = &http.Server{Handler: p}
	p.running.Go(func() { _ = p.server.Serve(listener) }) // returns after stop
	return p, nil
}

// ServeHTTP serves a CONNECT request. Its tunnel ends when one side closes the connection.
func (p *egressProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !slices.Contains(p.reachable, r.Host) {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	webhook, err := (&net.Dialer{}).DialContext(r.Context(), "tcp", r.Host)
	if err != nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	defer webhook.Close()
	apiServer, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	if _, err := io.WriteString(apiServer, "HTTP/1.1 200 OK\r\n\r\n"); err != nil {
		_ = apiServer.Close()
		return
	}
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // after an error, the peers see a closed connection
		_ = to.Close()
	}
	var tunnel sync.WaitGroup
	tunnel.Go(func() { forward(apiServer, webhook) })
	forward(webhook, apiServer)
	tunnel.Wait()
}

// stop stops the proxy. Stop the API server first, which ends the tunnels.
func (p *egressProxy) stop() error {
	defer p.running.Wait()
	if err := p.server.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("stop the egress proxy: %w", err)
	}
	return nil
}
