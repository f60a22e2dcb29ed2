package reports

import (
	"testing"
)

func TestCoverageOfExpressions(t *testing.T) {
	for _, tt := range []struct {
		name         string
		e            ExpressionCoverage
		covered, all int
		missing      string
		tally        string
	}{
		{"a boolean that was both", ExpressionCoverage{Boolean: true, True: 2, False: 1}, 2, 2, "", "true 2, false 1"},
		{"only true", ExpressionCoverage{Boolean: true, True: 2}, 1, 2, "never false", "true 2, false 0"},
		{"only false, and errors", ExpressionCoverage{Boolean: true, False: 1, Errors: 2}, 0, 2, "2 errors",
			"true 0, false 1, error 2"},
		{"a boolean that was never evaluated", ExpressionCoverage{Boolean: true}, 0, 2, "never evaluated",
			"true 0, false 0"},
		{"only errors", ExpressionCoverage{Boolean: true, Errors: 1}, 0, 2, "1 error",
			"true 0, false 0, error 1"},
		{"another value", ExpressionCoverage{Values: 4}, 1, 1, "", "evaluated 4"},
		{"another that only failed", ExpressionCoverage{Errors: 1}, 0, 1, "1 error",
			"evaluated 0, error 1"},
		{"another that was never evaluated", ExpressionCoverage{}, 0, 1, "never evaluated", "evaluated 0"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			covered, all := tt.e.outcomes()
			if covered != tt.covered || all != tt.all || tt.e.Missing() != tt.missing || tt.e.Tally() != tt.tally {
				t.Errorf("%d of %d, %q, %q; want %d of %d, %q, %q", covered, all, tt.e.Missing(), tt.e.Tally(),
					tt.covered,
					tt.all, tt.missing, tt.tally)
			}
		})
	}
}
