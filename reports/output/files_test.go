package output

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/html"
	"github.com/gatehouse-dev/gatehouse/reports/internal/junit"
	"github.com/gatehouse-dev/gatehouse/reports/internal/markdown"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

// TestFilesWrite checks that an error in one file does not prevent the others from being written.
func TestFilesWrite(t *testing.T) {
	dir := t.TempDir()
	r := reports.New(samples.BadRun())
	files := Files{Dir: dir, StepSummary: filepath.Join(dir, "summary.md")}
	in := func(name string) string { return filepath.Join(dir, name) }
	if err := os.WriteFile(files.StepSummary, []byte("an earlier step\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := files.Write(r); err != nil {
		t.Fatal(err)
	}
	var data, xml, page, summary bytes.Buffer
	if err := errors.Join(reports.WriteJSON(&data, r), junit.Write(&xml, r, junit.Options{}), html.Write(&page, r),
		markdown.Write(&summary, r)); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		in("report.json"): data.String(), in("junit.xml"): xml.String(), in("report.html"): page.String(),
		in("report.md"):   summary.String(),
		files.StepSummary: "an earlier step\n" + summary.String(),
	} {
		if fileText(t, path) != want {
			t.Errorf("%s holds something else than its writer writes", path)
		}
	}
	if err := files.Write(r, r); err == nil || fileText(t, in("report.json")) != data.String() {
		t.Errorf("two runs in files of one: %v", err)
	}

	other := filepath.Join(t.TempDir(), "junit.xml")
	err := Files{Paths: map[string]string{"sarif": dir, "json": other}}.Write(r)
	if err == nil || fileText(t, other) != data.String() {
		t.Errorf("got %v", err)
	}
	if err := (Files{}).Write(r); err != nil {
		t.Errorf("no files: %v", err)
	}
}

func fileText(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestRemoveKeepsOtherFiles(t *testing.T) {
	dir := t.TempDir()
	for _, flavor := range JUnitFlavors() {
		err := Files{Dir: dir, Options: Options{JUnitFlavor: flavor}}.Write(reports.New(reports.Result{Name: "webhook"}))
		err = errors.Join(err, Remove(dir))
		if left, _ := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("%s: got the error %v, and %v are left", flavor, err, left)
		}
	}
	for _, format := range Formats() {
		path := filepath.Join(dir, format.File)
		if err := errors.Join(os.WriteFile(path, []byte("## gatehouse notes\n\nmine"), 0o600), Remove(dir),
			os.Remove(path)); err != nil {
			t.Error(err)
		}
	}
}
