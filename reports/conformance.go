package reports

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

// Conformance holds the verdicts on the behaviors of an API server. They are computed from the
// results of the cases.
type Conformance struct {
	// Profile is the set of behaviors that the run checks.
	Profile model.Profile `json:"profile"`
	// Total are the counts over all areas.
	Total Counts `json:"total"`
	// Areas are the areas, in the order of behaviors.yaml, with their counts.
	Areas []Area `json:"areas" redact:"-"`
	// Mechanisms holds the counts for each part of admission that the selected cases need, such as
	// validating-webhooks. A case can need several mechanisms, or none.
	Mechanisms []MechanismCounts `json:"mechanisms,omitempty" redact:"-"`
	// Levels counts the behaviors by kind and level.
	Levels []LevelCounts `json:"levels" redact:"-"`
	// Behaviors are the behaviors, in the order of behaviors.yaml, with their verdicts.
	Behaviors []Behavior `json:"behaviors"`
	// Faults are the known faults of Kubernetes, with their states on this server.
	Faults []Fault `json:"faults,omitempty" redact:"-"`
	// Reasons lists the statements of the Kubernetes documentation that no case checks, grouped by
	// the reason why they are left out.
	Reasons []model.Reason `json:"reasons,omitempty" redact:"-"`
}

// Area is an area of behaviors.yaml with the counts of its behaviors and cases.
type Area struct {
	model.Area
	Counts
}

// AddConformance adds the verdicts on the behaviors that the cases of the result cover, and the
// known faults of the server. A behavior of the profile is checked if one of its cases has run.
// Otherwise, it is a gap, unless the failure of a case stands for it: see Case.Untested.
func (r *Result) AddConformance(listed *model.BehaviorList) {
	r.Error = cmp.Or(r.Error, contradiction(listed, r.Cases))
	r.Conformance = newConformance(r.inFocus(listed), r.Target, r.Cases)
	deselected, applicable, waived := sets.New[string](), sets.New[string](), sets.New[string]()
	lacking := map[string]Case{}
	for _, c := range r.Cases {
		if c.Lacks != "" {
			lacking[c.ID] = c
		}
		if c.isWaived() {
			waived.Insert(c.ID)
		}
		if c.Cause == CauseDeselected {
			deselected.Insert(c.ID)
		} else if c.Cause != CauseVersion {
			applicable.Insert(c.ID)
		}
		if c.Cause == CauseTarget || (c.isWaived() && !c.IsFlaky()) {
			r.Add(notRunRule(), Finding{
				Key: c.ID, Item: c.Item(), Position: c.Item().Position, Message: c.NotRunReason(), AboutRun: true,
			})
		}
	}
	var list Checklist
	untested := sets.New(r.untested()...)
	for _, b := range r.Conformance.Behaviors {
		item := Item{Kind: KindBehavior, Name: b.ID}
		isLeftOut := r.Selection.Partial() && !applicable.HasAny(b.Cases...)
		mayBeInOtherShard := r.Selection.Shard != "" && deselected.HasAny(b.Cases...)
		switch {
		case b.Verdict != NotChecked && b.Verdict != NotApplicable:
			list.Check(item)
		case waived.HasAny(b.Cases...): // see addWaivedCases
		case untested.Has(item): // the failed case is reported, and has the key for a baseline
		case b.Verdict == NotApplicable || isLeftOut || mayBeInOtherShard:
		default:
			list.Add(item, gapOfBehavior(b, lacking))
		}
	}
	r.AddChecklist(&list)
	r.addWaivedCases()
	r.addFaults()
	r.warnOfPlainProbes()
	r.noteNewerServer(listed)
}

// untested returns the behaviors that were not checked because a case failed before it could test
// them.
func (r Result) untested() (behaviors []Item) {
	ids := sets.New[string]()
	for _, c := range r.Cases {
		if c.Outcome == Fail {
			ids.Insert(c.Untested...)
		}
	}
	for _, b := range cmp.Or(r.Conformance, &Conformance{}).Behaviors {
		if b.Verdict == NotChecked && ids.Has(b.ID) {
			behaviors = append(behaviors, Item{Kind: KindBehavior, Name: b.ID})
		}
	}
	return behaviors
}

// inFocus returns the list with only the behaviors that the cases selected by --focus cover.
// Without --focus, it returns the whole list.
func (r *Result) inFocus(listed *model.BehaviorList) *model.BehaviorList {
	if r.Selection.Focus == "" {
		return listed
	}
	covered := sets.New[string]()
	for _, c := range r.Cases {
		covered.Insert(c.Behaviors...)
	}
	isOutside := func(b model.Behavior) bool { return !covered.Has(b.ID) }
	part := *listed
	part.Behaviors = slices.DeleteFunc(slices.Clone(listed.Behaviors), isOutside)
	return &part
}

