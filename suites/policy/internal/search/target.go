package search

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
)

// target is an expression or a constraint, and the state of its search.
type target struct {
	rules.Expression
	reads        []*read
	isConstraint bool
	// queue has the requests with a new outcome that were not edited yet.
	queue []queued
	// seen has, for each outcome, the fields whose edits have led to it.
	seen map[string]sets.Set[string]
	// repairs counts the attempts to make the target the only obstacle of a request.
	repairs int
}

type queued struct {
	*attempt
	outcome
	// longLists is the number of lists with several items, whose edits can make the items differ.
	longLists int
	// isFirst means that the search for a target begins with this request.
	isFirst bool
}

func (q queued) isSame(other queued) bool { return q.attempt == other.attempt }

func (t *target) readsOld() bool {
	return slices.ContainsFunc(t.reads, func(r *read) bool { return r.path[0] == oldObject }) ||
		t.IsRule() && t.KnowsOperation()
}

func (t *target) readsVariables() bool { return strings.Contains(t.Text, "variables") }

// next removes a request from the queue: a clean one with long lists that has reached many parts.
func (t *target) next() queued {
	best := slices.MinFunc(t.queue, func(a, b queued) int {
		return cmp.Or(a.distance(t).compare(b.distance(t)), b.longLists-a.longLists, b.depth-a.depth)
	})
	t.queue = slices.DeleteFunc(t.queue, best.isSame)
	return best
}
