package reports_test

import (
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

// newResult returns a result in which one of two webhooks may be a gap, with findings of some levels.
func newResult(hasGap bool, levels ...reports.Level) reports.Result {
	r := reports.Result{Unit: reports.KindWebhook, Start: samples.Start}
	var list reports.Checklist
	list.Check(reports.Item{Kind: reports.KindWebhook, Name: "a"})
	if hasGap {
		list.Add(reports.Item{Kind: reports.KindWebhook, Name: "b"}, reports.Gap{Reason: "not reached"})
	}
	r.AddChecklist(&list)
	for _, level := range levels {
		r.Add(reports.Rule{ID: "rule", Level: level}, reports.Finding{Key: string(level)})
	}
	return r
}

func TestVerdict(t *testing.T) {
	const failure, warning, note = reports.LevelFailure, reports.LevelWarning, reports.LevelNote
	with := func(r reports.Result, change func(*reports.Result)) reports.Result {
		change(&r)
		return r
	}
	strict := func(r *reports.Result) { r.Strict = true }
	onCluster := func(r *reports.Result) { r.Conformance.Profile = model.ProfileAPI }
	interrupted := func(r *reports.Result) { r.Error = "signal: interrupt\nmore" }
	unchecked := func(r *reports.Result) { r.Checked = []reports.Item{{Kind: reports.KindRule, Name: "rule"}} }
	accepted := func(r *reports.Result) {
		for i := range r.Findings {
			r.Findings[i].Accepted = "known"
		}
		for i := range r.Gaps {
			r.Gaps[i].Accepted = "known"
		}
	}
	failing, inError := samples.Passing(), samples.Passing()
	failing[0].Outcome, inError[0].Outcome = reports.Fail, reports.Error
	selection := reports.Selection{Focus: "x"}
	for _, tt := range []struct {
		result reports.Result
		status int
		want   string
	}{
		{newResult(false), 0, "passed: checked 1 of 1 webhook"},
		{newResult(false, note, warning), 0, "passed: 1 warning; checked 1 of 1 webhook"},
		{newResult(true, warning), 4, "partial: 1 warning, 1 gap; checked 1 of 2 webhooks"},
		{newResult(true, warning, failure), 1, "failed: 1 failure, 1 warning, 1 gap; checked 1 of 2 webhooks"},
		{with(newResult(false, note), strict), 0, "passed: checked 1 of 1 webhook"},
		{with(newResult(false, warning), strict), 1, "failed: 1 warning; checked 1 of 1 webhook (--strict)"},
		{with(newResult(true), strict), 1, "failed: 1 gap; checked 1 of 2 webhooks (--strict)"},
		{with(with(newResult(true, failure, warning), strict), accepted), 0,
			"passed: 3 accepted by the baseline; checked 1 of 2 webhooks"},
		{with(newResult(false), interrupted), 3, "error: checked 1 of 1 webhook (signal: interrupt)"},
		{with(with(newResult(true), strict), interrupted), 3, "error: 1 gap; checked 1 of 2 webhooks (signal: interrupt)"},
		{with(newResult(false, failure), interrupted), 1, "failed: 1 failure; checked 1 of 1 webhook (signal: interrupt)"},
		{with(newResult(true), unchecked), 3, "error: 1 gap; checked 0 of 1 webhook (nothing was checked)"},
		{with(with(newResult(true, failure), unchecked), accepted), 3,
			"error: 2 accepted by the baseline; checked 0 of 1 webhook (nothing was checked)"},
		{with(newResult(false), func(r *reports.Result) { r.Selection = selection }), 0,
			"passed: checked 1 of 1 webhook (not a full run: --focus x)"},

		{samples.Run(samples.Passing()...), 0, "conformant: checked 6 of 6 behaviors"},
		{with(samples.Run(samples.Passing()...), onCluster), 0,
			"conformant: checked 6 of 6 behaviors (only those that a client can observe)"},
		{samples.Run(samples.Passing()[:2]...), 4, "partial: 1 gap; checked 3 of 6 behaviors"},
		{samples.Selected(selection, samples.Passing()[:2]...), 0,
			"passed: checked 3 of 3 behaviors (not a full run: --focus x)"},
		{samples.Run(failing...), 1, "not conformant: 1 failure; checked 6 of 6 behaviors"},
		{with(samples.Run(failing...), accepted), 0,
			"passed: 1 accepted by the baseline; checked 6 of 6 behaviors"},
		{samples.FaultyRun(), 0, "conformant: 1 warning; checked 6 of 6 behaviors"},
		{with(samples.FaultyRun(), strict), 1, "failed: 1 warning; checked 6 of 6 behaviors (--strict)"},
		{samples.Run(inError...), 3,
			"error: 1 error, 1 gap; checked 4 of 6 behaviors"},
		{samples.Run(), 3, "error: 1 gap; checked 0 of 6 behaviors (nothing was checked)"},
		{samples.Run(append(samples.Passing(), samples.Passing()[0])...), 3,
			"error: checked 6 of 6 behaviors (case matching-rules/operations/create has two results)"},
		{samples.Run(append(samples.Passing(), samples.Result("x", 1, reports.Pass, "unknown"))...), 3,
			"error: checked 6 of 6 behaviors (case matching-rules/operations/x covers a behavior that " +
				"is not in behaviors.yaml)"},
	} {
		if got := reports.New(tt.result); got.Summary != tt.want || got.ExitStatus != tt.status {
			t.Errorf("got %q with status %d, want %q with %d", got.Summary, got.ExitStatus, tt.want, tt.status)
		}
	}
}

func TestChecklist(t *testing.T) {
	item := func(name string, requests int) reports.Item {
		return reports.Item{Kind: reports.KindFile, Name: name, Requests: requests}
	}
	var list reports.Checklist
	list.Add(item("forgotten", 0), reports.Gap{Reason: "unread"})
	list.Add(item("read", 0), reports.Gap{Reason: "unread"})
	list.Check(item("read", 1))
	list.Check(item("read", 2))
	list.Skip(item("half", 0), reports.Gap{Key: "shared", Reason: "a part"})
	list.Check(item("half", 1))
	list.Add(item("other", 0), reports.Gap{Key: "shared", Reason: "a part"})
	var got reports.Result
	got.AddChecklist(&list)
	want := reports.Result{Checked: []reports.Item{item("read", 3)}, Gaps: []reports.Gap{
		{Key: "gap file forgotten", Reason: "unread", Items: []reports.Item{item("forgotten", 0)}},
		{Key: "gap shared", Reason: "a part", Items: []reports.Item{item("half", 1), item("other", 0)}},
	}}
	if diff := gocmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestBehaviors(t *testing.T) {
	later := samples.Result("later", 90, reports.NotRun, "webhook.match.later")
	later.Cause = reports.CauseTarget
	run := samples.Run(append(samples.BadRun().Cases, later)...)
	var got []string
	for _, b := range run.Conformance.Behaviors {
		got = append(got, b.ID+" "+string(b.Verdict)+" "+b.Reason)
	}
	want := []string{
		"webhook.match.operations.create failed ",
		"webhook.match.scope.namespaced failed ",
		"webhook.match.wildcard failed ",
		"webhook.match.later not-applicable only in Kubernetes 1.40 and later",
		"webhook.order.by-name not-checked a case ended in an error",
		"webhook.order.parallel not-checked target cannot: nodes",
		"metrics.rejections not-checked no case covers this behavior",
	}
	if diff := gocmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	wantTotal := reports.Counts{
		CaseCounts:     reports.CaseCounts{Pass: 1, Fail: 2, NotRun: 2, Error: 1},
		BehaviorCounts: reports.BehaviorCounts{Failed: 3, NotChecked: 3, NotApplicable: 1},
	}
	if run.Conformance.Total != wantTotal {
		t.Errorf("got the counts %+v, want %+v", run.Conformance.Total, wantTotal)
	}
	// A case that has run counts more than the versions in behaviors.yaml.
	early := samples.Run(samples.Result("later", 1, reports.Pass, "webhook.match.later"))
	if b := early.Conformance.Behaviors[3]; b.Verdict != reports.Passed {
		t.Errorf("%s is %s", b.ID, b.Verdict)
	}
}
