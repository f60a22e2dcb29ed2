package junit

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"path"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

func write(t *testing.T, r reports.Report) (*node, []byte) {
	t.Helper()
	return writeWith(t, r, Options{})
}

func writeWith(t *testing.T, r reports.Report, o Options) (*node, []byte) {
	t.Helper()
	var out bytes.Buffer
	if err := Write(&out, r, o); err != nil {
		t.Fatal(err)
	}
	root, err := parseXML(out.Bytes())
	if err != nil {
		t.Fatalf("not well-formed: %v\n%s", err, out.Bytes())
	}
	return root, out.Bytes()
}

func TestNoteIsOutputOfItsTest(t *testing.T) {
	run, rule := samples.WebhookRun(), reports.Rule{ID: "noted", Level: reports.LevelNote}
	run.Tests = append(run.Tests, reports.Test{Rule: rule.ID})
	run.Add(rule, reports.Finding{Message: "the rules are wide"})
	root, data := write(t, reports.New(run))
	for _, suite := range root.all("testsuite") {
		for _, c := range suite.all("testcase") {
			out := c.child("system-out")
			if c.attrs["name"] == rule.ID && c.child("skipped") == nil && out != nil &&
				strings.Contains(out.text, "the rules are wide") {
				return
			}
		}
	}
	t.Errorf("no passed test has the note:\n%s", data)
}

func TestTimesAddUp(t *testing.T) {
	run := samples.WebhookRun()
	run.Tests = append(run.Tests, reports.Test{Rule: "slow", Duration: 1500 * time.Millisecond})
	root, data := write(t, reports.New(run))
	timeOf := func(nodes ...*node) (sum time.Duration) {
		for _, n := range nodes {
			d, _ := time.ParseDuration(n.attrs["time"] + "s") // an error spoils the sum
			sum += d
		}
		return sum
	}
	for _, suite := range root.all("testsuite") {
		if timeOf(suite.all("testcase")...) != timeOf(suite) {
			t.Errorf("the tests of %s do not add up:\n%s", suite.attrs["name"], data)
		}
	}
	hasSlowTest := bytes.Contains(data, []byte(`"slow" time="1.500"`))
	if timeOf(root.all("testsuite")...) != run.End.Sub(run.Start) || !hasSlowTest {
		t.Errorf("want a slow test, and %s in all:\n%s", run.End.Sub(run.Start), data)
	}
}

func TestGolden(t *testing.T) {
	_, data := write(t, reports.New(samples.BadRun()))
	samples.Golden(t, "junit.xml", data)
}

func TestDialect(t *testing.T) {
	schema := loadXSD(t, "testdata/junit.xsd")
	for name, run := range samples.Runs() {
		t.Run(name, func(t *testing.T) {
			root, data := write(t, reports.New(run))
			for _, problem := range schema.validate(root, "") {
				t.Error(problem)
			}
			for i, r := range string(data) {
				if (r < ' ' && r != '\n' && r != '\t') || (0x7f <= r && r < 0xa0) {
					t.Errorf("control character %U at %d", r, i)
				}
			}
			if strings.Contains(string(data), "&#x") && strings.Contains(string(data), "&#x1B") {
				t.Error("a control character by reference")
			}
		})
	}
}

