package sarif

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
	"github.com/owenrumney/go-sarif/v3/pkg/report/v210/sarif"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/repository"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

// write writes a report and checks that it is valid SARIF.
func write(t *testing.T, run reports.Result, o Options) *sarif.Run {
	t.Helper()
	var out bytes.Buffer
	if err := Write(&out, reports.New(run), o); err != nil {
		t.Fatal(err)
	}
	file, err := sarif.FromBytes(out.Bytes(), sarif.WithStrictValidation())
	if err != nil {
		t.Fatal(err)
	}
	if err := file.Validate(); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	return file.Runs[0]
}

func TestWriteIsValid(t *testing.T) {
	for name, run := range samples.Runs() {
		t.Run(name, func(t *testing.T) { write(t, run, Options{}) })
	}
}

func TestWrite(t *testing.T) {
	const (
		responses = `error contract.answers webhook.yaml:7: pods.example.com: response.uid is "x" / ` +
			"effect: Requests fail. / fix: Copy request.uid into response.uid."
		unreached = "no request reaches the webhook / fix: Add a sample."
	)
	for name, tt := range map[string]struct {
		run     reports.Result
		options Options
		want    []string // LEVEL RULE FILE:LINE: MESSAGE
	}{
		"policies": {samples.PolicyRun(), Options{Repository: repository.New("/shop", "charts")}, []string{
			"error case charts/policies/owner/test.yaml:5: policies/owner/test/wrong: steps[0].expect.error: " +
				"the request succeeded with code 201 / decided: allowed by owner",
			"warning gap charts/policies/idle.yaml:1: Not checked: policy idle: it did not apply to the request " +
				"of any case / fix: Add a case that it matches.",
		}},
		"webhook": {samples.WebhookRun(), Options{}, []string{
			responses, responses,
			"warning contract.timeout config/kustomization.yaml:1: pods.example.com: requests may wait for 30s",
			"warning gap webhook.yaml:7: Not checked: webhook a.example.com: " + unreached,
			"warning gap webhook.yaml:7: Not checked: webhook b.example.com: " + unreached,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			run := write(t, tt.run, tt.options)
			var got []string
			for _, r := range run.Results {
				at := r.Locations[0].PhysicalLocation
				got = append(got, fmt.Sprintf("%s %s %s:%d: %s", r.Level, *r.RuleID, *at.ArtifactLocation.URI,
					*at.Region.StartLine, strings.ReplaceAll(*r.Message.Text, "\n", " / ")))
				rule := run.Tool.Driver.Rules[r.RuleIndex]
				if *rule.ID != *r.RuleID || *rule.Help.Text == "" {
					t.Errorf("the rule of %s is %s with the help %q", *r.RuleID, *rule.ID, *rule.Help.Text)
				}
				want := "docs/reference/rules.md#" + strings.ReplaceAll(*rule.ID, ".", "")
				if !strings.HasSuffix(*rule.HelpURI, want) {
					t.Errorf("the rule %s links to %s, want %s", *rule.ID, *rule.HelpURI, want)
				}
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("results (-want +got):\n%s", diff)
			}
		})
	}
}

