package output

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// The files of a bundle, besides its README. The last two are optional.
const (
	transcriptFile = "transcript.txt"
	// ReviewFile has Bundle.Review.
	ReviewFile = "review.json"
	caseFile   = "case.yaml"
)

// Bundle is a directory with the evidence of one finding, such as out/failures/CASE. Its fields are
// the optional files.
type Bundle struct {
	// Review is the review that the webhook under test received, or "".
	Review string
	// Case is a table with a case that fails until the bug is fixed, or "".
	Case string
}

// Save writes the bundle of a finding, with a README and its requests and responses, to the directory
// f.Saved. Symbolic links at or below f.Saved.Root are replaced, not followed. Save continues after an
// error and returns all errors.
func (b Bundle) Save(r reports.Result, f reports.Finding) error {
	root := filepath.Clean(f.Saved.Root)
	put := func(name, content string) error {
		name = path.Join(filepath.Base(root), f.Saved.Name, name)
		return reports.WriteBelow(filepath.Dir(root), name, 0o644, func(w io.Writer) error {
			_, err := io.WriteString(w, content)
			return err
		})
	}
	saved := only(r, f)
	saved.Conformance = r.Conformance // for the statements of behaviors
	entry := layout.Entries(saved)[0]
	text := readme(saved, entry)
	err := put(transcriptFile, transcript(saved, entry))
	if b.Review != "" {
		err = errors.Join(err, put(ReviewFile, b.Review))
	}
	if b.Case != "" {
		text += "\n`" + caseFile + "` has a case for your tables. It fails until the bug is fixed.\n"
		err = errors.Join(err, put(caseFile, b.Case))
	}
	return errors.Join(put(layout.BundleReadme, text), err)
}

// BundleName returns the relative path of the directory in which the requests of the case with this
// id are saved. The path cannot leave its parent directory, even if the id contains "..".
func BundleName(id string) string { return strings.TrimPrefix(path.Clean("/"+id), "/") }

// only returns a report of the run r that contains only the finding f or, if f comes from a case,
// only that case.
func only(r reports.Result, f reports.Finding) reports.Report {
	part := reports.Result{
		Name: r.Name, Subject: r.Subject, Suite: r.Suite, Command: r.Command, Target: r.Target, Exact: r.Exact,
		Start: r.Start, End: r.End, Unit: f.Item.Kind, Checked: []reports.Item{f.Item}, WebhookServer: r.WebhookServer,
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
	text := fmt.Sprintf("`gatehouse %s` found this on %s at %s. "+
		"`%s` has the requests, the reviews and the responses, with the version and flags of the server.",
		layout.Line(r.Name), layout.ServerName(r.Target), r.Start.Format(time.RFC3339), transcriptFile)
	paragraph := strings.ReplaceAll(strings.Join(layout.Wrap(text, width), "\n"), "\n  ", "\n")
	paragraph += "\n\n    " + e.OneLine() // in a code block, HTML and links have no effect
	if e.Rerun == "" {
		return paragraph + "\n"
	}
	return paragraph + "\n\nRun it again with this command:\n\n    " + e.Rerun + "\n"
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

// IsBundle reports whether a path is the directory of a saved Bundle.
func IsBundle(dir string) bool {
	return hasMark(filepath.Join(dir, layout.BundleReadme), "^`gatehouse .*` found this on")
}

// findBundles returns the directories of all bundles in dir, in order. It returns dir itself if
// that is a bundle.
func findBundles(dir string) ([]string, error) {
	var found []string
	err := filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		if !IsBundle(name) {
			return nil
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
		for _, name := range []string{ReviewFile, caseFile, transcriptFile, layout.BundleReadme} {
			errs = append(errs, os.RemoveAll(filepath.Join(bundle, name)))
		}
		for parent := bundle; ; parent = filepath.Dir(parent) {
			// Stop at the first directory that is not empty: it holds other bundles or files of the
			// user.
			if os.Remove(parent) != nil || parent == filepath.Clean(dir) {
				break
			}
		}
	}
	return errors.Join(errs...)
}