// TestCounts checks that the counts and times of suites match their test cases.
func TestCounts(t *testing.T) {
	for name, run := range samples.Runs() {
		t.Run(name, func(t *testing.T) {
			root, _ := write(t, reports.New(run))
			whole := map[string]int{}
			for _, suite := range root.all("testsuite") {
				got := map[string]int{}
				sum := 0.0
				for _, c := range suite.all("testcase") {
					got["tests"]++
					for element, count := range map[string]string{"failure": "failures", "error": "errors",
						"skipped": "skipped"} {
						got[count] += len(c.all(element))
					}
					seconds, _ := strconv.ParseFloat(c.attrs["time"], 64)
					sum += seconds
				}
				for _, count := range []string{"tests", "failures", "errors", "skipped"} {
					if suite.attrs[count] != strconv.Itoa(got[count]) {
						t.Errorf("suite %s: %s is %s, but there are %d", suite.attrs["name"], count, suite.attrs[count],
							got[count])
					}
					whole[count] += got[count]
				}
				if want := fmt.Sprintf("%.3f", sum); suite.attrs["time"] != want {
					t.Errorf("suite %s: time is %s, want the sum %s", suite.attrs["name"], suite.attrs["time"], want)
				}
			}
			for _, count := range []string{"tests", "failures", "errors"} {
				if root.attrs[count] != strconv.Itoa(whole[count]) {
					t.Errorf("%s is %s, but there are %d", count, root.attrs[count], whole[count])
				}
			}
			// The exit status and the dashboard must agree.
			status := reports.New(run).ExitStatus
			hasFailures, hasErrors := whole["failures"] > 0, whole["errors"] > 0
			agrees := map[int]bool{
				0: !hasFailures && !hasErrors, 1: hasFailures, 3: hasErrors, 4: hasFailures && !hasErrors,
			}
			if !agrees[status] {
				t.Errorf("the exit status is %d, but the counts are %v", status, whole)
			}
		})
	}
}

// TestReaders checks that Jenkins, GitLab and TestGrid read every outcome correctly, each case
// under its own name.
func TestReaders(t *testing.T) {
	const accepted reports.Outcome = "accepted by the baseline"
	ids := map[string]reports.Outcome{"create": reports.Pass, "update": reports.Fail, "exec": reports.NotRun,
		"delete": accepted, "connect": reports.Error}
	class := "gatehouse.envtest.matching-rules.operations"
	for name, reader := range map[string]struct {
		read   func(*node) (map[string]seen, []string)
		key    func(suite, class, name string) string
		status map[reports.Outcome]string
	}{
		"Jenkins": {
			readAsJenkins, func(suite, class, name string) string { return class + "." + name },
			map[reports.Outcome]string{reports.Pass: "passed", reports.Fail: "failed", reports.Error: "failed",
				accepted: "skipped", reports.NotRun: "skipped"},
		},
		"GitLab": {
			readAsGitLab, func(suite, class, name string) string { return suite + "_" + class + "_" + name },
			map[reports.Outcome]string{reports.Pass: "passed", reports.Fail: "failed", reports.Error: "error",
				accepted: "skipped", reports.NotRun: "skipped"},
		},
		"TestGrid": {
			readAsTestGrid, func(suite, class, name string) string { return suite + "." + name },
			map[reports.Outcome]string{reports.Pass: "passed", reports.Fail: "failed", reports.Error: "failed",
				accepted: "skipped", reports.NotRun: "skipped"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			root, _ := write(t, reports.New(samples.BadRun()))
			cases, problems := reader.read(root)
			for _, f := range problems {
				t.Error(f)
			}
			if len(cases) != len(ids)+2 {
				t.Errorf("%d cases, want %d, the run and the gaps", len(cases), len(ids))
			}
			for id, outcome := range ids {
				got, ok := cases[reader.key("envtest/matching-rules", class, "matching-rules/operations/"+id)]
				if !ok || got.status != reader.status[outcome] {
					t.Errorf("%s (%s): got status %q, want %q", id, outcome, got.status, reader.status[outcome])
				}
				// The values of the failure leave no room for its behavior.
				start := map[reports.Outcome]string{reports.Fail: "steps[1].expect", reports.Error: "webhook."}[outcome]
				if !strings.HasPrefix(got.text, start) {
					t.Errorf("%s: the text %q does not begin with %q", id, got.text, start)
				}
				if got.attachment != "" {
					t.Errorf("%s: links the file %s", id, got.attachment)
				}
				if outcome != reports.NotRun && got.seconds != 0.01 {
					t.Errorf("%s: took %f s", id, got.seconds)
				}
			}
			if got := cases[reader.key("envtest/run", "gatehouse.envtest.run", "run")]; got.status != "passed" {
				t.Errorf("a failure counts twice: the run is %q", got.status)
			}
		})
	}
}

