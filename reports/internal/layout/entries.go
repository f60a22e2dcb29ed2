package layout

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Entry is a finding, or a case that ended in an error, with everything that the report formats
// need to show it.
type Entry struct {
	// Finding is the finding. If its Effect or Fix was empty, it is filled in from the rule.
	reports.Finding
	// Label is FAIL, ERROR, WARN, NOTE or ACCEPTED.
	Label string
	// Fails says that the entry fails the run.
	Fails bool
	// Result is the case that shows the finding, or nil. Behaviors describes each behavior that the
	// case covers, as "ID (KIND): STATEMENT". KIND also says if the case could not test it.
	Result    *reports.Case
	Behaviors []string
	// Rerun is the command line that shows the finding again, or "".
	Rerun string
	// SameCause lists the other findings with the same cause, which ByCause merged into this entry.
	SameCause []Entry

	// covered are the behaviors of a conformance case.
	covered []model.Behavior
}

// The labels of entries.
const (
	Failure  = "FAIL"
	Error    = "ERROR"
	Warning  = "WARN"
	Note     = "NOTE"
	Accepted = "ACCEPTED"
)

// Entries returns the entries of a report, sorted by label (FAIL, ERROR, WARN, NOTE, ACCEPTED) and
// then grouped by rule. In a conformance run, each group is ordered by sortByUrgency.
func Entries(r reports.Report) []Entry {
	behaviors := map[string]model.Behavior{}
	for _, b := range ConformanceOf(r).Behaviors {
		behaviors[b.ID] = b.Behavior
	}
	cases := CasesByID(r)
	var entries []Entry
	add := func(f reports.Finding, label string) {
		rule := r.Rule(f.Rule)
		f.Effect, f.Fix = cmp.Or(f.Effect, rule.Effect), cmp.Or(f.Fix, rule.Fix)
		e := Entry{Finding: f, Label: label, Fails: r.Fails(f), Rerun: rerunCommand(r.Command, f.Focus)}
		if c, hasCase := cases[f.Case]; hasCase && f.Item.Kind == reports.KindCase {
			e.setCase(c, behaviors)
		}
		entries = append(entries, e)
	}
	for _, f := range r.Findings {
		add(f, labelOf(f))
	}
	for _, c := range r.Cases {
		if c.Outcome == reports.Error {
			add(c.Finding(), Error)
		}
	}
	labels, first := []string{Failure, Error, Warning, Note, Accepted}, map[string]int{}
	for i, e := range slices.Backward(entries) {
		first[e.Rule] = i
	}
	if r.Conformance != nil {
		completeCauses(entries)
		sortByUrgency(entries)
	}
	slices.SortStableFunc(entries, func(a, b Entry) int {
		return cmp.Or(slices.Index(labels, a.Label)-slices.Index(labels, b.Label), first[a.Rule]-first[b.Rule])
	})
	return entries
}

func (e *Entry) setCase(c reports.Case, behaviors map[string]model.Behavior) {
	e.Result = &c
	for _, id := range c.Behaviors {
		text := id
		if b, isListed := behaviors[id]; isListed {
			remark := "documented"
			if b.Kind != model.Documented {
				remark = "undocumented"
			}
			if c.LeftUntested(id) {
				remark += ", not tested"
			}
			text = fmt.Sprintf("%s (%s): %s", id, remark, b.Statement)
			e.covered = append(e.covered, b)
		}
		e.Behaviors = append(e.Behaviors, text)
	}
}

// isDocumented reports whether the entry's case covers a documented behavior.
func (e Entry) isDocumented() bool {
	return slices.ContainsFunc(e.covered, func(b model.Behavior) bool { return b.Kind == model.Documented })
}

// countCauses returns how many entries have each cause.
func countCauses(entries []Entry) map[cause]int {
	count := map[cause]int{}
	for _, e := range entries {
		if e.Cause != "" {
			count[e.cause()]++
		}
	}
	return count
}

