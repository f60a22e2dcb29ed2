package check

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// withoutNested omits the findings with the same mistake and cause as another one whose edit is in the same
// field, or in a field inside or around it. It keeps the one with the smallest edit.
func withoutNested(findings []Finding) []Finding {
	pathOf := func(f Finding) edit.Path {
		if !f.Input.IsEdited() || !f.Check.IsKeyedByInput {
			return nil
		}
		return f.Input.Edits[0].Path.Field()
	}
	isRemoval := func(f Finding) bool { return f.Input.IsEdited() && f.Input.Edits[0].Op == edit.Remove }
	var groups []Finding
	for _, f := range slices.SortedStableFunc(slices.Values(findings), func(a, b Finding) int {
		if isRemoval(a) && isRemoval(b) { // the innermost field says most
			return len(pathOf(b)) - len(pathOf(a))
		}
		return rank(a, isRemoval) - rank(b, isRemoval)
	}) {
		a := pathOf(f)
		hasSameCause := func(g Finding) bool {
			b := pathOf(g)
			isNested := len(b) > 0 && (a.HasPrefix(b) || b.HasPrefix(a))
			return isNested && g.Webhook == f.Webhook && g.KeyPart == f.KeyPart && g.Cause() == f.Cause()
		}
		if len(a) == 0 || !slices.ContainsFunc(groups, hasSameCause) {
			groups = append(groups, f)
		}
	}
	return groups
}

// MayBeReportedAs reports whether Run may drop f for a finding with another key. For example, it
// drops a crash without spec for one without spec.size. The key begins with the id of a check.
func (f Finding) MayBeReportedAs(key string) bool {
	if !f.Input.IsEdited() || !f.Check.IsKeyedByInput || key == f.Check.ID+" "+f.KeyFor(f.Input.Edits) {
		return false
	}
	field := f.Input.Edits[0].Path
	if i := slices.IndexFunc(field, edit.IsIndex); i >= 0 { // any item of a list can stand for the others
		field = field[:i]
	}
	for _, op := range []edit.Op{edit.Set, edit.Remove} {
		own := f.Check.ID + " " + f.KeyFor(edit.Edits{{Op: op, Path: field}})
		if strings.HasPrefix(key, own) || strings.HasPrefix(own, key) {
			return true
		}
	}
	return false
}

// Numbered returns the findings of a check with distinct keys. If crashes at several places share
// one, the second gets the suffix #2, and so on. They count in the order of the code, which depends
// neither on the order of the cases nor on added lines.
func Numbered(findings []Finding) []Finding {
	sortKey := func(f Finding) string {
		return numbers.ReplaceAllStringFunc(f.Place(), func(line string) string { return fmt.Sprintf("%9s", line) })
	}
	places := map[string][]string{}
	for _, f := range findings {
		places[f.Key] = append(places[f.Key], sortKey(f))
	}
	findings = slices.Clone(findings)
	for i, f := range findings {
		findings[i].Key = numberedKey(f.Key, 1+slices.Index(slices.Sorted(slices.Values(places[f.Key])), sortKey(f)))
	}
	return findings
}

// numberedKey returns the key for one of the crashes that share a key. The first has the number 1.
func numberedKey(key string, number int) string {
	if number == 1 {
		return key
	}
	return fmt.Sprintf("%s#%d", key, number) // after a space, YAML would read it as a comment
}

// rank orders findings: those for samples, then for removals, then for other edits.
func rank(f Finding, isRemoval func(Finding) bool) int {
	switch {
	case !f.Input.IsEdited():
		return 0
	case isRemoval(f):
		return 1
	}
	return 2
}

const (
	// maxShrunk is the number of findings of a check whose input is shrunk.
	maxShrunk = 5
	// maxShrinks is the number of smaller inputs that are tried for a finding.
	maxShrinks            = 40
	maxShrinksWithRestart = 4
)

// shrinkFirst shrinks the first finding with each mistake that somebody will read.
func (r *run) shrinkFirst(findings []Finding) {
	shrunk := sets.New[string]()
	for i, f := range Numbered(findings) {
		if r.canShrink(f) && !shrunk.Has(f.Cause()) && len(shrunk) < maxShrunk {
			r.progress("shrinking the input of a finding of " + f.Check.ID)
			shrunk.Insert(f.Cause())
			r.shrink(&findings[i])
		}
	}
}

