package output

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

// saveAll saves a failed case, a case that ended in an error, and a finding about a webhook.
func saveAll(t *testing.T, root string) {
	t.Helper()
	cases, webhook := samples.BadRun(), samples.WebhookRun()
	for i, c := range cases.Cases {
		if c.Line == 24 || c.Outcome == reports.Error {
			cases.Cases[i].Saved = reports.Saved{Root: root, Name: BundleName(c.ID)}
			if err := (Bundle{}).Save(cases, cases.Cases[i].Finding()); err != nil {
				t.Fatal(err)
			}
		}
	}
	f := webhook.Findings[0]
	f.Saved.Root = root
	if err := (Bundle{Review: "{}"}).Save(webhook, f); err != nil {
		t.Fatal(err)
	}
}

func TestBundles(t *testing.T) {
	root := filepath.Join(t.TempDir(), "failures")
	saveAll(t, root)
	bundles, err := findBundles(root)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, b := range bundles {
		files, _ := fs.Glob(os.DirFS(b), "*")
		got = append(got, fmt.Sprint(files))
	}
	want := []string{
		"[README.md review.json transcript.txt]", "[README.md transcript.txt]", "[README.md transcript.txt]",
	}
	if diff := gocmp.Diff(want, got); diff != "" {
		t.Fatalf("(-want +got):\n%s", diff)
	}
	for file, golden := range map[string]string{"README.md": "bundle-readme.md",
		transcriptFile: "bundle-transcript.txt"} {
		text := strings.ReplaceAll(fileText(t, filepath.Join(bundles[2], file)), root, "failures")
		samples.Golden(t, golden, []byte(text))
	}
}

func TestBundleName(t *testing.T) {
	for id, want := range map[string]string{"a/b/c": "a/b/c", "../../etc/x": "etc/x", "/a//b": "a/b"} {
		if got := BundleName(id); got != want {
			t.Errorf("%q: got %q, want %q", id, got, want)
		}
	}
}

func TestRemoveBundles(t *testing.T) {
	root := filepath.Join(t.TempDir(), "failures")
	if err := RemoveBundles(root); err != nil {
		t.Errorf("no directory: %v", err)
	}
	saveAll(t, root)
	mine := []string{"matching-rules/README.md", "matching-rules/" + transcriptFile}
	write := func(name string) error { return os.WriteFile(filepath.Join(root, name), nil, 0o644) }
	if err := errors.Join(write(mine[0]), write(mine[1]), RemoveBundles(root)); err != nil {
		t.Fatal(err)
	}
	if got, _ := fs.Glob(os.DirFS(root), "*/*"); !slices.Equal(got, mine) {
		t.Errorf("there is %q, want only the files that are not in a bundle", got)
	}
}

func TestSaveReturnsErrors(t *testing.T) {
	run := samples.WebhookRun()
	f := run.Findings[0]
	f.Saved.Root = filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(f.Saved.Root, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := (Bundle{}).Save(run, f); err == nil || !strings.Contains(err.Error(), "writing "+f.Saved.Root) {
		t.Errorf("got %v", err)
	}
}
