package reports

// Test is a sample, an object or a rule whose history a dashboard shows. Runs with the same input have the
// same tests, whatever they find. Cases are tests too, but need no Test.
type Test struct {
	// Rule is the id of a rule. Without it, the test has all findings and gaps at its item.
	Rule string `json:"rule,omitempty"`
	// Item is what is tested, such as a webhook. Without it, the test is for the whole rule.
	Item Item `json:"item,omitzero"`
	// State is empty if the test was evaluated.
	State TestState `json:"state,omitempty"`
}

// TestState says why a test was not evaluated.
type TestState string

const (
	// TestNotChecked means that the test has the gap of its rule.
	TestNotChecked TestState = "not-checked"
	// TestNotApplicable means that nothing in the run has concerned the test.
	TestNotApplicable TestState = "not-applicable"
)

// Values returns all states.
func (TestState) Values() []string {
	return []string{string(TestNotChecked), string(TestNotApplicable)}
}
