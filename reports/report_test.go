package reports_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

func TestNewCounts(t *testing.T) {
	r := reports.New(samples.BadRun())
	type row struct {
		id     string
		counts reports.Counts
	}
	var got []row
	for _, a := range r.Areas {
		got = append(got, row{a.ID, a.Counts})
	}
	got = append(got, row{"total", r.Total})
	want := []row{
		{"matching-rules", reports.Counts{reports.CaseCounts{Pass: 1, Fail: 1, KnownFail: 1, NotRun: 1, Error: 1},
			reports.BehaviorCounts{Failed: 3, NotApplicable: 1}}},
		{"invocation-order", reports.Counts{reports.CaseCounts{}, reports.BehaviorCounts{Unproven: 2}}},
		{"webhook-contract", reports.Counts{reports.CaseCounts{}, reports.BehaviorCounts{NotApplicable: 1}}},
		{"total", reports.Counts{reports.CaseCounts{Pass: 1, Fail: 1, KnownFail: 1, NotRun: 1, Error: 1},
			reports.BehaviorCounts{Failed: 3, Unproven: 2, NotApplicable: 2}}},
	}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(row{})); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if c := r.Total.CaseCounts; c.All() != len(r.Results) || c.Executed() != 3 {
		t.Errorf("%d cases, %d executed", c.All(), c.Executed())
	}
	if b := r.Total.BehaviorCounts; b.All() != len(r.Behaviors) || b.Applicable() != 5 {
		t.Errorf("%d behaviors, %d apply", b.All(), b.Applicable())
	}
}

