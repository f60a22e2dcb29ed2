package reports

import (
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

func TestBehaviorVerdict(t *testing.T) {
	of := func(o Outcome) Result { return Result{Outcome: o} }
	notRun := func(c NotRunCause, reason string) Result { return Result{Outcome: NotRun, Cause: c, Reason: reason} }
	version := notRun(CauseVersion, "since 1.40")

	for name, tc := range map[string]struct {
		covering []Result
		want     BehaviorVerdict
		reason   string
	}{
		"no case":                       {nil, Unproven, "no case"},
		"one pass":                      {[]Result{of(Pass)}, Held, ""},
		"a fail outweighs passes":       {[]Result{of(Pass), of(Fail), of(Pass)}, Failed, ""},
		"a known failure is a failure":  {[]Result{of(Pass), of(KnownFail)}, Failed, ""},
		"a fail outweighs an error":     {[]Result{of(Error), of(Fail)}, Failed, ""},
		"a pass beside a case not run":  {[]Result{notRun(CauseTarget, "x"), of(Pass)}, Held, ""},
		"a pass beside an error":        {[]Result{of(Error), of(Pass)}, Held, ""},
		"an error alone proves nothing": {[]Result{of(Error)}, Unproven, "error"},
		"an error and another version":  {[]Result{version, of(Error)}, Unproven, "error"},
		"the target cannot": {[]Result{notRun(CauseTarget, "target cannot: nodes")}, Unproven,
			"target cannot: nodes"},
		"deselected, without a reason":    {[]Result{notRun(CauseDeselected, "")}, Unproven, "deselected"},
		"interrupted":                     {[]Result{notRun(CauseInterrupted, "interrupted")}, Unproven, "interrupted"},
		"no cause given":                  {[]Result{notRun("", "who knows")}, Unproven, "who knows"},
		"all cases are of other versions": {[]Result{version, version}, NotApplicable, "since 1.40"},
		"one case is of this version": {[]Result{version, notRun(CauseTarget, "target cannot: audit")}, Unproven,
			"target cannot: audit"},
		"a pass beside another version": {[]Result{version, of(Pass)}, Held, ""},
	} {
		t.Run(name, func(t *testing.T) {
			got, reason := behaviorVerdict(tc.covering)
			if got != tc.want || reason != tc.reason {
				t.Errorf("got %s (%s), want %s (%s)", got, reason, tc.want, tc.reason)
			}
		})
	}
}

func TestExclusion(t *testing.T) {
	since := format.Behavior{ID: "webhook.a", Since: "1.30"}
	until := format.Behavior{ID: "webhook.b", Until: "1.21"}
	for name, tc := range map[string]struct {
		behavior format.Behavior
		version  string
		want     string
	}{
		"always":                   {format.Behavior{ID: "webhook.c"}, "v1.37.3", ""},
		"before since":             {since, "v1.29.9", "only in Kubernetes 1.30 and later"},
		"at since":                 {since, "v1.30.0", ""},
		"a pre-release of since":   {since, "v1.30.0-alpha.1", ""},
		"after since, as a number": {since, "v1.100.0", ""},
		"at until, any patch":      {until, "v1.21.14", ""},
		"after until":              {until, "v1.22.0", "only in Kubernetes 1.21 and earlier"},
		"a vendor's version":       {until, "v1.22.3-gke.1+abc", "only in Kubernetes 1.21 and earlier"},
		"an unreadable version":    {since, "main", ""},
		"what webhooks owe": {format.Behavior{ID: "contract.uid"}, "v1.37.3",
			"applies to webhooks, not to API servers"},
		"what webhooks owe, version ?": {format.Behavior{ID: "contract.uid"}, "",
			"applies to webhooks, not to API servers"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := exclusion(tc.behavior, TargetInfo{Version: tc.version}, false); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestExitStatus(t *testing.T) {
	for v, want := range map[Verdict]int{
		Conformant: 0, ConformantWithKnownFailures: 0, Partial: 0, NotConformant: 1, Inconclusive: 3,
		"": 3, "unheard-of": 3,
	} {
		if got := v.ExitStatus(); got != want {
			t.Errorf("%q: got %d, want %d", v, got, want)
		}
	}
}