// shrink drops the edits and the fields of an input that a finding does not need.
func (r *run) shrink(f *Finding) {
	if f.Input.IsBatch {
		*f = r.narrow(*f)
	}
	s := &shrinker{run: r, finding: *f, smallest: f.Input, triesLeft: maxShrinks}
	if f.Result.Defect == EndsProcess {
		s.triesLeft = maxShrinksWithRestart
	}
	s.dropEdits()
	s.dropFields()
	if found := s.find(s.smallest, rerunOptions{awaitsInformers: true, isShort: true}); found != nil {
		found.Key = f.Key
		*f = *found
	}
}

// narrow returns a finding with only those edits of its batch that it needs. It drops halves, then quarters and so on.
func (r *run) narrow(f Finding) Finding {
	const maxNeeded = 4 // more are a sign that the finding comes by chance
	isSame := func(other Finding) bool {
		return other.Check == f.Check && other.KeyPart == f.KeyPart && other.Webhook == f.Webhook && other.hasPlaceOf(f)
	}
	for size := len(f.Input.Edits); size > 1 && len(f.Input.Edits) <= maxNeeded*size; {
		size = (size + 1) / 2
		for end := len(f.Input.Edits); end > 0 && len(f.Input.Edits) > min(size, end); end -= size {
			in := f.Input
			in.Edits = slices.Delete(slices.Clone(in.Edits), max(end-size, 0), end)
			found := r.rerun(f, in, rerunOptions{isShort: true}).findings
			if i := slices.IndexFunc(found, isSame); i >= 0 {
				f = found[i]
			}
		}
	}
	f.Input.IsBatch = len(f.Input.Edits) > maxNeeded
	return f
}

// canShrink reports whether a finding has an input, a reader, and requests that are fast enough.
func (r *run) canShrink(f Finding) bool {
	showsSample := f.ShowsCase && !f.Input.IsEdited() // a case with a smaller object may not settle the finding
	hasVariations := f.Origin.Scope == Inputs || f.Origin.Scope == References
	if !hasVariations || f.Result == nil || showsSample {
		return false
	}
	if r.IsKnown != nil && r.IsKnown(f) {
		return false
	}
	return !slices.ContainsFunc(f.Result.Calls, func(c *Call) bool { return c.Took > 2*time.Second })
}

// shrinker looks for the smallest input with a finding.
type shrinker struct {
	*run
	finding   Finding
	smallest  Input
	triesLeft int
}

// dropEdits tries the input without each of its edits, until only one is left.
func (s *shrinker) dropEdits() {
	for i := len(s.smallest.Edits) - 1; i >= 0 && len(s.smallest.Edits) > 1; i-- {
		in := s.smallest
		in.Edits = slices.Delete(slices.Clone(in.Edits), i, i+1)
		s.try(in)
	}
}

// dropFields tries the input without each field of its sample that no edit needs.
func (s *shrinker) dropFields() {
	edit.Shrink(s.smallest.Sample.Object, func(smaller Object, removed edit.Path) bool {
		in := s.smallest
		in.Sample = new(*in.Sample)
		in.Sample.Object, in.Sample.isShrunk = smaller, true
		return !in.Edits.Touch(removed...) && s.try(in)
	})
}

// try makes an input the smallest one if it has the finding, and reports whether it has.
func (s *shrinker) try(in Input) bool {
	if s.triesLeft == 0 || s.err() != nil {
		return false
	}
	s.triesLeft--
	fast := rerunOptions{isShort: true}
	if s.find(in, fast) == nil {
		return false
	}
	if in.IsEdited() && s.find(Input{Sample: in.Sample}, fast) != nil {
		return false // the edits are no longer the cause, so this is another fault
	}
	s.smallest = in
	return true
}

// find returns the finding as it occurs for an input, or nil.
func (s *shrinker) find(in Input, o rerunOptions) *Finding {
	f := s.finding
	for _, other := range s.rerun(f, in, o).findings {
		if other.Check == f.Check && other.KeyPart == f.KeyPart && other.isLike(f) && other.hasPlaceOf(f) {
			return &other
		}
	}
	return nil
}

var numbers = regexp.MustCompile(`\d+`)

// isLike reports whether two findings say the same about the same webhook. A smaller
// input with another message may show another mistake.
func (f Finding) isLike(other Finding) bool {
	return f.Webhook == other.Webhook &&
		numbers.ReplaceAllString(f.Message, "") == numbers.ReplaceAllString(other.Message, "")
}

// isSameFailure is like isLike, but two crashes must not be at different places.
func (f Finding) isSameFailure(other Finding) bool {
	if !f.IsCrash() || !other.IsCrash() {
		return f.isLike(other)
	}
	f.Message, other.Message = f.Result.Problem, other.Result.Problem // without the words of their checks
	return f.isLike(other) && (f.hasPlaceOf(other) || other.hasPlaceOf(f))
}
