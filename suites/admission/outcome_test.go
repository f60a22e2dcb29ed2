package admission

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// ended returns a run that has ended at a place, such as steps[1] expect.code. Only a run with a path has a response.
func ended(ending runner.Ending, code int, place string) runner.Observation {
	step, path, _ := strings.Cut(place, " ")
	o := runner.Observation{Ending: ending, ErrorCode: code, HasWaited: true}
	o.Outcome, o.Failures = reports.Fail, []reports.Failure{{Step: step, Path: path, Message: string(ending)}}
	if ending != runner.Mismatch && path == "" {
		o.Outcome = reports.Error
	}
	return o
}

func with(o runner.Observation, change func(*runner.Observation)) runner.Observation {
	change(&o)
	return o
}

// TestDecide has a row for each waiver, and below it the nearest real bugs.
func TestDecide(t *testing.T) {
	type runs = []runner.Observation
	var (
		pass       = runner.Observation{Case: reports.Case{Outcome: reports.Pass}, Ending: runner.Passed}
		mismatch   = ended(runner.Mismatch, 0, "steps[1] expect.error")
		internal   = ended(runner.Crash, 500, "steps[1] expect")
		panicked   = ended(runner.Panic, 500, "steps[1] expect")
		call       = ended(runner.Mismatch, 500, "steps[1] expect")
		reset      = ended(runner.Crash, 0, "steps[1]") // or a write without effect
		dropped    = ended(runner.Dropped, 0, "steps[1]")
		noResponse = ended(runner.NoResponse, 0, "steps[1]")
		other      = ended(runner.OtherError, 0, "namespace")
		ofOwner    = runner.Observation{Case: reports.Case{Outcome: reports.NotRun, Cause: reports.CauseClusterRule}}
		unchecked  = with(mismatch, func(o *runner.Observation) { o.IsLast = true })
		noWait     = with(mismatch, func(o *runner.Observation) { o.HasWaited = false })
		inOutage   = func(o *runner.Observation) { o.HasSeenOutage = true }
		starting   = with(mismatch, inOutage)
		outage     = with(noResponse, inOutage)
		noStorage  = with(internal, inOutage)
		notFound   = with(ended(runner.Mismatch, 404, "steps[1] expect"), inOutage)
		cutOff     = runner.Observation{} // not a run: the suite is then interrupted, or loses the cluster
		twice      = with(mismatch, func(o *runner.Observation) {
			o.Failures = append(o.Failures, reports.Failure{Step: "steps[1]", Path: "expect.stored"})
		})

		own     = conditions{target: reports.TargetInfo{Version: "v1.34.3"}}
		exact   = conditions{target: own.target, isExact: true}
		fixed   = conditions{target: reports.TargetInfo{Version: "v1.35.0"}}
		cluster = conditions{target: own.target, isCluster: true}
		patient = conditions{target: own.target, isCluster: true, hasLongWaits: true}
		broken  = conditions{target: own.target, isCluster: true, confirmed: maxConfirmed}

		fault    = &model.Fault{ID: "bug", Fixed: []string{"1.35.0"}, AbsentOn: []string{"1.35.0"}}
		plain    = &format.LoadedCase{}
		faulty   = &format.LoadedCase{Fault: fault, FaultAt: []string{"steps[1].expect.error"}}
		crashing = &format.LoadedCase{Fault: fault, FaultAt: []string{"steps[1]"}}
		optional = optionalCase(t)
	)
	for _, tt := range []struct {
		name  string
		c     *format.LoadedCase
		known conditions
		runs  runs
		want  string
	}{
		{"no response, then a pass", plain, own, runs{noResponse, pass}, "pass with a note"},
		{"  no response twice", plain, own, runs{noResponse, noResponse}, "error with a note"},
		{"  but only with the configurations", plain, own, runs{dropped, dropped}, "fail"},
		{"a dropped request, then a pass", plain, own, runs{dropped, pass}, "pass with a note"},
		{"another step is dropped", plain, own, runs{dropped, ended(runner.Dropped, 0, "steps[0]")}, "error with a note"},
		{"  then a mismatch", plain, own, runs{noResponse, mismatch}, "fail with a note"},

		{"a 500, then passes", plain, own, runs{internal, pass, pass, pass}, "not-run unstable"},
		{"a failed call, then passes", plain, own, runs{call, pass, pass, pass}, "not-run unstable"},
		{"a reset, then passes", plain, own, runs{reset, pass, pass, pass}, "not-run unstable"},
		{"another error, then passes", plain, own, runs{other, pass, pass, pass}, "not-run unstable"},
		{"  a 500 again", plain, own, runs{internal, pass, pass, internal}, "fail"},
		{"a 500, no response, then passes", plain, own, runs{internal, noResponse, pass, pass, pass}, "not-run unstable"},
		{"a 500, a pass, then no response", plain, own, runs{internal, pass, noResponse, noResponse}, "not-run unstable"},
		{"a 500, then never a response", plain, own, runs{internal, noResponse, noResponse}, "error with a note"},
		{"a failed call, then never a response", plain, own, runs{call, noResponse, noResponse}, "error with a note"},
		{"a 500, then no write works", plain, cluster, runs{internal, other, other}, "error with a note"},
		{"a 500, then restarts", plain, cluster, runs{internal, outage, outage, outage}, "error with a note"},
		{"  a panic, then never a response", plain, own, runs{panicked, noResponse, noResponse}, "fail"},
		{"  a decision, then never a response", plain, cluster, runs{mismatch, noResponse, noResponse}, "fail"},
		{"  a reset, then never a response", plain, own, runs{reset, noResponse, noResponse}, "error with a note"},
		{"  a reset again", plain, own, runs{reset, pass, reset}, "fail"},
		{"  also without the configurations", plain, own, runs{other, other}, "error with a note"},

		{"a mismatch on a cluster, then passes", plain, cluster, runs{mismatch, pass, pass, pass}, "not-run short-waits"},
		{"the same, with nothing to wait for", plain, cluster, runs{noWait, pass, pass, pass}, "not-run unstable"},
		{"  a mismatch again", plain, cluster, runs{mismatch, pass, pass, mismatch}, "fail"},
		{"  on our own server", plain, own, runs{mismatch}, "fail"},
		{"  with long waits", plain, patient, runs{mismatch}, "fail"},
		{"  after many failures", plain, broken, runs{mismatch}, "fail"},
		{"  with an error after it", plain, cluster, runs{unchecked}, "fail"},

		{"a mismatch in an outage, then passes", plain, patient, runs{starting, pass, pass, pass}, "not-run unstable"},
		{"  also after the outage", plain, patient, runs{starting, mismatch}, "fail"},
		{"  while /readyz flaps", plain, cluster, runs{starting, starting}, "fail"},
		{"  and then only outages", plain, cluster, runs{starting, outage, outage}, "fail"},
		{"two outages", plain, cluster, runs{outage, outage, pass}, "pass with a note"},
		{"two outages with a 500", plain, cluster, runs{noStorage, noStorage, pass, pass, pass}, "not-run unstable"},
		{"two outages with a 404", plain, cluster, runs{notFound, notFound, pass, pass, pass}, "not-run unstable"},
		{"a late response and two outages", plain, cluster, runs{mismatch, outage, outage, pass, pass, pass},
			"not-run short-waits"},
		{"three outages", plain, cluster, runs{noStorage, outage, noStorage}, "error with a note"},

		{"expired credentials, or Ctrl-C", plain, cluster, runs{noResponse, cutOff}, "error"},
		{"after a mismatch", plain, cluster, runs{mismatch, cutOff}, "not-run unconfirmed"},
		{"in its repetition", plain, cluster, runs{mismatch, noResponse, cutOff}, "not-run unconfirmed"},
		{"  after the second mismatch", plain, cluster, runs{mismatch, mismatch, cutOff}, "fail"},

		{"the cluster's own policy", plain, cluster, runs{ofOwner}, "not-run cluster-rule"},
		{"  only in the second run", plain, cluster, runs{mismatch, ofOwner}, "fail"},

		{"a known fault", faulty, own, runs{mismatch}, "known-fault"},
		{"a known fault on a cluster", faulty, cluster, runs{mismatch, mismatch}, "known-fault"},
		{"  only once", faulty, cluster, runs{mismatch, pass, pass, pass}, "not-run short-waits"},
		{"a known fault that crashes", crashing, own, runs{reset, reset}, "known-fault"},
		{"a known fault that the vendor has fixed", faulty, own, runs{pass}, "pass"},
		{"  in an exact run", faulty, exact, runs{pass}, "fail"},
		{"  in a release with the fix", faulty, fixed, runs{mismatch}, "fail"},
		{"  in the setup", faulty, own, runs{ended(runner.Mismatch, 0, "setup[0]")}, "fail"},
		{"  in another step", faulty, own, runs{ended(runner.Mismatch, 0, "steps[0] expect.error")}, "fail"},
		{"  in another expectation", faulty, own, runs{ended(runner.Mismatch, 0, "steps[1] expect.calls")}, "fail"},
		{"  and also in another one", faulty, own, runs{twice}, "fail"},
		{"  before the request", crashing, own, runs{ended(runner.Mismatch, 0, "steps[1]")}, "fail"},
		{"  a crash instead", faulty, own, runs{reset, reset}, "fail"},

		{"an optional behavior", optional, own, runs{mismatch}, "optional"},
		{"an optional behavior and a failed call", optional, own, runs{call, call}, "optional"},
		{"an optional behavior on a cluster", optional, cluster, runs{mismatch, mismatch}, "optional"},
		{"  after many failures", optional, broken, runs{mismatch, mismatch}, "optional"},
		{"  only late", optional, cluster, runs{mismatch, pass, pass, pass}, "not-run short-waits"},
		{"  not repeated", optional, cluster, runs{mismatch, noResponse, noResponse}, "error with a note"},
		{"  in an exact run", optional, exact, runs{mismatch}, "fail"},
		{"  a 500", optional, own, runs{internal, internal}, "fail"},
		{"  a reset after the mismatch", optional, own, runs{unchecked}, "fail"},
		{"  a reset", optional, own, runs{reset, reset}, "fail"},
		{"  a 500, then the mismatch", optional, own, runs{internal, mismatch, mismatch, mismatch}, "not-run unstable"},
	} {
		h := history{c: tt.c, known: tt.known}
		var result reports.Case
		var isFinal bool
		for i, run := range tt.runs {
			if h.isCutOff {
				break
			} else if isFinal {
				t.Errorf("%s: the case ends after %d runs, want another run", tt.name, i)
			}
			h.runs, h.isCutOff = append(h.runs, run), i+1 < len(tt.runs) && tt.runs[i+1].Outcome == cutOff.Outcome
			result, isFinal = h.outcome()
		}
		got := strings.TrimSpace(fmt.Sprint(result.Outcome, " ", result.Cause))
		if len(result.Retries) > 0 {
			got += " with a note"
		}
		if !isFinal || got != tt.want {
			t.Errorf("%s: got %q (final: %t), want %q", tt.name, got, isFinal, tt.want)
		}
		if result.IsFlaky() && result.Failures[0] != tt.runs[0].Failures[0] {
			t.Errorf("%s: the evidence is %v, want the first response", tt.name, result.Failures[0])
		}
	}
}

