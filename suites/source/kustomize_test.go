package source

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
)

func TestBuildErrors(t *testing.T) {
	const value = "open-sesame"
	const patch = "patches:\n- target: {name: a}\n  patch: |\n    - op: replace\n      path: /data/a\n"
	t.Chdir(t.TempDir())
	write := func(name, text string) {
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755),
			os.WriteFile(name, []byte(strings.ReplaceAll(text, "VALUE", value)), 0o600))
		if err != nil {
			t.Fatal(err)
		}
	}
	write("secret.yaml", "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {a: VALUE}}")
	write("config.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {a: b}}")
	write("star.yaml", "apiVersion: v1\ndata:\n  a: *VALUE\n")
	write("no-kind.yaml", "{apiVersion: v1, metadata: {name: a}, data: {a: VALUE}}")
	write("generator.yaml", "{apiVersion: builtin, kind: SecretGenerator, metadata: {name: a}, literals: [a=VALUE, b]}")
	write("text.env", "a=VALUE\n")
	write("base/kustomization.yaml", "secretGenerator: [{name: a, literals: [VALUE]}]")
	write("empty/text", "")
	for kustomization, want := range map[string]string{
		"resources: [star.yaml]":                        "star.yaml:3: YAML syntax: a value that begins with *",
		"resources: [no-kind.yaml]":                     "an object lacks its kind",
		"resources: [text.env]":                         "could show a Secret",
		"generators: [generator.yaml]":                  "a generator is invalid",
		"resources: [base]":                             "base/kustomization.yaml: a generator is invalid",
		patch + "       value: VALUE":                   "kustomization.yaml:6: YAML syntax: the indentation is wrong",
		patch + "    - VALUE":                           "a patch is invalid",
		"patchesStrategicMerge: ['{data: {a: VALUE}}']": "could show a Secret",
		"resources: [secret.yaml, secret.yaml]":         "two objects have the same kind and name",
		"secretGenerator: [{name: a}]\nVALUE: a":        "kustomization.yaml:2: a field is unknown",
		"configMapGenerator: [{name: a, files: [star.yaml]}]\npatches: [{patch: 'a: b'}]": "a patch is invalid",
		// These show more.
		"{resources: [secret.yaml], patches: [{path: empty}]}":                   "empty' must resolve to a file",
		"resources: [config.yaml, config.yaml]":                                  "already registered id: ConfigMap",
		"resources: [secret.yaml, missing.yaml]":                                 "missing.yaml: no such file",
		"resources: [secret.yaml, empty]":                                        "empty'",
		"secretGenerator: [{name: a, literals: [a=VALUE], envs: [missing.env]}]": "missing.env: no such file",
	} {
		write("kustomization.yaml", kustomization)
		_, err := Read(".")
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, value) {
			t.Errorf("%s\ngot %s\nwant %q, and not the value", kustomization, got, want)
		}
	}
}

func TestGeneratorsThatNeedPrograms(t *testing.T) {
	const chart = "{apiVersion: builtin, kind: HelmChartInflationGenerator, metadata: {name: a}, name: a}"
	const helm, plugins = "build --enable-helm .", "--enable-exec ."
	files := fstest.MapFS{
		"chart.yaml":                {Data: []byte(chart)},
		"base/kustomization.yaml":   {Data: []byte("generators: ['" + chart + "']")},
		"config/kustomization.yaml": {Data: []byte("resources: [../chart.yaml]")},
		"plugin/kustomization.yaml": {Data: []byte("transformers: ['{apiVersion: a/v1, kind: A, metadata: {name: a}}']")},
	}
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", files); err != nil {
		t.Fatal(err)
	}
	for kustomization, want := range map[string]string{
		"generators: [chart.yaml]":      helm,
		"generators: ['" + chart + "']": helm,
		"generators: [config]":          helm,
		"transformers: [chart.yaml]":    helm,
		"resources: [base]":             helm,
		"resources: [plugin]":           plugins,
		// These are errors in the kustomization.
		"generators: [chart.yaml, missing.yaml]":         "no such file",
		"generators: [HelmChartInflationGenerator.yaml]": "no such file",
	} {
		if err := os.WriteFile("kustomization.yaml", []byte(kustomization), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Read(".")
		isSkipped := errors.As(err, new(*SkippedError))
		if !strings.Contains(fmt.Sprint(err), want) || isSkipped != (want == helm || want == plugins) {
			t.Errorf("%s\ngot %v\nwant %q", kustomization, err, want)
		}
	}
}

func TestBuildLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := awaitBuild(nil, nil).Limit; got != "60 seconds" {
			t.Errorf("a build that does not end exceeds the limit %q", got)
		}
		untouched := make([]byte, maxBuildMemory)
		if got := awaitBuild(nil, nil).Limit; got != "2 GiB of memory" {
			t.Errorf("a large build exceeds the limit %q", got)
		}
		runtime.KeepAlive(untouched)
	})
	runtime.GC()
}
