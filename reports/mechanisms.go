package reports

import (
	"fmt"
	"maps"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

// Probe is what the suite has found out about a mechanism before the first case.
type Probe struct {
	// Effect says whether the mechanism works.
	Effect Effect `json:"effect"`
	// Evidence names the request that has not shown the effect, with its answer.
	Evidence string `json:"evidence,omitempty"`
}

// Effect says whether the objects of a mechanism change the answers of an API server.
type Effect string

const (
	// EffectSeen means that the usual probe has shown the effect.
	EffectSeen Effect = "seen"
	// EffectPlain means that only the plain probe has shown it, which needs fewer features.
	EffectPlain Effect = "plain"
	// EffectNone means that the server stores the objects, but that no probe has shown an effect.
	EffectNone Effect = "none"
	// EffectNotStored means that the server does not serve the kind, or rejects its plainest object.
	EffectNotStored Effect = "not-stored"
)

// Values returns all effects.
func (Effect) Values() []string {
	return []string{string(EffectSeen), string(EffectPlain), string(EffectNone), string(EffectNotStored)}
}

// IsMissing reports whether the server is known to lack the mechanism.
func (p Probe) IsMissing() bool { return p.Effect == EffectNone || p.Effect == EffectNotStored }

// MechanismCounts count the selected cases that need a mechanism, and their behaviors. A case that has failed
// because a mechanism is missing counts only for that mechanism.
type MechanismCounts struct {
	// Mechanism is also the label that selects these cases.
	Mechanism model.Mechanism `json:"mechanism"`
	// Missing says that cases have failed because the mechanism has no effect.
	Missing bool `json:"missing,omitempty"`
	Counts
}

// mechanismsOf returns the counts of each mechanism that has a selected case.
func mechanismsOf(listed *model.BehaviorList, target TargetInfo, all []Case) (rows []MechanismCounts) {
	for _, m := range model.Mechanisms() {
		cases := slices.DeleteFunc(slices.Clone(all), func(c Case) bool { return !c.countsFor(m) })
		if len(cases) == 0 {
			continue
		}
		row := MechanismCounts{Mechanism: m}
		for _, c := range cases {
			row.CaseCounts.Add(c.Outcome)
			row.Missing = row.Missing || len(c.Missing) > 0
		}
		for _, b := range behaviorsOf(listed, target, cases) {
			if len(b.Cases) > 0 {
				row.BehaviorCounts.add(b.Verdict)
			}
		}
		rows = append(rows, row)
	}
	return rows
}

func (c Case) countsFor(m model.Mechanism) bool {
	if len(c.Missing) > 0 {
		return slices.Contains(c.Missing, m)
	}
	return c.Cause != CauseDeselected && slices.Contains(c.Mechanisms, m)
}

// warnOfPlainProbes adds a warning for each mechanism that has failed the usual probe, although it works.
func (r *Result) warnOfPlainProbes() {
	for _, m := range model.Mechanisms() {
		if probe := r.Target.Probes[m]; probe.Effect == EffectPlain {
			message := fmt.Sprintf("%s work for a ConfigMap, but not for the usual probe: %s", m, probe.Evidence)
			r.Add(probeRule(), Finding{Key: string(m), Message: message})
		}
	}
}

// mergeProbes returns the probes of two shards. It keeps each one that causes a warning.
func mergeProbes(a, b map[model.Mechanism]Probe) map[model.Mechanism]Probe {
	if a == nil {
		return b
	}
	merged := maps.Clone(a)
	for m, probe := range b {
		if merged[m].Effect != EffectPlain {
			merged[m] = probe
		}
	}
	return merged
}
