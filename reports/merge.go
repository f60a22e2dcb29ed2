package reports

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// NamedReport is a report with a name for messages, such as the name of its file.
type NamedReport struct {
	Name   string
	Report Report
}

// Merge combines the reports of the shards of one run into the report that a run without shards
// would have given. It returns an error if the reports do not belong to the same run, because their
// target, ledger, selection or known failures differ, or if a shard or the result of a case occurs
// twice. It returns a single report unchanged.
func Merge(parts ...NamedReport) (Report, error) {
	switch len(parts) {
	case 0:
		return Report{}, errors.New("no reports to merge")
	case 1:
		return parts[0].Report, nil
	}
	merged := parts[0].Report.run()
	for _, p := range parts[1:] {
		if err := sameRun(parts[0], p); err != nil {
			return Report{}, fmt.Errorf("%s and %s cannot be merged: %w", parts[0].Name, p.Name, err)
		}
		merged.Start = slices.MinFunc([]time.Time{merged.Start, p.Report.Start}, time.Time.Compare)
		merged.End = slices.MaxFunc([]time.Time{merged.End, p.Report.End}, time.Time.Compare)
		merged.Interrupted = cmp.Or(merged.Interrupted, p.Report.Interrupted)
	}
	var err error
	if merged.Selection.Shard, err = mergeShards(parts); err != nil {
		return Report{}, err
	}
	if merged.Selection.Shard == "" {
		merged.Selection.Times = ""
	}
	if merged.Results, err = mergeResults(parts); err != nil {
		return Report{}, err
	}
	return assemble(merged), nil
}

// MergeRuns groups reports by run and merges the shards of each run. The merged reports are in the
// order in which the runs first occur. It returns an error if Merge does.
func MergeRuns(parts ...NamedReport) ([]Report, error) {
	var runs [][]NamedReport
	for _, p := range parts {
		i := slices.IndexFunc(runs, func(run []NamedReport) bool {
			return p.Report.Selection.Shard != "" &&
				sameRun(run[0], p) == nil
		})
		if i < 0 {
			runs = append(runs, []NamedReport{p})
			continue
		}
		runs[i] = append(runs[i], p)
	}
	var merged []Report
	for _, run := range runs {
		r, err := Merge(run...)
		if err != nil {
			return nil, err
		}
		merged = append(merged, r)
	}
	return merged, nil
}

// run returns the run from which the report was made. Its known failures are already marked.
func (r Report) run() Run {
	ledger := &format.Ledger{}
	for _, b := range r.Behaviors {
		ledger.Behaviors = append(ledger.Behaviors, b.Behavior)
	}
	for _, a := range r.Areas {
		ledger.Areas = append(ledger.Areas, a.Area)
	}
	return Run{
		Kind:  r.Kind,
		Suite: r.Suite, Command: r.Command, Ledger: ledger, Target: r.Target, Webhook: r.Webhook,
		Selection:   r.Selection,
		Exact:       r.Exact,
		Known:       r.Known,
		Interrupted: r.Interrupted, Start: r.Start, End: r.End, Results: r.Results,
		PolicyTests: r.PolicyTests,
		Preflight:   r.Preflight,
	}
}

// sameRun returns an error that names the difference if two reports are not of the same run. It
// ignores the shards.
func sameRun(a, b NamedReport) error {
	x, y := a.Report, b.Report
	for _, field := range []struct{ name, x, y string }{
		{"target", x.Target.Name, y.Target.Name},
		{"version", x.Target.VersionText(), y.Target.VersionText()},
		{"server", x.Target.Server, y.Target.Server},
		{"version of Gatehouse", x.Suite, y.Suite},
		{"--exact", fmt.Sprint(x.Exact), fmt.Sprint(y.Exact)},
		{"--focus", x.Selection.Focus, y.Selection.Focus},
		{"--labels", x.Selection.Labels, y.Selection.Labels},
	} {
		if field.x != field.y {
			return fmt.Errorf("their %s is different: %q and %q", field.name, field.x, field.y)
		}
	}
	if shards := x.Selection.Shard != "" && y.Selection.Shard != ""; shards && x.Selection.Times != y.Selection.Times {
		return errors.New("their cases were distributed with different --times")
	}
	if !reflect.DeepEqual(x.Known, y.Known) {
		return errors.New("their known failures are different")
	}
	if !reflect.DeepEqual(x.run().Ledger, y.run().Ledger) {
		return errors.New("their ledgers are different")
	}
	return nil
}

// mergeShards returns the value of Selection.Shard for the merged report.
func mergeShards(parts []NamedReport) (string, error) {
	var all []Shard
	owner := map[Shard]string{}
	for _, p := range parts {
		if p.Report.Selection.Shard == "" {
			return "", fmt.Errorf("%s is a complete run: only shards of the same run can be merged", p.Name)
		}
		shards, err := p.Report.Selection.shards()
		if err != nil {
			return "", fmt.Errorf("%s: %w", p.Name, err)
		}
		for _, s := range shards {
			if other, ok := owner[s]; ok {
				return "", fmt.Errorf("shard %s is in %s and in %s", s, other, p.Name)
			}
			if len(all) > 0 && all[0].Count != s.Count {
				return "", fmt.Errorf("%s is one of %d shards, but %s is one of %d", parts[0].Name, all[0].Count,
					p.Name, s.Count)
			}
			owner[s] = p.Name
			all = append(all, s)
		}
	}
	return joinShards(all), nil
}

// mergeResults returns one result for each case. A shard can also report the cases of other shards,
// as not run; the result of the shard that ran the case wins.
func mergeResults(parts []NamedReport) ([]Result, error) {
	var results []Result
	type place struct {
		index int
		part  string
	}
	places := map[string]place{}
	for _, p := range parts {
		for _, r := range p.Report.Results {
			at, ok := places[r.ID]
			switch {
			case !ok:
				places[r.ID] = place{len(results), p.Name}
				results = append(results, r)
			case r.Outcome == NotRun && (r.Cause == CauseDeselected || results[at.index].Outcome != NotRun):
			case results[at.index].Outcome == NotRun:
				results[at.index] = r
				places[r.ID] = place{at.index, p.Name}
			default:
				return nil, fmt.Errorf("case %s has a result in %s and in %s", r.ID, at.part, p.Name)
			}
		}
	}
	return results, nil
}

// ledgerFor returns the part of the ledger that covers a result: its behaviors and their areas.
func ledgerFor(ledger *format.Ledger, r Result) *format.Ledger {
	out := &format.Ledger{}
	areas := map[string]bool{r.Area: true}
	for _, b := range ledger.Behaviors {
		if slices.Contains(r.Behaviors, b.ID) {
			out.Behaviors = append(out.Behaviors, b)
			areas[b.Area] = true
		}
	}
	for _, a := range ledger.Areas {
		if areas[a.ID] {
			out.Areas = append(out.Areas, a)
		}
	}
	return out
}

// ForCase returns a report that covers only one case of r, given by its result.
func (r Report) ForCase(result Result) Report {
	run := r.run()
	run.Ledger = ledgerFor(run.Ledger, result)
	run.Selection, run.Known, run.Interrupted, run.Results = Selection{}, nil, "", []Result{result}
	run.Start, run.End = result.Start, result.Start.Add(result.Duration)
	return assemble(run)
}
