package reports

import "time"

// Test is a sample, an object or a rule that becomes a test case in junit.xml. Runs with the same
// input have the same tests whatever they find, so that a dashboard can show the history of each
// test. The cases of tables become JUnit test cases without a Test.
type Test struct {
	// Rule is the id of the rule that is tested. If it is empty, the test reports all findings and
	// gaps of its item.
	Rule string `json:"rule,omitempty"`
	// Item is what is tested, such as a webhook. If it is empty, the test stands for the rule as a
	// whole.
	Item Item `json:"item,omitzero"`
	// State says why the test was not evaluated. It is empty if the test was evaluated.
	State TestState `json:"state,omitempty"`
	// Duration is how long the test took, in nanoseconds. The tests of one rule share its time equally.
	Duration time.Duration `json:"duration,omitempty"`
}

// TestState says why a test was not evaluated.
type TestState string

const (
	// TestNotChecked means that the test's rule or sample could not be checked. Its gap, if it has
	// one, gives the reason.
	TestNotChecked TestState = "not-checked"
	// TestNotApplicable means that the test's rule did not apply to anything in the run, or that
	// the run does not use the test's sample for requests.
	TestNotApplicable TestState = "not-applicable"
)

// Values returns all states.
func (TestState) Values() []string {
	return []string{string(TestNotChecked), string(TestNotApplicable)}
}
