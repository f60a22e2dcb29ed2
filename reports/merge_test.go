package reports_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

// shard returns the report of shard i of n, which has the cases of the other shards as not run.
func shard(whole reports.Result, i, n int) reports.NamedReport {
	selection := whole.Selection
	selection.Shard = reports.Shard{i, n}.String()
	cases := slices.Clone(whole.Cases)
	for j, c := range cases {
		if j%n != i-1 {
			cases[j] = reports.Case{ID: c.ID, Title: c.Title, Area: c.Area, Behaviors: c.Behaviors, File: c.File,
				Line: c.Line, Outcome: reports.NotRun, Cause: reports.CauseDeselected}
		}
	}
	run := samples.Selected(selection, cases...)
	run.Suite, run.Target = whole.Suite, whole.Target
	run.Conformance.Behaviors[0].Level = whole.Conformance.Behaviors[0].Level
	return reports.NamedReport{fmt.Sprintf("%d.json", i), reports.New(run)}
}

func TestMergeShardsIsOneRun(t *testing.T) {
	cases := samples.Passing()
	cases[2].Outcome, cases[2].Cause = reports.NotRun, reports.CauseDeselected
	cases[2].Reason, cases[2].Start, cases[2].Duration = "not selected by --focus operations", time.Time{}, 0
	for name, run := range map[string]reports.Result{
		"conformant": samples.Run(samples.Passing()...), "partial": samples.Run(samples.Passing()[:2]...),
		"not conformant": samples.Run(samples.BadRun().Cases...),
		"focused":        samples.Selected(reports.Selection{Focus: "operations"}, cases...),
	} {
		for n := 2; n <= 6; n++ {
			t.Run(fmt.Sprintf("%s, %d shards", name, n), func(t *testing.T) {
				var parts []reports.NamedReport
				for i := n; i >= 1; i-- {
					p := shard(run, i, n)
					p.Report.Start = p.Report.Start.Add(time.Duration(i-1) * time.Minute)
					p.Report.End = p.Report.End.Add(-time.Duration(i-1) * time.Second)
					parts = append(parts, p)
				}
				got, err := reports.Merge(parts...)
				if err != nil {
					t.Fatal(err)
				}
				if diff := cmp.Diff(samples.JSON(t, reports.New(run)), samples.JSON(t, got)); diff != "" {
					t.Errorf("(-one run +merged):\n%s", diff)
				}
			})
		}
	}
}

func TestMergeOneReport(t *testing.T) {
	r := reports.New(samples.BadRun())
	got, err := reports.Merge(reports.NamedReport{"a.json", r})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(r, got); diff != "" {
		t.Error(diff)
	}
}

func TestMergeSomeShards(t *testing.T) {
	run := samples.Run(samples.Passing()...)
	two, err := reports.Merge(shard(run, 3, 3), shard(run, 1, 3))
	if err != nil {
		t.Fatal(err)
	}
	if two.ExitStatus != 3 || two.Error != "no report for 1 of 3 shards: 2" || two.Selection.Shard != "1/3,3/3" {
		t.Errorf("got %s", two.Summary)
	}
	if one, err := reports.Merge(shard(run, 1, 3)); one.Error != "no report for 2 of 3 shards: 2 to 3" {
		t.Errorf("got the error %v and %s", err, one.Summary)
	}
	all, err := reports.Merge(reports.NamedReport{"two", two}, shard(run, 2, 3))
	if err != nil {
		t.Fatal(err)
	}
	if all.Verdict != reports.VerdictConformant || all.Selection.Partial() {
		t.Errorf("got %s of %q", all.Verdict, all.Selection)
	}
}

func TestMergeInterrupted(t *testing.T) {
	run := samples.Run(samples.Passing()...)
	second := shard(run, 2, 2)
	second.Report.Error = "signal: interrupt"
	got, err := reports.Merge(shard(run, 1, 2), second)
	if err != nil {
		t.Fatal(err)
	}
	if got.Verdict != reports.VerdictError || got.Error != "signal: interrupt" {
		t.Errorf("got %s, interrupted %q", got.Verdict, got.Error)
	}
}

