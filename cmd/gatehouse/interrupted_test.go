package main

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// reportingCommands returns a command line for each command that writes reports to --out.
func reportingCommands(t *testing.T) map[string][]string {
	t.Helper()
	dir := writeFiles(t, t.TempDir(), map[string]string{
		"webhook.yaml":   colorsManifest,
		"gatehouse.yaml": "manifests: [webhook.yaml]\nurl: https://127.0.0.1:9/\n",
	})
	return map[string][]string{
		"conformance": {"conformance", "--builtin", writeFixtures(t, "- {name: one, set: {want: \"y\"}}\n")},
		"policy test": {"policy", "test", "../../suites/policy/examples/service-account-use"},
		"preflight":   {"preflight", preflightExample + "cluster.yaml"},
		"webhook":     {"webhook", "--config", filepath.Join(dir, "gatehouse.yaml")},
	}
}

// reportFiles are the report files in the directory of --out.
var reportFiles = []string{"report.json", "junit.xml", "results.sarif", "report.html", "report.md"}

// TestInterruptedRunsReport checks that an interrupted run replaces the reports of an earlier run
// by complete ones that give the reason for the interruption.
func TestInterruptedRunsReport(t *testing.T) {
	t.Parallel()
	for name, args := range reportingCommands(t) {
		t.Run(name, func(t *testing.T) {
			out := t.TempDir()
			for _, file := range reportFiles {
				check(t, os.WriteFile(filepath.Join(out, file), []byte("of an earlier run"), 0o600))
			}
			ctx, cancel := context.WithCancelCause(t.Context())
			cancel(errors.New("enough of it"))
			var stdout, stderr bytes.Buffer
			if status := run(ctx, append(args, "--out", out), &stdout, &stderr); status != exitEnvironment {
				t.Errorf("exit status %d, want %d; said %s%s", status, exitEnvironment, &stdout, &stderr)
			}
			if said := stdout.String() + stderr.String(); !strings.Contains(said, "enough of it") {
				t.Errorf("it does not say why it ended: %s", said)
			}
			for _, file := range reportFiles {
				if text := readFile(t, filepath.Join(out, file)); !strings.Contains(text, "enough of it") ||
					strings.Contains(text, "of an earlier run") {
					t.Errorf("%s does not say why the run ended:\n%s", file, text)
				}
			}
			report, err := reports.ReadJSON("report.json", []byte(readFile(t, filepath.Join(out, "report.json"))))
			check(t, err)
			if !regexp.MustCompile(`^error: \d gaps?; checked 0 of `).MatchString(report.Summary) {
				t.Errorf("got %d gaps and %s", len(report.Gaps), report.Summary)
			}
		})
	}
}

// TestUnwritableReports checks that an unwritable report file is reported before anything runs, and
// that the other reports are written and say that nothing has run.
func TestUnwritableReports(t *testing.T) {
	t.Parallel()
	for name, args := range reportingCommands(t) {
		for _, unwritable := range reportFiles {
			t.Run(name+" "+unwritable, func(t *testing.T) {
				out := t.TempDir()
				check(t, os.MkdirAll(filepath.Join(out, unwritable, "in-the-way"), 0o755))
				var stdout, stderr bytes.Buffer
				if status := run(t.Context(), append(args, "--out", out), &stdout, &stderr); status != exitEnvironment {
					t.Errorf("exit status %d, want %d", status, exitEnvironment)
				}
				if said := stderr.String(); !strings.Contains(said, "writing "+filepath.Join(out, unwritable)) ||
					!strings.Contains(said, "file exists") {
					t.Errorf("it says %s", said)
				}
				for _, file := range reportFiles {
					if file != unwritable && !strings.Contains(readFile(t, filepath.Join(out, file)), "has not ended") {
						t.Errorf("%s does not say that nothing has run", file)
					}
				}
			})
		}
	}
}
