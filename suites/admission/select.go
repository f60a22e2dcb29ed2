package admission

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/runner"
)

// selector selects the cases to run.
type selector struct {
	selection reports.Selection
	focus     *regexp.Regexp
	skip      *regexp.Regexp
	labels    types.LabelFilter
	shard     reports.Shard
	// times are the durations of cases in earlier runs, by id. With them, all shards take about
	// equally long.
	times map[string]time.Duration
}

func newSelector(s reports.Selection, times map[string]time.Duration) (*selector, error) {
	result := &selector{selection: s, shard: reports.Shard{Index: 1, Count: 1}, times: times}
	var err error
	if result.focus, err = regexp.Compile(s.Focus); err != nil {
		return nil, fmt.Errorf("--focus: %w", err)
	}
	if result.skip, err = regexp.Compile(s.Skip); err != nil {
		return nil, fmt.Errorf("--skip: %w", err)
	}
	if result.labels, err = types.ParseLabelFilter(s.Labels); err != nil {
		if problem := (types.GinkgoError{}); errors.As(err, &problem) { // its text has colors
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
	if err := checkLabels(s.selection.Labels, Labels(set.Ledger)); err != nil {
		return nil, err
	}
	var all []*format.LoadedCase
	for _, c := range set.Cases {
		isSkipped := s.selection.Skip != "" && runner.InFocus(s.skip, c)
		if runner.InFocus(s.focus, c) && !isSkipped && s.labels(labelsOf(set.Ledger, c)) {
			all = append(all, c)
		}
	}
	selected := all
	if s.shard.Count > 1 {
		selected = casesOfShard(all, s.shard, s.times)
	}
	if len(selected) == 0 {
		return nil, fmt.Errorf("%s selects 0 of the %d cases%s", s.selection, len(set.Cases),
			s.nearestCase(set, len(all)))
	}
	return selected, nil
}

// nearestCase suggests an id for a --focus that selects no case.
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

// Labels returns all labels that the cases of a ledger can have: levels, needs, "serial", and the ids
// of areas and behaviors.
func Labels(ledger *format.Ledger) []string {
	labels := slices.Concat(format.Level("").Values(), format.Need("").Values(), []string{serialLabel})
	for _, a := range ledger.Areas {
		labels = append(labels, a.ID)
	}
	for _, b := range ledger.Behaviors {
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

// casesOfShard returns the cases of one shard. With times of earlier runs, all shards take about
// equally long; serial cases are distributed separately, since they cannot run in parallel. Without
// times, each shard gets every Nth case, and so cases of all areas.
func casesOfShard(cases []*format.LoadedCase, shard reports.Shard,
	times map[string]time.Duration) []*format.LoadedCase {
	if len(times) == 0 {
		var selected []*format.LoadedCase
		for i := shard.Index - 1; i < len(cases); i += shard.Count {
			selected = append(selected, cases[i])
		}
		return selected
	}
	parallel, serial := splitSerial(cases)
	selected := slices.Concat(balance(parallel, times, shard.Count)[shard.Index-1],
		balance(serial, times, shard.Count)[shard.Index-1])
	return inOrder(selected, cases)
}

// balance distributes cases to n groups with about equal total times: it takes the longest case
// first and adds it to the group with the smallest total. The result depends only on the arguments.
// A case without a time counts as an average one.
func balance(cases []*format.LoadedCase, times map[string]time.Duration, n int) [][]*format.LoadedCase {
	cost := costs(cases, times)
	order := slices.Clone(cases)
	slices.SortStableFunc(order, func(a, b *format.LoadedCase) int { return cmp.Compare(cost[b.ID], cost[a.ID]) })
	groups, loads := make([][]*format.LoadedCase, n), make([]time.Duration, n)
	for _, c := range order {
		least := 0
		for i := range groups {
			if loads[i] < loads[least] || loads[i] == loads[least] && len(groups[i]) < len(groups[least]) {
				least = i
			}
		}
		groups[least] = append(groups[least], c)
		loads[least] += cost[c.ID]
	}
	for i := range groups {
		groups[i] = inOrder(groups[i], cases)
	}
	return groups
}

// costs returns the expected duration of each case, by id: its time in an earlier run, or the average
// if it has none.
func costs(cases []*format.LoadedCase, times map[string]time.Duration) map[string]time.Duration {
	var sum, known time.Duration
	for _, c := range cases {
		if t, ok := times[c.ID]; ok {
			sum, known = sum+t, known+1
		}
	}
	mean := time.Second
	if known > 0 {
		mean = sum / known
	}
	cost := map[string]time.Duration{}
	for _, c := range cases {
		cost[c.ID] = mean
		if t, ok := times[c.ID]; ok {
			cost[c.ID] = t
		}
	}
	return cost
}

// inOrder returns the cases in some, in the order in which they are in all.
func inOrder(some, all []*format.LoadedCase) []*format.LoadedCase {
	chosen := sets.New(some...)
	out := make([]*format.LoadedCase, 0, len(some))
	for _, c := range all {
		if chosen.Has(c) {
			out = append(out, c)
		}
	}
	return out
}

// readTimes reads the file of --times and returns the times and a digest of the file.
func readTimes(name string) (times map[string]time.Duration, digest string, err error) {
	data, err := manifest.ReadFile(name)
	if err != nil {
		return nil, "", err
	}
	if times, err = reports.ReadTimes(name, data); err != nil {
		return nil, "", err
	}
	sum := sha256.Sum256(data)
	return times, hex.EncodeToString(sum[:8]), nil
}
