package reports_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/junit"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
	"github.com/gatehouse-dev/gatehouse/reports/internal/terminal"
)

func TestJSONGolden(t *testing.T) {
	var out bytes.Buffer
	if err := reports.WriteJSON(&out, reports.New(samples.BadRun())); err != nil {
		t.Fatal(err)
	}
	samples.Golden(t, "report.json", out.Bytes())
}

// TestJSONRoundTrip checks that a report read from report.json gives the same output, byte for
// byte, in every format.
func TestJSONRoundTrip(t *testing.T) {
	runs := samples.Runs()
	delete(runs, "hostile") // it has an unknown outcome
	for name, run := range runs {
		t.Run(name, func(t *testing.T) {
			r := reports.New(run)
			back, err := reports.ReadJSON("report.json", []byte(samples.JSON(t, r)))
			if err != nil {
				t.Fatal(err)
			}
			for form, write := range map[string]func(*bytes.Buffer, reports.Report) error{
				"JSON":  func(b *bytes.Buffer, r reports.Report) error { return reports.WriteJSON(b, r) },
				"JUnit": func(b *bytes.Buffer, r reports.Report) error { return junit.Write(b, r, junit.Options{}) },
				"text": func(b *bytes.Buffer, r reports.Report) error {
					return terminal.Write(b, r, reports.TextOptions{})
				},
			} {
				var before, after bytes.Buffer
				if err := errors.Join(write(&before, r), write(&after, back)); err != nil {
					t.Fatal(err)
				}
				if diff := cmp.Diff(before.String(), after.String()); diff != "" {
					t.Errorf("%s (-before +after):\n%s", form, diff)
				}
			}
		})
	}
}

func TestReadJSONRejects(t *testing.T) {
	whole := samples.JSON(t, reports.New(samples.BadRun()))
	for name, tc := range map[string]struct {
		old, new string // new replaces old in the file; if old is empty, new is the whole file
		want     string
	}{
		"an empty file": {"", "", "out/report.json: line 1, column 1: unexpected end of JSON input"},
		"no JSON":       {"", "<testsuites/>", "out/report.json: line 1, column 1: invalid character '<'"},
		"a list":        {"", "[]", "out/report.json: line 1, column 1: json: cannot unmarshal array"},
		"another file": {"", `{"kind":"Status"}`,
			"out/report.json: not a Gatehouse report: schemaVersion is missing"},
		"a newer version": {`"schemaVersion": 3`, `"schemaVersion": 4`,
			"out/report.json: schemaVersion 4 is not supported: this version of Gatehouse reads 3"},
		"a file that was cut":   {whole[len(whole)/2:], "", "unexpected end of JSON input"},
		"two files in one":      {"", whole + whole, "after top-level value"},
		"an unknown field":      {`"suite":`, `"suit":`, `unknown field "suit"`},
		"an unknown field deep": {`"statement":`, `"claim":`, `unknown field "rules[0].claim"`},
		"a field in other case": {`"exitStatus":`, `"ExitStatus":`, `unknown field "ExitStatus"`},
		"a field twice": {`"suite": "v0.1.0",`, `"suite": "v0.1.0", "suite": "v0.2.0",`,
			`duplicate field "suite"`},
		"a wrong type": {`"exitStatus": 1`, `"exitStatus": "1"`,
			"cannot unmarshal string into Go struct field Report.exitStatus of type int"},
		"an unknown outcome": {`"outcome": "pass"`, `"outcome": "flaky"`,
			`cases[0].outcome: "flaky" is not supported: use one of ["pass" "fail" "known-fault" "optional" "not-run" "error"]`},
		"an unknown cause": {`"cause": "target"`, `"cause": "moon"`,
			`cases[2].cause: "moon" is not supported: use one of ["version" "target" "cluster-rule" "unstable" "short-waits" "unconfirmed" "kind" "users" "route" "deselected" "manifest" "interrupted"]`},
		"an unknown level": {`"level": "failure"`, `"level": "fatal"`,
			`findings[0].level: "fatal" is not supported: use one of ["failure" "warning" "note"]`},
		"an edited verdict":     {`"verdict": "not conformant"`, `"verdict": "conformant"`, "but the report's contents imply"},
		"an edited exit status": {`"exitStatus": 1`, `"exitStatus": 0`, "with exit status 0, but the report's contents imply"},
		"an edited behavior":    {`"verdict": "failed"`, `"verdict": "passed"`, "the report's verdicts on behaviors do not follow from the cases"},
		"a case without its finding": {`"case": "matching-rules/operations/update"`, `"case": "other"`,
			"the case matching-rules/operations/update failed, but the report has no finding for it"},
		"an edited count": {`"pass": 1`, `"pass": 2`, "the report's verdicts on behaviors do not follow from the cases"},
	} {
		t.Run(name, func(t *testing.T) {
			data := tc.new
			if tc.old != "" {
				data = strings.Replace(whole, tc.old, tc.new, 1)
			}
			if data == whole {
				t.Fatalf("%q is not in the file", tc.old)
			}
			_, err := reports.ReadJSON("out/report.json", []byte(data))
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %v, want %s", err, tc.want)
			}
			if err != nil && !strings.HasPrefix(err.Error(), "out/report.json: ") {
				t.Errorf("%v does not begin with the file's name", err)
			}
		})
	}
}

// TestJSONOfAnyBytes checks that a report with invalid UTF-8 can be written and read.
func TestJSONOfAnyBytes(t *testing.T) {
	run := samples.Run(samples.Result("create", 12, reports.Fail, "webhook.match.operations.create"))
	run.Cases[0].Failures = []reports.Failure{{Message: "\xff\xfe\x00<>&\u2028", Actual: "\x1b"}}
	data := samples.JSON(t, reports.New(run))
	if _, err := reports.ReadJSON("report.json", []byte(data)); err != nil {
		t.Error(err)
	}
	if strings.Contains(data, `\u003c`) {
		t.Error("< is escaped, which makes the file hard to read")
	}
}

func TestPolicyReportReadsBack(t *testing.T) {
	r := reports.New(samples.PolicyRun())
	var out bytes.Buffer
	if err := reports.WriteJSON(&out, r); err != nil {
		t.Fatal(err)
	}
	read, err := reports.ReadJSON("report.json", out.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(r.Coverage, read.Coverage); diff != "" {
		t.Errorf("policies (-want +got):\n%s", diff)
	}
	broken := strings.Replace(out.String(), `"ruling": "denied"`, `"ruling": "rejected"`, 1)
	if _, err := reports.ReadJSON("report.json", []byte(broken)); err == nil ||
		!strings.Contains(err.Error(), `decided[0].ruling: "rejected" is not supported`) {
		t.Errorf("error %v of a ruling that does not exist", err)
	}
}

func TestSummaryInOtherWords(t *testing.T) {
	want := reports.New(samples.BadRun())
	older := want
	older.Summary = "all is well"
	var file bytes.Buffer
	if err := reports.WriteJSON(&file, older); err != nil {
		t.Fatal(err)
	}
	if got, err := reports.ReadJSON("report.json", file.Bytes()); err != nil || got.Summary != want.Summary {
		t.Errorf("got %q and the error %v, want %q", got.Summary, err, want.Summary)
	}
}
