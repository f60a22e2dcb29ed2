package deploy_test

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

// TestStartErrors tests commands that do not become ready. The tests in suites start
// commands that do.
func TestStartErrors(t *testing.T) {
	authority, err := certs.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	t.Setenv("KUBERNETES_SERVICE_HOST", "192.0.2.1")
	usedPort := l.Addr().(*net.TCPAddr).Port
	for _, test := range []struct {
		name string
		run  config.Run
		want string
	}{
		{"an unknown program", config.Run{Command: []string{"./none"}}, "command: "},
		{"no port", config.Run{Command: []string{"sleep", "60"}}, "do not say on which port the webhook listens"},
		{"a used port", config.Run{Command: []string{"sleep", "60"}, Port: usedPort},
			fmt.Sprintf("another program already listens on port %d", usedPort)},
		{"a used port for readiness", config.Run{Command: []string{"sleep", "60"}, Ready: config.Ready{Port: usedPort}},
			"another program already listens"},
		{"a command that ends", config.Run{Command: []string{"sh", "-c", "echo out of order; exit 3"}},
			"the webhook ended before it was ready (exit status 3). The end of its output:\nout of order"},
		{"a command that does not serve", config.Run{Command: []string{"sleep", "60"},
			Ready: config.Ready{Timeout: "50ms"}}, "the webhook is not ready after 50ms"},
		{"a check in a pod", config.Run{Command: []string{"sh", "-c", "echo host=$KUBERNETES_SERVICE_HOST."}}, "host=."},
		{"placeholders", config.Run{Command: []string{
			"sh", "-c", `test -f "$1/tls.crt" && test "$KUBECONFIG" = "$2" && echo all there; exit 1`,
			"-", "${certDir}", "${kubeconfig}"}}, "all there"},
	} {
		t.Run(test.name, func(t *testing.T) {
			if test.name != "no port" {
				test.run.Env = map[string]string{"PORT": "${port}"}
			}
			_, err := deploy.Start(t.Context(), deploy.Command{
				Run: test.run, ConfigDir: t.TempDir(), Authority: authority, ServerNames: []string{"a.b.svc"},
			})
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want %s", err, test.want)
			}
		})
	}
}

func TestConnectErrors(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	url := "https://" + l.Addr().String()
	_ = l.Close()
	if _, err := deploy.Connect(t.Context(), url, nil); err == nil ||
		!strings.Contains(err.Error(), "start the webhook's server first") {
		t.Errorf("closed port: %v", err)
	}
}
