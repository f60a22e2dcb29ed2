package policy_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
)

// token matches the literals and the operators of CEL.
var token = regexp.MustCompile(`'[^']*'|"[^"]*"|\b\d+\b|\b(true|false)\b|\.(all|exists)\(|&&|\|\||[<>!=]=|[<>!]`)

// mutantsOf returns an expression with one other operator or literal at a time.
func mutantsOf(expression string) (mutants []string) {
	others := map[string]string{
		"true": "false", "false": "true", ".all(": ".exists(", ".exists(": ".all(", "&&": "||", "||": "&&",
		"<=": "<", "<": "<=", ">=": ">", ">": ">=", "==": "!=", "!=": "==", "!": "",
	}
	for _, at := range token.FindAllStringIndex(expression, -1) {
		old := expression[at[0]:at[1]]
		other, isOperator := others[old]
		if n, err := strconv.Atoi(old); err == nil {
			other = strconv.Itoa(n + 1)
		} else if !isOperator {
			other = old[:1] + "1" + old[1:]
		}
		mutants = append(mutants, expression[:at[0]]+other+expression[at[1]:])
	}
	return mutants
}

// TestTablesCatchRegressions measures how many changes of the examples make a case of Init fail. Changes that the
// API server rejects do not count, and neither do those of messages.
func TestTablesCatchRegressions(t *testing.T) {
	t.Parallel()
	const wantPercent = 80
	asJSON := func(value any) string {
		data, _ := json.Marshal(value) // no error for decoded JSON
		return string(data)
	}
	paths, _ := filepath.Glob("examples/*/policy.yaml")
	caught, all := 0, 0
	for _, path := range append(paths, "crd-example/crd.yaml") {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		objects, err := manifest.Parse(path, data)
		if err != nil {
			t.Fatal(err)
		}
		isCRD, original := filepath.Base(path) == "crd.yaml", ""
		var expressions []rules.Expression
		for _, o := range objects {
			original += "---\n" + asJSON(o.Object) + "\n"
			if o.IsPolicy() || isCRD {
				expressions = append(expressions, rules.Expressions(&o)...)
			}
		}
		dir := writeFiles(t, map[string]string{"rules.yaml": original})
		initTables(t, policy.InitOptions{Dir: dir, CRDs: isCRD})
		options := policy.Options{Paths: []string{dir}, CRDs: isCRD, Inputs: -1}
		if report := run(t, options); report.ExitStatus != 0 {
			t.Fatalf("%s: the table does not pass:\n%s", path, text(report))
		}
		for _, x := range expressions {
			if x.IsMessage() || x.First != x.Path {
				continue
			}
			for _, mutant := range mutantsOf(x.Text) {
				changed := strings.ReplaceAll(original, asJSON(x.Text), asJSON(mutant))
				if err := os.WriteFile(filepath.Join(dir, "rules.yaml"), []byte(changed), 0o600); err != nil {
					t.Fatal(err)
				}
				switch report := run(t, options); {
				case failedCases(report) > 0:
					caught, all = caught+1, all+1
				case report.ExitStatus == 0:
					t.Logf("%s: no case fails for %s", path, strings.Join(strings.Fields(mutant), " "))
					all++
				}
			}
		}
	}
	t.Logf("the tables catch %d of %d changes", caught, all)
	if all == 0 || caught*100 < all*wantPercent {
		t.Errorf("want at least %d%%", wantPercent)
	}
}
