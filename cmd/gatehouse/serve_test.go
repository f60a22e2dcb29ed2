package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
)

// serveProcess is a running gatehouse serve.
type serveProcess struct {
	stdout, stderr *gbytes.Buffer
	status         chan int
	cancel         context.CancelFunc
}

// startServe runs gatehouse serve until the test stops it or ends.
func startServe(t *testing.T, args ...string) *serveProcess {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r := &serveProcess{stdout: gbytes.NewBuffer(), stderr: gbytes.NewBuffer(), status: make(chan int, 1),
		cancel: cancel}
	go func() { r.status <- run(ctx, append([]string{"serve"}, args...), r.stdout, r.stderr) }()
	t.Cleanup(cancel)
	return r
}

// stop stops the server as a signal does and returns the exit status.
func (r *serveProcess) stop() int {
	r.cancel()
	return <-r.status
}

// kubeconfig waits until the server is ready and returns the path of the kubeconfig that it prints.
func (r *serveProcess) kubeconfig(t *testing.T) string {
	t.Helper()
	for end := time.Now().Add(testTimeout); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if _, path, ok := strings.Cut(string(r.stdout.Contents()), "export KUBECONFIG="); ok &&
			strings.HasSuffix(path, "\n") {
			return strings.Trim(path, "'\n") // a path with a space is quoted
		}
		select {
		case status := <-r.status:
			t.Fatalf("the server ended with status %d: %s", status, r.stderr.Contents())
		default:
		}
	}
	t.Fatal("the server was not ready in time")
	return ""
}

func clientOf(t *testing.T, kubeconfig string) *kubernetes.Clientset {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	check(t, err)
	config.QPS = -1 // no limit
	return kubernetes.NewForConfigOrDie(config)
}

func TestServe(t *testing.T) {
	dir := t.TempDir()
	kubeconfig := filepath.Join(dir, "kubeconfig")
	auditLog := filepath.Join(dir, "audit.log")
	policy := writeFile(t, dir, "policy.yaml",
		"apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]\n")
	objects := writeFile(t, dir, "objects.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: loaded}\n---\n"+
		"apiVersion: v1\nkind: Endpoints\nmetadata: {name: old}\n")
	// An existing file must end up readable only by its owner.
	if err := os.WriteFile(kubeconfig, nil, 0o644); err != nil { // readable by others on purpose
		t.Fatal(err)
	}

	server := startServe(t, "--kubeconfig-out", kubeconfig, "--load", objects, "--audit-log", auditLog,
		"--audit-policy", policy, "--explain")
	if path := server.kubeconfig(t); path != kubeconfig {
		t.Errorf("it prints the path %s, want %s", path, kubeconfig)
	}
	info, err := os.Stat(kubeconfig)
	check(t, err)
	if mode := info.Mode().Perm(); mode != 0o600 {
		t.Errorf("the kubeconfig has mode %o, want 600", mode)
	}
	configMaps := clientOf(t, kubeconfig).CoreV1().ConfigMaps("default")
	if _, err := configMaps.Get(t.Context(), "loaded", metav1.GetOptions{}); err != nil {
		t.Error(err)
	}
	if _, err := configMaps.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "probe"}},
		metav1.CreateOptions{}); err != nil {
		t.Error(err)
	}
	if status := server.stop(); status != 0 {
		t.Errorf("status %d: %s", status, server.stderr.Contents())
	}
	if text := string(server.stdout.Contents()); !strings.Contains(text, "CREATE configmaps default/probe") {
		t.Errorf("no explanation in\n%s", text)
	}
	if text := string(server.stdout.Contents()); !strings.Contains(text, objects+":5: Endpoints default/old: v1 Endpoints is deprecated") {
		t.Errorf("no warning in\n%s", text)
	}
	log, err := os.ReadFile(auditLog)
	check(t, err)
	if !bytes.Contains(log, []byte(`"name":"probe"`)) || bytes.Contains(log, []byte(`"level":"Request"`)) {
		t.Errorf("the audit log does not follow the policy:\n%s", log)
	}
}

func TestServePrintsErrors(t *testing.T) {
	t.Parallel()
	server, _ := startServeProcess(t, []string{"serve", "--kubeconfig-out", filepath.Join(t.TempDir(), "kubeconfig")})
	secrets := clientOf(t, server.kubeconfig(t)).CoreV1().Secrets("default")
	stale := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "a", ResourceVersion: "1"}}
	_, _ = secrets.Create(t.Context(), stale, metav1.CreateOptions{}) // also a kube-apiserver answers 500
	gomega.NewWithT(t).Eventually(server.stderr, time.Minute).Should(gbytes.Say(`^E.*resourceVersion should not be set`))
}

