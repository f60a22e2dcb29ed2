package driver

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"
	"go.etcd.io/etcd/client/pkg/v3/fileutil"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// This file implements --write-baseline.

// Outlook returns a line that says what Write does after a run, or "" without --write-baseline.
// isWritten is false if the run is incomplete, for example because it has ended in an error.
func (b *Baseline) Outlook(r reports.Result) (line string, isWritten bool) {
	if b == nil || !b.isWritten {
		return "", false
	}
	r = withAllAccepted(r)
	if r.Problem() != "" {
		return "did not write " + b.path + ": " + whyIncomplete(r), false
	}
	line = fmt.Sprintf("wrote %s to %s", reports.Count(len(b.entries), "entry"), b.path)
	if len(b.added) < len(b.entries) {
		line += fmt.Sprintf(" (%d new)", len(b.added))
	}
	if len(b.fixed) > 0 {
		line += fmt.Sprintf(", and removed %d that the run has shown to be fixed", len(b.fixed))
	}
	return line, true
}

// Write makes the changes of Apply in the file. It reads the file again, because a person or another
// run may have changed it in the meantime.
func (b *Baseline) Write() error {
	unlock, err := lock(b.path)
	if err != nil {
		return fmt.Errorf("lock %s: %w", b.path, err)
	}
	defer unlock()
	current, err := ReadBaseline(b.path, b.isWritten)
	if err != nil {
		return err
	}
	text, err := current.edited(b.added, b.fixed)
	if err != nil {
		return fmt.Errorf("edit %s: %w", b.path, err)
	}
	if slices.Equal(text, current.text) {
		return nil
	}
	if err := b.verify(current, text); err != nil {
		return fmt.Errorf("cannot edit %s: write it as a plain list, with \"- key:\" for each entry: %w", b.path, err)
	}
	return reports.WriteFile(b.path, func(w io.Writer) error {
		_, err := w.Write(text)
		return err
	})
}

// verify returns an error unless a text has the new entries, and those of current that are not fixed.
func (b *Baseline) verify(current *Baseline, text []byte) error {
	edited := &Baseline{path: b.path, text: text, entries: map[string]baselineEntry{}}
	if err := edited.parse(); err != nil {
		return err
	}
	for _, e := range slices.AppendSeq(slices.Clone(b.added), maps.Values(current.entries)) {
		if !edited.Has(e.Key) && !slices.Contains(b.fixed, e.Key) {
			return fmt.Errorf("the entry %q would be lost", e.Key)
		}
	}
	return nil
}

const header = "# The findings and gaps that Gatehouse accepts. An entry may have a reason, and a date: " +
	"expires: 2030-12-31.\n"

// edited returns the text of the file with some more entries, and without those with the fixed keys.
func (b *Baseline) edited(added []baselineEntry, fixed []string) ([]byte, error) {
	var items []*tree.Node
	for _, e := range slices.SortedFunc(slices.Values(added), byKey) {
		if !b.Has(e.Key) {
			items = append(items, e.node())
		}
	}
	text := b.text
	if len(text) == 0 {
		text = []byte(header)
	}
	if len(items) == 0 && !slices.ContainsFunc(fixed, b.Has) {
		return text, nil
	}
	isFixed := func(index int) bool { return slices.Contains(fixed, b.keys[index]) }
	return tree.EditList(text, isFixed, items)
}

func byKey(a, b baselineEntry) int { return cmp.Compare(a.Key, b.Key) }

// node returns the entry as a YAML mapping in which the field "key" comes first.
func (e baselineEntry) node() *tree.Node {
	n := tree.FromAny(map[string]string{"key": e.Key})
	if e.Reason != "" {
		n = n.With("reason", tree.FromAny(e.Reason))
	}
	if e.Sporadic {
		return n.With("sporadic", tree.FromAny(true))
	}
	return n.With("origin", tree.FromAny(e.Origin))
}

// lock waits until no other run writes a baseline, and keeps them from that until unlock is called. It
// locks a file beside the baseline, which is replaced and so cannot be locked itself.
func lock(baseline string) (unlock func(), _ error) {
	if resolved, err := filepath.EvalSymlinks(baseline); err == nil {
		baseline = resolved
	}
	path := filepath.Join(filepath.Dir(baseline), "."+filepath.Base(baseline)+".lock")
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() { // a link could lead anywhere
		return nil, fmt.Errorf("%s is not a regular file: remove it", path)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	for {
		file, err := fileutil.LockFile(path, os.O_WRONLY|os.O_CREATE, 0o666)
		if err != nil {
			return nil, err
		}
		locked, err := file.Stat()
		if err != nil {
			return nil, errors.Join(err, file.Close())
		}
		if current, err := os.Stat(path); err == nil && os.SameFile(locked, current) {
			return func() {
				_ = os.Remove(path) // a file that stays does no harm
				_ = file.Close()    // nothing was written
			}, nil
		}
		_ = file.Close() // the run that had the lock has removed this file
	}
}

// whyIncomplete explains why no baseline is written for a run, and names the cases that ended in an
// error. For a conformance run, it adds the flag that leaves them out.
func whyIncomplete(r reports.Result) string {
	const maxNames = 20
	inError := r.CasesInError()
	if r.Error != "" || r.Debug || len(inError) == 0 {
		problem, _, _ := strings.Cut(r.Problem(), "\n")
		return "the run is incomplete (" + problem + ")"
	}
	text := "a baseline cannot accept errors, and " + reports.Count(len(inError), reports.KindCase) + " ended in one"
	if r.Conformance == nil { // only that command has --skip
		return text + " (" + reports.Some(inError, maxNames) + ")"
	}
	return text + "; if the errors recur, run with " + skipFlag(r.Selection.Skip, inError)
}

// skipFlag returns the flag --skip, quoted for a shell, that leaves out the cases with these ids in
// addition to those that the pattern of an earlier --skip matches.
func skipFlag(earlier string, ids []string) string {
	var patterns []string
	for _, id := range ids {
		patterns = append(patterns, regexp.QuoteMeta(id))
	}
	pattern := "^(" + strings.Join(patterns, "|") + ")$"
	if earlier != "" {
		pattern = earlier + "|" + pattern
	}
	return "--skip=" + shellescape.Quote(pattern)
}
