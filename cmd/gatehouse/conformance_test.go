package main

import (
	"bytes"
	"context"
	"path/filepath"
	"strings"
	"testing"
)

func TestConformanceUsage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	absent := filepath.Join(dir, "absent")
	kubeconfig := writeFile(t, dir, "kubeconfig", `{clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}],
contexts: [{name: c, context: {cluster: c}}], current-context: c}`)
	for name, test := range map[string]struct {
		args []string
		want string
	}{
		"unknown flag": {[]string{"--targets", "x"}, "unknown flag: --targets"},
		"argument":     {[]string{"fakeapi"}, `unknown command "fakeapi"`},
		"unknown target": {[]string{"--target", "kind"},
			`"kind" for "--target" flag: want fakeapi, envtest or kubeconfig`},
		"kubeconfig for another": {[]string{"--kubeconfig", "x"},
			"--kubeconfig works only with --target kubeconfig, not with fakeapi"},
		"hooks for another": {[]string{"--target", "envtest", "--webhook-address", "x"},
			"--webhook-address works only with --target kubeconfig, not with envtest"},
		"focus":  {[]string{"--focus", "("}, "--focus: error parsing regexp: missing closing ): `(`"},
		"labels": {[]string{"--labels", "a &&"}, `--labels is "a &&"`},
		"unknown label": {[]string{"--labels", "!seriel && must"},
			`--labels is "!seriel && must": unknown label "seriel"; did you mean "serial"?`},
		"near a target": {[]string{"--target", "envtests"},
			`want fakeapi, envtest or kubeconfig; did you mean "envtest"?`},
		"near an area": {[]string{"--focus", "^matching-rule/"},
			`--focus ^matching-rule/ selects 0 of the `},
		"near a flag": {[]string{"--tarjet", "x"}, `unknown flag: --tarjet; did you mean "--target"?`},
		"flavor": {[]string{"--junit-flavor", "gitlub"},
			`--junit-flavor is "gitlub": want portable, gitlab, github or testgrid; did you mean`},
		"missing baseline": {[]string{"--baseline", absent}, "open " + absent},
		"shard":            {[]string{"--shard", "3/2"}, `--shard: shard "3/2": want I/N`},
		"procs":            {[]string{"--procs", "-1"}, "--procs is -1: want 1 or more"},
		"no kubeconfig": {[]string{"--target", "kubeconfig", "--kubeconfig", absent},
			"--target kubeconfig: stat " + absent},
		"no context": {[]string{"--target", "kubeconfig", "--kubeconfig", kubeconfig, "--context", "d"},
			`--target kubeconfig: context "d" does not exist`},
		"nothing selected": {[]string{"--focus", "^no such case$"},
			"--focus ^no such case$ selects 0 of the "},
		"a new table":      {[]string{"--focus", "^no such case$"}, "add --builtin fixtures"},
		"missing fixtures": {[]string{"--fixtures", absent}, absent},
	} {
		t.Run(name, func(t *testing.T) {
			var stdout, stderr bytes.Buffer
			if status := run(context.Background(), append([]string{"conformance"}, test.args...), &stdout,
				&stderr); status != exitUsage {
				t.Errorf("exit status %d, want %d", status, exitUsage)
			}
			if !strings.Contains(stderr.String(), test.want) {
				t.Errorf("stderr is %q, want it to contain %q", stderr.String(), test.want)
			}
		})
	}
}

func TestConformanceUnwritableOut(t *testing.T) {
	t.Parallel()
	file := writeFile(t, t.TempDir(), "file", "")
	var stdout, stderr bytes.Buffer
	args := []string{"conformance", "--focus", deniedCase, "--out", filepath.Join(file, "out")}
	status := run(t.Context(), args, &stdout, &stderr)
	if status != exitEnvironment || !strings.Contains(stderr.String(), "--out: ") {
		t.Errorf("exit status %d, stderr %q; want %d and an error about --out", status, stderr.String(),
			exitEnvironment)
	}
	if strings.Contains(stderr.String(), "starting") {
		t.Error("the target was started, although the reports cannot be written")
	}
}
