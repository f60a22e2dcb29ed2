package reports

import (
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

// Probe is the result of testing, before the first case, whether a mechanism such as validating
// webhooks works on the server. The suite installs a configuration, and sends a request that the
// configuration should affect.
type Probe struct {
	// Effect says whether the mechanism works.
	Effect Effect `json:"effect"`
	// Evidence describes the request on which the configuration did not have the expected effect,
	// and the server's response.
	Evidence string `json:"evidence,omitempty"`
}

// Effect says whether the configurations of a mechanism, such as ValidatingWebhookConfigurations,
// change the responses of an API server.
type Effect string

const (
	// EffectSeen means that the mechanism works: the suite's default probe showed its effect.
	EffectSeen Effect = "seen"
	// EffectPlain means that the default probe showed no effect, but a simpler probe did. The
	// simpler probe creates a ConfigMap, and needs fewer features of the server.
	EffectPlain Effect = "plain"
	// EffectEverywhere means that a configuration has an effect even in a namespace that its
	// namespaceSelector does not select. So it would disturb the requests of all cases.
	EffectEverywhere Effect = "everywhere"
	// EffectNone means that the server stores the configurations, but no probe showed an effect.
	EffectNone Effect = "none"
	// EffectNotStored means that the server does not serve the kind of the mechanism's
	// configurations, or rejects even a minimal configuration.
	EffectNotStored Effect = "not-stored"
)

// Values returns all effects.
func (Effect) Values() []string {
	return []string{
		string(EffectSeen), string(EffectPlain), string(EffectEverywhere), string(EffectNone), string(EffectNotStored),
	}
}

// IsMissing reports whether the server is known to lack the mechanism, or the part of it that keeps
// cases apart. No case can then use its effect.
func (p Probe) IsMissing() bool {
	return p.Effect == EffectEverywhere || p.Effect == EffectNone || p.Effect == EffectNotStored
}

// MechanismCounts count the selected cases that need a mechanism, and their behaviors. A case that
// has failed because a mechanism is missing counts only for that mechanism.
type MechanismCounts struct {
	// Mechanism is the name of the mechanism. It is also the label that selects its cases with
	// --labels.
	Mechanism model.Mechanism `json:"mechanism"`
	// Missing is true if cases failed because the mechanism has no effect on this server, or ignores
	// namespaceSelector. The mechanism's Probe says which.
	Missing bool `json:"missing,omitempty"`
	Counts
}

// mechanismsOf returns the counts of each mechanism that has a selected case.
func mechanismsOf(listed *model.BehaviorList, target TargetInfo, all []Case) (rows []MechanismCounts) {
	overall := behaviorsOf(listed, target, all)
	for _, m := range model.Mechanisms() {
		cases := slices.DeleteFunc(slices.Clone(all), func(c Case) bool { return !c.countsFor(m) })
		if len(cases) == 0 {
			continue
		}
		row, runnable := MechanismCounts{Mechanism: m}, sets.New[string]()
		for _, c := range cases {
			if c.Cause != CauseTarget {
				runnable.Insert(c.ID)
			}
			row.CaseCounts.Add(c.Outcome)
			row.Missing = row.Missing || len(c.Missing) > 0
		}
		for i, b := range behaviorsOf(listed, target, cases) {
			// Leave out a behavior that other cases have checked, if the target cannot run those of this row.
			isCheckedElsewhere := !runnable.HasAny(b.Cases...) && overall[i].Verdict != b.Verdict
			if len(b.Cases) > 0 && !isCheckedElsewhere {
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

// warnOfPlainProbes adds a warning for each mechanism that worked only with the simpler, fallback
// probe. See EffectPlain.
func (r *Result) warnOfPlainProbes() {
	for _, m := range model.Mechanisms() {
		if probe := r.Target.Probes[m]; probe.Effect == EffectPlain {
			message := fmt.Sprintf("%s work for a ConfigMap, but not for the dry-run Lease with which "+
				"Gatehouse detects that a configuration is in effect: %s", m, probe.Evidence)
			r.Add(probeRule(), Finding{Key: string(m), Message: message})
		}
	}
}

// mergeProbes combines the probe results of two shards. If either shard has EffectPlain for a
// mechanism, that result wins, so that the merged report keeps its warning.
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
