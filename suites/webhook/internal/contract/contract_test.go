package contract_test

import (
	"slices"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/contract"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
)

func bugs() []Bug {
	return slices.Concat(conversionBugs(), cacheBugs(), sideEffectBugs(), directBugs(), processBugs(),
		ownRequestBugs())
}

func TestMain(m *testing.M) { Main(m, append(bugs(), untidyOperator())) }

func TestChecks(t *testing.T) {
	t.Parallel()
	Run(t, bugs())
}

func TestEveryCheckHasABug(t *testing.T) {
	isOfLint := func(c *check.Check) bool { // package lint tests these rules
		return c.Needs == check.NeedManifests || c.ID == "contract.registration.accepted"
	}
	ExpectABugForEach(t, slices.DeleteFunc(contract.Checks(nil)[len(properties.All()):], isOfLint), bugs())
}

type object = edit.Object

// TestFindingsOccurAgain has a bug for each way of confirming that package properties does not
// have.
func TestFindingsOccurAgain(t *testing.T) {
	SkipIfShort(t, "it runs all checks")
	t.Parallel()
	for way, name := range map[string]string{
		"a check without an input runs again": "writes in dry runs",
		"it is certain at once":               "starts only once",
	} {
		t.Run(way, func(t *testing.T) { Named(bugs(), name).ExpectFoundAgain(t) })
	}
}
