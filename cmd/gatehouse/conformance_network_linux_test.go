package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// ownAddress is an address of this machine in the network of inOwnNetwork.
const ownAddress = "192.0.2.7"

// inOwnNetwork runs a test with real API servers again in a new network namespace, because they may dial a
// cluster IP.
func inOwnNetwork(t *testing.T, test func(assets string)) {
	const script = "ip link set lo up && ip address add " + ownAddress + ` dev lo && OWN_NETWORK=1 exec "$@"`
	run := func(args ...string) ([]byte, error) {
		return exec.Command("unshare", append([]string{"-rn", "sh", "-c", script, "sh"}, args...)...).CombinedOutput()
	}
	assets := os.Getenv("KUBEBUILDER_ASSETS")
	if assets == "" {
		t.Skip("KUBEBUILDER_ASSETS is not set")
	}
	if os.Getenv("OWN_NETWORK") != "" {
		test(assets)
		return
	}
	if out, err := run("true"); err != nil {
		t.Skipf("no network namespace: %v: %s", err, out)
	}
	if out, err := run(os.Args[0], "-test.run=^"+t.Name()+"$"); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}

const aboutRoutes = " --focus ^client-config/|^(conversion|timeouts-failure-policy)/(services|connections)/"

func TestAggregatorRoutingOnEnvtest(t *testing.T) {
	t.Parallel()
	inOwnNetwork(t, func(assets string) {
		cluster := testCluster{kubeconfig: startHardened(t, assets, "enable-aggregator-routing=true", "")}
		cluster.expect(t, "--webhook-address="+ownAddress+":9443"+aboutRoutes, reports.VerdictPassed)
		cluster.expect(t, aboutRoutes, reports.VerdictPartial, "through a Service", "--enable-aggregator-routing")
	})
}

// TestTunnelOnEnvtest has an API server that reaches this machine only through its tunnel for Services.
func TestTunnelOnEnvtest(t *testing.T) {
	t.Parallel()
	inOwnNetwork(t, func(assets string) {
		socket := filepath.Join(t.TempDir(), "tunnel")
		l, err := net.Listen("unix", socket)
		check(t, err)
		tunnel := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(connectToLoopback)}}
		tunnel.Start()
		defer tunnel.Close()
		egress := writeFile(t, t.TempDir(), "egress.yaml", `
apiVersion: apiserver.k8s.io/v1beta1
kind: EgressSelectorConfiguration
egressSelections: [{name: cluster, connection: {proxyProtocol: HTTPConnect, transport: {uds: {udsName: `+socket+`}}}}]`)
		flags := "enable-aggregator-routing=true egress-selector-config-file=" + egress
		cluster := testCluster{kubeconfig: startHardened(t, assets, flags, "")}
		const address = "--webhook-address=198.51.100.7:9443"
		const withoutURLs = " --focus ^reinvocation/passes/|^conversion/reviews/ --skip ^conversion/reviews/url$"
		cluster.expect(t, address+withoutURLs, reports.VerdictPassed)
		cluster.expect(t, address+aboutRoutes, reports.VerdictPartial, "cannot call the suite at a URL")
	})
}

func connectToLoopback(w http.ResponseWriter, r *http.Request) {
	to, err := net.Dial("tcp", "127.0.0.1:"+r.URL.Port())
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	from, _, _ := http.NewResponseController(w).Hijack() // HTTP/1.1 allows it
	fmt.Fprint(from, "HTTP/1.1 200 OK\r\n\r\n")
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go forward(to, from) // ends when the next line closes from
	forward(from, to)
}

// TestTwoServersOnEnvtest has a load balancer that chooses a server for each request.
func TestTwoServersOnEnvtest(t *testing.T) {
	t.Parallel()
	inOwnNetwork(t, func(assets string) {
		etcd := startEtcd(t, assets)
		var servers [2]http.Handler
		for i := range servers {
			servers[i] = proxyTo(t, startAPIServer(t, assets, etcd, "").Config())
		}
		var count atomic.Int64
		kubeconfig := kubeconfigOf(t, func(w http.ResponseWriter, r *http.Request) {
			servers[count.Add(1)%2].ServeHTTP(w, r)
		})
		cluster := testCluster{kubeconfig: writeFile(t, t.TempDir(), "kubeconfig", string(kubeconfig))}
		cluster.expect(t, "--long-waits --focus ^vap-matching/(versions|bindings)/|^vap-params/several/",
			reports.VerdictPassed)
	})
}

func TestLeftoversOnEnvtest(t *testing.T) {
	t.Parallel()
	inOwnNetwork(t, func(assets string) {
		cluster := testCluster{kubeconfig: startHardened(t, assets, "", "")}
		manager := exec.CommandContext(t.Context(), filepath.Join(assets, "kube-controller-manager"),
			"--kubeconfig="+cluster.kubeconfig, "--leader-elect=false", "--secure-port=0", "--kube-api-qps=200",
			"--controllers=namespace,clusterrole-aggregation,root-ca-cert-publisher")
		check(t, manager.Start())
		t.Cleanup(func() { _ = manager.Wait() }) // it is killed
		await := func(text string, get func() string) {
			check(t, wait.PollUntilContextTimeout(t.Context(), time.Second, time.Minute, true,
				func(context.Context) (bool, error) { return strings.Contains(get(), text), nil }))
		}
		kubectl := func(args ...string) string {
			out, _ := exec.Command(filepath.Join(assets, "kubectl"),
				append(args, "--kubeconfig="+cluster.kubeconfig)...).Output()
			return string(out)
		}
		await("kube-root-ca.crt", func() string { return kubectl("get", "configmaps") })
		for range 3 {
			cluster.expect(t, "--focus controller-writes/aggregated-role", reports.VerdictPassed)
		}
		if roles := kubectl("get", "clusterroles"); roles == "" || strings.Contains(roles, "aggregated-role") {
			t.Errorf("the cluster has the roles\n%s", roles)
		}

		kubectl("create", "-f", writeFile(t, t.TempDir(), "down.yaml", `
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1.down.example.com}
spec: {group: down.example.com, version: v1, groupPriorityMinimum: 1, versionPriority: 1, service: {namespace: a, name: b}}`))
		await("ServiceNotFound", func() string { return kubectl("get", "apiservices") })
		cluster.expect(t, "--focus "+deniedCase, reports.VerdictPassed, "about 1 namespace", "down.example.com/v1 is unavailable")
		await("namespaces of earlier runs are stuck", func() string {
			_, output := runLine(t, "conformance", "cleanup", "--yes", "--kubeconfig", cluster.kubeconfig)
			return output
		})
	})
}