// TestNames checks that readers keep all results apart, even if the results contradict each
// other.
func TestNames(t *testing.T) {
	run := samples.HostileRun()
	root, _ := write(t, reports.New(run))
	names := map[string]bool{}
	for _, suite := range root.all("testsuite") {
		for _, c := range suite.all("testcase") {
			if names[c.attrs["name"]] {
				t.Errorf("the name %q occurs twice", c.attrs["name"])
			}
			names[c.attrs["name"]] = true
		}
	}
	for name, read := range map[string]func(*node) (map[string]seen, []string){"Jenkins": readAsJenkins,
		"GitLab": readAsGitLab, "TestGrid": readAsTestGrid} {
		cases, problems := read(root)
		if len(cases) != len(names) || len(problems) > 0 {
			t.Errorf("%s: %d cases, want %d; problems %q", name, len(cases), len(names), problems)
		}
		for key, c := range cases {
			if c.attachment != "" {
				t.Errorf("%s: %s links the file %s", name, key, c.attachment)
			}
		}
	}
}

// TestOutcomes checks which test cases there are, and that a failure counts once.
func TestOutcomes(t *testing.T) {
	strict := samples.WebhookRun()
	strict.Strict = true
	cases := samples.Passing()
	cases[2].Outcome, cases[2].Cause = reports.NotRun, reports.CauseDeselected
	const ofWebhook = "run; contract.answers pods.example.com failure; contract.timeout pods.example.com %[1]s; " +
		"contract.idempotent pods.example.com; gap failure; input.valid; input.unique-keys"
	for name, tt := range map[string]struct {
		run  reports.Result
		want string
	}{
		"findings": {samples.WebhookRun(), fmt.Sprintf(ofWebhook, "skipped")},
		"strict":   {strict, fmt.Sprintf(ofWebhook, "failure")},
		"a selection": {samples.Selected(reports.Selection{Focus: "operations"}, cases...),
			"run; matching-rules/operations/create; matching-rules/operations/namespaced; gap"},
		"nothing": {reports.Result{}, "run error; gap skipped; input.valid skipped; input.unique-keys skipped"},
	} {
		root, _ := write(t, reports.New(tt.run))
		var got []string
		for _, suite := range root.all("testsuite") {
			for _, c := range suite.all("testcase") {
				text := c.attrs["name"]
				for _, element := range []string{"failure", "error", "skipped"} {
					if c.child(element) != nil {
						text += " " + element
					}
				}
				got = append(got, text)
			}
		}
		if diff := cmp.Diff(strings.Split(tt.want, "; "), got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// TestTimestamps checks that a suite starts with its first case, or with the run if none of
// its cases was run.
func TestTimestamps(t *testing.T) {
	late, early := samples.Result("late", 50, reports.Pass), samples.Result("early", 60, reports.Pass)
	early.Start = samples.Start.Add(5 * time.Second).In(time.FixedZone("JST", 9*3600))
	unstarted := samples.Result("unstarted", 1, reports.NotRun)
	unstarted.Start = time.Time{}
	alone := unstarted
	alone.ID, alone.Area = "invocation-order/names/alone", "invocation-order"
	root, _ := write(t, reports.New(samples.Run(unstarted, late, early, alone)))
	for _, suite := range root.all("testsuite") {
		want := map[string]string{"run": "2026-03-01T12:00:00", "rules": "2026-03-01T12:00:00",
			"matching-rules":   "2026-03-01T12:00:05",
			"invocation-order": "2026-03-01T12:00:00"}[path.Base(suite.attrs["name"])]
		if got := suite.attrs["timestamp"]; got != want {
			t.Errorf("%s: got %s, want %s", suite.attrs["name"], got, want)
		}
	}
}

func TestClassName(t *testing.T) {
	for id, want := range map[string]string{
		"matching-rules/operations/create": "gatehouse.envtest.matching-rules.operations",
		"acme-pods/deep/er/x":              "gatehouse.envtest.acme-pods.deep.er",
		"a/v1.30/x":                        "gatehouse.envtest.a.v1.30",
		"x":                                "gatehouse.envtest.cases",
		"":                                 "gatehouse.envtest.cases",
		"../x y/z":                         "gatehouse.envtest.x.y",
	} {
		if got := className("envtest", path.Dir(id)); got != want {
			t.Errorf("%q: got %q, want %q", id, got, want)
		}
	}
}

func TestPolicyProperties(t *testing.T) {
	root, _ := write(t, reports.New(samples.PolicyRun()))
	found := map[string]string{}
	for _, p := range root.all("testsuite")[0].child("properties").all("property") {
		found[p.attrs["name"]] = p.attrs["value"]
	}
	for name, want := range map[string]string{
		"expression-coverage": "57%: 4 of 7 outcomes",
		"expression/ValidatingAdmissionPolicy/owner/validations[0].expression":        "true 2, false 1 (policies/owner/policy.yaml:12)",
		"expression/ValidatingAdmissionPolicy/owner/validations[1].expression":        "1 error: true 2, false 0, error 1 (policies/owner/policy.yaml:14)",
		"expression/MutatingAdmissionPolicy/idle/mutations[0].jsonPatch.expression":   "never evaluated: evaluated 0 (policies/idle.yaml:9)",
		"expression/ValidatingAdmissionPolicy/owner/validations[0].messageExpression": "evaluated 3 (policies/owner/policy.yaml:13)",
	} {
		if found[name] != want {
			t.Errorf("property %s is %q, want %q", name, found[name], want)
		}
	}
}

// FuzzClean checks that cleaned text is harmless and survives a round trip through XML.
func FuzzClean(f *testing.F) {
	for _, seed := range []string{"", "plain", "\x1b[2J", "\xff\xfe", "a\r\n\rb", "]]><![CDATA[", "&#0;",
		"[[ATTACHMENT|x]]", "[[[[ATTACHMENT", "\ufffe\u0085\u2028"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, s string) {
		got := layout.Clean(s)
		if !utf8.ValidString(got) {
			t.Errorf("%q: %q is not UTF-8", s, got)
		}
		for _, r := range got {
			if (r < ' ' && r != '\n' && r != '\t') || (0x7f <= r && r < 0xa0) {
				t.Errorf("%q: %q holds %U", s, got, r)
			}
		}
		if again := layout.Clean(got); again != got {
			t.Errorf("%q: cleaned once %q, twice %q", s, got, again)
		}
		if strings.Contains(got, "[[ATTACHMENT|") {
			t.Errorf("%q: %q has an attachment", s, got)
		}
		var back struct {
			Text string `xml:",chardata"`
		}
		written, err := xml.Marshal(propertyElement{"attr", got})
		if err != nil {
			t.Fatalf("%q: %v", s, err)
		}
		var property propertyElement
		if err := xml.Unmarshal(written, &property); err != nil || property.Value != got {
			t.Errorf("%q: wrote the attribute %q, read %q, %v", s, got, property.Value, err)
		}
		if err := xml.Unmarshal([]byte("<e>"+escaped(got)+"</e>"), &back); err != nil || back.Text != got {
			t.Errorf("%q: wrote the text %q, read %q, %v", s, got, back.Text, err)
		}
		if message := layout.Cut(layout.Line(s), messageLimit); len(message) > messageLimit ||
			strings.ContainsAny(message, "\n\t") {
			t.Errorf("%q: the message %q is too long or not one line", s, message)
		}
	})
}
