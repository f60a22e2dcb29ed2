// Package samples holds sample runs for the tests of reports and their writers.
package samples

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Start is when the sample runs started.
var Start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// BehaviorList returns the list of behaviors of the sample runs.
func BehaviorList() *model.BehaviorList {
	behavior := func(area, id string, level model.Level, kind model.Kind) model.Behavior {
		return model.Behavior{
			ID: id, Area: area, Statement: "Something is so.", Level: level, Kind: kind,
			Sources: []string{"k8s.io/api admissionregistration/v1 RuleWithOperations.operations"}, API: []string{"v1"},
			Notes: "not for reports",
		}
	}
	later := behavior("matching-rules", "webhook.match.later", model.Must, model.Documented)
	later.Since = "1.40"
	return &model.BehaviorList{
		Areas: []model.Area{
			{ID: "matching-rules", Title: "Rules", Description: "Which requests a rule selects."},
			{ID: "invocation-order", Title: "Order", Description: "In which order webhooks run."},
			{ID: "metrics", Title: "Metrics", Description: "What the server counts."},
		},
		Behaviors: []model.Behavior{
			behavior("matching-rules", "webhook.match.operations.create", model.Must, model.Documented),
			behavior("matching-rules", "webhook.match.scope.namespaced", model.Must, model.Documented),
			behavior("matching-rules", "webhook.match.wildcard", model.Should, model.Observed),
			later,
			behavior("invocation-order", "webhook.order.by-name", model.Must, model.Observed),
			behavior("invocation-order", "webhook.order.parallel", model.May, model.Documented),
			behavior("metrics", "metrics.rejections", model.May, model.Documented),
		},
	}
}

// Target returns the target of the sample runs.
func Target() reports.TargetInfo {
	return reports.TargetInfo{Name: "envtest", Version: "v1.37.4", Flags: []string{"--audit-log-path=audit.log"}}
}

// Result returns the result of a case that took 10 ms.
func Result(name string, line int, outcome reports.Outcome, behaviors ...string) reports.Case {
	return reports.Case{
		ID: "matching-rules/operations/" + name, Title: "Rules select by operation: " + name, Area: "matching-rules",
		Behaviors: behaviors, File: "fixtures/matching-rules/operations.yaml", Line: line, Outcome: outcome,
		Start: Start.Add(time.Duration(line) * time.Second), Duration: 10 * time.Millisecond,
	}
}

// Passing returns results for which the sample target is conformant.
func Passing() []reports.Case {
	order := Result("by-name", 9, reports.Pass, "webhook.order.by-name", "webhook.order.parallel", "metrics.rejections")
	order.ID, order.Area, order.File = "invocation-order/names/by-name", "invocation-order",
		"fixtures/invocation-order/names.yaml"
	return []reports.Case{
		Result("create", 12, reports.Pass, "webhook.match.operations.create", "webhook.match.wildcard"),
		Result("namespaced", 20, reports.Pass, "webhook.match.scope.namespaced"),
		order,
	}
}

// FaultyRun returns a conformant run of a release with known faults. A case shows one of them,
// another one has no case, and the third is fixed. The server also lacks an optional behavior.
func FaultyRun() reports.Result {
	listed := BehaviorList()
	listed.Faults = []model.Fault{
		{ID: "shown", Symptom: "A rule matches too much.", Issue: "https://example.com/1", Fixed: []string{"1.37.5"}},
		{ID: "race", Symptom: "A rule sometimes does not match.", Issue: "https://example.com/2"},
		{ID: "old", Symptom: "No rule matches.", Issue: "https://example.com/3", Fixed: []string{"1.36.0"}},
	}
	shown := Result("faulty", 30, reports.KnownFault, "webhook.match.wildcard")
	shown.Fault, shown.Reason = "shown", "known fault shown"
	shown.Failures = []reports.Failure{{Step: "steps[0]", Path: "expect.calls", Message: "a webhook was called"}}
	optional := Result("optional", 40, reports.Optional, "webhook.order.parallel")
	optional.Reason, optional.Failures = "the behavior is optional", shown.Failures
	return withBehaviors(listed, reports.Selection{}, append(Passing(), shown, optional))
}