// noteNewerServer adds a note if the server's minor version is newer than any version of Kubernetes
// on which the listed behaviors were confirmed.
func (r *Result) noteNewerServer(listed *model.BehaviorList) {
	newest := listed.Newest()
	server, err := version.ParseMajorMinor(r.Target.Version)
	if err != nil || newest == nil || !server.GreaterThan(newest) {
		return
	}
	message := fmt.Sprintf("the server (%s) is newer than the suite (Kubernetes %s)", r.Target.Version, newest)
	r.Add(newerRule(), Finding{Message: message})
}

// redoConformance recomputes the verdicts, gaps and findings of AddConformance after shards were
// merged, because each shard computed them from its own cases only. Findings and gaps that a
// baseline accepted stay accepted.
func (r *Result) redoConformance() {
	accepted := map[string]string{}
	maps.Copy(accepted, r.AcceptedGaps)
	for _, gap := range r.Gaps {
		accepted[gap.Key] = cmp.Or(accepted[gap.Key], gap.Accepted)
	}
	for _, f := range r.Findings {
		accepted[f.Key] = cmp.Or(accepted[f.Key], f.Accepted)
	}
	r.Checked, r.Gaps = nil, nil
	added := sets.New(notRunRule().ID, newerRule().ID, probeRule().ID)
	isOfConformance := func(rule string) bool { return added.Has(rule) || strings.HasPrefix(rule, faultPrefix) }
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool { return isOfConformance(f.Rule) })
	r.Rules = slices.DeleteFunc(r.Rules, func(rule Rule) bool { return isOfConformance(rule.ID) })
	for i, c := range r.Cases {
		if c.Cause == CauseDeselected {
			r.Cases[i].Reason = "not selected by " + r.Selection.String()
		}
	}
	order := func(f Finding) int {
		return slices.IndexFunc(r.Cases, func(c Case) bool { return c.ID == f.Item.Name })
	}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return order(a) - order(b) })
	r.AddConformance(r.Conformance.source())
	r.Accept(func(key string) string { return accepted[key] })
	if r.Selection.Shard == "" {
		r.AcceptedGaps = nil
	}
}

// contradiction describes the first inconsistency in the list of behaviors and the cases, such as a
// case with two results, or returns "". An inconsistency makes all verdicts unreliable.
func contradiction(listed *model.BehaviorList, cases []Case) string {
	behaviors, ids := sets.New[string](), sets.New[string]()
	for _, b := range listed.Behaviors {
		if behaviors.Has(b.ID) {
			return "behavior " + b.ID + " is in behaviors.yaml twice"
		}
		behaviors.Insert(b.ID)
	}
	for _, c := range cases {
		switch {
		case ids.Has(c.ID):
			return "case " + c.ID + " has two results"
		case !slices.Contains(c.Outcome.Values(), string(c.Outcome)):
			return fmt.Sprintf("case %s has the unknown outcome %q", c.ID, c.Outcome)
		case !behaviors.HasAll(c.Behaviors...):
			return "case " + c.ID + " covers a behavior that is not in behaviors.yaml"
		}
		ids.Insert(c.ID)
	}
	return ""
}

func newConformance(source *model.BehaviorList, target TargetInfo, cases []Case) *Conformance {
	l := &Conformance{
		Profile: target.Profile(), Areas: []Area{}, Behaviors: behaviorsOf(source, target, cases),
		Faults: faultsOf(source, target, cases), Mechanisms: mechanismsOf(source, target, cases),
		Reasons: source.Reasons,
	}
	index := map[string]int{}
	countsOf := func(area model.Area) *Counts {
		if _, isKnown := index[area.ID]; !isKnown {
			index[area.ID] = len(l.Areas)
			l.Areas = append(l.Areas, Area{Area: area})
		}
		return &l.Areas[index[area.ID]].Counts
	}
	for _, area := range source.Areas {
		countsOf(area)
	}
	selected := sets.New[string]()
	for _, c := range cases {
		if c.Cause != CauseDeselected {
			selected.Insert(c.ID)
			countsOf(model.Area{ID: c.Area}).CaseCounts.Add(c.Outcome)
			l.Total.CaseCounts.Add(c.Outcome)
		}
	}
	counted := slices.DeleteFunc(slices.Clone(l.Behaviors), func(b Behavior) bool {
		return selected.Len() < len(cases) && !selected.HasAny(b.Cases...)
	})
	for _, b := range counted {
		countsOf(model.Area{ID: b.Area}).BehaviorCounts.add(b.Verdict)
		l.Total.BehaviorCounts.add(b.Verdict)
	}
	l.Levels = levelsOf(counted)
	return l
}

// source returns the list of behaviors without verdicts and counts.
func (l *Conformance) source() *model.BehaviorList {
	source := &model.BehaviorList{}
	for _, b := range l.Behaviors {
		source.Behaviors = append(source.Behaviors, b.Behavior)
	}
	source.Reasons = l.Reasons
	for _, f := range l.Faults {
		source.Faults = append(source.Faults, f.Fault)
	}
	for _, a := range l.Areas {
		source.Areas = append(source.Areas, a.Area)
	}
	return source
}
