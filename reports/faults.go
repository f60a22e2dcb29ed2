package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

// Fault is a known fault of Kubernetes with its state on a server.
type Fault struct {
	model.Fault
	// State says whether the server has the fault.
	State FaultState `json:"state"`
}

// FaultState says whether a server has a known fault, and how that is known.
type FaultState string

const (
	// FaultSeen means that a case has shown the fault.
	FaultSeen FaultState = "seen"
	// FaultByVersion means that the server's release is known to have the fault, but that no case
	// confirmed or disproved it in this run.
	FaultByVersion FaultState = "by-version"
	// FaultAbsent means that the release does not have the fault, or that its cases have passed.
	FaultAbsent FaultState = "absent"
)

// Values returns all states of a fault.
func (FaultState) Values() []string {
	return []string{string(FaultSeen), string(FaultByVersion), string(FaultAbsent)}
}

const faultPrefix = "fault."

// FaultRule returns the rule that a server breaks if it has a known fault.
func FaultRule(f model.Fault) Rule {
	return Rule{
		ID: faultPrefix + f.ID, Level: LevelWarning, Source: f.Issue,
		Statement: "Some releases of Kubernetes have this known fault: " + f.Symptom,
	}
}

// IsKnownFault reports whether the finding is about a known fault of Kubernetes.
func (f Finding) IsKnownFault() bool { return strings.HasPrefix(f.Rule, faultPrefix) }

// Affects reports whether the server has a fault, according to its version.
func (t TargetInfo) Affects(f model.Fault) bool {
	release, err := t.Release()
	return err == nil && f.Affects(release.Binary) && !t.lacks(f)
}

// Waives reports whether the server's version is allowed to fail the cases that test for the known
// fault f. An emulated version counts too, because emulating an older version turns off the bug
// fixes that are behind a feature gate.
func (t TargetInfo) Waives(f model.Fault) bool {
	release, err := t.Release()
	if err != nil || t.lacks(f) {
		return false
	}
	return f.Waives(release.Binary) || (t.EmulatedVersion != "" && f.Waives(release.Emulated))
}

// lacks reports whether the server is fakeapi, and f is one of the known faults that fakeapi does
// not share with the Kubernetes release that it is built from.
func (t TargetInfo) lacks(f model.Fault) bool {
	return f.NotInFakeAPI && t.isFake()
}

func (t TargetInfo) isFake() bool { return strings.HasSuffix(t.Version, "+gatehouse") }

func faultsOf(listed *model.BehaviorList, target TargetInfo, cases []Case) (faults []Fault) {
	for _, f := range listed.Faults {
		hasOutcome := func(o Outcome) bool {
			return slices.ContainsFunc(cases, func(c Case) bool { return c.Fault == f.ID && c.Outcome == o })
		}
		f.Notes = ""
		state := FaultAbsent
		if hasOutcome(KnownFault) {
			state = FaultSeen
		} else if target.Affects(f) && !hasOutcome(Pass) {
			state = FaultByVersion
		}
		faults = append(faults, Fault{f, state})
	}
	return faults
}

// addFaults adds a warning for each known fault that a case showed. If all cases were selected, it
// also adds a note for each fault that is only inferred from the server's version. For fakeapi, it
// adds only notes: fakeapi inherits its faults from Kubernetes' code, and its users cannot choose
// another release.
func (r *Result) addFaults() {
	release, _ := r.Target.Release() // if the version is invalid, no fault is reported
	for _, fault := range r.Conformance.Faults {
		if fault.State == FaultAbsent || release.Binary == nil {
			continue
		}
		fix := fault.Outlook(release.Binary)
		f := Finding{Message: fmt.Sprintf("known fault of %s, %s: %s", r.Target.Version, fix, fault.Symptom)}
		if fault.State == FaultSeen {
			showsFault := func(c Case) bool { return c.Fault == fault.ID && c.Outcome == KnownFault }
			c := r.Cases[slices.IndexFunc(r.Cases, showsFault)]
			shown := c.Finding()
			f.Focus, f.Case = shown.Focus, c.ID
			f.Evidence = []Evidence{{Title: "issue", Text: fault.Issue}, {Title: "case " + c.ID, Text: shown.Message}}
			if r.Target.isFake() {
				f.Level, f.Message = LevelNote, "known fault of Kubernetes, "+fix+": "+fault.Symptom
			}
			r.Add(FaultRule(fault.Fault), f)
		} else if !r.Selection.Partial() {
			f.Level = LevelNote
			f.Message += " Gatehouse infers this from the version alone; see " + fault.Issue
			r.Add(FaultRule(fault.Fault), f)
		}
	}
}