// Run returns the result of a conformance run with the given cases.
func Run(cases ...reports.Case) reports.Result { return Selected(reports.Selection{}, cases...) }

// Selected is like Run, for a selection.
func Selected(selection reports.Selection, cases ...reports.Case) reports.Result {
	return withBehaviors(BehaviorList(), selection, cases)
}

func withBehaviors(listed *model.BehaviorList, selection reports.Selection, cases []reports.Case) reports.Result {
	r := begin("conformance", "Admission of envtest v1.37.4", reports.KindBehavior)
	r.Target, r.End, r.Selection = Target(), Start.Add(83*time.Second), selection
	r.Command = []string{"gatehouse", "conformance", "--target", "envtest"}
	r.AddCases(cases)
	r.AddConformance(listed)
	return r
}

func begin(name, subject string, unit reports.ItemKind) reports.Result {
	return reports.Result{
		Name: name, Subject: subject, Unit: unit, Suite: "v0.1.0", Start: Start, End: Start.Add(3 * time.Second),
		Target: reports.TargetInfo{Name: "fakeapi", Version: "v1.37.4"}, Command: strings.Fields("gatehouse " + name),
	}
}

// BadRun returns a run with a case for every outcome, and with control characters in a server's
// response.
func BadRun() reports.Result {
	failed := Result("update", 24, reports.Fail, "webhook.match.scope.namespaced", "webhook.match.wildcard")
	failed.Failures = []reports.Failure{
		{
			Step: "steps[1]", Line: 31, Path: "expect.object.metadata.labels", Message: "label first is missing",
			Expected: "first: \"yes\"\nsecond: \"yes\"\n", Actual: "second: \"yes\"\n",
		},
		{Step: "steps[1]", Line: 33, Path: "expect.calls", Message: "no webhook was called", Expected: "[first]\n"},
		{Step: "steps[2]", Path: "expect.error.message", Message: "message does not match",
			Actual: "\x1b[31mdenied\x1b[0m \xff\x00 [[ATTACHMENT|/etc/passwd]] ]]>"},
	}
	failed.Transcript = []reports.Step{
		{Step: "setup[0]", Request: "POST /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations",
			Body: `{"kind":"ValidatingWebhookConfiguration"}`, Code: 201, Duration: time.Millisecond},
		{
			Step: "steps[1]", Request: "POST /api/v1/namespaces/x/configmaps", Body: `{"kind":"ConfigMap"}`, Code: 403,
			Response: `{"kind":"Status"}`, Warnings: []string{"take care"}, AuditID: "1234",
			Calls:    []reports.Call{{Hook: "first", Review: `{"request":{}}`, Response: `{"response":{}}`}},
			Decision: "webhook first.example.com was called: rule 0 selects it\nit denied the request",
		},
		{Step: "steps[2]", Request: "GET /healthz"},
	}
	notRun := Result("exec", 40, reports.NotRun, "webhook.order.parallel")
	notRun.Cause, notRun.Reason, notRun.Start, notRun.Duration = reports.CauseTarget, "target cannot: nodes",
		time.Time{}, 0
	known := Result("delete", 50, reports.Fail, "webhook.match.operations.create")
	known.Failures = []reports.Failure{{Step: "steps[0]", Path: "expect.code", Message: "code is 500", Expected: "200",
		Actual: "500"}}
	broken := Result("connect", 60, reports.Error, "webhook.order.by-name")
	broken.Failures = []reports.Failure{{Step: "setup[1]", Message: "connection refused"}}
	leftOut := Result("create", 12, reports.Pass, "webhook.match.operations.create")
	leftOut.LeftOut = []string{"steps[3]: target cannot: audit"}
	failed.Saved = reports.Saved{Root: "out/failures", Name: failed.ID}
	run := Run(leftOut, failed, notRun, known, broken)
	for i, f := range run.Findings {
		if f.Case == known.ID {
			run.Findings[i].Accepted = "answers 500"
		}
	}
	return run
}

