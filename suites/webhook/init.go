package webhook

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// NewConfig returns the content of a first gatehouse.yaml for the project in a directory, and what the
// user has to do before a check. For a kubebuilder project, it has the manifests, the samples and the
// flags of the manager. Its error is a *reports.InputError.
func NewConfig(dir string) (text, next string, err error) {
	configure, next := kubebuilderConfig, "build bin/manager"
	if _, err := os.Stat(filepath.Join(dir, "config", "default", "kustomization.yaml")); err != nil {
		configure, next = otherConfig, "set run.command in this file"
	}
	if text, err = configure(dir); err != nil {
		return "", "", &reports.InputError{Err: err}
	}
	return text, next, nil
}

// otherConfig returns a starting point for gatehouse.yaml, with the files that contain webhook
// configurations or definitions.
func otherConfig(dir string) (string, error) {
	var files []string
	hasWebhook := false
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && path != dir && (strings.HasPrefix(entry.Name(), ".") ||
			slices.Contains([]string{"vendor", "node_modules", "testdata"}, entry.Name())):
			return fs.SkipDir
		case !entry.Type().IsRegular() || !slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(path)):
			return nil
		}
		objects, _ := manifest.Read(path) // other YAML files and templates have no objects
		has := func(suffix string) bool {
			return slices.ContainsFunc(objects, func(o manifest.Object) bool {
				return strings.HasSuffix(o.GetKind(), suffix)
			})
		}
		hasWebhook = hasWebhook || has("WebhookConfiguration")
		if has("WebhookConfiguration") || has("CustomResourceDefinition") {
			relative, _ := filepath.Rel(dir, path) // no error, because dir contains path
			files = append(files, fmt.Sprintf("- %q\n", filepath.ToSlash(relative)))
		}
		return nil
	})
	text := "manifests: # add the files with the webhook's Service, Deployment and permissions\n" + strings.Join(files, "")
	if !hasWebhook {
		text = `# Found no webhook configuration. A webhook that registers itself needs none. For a chart, use
# manifests: ["-"] and: helm template CHART | gatehouse webhook
`
	}
	return text + `run:
  # Serve HTTPS on ${port}, with tls.crt and tls.key in ${certDir}. KUBECONFIG names the API server.
  command: [./webhook, "--port=${port}", "--cert=${certDir}/tls.crt", "--key=${certDir}/tls.key"]
# samples:
#   admitted: [good.yaml]
#   denied: [{file: bad.yaml, message: must not}]
`, err
}

// kubebuilderConfig returns the content of gatehouse.yaml for a kubebuilder project. It passes only those
// flags to the manager that its source code defines.
func kubebuilderConfig(dir string) (string, error) {
	source, err := manifest.ReadFile(filepath.Join(dir, "cmd", "main.go"))
	if errors.Is(err, fs.ErrNotExist) {
		source, err = manifest.ReadFile(filepath.Join(dir, "main.go")) // before kubebuilder v4
	}
	if err != nil {
		return "", err
	}
	hasFlag := func(name string) bool { return strings.Contains(string(source), `"`+name+`"`) }
	var flags, server string
	for _, flag := range []struct{ name, value string }{
		{"webhook-cert-path", "${certDir}"}, {"webhook-port", "${port}"}, {"health-probe-bind-address", "0"},
		{"metrics-bind-address", "0"},
	} {
		if hasFlag(flag.name) {
			flags += fmt.Sprintf(`, "--%s=%s"`, flag.name, flag.value)
		}
	}
	if !hasFlag("webhook-port") {
		server += "  port: 9443 # the default of controller-runtime\n"
	}
	if !hasFlag("webhook-cert-path") {
		server += "  certDir: /tmp/k8s-webhook-server/serving-certs # the default of controller-runtime\n"
	}
	text := "manifests: [config/default]\nrun:\n  command: [bin/manager" + flags + "]\n" + server
	samples, err := filepath.Glob(filepath.Join(dir, "config", "samples", "*.yaml"))
	if err != nil || len(samples) == 0 {
		return text, err
	}
	for _, path := range samples {
		sample, err := manifest.ReadFile(path)
		if err != nil {
			return "", err
		}
		if strings.Contains(string(sample), "TODO(user)") { // kubebuilder writes this into an empty sample
			return text + "# Add this when the samples have values: samples: {admitted: [config/samples]}\n", nil
		}
	}
	return text + "samples:\n  admitted: [config/samples]\n", nil
}
