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

// Entry is a finding, or a case that ended in an error, with all that formats show about it.
type Entry struct {
	// Finding has the effect and the advice of its rule, unless it has its own.
	reports.Finding
	// Label is FAIL, ERROR, WARN, NOTE or ACCEPTED.
	Label string
	// Fails says that the entry fails the run.
	Fails bool
	// Result is the case that shows the finding, or nil. Behaviors are those that it covers, each with
	// its kind and its statement.
	Result    *reports.Case
	Behaviors []string
	// Rerun is the command line that shows the finding again, or "".
	Rerun string
	// SameCause are the findings that ByCause has left out for this one.
	SameCause []reports.Finding

	// isDocumented says that the case covers a documented behavior.
	isDocumented bool
}

// The labels of entries.
const (
	Failure  = "FAIL"
	Error    = "ERROR"
	Warning  = "WARN"
	Note     = "NOTE"
	Accepted = "ACCEPTED"
)

// Entries returns the entries of a report in the order of the labels. Those of a rule are together. Among
// the cases of the conformance suite, the causes with the most cases come first, and then documented behaviors.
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
			text = fmt.Sprintf("%s (%s): %s", id, b.Kind, b.Statement)
		}
		e.Behaviors = append(e.Behaviors, text)
		e.isDocumented = e.isDocumented || behaviors[id].Kind == model.Documented
	}
}

// sortByUrgency sorts entries by the number of those with the same cause, and then puts documented behaviors first.
func sortByUrgency(entries []Entry) {
	count := map[cause]int{}
	for _, e := range entries {
		if e.Cause != "" {
			count[e.cause()]++
		}
	}
	size := func(e Entry) int { return max(count[e.cause()], 1) }
	slices.SortStableFunc(entries, func(a, b Entry) int {
		switch {
		case size(a) != size(b):
			return size(b) - size(a)
		case a.isDocumented == b.isDocumented:
			return 0
		case a.isDocumented:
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

// cause is equal for the entries that people see as one.
type cause struct{ label, text string }

// cause returns that of the entry. A failure can stand for a warning; other labels stay apart.
func (e Entry) cause() cause {
	if e.Label == Warning {
		return cause{Failure, e.Cause}
	}
	return cause{e.Label, e.Cause}
}

// ByCause returns only the first of the entries that have the same cause.
func ByCause(entries []Entry) (merged []Entry) {
	first := map[cause]int{}
	for _, e := range entries {
		c := e.cause()
		if i, isKnown := first[c]; isKnown && e.Cause != "" {
			merged[i].SameCause = append(merged[i].SameCause, e.Finding)
			continue
		}
		first[c] = len(merged)
		merged = append(merged, e)
	}
	return merged
}

// Others counts the findings with the same cause, and lists in what they differ, with at most limit values
// each. Without such findings, it returns "".
func (e Entry) Others(limit int) string {
	if len(e.SameCause) == 0 {
		return ""
	}
	var lists []string
	list := func(title string, valueOf func(reports.Finding) string) {
		var values []string
		for _, f := range append([]reports.Finding{e.Finding}, e.SameCause...) {
			if value := valueOf(f); value != "" && !slices.Contains(values, value) {
				values = append(values, value)
			}
		}
		if len(values) > 1 {
			lists = append(lists, title+" "+reports.Some(values, limit))
		}
	}
	list("fields", func(f reports.Finding) string { return f.Field })
	list("versions", func(f reports.Finding) string { return f.Version })
	list("in", func(f reports.Finding) string { return f.Item.Name })
	list("rules", func(f reports.Finding) string { return f.Rule })
	if lists == nil {
		list("at", func(f reports.Finding) string { return Position(f.Position.File, f.Position.Line) })
	}
	count := fmt.Sprintf("%d times with the same cause", len(e.SameCause)+1)
	if lists == nil {
		return count
	}
	return Line(count + ": " + strings.Join(lists, "; "))
}

// Summary returns one short line about an entry of ByCause. For cases, it begins with their number.
func (e Entry) Summary() string {
	const maxLength = 200 // bytes
	switch {
	case e.Result == nil:
		return Cut(Line(e.Heading()+": "+e.Message), maxLength)
	case len(e.SameCause) == 0:
		return Cut("1 case: "+e.OneLine(), maxLength)
	}
	return Cut(Line(reports.Count(len(e.SameCause)+1, reports.KindCase)+": "+e.Cause), maxLength)
}

// ByRule splits entries into those with the same label and rule.
func ByRule(entries []Entry) (groups [][]Entry) {
	for i, e := range entries {
		if i == 0 || e.Label != entries[i-1].Label || e.Rule != entries[i-1].Rule {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], e)
	}
	return groups
}

// Heading returns the id of the rule, and what breaks it.
func (e Entry) Heading() string {
	if e.Item.Kind == reports.KindRule {
		return Line(e.Rule)
	}
	return Line(e.Rule + " " + e.Item.Name)
}

// Home is the URL of the project.
const Home = "https://github.com/gatehouse-dev/gatehouse"

// RuleURL returns the URL of a rule's entry in the reference. GitHub omits the dots of a heading from its
// anchor.
func RuleURL(id string) string {
	return Home + "/blob/main/reports/RULES.md#" + url.QueryEscape(strings.ReplaceAll(id, ".", ""))
}

// Place returns the position as file:line, with the file from which it was generated.
func (e Entry) Place() string {
	place := Position(e.Position.File, e.Position.Line)
	if e.Source != "" {
		place += " (" + e.Source + ")"
	}
	return Line(place)
}

// Located returns the message after its place.
func (e Entry) Located() string {
	return strings.TrimPrefix(e.Place()+": "+e.Message, ": ")
}

// OneLine returns what breaks the rule, and the message.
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
	for _, evidence := range e.Evidence {
		t = append(t, EvidenceText(evidence, maxLines)...)
	}
	return t
}

// Brief is like Proof without the evidence. For a case, it has the behaviors and the values of one failure.
func (e Entry) Brief() (t Text) {
	const maxValue = 160 // bytes
	for _, behavior := range e.Behaviors {
		t.Add(Plain, 0, "behavior %s", behavior)
	}
	t.Add(Wrong, 0, "%s", e.Located())
	if values := e.Values(maxValue); values != "" {
		t.Add(Faint, 2, "%s", values)
	}
	return t
}

// Values returns the actual and the expected value of a case's first failure in one line, each with at most limit
// bytes. It returns "" if there is no such value.
func (e Entry) Values(limit int) string {
	if e.Result == nil || e.Label == Error || len(e.Result.Failures) == 0 {
		return ""
	}
	var values []string
	add := func(name, value string) {
		if value != "" {
			values = append(values, name+" "+Cut(value, limit))
		}
	}
	failure := e.Result.Failures[0]
	got, want := reports.TrimCommonStart(Line(failure.Actual), Line(failure.Expected), limit, ellipsis)
	add("got", got)
	add("want", want)
	return strings.Join(values, ", ")
}

// Advice returns the effect, and what to change.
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

// Commands returns where the entry is saved, and the command that shows it again. Writers do not wrap them.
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

// AllLines is a value of maxLines for formats that are not read on one screen.
const AllLines = 500

// Text returns all about an entry.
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
	case !strings.Contains(text, "\n"):
		t.Add(Faint, 0, "%s: %s", Line(e.Title), text)
	default:
		t.Add(Faint, 0, "%s:", Line(e.Title))
		t.Add(Faint, 2, "%s", text)
	}
	return t
}