func TestNewCoverage(t *testing.T) {
	documented, observed := format.Documented, format.Observed
	want := []reports.Coverage{
		{documented, format.Must, reports.BehaviorCounts{Held: 2, NotApplicable: 2}},
		{documented, format.Should, reports.BehaviorCounts{}},
		{documented, format.May, reports.BehaviorCounts{Unproven: 1}},
		{observed, format.Must, reports.BehaviorCounts{Held: 1}},
		{observed, format.Should, reports.BehaviorCounts{Unproven: 1}},
		{observed, format.May, reports.BehaviorCounts{}},
	}
	if diff := cmp.Diff(want, reports.New(samples.Run(samples.Passing()...)).Coverage); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestNewOrder(t *testing.T) {
	run := samples.Run(samples.Passing()...)
	stranger := reports.Result{ID: "zoo/a/b", Area: "zoo", Outcome: reports.Pass}
	run.Results = append([]reports.Result{stranger}, run.Results...)
	slices.Reverse(run.Results)
	r := reports.New(run)
	var ids, areas []string
	for _, result := range r.Results {
		ids = append(ids, result.ID)
	}
	for _, a := range r.Areas {
		areas = append(areas, a.ID)
	}
	if want := []string{"matching-rules/operations/create", "matching-rules/operations/namespaced",
		"invocation-order/names/by-name", "zoo/a/b"}; !slices.Equal(ids, want) {
		t.Errorf("results %q, want %q", ids, want)
	}
	if want := []string{"matching-rules", "invocation-order", "webhook-contract", "zoo"}; !slices.Equal(areas, want) {
		t.Errorf("areas %q, want %q", areas, want)
	}
}

// TestNewIsPure checks that New does not change the run, and that the report does not depend on the
// time zone.
func TestNewIsPure(t *testing.T) {
	run, same := samples.BadRun(), samples.BadRun()
	slices.Reverse(run.Results)
	slices.Reverse(same.Results)
	zone := time.FixedZone("NPT", 5*3600+45*60)
	r := reports.New(run)
	if diff := cmp.Diff(same, run); diff != "" {
		t.Errorf("New changed the run (-before +after):\n%s", diff)
	}
	run.Start, run.End = run.Start.In(zone), run.End.In(zone)
	for i := range run.Results {
		run.Results[i].Start = run.Results[i].Start.In(zone)
	}
	one, other := samples.JSON(t, r), samples.JSON(t, reports.New(run))
	if diff := cmp.Diff(string(one), string(other)); diff != "" {
		t.Errorf("the time zone shows (-UTC +NPT):\n%s", diff)
	}
}

// TestVerdict checks the verdict for each kind of run.
func TestVerdict(t *testing.T) {
	with := func(changes ...func(*reports.Run)) reports.Run {
		run := samples.Run(samples.Passing()...)
		for _, change := range changes {
			change(&run)
		}
		return run
	}
	outcome := func(i int, o reports.Outcome) func(*reports.Run) {
		return func(r *reports.Run) { r.Results[i].Outcome = o }
	}
	known := func(id, expires string) func(*reports.Run) {
		return func(r *reports.Run) {
			r.Known = append(r.Known, reports.KnownFailure{ID: id, Reason: "because", Expires: expires})
		}
	}
	notRun := func(i int, c reports.NotRunCause) func(*reports.Run) {
		return func(r *reports.Run) { r.Results[i].Outcome, r.Results[i].Cause = reports.NotRun, c }
	}
	selected := func(s reports.Selection) func(*reports.Run) { return func(r *reports.Run) { r.Selection = s } }
	interrupted := func(r *reports.Run) { r.Interrupted = "signal: interrupt" }
	const first = "matching-rules/operations/create"
	second := samples.Passing()[1].ID

	for name, tc := range map[string]struct {
		run     reports.Run
		verdict reports.Verdict
		exit    int
		reasons []string
	}{
		"all held": {with(), reports.Conformant, 0, []string{}},
		"a must behavior failed": {
			with(outcome(0, reports.Fail)), reports.NotConformant, 1, []string{"1 case failed: " + first},
		},
		"a should behavior failed": {
			with(func(r *reports.Run) {
				r.Results = append(r.Results, samples.Result("wildcard", 70, reports.Fail, "webhook.match.wildcard"))
			}),
			reports.NotConformant, 1, []string{"1 case failed: matching-rules/operations/wildcard"},
		},
		"should and may behaviors are unproven": {
			with(func(r *reports.Run) {
				r.Results = append(r.Results, reports.Result{ID: "x", Area: "matching-rules",
					Behaviors: []string{"webhook.match.wildcard"}, Outcome: reports.NotRun, Cause: reports.CauseTarget})
			}), reports.Conformant, 0, []string{},
		},
		"a known failure": {
			with(outcome(0, reports.Fail), known(first, "2026-12-31")), reports.ConformantWithKnownFailures, 0,
			[]string{"1 known failure"},
		},
		"an expired known failure": {
			with(outcome(0, reports.Fail), known(first, "2025-12-31")), reports.NotConformant, 1,
			[]string{"1 case failed: " + first},
		},
		"an unexpected pass": {
			with(known(first, "2026-12-31")), reports.NotConformant, 1, []string{"1 case failed: " + first},
		},
		"a known failure that names a case that does not exist": {
			with(known("matching-rules/operations/gone", "2026-12-31")), reports.NotConformant, 1,
			[]string{"the known failure matching-rules/operations/gone names a case that does not exist"},
		},
		"a known failure whose case was not selected": {
			with(selected(reports.Selection{Focus: "x"}), known("matching-rules/operations/gone", "2026-12-31")),
			reports.Partial, 0,
			[]string{"only part of the cases was selected: --focus x"},
		},
		"a case ended in an error": {
			with(outcome(0, reports.Error)), reports.Inconclusive, 3, []string{"1 case ended in an error: " + first,
				"1 must behavior is unproven"},
		},
		"an error that is listed as known": {
			with(outcome(0, reports.Error), known(first, "2026-12-31")), reports.Inconclusive, 3,
			[]string{"1 case ended in an error: " + first, "1 must behavior is unproven"},
		},
		"a failure and an error": {
			with(outcome(0, reports.Fail), outcome(1, reports.Error)), reports.NotConformant, 1,
			[]string{"1 case failed: " + first, "1 case ended in an error: " + second, "1 must behavior is unproven"},
		},
		"interrupted, all that ran passed": {
			with(interrupted, notRun(1, reports.CauseInterrupted)), reports.Inconclusive, 3,
			[]string{"the run was interrupted: signal: interrupt", "1 must behavior is unproven"},
		},
		"interrupted after a failure": {
			with(interrupted, outcome(0, reports.Fail)), reports.NotConformant, 1, []string{"1 case failed: " + first,
				"the run was interrupted: signal: interrupt"},
		},
		"a selection": {
			with(selected(reports.Selection{Labels: "area:x"})), reports.Partial, 0,
			[]string{"only part of the cases was selected: --labels area:x"},
		},
		"a shard with a failure": {
			with(selected(reports.Selection{Shard: "1/2"}), outcome(0, reports.Fail)), reports.NotConformant, 1,
			[]string{"1 case failed: " + first, "only part of the cases was selected: --shard 1/2"},
		},
		"a selection with a known failure": {
			with(selected(reports.Selection{Shard: "1/2"}), outcome(0, reports.Fail), known(first, "2026-12-31")),
			reports.Partial, 0,
			[]string{"only part of the cases was selected: --shard 1/2", "1 known failure"},
		},
		"the target cannot show a must behavior": {
			with(notRun(0, reports.CauseTarget)), reports.Partial, 0, []string{"1 must behavior is unproven"},
		},
		"a must behavior has no case": {
			with(func(r *reports.Run) { r.Results = r.Results[:1] }), reports.Partial, 0,
			[]string{"2 must behaviors are unproven (2 without a case)"},
		},
		"the version does not have a must behavior": {
			with(notRun(0, reports.CauseVersion)), reports.Conformant, 0, []string{},
		},
		"more cases failed than a reason names": {
			with(func(r *reports.Run) {
				for _, id := range []string{"e", "d", "c", "b"} {
					r.Results = append(r.Results, reports.Result{ID: id, Area: "matching-rules",
						Behaviors: []string{"webhook.match.wildcard"}, Outcome: reports.Fail})
				}
			}), reports.NotConformant, 1, []string{"4 cases failed: b, c, d and 1 more"},
		},
		"nothing ran": {
			with(func(r *reports.Run) { r.Results = nil }), reports.Inconclusive, 3,
			[]string{"no case was executed", "3 must behaviors are unproven (3 without a case)"},
		},
		"nothing was executed": {
			with(notRun(0, reports.CauseVersion), notRun(1, reports.CauseVersion), notRun(2, reports.CauseVersion)),
			reports.Inconclusive, 3,
			[]string{"no case was executed"},
		},
		"nothing was executed of a selection": {
			with(selected(reports.Selection{Focus: "typo"}), notRun(0, reports.CauseDeselected),
				notRun(1, reports.CauseDeselected),
				notRun(2, reports.CauseDeselected)), reports.Inconclusive, 3,
			[]string{"no case was executed", "only part of the cases was selected: --focus typo",
				"3 must behaviors are unproven"},
		},
		"two results of one case": {
			with(func(r *reports.Run) { r.Results[1].ID = first }), reports.Inconclusive, 3,
			[]string{"case " + first + " has two results"},
		},
		"two results of one case outweigh a failure": {
			with(outcome(0, reports.Fail), func(r *reports.Run) { r.Results[1].ID = first }), reports.Inconclusive, 3,
			[]string{"case " + first + " has two results", "1 case failed: " + first},
		},
		"a behavior that the ledger does not know": {
			with(func(r *reports.Run) { r.Results[0].Behaviors = append(r.Results[0].Behaviors, "webhook.unknown") }),
			reports.Inconclusive, 3,
			[]string{"case " + first + " covers webhook.unknown, which is not in the ledger"},
		},
		"an outcome that does not exist": {
			with(func(r *reports.Run) { r.Results = append(r.Results, samples.Result("odd", 80, "flaky")) }),
			reports.Inconclusive, 3,
			[]string{`case matching-rules/operations/odd has the unknown outcome "flaky"`},
		},
		"a ledger with an id twice": {
			with(func(r *reports.Run) { r.Ledger.Behaviors = append(r.Ledger.Behaviors, r.Ledger.Behaviors[0]) }),
			reports.Inconclusive, 3,
			[]string{"behavior webhook.match.operations.create is in the ledger twice"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := reports.New(tc.run)
			if got.Verdict != tc.verdict || got.ExitStatus != tc.exit {
				t.Errorf("got %q with exit status %d, want %q with %d", got.Verdict, got.ExitStatus, tc.verdict,
					tc.exit)
			}
			if diff := cmp.Diff(tc.reasons, got.Reasons); diff != "" {
				t.Errorf("reasons (-want +got):\n%s", diff)
			}
		})
	}
}

func TestBehaviors(t *testing.T) {
	run := samples.BadRun()
	later := samples.Result("later", 90, reports.NotRun, "webhook.match.later")
	later.Cause = reports.CauseTarget
	run.Results = append(run.Results, later)
	var got []string
	for _, b := range reports.New(run).Behaviors {
		got = append(got, b.ID+" "+string(b.Verdict)+" "+b.Reason)
	}
	want := []string{
		"webhook.match.operations.create failed ",
		"webhook.match.scope.namespaced failed ",
		"webhook.match.wildcard failed ",
		"webhook.match.later not-applicable only in Kubernetes 1.40 and later",
		"webhook.order.by-name unproven error",
		"webhook.order.parallel unproven target cannot: nodes",
		"contract.uid.echoed not-applicable applies to webhooks, not to API servers",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%q\nwant\n%q", got, want)
	}
}

// TestBehaviorsEvidence checks that the results of cases take precedence over the versions in the
// ledger.
func TestBehaviorsEvidence(t *testing.T) {
	run := samples.Run(
		samples.Result("later", 1, reports.Pass, "webhook.match.later"),
		samples.Result("contract", 2, reports.Fail, "contract.uid.echoed"),
	)
	for _, b := range reports.New(run).Behaviors {
		want, ok := map[string]reports.BehaviorVerdict{"webhook.match.later": reports.Held,
			"contract.uid.echoed": reports.Failed}[b.ID]
		if ok && (b.Verdict != want || b.Reason != "") {
			t.Errorf("%s: got %s (%s), want %s", b.ID, b.Verdict, b.Reason, want)
		}
	}
}

// TestVerdictOfWebhookCheck checks that warnings do not affect the verdict, that an unchecked rule
// makes it partial only if the rule is a must, and that rules that do not apply are ignored.
func TestVerdictOfWebhookCheck(t *testing.T) {
	only := func(keep ...string) reports.Report {
		run := samples.WebhookRun()
		var results []reports.Result
		for _, r := range run.Results {
			for _, id := range keep {
				if r.Behaviors[0] == "contract."+id {
					results = append(results, r)
				}
			}
		}
		run.Results = results
		return reports.New(run)
	}
	for _, test := range []struct {
		keep []string
		want reports.Verdict
	}{
		{[]string{"response.uid-echoed", "registration.timeout-small"}, reports.NotConformant},
		{[]string{"registration.timeout-small", "registration.fully-qualified-name", "requests.delete"},
			reports.Conformant},
		{[]string{"registration.fully-qualified-name", "time.memory"}, reports.Conformant},
		{[]string{"requests.delete"}, reports.Inconclusive},
	} {
		if r := only(test.keep...); r.Verdict != test.want {
			t.Errorf("%q: verdict %s, want %s: %q", test.keep, r.Verdict, test.want, r.Reasons)
		}
	}
	must := samples.WebhookRun()
	must.Results[0].Outcome, must.Results[0].Cause, must.Results[0].Failures = reports.NotRun, reports.CauseTarget, nil
	if r := reports.New(must); r.Verdict != reports.Partial {
		t.Errorf("a must rule that was not checked: verdict %s, want %s", r.Verdict, reports.Partial)
	}
	r := reports.New(samples.WebhookRun())
	if r.Total.CaseCounts.Warn != 1 || r.Total.CaseCounts.Executed() != 3 {
		t.Errorf("counts %+v", r.Total.CaseCounts)
	}
	known := samples.WebhookRun()
	known.Known = []reports.KnownFailure{{ID: "webhook-contract/registration/timeout-small", Reason: "slow",
		Expires: "2026-12-31"}}
	if r := reports.New(known); r.Total.CaseCounts.KnownFail != 1 || r.Total.CaseCounts.Warn != 0 {
		t.Errorf("a warning that is skipped still warns: %+v", r.Total.CaseCounts)
	}
}

func TestPolicyVerdict(t *testing.T) {
	passing := func(run reports.Run) reports.Run {
		run.Results = slices.DeleteFunc(run.Results, func(r reports.Result) bool { return r.Outcome == reports.Fail })
		return run
	}
	selected := passing(samples.PolicyRun(90))
	selected.Selection.Focus = "x"
	interrupted := passing(samples.PolicyRun(0))
	interrupted.Interrupted = "signal"
	none := samples.PolicyRun(0)
	none.Results = nil
	known := samples.PolicyRun(0)
	known.Known = []reports.KnownFailure{{ID: "policies/owner/test/wrong", Reason: "a bug", Expires: "2026-12-31"}}
	without := func(coverageMin int) reports.Run {
		return reports.Run{Ledger: &format.Ledger{}, Results: []reports.Result{{ID: "a", Outcome: reports.Pass}},
			Kind:        reports.KindPolicy,
			PolicyTests: &reports.PolicyTests{CoverageMin: coverageMin}}
	}
	for name, tt := range map[string]struct {
		run     reports.Run
		verdict reports.Verdict
		status  int
		reason  string // the first reason
	}{
		"all passed":           {passing(samples.PolicyRun(0)), reports.TestsPassed, 0, ""},
		"just enough coverage": {passing(samples.PolicyRun(57)), reports.TestsPassed, 0, ""},
		"too little coverage": {passing(samples.PolicyRun(58)), reports.TestsFailed, 1,
			"expression coverage is 57%, but at least 58% is required"},
		"a case failed": {samples.PolicyRun(0), reports.TestsFailed, 1,
			"1 case failed: policies/owner/test/wrong"},
		"a known failure":            {known, reports.TestsPassed, 0, "1 known failure"},
		"a selection covers no less": {selected, reports.Partial, 0, "only part of the cases was selected: --focus x"},
		"interrupted":                {interrupted, reports.Inconclusive, 3, "the run was interrupted: signal"},
		"none was executed":          {none, reports.Inconclusive, 3, "no case was executed"},
		"no policies, none wanted":   {without(0), reports.TestsPassed, 0, ""},
		"no policies, where some were": {without(1), reports.TestsFailed, 1,
			"the manifests contain no expressions, but a coverage of at least 1% is required"},
	} {
		t.Run(name, func(t *testing.T) {
			r := reports.New(tt.run)
			if r.Verdict != tt.verdict || r.ExitStatus != tt.status ||
				tt.reason != strings.Join(r.Reasons[:min(len(r.Reasons), 1)], "") {
				t.Errorf("%s, %d, %q; want %s, %d, %q", r.Verdict, r.ExitStatus, r.Reasons, tt.verdict, tt.status,
					tt.reason)
			}
		})
	}
}
