package reports

import (
	"fmt"
	"strings"
)

// CRD is the value of PolicyCoverage.Kind for the validation rules of a CustomResourceDefinition.
const CRD = "CustomResourceDefinition"

// PolicyCoverage is the expression coverage of one policy, or of the validation rules of one
// CustomResourceDefinition.
type PolicyCoverage struct {
	// Kind is ValidatingAdmissionPolicy, MutatingAdmissionPolicy or CustomResourceDefinition.
	Kind string `json:"kind"`
	// Name is the policy's name.
	Name string `json:"name" redact:"-"`
	// File is the manifest that contains the policy, and Line is the policy's first line in it.
	File string `json:"file" redact:"-"`
	Line int    `json:"line"`
	// Expressions are the policy's expressions, in the order of their evaluation.
	Expressions []ExpressionCoverage `json:"expressions"`
}

// ExpressionCoverage counts the results of one expression over all cases.
type ExpressionCoverage struct {
	// Path is the path of the expression in the policy, such as spec.validations[0].expression.
	Path string `json:"path"`
	// Line is the line in the policy's file where the expression begins.
	Line int `json:"line"`
	// Expression is the text of the expression.
	Expression string `json:"expression"`
	// Boolean is true if the expression returns a boolean. Such an expression is covered if it was
	// both true and false. Any other expression is covered if it returned a value.
	Boolean bool `json:"boolean"`
	// True, False and Values count the evaluations that returned true, false, and a value that is
	// not a boolean.
	True   int `json:"true"`
	False  int `json:"false"`
	Values int `json:"values"`
	// Unchanged counts the evaluations of a mutation that changed nothing. They are not among
	// Values.
	Unchanged int `json:"unchanged,omitempty"`
	// Errors counts the evaluations that failed. An expression with an error is not covered.
	Errors int `json:"errors"`
	// Cost is the estimated cost of a CRD validation rule for the largest possible object, in the
	// units of the API server.
	Cost uint64 `json:"cost,omitempty"`
}

// RuleBudget is the highest estimated cost of a CRD validation rule that an API server accepts.
const RuleBudget = 10_000_000

// outcomes returns the number of possible results of the expression, and how many of them occurred.
func (e ExpressionCoverage) outcomes() (covered, all int) {
	covered, all = oneIf(e.Values > 0), 1
	if e.Boolean {
		covered, all = oneIf(e.True > 0)+oneIf(e.False > 0), 2
	}
	return covered * oneIf(e.Errors == 0), all
}

func oneIf(is bool) int {
	if is {
		return 1
	}
	return 0
}

// Missing says why the expression is not covered, such as "never false" or "2 errors". It returns
// "" if the expression is covered.
func (e ExpressionCoverage) Missing() string {
	switch {
	case e.Errors > 0:
		return Count(e.Errors, "error")
	case e.Values == 0 && e.Unchanged > 0:
		return "never changed an object"
	case e.True+e.False+e.Values == 0:
		return "never evaluated"
	case !e.Boolean || (e.True > 0 && e.False > 0):
		return ""
	case e.True > 0:
		return "never false"
	}
	return "never true"
}

// Tally returns how often each result occurred, and the cost of a CRD validation rule.
func (e ExpressionCoverage) Tally() string {
	var parts []string
	for _, c := range []struct {
		name  string
		count int
		shown bool
	}{{"true", e.True, e.Boolean}, {"false", e.False, e.Boolean}, {"evaluated", e.Values, !e.Boolean},
		{"without a change", e.Unchanged, e.Unchanged > 0}, {"error", e.Errors, e.Errors > 0}} {
		if c.shown {
			parts = append(parts, fmt.Sprintf("%s %d", c.name, c.count))
		}
	}
	if e.Cost > 0 {
		parts = append(parts, fmt.Sprintf("cost %d (%s of the budget)", e.Cost, e.CostShare()))
	}
	return strings.Join(parts, ", ")
}

// CostShare returns the cost of a CRD validation rule in percent of the RuleBudget. It is "" if the
// cost is unknown.
func (e ExpressionCoverage) CostShare() string {
	switch share := float64(e.Cost) * 100 / RuleBudget; {
	case e.Cost == 0:
		return ""
	case share < 0.1:
		return "<0.1%"
	case share < 10:
		return fmt.Sprintf("%.1f%%", share)
	default:
		return fmt.Sprintf("%.0f%%", share)
	}
}

