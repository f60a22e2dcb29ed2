package output

import (
	"bytes"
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

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// Bundle is a saved finding, or a saved case that ended in an error, with all that is needed to run it
// again.
type Bundle struct {
	// Dir is its directory.
	Dir string
	// Report has only this finding or case, and describes the run in which it occurred.
	Report reports.Report
}

// The files that each bundle has.
const (
	findingFile    = "finding.json"
	transcriptFile = "transcript.txt"
)

// Save writes the bundle of a finding to the directory f.Saved. inputs are the files from which the
// command can run it again, by their paths in the bundle. Save follows no link below the root of the
// bundles, and replaces the root if that is one. It continues after an error and returns all errors.
func Save(r reports.Result, f reports.Finding, inputs map[string][]byte) error {
	root := filepath.Clean(f.Saved.Root)
	put := func(name string, content []byte) error {
		name = path.Join(filepath.Base(root), f.Saved.Name, name)
		return reports.WriteBelow(filepath.Dir(root), name, 0o644, func(w io.Writer) error {
			_, err := w.Write(content)
			return err
		})
	}
	saved := only(r, f)
	withStatements := saved
	withStatements.Conformance = r.Conformance
	entry := layout.Entries(withStatements)[0]
	errs := []error{
		put(layout.BundleReadme, []byte(readme(saved, entry))), put(transcriptFile, []byte(transcript(saved, entry))),
	}
	for _, name := range slices.Sorted(maps.Keys(inputs)) {
		errs = append(errs, put(name, inputs[name]))
	}
	// Write the finding last: a directory that has one holds a complete bundle.
	var data bytes.Buffer
	errs = append(errs, reports.WriteJSON(&data, saved))
	return errors.Join(append(errs, put(findingFile, data.Bytes()))...)
}

// BundleName returns the name for the bundle of a case. It stays in the root, whatever the id is.
func BundleName(id string) string { return strings.TrimPrefix(path.Clean("/"+id), "/") }

// only returns a report of a run with only one finding, or with the case that it stands for.
func only(r reports.Result, f reports.Finding) reports.Report {
	part := reports.Result{
		Name: r.Name, Subject: r.Subject, Suite: r.Suite, Command: r.Command, Target: r.Target, Exact: r.Exact,
		Start: r.Start, End: r.End, Unit: f.Item.Kind, Checked: []reports.Item{f.Item},
	}
	if c := r.Case(f.Case); c != nil {
		part.AddCases([]reports.Case{*c})
	} else {
		part.Findings, part.Rules = []reports.Finding{f}, []reports.Rule{r.Rule(f.Rule)}
	}
	return reports.New(part)
}

// readme returns the README, which explains the files of the bundle.
func readme(r reports.Report, e layout.Entry) string {
	const width = 118
	text := fmt.Sprintf("`gatehouse %s` found this on %s at %s: %s. "+
		"`%s` shows the evidence, and `%s` has it for programs, with the version and flags of the server. "+
		"The other files are the input, which you can edit. "+
		"Run it again with this command; add `--target fakeapi` or `--target envtest` to choose the server:",
		layout.Line(r.Name), layout.ServerName(r.Target), r.Start.Format(time.RFC3339),
		strings.TrimSuffix(e.OneLine(), "."), transcriptFile, findingFile)
	paragraph := strings.ReplaceAll(strings.Join(layout.Wrap(text, width), "\n"), "\n  ", "\n")
	return paragraph + "\n\n    " + e.Replay() + "\n"
}

// transcript returns the finding with all its requests, webhook calls and responses.
func transcript(r reports.Report, e layout.Entry) string {
	t := slices.Concat(layout.NewText(layout.Bad, e.Heading()), e.Proof(layout.AllLines), e.Advice())
	t.Add(layout.Plain, 0, "\nserver: %s", layout.Line(layout.ServerName(r.Target)+" "+r.Target.Server))
	for _, flag := range r.Target.Flags {
		t.Add(layout.Plain, 2, "%s", flag)
	}
	for _, s := range e.Requests() {
		t.Add(layout.Plain, 0, "\n%s", layout.RequestLine(s))
		t.AddEvents(2, s, maxBody)
	}
	return t.String()
}

// maxBody is the maximum size in bytes of a body in a bundle's transcript. API servers accept
// only smaller bodies, so nothing is cut off.
const maxBody = 16 << 20

// ReadBundles reads the bundles in directories and below them. Its error is a *reports.InputError,
// also if a directory has no bundle.
func ReadBundles(dirs ...string) ([]Bundle, error) {
	var bundles []Bundle
	for _, dir := range dirs {
		found, err := findBundles(dir)
		if err == nil && len(found) == 0 {
			err = fmt.Errorf("%s: found no saved finding: want a directory with %s, such as out/failures", dir,
				findingFile)
		}
		if err != nil {
			return nil, &reports.InputError{Err: err}
		}
		for _, name := range found {
			named, err := Read(filepath.Join(name, findingFile))
			if err != nil {
				return nil, err
			}
			bundles = append(bundles, Bundle{name, named.Report})
		}
	}
	return bundles, nil
}

// findBundles returns the directories of all bundles in dir, in order. It returns dir itself if
// that is a bundle.
func findBundles(dir string) ([]string, error) {
	var found []string
	err := filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		for _, part := range []string{findingFile, transcriptFile} {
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
	found, err := findBundles(dir)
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
