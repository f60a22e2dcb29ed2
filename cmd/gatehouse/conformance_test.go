package main

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// caseSet returns a set of four cases in two areas.
func caseSet() *fixtures.Set {
	return &fixtures.Set{
		Ledger: &fixtures.Ledger{Areas: []fixtures.Area{{ID: "rules"}, {ID: "order"}},
			Behaviors: []fixtures.Behavior{{ID: "webhook.a", Level: fixtures.Must},
				{ID: "webhook.b", Level: fixtures.May}}},
		Cases: []*fixtures.LoadedCase{
			{ID: "rules/a/1", Area: "rules", Title: "the first", Behaviors: []string{"webhook.a"}},
			{ID: "rules/a/2", Area: "rules", Title: "the second", Behaviors: []string{"webhook.b"},
				Needs: []fixtures.Need{fixtures.NeedHooks}},
			{ID: "order/b/3", Area: "order", Title: "the third", Behaviors: []string{"webhook.a", "webhook.b"},
				Serial: true},
			{ID: "order/b/4", Area: "order", Title: "the fourth", Needs: []fixtures.Need{fixtures.NeedAudit}},
		},
	}
}

func ids(cases []*fixtures.LoadedCase) string {
	var list []string
	for _, c := range cases {
		list = append(list, c.ID[strings.LastIndex(c.ID, "/")+1:])
	}
	return strings.Join(list, " ")
}

func TestSelector(t *testing.T) {
	// Case 3 is serial, so it is distributed separately. Case 2 has no time and counts as the
	// average of 1 and 4.
	times := map[string]time.Duration{"rules/a/1": 1, "order/b/3": 50, "order/b/4": 5}
	for name, test := range map[string]struct {
		selection reports.Selection
		times     map[string]time.Duration
		want      string
	}{
		"everything":              {reports.Selection{}, nil, "1 2 3 4"},
		"focus on an id":          {reports.Selection{Focus: "^order/"}, nil, "3 4"},
		"focus on a title":        {reports.Selection{Focus: "first|third"}, nil, "1 3"},
		"area":                    {reports.Selection{Labels: "rules"}, nil, "1 2"},
		"behavior":                {reports.Selection{Labels: "webhook.b"}, nil, "2 3"},
		"level":                   {reports.Selection{Labels: "may"}, nil, "2 3"},
		"need":                    {reports.Selection{Labels: "hooks || audit"}, nil, "2 4"},
		"serial":                  {reports.Selection{Labels: "must && !serial"}, nil, "1"},
		"a label by expression":   {reports.Selection{Labels: "/^rul/"}, nil, "1 2"},
		"shard":                   {reports.Selection{Shard: "2/3"}, nil, "2"},
		"first shard":             {reports.Selection{Shard: "1/3"}, nil, "1 4"},
		"shard by times":          {reports.Selection{Shard: "1/2"}, times, "3 4"},
		"other shard by times":    {reports.Selection{Shard: "2/2"}, times, "1 2"},
		"times without shards":    {reports.Selection{}, times, "1 2 3 4"},
		"an empty shard":          {reports.Selection{Shard: "5/5"}, nil, ""},
		"focus, labels and shard": {reports.Selection{Focus: "the", Labels: "!rules", Shard: "2/2"}, nil, "4"},
		"nothing":                 {reports.Selection{Focus: "fifth"}, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := newSelector(test.selection, test.times)
			if err != nil {
				t.Fatal(err)
			}
			selected, err := s.selectCases(caseSet())
			if (err != nil) != (test.want == "") {
				t.Errorf("error %v", err)
			}
			if got := ids(selected); got != test.want {
				t.Errorf("selected %q, want %q", got, test.want)
			}
		})
	}
}

