package reports

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// This file makes the gaps for the conformance cases that a target could not run, or ran without a
// conclusive result.

// waiver describes a NotRunCause for which a case is reported as a gap instead of as a failure,
// such as a denial by one of the cluster's own policies. The gap is reported even if other cases
// cover the same behaviors. reason and fix are texts for that gap.
type waiver struct {
	cause       NotRunCause
	reason, fix string
}

func waivers() []waiver {
	return []waiver{
		{cause: CauseKind, fix: "If the server should have these APIs, enable them. If not, accept the gap in a " +
			"baseline."},
		{cause: CauseUsers, fix: "Give the group system:authenticated permission to reach this server. The cases " +
			"impersonate users in this group, and give them all other permissions with ClusterRoles."},
		{cause: CauseRoute, fix: "With --enable-aggregator-routing, Services need a --webhook-address that is " +
			"not loopback. If the cluster reaches webhooks only by URL or only through Services, accept the " +
			"gap in a baseline."},
		{cause: CauseClusterRule, fix: "Exempt the objects and namespaces with the label gatehouse.dev/run " +
			"from the cluster's own webhooks and policies, or add the labels they need with --namespace-label."},
		{
			cause: CauseFlaky, reason: "the server is flaky: it gave a wrong response, and then passed: ",
			fix: "Look for the cause in the log of the API server. With --out, failures/ has the requests.",
		},
		{
			cause: CauseShortWaits, reason: "the server is flaky: it passed only with long waits, and first failed with: ",
			fix: "Add --long-waits if the cluster has several API servers, or applies changes late. Fewer --procs " +
				"help a busy server. If neither helps, the server is sometimes wrong.",
		},
		{
			cause: CauseUnconfirmed, reason: "the run ended before Gatehouse could reproduce a wrong response: ",
			fix: "Run these cases again.",
		},
	}
}

// keyOf returns the baseline key of the gap for one waived case. The key contains the case's id, so
// that a baseline entry does not also accept other cases that are waived in later runs.
func (e waiver) keyOf(c Case) string { return newKey(GapRule(), string(e.cause)+" "+c.ID) }

// lackKey returns the key, without the prefix "gap", of the gap for what a case's target lacks.
func lackKey(c Case) string { return string(CauseTarget) + " " + c.Lacks }

// gapOfBehavior returns the gap for a behavior that no case has checked. lacking has the cases that
// need something that the target lacks, by id.
func gapOfBehavior(b Behavior, lacking map[string]Case) Gap {
	for _, id := range b.Cases {
		if c, isLacking := lacking[id]; isLacking {
			return Gap{Key: lackKey(c), Reason: c.Reason, Fix: c.Fix}
		}
	}
	return Gap{Reason: b.Reason}
}

// addWaivedCases adds a gap for each waived case, or one for all cases that lack the same thing. All
// gaps with the same cause get the same Reason text, so that reports show them as one.
func (r *Result) addWaivedCases() {
	notChecked := sets.New[string]()
	for _, b := range r.Conformance.Behaviors {
		if b.Verdict == NotChecked {
			notChecked.Insert(b.ID)
		}
	}
	for _, e := range waivers() {
		cases := slices.DeleteFunc(slices.Clone(r.Cases), func(c Case) bool { return c.Cause != e.cause })
		reason := e.reasonFor(cases)
		for _, c := range cases {
			gap := Gap{
				Key: e.keyOf(c), Items: c.itemsAmong(notChecked), Reason: reason, Fix: e.fix, IsSporadic: c.IsFlaky(),
			}
			if c.Lacks != "" {
				gap.Key = newKey(GapRule(), lackKey(c))
			}
			r.addGap(gap)
		}
	}
}

// reasonFor returns the reason of the gaps for the waiver's cases. It lists their most frequent
// reasons first.
func (e waiver) reasonFor(cases []Case) string {
	const maxReasons = 3
	counts := map[string]int{} // by reason
	for _, c := range cases {
		if c.IsFlaky() {
			counts[c.ID+" ("+c.Reason+")"]++
		} else {
			counts[c.Reason]++
		}
	}
	reasons := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(counts[b]-counts[a], strings.Compare(a, b))
	})
	return fmt.Sprintf("for %s, %s%s", Count(len(cases), KindCase), e.reason, Some(reasons, maxReasons))
}

// itemsAmong returns the behaviors of a case that are among some ids. If other cases have given all of
// them a verdict, it returns the case itself.
func (c Case) itemsAmong(behaviors sets.Set[string]) (items []Item) {
	for _, id := range c.Behaviors {
		if behaviors.Has(id) {
			items = append(items, Item{Kind: KindBehavior, Name: id})
		}
	}
	if len(items) == 0 {
		return []Item{c.Item()}
	}
	return items
}

// addGap adds a gap, or its items to the gap with the same key.
func (r *Result) addGap(gap Gap) {
	i := slices.IndexFunc(r.Gaps, func(other Gap) bool { return other.Key == gap.Key })
	if i < 0 {
		r.Gaps = append(r.Gaps, gap)
		return
	}
	known := &r.Gaps[i]
	for _, item := range gap.Items {
		if !slices.Contains(known.Items, item) {
			known.Items = append(known.Items, item)
		}
	}
}
