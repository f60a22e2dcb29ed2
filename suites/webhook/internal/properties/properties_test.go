package properties_test

import (
	"slices"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
)

func bugs() []Bug {
	return slices.Concat(responseBugs(), validResultBugs(), podSecurityBugs(), idempotentBugs(), preservesBugs(),
		orderBugs(), consistentBugs(), harmlessBugs(), removableBugs(), bypassBugs(), roundTripBugs(), sampleBugs(),
		messageBugs(), referenceBugs(), nearlyWaivedBugs())
}

func TestMain(m *testing.M) { Main(m, bugs()) }

func TestChecks(t *testing.T) {
	t.Parallel()
	Run(t, bugs())
}

func TestEveryCheckHasABug(t *testing.T) { ExpectABugForEach(t, properties.All(), bugs()) }

type object = edit.Object

// onlyPods is a reason for Bug.Bare.
const onlyPods = "the test is only about pods"

// podWith returns Pod with further fields in its container.
func podWith(fields string) string {
	return With(Pod, "{spec: {containers: [{name: web, image: 'web:v1', "+fields+"}]}}")
}

// TestEditsAreGenerated checks that a run with the default number of inputs makes the edit of each
// bug.
func TestEditsAreGenerated(t *testing.T) {
	all := bugs()
	for _, shape := range shapes() {
		all = append(all, bugsFor(shape)...)
	}
	for _, f := range all {
		if f.Edit != "" {
			f.ExpectGenerated(t, webhook.DefaultInputs)
		}
	}
}

// TestFindingsOccurAgain has a bug for each way in which a finding is confirmed.
func TestFindingsOccurAgain(t *testing.T) {
	SkipIfShort(t, "it runs all checks")
	t.Parallel()
	for way, name := range map[string]string{
		"its check runs again":               "adds a port each time",
		"the check with its step runs again": "reads the object of a deletion",
		"its edit is sent again":             "uses the name as a label",
	} {
		t.Run(way, func(t *testing.T) { Named(bugs(), name).ExpectFoundAgain(t) })
	}
}
