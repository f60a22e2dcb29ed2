package driver

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Baseline is a YAML file with the findings and the gaps that a project accepts for now:
//
//	# gatehouse.baseline.yaml
//	- key: case matching-rules/operations/create
//	  reason: Our proxy answers 500 here, see https://tracker.example.com/7
//	  expires: 2026-12-31
//
// The nil Baseline accepts nothing.
type Baseline struct {
	path      string
	isWritten bool
	entries   map[string]baselineEntry // by key
}

type baselineEntry struct {
	Key    string `json:"key"`
	Reason string `json:"reason,omitempty"`
	// Expires is the last day (UTC) on which the entry is valid.
	Expires string `json:"expires,omitempty"`

	position model.Position
}

func (e baselineEntry) hasExpired(now time.Time) bool {
	day, err := time.Parse(time.DateOnly, e.Expires)
	return err == nil && !now.Before(day.AddDate(0, 0, 1))
}

// onlyComments matches what is left of a baseline when its last entry is removed.
var onlyComments = regexp.MustCompile(`^(\s|---|#.*)*$`)

// ReadBaseline reads a baseline. It returns nil if the path is empty. isWritten is the value of
// --write-baseline: if it is true, the file need not exist, and Apply replaces it. The error has a
// line for each problem, with its position.
func ReadBaseline(path string, isWritten bool) (*Baseline, error) {
	if path == "" && isWritten {
		return nil, errors.New("--write-baseline needs a file name: set --baseline FILE")
	}
	if path == "" {
		return nil, nil
	}
	b := &Baseline{path: path, isWritten: isWritten, entries: map[string]baselineEntry{}}
	data, err := manifest.ReadFile(path)
	isAbsent := errors.Is(err, fs.ErrNotExist)
	switch {
	case isAbsent && !isWritten:
		return nil, fmt.Errorf("read the baseline: %w: --write-baseline writes it", err)
	case err != nil && !isAbsent:
		return nil, fmt.Errorf("read the baseline: %w", err)
	case onlyComments.Match(data):
		return b, nil
	}
	return b, b.parse(data)
}

func (b *Baseline) parse(data []byte) error {
	root, problems := tree.Parse(b.path, data)
	if root == nil {
		return problems.Err()
	}
	d := tree.Decoder{Problems: problems}
	var entries []baselineEntry
	if root.Kind == tree.List {
		d.Decode(root, &entries)
	} else {
		d.Problems.Addf(root, "got %s, want a list of entries: each with key, and optionally reason and expires",
			root.Describe())
	}
	if len(d.Problems) > 0 { // the entries are incomplete
		return d.Problems.Err()
	}
	for i, e := range entries {
		node := root.Items[i]
		if earlier, isTwice := b.entries[e.Key]; isTwice {
			d.Problems.Addf(node.Get("key"), "key: line %d has the same key", earlier.position.Line)
		}
		if _, err := time.Parse(time.DateOnly, e.Expires); err != nil && node.Get("expires") != nil {
			d.Problems.Addf(node.Get("expires"),
				"expires: got %q, want the last day on which the entry applies, such as 2026-12-31", e.Expires)
		}
		e.position = model.Position{File: b.path, Line: node.Pos.Line}
		b.entries[e.Key] = e
	}
	return d.Problems.Err()
}

// Has reports whether the baseline has an entry with a key.
func (b *Baseline) Has(key string) bool {
	if b == nil {
		return false
	}
	_, has := b.entries[key]
	return has
}

// Accepted returns the keys of the entries that have not expired.
func (b *Baseline) Accepted(now time.Time) (keys []string) {
	for key, e := range cmp.Or(b, &Baseline{}).entries {
		if !e.hasExpired(now) {
			keys = append(keys, key)
		}
	}
	return keys
}

