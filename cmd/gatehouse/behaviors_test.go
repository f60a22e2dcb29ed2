package main

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

func behaviorsSet(t *testing.T) *format.Set {
	t.Helper()
	set, err := format.Load(fstest.MapFS{
		"behaviors.yaml": {Data: []byte(`
areas:
- {id: rules, title: Rules, description: Which requests match.}
- {id: order, title: Order, description: What comes first.}
behaviors:
- id: hook.rules.create
  area: rules
  statement: A rule for CREATE matches a create.
  level: must
  kind: documented
  sources: [k8s.io/api RuleWithOperations.operations, the server]
  api: [v1]
  since: "1.30"
  confirmed: v1.37.4
  notes: Not an update.
- {id: hook.rules.update, area: rules, statement: S., level: may, kind: observed, sources: [the server], api: [v1, v1beta1]}
- {id: hook.order, area: order, statement: S., level: must, kind: observed, sources: [the server], api: [v1]}
`)},
		"rules/create.yaml": {Data: []byte(`title: Create
behaviors: [hook.rules.create]
steps:
- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: probe}}
cases:
- name: one
- name: two
`)},
	}, "dir")
	check(t, err)
	return set
}

func TestBehaviors(t *testing.T) {
	t.Parallel()
	set := behaviorsSet(t)
	for _, test := range []struct {
		name, area, id string
		want           string
	}{
		{name: "all", want: `rules: Which requests match. (must 1 of 1, may 0 of 1)
  hook.rules.create (must, documented, 2 cases)
    A rule for CREATE matches a create.
  hook.rules.update (may, observed, no case)
    S.

order: What comes first. (must 0 of 1)
  hook.order (must, observed, no case)
    S.

covered in total: must 1 of 2, may 0 of 1
`},
		{name: "area", area: "order", want: `order: What comes first. (must 0 of 1)
  hook.order (must, observed, no case)
    S.
`},
		{name: "beginning of ids", id: "hook.rules.", want: `rules: Which requests match. (must 1 of 1, may 0 of 1)
  hook.rules.create (must, documented, 2 cases)
    A rule for CREATE matches a create.
  hook.rules.update (may, observed, no case)
    S.
`},
		{name: "a field and a word", id: "RuleWithOperations.operations server",
			want: `rules: Which requests match. (must 1 of 1, may 0 of 1)
  hook.rules.create (must, documented, 2 cases)
    A rule for CREATE matches a create.
`},
		{name: "a sentence", id: "Rules match each update.", want: `No behavior has all these words. The nearest are:
  hook.rules.update (may, observed, no case)
    S.
  hook.rules.create (must, documented, 2 cases)
    A rule for CREATE matches a create.

You can also search for a field or an anchor of the documentation, such as Rule.scope.
`},
		{name: "a sentence in an area", area: "order", id: "Rules have an order.",
			want: `No behavior has all these words. The nearest are:
  hook.order (must, observed, no case)
    S.

You can also search for a field or an anchor of the documentation, such as Rule.scope.
`},
		{name: "id", id: "hook.rules.create", want: `hook.rules.create

  A rule for CREATE matches a create.

Area:        rules (Rules)
Level:       must
Profile:     api
Kind:        documented, confirmed on kube-apiserver v1.37.4
Applies to:  v1, since Kubernetes 1.30
Listed at:   dir/behaviors.yaml:6:3
Sources:     k8s.io/api RuleWithOperations.operations
             the server
Notes:       Not an update.
Cases:       rules/create/one (dir/rules/create.yaml:6)
             rules/create/two (dir/rules/create.yaml:7)
`},
		{name: "beginning of the ids of rules", id: "baseline.", want: `  baseline.expired  note  No entry of the baseline has expired.
  baseline.unused   note  Each entry of the baseline accepts a finding or a gap.
`},
		{name: "id of a rule", id: "baseline.expired", want: `baseline.expired

  No entry of the baseline has expired.

Level:   note
Fix:     Fix the finding or gap, or give its baseline entry a later expiry date.
Source:  https://github.com/gatehouse-dev/gatehouse/blob/main/docs/results.md
`},
	} {
		t.Run(test.name, func(t *testing.T) {
			var out bytes.Buffer
			check(t, behaviors(set, behaviorsFlags{area: test.area}, test.id, &out))
			got, _, hasRules := strings.Cut(out.String(), "\nrules that Gatehouse checks:\n  case ")
			if got != test.want || hasRules != (test.area+test.id == "") {
				t.Errorf("got:\n%s\nwant:\n%s", got, test.want)
			}
		})
	}
}

