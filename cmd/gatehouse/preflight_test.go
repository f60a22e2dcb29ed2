package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

const preflightExample = "../../suites/preflight/example/"

func TestPreflightFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	root := rootCommand()
	root.SetIn(strings.NewReader("---\n# Source: shop/templates/all.yaml\n" +
		strings.ReplaceAll(readFile(t, preflightExample+"shop.yaml"), "---\n", "---\n# Source: shop/templates/all.yaml\n")))
	var output strings.Builder
	execute(t.Context(), root, []string{"preflight", "--cluster", preflightExample + "cluster.yaml", "-n", "shop",
		"--explain", "--as", "ci", "--as-group", "robots", "--out", dir, "--write", dir, "-"}, &output, &output)
	expectTexts(t, "output", output.String(), "shop/templates/all.yaml (stdin:18): its pods are denied",
		"CREATE services shop/web (v1 Service) by ci: allowed", "by system:serviceaccount:kube-system:job-controller")
	for name, want := range map[string]string{
		"results.sarif": `shop/templates/all.yaml" }, "region"`, "junit.xml": "maximum memory usage",
		"report.html": "CronJob shop/report", "report.md": "ExternalSecret", "report.json": `"verdict": "failed"`,
		"objects.yaml": "sessionAffinity: None", "pods.yaml": "memory: 400Mi",
	} {
		expectTexts(t, name, readFile(t, filepath.Join(dir, name)), want)
	}
}

func TestPreflightStatus(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const secret = "apiVersion: v1\nkind: Secret\nmetadata: {name: a}\ntype: "
	old, changed := writeFile(t, dir, "old.yaml", secret+"a"), writeFile(t, dir, "new.yaml", secret+"b")
	deprecated := writeFile(t, dir, "endpoints.yaml", "apiVersion: v1\nkind: Endpoints\nmetadata: {name: a}")
	writeFile(t, dir, "chart/Chart.yaml", "apiVersion: v2\nname: shop")
	writeFile(t, dir, "chart/templates/a.yaml", "")
	rendered := writeFile(t, dir, "rendered.yaml", "# Source: shop/templates/a.yaml\napiVersion: v1\nkind: Secret")
	baseline := filepath.Join(dir, "baseline")
	for _, test := range []struct {
		args   []string
		status int
		want   string
	}{
		{[]string{deprecated}, 0, "passed: 1 warning; checked 1 of 1 object"},
		{[]string{deprecated, "--strict"}, exitNotConformant, "1 warning; checked 1 of 1 object (--strict)"},
		{[]string{changed, "--from", old}, exitNotConformant, "field is immutable"},
		{[]string{changed, "--from", old, "--baseline", baseline, "--write-baseline"}, 0, "wrote 1 entry"},
		{[]string{changed, "--from", old, "--baseline", baseline}, 0, "1 accepted by the baseline"},
		{[]string{filepath.Join(dir, "chart")}, exitEnvironment, "helm template"},
		{[]string{changed, old, "--each", "--apply", "server-side"}, 0, "2 API servers, applied server-side"},
		{[]string{deprecated, "--from", old, "--prune"}, 0, "1 deletion"},
		{[]string{deprecated, old, "--exclude", "end*", "--strict"}, 0, "not a full run: --exclude end*"},
		{[]string{rendered, "--chart", filepath.Join(dir, "chart")}, exitNotConformant, "chart/templates/a.yaml ("},
		{[]string{old, "--service", "a/b=c"}, exitUsage, "--service a/b: want HOST:PORT"},
		{[]string{old, "--kubernetes-version", "1.20"}, exitUsage, "use 1.34 to"},
		{[]string{"snapshot", "--kubeconfig", filepath.Join(dir, "missing")}, exitUsage, "read the kubeconfig"},
	} {
		if status, output := runLine(t, append([]string{"preflight"}, test.args...)...); status != test.status ||
			!strings.Contains(output, test.want) {
			t.Errorf("%q: status %d, want %d and %q:\n%s", test.args, status, test.status, test.want, output)
		}
	}
}

// TestPreflightSnapshot checks that the version in a snapshot selects the API, unless a flag does.
func TestPreflightSnapshot(t *testing.T) {
	t.Parallel()
	server, err := fakeapi.Start(t.Context(), fakeapi.Options{})
	check(t, err)
	t.Cleanup(server.Stop)
	dir := t.TempDir()
	kubeconfig := writeFile(t, dir, "kubeconfig", string(server.Kubeconfig()))
	_, output := runLine(t, "preflight", "snapshot", "--kubeconfig", kubeconfig)
	expectTexts(t, "snapshot", output, "version: "+server.Version(), "kind: Namespace")
	_, output = runLine(t, "preflight", "snapshot", "--kubeconfig", kubeconfig, "--context", "other")
	expectTexts(t, "unknown context", output, `context "other" does not exist`)

	snapshot := writeFile(t, dir, "cluster.yaml", "{apiVersion: gatehouse.dev/v1, kind: Snapshot, version: v1.31.2}")
	policy := writeFile(t, dir, "policy.yaml",
		"{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicyBinding, metadata: {name: a}, spec: {policyName: a}}")
	inProcess := func(args ...string) string { // the version applies to a whole process
		process, _ := startServeProcess(t, append([]string{"preflight", "--cluster", snapshot, policy}, args...))
		<-process.status
		return string(process.stdout.Contents())
	}
	expectTexts(t, "1.31", inProcess(), "MutatingAdmissionPolicyBinding is not served", "v1.31.2, but Gatehouse simulated 1.34")
	expectTexts(t, "1.36", inProcess("--kubernetes-version", "1.36"), "simulated 1.36", "passed")
}
