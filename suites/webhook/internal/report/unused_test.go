package report

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

type files = map[string]string

// loaded returns a run that has checked a webhook. It has read the manifests in m, the samples in s, and
// the tests in t. Of the kinds in the files, its API server would serve only ConfigMaps.
func loaded(t *testing.T, more files) Run {
	t.Chdir(t.TempDir())
	all := files{
		"m/a.yaml": webhookFor("Validating", "configmaps"), "s/a.yaml": configMap("a"),
		"red.yaml": configMap("fire"), "t/test.yaml": "cases: [{create: ../red.yaml}]",
	}
	maps.Copy(all, more)
	var err error
	for path, content := range all {
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600))
	}
	run := Run{Project: project.New(), IsInstalled: true}
	run.Project.Config = &config.File{Manifests: []string{"m"}, Samples: []string{"s"}, Tests: []string{"t"}}
	if err := errors.Join(err, run.Project.Load(nil)); err != nil {
		t.Fatal(err)
	}
	configMaps := &check.Resource{}
	configMaps.Version, configMaps.Resource = "v1", "configmaps"
	served := map[any]*check.Resource{"ConfigMap": configMaps}
	run.ResourceOf = func(o check.Object) *check.Resource { return served[o["kind"]] }
	run.Reached.Checklist.Check(reports.Item{Kind: reports.KindWebhook})
	return run
}

func configMap(name string) string {
	return "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: " + name + "}}\n"
}

func webhookFor(kind, resource string) string {
	return fmt.Sprintf(`{apiVersion: admissionregistration.k8s.io/v1, kind: %sWebhookConfiguration,
  metadata: {name: a}, webhooks: [{name: a.example.com, clientConfig: {url: "https://example.com"},
    rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [%s]}]}]}`, kind, resource)
}

func TestUnusedFiles(t *testing.T) {
	const onlyA = "resources: [a.yaml]"
	type counts = map[string]int
	usual := webhookFor("Validating", "configmaps")
	for name, test := range map[string]struct {
		files files
		want  counts
	}{
		"other files are named": {files{
			"s/kustomization.yaml": onlyA, "s/ops.yaml": "[{op: add, path: /a}]",
			"s/README.md": "Try:\n\n    apiVersion: v1\n    kind: Pod\n\nand more", "s/VERSION": "1.0 final",
			"s/values.yaml": "a: b",
		}, counts{"^passed": 1, "received 4 of your files and objects: s/README.md, s/VERSION, s/ops.yaml, s/values.yaml$": 1}},
		"a case uses the unlisted sample": {files{
			"s/kustomization.yaml": onlyA, "s/b.yaml": configMap("b"), "t/test.yaml": "cases: [{create: ../s/b.yaml}]",
		}, counts{"^passed": 1, "input.unused": 0}},
		"a case uses one object of a file": {files{
			"t/red.yaml": configMap("fire") + configMap("other"), "t/testdata/a.yaml": configMap("a"),
			"t/test.yaml": "cases: [{create: red.yaml#fire}]",
		}, counts{"^passed": 1, `received 1 of your files and objects: t/red.yaml \(ConfigMap other\)$`: 1}},
		"manifests of a table that are not installed": {files{
			"t/test.yaml": "{manifests: [../b.yaml, ../policy.yaml], cases: [{create: ../red.yaml}]}",
			"m/b.yaml":    configMap("b"), "b.yaml": configMap("b, labels: {a: b}"),
			"policy.yaml": `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding,
			  metadata: {name: p}, spec: {policyName: p, validationActions: [Deny]}}`,
		}, counts{"^passed": 1, "with the same name in m/b.yaml": 1, "must test only the webhook": 1}},
		"tables among the samples": {files{
			"s/b.yaml": "metadata: {name: b}", "s/f.json": `{"operation": "CREATE", "object": {}}`,
			"s/d.yaml": "Cases: [{create: a.yaml}]", "s/e.yaml": "[{create: a.yaml, expect: denied}]",
		}, counts{"^partial: .* 0 of 2 files": 1, "and objects: s/b.yaml, s/f.json$": 1}},
		"webhooks with the name of a checked one, and inside a template": {files{
			"m/kustomization.yaml": "resources: [a.yaml, t.yaml]", "m/copy.yaml": usual,
			"m/b.yaml": webhookFor("Mutating", "configmaps"), "m/c.yaml": webhookFor("Validating", "secrets"),
			"m/t.yaml": `{apiVersion: template.openshift.io/v1, kind: Template, metadata: {name: t}, objects: [
			  {kind: MutatingWebhookConfiguration, webhooks: [{name: t.example.com, rules: [{resources: [pods]}]}]}]}`,
		}, counts{"^partial: .* 1 of 2 objects and 0 of 2 files": 1, "did not use 1 file": 1}},
		"objects among the tests with a typo, and with the name of a manifest": {files{
			"m/b.yaml": configMap("sky, labels: {a: b}"), "t/a.yaml": configMap("sky"),
			"t/b.yaml": "{apiVersion: v1, kind: Configmap, metadata: {name: b}}",
		}, counts{"^passed": 1, "received 2 of your files and objects": 1}},
		"two overlays differ in a webhook": {files{
			"m/a.yaml": configMap("b"), "m/a/kustomization.yaml": onlyA, "m/a/a.yaml": usual,
			"m/b/kustomization.yaml": onlyA, "m/b/a.yaml": webhookFor("Validating", "secrets"),
		}, counts{"^partial: 1 gap": 1}},
		"a repeated key": {files{"s/a.yaml": configMap("a, name: b")}, counts{`the key "name" is repeated`: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			got := textOf(t, loaded(t, test.files), reports.TextOptions{All: true})
			wantMatches(t, strings.ReplaceAll(got, "\n    ", " "), test.want)
		})
	}
}
