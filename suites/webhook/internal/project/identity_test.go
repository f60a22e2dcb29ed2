package project

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

// server returns a Service and its pod.
func server(name string) string {
	return fmt.Sprintf(`---
{apiVersion: v1, kind: Service, metadata: {name: %[1]s, namespace: shop}, spec: {selector: {app: %[1]s}, ports: [{port: 443}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: %[1]s, namespace: shop, labels: {app: %[1]s}}, spec: {containers: [{name: %[1]s}]}}
`, name)
}

// calling returns a webhook configuration with one webhook.
func calling(name, clientConfig string) string {
	return fmt.Sprintf(`---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: %[1]s}
webhooks: [{name: %[1]s.example.com, clientConfig: %[2]s}]
`, name, clientConfig)
}

func TestServerID(t *testing.T) {
	const ofA, ofB = "{service: {name: a, namespace: shop}}", "{service: {name: b, namespace: shop}}"
	for name, test := range map[string]struct{ manifests, workload, want string }{
		"a Service":              {manifests: calling("first", ofA), want: "a.shop.svc"},
		"a new webhook in front": {manifests: calling("earlier", ofA) + calling("first", ofA) + server("a"), want: "a.shop.svc"},
		"a new webhook of another server in front": {
			manifests: calling("earlier", "{url: 'https://example.com'}") + calling("first", ofA) + server("a"), want: "a.shop.svc",
		},
		"registers itself": {manifests: server("a"), want: "a.shop.svc"},
		"a workload": {
			manifests: calling("first", ofA) + calling("second", ofB) + server("a") + server("b"), workload: "b",
			want: "b.shop.svc/b",
		},
		"a URL":        {manifests: calling("first", "{url: 'https://hooks.example.com:8443/a'}"), want: "hooks.example.com"},
		"loopback":     {manifests: calling("first", "{url: 'https://127.0.0.1:8443'}"), want: "first"},
		"no manifests": {want: "manager"},
	} {
		p := New()
		p.Config = &config.File{Run: &config.Run{Command: []string{"/src/bin/manager"}, Workload: test.workload}}
		if test.manifests != "" {
			p.Config.Manifests = []string{"-"}
		}
		if err := p.Load(strings.NewReader(test.manifests)); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := p.ServerID(); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