// Covered returns the number of possible results of all expressions, and how many of them occurred.
// A boolean expression has two, true and false; any other expression has one.
func Covered(policies []PolicyCoverage) (covered, all int) {
	for _, p := range policies {
		c, a := p.Covered()
		covered, all = covered+c, all+a
	}
	return covered, all
}

// Covered returns the number of possible results of the policy's expressions, and how many of them
// occurred.
func (p PolicyCoverage) Covered() (covered, all int) {
	for _, e := range p.Expressions {
		c, a := e.outcomes()
		covered, all = covered+c, all+a
	}
	return covered, all
}

// CoveragePercent returns the expression coverage, rounded down. It is 100 if there are no
// expressions.
func CoveragePercent(covered, all int) int {
	if all == 0 {
		return 100
	}
	return covered * 100 / all
}

// Decided is the decision of one policy on one request.
type Decided struct {
	// Step is the path of the step in the case, such as steps[1].
	Step string `json:"step"`
	// Policy is the policy's name.
	Policy string `json:"policy" redact:"-"`
	// Binding is the name of the binding. It is empty if the policy itself did not apply.
	Binding string `json:"binding,omitempty" redact:"-"`
	// Ruling is the policy's decision.
	Ruling Ruling `json:"ruling"`
	// Expressions are the paths of the expressions that led to the decision, the most important one
	// first: validations that were not true, or mutations. The list is empty if the request was
	// allowed, or if resource rules or selectors excluded it.
	Expressions []string `json:"expressions,omitempty"`
	// File and Line are the position of the first of these expressions, or else of the policy. They
	// are empty if the policy is not in a manifest.
	File string `json:"file,omitempty" redact:"-"`
	Line int    `json:"line,omitempty"`
	// Reason is the server's explanation.
	Reason string `json:"reason"`
}

// Ruling is the decision of a policy on a request.
type Ruling string

const (
	// RulingInvalid: the object does not fit the CRD of its kind.
	RulingInvalid Ruling = "invalid"
	// RulingDenied: the policy denied the request.
	RulingDenied Ruling = "denied"
	// RulingFailed: the policy failed, so the request was rejected.
	RulingFailed Ruling = "failed"
	// RulingFailedOpen: the policy failed, but its failurePolicy let the request pass.
	RulingFailedOpen Ruling = "failed-open"
	// RulingWarned: a validation was false, and the client got a warning.
	RulingWarned Ruling = "warned"
	// RulingAudited: a validation was false, and the audit event was annotated.
	RulingAudited Ruling = "audited"
	// RulingChanged: the policy changed the object.
	RulingChanged Ruling = "changed"
	// RulingAllowed: the policy allowed the request.
	RulingAllowed Ruling = "allowed"
	// RulingSkipped: the policy did not apply to the request.
	RulingSkipped Ruling = "skipped"
)

// Values returns the closed list of rulings.
func (Ruling) Values() []string {
	return []string{
		string(RulingInvalid), string(RulingDenied), string(RulingFailed), string(RulingFailedOpen), string(RulingWarned),
		string(RulingAudited),
		string(RulingChanged), string(RulingAllowed), string(RulingSkipped),
	}
}

// schemaPath turns the path of a CRD validation rule within a schema into the path of its field.
// For example, ".properties.spec.x-kubernetes-validations[0].rule" becomes ".spec rule[0]".
var schemaPath = strings.NewReplacer(".properties", "", ".items", "[]", ".additionalProperties", "[]",
	".x-kubernetes-validations", " rule", "].rule", "]")

// ShortPath shortens the path of an expression for display: "spec.validations[0].expression"
// becomes "validations[0]". For a CRD validation rule, it returns the path of the field and the
// index, such as "spec.size rule[0]".
func ShortPath(p string) string {
	if _, inSchema, ok := strings.Cut(p, ".openAPIV3Schema"); ok {
		return strings.Trim(schemaPath.Replace(inSchema), ". ")
	}
	p = strings.TrimPrefix(p, "spec.")
	for _, suffix := range []string{".expression", ".applyConfiguration", ".jsonPatch"} {
		p = strings.TrimSuffix(p, suffix)
	}
	return p
}