func TestServeSkipsUnreachableWebhooks(t *testing.T) {
	dir := t.TempDir()
	chart := writeFile(t, dir, "chart.yaml", `
{apiVersion: v1, kind: Service, metadata: {name: hook}, spec: {ports: [{port: 443}]}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: hook}
webhooks:
- name: hook.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {namespace: default, name: hook}}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]
`)
	server := startServe(t, "--kubeconfig-out", filepath.Join(dir, "kubeconfig"), "--load", chart,
		"--skip-unreachable-webhooks")
	configMaps := clientOf(t, server.kubeconfig(t)).CoreV1().ConfigMaps("default")
	for _, name := range []string{"a", "b"} {
		if _, err := configMaps.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}},
			metav1.CreateOptions{}); err != nil {
			t.Error(err)
		}
	}
	server.stop()
	const want = `skipping webhook "hook.example.com" (configuration "hook"): no address for the service default/hook:443`
	if text := string(server.stdout.Contents()); strings.Count(text, want) != 1 {
		t.Errorf("got\n%s\nwant once: %s", text, want)
	}
}

func TestServeRangeOfServices(t *testing.T) {
	for want, args := range map[string][]string{
		"[10.0.0.0/16]":             nil,
		"[10.96.0.0/12 fd00::/108]": {"--service-cluster-ip-range", "10.96.0.0/12,fd00::/108"},
	} {
		server := startServe(t, append(args, "--kubeconfig-out", filepath.Join(t.TempDir(), "kubeconfig"))...)
		ranges := clientOf(t, server.kubeconfig(t)).NetworkingV1().ServiceCIDRs()
		got, err := ranges.Get(t.Context(), "kubernetes", metav1.GetOptions{})
		if err != nil || fmt.Sprint(got.Spec.CIDRs) != want {
			t.Errorf("%q: got %v, %v; want %s", args, got.Spec.CIDRs, err, want)
		}
		server.stop()
	}
}

func TestServeCollectsGarbage(t *testing.T) {
	dir := t.TempDir()
	orphan := writeFile(t, dir, "orphan.yaml", `{apiVersion: v1, kind: Secret, metadata: {name: a,
  ownerReferences: [{apiVersion: v1, kind: Pod, name: gone, uid: gone}]}}`)
	server := startServe(t, "--kubeconfig-out", filepath.Join(dir, "kubeconfig"), "--load", orphan, "--garbage-collector")
	defer server.stop()
	secrets := clientOf(t, server.kubeconfig(t)).CoreV1().Secrets("default")
	gomega.NewWithT(t).Eventually(secrets.List, time.Minute).WithArguments(t.Context(), metav1.ListOptions{}).
		Should(gomega.HaveField("Items", gomega.BeEmpty()))
}

func TestServeKubeconfigOutVariable(t *testing.T) {
	path := filepath.Join(t.TempDir(), "kubeconfig")
	t.Setenv("KUBECONFIG_OUT", path)
	server := startServe(t)
	if got := server.kubeconfig(t); got != path {
		t.Errorf("it prints the path %s, want %s", got, path)
	}
	if status := server.stop(); status != 0 {
		t.Errorf("status %d", status)
	}
	if _, err := os.Stat(path); err != nil {
		t.Errorf("after the end: %v", err)
	}
}

func TestServeTemporaryKubeconfig(t *testing.T) {
	t.Setenv("KUBECONFIG_OUT", "")
	t.Setenv("TMPDIR", t.TempDir())
	server := startServe(t)
	path := server.kubeconfig(t)
	if _, err := clientOf(t, path).Discovery().ServerVersion(); err != nil {
		t.Error(err)
	}
	server.stop()
	if _, err := os.Stat(path); !os.IsNotExist(err) {
		t.Errorf("after the end: %v, want no such file", err)
	}
}

