package pod_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

const manifest = `
metadata: {name: hook-1, namespace: shop, labels: {app: hook}}
spec:
  initContainers: [{name: setup}]
  containers:
  - name: hook
    command: [/manager]
    args: [--namespace=$(NAMESPACE), --key=/certs/key.pem]
    ports: [{name: health, containerPort: 8081}]
    envFrom: [{prefix: APP_, configMapRef: {name: settings}}, {secretRef: {name: absent, optional: true}}]
    env:
    - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
    - {name: URL, value: "https://$(APP_mode).$(NAMESPACE)"}
    - {name: GOMEMLIMIT, valueFrom: {resourceFieldRef: {resource: limits.memory}}}
    - {name: TOKEN, valueFrom: {secretKeyRef: {name: absent, key: token}}}
    startupProbe: {exec: {command: ["true"]}, initialDelaySeconds: 5}
    readinessProbe: {httpGet: {port: health, path: /readyz}}
    volumeMounts: [{name: certs, mountPath: /certs/}, {name: all, mountPath: /etc/app}]
  volumes:
  - {name: certs, secret: {secretName: certs}}
  - name: all
    projected:
      sources:
      - configMap: {name: settings, items: [{key: mode, path: conf/mode}]}
      - serviceAccountToken: {path: token}
      - downwardAPI: {items: [{path: app, fieldRef: {fieldPath: "metadata.labels['app']"}}]}
`

func TestRead(t *testing.T) {
	var p corev1.Pod
	if err := yaml.UnmarshalStrict([]byte(manifest), &p); err != nil {
		t.Fatal(err)
	}
	source := pod.Source{Token: []byte("secret")}
	source.Data = func(_ context.Context, _, name string) (map[string][]byte, bool) {
		data := map[string]pod.Files{"settings": {"mode": []byte("fast")}}[name]
		return data, data != nil
	}
	c := pod.Read(t.Context(), &p, &p.Spec.Containers[0], []int{9443}, source)
	for name, pair := range map[string][2]any{
		"arguments": {c.Args, []string{"--namespace=shop", "--key=/certs/key.pem"}},
		"variables": {c.Env, []pod.Variable{
			{"HOSTNAME", "hook-1"}, {"APP_mode", "fast"}, {"NAMESPACE", "shop"}, {"URL", "https://fast.shop"},
		}},
		"the port of the probe": {c.Probes[0].HTTPGet.Port.IntValue(), 8081},
		"files": {c.Mounts[1].Files(t.Context()),
			pod.Files{"conf/mode": []byte("fast"), "token": []byte("secret"), "app": []byte("hook")}},
		"the time of a start": {c.StartupTime, 35 * time.Second},
		"the token":           {c.Mounts[2].Path, pod.ServiceAccountDir},
		"omitted":             {len(c.Omitted), 3}, // TOKEN, the startup probe and the init container
		"Secrets": {pod.Secrets(&p, &p.Spec.Containers[0]),
			[]pod.MountedSecret{{Name: "certs", Keys: []string{"key.pem"}}}},
		"paths": {c.WithRoot("--a=/certs/a,/certsx,/etc/app --b=x/certs", "/r"), "--a=/r/certs/a,/certsx,/r/etc/app --b=x/certs"},
	} {
		if diff := cmp.Diff(pair[1], pair[0]); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestCommandLine(t *testing.T) {
	for _, tt := range []struct{ entryPoint, args, command, want string }{
		{"/manager --a=1", "--b", "bin/manager", "bin/manager --a=1 --b"},
		{"", "serve --b", "hook", "hook serve --b"},
		{"/hook serve", "", "./hook", "./hook serve"},
		{"/hook serve", "", "./hook --log debug", "./hook --log debug serve"},
		{"/hook serve", "", "python3 hook.py", "python3 hook.py serve"},
		{"/hook serve", "", "go run ./cmd/serve", "go run ./cmd/serve serve"},
		{"/hook serve", "--b", "./hook serve", "./hook serve --b"},
		{"/hook", "--a=1 serve --b", "./hook serve", "./hook serve --a=1 --b"},
		{"", "webhook", "bin/webhook", "bin/webhook webhook"},
		{"/hook --a info serve", "", "hook --b info", "hook --b info --a info serve"},
		{"/hook /etc/hook.yaml", "", "go run .", "go run . /etc/hook.yaml"},
		{"node", "/app/index.js serve", "node server.js", "node server.js serve"},
		{"", "node index.js", "node index.js", "node index.js"},
		{"/sbin/tini -- python3 -m hook serve", "", "./hook.py", "./hook.py serve"},
		{"java -cp /app Main serve", "", "java -jar a.jar", "java -jar a.jar serve"},
		{"/entry.sh /hook serve", "", "bin/hook", "bin/hook serve"},
		{"/hook --verbose serve", "", "./hook serve", "./hook serve --verbose"},
		{"/hook serve --mode serve", "", "./hook serve", "./hook serve --mode serve"},
		{"poetry run python3 -u main.py serve", "", "python3 main.py", "python3 main.py serve"},
		{"/usr/bin/env A=b python3 -u /app/main.py", "", "./hook", "./hook"},
		{"python3 /app/main.py serve", "", "env A=b python3 hook.py", "env A=b python3 hook.py serve"},
		{"npm start", "", "node server.js", "node server.js"},
		{"bun run /app/a.ts serve", "", "bun run a.ts", "bun run a.ts serve"},
		{"python3 /app/main.py", "--b", "python3 -u main.py", "python3 -u main.py --b"},
		{"python3 -u /app/main.py --a", "", "python3 main.py", "python3 main.py --a"},
		{"/manager", "--a=1 -b 2 --c", "manager -a=2 --b=3", "manager -a=2 --b=3 --c"},
	} {
		c := pod.Container{Command: strings.Fields(tt.entryPoint), Args: strings.Fields(tt.args)}
		if got := strings.Join(c.CommandLine(strings.Fields(tt.command)), " "); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

func TestWithPorts(t *testing.T) {
	replace := func(port int) int { return map[bool]int{true: 1234, false: port}[port == 8443] }
	for text, want := range map[string]string{
		"8443": "1234", "--port=8443": "--port=1234", "https://localhost:8443/b": "https://localhost:1234/b", "--port=84430": "--port=84430",
		"image:v8443": "image:v8443", "--mode=0644": "--mode=0644", "--metrics=:8443": "--metrics=:1234",
		"--threshold=8443": "--threshold=8443", "https://other.svc:8443": "https://other.svc:8443",
	} {
		if got := pod.WithPorts("", text, replace); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestKeystores(t *testing.T) {
	var p corev1.Pod
	const manifest = `spec:
  containers:
  - args: [/a/server.p12, /a/KeyStore, /a/truststore, /a/truststore.pem, /a/server.key]
    volumeMounts: [{name: a, mountPath: /a}, {name: a, mountPath: /b/app.jks, subPath: app-key}, {name: c, mountPath: /c}]
  volumes:
  - {name: a, secret: {secretName: certs}}
  - {name: c, secret: {secretName: certs, items: [{key: private-key, path: conf/keystore}]}}`
	if err := yaml.UnmarshalStrict([]byte(manifest), &p); err != nil {
		t.Fatal(err)
	}
	want := []string{"server.p12", "KeyStore", "truststore", "app-key", "private-key"}
	if got := pod.Secrets(&p, &p.Spec.Containers[0]); len(got) != 1 || !cmp.Equal(got[0].Keystores, want) {
		t.Errorf("got %+v, want one Secret with the keystores %q", got, want)
	}
}
