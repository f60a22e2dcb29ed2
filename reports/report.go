package reports

import (
	"cmp"
	"maps"
	"runtime/debug"
	"slices"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

//go:generate go run ../hack/generate/reports-schema

// SchemaVersion is the version of the format of report.json. It increases when a reader of the old
// version would misread a new file.
const SchemaVersion = 1

// NotEnded is the value of Run.Interrupted in a report that is written before the first case.
const NotEnded = "the run has not ended: it is still running, or it was killed"

// SuiteVersion returns the version of the running program, or "" if it is unknown.
func SuiteVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Version
	}
	return ""
}

// Run describes a run and its results. [New] makes a Report from it.
type Run struct {
	// Kind says what is tested. The default is KindConformance.
	Kind Kind
	// Suite is the version of Gatehouse that ran.
	Suite string
	// Command is the command line of the run, without the flags that select cases and name report
	// files. With --focus added, it runs a single case again. It is empty if the run was not
	// started from a command line.
	Command []string
	// Ledger is the ledger of the loaded fixtures.
	Ledger *format.Ledger
	// Target is the server that the cases ran on.
	Target TargetInfo
	// Webhook describes the webhooks under test. It is set for KindWebhook.
	Webhook *WebhookInfo
	// Selection is what part of the cases was to run.
	Selection Selection
	// Exact says that differences in wording were failures.
	Exact bool
	// Known is the list of known failures.
	Known []KnownFailure
	// Interrupted says why the run ended before its last case. It is empty if the run was complete.
	Interrupted string
	// Start is when the run began. It decides which known failures have expired.
	Start time.Time
	// End is when the run ended.
	End time.Time
	// Results are the results of the cases, in any order.
	Results []Result
	// PolicyTests is set for a run of policy tests. The verdict is then about the policies, not
	// about the target.
	PolicyTests *PolicyTests
	// Preflight is set for KindPreflight.
	Preflight *PreflightInfo
}

// Report is the verdict on a run, with everything that explains it.
type Report struct {
	// SchemaVersion is the version of the format of this file.
	SchemaVersion int `json:"schemaVersion"`
	// Kind says what was tested.
	Kind Kind `json:"kind"`
	// Suite is the version of Gatehouse that ran.
	Suite string `json:"suite,omitempty"`
	// Command is the command line of the run, without the flags that select cases and name report
	// files. With --focus added, it runs a single case again.
	Command []string `json:"command,omitempty"`
	// Target is the server that the cases ran on.
	Target TargetInfo `json:"target"`
	// Webhook describes the webhooks under test. It is set if the kind is webhook.
	Webhook *WebhookInfo `json:"webhook,omitempty"`
	// Selection is what part of the cases was to run.
	Selection Selection `json:"selection"`
	// Exact says that differences in wording were failures.
	Exact bool `json:"exact,omitempty"`
	// Interrupted says why the run ended before its last case.
	Interrupted string `json:"interrupted,omitempty"`
	// Start is when the run began, in UTC.
	Start time.Time `json:"start"`
	// End is when the run ended, in UTC.
	End time.Time `json:"end"`
	// Verdict is the verdict on the target.
	Verdict Verdict `json:"verdict"`
	// ExitStatus is the exit status of a command with this verdict: 0, 1 or 3.
	ExitStatus int `json:"exitStatus"`
	// Reasons explain the verdict, the most important reason first. The list is empty if the
	// verdict is conformant or passed, without warnings, retries and differences in wording.
	Reasons []string `json:"reasons"`
	// Total are the counts over all areas.
	Total Counts `json:"total"`
	// Areas are the areas of the ledger, in its order, with their counts.
	Areas []Area `json:"areas"`
	// Coverage counts the behaviors by kind and level.
	Coverage []Coverage `json:"coverage"`
	// Known is the list of known failures that the run used.
	Known []KnownFailure `json:"known,omitempty"`
	// Behaviors are the behaviors of the ledger, in its order, with their verdicts.
	Behaviors []Behavior `json:"behaviors"`
	// Results are the results of the cases, by area, file and line. Those of a webhook check are in
	// the order of the behaviors, so that the broken rules that do the most harm come first.
	Results []Result `json:"results"`
	// PolicyTests is set for a run of policy tests. The verdict is then about the policies, not
	// about the target.
	PolicyTests *PolicyTests `json:"policyTests,omitempty"`
	// Preflight describes the checked manifests. It is set if the kind is preflight.
	Preflight *PreflightInfo `json:"preflight,omitempty"`
	// Changes are the differences from an earlier run, if there was a report in the same directory.
	Changes *Changes `json:"changes,omitempty"`
}

