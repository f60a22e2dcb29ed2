package compare

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/gatehouse-dev/gatehouse/suites/preflight"
	"github.com/gatehouse-dev/gatehouse/suites/target/assets"
)

// release has the files of the old and the new version of an application. For Helm, they are those of a chart.
type release struct{ old, new map[string]string }

func deploymentWith(spec, container string) string {
	return "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {a: b}}, " +
		spec + " template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i, " + container + "}]}}}}"
}

func templates(objects ...string) map[string]string {
	return map[string]string{"templates/all.yaml": strings.Join(objects, "\n---\n")}
}

// applyReleases differ in whether they can be applied server-side and client-side.
func applyReleases() map[string]release {
	large := "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {a: " + strings.Repeat("x", 300_000) + "}}"
	return map[string]release{
		"repeated": {new: templates(deploymentWith("", "env: [{name: a}, {name: a}]"))},
		"recreate": {templates(deploymentWith("", "")), templates(deploymentWith("strategy: {type: Recreate},", ""))},
		"large":    {new: templates(large)},
		"merged": {new: templates(
			"{apiVersion: v1, kind: ConfigMap, metadata: {name: a, labels: &l {a: b}}, data: {<<: *l, a: c, d: e, d: f}}")},
	}
}

// orderReleases depend on the order of Helm. A hook that is a pod would never end, so CRDs show the order.
func orderReleases() map[string]release {
	const other = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"
	crd := func(group, annotations, maximum string) string {
		return fmt.Sprintf("{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: "+
			"widgets.%[1]s.example.com, annotations: {%s}}, spec: {group: %[1]s.example.com, scope: Namespaced, names: "+
			"{kind: Widget, plural: widgets}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: "+
			"{type: object, properties: {size: {type: integer, maximum: %[3]s}}}}}]}}", group, annotations, maximum)
	}
	widget := func(group, name, annotations string) string {
		return fmt.Sprintf("{apiVersion: %s.example.com/v1, kind: Widget, metadata: {name: %s, annotations: {%s}}, size: 5}",
			group, name, annotations)
	}
	withCRDs := func(crd string, objects ...string) map[string]string {
		files := templates(objects...)
		files["crds/a.yaml"] = crd
		return files
	}
	const before, after = "helm.sh/hook: pre-install", "helm.sh/hook: post-install"
	return map[string]release{
		"templates":   {new: templates(crd("a", "", "9"), widget("a", "w", ""))},
		"hook-after":  {new: templates(crd("b", "", "9"), widget("b", "w", after))},
		"hook-before": {new: templates(crd("c", "", "9"), widget("c", "w", before))},
		"crds":        {new: withCRDs(crd("d", "", "9"), widget("d", "w", ""))},
		"crds-stay":   {withCRDs(crd("e", "", "1"), other), withCRDs(crd("e", "", "9"), widget("e", "w", ""))},
		"by-name":     {new: templates(crd("f", before, "9"), widget("f", "a", before))},
		"by-weight": {new: templates(crd("g", before+", helm.sh/hook-weight: '-1'", "9"),
			widget("g", "a", before))},
		"hook-kinds": {new: templates(crd("h", before, "9"), widget("h", "w", ""))},
	}
}

