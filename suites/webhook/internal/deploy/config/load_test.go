package config_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

// testDir returns a directory with the files that the tests use.
func testDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"webhook.yaml", "good.yaml", "bad.yaml"} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestParse(t *testing.T) {
	dir := testDir(t)
	path := filepath.Join(dir, "gatehouse.yaml")
	got, err := config.Parse(nil, path, []byte(`
manifests: [webhook.yaml, "-"]
run:
  command: [./manager, "--cert-dir=${certDir}", "--port=${port}"]
  env: {LOG: debug}
  ready: {path: /healthz, timeout: 5s}
samples: [good.yaml]
tests: [bad.yaml]
target: envtest
cacheWait: 100ms
`))
	if err != nil {
		t.Fatal(err)
	}
	want := &config.File{
		Manifests: []string{filepath.Join(dir, "webhook.yaml"), "-"},
		Run: &config.Run{
			Command: []string{"./manager", "--cert-dir=${certDir}", "--port=${port}"},
			Env:     map[string]string{"LOG": "debug"},
			Ready:   config.Ready{Path: "/healthz", Timeout: "5s"},
		},
		Samples: []string{filepath.Join(dir, "good.yaml")}, Tests: []string{filepath.Join(dir, "bad.yaml")},
		Target: "envtest", CacheWait: "100ms", Path: path, Dir: dir, ManifestsFrom: path,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if d := got.CacheDuration(); d != 100*time.Millisecond {
		t.Errorf("the wait for caches is %s", d)
	}
	if d := got.Run.ReadyTimeout(); d != 5*time.Second {
		t.Errorf("ready timeout is %s", d)
	}
}

func TestParseErrors(t *testing.T) {
	const server = "manifests: [webhook.yaml]\nurl: https://127.0.0.1:9443\n"
	for _, test := range []struct{ name, text, want string }{
		{"two servers", server + "run: {command: [x]}\n", `3:6: run: "url" is set too`},
		{"plain http", "manifests: [webhook.yaml]\nurl: http://127.0.0.1\n",
			`2:6: url: got "http://127.0.0.1", want https://HOST:PORT`},
		{"a path in the url", "manifests: [webhook.yaml]\nurl: https://127.0.0.1/validate\n", "2:6: url: got"},
		{"run without a command", "run: {port: 1}\n", `1:6: "command" is missing`},
		{"an unknown field", server + "sample: {}\n", `3:1: unknown field "sample"; did you mean "samples"?`},
		{"no manifests", "url: https://127.0.0.1:9443\n", `1:1: "manifests" is missing`},
		{"a missing file", "manifests: [none.yaml]\nurl: https://127.0.0.1:9443\n", "1:13: none.yaml: no such file"},
		{"no command", "manifests: [webhook.yaml]\nrun: {command: []}\n", "2:16: command: the list is empty"},
		{"an unknown placeholder", "manifests: [webhook.yaml]\nrun: {command: [x, \"${certdir}\"], port: 1}\n",
			`2:20: unknown placeholder ${certdir}: did you mean "certDir"?`},
		{"a port out of range", "manifests: [webhook.yaml]\nrun: {command: [x], port: 70000}\n",
			"2:27: port: got 70000, want a port from 1 to 65535"},
		{"a relative path", "manifests: [webhook.yaml]\nrun: {command: [x], port: 1, ready: {path: healthz}}\n",
			`2:44: path: got "healthz", want an absolute path`},
		{"an invalid duration", "manifests: [webhook.yaml]\nrun: {command: [x], port: 1, ready: {timeout: soon}}\n",
			`2:47: timeout: got the string "soon", want a positive duration`},
		{"no wait for caches", server + "cacheWait: 0s\n", `3:12: cacheWait: got the string "0s", want a positive`},
		{"a wait without a unit", server + "cacheWait: 100\n", `3:12: cacheWait: got 100, want a positive duration`},
		{"a wait in a list", server + "cacheWait: [1s]\n", `3:12: cacheWait: got a list, want a positive duration`},
		{"an existing cluster", server + "target: kubeconfig\n", `3:9: target: "kubeconfig" is not supported`},
		{"an unknown target", server + "target: kind\n", `3:9: target: unknown value "kind"`},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := testDir(t)
			path := filepath.Join(dir, "gatehouse.yaml")
			_, err := config.Parse(nil, path, []byte(test.text))
			if err == nil || !strings.HasPrefix(err.Error(), path+":"+test.want) {
				t.Errorf("got %v, want %s", err, path+":"+test.want)
			}
		})
	}
}

func TestExpand(t *testing.T) {
	values := map[string]string{"port": "9443", "certDir": "/certs"}
	if got := config.Expand("--at=${certDir}:${port}/${other}", values); got != "--at=/certs:9443/${other}" {
		t.Errorf("got %s", got)
	}
}