// WithOtherWording returns the results of the cases in which the server's wording differs.
func (r Report) WithOtherWording() []Result {
	return slices.DeleteFunc(slices.Clone(r.Results), func(result Result) bool { return len(result.Wording) == 0 })
}

// Area is an area of the ledger with the counts of its behaviors and cases.
type Area struct {
	format.Area
	Counts
}

// Behavior is a behavior of the ledger with its verdict. It does not include the ledger's notes for
// authors.
type Behavior struct {
	format.Behavior
	// Verdict says whether the behavior held.
	Verdict BehaviorVerdict `json:"verdict"`
	// Reason says why the behavior is unproven or not applicable.
	Reason string `json:"reason,omitempty"`
	// Cases are the ids of the cases that cover the behavior.
	Cases []string `json:"cases"`
}

// Counts are the numbers of cases and behaviors in a report or in one of its areas.
type Counts struct {
	// CaseCounts count the cases by outcome.
	CaseCounts CaseCounts `json:"caseCounts"`
	// BehaviorCounts count the behaviors by verdict.
	BehaviorCounts BehaviorCounts `json:"behaviorCounts"`
}

// CaseCounts count cases by outcome.
type CaseCounts struct {
	// Pass counts the cases that passed.
	Pass int `json:"pass"`
	// Fail counts the cases that failed, without known failures.
	Fail int `json:"fail"`
	// KnownFail counts the known failures.
	KnownFail int `json:"knownFail"`
	// Warn counts the cases that ended in a warning.
	Warn int `json:"warn,omitempty"`
	// NotRun counts the cases that were not run.
	NotRun int `json:"notRun"`
	// Error counts the cases that ended in an error.
	Error int `json:"error"`
}

// Executed returns the number of cases that passed, failed or warned.
func (c CaseCounts) Executed() int { return c.Pass + c.Fail + c.KnownFail + c.Warn }

// All returns the number of cases.
func (c CaseCounts) All() int { return c.Executed() + c.NotRun + c.Error }

// Add counts a case with the given outcome.
func (c *CaseCounts) Add(o Outcome) {
	switch o {
	case Pass:
		c.Pass++
	case Fail:
		c.Fail++
	case KnownFail:
		c.KnownFail++
	case Warn:
		c.Warn++
	case NotRun:
		c.NotRun++
	case Error:
		c.Error++
	}
}

// BehaviorCounts count behaviors by verdict.
type BehaviorCounts struct {
	// Held counts the behaviors that held.
	Held int `json:"held"`
	// Failed counts the behaviors that failed, known failures included.
	Failed int `json:"failed"`
	// Unproven counts the behaviors that are neither proved nor disproved.
	Unproven int `json:"unproven"`
	// NotApplicable counts the behaviors that the target is not expected to have.
	NotApplicable int `json:"notApplicable"`
}

// Applicable returns the number of behaviors that the target is expected to have.
func (c BehaviorCounts) Applicable() int { return c.Held + c.Failed + c.Unproven }

// All returns the number of behaviors.
func (c BehaviorCounts) All() int { return c.Applicable() + c.NotApplicable }

func (c *BehaviorCounts) add(v BehaviorVerdict) {
	switch v {
	case Held:
		c.Held++
	case Failed:
		c.Failed++
	case Unproven:
		c.Unproven++
	case NotApplicable:
		c.NotApplicable++
	}
}

// Coverage counts the behaviors of one kind and level.
type Coverage struct {
	// Kind says whether the behaviors are documented or observed.
	Kind format.Kind `json:"kind"`
	// Level says whether servers must, should or may have the behaviors.
	Level format.Level `json:"level"`
	BehaviorCounts
}

// New returns the report of a run. It marks known failures and derives the verdict.
func New(run Run) Report {
	results := make([]Result, len(run.Results))
	for i, r := range run.Results {
		results[i] = applyKnown(r, run.Known, run.Start)
	}
	run.Results = results
	return assemble(run)
}