// TestCatalog checks that each rule has an id of its own, and all that reports show.
func TestCatalog(t *testing.T) {
	t.Parallel()
	set, err := format.Builtin()
	check(t, err)
	ids := sets.New[string]()
	for _, rule := range catalog(set.BehaviorList) {
		if ids.Has(rule.ID) || !slices.Contains(rule.Level.Values(), string(rule.Level)) ||
			!strings.HasSuffix(rule.Statement, ".") || rule.Source == "" {
			t.Errorf("want a new id, a level, a sentence and a source: %+v", rule)
		}
		ids.Insert(rule.ID)
	}
}

func TestBehaviorsCommand(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name   string
		args   []string
		stdout string
		err    string
	}{
		{name: "built-in", args: []string{"webhook.rules.operation.create"}, stdout: "fixtures/matching-rules/"},
		{name: "two words", args: []string{"scope", "subresource"},
			stdout: "webhook.rules.scope.subresource-follows-parent"},
		{name: "sentence of the documentation",
			args:   strings.Fields("Subresources match the scope of their parent resource"),
			stdout: "The nearest are:\n  webhook.rules.scope.subresource-follows-parent"},
		{name: "unknown words", args: []string{"lorem", "ipsum"}, err: `no behavior or rule matches "lorem ipsum"`},
		{name: "sentence with --changed", args: []string{"--changed", "1.33..1.37", "Subresources match their parent."},
			err: "no behavior or rule matches"},
		{name: "unknown id", args: []string{"webhook.rules.operation.creat3"},
			err: `did you mean "webhook.rules.operation.create"?`},
		{name: "id of a rule with a typo", args: []string{"webhook.cals"},
			err: `no behavior or rule matches "webhook.cals"; did you mean "webhook.calls"?`},
		{name: "unknown area", args: []string{"--area", "matching-rule"},
			err: `--area: behaviors.yaml has no area "matching-rule"; did you mean "matching-rules"?`},
		{name: "missing directory", args: []string{"--fixtures", "testdata/none"}, err: "testdata/none"},
	} {
		t.Run(test.name, func(t *testing.T) {
			var out bytes.Buffer
			command := behaviorsCommand()
			command.SetArgs(test.args)
			command.SetOut(&out)
			command.SetErr(&out)
			command.SilenceErrors, command.SilenceUsage = true, true
			err := command.ExecuteContext(context.Background())
			switch {
			case test.err == "" && err != nil:
				t.Fatal(err)
			case test.err != "" && (err == nil || !strings.Contains(err.Error(), test.err)):
				t.Fatalf("got error %v, want one with %q", err, test.err)
			case !strings.Contains(out.String(), test.stdout):
				t.Errorf("got:\n%s\nwant it to contain %q", out.String(), test.stdout)
			}
		})
	}
}

func TestFaults(t *testing.T) {
	t.Parallel()
	set, err := format.Builtin()
	check(t, err)
	var out strings.Builder
	check(t, behaviors(set, behaviorsFlags{faults: "v1.31.4-eks-1"}, "", &out))
	expectTexts(t, "the list", out.String(), "fault.contains-cidr: fixed in v1.32.4",
		"fault.frozen-params: fixed in v1.38.0", "fault.new-param-kind: not fixed yet",
		"pull/130450 (seen on 1.31.4, 1.32.3; absent on 1.33.4)", "(not confirmed)")
	if strings.Contains(out.String(), "range-is-full") {
		t.Errorf("the list has a fault of later releases:\n%s", &out)
	}
	for _, release := range []string{"1.33", "1.20.1", "latest"} {
		if err := behaviors(set, behaviorsFlags{faults: release}, "", &out); err == nil {
			t.Errorf("--faults %s is accepted", release)
		}
	}
}
