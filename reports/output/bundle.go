package output

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// Bundle holds a case that failed or ended in an error, with everything needed to run it again.
type Bundle struct {
	// Report covers only this case: the server with its version and flags, and the result with its
	// transcript.
	Report reports.Report
	// Fixture is a fixture directory that contains only this case: the contents of its files by
	// path.
	Fixture map[string][]byte
}

// The files in the directory of a bundle.
const (
	transcriptFile = "transcript.txt"
	reportFile     = "report.json"
	fixtureDir     = "fixture"
)

// Bundles returns the bundles of the cases that failed or ended in an error, without known
// failures. The set must contain these cases.
func Bundles(r reports.Report, set *format.Set) ([]Bundle, error) {
	var bundles []Bundle
	for _, result := range r.Results {
		if !layout.HasBundle(result) {
			continue
		}
		files, err := set.Extract(result.ID)
		if err != nil {
			return nil, err
		}
		bundles = append(bundles, Bundle{Report: r.ForCase(result), Fixture: files})
	}
	return bundles, nil
}

// Write writes the bundle to its directory below dir. It follows no link there, and replaces dir if that
// is one. It continues after an error and returns all errors.
func (b Bundle) Write(dir string) error {
	parent := filepath.Dir(filepath.Clean(dir))
	own := path.Join(filepath.Base(dir), layout.BundlePath(b.Report.Results[0].ID))
	put := func(name string, write func(io.Writer) error) error {
		return reports.WriteBelow(parent, path.Join(own, name), 0o644, write)
	}
	putText := func(name, text string) error {
		return put(name, func(w io.Writer) error {
			_, err := io.WriteString(w, text)
			return err
		})
	}
	errs := []error{
		putText(layout.BundleReadme, b.readme(filepath.Join(parent, own))), putText(transcriptFile, b.transcript()),
	}
	for _, name := range slices.Sorted(maps.Keys(b.Fixture)) {
		errs = append(errs, putText(path.Join(fixtureDir, name), string(b.Fixture[name])))
	}
	// Write the report last: a directory that has one holds a complete bundle.
	errs = append(errs, put(reportFile, func(w io.Writer) error { return reports.WriteJSON(w, b.Report) }))
	return errors.Join(errs...)
}

// readme returns the README, which explains the files of the bundle.
func (b Bundle) readme(dir string) string {
	r, target := b.Report.Results[0], b.Report.Target
	outcome := "failed"
	if r.Outcome == reports.Error {
		outcome = "ended in an error"
	}
	at := ""
	if !r.Start.IsZero() { // unknown if the process that ran the case died
		at = " at " + r.Start.UTC().Format(time.RFC3339)
	}
	text := fmt.Sprintf("The case `%s` (%s) %s on %s%s: %s. "+
		"`%s/` contains only this case, with its values filled in; the original is at %s. "+
		"`%s` shows all requests, webhook calls and responses. "+
		"`%s` is the machine-readable report, with the version and flags of the server. "+
		"Run the case again with this command; add `--target fakeapi` or `--target envtest` to choose the server:",
		layout.Line(r.ID), layout.Line(r.Title), outcome, layout.ServerName(target), at, firstProblem(r),
		fixtureDir, layout.Position(layout.Line(r.File), r.Line), transcriptFile, reportFile)
	paragraph := strings.ReplaceAll(strings.Join(layout.Wrap(text, readmeWidth), "\n"), "\n  ", "\n")
	return paragraph + "\n\n    gatehouse replay " + layout.Line(dir) + "\n"
}

// firstProblem returns the first failure of a case in one line.
func firstProblem(r reports.Result) string {
	if r.Outcome != reports.Fail || len(r.Failures) == 0 {
		return layout.Summary(r)
	}
	f := r.Failures[0]
	return layout.Line(strings.Trim(f.Step+"."+f.Path, ".") + ": " + f.Message)
}

// readmeWidth is the number of columns of a bundle's README.
const readmeWidth = 118

// transcript returns the failures of the case and all its requests, webhook calls and responses.
func (b Bundle) transcript() string {
	r := b.Report.Results[0]
	t := layout.NewText(layout.Bad, layout.Line(r.ID))
	t = append(t, layout.Details(r, layout.Statements(b.Report))...)
	t.Add(layout.Plain, 0, "\nserver: %s", layout.Line(layout.ServerName(b.Report.Target)+" "+b.Report.Target.Server))
	for _, flag := range b.Report.Target.Flags {
		t.Add(layout.Plain, 2, "%s", flag)
	}
	t.Add(layout.Plain, 0, "\nsteps:")
	for _, s := range r.Transcript {
		t.Add(layout.Plain, 0, "\n%s", layout.RequestLine(s))
		t.AddEvents(2, s, maxBody)
	}
	return t.String()
}

// maxBody is the maximum size in bytes of a body in a bundle's transcript. API servers accept
// only smaller bodies, so nothing is cut off.
const maxBody = 16 << 20

// ReadBundle reads the bundle in a directory. It returns the report and the case, ready to run
// again.
func ReadBundle(dir string) (reports.Report, *format.LoadedCase, error) {
	named, err := Read(dir)
	if err != nil {
		return reports.Report{}, nil, err
	}
	r := named.Report
	fixture := filepath.Join(dir, fixtureDir)
	set, err := format.Load(os.DirFS(fixture), format.Options{Name: fixture})
	if err != nil {
		return reports.Report{}, nil, err
	}
	if len(r.Results) != 1 || len(set.Cases) != 1 || r.Results[0].ID != set.Cases[0].ID {
		return reports.Report{}, nil, fmt.Errorf(
			"%s: not the bundle of a case: %s has %d cases and %s has %d, want the same single case in both",
			dir, reportFile, len(r.Results), fixtureDir, len(set.Cases))
	}
	return r, set.Cases[0], nil
}

// FindBundles returns the directories of all bundles in dir, in order. It returns dir itself if
// that is a bundle.
func FindBundles(dir string) ([]string, error) {
	var found []string
	err := filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		for _, part := range []string{reportFile, filepath.Join(fixtureDir, format.LedgerFile)} {
			if _, err := os.Stat(filepath.Join(name, part)); err != nil {
				return nil
			}
		}
		found = append(found, name)
		return fs.SkipDir
	})
	return found, err
}

// RemoveBundles removes the bundles in dir and the directories that become empty. It does nothing
// if dir does not exist.
func RemoveBundles(dir string) error {
	found, err := FindBundles(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	errs := []error{err}
	for _, bundle := range found {
		errs = append(errs, os.RemoveAll(bundle))
		for parent := filepath.Dir(bundle); ; parent = filepath.Dir(parent) {
			// Stop at the first directory that is not empty: it holds other bundles or files of the
			// user.
			if os.Remove(parent) != nil || parent == filepath.Clean(dir) {
				break
			}
		}
	}
	return errors.Join(errs...)
}