// assemble makes the report of a run whose known failures are already marked.
func assemble(run Run) Report {
	r := Report{
		SchemaVersion: SchemaVersion,
		Kind:          cmp.Or(run.Kind, KindConformance),
		Suite:         run.Suite,
		Command:       run.Command,
		Target:        run.Target,
		Webhook:       run.Webhook,
		Selection:     run.Selection,
		Exact:         run.Exact,
		Interrupted:   run.Interrupted,
		Start:         run.Start.UTC().Round(0),
		End:           run.End.UTC().Round(0),
		Known:         run.Known,
		PolicyTests:   run.PolicyTests,
		Preflight:     run.Preflight,
	}
	areas := areasOf(run)
	r.Results = normalized(run, areas)
	r.Behaviors = behaviorsOf(run.Ledger, run.Target, r.Results)
	r.Areas = countAreas(areas, r.Behaviors, r.Results)
	for _, a := range r.Areas {
		r.Total.add(a.Counts)
	}
	r.Coverage = coverageOf(r.Behaviors)
	r.Verdict, r.Reasons = verdictOf(r)
	r.ExitStatus = r.Verdict.ExitStatus()
	return r
}

func (c *Counts) add(o Counts) {
	c.CaseCounts.Pass += o.CaseCounts.Pass
	c.CaseCounts.Fail += o.CaseCounts.Fail
	c.CaseCounts.KnownFail += o.CaseCounts.KnownFail
	c.CaseCounts.Warn += o.CaseCounts.Warn
	c.CaseCounts.NotRun += o.CaseCounts.NotRun
	c.CaseCounts.Error += o.CaseCounts.Error
	c.BehaviorCounts.Held += o.BehaviorCounts.Held
	c.BehaviorCounts.Failed += o.BehaviorCounts.Failed
	c.BehaviorCounts.Unproven += o.BehaviorCounts.Unproven
	c.BehaviorCounts.NotApplicable += o.BehaviorCounts.NotApplicable
}

// areasOf returns the areas of the ledger, followed by any other areas that behaviors or results
// name.
func areasOf(run Run) []format.Area {
	areas := slices.Clone(run.Ledger.Areas)
	seen := map[string]bool{}
	for _, a := range areas {
		seen[a.ID] = true
	}
	more := map[string]bool{}
	for _, b := range run.Ledger.Behaviors {
		more[b.Area] = true
	}
	for _, r := range run.Results {
		more[r.Area] = true
	}
	for _, id := range slices.Sorted(maps.Keys(more)) {
		if !seen[id] {
			areas = append(areas, format.Area{ID: id})
		}
	}
	return areas
}

// normalized returns the results in report order and in a form that does not change when
// report.json is written and read. It derives the reason of deselected cases from the selection,
// because a merged report has another selection than its parts.
func normalized(run Run, areas []format.Area) []Result {
	rank := make(map[string]int, len(areas))
	for i, a := range areas {
		rank[a.ID] = i
	}
	behaviorRank := map[string]int{} // empty unless the run is a webhook check
	if run.Kind == KindWebhook {
		for i, b := range run.Ledger.Behaviors {
			behaviorRank[b.ID] = i
		}
	}
	rankOf := func(r Result) int {
		if len(r.Behaviors) == 0 {
			return 0
		}
		return behaviorRank[r.Behaviors[0]]
	}
	out := make([]Result, len(run.Results))
	for i, r := range run.Results {
		if r.Behaviors == nil {
			r.Behaviors = []string{}
		}
		if r.Cause == CauseDeselected && run.Selection.Partial() {
			r.Reason = "not selected by " + run.Selection.String()
		}
		r.Start = r.Start.UTC().Round(0)
		out[i] = r
	}
	slices.SortStableFunc(out, func(a, b Result) int {
		return cmp.Or(cmp.Compare(rank[a.Area], rank[b.Area]), cmp.Compare(rankOf(a), rankOf(b)),
			cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.ID, b.ID))
	})
	return out
}

func countAreas(areas []format.Area, behaviors []Behavior, results []Result) []Area {
	out := make([]Area, len(areas))
	index := make(map[string]int, len(areas))
	for i, a := range areas {
		out[i].Area = a
		index[a.ID] = i
	}
	for _, b := range behaviors {
		out[index[b.Area]].BehaviorCounts.add(b.Verdict)
	}
	for _, r := range results {
		out[index[r.Area]].CaseCounts.Add(r.Outcome)
	}
	return out
}

// coverageOf returns a row for every kind and level, even if it is empty, so that all reports have
// the same rows.
func coverageOf(behaviors []Behavior) []Coverage {
	var rows []Coverage
	for _, kind := range []format.Kind{format.Documented, format.Observed} {
		for _, level := range []format.Level{format.Must, format.Should, format.May} {
			row := Coverage{Kind: kind, Level: level}
			for _, b := range behaviors {
				if b.Kind == kind && b.Level == level {
					row.add(b.Verdict)
				}
			}
			rows = append(rows, row)
		}
	}
	return rows
}