// TestPreflightWithTools applies releases with kubectl and Helm. Each must fail exactly if preflight says so.
func TestPreflightWithTools(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it needs a real kube-apiserver")
	}
	if os.Getenv(assets.Variable) == "" {
		t.Skipf("%s is not set: set it to the directory that `make envtest-assets` prints", assets.Variable)
	}
	t.Setenv("KUBECONFIG", writeKubeconfig(t, startCluster(t)))
	t.Setenv("HOME", t.TempDir())
	kubectl := filepath.Join(os.Getenv(assets.Variable), "kubectl")
	for _, way := range []string{preflight.ServerSide, preflight.ClientSide} {
		isServerSide := fmt.Sprint("--server-side=", way == preflight.ServerSide)
		for name, r := range applyReleases() {
			namespace := "kubectl-" + way + "-" + name
			t.Run(namespace, func(t *testing.T) {
				output(t, kubectl, "create", "namespace", namespace)
				render := func(dir string) string { return filepath.Join(dir, "templates") }
				r.compare(t, way, render, func(dir string) *exec.Cmd {
					return exec.CommandContext(t.Context(), kubectl, "apply", isServerSide, "-n", namespace, "-f",
						render(dir))
				})
			})
			t.Run("helm-"+way+"-"+name, func(t *testing.T) { r.compareWithHelm(t, way, isServerSide) })
		}
	}
	for name, r := range orderReleases() {
		// Without --wait, a post-install hook can run before the API server has established a CRD.
		t.Run("helm-"+name, func(t *testing.T) { r.compareWithHelm(t, "", "--wait") })
	}
	serviceAccount := "{apiVersion: v1, kind: ServiceAccount, metadata: {name: shop}}"
	pod := "{apiVersion: v1, kind: Pod, metadata: {name: a, annotations: {helm.sh/hook: pre-install}}, " +
		"spec: {serviceAccountName: shop, containers: [{name: c, image: i}]}}"
	t.Run("helm-account", func(t *testing.T) { release{new: templates(serviceAccount, pod)}.compareWithHelm(t, "") })
}

func (r release) compareWithHelm(t *testing.T, way string, flags ...string) {
	version, _ := exec.CommandContext(t.Context(), "helm", "version", "--short").Output()
	if !bytes.HasPrefix(version, []byte("v4")) {
		t.Skip("the comparison needs Helm 4 in PATH")
	}
	render := func(dir string) string {
		file := filepath.Join(t.TempDir(), "rendered.yaml")
		if err := os.WriteFile(file, output(t, "helm", "template", "shop", dir, "--include-crds"), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	arguments := append([]string{"upgrade", "--install", "--create-namespace", "-n", filepath.Base(t.Name()), "shop"},
		flags...)
	r.compare(t, way, render, func(dir string) *exec.Cmd {
		return exec.CommandContext(t.Context(), "helm", append(arguments, "--timeout=20s", dir)...)
	})
}

// compare applies the versions of a release with a command. render returns the input of preflight for one.
func (r release) compare(t *testing.T, way string, render func(dir string) string, apply func(dir string) *exec.Cmd) {
	write := func(files map[string]string) string {
		dir, tree := t.TempDir(), fstest.MapFS{"Chart.yaml": {Data: []byte("{apiVersion: v2, name: shop, version: 1.0.0}")}}
		for name, text := range files {
			// kubectl would take a file that begins with a brace for JSON.
			tree[name] = &fstest.MapFile{Data: []byte("# " + name + "\n" + text)}
		}
		if err := os.CopyFS(dir, tree); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	dir := write(r.new)
	options := preflight.Options{Manifests: []string{render(dir)}, Apply: way}
	if r.old != nil {
		old := write(r.old)
		if text, err := apply(old).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		options.From = []string{render(old)}
	}
	text, applyErr := apply(dir).CombinedOutput()
	t.Logf("%.300s", text)
	report, err := preflight.Check(t.Context(), options)
	if err != nil || (applyErr != nil) != (report.ExitStatus != 0) {
		t.Errorf("the tool has the error %v, but preflight has the error %v and says %s", applyErr, err, report.Summary)
	}
}

func output(t *testing.T, program string, arguments ...string) []byte {
	text, err := exec.CommandContext(t.Context(), program, arguments...).Output()
	if err != nil {
		t.Fatalf("%s %q: %v", program, arguments, err)
	}
	return text
}

func writeKubeconfig(t *testing.T, config *rest.Config) string {
	file := filepath.Join(t.TempDir(), "kubeconfig")
	err := clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters: map[string]*clientcmdapi.Cluster{"c": {Server: config.Host, CertificateAuthorityData: config.CAData}},
		AuthInfos: map[string]*clientcmdapi.AuthInfo{
			"u": {ClientCertificateData: config.CertData, ClientKeyData: config.KeyData},
		},
		Contexts: map[string]*clientcmdapi.Context{"c": {Cluster: "c", AuthInfo: "u"}}, CurrentContext: "c",
	}, file)
	if err != nil {
		t.Fatal(err)
	}
	return file
}
