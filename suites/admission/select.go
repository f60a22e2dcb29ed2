package admission

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
)

// selector selects the cases to run.
type selector struct {
	selection reports.Selection
	focus     *regexp.Regexp
	skip      *regexp.Regexp
	labels    types.LabelFilter
	shard     reports.Shard
}

func newSelector(s reports.Selection) (*selector, error) {
	result := &selector{selection: s, shard: reports.Shard{Index: 1, Count: 1}}
	var err error
	if result.focus, err = regexp.Compile(s.Focus); err != nil {
		return nil, fmt.Errorf("--focus: %w", err)
	}
	if result.skip, err = regexp.Compile(s.Skip); err != nil {
		return nil, fmt.Errorf("--skip: %w", err)
	}
	if result.labels, err = types.ParseLabelFilter(s.Labels); err != nil {
		if problem := (types.GinkgoError{}); errors.As(err, &problem) { // its full text contains color codes
			err = errors.New(problem.Message[strings.LastIndexByte(problem.Message, '\n')+1:])
		}
		return nil, fmt.Errorf("--labels is %q: %w", s.Labels, err)
	}
	if s.Shard != "" {
		if result.shard, err = reports.ParseShard(s.Shard); err != nil {
			return nil, fmt.Errorf("--shard: %w", err)
		}
	}
	return result, nil
}

// selectCases returns the cases to run. The shards of a run have no case in common, and together
// contain all selected cases.
func (s *selector) selectCases(set *format.Set) ([]*format.LoadedCase, error) {
	if err := checkLabels(s.selection.Labels, Labels(set.BehaviorList)); err != nil {
		return nil, err
	}
	var all []*format.LoadedCase
	for _, c := range set.Cases {
		isSkipped := s.selection.Skip != "" && runner.InFocus(s.skip, c)
		if runner.InFocus(s.focus, c) && !isSkipped && s.labels(labelsOf(set.BehaviorList, c)) {
			all = append(all, c)
		}
	}
	selected := casesOfShard(all, s.shard)
	if len(selected) == 0 {
		return nil, fmt.Errorf("%s selects 0 of the %d cases%s", s.selection, len(set.Cases),
			s.nearestCase(set, len(all)))
	}
	return selected, nil
}

// inFocus returns a copy of set with only the cases that match --focus. Reports do not list the
// other cases, not even as skipped.
func (s *selector) inFocus(set *format.Set) *format.Set {
	isOutside := func(c *format.LoadedCase) bool { return !runner.InFocus(s.focus, c) }
	return &format.Set{BehaviorList: set.BehaviorList, Cases: slices.DeleteFunc(slices.Clone(set.Cases), isOutside)}
}

// nearestCase returns a "did you mean" suggestion for a --focus that matches no case. It returns ""
// if another flag may be the reason why nothing is selected.
func (s *selector) nearestCase(set *format.Set, selected int) string {
	if s.selection.Focus == "" || s.selection.Labels+s.selection.Skip != "" || selected > 0 {
		return ""
	}
	names := sets.New[string]()
	for _, c := range set.Cases {
		names.Insert(c.ID, c.Area, c.ID[:strings.LastIndexByte(c.ID, '/')])
	}
	return tree.DidYouMean(strings.Trim(s.selection.Focus, "^$/"), sets.List(names))
}

// In Ginkgo's filter language, labels are separated by operators. Text between slashes is a regular
// expression.
var (
	filterExpressions = regexp.MustCompile(`/[^/]*/`)
	filterOperators   = "&|!(), \t"
)

// Labels returns all labels that the cases of a list of behaviors can have: mechanisms, levels, kinds, needs,
// "serial", and the ids of areas and behaviors.
func Labels(listed *model.BehaviorList) []string {
	labels := slices.Concat(model.Mechanism("").Values(), model.Level("").Values(), model.Kind("").Values(),
		format.Need("").Values(), []string{serialLabel})
	for _, a := range listed.Areas {
		labels = append(labels, a.ID)
	}
	for _, b := range listed.Behaviors {
		labels = append(labels, b.ID)
	}
	return labels
}

// checkLabels returns an error for a label that no case can have: a typing error would silently
// select all cases or none. It does not check filters with label sets (KEY: {...}).
func checkLabels(filter string, known []string) error {
	if strings.Contains(filter, ":") {
		return nil
	}
	words := strings.FieldsFunc(filterExpressions.ReplaceAllString(filter, " "),
		func(r rune) bool { return strings.ContainsRune(filterOperators, r) })
	for _, word := range words {
		if !slices.ContainsFunc(known, func(label string) bool { return strings.EqualFold(label, word) }) {
			return fmt.Errorf("--labels is %q: unknown label %q%s", filter, word, tree.DidYouMean(word, known))
		}
	}
	return nil
}

// casesOfShard returns every Nth case, so that each shard gets cases of all areas.
func casesOfShard(cases []*format.LoadedCase, shard reports.Shard) []*format.LoadedCase {
	var selected []*format.LoadedCase
	for i := shard.Index - 1; i < len(cases); i += shard.Count {
		selected = append(selected, cases[i])
	}
	return selected
}