// Apply marks the findings and the gaps that the baseline accepts, and adds notes on entries that
// have expired or no longer occur. With --write-baseline, Apply first replaces the entries by the
// failures, the warnings and the gaps of the result. Existing entries do not change. A new one gets
// the start of its message as its reason, so the result must already be redacted. Apply does not
// write the file after an incomplete run, such as one that ended in an error.
//
// wouldFind reports whether the run checked what a key is about. If not, for example because
// --focus left it out, the entry stays and gets no note.
func (b *Baseline) Apply(r *reports.Result, wouldFind func(key string) bool) error {
	if b == nil {
		return nil
	}
	occurring, isComplete := messagesByKey(*r), r.Problem() == ""
	var unused []baselineEntry
	for _, key := range slices.Sorted(maps.Keys(b.entries)) {
		if _, occurs := occurring[key]; isComplete && !occurs && wouldFind(key) {
			unused = append(unused, b.entries[key])
		}
	}
	if b.isWritten && !isComplete {
		r.Statistics = append(r.Statistics, "did not write "+b.path+": "+whyIncomplete(*r))
	} else if b.isWritten {
		if err := b.write(occurring, unused); err != nil {
			return err
		}
		r.Statistics = append(r.Statistics, fmt.Sprintf("wrote %s to %s", reports.Count(len(b.entries), "entry"), b.path))
		unused = nil
	}
	b.accept(r)
	for _, e := range unused {
		r.Add(reports.StaleRule(), reports.Finding{
			Key: e.Key, Position: e.position, Message: "no longer occurs: " + e.Key,
		})
	}
	return nil
}

// whyIncomplete explains why no baseline is written for a run, and names the cases that ended in an
// error. For a conformance run, it adds the flag that leaves them out.
func whyIncomplete(r reports.Result) string {
	const maxNames = 20
	inError := r.CasesInError()
	if r.Error != "" || len(inError) == 0 {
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

// messagesByKey returns the messages of the failures and the warnings, and the reasons of the gaps.
func messagesByKey(r reports.Result) map[string]string {
	messages := map[string]string{}
	for _, f := range r.Findings {
		if f.Level != reports.LevelNote {
			messages[f.Key] = f.Message
		}
	}
	for _, gap := range r.Gaps {
		messages[gap.Key] = gap.Reason
	}
	return messages
}

// accept marks each finding and gap that has a current entry as accepted. If its entry has expired,
// accept adds a finding that says so.
func (b *Baseline) accept(r *reports.Result) {
	expired := map[string]baselineEntry{}
	reasonFor := func(key string) string {
		e, has := b.entries[key]
		switch {
		case !has:
			return ""
		case e.hasExpired(r.Start):
			expired[key] = e
			return ""
		}
		return cmp.Or(e.Reason, "it is in "+b.path)
	}
	for i, f := range r.Findings {
		r.Findings[i].Accepted = reasonFor(f.Key)
	}
	for i, gap := range r.Gaps {
		r.Gaps[i].Accepted = reasonFor(gap.Key)
	}
	for _, key := range slices.Sorted(maps.Keys(expired)) {
		e := expired[key]
		r.Add(reports.ExpiredRule(), reports.Finding{
			Key: e.Key, Position: e.position, Message: "expired on " + e.Expires + ": " + e.Key,
		})
	}
}

// write adds an entry for each new key of messages, removes the unused entries, and replaces the file.
func (b *Baseline) write(messages map[string]string, unused []baselineEntry) error {
	for key, message := range messages {
		if !b.Has(key) {
			firstLine, _, _ := strings.Cut(message, "\n")
			b.entries[key] = baselineEntry{Key: key, Reason: Brief(firstLine)}
		}
	}
	for _, e := range unused {
		delete(b.entries, e.Key)
	}
	const header = "# The findings and gaps that Gatehouse accepts. An entry may have a reason, and a date: expires: 2030-12-31.\n" +
		"# --write-baseline keeps both, but no comments.\n"
	list := &tree.Node{Kind: tree.List}
	for _, key := range slices.Sorted(maps.Keys(b.entries)) {
		list.Items = append(list.Items, b.entries[key].node())
	}
	return reports.WriteFile(b.path, func(w io.Writer) error {
		_, err := w.Write(append([]byte(header), tree.Encode(list)...))
		return err
	})
}

// Brief returns the beginning of a text, in one line.
func Brief(text string) string {
	const maxLength = 200
	line := []rune(strings.Join(strings.Fields(text), " "))
	if len(line) > maxLength {
		return string(line[:maxLength]) + "..."
	}
	return string(line)
}

// node returns the entry as a YAML mapping in which the field "key" comes first.
func (e baselineEntry) node() *tree.Node {
	n := tree.FromAny(map[string]string{"key": e.Key})
	if e.Reason != "" {
		n = n.With("reason", tree.FromAny(e.Reason))
	}
	if e.Expires != "" {
		n = n.With("expires", tree.FromAny(e.Expires))
	}
	return n
}