func TestServeErrors(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("KUBECONFIG_OUT", filepath.Join(dir, "kubeconfig"))
	broken := writeFile(t, dir, "broken.yaml",
		"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: B}\n")
	policy := func(name, content string) string { return writeFile(t, dir, name, content) }
	tests := map[string]struct {
		args   []string
		status int
		says   string
	}{
		"unknown flag": {[]string{"--nope"}, exitUsage, "unknown flag: --nope"},
		"argument":     {[]string{"here"}, exitUsage, `unknown command "here"`},
		"port":         {[]string{"--port", "70000"}, exitUsage, "--port is 70000: want 0 to 65535"},
		"address": {[]string{"--bind-address", "example.com"}, exitUsage,
			`--bind-address is "example.com": want an IP address`},
		"range": {[]string{"--service-cluster-ip-range", "10.0.0.0"}, exitUsage, "want a range such as"},
		"two ranges of a family": {[]string{"--service-cluster-ip-range", "10.0.0.0/24,10.1.0.0/24"}, exitUsage,
			"10.1.0.0/24 is one too many"},
		"foreign address": {[]string{"--bind-address", "192.0.2.1"}, exitEnvironment, "listen on"},
		"object": {[]string{"--load", broken}, exitUsage,
			broken + ":5: document 2: ConfigMap default/B: "},
		"file": {[]string{"--load", "gone.yaml"}, exitUsage, "gone.yaml: no such file"},
		"policy file": {[]string{"--audit-policy", "gone.yaml"}, exitUsage,
			"--audit-policy: open gone.yaml: no such file"},
		"policy field": {[]string{"--audit-policy",
			policy("a", "apiVersion: audit.k8s.io/v1\nkind: Policy\nrulez: []\n")}, exitUsage, `unknown field "rulez"`},
		"policy version": {[]string{"--audit-policy",
			policy("b", "apiVersion: audit.k8s.io/v1beta1\nkind: Policy\n")}, exitUsage,
			`apiVersion "audit.k8s.io/v1beta1" and kind "Policy": want audit.k8s.io/v1 and Policy`},
		"policy level": {[]string{"--audit-policy",
			policy("c", "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Loud}]\n")}, exitUsage,
			`rules[0].level: Unsupported value: "Loud"`},
		"unknown plugin": {[]string{"--enable-admission-plugins", "Priority,Magic"}, exitUsage,
			`the admission plugin "Magic" is unknown: want one of AlwaysAdmit, AlwaysDeny, `},
		"plugin configuration field": {[]string{"--admission-control-config-file", policy("d",
			"apiVersion: apiserver.config.k8s.io/v1\nkind: AdmissionConfiguration\nplugins: [{name: PodSecurity, configuration: "+
				"{apiVersion: pod-security.admission.config.k8s.io/v1, kind: PodSecurityConfiguration, default: {}}}]\n")},
			exitUsage, `d: PodSecurity: couldn't init admission plugin "PodSecurity": `},
		"plugin configuration": {[]string{"--admission-control-config-file", "gone.yaml"}, exitUsage,
			"open gone.yaml: no such file"},
		"audit log": {[]string{"--audit-log", filepath.Join(dir, "gone", "log")}, exitUsage,
			"--audit-log: open"},
		"place of kubeconfig": {[]string{"--kubeconfig-out", filepath.Join(os.DevNull, "kubeconfig")},
			exitEnvironment, "write the kubeconfig"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var stdout, stderr bytes.Buffer
			ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
			defer cancel()
			status := run(ctx, append([]string{"serve"}, test.args...), &stdout, &stderr)
			if status != test.status || !strings.Contains(stderr.String(), test.says) {
				t.Errorf("status %d, %q\nwant %d, %q", status, stderr.String(), test.status, test.says)
			}
		})
	}
}

func TestServeKeepsOtherKubeconfigs(t *testing.T) {
	for content, want := range map[string]string{
		"clusters: [{name: gatehouse}, {name: production}]": "would be lost (production)",
		"users: [{name: admin}]":                            "would be lost (admin)",
		"contexts: [{name: staging}]":                       "would be lost (staging)",
		"users: [{name: admin":                              "is not a valid kubeconfig",
	} {
		path := writeFile(t, t.TempDir(), "kubeconfig", content)
		server := startServe(t, "--kubeconfig-out", path)
		g := gomega.NewWithT(t)
		g.Eventually(server.status, testTimeout).Should(gomega.Receive(gomega.Equal(exitUsage)), content)
		g.Expect(server.stderr.Contents()).To(gomega.ContainSubstring(want))
		g.Expect(os.ReadFile(path)).To(gomega.BeEquivalentTo(content))
	}
}

func TestServeReplacesItsOwnKubeconfig(t *testing.T) {
	path := filepath.Join(t.TempDir(), "kubeconfig")
	for range 2 {
		server := startServe(t, "--kubeconfig-out", path)
		if _, err := clientOf(t, server.kubeconfig(t)).Discovery().ServerVersion(); err != nil {
			t.Error(err)
		}
		server.stop()
	}
}

func writeFile(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	check(t, os.MkdirAll(filepath.Dir(path), 0o755))
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// writeFiles writes files by their paths in dir, and returns dir.
func writeFiles(t *testing.T, dir string, files map[string]string) string {
	t.Helper()
	for name, content := range files {
		writeFile(t, dir, name, content)
	}
	return dir
}

func TestServeOldVersions(t *testing.T) {
	for flag, want := range map[string][]string{
		"":                         nil,
		"--v1beta1-configurations": {"admissionregistration.k8s.io/v1beta1"},
		"--legacy-workloads":       {"apps/v1beta1", "apps/v1beta2", "extensions/v1beta1"},
	} {
		args := []string{"--kubeconfig-out", filepath.Join(t.TempDir(), "kubeconfig")}
		if flag != "" {
			args = append(args, flag)
		}
		groups, err := clientOf(t, startServe(t, args...).kubeconfig(t)).Discovery().ServerGroups()
		check(t, err)
		var got []string
		for _, group := range groups.Groups {
			for _, version := range group.Versions {
				switch version.GroupVersion {
				case "admissionregistration.k8s.io/v1beta1", "apps/v1beta1", "apps/v1beta2", "extensions/v1beta1":
					got = append(got, version.GroupVersion)
				}
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("with %q it serves %v, want %v", flag, got, want)
		}
	}
}
