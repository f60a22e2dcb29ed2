package reports

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
)

// NamedReport is a report with a name for messages, such as the name of its file.
type NamedReport struct {
	Name   string
	Report Report
}

// Merge combines the reports of the shards of one run into the report that a run without shards
// would have given. It returns an error if the reports do not belong to the same run, because their
// target, list of behaviors or selection differ, or if a shard or the result of a case occurs
// twice. If shards are missing, Report.Error lists them. It returns the report of a whole run
// unchanged.
func Merge(parts ...NamedReport) (Report, error) {
	switch {
	case len(parts) == 0:
		return Report{}, errors.New("no reports to merge")
	case len(parts) == 1 && (parts[0].Report.Selection.Shard == "" || parts[0].Report.Conformance == nil):
		return parts[0].Report, nil
	}
	parts = slices.Clone(parts)
	for i, p := range parts {
		if p.Report.Error == p.Report.Selection.missingShards() { // the other parts may contain those shards
			parts[i].Report.Error = ""
		}
	}
	merged := parts[0].Report.Result
	merged.Findings, merged.Rules = slices.Clone(merged.Findings), slices.Clone(merged.Rules)
	for _, p := range parts[1:] {
		if err := sameRun(parts[0], p); err != nil {
			return Report{}, fmt.Errorf("%s and %s cannot be merged: %w", parts[0].Name, p.Name, err)
		}
		merged.Include(p.Report.Result)
		merged.Selection.Without = cmp.Or(merged.Selection.Without, p.Report.Selection.Without)
	}
	var err error
	if merged.Selection.Shard, err = mergeShards(parts); err != nil {
		return Report{}, err
	}
	if merged.Cases, err = mergeCases(parts); err != nil {
		return Report{}, err
	}
	merged.Error = cmp.Or(merged.Error, merged.Selection.missingShards())
	merged.redoConformance()
	return New(merged), nil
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

// sameRun returns an error that names the difference if two reports are not of the same run. It
// ignores the shards.
func sameRun(a, b NamedReport) error {
	x, y := a.Report, b.Report
	for _, field := range []struct{ name, x, y string }{
		{"command", x.Name, y.Name},
		{"target", x.Target.Name, y.Target.Name},
		{"version", x.Target.VersionText(), y.Target.VersionText()},
		{"server", x.Target.Server, y.Target.Server},
		{"version of Gatehouse", x.Suite, y.Suite},
		{"--exact", fmt.Sprint(x.Exact), fmt.Sprint(y.Exact)},
		{"--strict", fmt.Sprint(x.Strict), fmt.Sprint(y.Strict)},
		{"--focus", x.Selection.Focus, y.Selection.Focus},
		{"--skip", x.Selection.Skip, y.Selection.Skip},
		{"--labels", x.Selection.Labels, y.Selection.Labels},
	} {
		if field.x != field.y {
			return fmt.Errorf("their %s is different: %q and %q", field.name, field.x, field.y)
		}
	}
	if x.Conformance == nil || y.Conformance == nil {
		return errors.New("only runs of the conformance suite have shards")
	}
	if !reflect.DeepEqual(x.Conformance.source(), y.Conformance.source()) {
		return errors.New("their lists of behaviors are different")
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

// mergeCases returns one result for each case. A shard can also report the cases of other shards,
// as not run; the result of the shard that ran the case wins.
func mergeCases(parts []NamedReport) ([]Case, error) {
	var results []Case
	type place struct {
		index int
		part  string
	}
	places := map[string]place{}
	for _, p := range parts {
		for _, r := range p.Report.Cases {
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