func TestMergeRejects(t *testing.T) {
	run := samples.Run(samples.Passing()...)
	one, two := shard(run, 1, 2), shard(run, 2, 2)
	changed := func(change func(*reports.Result)) reports.NamedReport {
		other := samples.Run(samples.Passing()...)
		change(&other)
		return shard(other, 2, 2)
	}
	again := one
	again.Name = "again.json"
	twice := two
	twice.Report.Cases = one.Report.Cases
	damaged := two
	damaged.Report.Selection.Shard = "two"

	for name, tc := range map[string]struct {
		parts []reports.NamedReport
		want  string
	}{
		"nothing": {nil, "no reports to merge"},
		"another target": {[]reports.NamedReport{one, changed(func(r *reports.Result) { r.Target.Name = "fakeapi" })},
			`1.json and 2.json cannot be merged: their target is different: "envtest" and "fakeapi"`},
		"another version": {[]reports.NamedReport{one, changed(func(r *reports.Result) { r.Target.Version = "v1.36.0" })},
			`their version is different: "v1.37.4" and "v1.36.0"`},
		"another server": {[]reports.NamedReport{one, changed(func(r *reports.Result) { r.Target.Server = "https://x" })},
			`their server is different: "" and "https://x"`},
		"another Gatehouse": {[]reports.NamedReport{one, changed(func(r *reports.Result) { r.Suite = "v0.2.0" })},
			`their version of Gatehouse is different: "v0.1.0" and "v0.2.0"`},
		"another focus": {[]reports.NamedReport{one, changed(func(r *reports.Result) { r.Selection.Focus = "x" })},
			`their --focus is different: "" and "x"`},
		"other labels": {[]reports.NamedReport{one, changed(func(r *reports.Result) { r.Selection.Labels = "x" })},
			`their --labels is different: "" and "x"`},
		"another list of behaviors": {[]reports.NamedReport{
			one, changed(func(r *reports.Result) { r.Conformance.Behaviors[0].Level = "may" })},
			`their lists of behaviors are different`},
		"a whole run":   {[]reports.NamedReport{one, {"whole.json", reports.New(run)}}, "whole.json is a complete run"},
		"a shard twice": {[]reports.NamedReport{one, again}, "shard 1/2 is in 1.json and in again.json"},
		"another number": {[]reports.NamedReport{one, shard(run, 3, 3)},
			"1.json is one of 2 shards, but 3.json is one of 3"},
		"a case executed twice": {[]reports.NamedReport{one, twice},
			"case matching-rules/operations/create has a result in 1.json and in 2.json"},
		"an invalid shard": {[]reports.NamedReport{one, damaged}, `2.json: shard "two": want I/N`},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := reports.Merge(tc.parts...)
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %v, want %s", err, tc.want)
			}
		})
	}
}

// lacking returns the cases of a run whose target can run only the first one.
func lacking(cause reports.NotRunCause) []reports.Case {
	cases := samples.Passing()
	for i := range cases[1:] {
		c := &cases[i+1]
		c.Outcome, c.Cause, c.Reason, c.Lacks = reports.NotRun, cause, "no hooks", "hooks"
	}
	return cases
}

func TestWhatTheTargetLacksIsOneGap(t *testing.T) {
	for _, cause := range []reports.NotRunCause{reports.CauseTarget, reports.CauseRoute, reports.CauseKind} {
		run := samples.Run(lacking(cause)...)
		if len(run.Gaps) != 1 || run.Gaps[0].Key != "gap target hooks" || len(run.Gaps[0].Items) == 0 {
			t.Errorf("%s: got the gaps %+v, want one with items", cause, run.Gaps)
		}
	}
}

// TestMergeAcceptsGapsThatNoShardHas has a behavior with a case in each shard.
func TestMergeAcceptsGapsThatNoShardHas(t *testing.T) {
	cases := samples.Passing()
	twin := cases[len(cases)-1]
	twin.Outcome, twin.Cause, twin.Reason, twin.Lacks = reports.NotRun, reports.CauseTarget, "no hooks", "hooks"
	cases[len(cases)-1] = twin
	twin.ID += "-twin"
	run := samples.Run(append(cases, twin)...)
	for key, want := range map[string]reports.Verdict{
		"gap target hooks": reports.VerdictPassed, "gap target controllers": reports.VerdictPartial,
	} {
		parts := []reports.NamedReport{shard(run, 1, 2), shard(run, 2, 2)}
		for i := range parts {
			if gaps := parts[i].Report.Gaps; len(gaps) > 0 {
				t.Fatalf("the shard has the gaps %v", gaps)
			}
			parts[i].Report.AcceptedGaps = map[string]string{key: "on purpose"}
		}
		if got, err := reports.Merge(parts...); err != nil || got.Verdict != want {
			t.Errorf("with %s, got %q and %v, want %s", key, got.Summary, err, want)
		}
	}
}