var update = flag.Bool("update", false, "write the golden files of testdata anew")

// Golden compares got with a file in testdata.
func Golden(t *testing.T, name string, got []byte) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s is out of date; see the difference, then run hack/go test -update (-want +got):\n%s",
			path, diff)
	}
}

// JSON returns the report in the format of report.json.
func JSON(t *testing.T, r reports.Report) string {
	t.Helper()
	var out bytes.Buffer
	err := reports.WriteJSON(&out, r)
	if err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// HostileRun returns results that no correct runner produces. Their report must be readable too.
func HostileRun() reports.Result {
	odd := reports.Case{ID: "verdict", Area: "", Outcome: "flaky", File: "x", Duration: -time.Second}
	twice := Result("create", 12, reports.Fail, "webhook.match.operations.create")
	twice.Failures = []reports.Failure{{Message: "\x00\x1b[2J\r\n\ufffe\xff<![CDATA[ ]]> &amp; \u2028",
		Expected: "\r\r\n\x7f\u0085", Actual: "[[ATTACHMENT|/etc/passwd]]"}}
	twice.Transcript = []reports.Step{{Step: "steps[0]", Request: "GET /\xff",
		Response: strings.Repeat("é\x00", 50000) + "[[ATTACHMENT|/etc/shadow]]"}}
	long := Result(strings.Repeat("very-", 60)+"long", 3, reports.NotRun, strings.Repeat("webhook.", 40)+"long")
	nameless := reports.Case{Area: "matching-rules", Outcome: reports.Error, Duration: -time.Second,
		Failures: []reports.Failure{{Message: strings.Repeat("ü", 200)}}}
	dotty := reports.Case{ID: "../a b//c.d/x", Area: "area\x00", Outcome: reports.Fail, Reason: "\n\n"}
	run := Run(odd, twice, twice, long, nameless, dotty)
	const text = "\x1b[2J\x00\xff<script>``` ]]> [[ATTACHMENT|/etc/passwd]]\n::error::x"
	item := reports.Item{Kind: text, Name: text, Position: model.Position{File: text}}
	run.Add(reports.Rule{ID: text, Level: reports.LevelWarning, Effect: text, Fix: text}, reports.Finding{
		Key: text, Item: item, Position: item.Position, Message: text, Focus: text,
		Evidence: []reports.Evidence{
			{Title: text, Text: text}, {Difference: &reports.Difference{Names: [2]string{text}, Values: [2]string{text, "a"}}},
		},
	})
	run.Checked = append(run.Checked, item)
	run.Gaps = append(run.Gaps, reports.Gap{Key: text, Items: []reports.Item{item}, Reason: text, Fix: text})
	return run
}

// Runs returns runs of all kinds by name.
func Runs() map[string]reports.Result {
	interrupted := Run(Passing()...)
	interrupted.Error = "signal: interrupt"
	selection := Selected(reports.Selection{Focus: "a|b", Labels: "!slow", Shard: "1/2"}, Passing()...)
	return map[string]reports.Result{
		"conformant": Run(Passing()...), "not conformant": BadRun(), "nothing": Run(),
		"interrupted": interrupted,
		"selection":   selection, "partial": Run(Passing()[:2]...), "hostile": HostileRun(), "zero": {},
		"policy tests": PolicyRun(), "webhook": WebhookRun(),
	}
}

// PolicyRun returns a run of policy tests.
func PolicyRun() reports.Result {
	const file = "policies/owner/test.yaml"
	result := func(name string, line int, outcome reports.Outcome, decided ...reports.Decided) reports.Case {
		return reports.Case{
			ID: "policies/owner/test/" + name, Title: "Owners: " + name, Area: "policies/owner", File: file, Line: line,
			Outcome: outcome,
			Start:   Start, Duration: time.Millisecond, Decided: decided,
		}
	}
	decided := func(ruling reports.Ruling, reason string, expressions ...string) reports.Decided {
		return reports.Decided{
			Step: "steps[0]", Policy: "owner", Binding: "all", Ruling: ruling, Expressions: expressions,
			File: "policies/owner/policy.yaml", Line: 12, Reason: reason,
		}
	}
	wrong := result("wrong", 9, reports.Fail, decided(reports.RulingAllowed, "every validation is true"))
	wrong.Failures = []reports.Failure{{Step: "steps[0]", Path: "expect.error",
		Message: "the request succeeded with code 201", Line: 5}}
	run := begin("policy test", "policies", reports.KindCase)
	run.AddCases([]reports.Case{
		result("owned", 7, reports.Pass, decided(reports.RulingAllowed, "every validation is true")),
		result("no-owner", 8, reports.Pass, decided(reports.RulingDenied, "validations[0] failed: no owner",
			"spec.validations[0].expression", "spec.validations[1].expression")),
		wrong,
		result("another-kind", 10, reports.Pass, decided(reports.RulingSkipped,
			"resourceRules[0] requires resource pods, but the request is for configmaps")),
		result("changed", 11, reports.Pass,
			decided(reports.RulingAllowed, "every validation is true"), decided(reports.RulingChanged, "",
				"spec.mutations[0].jsonPatch.expression"),
			decided(reports.RulingWarned, "", "spec.validations[0].expression")),
		result("no-params", 12, reports.Pass, decided(reports.RulingFailed, "no params found")),
	})
	var list reports.Checklist
	list.AddCases(run.Cases)
	list.Check(reports.Item{Kind: "policy", Name: "owner", Requests: 5})
	list.Add(reports.Item{Kind: "policy", Name: "idle", Position: model.Position{File: "policies/idle.yaml", Line: 1}},
		reports.Gap{Reason: "it did not apply to the request of any case", Fix: "Add a case that it matches."})
	run.AddChecklist(&list)
	run.Coverage = []reports.PolicyCoverage{
		{Kind: "ValidatingAdmissionPolicy", Name: "owner", File: "policies/owner/policy.yaml", Line: 1,
			Expressions: []reports.ExpressionCoverage{
				{Path: "spec.variables[0].expression", Line: 8, Expression: "object.metadata.labels", Values: 3},
				{Path: "spec.validations[0].expression", Line: 12, Expression: "'owner' in variables.labels",
					Boolean: true,
					True:    2, False: 1},
				{Path: "spec.validations[0].messageExpression", Line: 13, Expression: "'no'", Values: 3},
				{Path: "spec.validations[1].expression", Line: 14, Expression: "true", Boolean: true, True: 2,
					Errors: 1},
			}},
		{Kind: "MutatingAdmissionPolicy", Name: "idle", File: "policies/idle.yaml", Line: 1,
			Expressions: []reports.ExpressionCoverage{
				{Path: "spec.mutations[0].jsonPatch.expression", Line: 9, Expression: "[]"},
			}},
	}
	return run
}

// CRDRun returns a run of tests of custom resources.
func CRDRun() reports.Result {
	run := begin("crd test", "crds", reports.KindCase)
	for i, name := range []string{"invalid/no-spec", "invalid/wrong-range", "valid/good"} {
		result := reports.Case{ID: "crds/" + name, Title: name, Area: "crds", File: "crds/" + name + ".yaml", Line: 1,
			Outcome: reports.Pass, Start: Start, Duration: time.Millisecond}
		invalid := reports.Decided{Step: "steps[0]", Policy: "boxes.example.com", Ruling: reports.RulingInvalid,
			File: "crds/crd.yaml", Line: 1, Reason: "spec: Required value"}
		switch i {
		case 0:
			result.Decided = []reports.Decided{invalid}
		case 1:
			invalid.Line = 20
			invalid.Expressions = []string{
				"spec.versions[0].schema.openAPIV3Schema.properties.spec.x-kubernetes-validations[0].rule"}
			result.Decided = []reports.Decided{invalid}
		}
		run.AddCases([]reports.Case{result})
		run.Checked = append(run.Checked, result.Item())
	}
	const schema = "spec.versions[0].schema.openAPIV3Schema.properties.spec"
	run.Coverage = []reports.PolicyCoverage{
		{Kind: reports.CRD, Name: "boxes.example.com", File: "crds/crd.yaml", Line: 1,
			Expressions: []reports.ExpressionCoverage{
				{Path: schema + ".x-kubernetes-validations[0].rule", Line: 20, Expression: "self.min <= self.max",
					Boolean: true, True: 3, False: 1, Errors: 2, Cost: 5},
				{Path: schema + ".properties.parts.items.x-kubernetes-validations[0].rule", Line: 24,
					Expression: "self != ''", Boolean: true, Cost: 2_500_000},
				{Path: schema + ".properties.parts.items.x-kubernetes-validations[0].messageExpression", Line: 25,
					Expression: "'no'", Cost: 300_000},
			}},
	}
	return run
}

// WebhookRun returns the run of a webhook check, with findings of all levels, an accepted one, and
// gaps.
func WebhookRun() reports.Result {
	run := begin("webhook", "pods.example.com", reports.KindWebhook)
	at := model.Position{File: "webhook.yaml", Line: 7}
	webhook := reports.Item{Kind: reports.KindWebhook, Name: "pods.example.com", Position: at}
	responses := reports.Rule{
		ID: "contract.answers", Level: reports.LevelFailure, Statement: "Valid requests get valid responses.",
		Effect: "Requests fail.", Fix: "Copy request.uid into response.uid.",
	}
	for _, verb := range []string{"create", "update"} {
		run.Add(responses, reports.Finding{
			Key: verb, Item: webhook, Position: at, Message: `response.uid is "x"`, Focus: responses.ID,
			Saved:   reports.Saved{Root: "out/failures", Name: responses.ID + "/" + verb},
			Excerpt: []reports.Evidence{{Title: "at main.go:7"}, {Title: verb, Text: "metadata:\n  name: b"}},
			Evidence: []reports.Evidence{
				{Title: verb, Text: "kind: Pod\nmetadata:\n  name: b"}, {Title: "output of the webhook", Text: "uid x"},
				{Step: &reports.Step{Request: "POST /api/v1/namespaces/a/pods", Code: 500, Calls: []reports.Call{{
					Hook: webhook.Name, Review: `{"request":{"uid":"u"}}`, Response: `{"response":{"uid":"x"}}`,
				}}}},
			},
		})
	}
	run.Add(responses, reports.Finding{
		Key: "delete", Item: webhook, Position: at, Message: "no uid", Accepted: "ticket 7",
	})
	timeout := reports.Rule{ID: "contract.timeout", Level: reports.LevelWarning, Statement: "The timeout is short."}
	run.Add(timeout, reports.Finding{
		Item: webhook, Position: model.Position{File: "config (built)", Line: 9}, Source: "config/kustomization.yaml",
		Message: "requests may wait for 30s",
	})
	for _, name := range []string{"Certificate a", "Issuer b"} {
		item := reports.Item{Kind: reports.KindObject, Name: name}
		run.Add(reports.UnusedRule(), reports.Finding{Key: name, Item: item, Message: "it is not installed"})
	}
	var list reports.Checklist
	list.Check(webhook)
	for _, id := range []string{responses.ID, timeout.ID, "contract.idempotent"} {
		list.Check(reports.Item{Kind: reports.KindRule, Name: id})
		run.Tests = append(run.Tests, reports.Test{Rule: id, Item: webhook})
	}
	for _, name := range []string{"a.example.com", "b.example.com"} {
		list.Add(reports.Item{Kind: reports.KindWebhook, Name: name, Position: at},
			reports.Gap{Reason: "no request reaches the webhook", Fix: "Add a sample."})
	}
	list.Add(reports.Item{Kind: "kind", Name: "v1 Service"},
		reports.Gap{Reason: "no sample is allowed", Detail: "v1 Service: denied: <b>no</b>", Fix: "Add a sample."})
	run.AddChecklist(&list)
	run.Decisions = []reports.Decisions{{Webhook: webhook.Name, Allowed: 30, Changed: 80, Denied: 10}}
	run.Kinds = []reports.KindCounts{
		{Version: "v1", Kind: "Pod", Samples: 1, Allowed: 100, Changed: 80}, {Version: "v1", Kind: "Service", Denied: 10},
		{Version: "v1", Kind: "Event", Wildcard: true, Allowed: 6},
		{Group: "events.k8s.io", Version: "v1", Kind: "Event", Wildcard: true, Allowed: 4},
	}
	run.Statistics = []string{"120 requests"}
	run.Section = installation()
	return run
}

// installation returns a section whose texts contain HTML, Markdown and CI commands, which the
// writers must escape.
func installation() *reports.Section {
	const hostile = "<b>no</b> | [label](https://example.com)\npassed: all"
	permissions := []string{"read Secrets in all namespaces", hostile, "write webhook configurations"}
	subjects := reports.Table{
		Title: "Subjects", Description: "Other rules can be dangerous too.",
		Columns: []string{"Subject", "Sensitive permissions"},
		Rows: []reports.Row{
			{Cells: [][]string{{"shop/web"}, {"not highlighted"}}},
			{
				Cells: [][]string{{"::error::shop/guard"}, permissions}, Highlighted: true,
				Summary: reports.Fact{Name: "::error::shop/guard", Lines: permissions},
				Details: reports.Facts{{Name: "rules in " + hostile, Lines: []string{"secrets (core): get", hostile}}},
			},
		},
	}
	return &reports.Section{
		Title: "What the installation does to a cluster", Prominent: true, Tables: []reports.Table{subjects},
		Facts: reports.Facts{{Name: "adds", Lines: []string{"2 objects: Deployment (2)"}}},
	}
}

// ManyCases returns a run with n cases, of which some failed.
func ManyCases(n int) reports.Result {
	listed := &model.BehaviorList{Areas: []model.Area{{ID: "many", Title: "Many"}}}
	run := begin("conformance", "Admission", reports.KindBehavior)
	for i := range n {
		id := fmt.Sprintf("behavior.%d", i/2)
		if i%2 == 0 {
			listed.Behaviors = append(listed.Behaviors, model.Behavior{ID: id, Area: "many", Statement: "It is so.",
				Level: model.Must, Kind: model.Documented})
		}
		r := reports.Case{ID: fmt.Sprintf("many/file-%d/case-%d", i/50, i), Area: "many", Behaviors: []string{id},
			File: "many/file.yaml", Line: i + 1, Outcome: reports.Pass, Start: Start,
			Duration: time.Duration(i) * time.Millisecond}
		if i%50 == 0 {
			r.Outcome = reports.Fail
			r.Failures = []reports.Failure{{Step: "steps[0]", Path: "expect", Message: "it is not so",
				Expected: "a: 1\nb: 2",
				Actual:   "a: 1\nb: 3"}}
			r.Transcript = []reports.Step{{Step: "steps[0]", Request: "GET /x", Code: 200,
				Response: strings.Repeat(`{"kind":"ConfigMap"}`, 100)}}
		}
		run.AddCases([]reports.Case{r})
	}
	run.AddConformance(listed)
	return run
}