func TestConformanceUsage(t *testing.T) {
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(kubeconfig,
		[]byte(
			`{clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}], contexts: [{name: c, context: {cluster: c}}], current-context: c}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		args []string
		want string
	}{
		"unknown flag": {[]string{"--targets", "x"}, "unknown flag: --targets"},
		"argument":     {[]string{"fakeapi"}, `unknown command "fakeapi"`},
		"unknown target": {[]string{"--target", "kind"},
			`"kind" for "--target" flag: want fakeapi, envtest or kubeconfig`},
		"kubeconfig for another": {[]string{"--kubeconfig", "x"},
			"--kubeconfig works only with --target kubeconfig, not with fakeapi"},
		"hooks for another": {[]string{"--target", "envtest", "--hook-address", "x"},
			"--hook-address works only with --target kubeconfig, not with envtest"},
		"focus":  {[]string{"--focus", "("}, "--focus: error parsing regexp: missing closing ): `(`"},
		"labels": {[]string{"--labels", "a &&"}, `--labels is "a &&"`},
		"unknown label": {[]string{"--labels", "!seriel && must"},
			`--labels is "!seriel && must": unknown label "seriel"; did you mean "serial"?`},
		"near a target": {[]string{"--target", "envtests"},
			`want fakeapi, envtest or kubeconfig; did you mean "envtest"?`},
		"near an area": {[]string{"--focus", "^matching-rule/"},
			`--focus ^matching-rule/ selects none of the `},
		"near a flag": {[]string{"--tarjet", "x"}, `unknown flag: --tarjet; did you mean "--target"?`},
		"flavor": {[]string{"--junit-flavor", "gitlub"},
			`--junit-flavor is "gitlub": want portable, gitlab, github or testgrid; did you mean`},
		"missing known file": {[]string{"--known", "/nonexistent"}, "open /nonexistent"},
		"missing times file": {[]string{"--times", "/nonexistent"}, "open /nonexistent"},
		"nothing to watch": {[]string{"--watch"},
			"--watch: set --fixtures or --builtin to the directories to watch"},
		"shard": {[]string{"--shard", "3/2"}, `--shard: shard "3/2": want I/N`},
		"procs": {[]string{"--procs", "-1"}, "--procs is -1: want 1 or more"},
		"procs and one port": {[]string{"--target", "kubeconfig", "--kubeconfig", kubeconfig, "--hook-address",
			"h:1", "--procs", "2"}, "want 1, because --hook-address has ports"},
		"no kubeconfig": {[]string{"--target", "kubeconfig", "--kubeconfig", "/nonexistent"},
			"--target kubeconfig: stat /nonexistent"},
		"no context": {[]string{"--target", "kubeconfig", "--kubeconfig", kubeconfig, "--context", "d"},
			`--target kubeconfig: context "d" does not exist`},
		"nothing selected": {[]string{"--focus", "^no such case$"},
			"--focus ^no such case$ selects none of the "},
		"missing fixtures": {[]string{"--fixtures", "/nonexistent"}, "/nonexistent"},
	} {
		t.Run(name, func(t *testing.T) {
			var stdout, stderr bytes.Buffer
			if status := run(context.Background(), append([]string{"conformance"}, test.args...), &stdout,
				&stderr); status != exitUsage {
				t.Errorf("exit status %d, want %d", status, exitUsage)
			}
			if !strings.Contains(stderr.String(), test.want) {
				t.Errorf("stderr is %q, want it to contain %q", stderr.String(), test.want)
			}
		})
	}
}

func TestConformanceUnwritableOut(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var stdout, stderr bytes.Buffer
	status := run(context.Background(), []string{"conformance", "--out", filepath.Join(file, "out")}, &stdout, &stderr)
	if status != exitEnvironment || !strings.Contains(stderr.String(), "--out: ") {
		t.Errorf("exit status %d, stderr %q; want %d and an error about --out", status, stderr.String(),
			exitEnvironment)
	}
	if strings.Contains(stderr.String(), "starting") {
		t.Error("the target was started, although the reports cannot be written")
	}
}

func TestComplete(t *testing.T) {
	set := caseSet()
	c := &conformance{set: set, selected: set.Cases[:2],
		flags: conformanceFlags{selection: reports.Selection{Focus: "rules"}}}
	got := map[string]string{}
	for _, r := range c.complete(map[string]reports.Result{"rules/a/1": {ID: "rules/a/1", Outcome: reports.Pass}},
		"why it ended\nat length") {
		got[r.ID] = string(r.Outcome) + " " + string(r.Cause) + " " + r.Reason
	}
	want := map[string]string{
		"rules/a/1": "pass  ",
		"rules/a/2": "not-run interrupted why it ended",
		"order/b/3": "not-run deselected not selected by --focus rules",
		"order/b/4": "not-run deselected not selected by --focus rules",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("results (-want +got):\n%s", diff)
	}
}

func TestBalance(t *testing.T) {
	times := map[string]time.Duration{"rules/a/1": 9, "order/b/3": 3, "order/b/4": 4}
	for _, test := range []struct {
		cases, groups int
		want          []string
	}{
		{4, 2, []string{"1 3", "2 4"}}, // 2 has no time and counts as 5, the average
		{4, 3, []string{"1", "2", "3 4"}},
		{2, 3, []string{"1", "2", ""}},
	} {
		var got []string
		for _, group := range balance(caseSet().Cases[:test.cases], times, test.groups) {
			got = append(got, ids(group))
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%d cases for %d: %q, want %q", test.cases, test.groups, got, test.want)
		}
	}
}

// start is the start time of the runs in these tests.
var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// TestProgressLeft checks the estimate of the remaining time, which depends on the times of the
// finished cases and of earlier runs.
func TestProgressLeft(t *testing.T) {
	cases := caseSet().Cases
	times := map[string]time.Duration{"rules/a/1": 2 * time.Second, "rules/a/2": 4 * time.Second,
		"order/b/3": 5 * time.Second, "order/b/4": 9 * time.Second}
	for name, test := range map[string]struct {
		times map[string]time.Duration
		done  int
		after time.Duration
		want  string
	}{
		"nothing is done":  {nil, 0, time.Minute, "0 of 4 cases"},
		"at the beginning": {nil, 1, 900 * time.Millisecond, "1 of 4 cases"},
		"in equal parts":   {nil, 1, 10 * time.Second, "1 of 4 cases, about 30s left"},
		"by their times":   {times, 1, 10 * time.Second, "1 of 4 cases, about 1m30s left"},
		"further":          {times, 2, 12 * time.Second, "2 of 4 cases, about 28s left"},
		"some have no times": {map[string]time.Duration{"rules/a/1": time.Second}, 1, 10 * time.Second,
			"1 of 4 cases, about 30s left"},
		"all are done": {times, 4, 20 * time.Second, "4 of 4 cases, about 0s left"},
	} {
		t.Run(name, func(t *testing.T) {
			now := start
			p := newProgress(io.Discard, cases, test.times)
			p.now = func() time.Time { return now }
			p.Started(cases[0].ID)
			for _, c := range cases[:test.done] {
				p.Finished(reports.Result{ID: c.ID, Outcome: reports.Pass})
			}
			now = now.Add(test.after)
			if got := p.status(); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestProgress(t *testing.T) {
	failed := reports.Result{ID: "a/b/c", Outcome: reports.Fail,
		Failures: []reports.Failure{{Message: "is absent\nat length"}}}
	for name, test := range map[string]struct {
		progress progress
		want     string
	}{
		"plain lines": {progress{},
			"go\n1 of 3 cases\nFAIL a/b/c: is absent\n2 of 3 cases, 1 not as expected\n"},
		"a terminal": {progress{terminal: true, width: 20},
			"\r\x1b[Kgo\n\r\x1b[K0 of 3 cases" + "\r\x1b[K0 of 3 cases  a/b/c" +
				"\r\x1b[K1 of 3 cases  a/b/c" + "\r\x1b[K1 of 3 cases  a/b/c" + "\r\x1b[K1 of 3 cases  a/b/c" +
				"\r\x1b[KFAIL a/b/c: is absent\n\r\x1b[K2 of 3 cases, 1 not" + "\r\x1b[K2 of 3 cases, 1 not" + "\r\x1b[K"},
		"colors": {progress{color: true},
			"go\n1 of 3 cases\n\x1b[31mFAIL\x1b[0m a/b/c: is absent\n2 of 3 cases, 1 not as expected\n"},
	} {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer
			p := test.progress
			p.out, p.total, p.now = &out, 3, func() time.Time { return start }
			p.Print("go")
			p.Started("a/b/c")
			p.Finished(reports.Result{ID: "a/b/b", Outcome: reports.Pass})
			p.ticks = plainTicks - 1
			p.Tick()
			p.ticks = plainTicks - 1
			p.Tick() // nothing new
			p.Finished(failed)
			p.ticks = plainTicks - 1
			p.Tick()
			p.end()
			if diff := cmp.Diff(test.want, out.String()); diff != "" {
				t.Errorf("written (-want +got):\n%s", diff)
			}
		})
	}
}