func optionalCase(t *testing.T) *format.LoadedCase {
	set, err := format.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range set.Cases {
		if c.IsOptional() {
			return c
		}
	}
	t.Fatal("no case is optional")
	return nil
}

func TestCheckVersion(t *testing.T) {
	set, err := format.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	for server, isAccepted := range map[string]bool{"v1.21.0": false, "v1.29.14": false, "v1.30.0": true} {
		if err := checkVersion(reports.TargetInfo{Version: server}, set.Cases); (err == nil) != isAccepted {
			t.Errorf("%s: got the error %v", server, err)
		}
	}
	for server, need := range map[string]format.Need{
		"v1.21.2": format.NeedV1beta1Configurations, "v1.17.5": format.NeedLegacyWorkloads,
	} {
		isOther := func(c *format.LoadedCase) bool { return !slices.Contains(c.Needs, need) }
		selected := slices.DeleteFunc(slices.Clone(set.Cases), isOther)
		if err := checkVersion(reports.TargetInfo{Version: server}, selected); err != nil {
			t.Errorf("the cases with the need %s: %v", need, err)
		}
	}
}

func TestLongWaitsNeedACluster(t *testing.T) {
	_, err := newJob(Options{Target: target.Options{Name: target.FakeAPI}, LongWaits: true})
	if !errors.As(err, new(*reports.InputError)) || !strings.Contains(err.Error(), "--target kubeconfig") {
		t.Errorf("got %v, want an input error that names the right target", err)
	}
}
