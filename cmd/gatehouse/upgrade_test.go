package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// These tests open files that v0.1.0 and v0.2.0 have written. Never write them again with a later version.

const exitPartial = 4

func oldFile(t *testing.T, name string) string {
	return readFile(t, path.Join("testdata/v0.1.0", name))
}

func TestOldReportsOpenWhole(t *testing.T) {
	t.Parallel()
	for file, ending := range map[string]struct {
		verdict string
		status  int
	}{
		"v0.1.0/passed.json": {"passed", 0}, "v0.1.0/partial.json": {"partial", exitPartial},
		"v0.1.0/failed.json": {"failed", exitNotConformant},
		"v0.2.0/passed.json": {"passed", 0}, "v0.2.0/failed.json": {"failed", exitNotConformant},
	} {
		old, verdict, status := readFile(t, path.Join("testdata", file)), ending.verdict, ending.status
		c := newCheckout(t, map[string]string{"old.json": old})
		c.expect(t, "report --from old.json --json new.json --junit junit.xml --html report.html", status, verdict+": ")
		var want, got map[string]any
		check(t, json.Unmarshal([]byte(old), &want))
		check(t, json.Unmarshal([]byte(readFile(t, path.Join(c.dir, "new.json"))), &got))
		want["exitStatus"] = float64(status)
		// The summary is derived from the other fields, in today's words. The webhook of partial.json
		// has answered, so it counts as checked.
		reworded := strings.NewReplacer("0 of 1 webhook", "1 of 1 webhook", "a selection", "not a full run",
			"profile server; ", "")
		want["summary"] = reworded.Replace(fmt.Sprint(want["summary"]))
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-old +new):\n%s", file, diff)
		}
	}
}

func TestConvertedReportHasNoCredential(t *testing.T) {
	t.Parallel()
	old := strings.Replace(oldFile(t, "failed.json"), `"gatehouse",`, `"gatehouse", "--api-token=madeUp7Rt",`, 1)
	c := newCheckout(t, map[string]string{"old.json": old})
	c.expect(t, "report --from old.json --json new.json", exitNotConformant, "failed: ")
	if converted := readFile(t, path.Join(c.dir, "new.json")); !strings.Contains(converted, "--api-token=[redacted]") {
		t.Errorf("got\n%.1000s", converted)
	}
}

func TestWorstStatusWins(t *testing.T) {
	t.Parallel()
	files := map[string]string{}
	for _, verdict := range []string{"passed", "partial", "failed"} {
		files[verdict] = oldFile(t, verdict+".json")
	}
	files["error"] = strings.NewReplacer(`"verdict": "partial"`, `"error": "lost", "verdict": "error"`,
		`"exitStatus": 0`, `"exitStatus": 3`).Replace(files["partial"])
	c := newCheckout(t, files)
	for _, test := range []struct {
		better, worse string
		want          int
	}{
		{"passed", "partial", exitPartial}, {"partial", "error", exitEnvironment},
		{"partial", "failed", exitNotConformant}, {"error", "failed", exitNotConformant},
	} {
		c.expect(t, "report --from "+test.better+" --from "+test.worse, test.want)
		c.expect(t, "report --from "+test.worse+" --from "+test.better, test.want)
	}
}

func TestOldBaselineOfAWebhook(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("the example needs python3")
	}
	old := oldFile(t, "webhook.baseline.yaml")
	c := newCheckout(t, map[string]string{"baseline.yaml": old})
	check(t, os.CopyFS(path.Join(c.dir, "shop"), os.DirFS("../../suites/webhook/example")))
	c.expect(t, "webhook --config shop --samples shop/large.yaml --focus contract.answers --baseline baseline.yaml "+
		"--write-baseline", 0, "passed: 1 accepted by the baseline")
	if got := readFile(t, path.Join(c.dir, "baseline.yaml")); got != old {
		t.Errorf("the baseline has changed:\n%s", got)
	}
}

// TestOldProjectOfAWebhook has what v0.2.0 has written for the example: the gatehouse.yaml and the table of
// init, the saved case of the crash, and a baseline.
func TestOldProjectOfAWebhook(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("the example needs python3")
	}
	t.Setenv("SHOP_TOKEN", "madeUp7RtQw2")
	const stored = "testdata/v0.2.0/project"
	c := newCheckout(t, nil)
	check(t, os.CopyFS(c.dir, os.DirFS(stored)))
	for _, name := range []string{"webhook.py", "manifests.yaml", "large.yaml", "too-many.yaml"} {
		c.write(t, map[string]string{name: readFile(t, "../../suites/webhook/example/"+name)})
	}
	c.expect(t, "webhook --focus ^test/|contract.answers$ --baseline baseline.yaml --write-baseline", 0, "passed: ")
	if got := readFile(t, path.Join(c.dir, "baseline.yaml")); got != readFile(t, stored+"/baseline.yaml") {
		t.Errorf("the baseline has changed:\n%s", got)
	}
	c.write(t, map[string]string{"webhook.py": strings.Replace(readFile(t, path.Join(c.dir, "webhook.py")),
		"need the label", "require the label", 1)})
	c.expect(t, "webhook init --update --inputs 1", exitNotConformant, "updated deployment-size-empty")
}