// excerpt returns the first and the last lines of a text, and cuts long lines. A stack trace of Go names
// the place first, and one of Python last.
func excerpt(text string, maxLines int) string {
	const maxLength = 300
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if omitted := len(lines) - maxLines; omitted > 1 {
		first := maxLines - maxLines/3
		lines = slices.Replace(lines, first, first+omitted, fmt.Sprintf("... %d lines", omitted))
	}
	for i, line := range lines {
		if characters := []rune(line); len(characters) > maxLength && maxLines < AllLines {
			lines[i] = string(characters[:maxLength]) + " ..."
		}
	}
	return strings.Join(lines, "\n")
}

func rerunCommand(command []string, focus string) string {
	words := slices.Clone(command)
	switch {
	case focus == "" || len(words) == 0:
	case words[0] == "make":
		words = append(words, "FOCUS="+focus)
	default:
		end := slices.Index(append(words, "--"), "--") // the words after it are those of another program
		words = slices.Insert(words, end, "--focus", focus)
	}
	return CommandLine(words)
}

// CommandLine returns words as a POSIX shell reads them.
func CommandLine(words []string) string {
	words = slices.Clone(words)
	for i, word := range words {
		words[i] = shellescape.Quote(Line(word))
	}
	return strings.Join(words, " ")
}

// Requests returns the requests that show an entry.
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

// BundleReadme is the file that explains a saved finding.
const BundleReadme = "README.md"