// sortByUrgency moves the entries whose cause affects the most entries to the front. In a tie,
// cases that cover a documented behavior come before the others.
func sortByUrgency(entries []Entry) {
	count := countCauses(entries)
	size := func(e Entry) int { return max(count[e.cause()], 1) }
	slices.SortStableFunc(entries, func(a, b Entry) int {
		switch {
		case size(a) != size(b):
			return size(b) - size(a)
		case a.isDocumented() == b.isDocumented():
			return 0
		case a.isDocumented():
			return -1
		}
		return 1
	})
}

func labelOf(f reports.Finding) string {
	switch {
	case f.Accepted != "":
		return Accepted
	case f.Level == reports.LevelNote:
		return Note
	case f.Level == reports.LevelWarning:
		return Warning
	}
	return Failure
}

// ByRule groups consecutive entries that have the same label and rule.
func ByRule(entries []Entry) (groups [][]Entry) {
	for i, e := range entries {
		if i == 0 || e.Label != entries[i-1].Label || e.Rule != entries[i-1].Rule {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], e)
	}
	return groups
}

// Heading returns the id of the rule, followed by the name of the item that breaks it.
func (e Entry) Heading() string {
	if e.Item.Kind == reports.KindRule {
		return Line(e.Rule)
	}
	return Line(e.Rule + " " + e.Item.Name)
}

// RuleURL returns the URL of a rule's entry in the manual. GitHub omits the dots of a heading from
// its anchor.
func RuleURL(id string) string {
	return reports.Manual + "reference/rules.md#" + url.QueryEscape(strings.ReplaceAll(id, ".", ""))
}

// Place returns the position of the finding as file:line. If that file was generated, the
// kustomization or chart template that it came from follows in parentheses.
func (e Entry) Place() string {
	place := Position(e.Position.File, e.Position.Line)
	if e.Source != "" {
		place += " (" + e.Source + ")"
	}
	return Line(place)
}

// Located returns the message prefixed with its position, as in "policy.yaml:12: MESSAGE".
func (e Entry) Located() string {
	return strings.TrimPrefix(e.Place()+": "+e.Message, ": ")
}

// OneLine returns the message on one line, prefixed with the name of the item or, without an item,
// with the position.
func (e Entry) OneLine() string {
	return Line(strings.TrimPrefix(cmp.Or(e.Item.Name, e.Place())+": "+e.Message, ": "))
}

// Proof returns the message and the evidence. It shortens each text to at most maxLines lines.
func (e Entry) Proof(maxLines int) Text {
	if e.Result != nil {
		return append(Details(*e.Result, e.Behaviors), Steps(*e.Result)...)
	}
	var t Text
	t.Add(Wrong, 0, "%s", e.Located())
	t.addCrash(0, e.Crash)
	for _, evidence := range e.Evidence {
		t = append(t, EvidenceText(evidence, maxLines)...)
	}
	return t
}

// Essentials is like Proof, with the excerpt in place of the evidence.
func (e Entry) Essentials(maxLines int) Text {
	e.Evidence, e.Crash = e.Excerpt, model.Position{} // the excerpt has the place of a crash
	return e.Proof(maxLines)
}

// Brief is a short form of Proof: it returns the message without the evidence. For a case, it adds
// the behaviors, and the actual and expected values of the first failure.
func (e Entry) Brief() (t Text) {
	const maxValue = 160 // bytes
	for _, behavior := range e.Behaviors {
		t.Add(Plain, 0, "behavior %s", behavior)
	}
	t.Add(Wrong, 0, "%s", e.Located())
	t.addCrash(0, e.Crash)
	if values := e.Values(maxValue); values != "" {
		t.Add(Faint, 2, "%s", values)
	}
	return t
}

// Values returns the actual and the expected value of a case's first failure in one line, each with
// at most limit bytes. It returns "" if they add nothing to the message.
func (e Entry) Values(limit int) string {
	if e.Result == nil || e.Label == Error || len(e.Result.Failures) == 0 {
		return ""
	}
	failure := e.Result.Failures[0]
	if failure.Path == "expect" || failure.Path == "expect.calls" { // the message has the values
		return ""
	}
	var values []string
	add := func(name, value string) {
		if value != "" {
			values = append(values, name+" "+Cut(value, limit))
		}
	}
	got, want := reports.TrimCommonStart(Line(failure.Actual), Line(failure.Expected), limit, ellipsis)
	add("got", got)
	add("want", want)
	return strings.Join(values, ", ")
}