// TestPositions checks where readers find the files.
func TestPositions(t *testing.T) {
	for file, want := range map[string]string{
		"a b/test.yaml":   "charts/a%20b/test.yaml",
		"../test.yaml":    "test.yaml",
		"/srv/test.yaml":  "file:///srv/test.yaml",
		"/dev/fd/63":      "",
		"stdin":           "",
		"overlay (built)": "",
		"":                "",
	} {
		run := samples.PolicyRun()
		run.Gaps, run.Findings[0].Position.File = nil, file
		got := ""
		for _, r := range write(t, run, Options{Repository: repository.New("/shop", "charts")}).Results {
			got = *r.Locations[0].PhysicalLocation.ArtifactLocation.URI
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}

// TestCrashes checks that a crash is shown at the user's code, whichever path the program prints.
func TestCrashes(t *testing.T) {
	files := fstest.MapFS{
		".gitignore":      {Data: []byte("# tool.py\r\n\r\n/\r\n!\r\ndist/\r\n*.gen.go\r\n")},
		"hook/.gitignore": {Data: []byte("\ufeff/built.js\n!kept.gen.go\n!server.js")},
		"module/.git":     {},
		"short.py":        {Data: []byte("print()\n")},
	}
	for file := range strings.FieldsSeq("main.go hook/main.go hook/internal/v1/pod.go hook/webhook.py other/tool.py " +
		"hook/src/main/java/Rules.java a/Twice.java b/Twice.java crates/hook/src/main.rs node_modules/a/index.js " +
		"hook/dist/server.js hook/built.js other/built.js hook/lost.gen.go hook/kept.gen.go " +
		"module/hook.py other/ü.mjs hook/server.mjs") {
		files[file] = &fstest.MapFile{Data: []byte(strings.Repeat("\n", 11) + "the last line")}
	}
	root, err := filepath.EvalSymlinks(t.TempDir())
	elsewhere := t.TempDir()
	if err := errors.Join(err, os.CopyFS(root, files), os.CopyFS(elsewhere, files),
		os.Symlink("other/tool.py", root+"/link.py")); err != nil {
		t.Fatal(err)
	}
	for printed, file := range map[string]string{
		root + "/link.py":                          "other/tool.py",
		elsewhere + "/hook/webhook.py":             "",
		root + "/main.go":                          "main.go",
		root + "/gone/webhook.py":                  "",
		"/workspace/main.go":                       "",
		"/home/runner/shop/hook/main.go":           "hook/main.go",
		"/workspace/internal/v1/pod.go":            "hook/internal/v1/pod.go",
		"example.com/hook/internal/v1/pod.go":      "hook/internal/v1/pod.go",
		"/app/webhook.py":                          "hook/webhook.py",
		`C:\shop\hook\webhook.py`:                  "hook/webhook.py",
		"../other/tool.py":                         "other/tool.py",
		"Rules.java":                               "hook/src/main/java/Rules.java",
		"./src/main.rs":                            "crates/hook/src/main.rs",
		"Twice.java":                               "",
		"index.js":                                 "",
		"/workspace/pkg/pod.go":                    "",
		"/app/tool.py":                             "",
		root + "/module/hook.py":                   "",
		"file://" + root + "/other/%C3%BC.mjs":     "other/%C3%BC.mjs",
		"file://" + elsewhere + "/hook/server.mjs": "",
		"file:///app/server.mjs":                   "hook/server.mjs",
		"/app/short.py":                            "",
		root + "/hook/dist/server.js":              "",
		root + "/hook/built.js":                    "",
		root + "/other/built.js":                   "other/built.js",
		root + "/hook/lost.gen.go":                 "",
		root + "/hook/kept.gen.go":                 "hook/kept.gen.go",
	} {
		// The check runs in the directory of the project, or in the root as the GitHub Action does.
		manifests := map[string]string{"hook": "config/webhook.yaml", "": "hook/config/webhook.yaml"}
		for directory, manifest := range manifests {
			run := samples.WebhookRun()
			run.Findings[0].Position.File, run.Findings[0].Crash = manifest, model.Position{File: printed, Line: 12}
			result := write(t, run, Options{Repository: repository.New(root, directory)}).Results[0]
			var got []string
			for _, location := range slices.Concat(result.Locations, result.RelatedLocations) {
				at := location.PhysicalLocation
				got = append(got, fmt.Sprint(*at.ArtifactLocation.URI, ":", *at.Region.StartLine))
			}
			want := []string{"hook/config/webhook.yaml:7"}
			if file != "" {
				want = slices.Insert(want, 0, file+":12")
			}
			if !slices.Equal(got, want) || len(result.Locations) != 1 {
				t.Errorf("%s in %q: got %q, want %q with one primary location", printed, directory, got, want)
			}
			if message := *result.Message.Text; !strings.Contains(message, filepath.Base(printed)+":12\n") {
				t.Errorf("%s: the message lacks the place of the crash: %s", printed, message)
			}
		}
	}
}

// TestFingerprints checks that GitHub can tell the findings in one line apart, also after it has moved.
func TestFingerprints(t *testing.T) {
	fingerprints := func(line int) (all []string) {
		run := samples.WebhookRun()
		run.Findings[0].Position.Line = line
		for _, r := range write(t, run, Options{}).Results {
			all = append(all, r.PartialFingerprints["primaryLocationLineHash"])
		}
		return all
	}
	before, after := fingerprints(7), fingerprints(9)
	if distinct := slices.Compact(slices.Sorted(slices.Values(before))); len(distinct) != len(before) {
		t.Errorf("some results have the same fingerprint: %q", before)
	}
	if !slices.Equal(before, after) {
		t.Errorf("got %q, and %q after the line has moved", before, after)
	}
}

func TestMessagesHaveNoMarkup(t *testing.T) {
	for text, want := range map[string]string{
		"[log in](//evil.example) ![](a)":    "[log in] (//evil.example) ![] (a)",
		"<img src=a></b> <!-- <<a>":          "< img src=a>< /b> < !-- << a>",
		"https://evil.example WWW.a.example": "https: //evil.example WWW .a.example",
		"<1@evil.example>":                   "<1@ evil.example>",
		"[a] [a]: //evil.example":            "[a] [a] : //evil.example",
		"steps[0]: want size <= 3, not < 2":  "steps[0]: want size <= 3, not < 2",
	} {
		run := samples.WebhookRun()
		run.Findings[0].Message = text
		got := *write(t, run, Options{}).Results[0].Message.Text
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
