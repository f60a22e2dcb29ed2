package reports

import (
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

func TestBehaviorVerdict(t *testing.T) {
	of := func(o Outcome) Case { return Case{Outcome: o} }
	notRun := func(c NotRunCause, reason string) Case { return Case{Outcome: NotRun, Cause: c, Reason: reason} }
	version := notRun(CauseVersion, "since 1.40")
	untested := func(o Outcome, id string) Case { return Case{Outcome: o, Untested: []string{id}} }
	const inSetup = "a case failed before it could test this behavior"

	for name, tc := range map[string]struct {
		covering []Case
		want     BehaviorVerdict
		reason   string
	}{
		"no case":                       {nil, NotChecked, "no case covers this behavior"},
		"one pass":                      {[]Case{of(Pass)}, Passed, ""},
		"a fail outweighs passes":       {[]Case{of(Pass), of(Fail), of(Pass)}, Failed, ""},
		"a fail outweighs an error":     {[]Case{of(Error), of(Fail)}, Failed, ""},
		"a pass beside a case not run":  {[]Case{notRun(CauseTarget, "x"), of(Pass)}, Passed, ""},
		"a pass beside an error":        {[]Case{of(Error), of(Pass)}, Passed, ""},
		"an error alone proves nothing": {[]Case{of(Error)}, NotChecked, "a case ended in an error"},
		"an error and another version":  {[]Case{version, of(Error)}, NotChecked, "a case ended in an error"},
		"the target cannot": {[]Case{notRun(CauseTarget, "target cannot: nodes")}, NotChecked,
			"target cannot: nodes"},
		"deselected, without a reason":    {[]Case{notRun(CauseDeselected, "")}, NotChecked, "deselected"},
		"interrupted":                     {[]Case{notRun(CauseInterrupted, "interrupted")}, NotChecked, "interrupted"},
		"no cause given":                  {[]Case{notRun("", "who knows")}, NotChecked, "who knows"},
		"all cases are of other versions": {[]Case{version, version}, NotApplicable, "since 1.40"},
		"one case is of this version": {[]Case{version, notRun(CauseTarget, "target cannot: audit")}, NotChecked,
			"target cannot: audit"},
		"a failed setup":                 {[]Case{untested(Fail, "b")}, NotChecked, inSetup},
		"a failed setup beside a pass":   {[]Case{of(Pass), untested(Fail, "b")}, NotChecked, inSetup},
		"a failed setup beside a fail":   {[]Case{untested(Fail, "b"), of(Fail)}, Failed, ""},
		"another behavior is not tested": {[]Case{untested(Fail, "other")}, Failed, ""},
		"a waived setup":                 {[]Case{untested(Optional, "b")}, IsOptional, ""},
		"a pass beside another version":  {[]Case{version, of(Pass)}, Passed, ""},
	} {
		t.Run(name, func(t *testing.T) {
			got, reason := behaviorVerdict("b", tc.covering)
			if got != tc.want || reason != tc.reason {
				t.Errorf("got %s (%s), want %s (%s)", got, reason, tc.want, tc.reason)
			}
		})
	}
}

func TestExclusion(t *testing.T) {
	since := model.Behavior{ID: "webhook.a", Since: "1.30"}
	until := model.Behavior{ID: "webhook.b", Until: "1.21"}
	for name, tc := range map[string]struct {
		behavior model.Behavior
		version  string
		want     string
	}{
		"always":                   {model.Behavior{ID: "webhook.c"}, "v1.37.4", ""},
		"before since":             {since, "v1.29.9", "only in Kubernetes 1.30 and later"},
		"at since":                 {since, "v1.30.0", ""},
		"a pre-release of since":   {since, "v1.30.0-alpha.1", ""},
		"after since, as a number": {since, "v1.100.0", ""},
		"at until, any patch":      {until, "v1.21.14", ""},
		"after until":              {until, "v1.22.0", "only in Kubernetes 1.21 and earlier"},
		"a vendor's version":       {until, "v1.22.3-gke.1+abc", "only in Kubernetes 1.21 and earlier"},
		"an unreadable version":    {since, "main", ""},
	} {
		t.Run(name, func(t *testing.T) {
			if got := exclusion(tc.behavior, TargetInfo{Version: tc.version}); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestExitStatus(t *testing.T) {
	for v, want := range map[Verdict]int{
		VerdictConformant: 0, VerdictPassed: 0, VerdictPartial: 4, VerdictNotConformant: 1, VerdictFailed: 1,
		VerdictError: 3,
		"":           3, "unheard-of": 3,
	} {
		if got := v.ExitStatus(); got != want {
			t.Errorf("%q: got %d, want %d", v, got, want)
		}
	}
}
