package admission

import (
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// These tests check that a bug fails the behavior that it is about, and few others.

func TestBugFailsItsBehavior(t *testing.T) {
	t.Parallel()
	type bug struct {
		handle       middleware
		focus, fails string
	}
	runEach(t, map[string]bug{
		"policies skip webhook configurations": {
			skippingAdmission(requestFor(`POST .*webhookconfigurations$`)),
			"^self-protection/policies/validating-policy", "vap.self-protection.webhook-configurations-not-exempt",
		},
		"variables have no types": {
			rewriting(`"expression":"1"`, `"expression":"dyn(1)"`),
			"^vap-variables/undeclared/", "vap.config.variables.typed-across-expressions",
		},
		"CRDs have no validation rules": {
			rewriting(`"rule":"[^"]*"`, `"rule":"true"`),
			"^custom-resources/known-faults/(set-with-other-items|object-with-null)$", "crd.rules.equality",
		},
		"rules have no cost": {
			rewriting(`"rule":"[^"]*"`, `"rule":"true"`),
			"^custom-resources/known-faults/cost-of-url$", "crd.rules.cost-of-url-parts",
		},
		"variables are not evaluated": {
			rewriting(`"expression":"[^"]*variables[^"]*"`, `"expression":"true"`),
			"^vap-variables/values/types$", "vap.variables.any-type",
		},
	}, func(t *testing.T, b bug) {
		got := startCluster(t, fakeapi.Options{}, b.handle).expect(t, "--focus "+b.focus, reports.VerdictNotConformant)
		expectList(t, "failed behaviors", behaviorsWith(got.report, reports.Failed), b.fails)
	})
}

func TestMismatchFailsFewBehaviors(t *testing.T) {
	const limit = 10
	set, err := format.Builtin()
	check(t, err)
	// A proxy cannot plant the bugs that these cases are about.
	want := map[string]string{
		"review-request/fields/namespace-of-the-object-mutating": "review.request.object-has-namespace",
		"vap-typechecking-status/warnings/variables":             "vap.status.variables-typed",
	}
	for _, c := range set.Cases {
		if len(c.Behaviors) >= limit {
			t.Errorf("a mismatch in %s fails %d behaviors: split the case", c.ID, len(c.Behaviors))
		}
		if behavior, isListed := want[c.ID]; isListed {
			expectList(t, "behaviors of "+c.ID, c.Behaviors, behavior)
			delete(want, c.ID)
		}
	}
	if len(want) > 0 {
		t.Errorf("these cases do not exist: %v", want)
	}
}