// Advice returns the lines "effect: ..." and "fix: ..." of the entry, omitting empty ones.
func (e Entry) Advice() Text {
	var t Text
	if e.Effect != "" {
		t.Add(Plain, 0, "effect: %s", Line(e.Effect))
	}
	if e.Fix != "" {
		t.Add(Plain, 0, "fix: %s", Line(e.Fix))
	}
	return t
}

// Commands returns the lines "saved in: DIR" and "run it again: COMMAND", if they apply. Writers do
// not wrap these lines, so that users can copy them.
func (e Entry) Commands() Text {
	var t Text
	if e.Saved.Name != "" {
		t.Add(Faint, 0, "saved in: %s", Line(e.Saved.Dir()))
	}
	if e.Focus != "" && e.Rerun != "" {
		t.Add(Faint, 0, "run it again: %s", e.Rerun)
	}
	return t
}

// AllLines is the value of maxLines for output that need not fit on a screen, such as files. It is
// large enough to show most evidence in full.
const AllLines = 500

// Text returns the full description of an entry: its message, evidence, effect and fix, and how to
// reproduce it.
func (e Entry) Text() Text { return slices.Concat(e.Proof(AllLines), e.Advice(), e.Commands()) }

// EvidenceText returns a piece of evidence. It shortens a text to at most maxLines lines.
func EvidenceText(e reports.Evidence, maxLines int) Text {
	var t Text
	text := excerpt(e.Text, maxLines)
	switch {
	case e.Step != nil:
		t.Add(Faint, 0, "%s", RequestLine(*e.Step))
	case e.Difference != nil:
		t = Difference(*e.Difference)
	case text == "":
		t.Add(Faint, 0, "%s", Line(e.Title))
	case !strings.Contains(text, "\n"):
		t.Add(Faint, 0, "%s: %s", Line(e.Title), text)
	default:
		t.Add(Faint, 0, "%s:", Line(e.Title))
		t.Add(Faint, 2, "%s", text)
	}
	return t
}

// excerpt shortens a text to about maxLines lines by removing the middle, and cuts long lines. It
// keeps both ends because the line that crashed comes first in a Go stack trace, but last in a
// Python one.
func excerpt(text string, maxLines int) string {
	const maxLength = 300
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if omitted := len(lines) - maxLines; omitted > 1 {
		first := maxLines - maxLines/3
		lines = slices.Replace(lines, first, first+omitted, fmt.Sprintf("... %d lines", omitted))
	}
	for i, line := range lines {
		if maxLines < AllLines {
			lines[i] = reports.Shorten(line, maxLength)
		}
	}
	return strings.Join(lines, "\n")
}

func rerunCommand(command []string, focus string) string {
	words := slices.Clone(command)
	end := slices.Index(append(words, "--"), "--") // the arguments after "--" belong to the webhook's program
	switch {
	case focus == "" || len(words) == 0:
	case words[0] == "make":
		words = append(words, "FOCUS="+focus)
	default:
		words = slices.Insert(words, end, "--focus", focus)
	}
	namesStdin := func(word string) bool { return word == "-" || strings.HasSuffix(word, "=-") }
	if slices.ContainsFunc(command[:end], namesStdin) {
		return "... | " + CommandLine(words)
	}
	return CommandLine(words)
}

// CommandLine joins words into a command line, quoted for a POSIX shell.
func CommandLine(words []string) string {
	words = slices.Clone(words)
	for i, word := range words {
		words[i] = shellescape.Quote(Line(word))
	}
	return strings.Join(words, " ")
}

// Requests returns the requests of the entry's case, or else the requests in its evidence.
func (e Entry) Requests() []reports.Step {
	if e.Result != nil {
		return e.Result.Transcript
	}
	var steps []reports.Step
	for _, evidence := range e.Evidence {
		if evidence.Step != nil {
			steps = append(steps, *evidence.Step)
		}
	}
	return steps
}

// BundleReadme is the name of the README in the directory where a finding's requests are saved.
const BundleReadme = "README.md"
