//go:build unix

package webhook_test

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// TestFilesForAnImage has the ways by which a file outside the work tree could reach a container. It sets no
// Sandbox, because the zero value must be safe.
func TestFilesForAnImage(t *testing.T) {
	const (
		object = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"
		table  = "cases: [{name: a, create: " + object + "}]"
		link   = "-> ../outside/object.yaml"
		// The errors. isRead is one that comes after all files were read.
		isOutside, isInGit, isRead = "leads out of the Git work tree", "leads into a directory .git", "selects no rule"
	)
	manifests, err := filepath.Abs("example/manifests.yaml")
	if err != nil {
		t.Fatal(err)
	}
	image := func(change func(*webhook.Options)) webhook.Options {
		o := webhook.Options{Image: true, Manifests: []string{manifests}}
		change(&o)
		return o
	}
	withSamples := func(path string) webhook.Options {
		return image(func(o *webhook.Options) { o.Samples = []string{path} })
	}
	withTests := func(path string) webhook.Options {
		return image(func(o *webhook.Options) { o.Tests = []string{path} })
	}
	withFile := webhook.Options{ConfigFile: "gatehouse.yaml", Manifests: []string{manifests}}
	config := func(server string) map[string]string {
		return map[string]string{"gatehouse.yaml": server + "\nmanifests: ['-']\nsamples: [../outside/object.yaml]"}
	}
	for name, test := range map[string]struct {
		files   map[string]string
		options webhook.Options
		want    string
	}{
		"a link among the manifests": {
			map[string]string{"a.yaml": link},
			image(func(o *webhook.Options) { o.Manifests = append(o.Manifests, ".") }), isOutside,
		},
		"a kustomization": {
			map[string]string{"kustomization.yaml": "resources: [https://example.com/base]"},
			withSamples("."), "it needs a child process",
		},
		"a sample":            {map[string]string{"a.yaml": link}, withSamples("a.yaml"), isOutside},
		"a sample in .git":    {map[string]string{"a.yaml": "-> .git/object.yaml"}, withSamples("a.yaml"), isInGit},
		"a CRD beside a case": {map[string]string{"t.yaml": table, "crd.yaml": link}, withTests("t.yaml"), isOutside},
		"the object of a case": {
			map[string]string{"t.yaml": "cases: [{create: ../outside/object.yaml}]"}, withTests("t.yaml"), isOutside,
		},
		"the manifests of a table": {
			map[string]string{"t.yaml": "manifests: [../outside]\n" + table}, withTests("t.yaml"), isOutside,
		},
		"a path in gatehouse.yaml": {config("run: {image: true}"), withFile, isOutside},
		"--image beside a command": {
			config("run: {command: [a]}"), image(func(o *webhook.Options) { o.ConfigFile = "." }),
			"gatehouse.yaml:3:11: ../outside/object.yaml: the path " + isOutside,
		},
		"a link as gatehouse.yaml": {
			map[string]string{"gatehouse.yaml": "-> ../outside/config", "../outside/config": "run: {image: true}"},
			withFile, isOutside,
		},
		"another machine": {config("url: https://example.com"), withFile, isOutside},

		"a local program": {config("run: {command: [a]}"), withFile, isRead},
		"a local server":  {config("url: https://127.0.0.1:1"), withFile, isRead},
		"a named sample":  {nil, withSamples("../outside/object.yaml"), isRead},
		"a named table":   {map[string]string{"../outside/t.yaml": table}, withTests("../outside/t.yaml"), isRead},
		"a named directory": {
			map[string]string{"../outside/gatehouse.yaml": "run: {image: true}\nsamples: [object.yaml]"},
			image(func(o *webhook.Options) { o.ConfigFile = "../outside" }), isRead,
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "checkout")
			writeFiles(t, dir, map[string]string{".git/object.yaml": object, "../outside/object.yaml": object})
			writeFiles(t, dir, test.files)
			t.Chdir(dir)
			test.options.Focus = "nothing"
			_, err := webhook.Check(t.Context(), test.options)
			if !errors.As(err, new(*reports.InputError)) || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want an input error with %q", err, test.want)
			}
		})
	}
}

// TestKustomizationForAnImage runs in a home directory, so that all hidden files are in the Sandbox.
func TestKustomizationForAnImage(t *testing.T) {
	program := testBinary(t)
	t.Chdir(t.TempDir())
	writeFiles(t, ".", map[string]string{
		".token":                     "a=b",
		"operator.yaml":              operator{}.String(),
		"file/kustomization.yaml":    "configMapGenerator: [{name: a, files: [../.token]}]",
		"env/kustomization.yaml":     "secretGenerator: [{name: a, envs: [../.token]}]",
		"overlay/kustomization.yaml": "resources: [../file]",
		"link/kustomization.yaml":    "configMapGenerator: [{name: a, files: [.token]}]",
		"link/.token":                "-> ../.token",
	})
	sandbox, err := source.NewSandbox(t.Context(), []string{program, buildArgument})
	if err != nil {
		t.Fatal(err)
	}
	defer sandbox.Close()
	const isOutside, isRead = ".token is outside the directory of its kustomization", "selects no rule"
	for _, dir := range []string{"file", "env", "overlay", "link"} {
		for want, o := range map[string]webhook.Options{isOutside: {Image: true}, isRead: {Program: []string{"a"}}} {
			o.Manifests, o.Sandbox, o.Focus = []string{"operator.yaml", dir}, sandbox, "nothing"
			_, err := webhook.Check(t.Context(), o)
			if !errors.As(err, new(*reports.InputError)) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want an input error with %q", dir, err, want)
			}
		}
	}
}
