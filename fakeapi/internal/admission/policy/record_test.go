package policy_test

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/admission"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/policy"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/record"
)

// ignoreEvaluations ignores the evaluations, which evaluations_test.go covers.
var ignoreEvaluations = cmpopts.IgnoreFields(decision.Step{}, "Evaluations")

func TestValidatingSteps(t *testing.T) {
	for _, tt := range []struct {
		name      string
		manifests string // policies, bindings, params and request in the format of testCase
		want      []decision.Step
	}{
		{
			name:      "true",
			manifests: `policies: [{spec: {validations: [{expression: "true"}]}}]`,
			want: []decision.Step{{
				Configuration: "p", Name: "b", Outcome: decision.Allowed, Matched: "resourceRules[0]",
				Reason: "every validation is true",
			}},
		},
		{
			name: "not matched",
			manifests: `
policies:
- {name: p, spec: {matchConstraints: {objectSelector: {matchLabels: {app: z}}, resourceRules: [{operations: ["*"], apiGroups: ["*"], apiVersions: ["*"], resources: ["*"]}]}, validations: [{expression: "false"}]}}
- {name: q, spec: {validations: [{expression: "false"}]}}
bindings: [{spec: {policyName: p}}, {name: c, spec: {policyName: q, matchResources: {objectSelector: {matchLabels: {app: z}}}}}]`,
			want: []decision.Step{
				{
					Configuration: "p", Outcome: decision.Skipped, Matched: "resourceRules[0]",
					Reason: "objectSelector app=z does not select the object, whose labels are app=a",
				},
				{
					Configuration: "q", Name: "c", Outcome: decision.Skipped, Matched: "resourceRules[0]",
					Reason: "the binding does not match: objectSelector app=z does not select the object, whose labels are app=a",
				},
			},
		},
		{
			name:      "a condition is false",
			manifests: `policies: [{spec: {matchConditions: [{name: never, expression: "false"}], validations: [{expression: "false"}]}}]`,
			want: []decision.Step{{
				Configuration: "p", Name: "b", Outcome: decision.Skipped, Matched: "resourceRules[0]",
				Reason: `match condition "never" is false`,
			}},
		},
		{
			name:      "denied",
			manifests: `policies: [{spec: {validations: [{expression: "true"}, {expression: "false", message: nope}, {expression: "object.data.y == ''"}]}}]`,
			want: []decision.Step{{
				Configuration: "p", Name: "b", Outcome: decision.Denied, Matched: "resourceRules[0]",
				Reason: "validations[1] failed: nope (validationActions [Deny]); " +
					"validations[2] failed: expression 'object.data.y == ''' resulted in error: no such key: y (validationActions [Deny])",
			}},
		},
		{
			name: "warned",
			manifests: `
policies: [{spec: {validations: [{expression: "false", message: nope}]}}]
bindings: [{spec: {validationActions: [Warn]}}]`,
			want: []decision.Step{{
				Configuration: "p", Name: "b", Outcome: decision.Allowed, Matched: "resourceRules[0]",
				Reason:   "validations[0] failed: nope (validationActions [Warn])",
				Warnings: []string{"Validation failed for ValidatingAdmissionPolicy 'p' with binding 'b': nope"},
			}},
		},
		{
			name:      "an error",
			manifests: `policies: [{spec: {validations: [{expression: "object.data.y == ''"}]}}]`,
			want: []decision.Step{{
				Configuration: "p", Name: "b", Outcome: decision.Failed, Matched: "resourceRules[0]",
				Reason: "validations[0] failed: expression 'object.data.y == ''' resulted in error: no such key: y (validationActions [Deny])",
			}},
		},
		{
			name:      "an error under Ignore",
			manifests: `policies: [{spec: {failurePolicy: Ignore, validations: [{expression: "object.data.y == ''"}]}}]`,
			want: []decision.Step{{
				Configuration: "p", Name: "b", Outcome: decision.FailedOpen, Matched: "resourceRules[0]",
				Reason: "validations[0] failed: expression 'object.data.y == ''' resulted in error: no such key: y (failurePolicy Ignore)",
			}},
		},
		{
			name:      "an error in an annotation",
			manifests: `policies: [{spec: {auditAnnotations: [{key: y, valueExpression: string(object.data.y)}]}}]`,
			want: []decision.Step{{
				Configuration: "p", Name: "b", Outcome: decision.Failed, Matched: "resourceRules[0]",
				Reason: "auditAnnotations failed: expression 'string(object.data.y)' resulted in error: no such key: y",
			}},
		},
		{
			name:      "an error in an annotation under Ignore",
			manifests: `policies: [{spec: {failurePolicy: Ignore, auditAnnotations: [{key: y, valueExpression: string(object.data.y)}]}}]`,
			want: []decision.Step{{
				Configuration: "p", Name: "b", Outcome: decision.FailedOpen, Matched: "resourceRules[0]",
				Reason: "auditAnnotations failed: expression 'string(object.data.y)' resulted in error: no such key: y (failurePolicy Ignore)",
			}},
		},
		{
			name: "misconfigured",
			manifests: `
policies: [{spec: {paramKind: {apiVersion: v1, kind: ConfigMap}, validations: [{expression: "true"}]}}]
bindings: [{spec: {paramRef: {name: one, parameterNotFoundAction: Deny}}}]`,
			want: []decision.Step{{
				Configuration: "p", Name: "b", Outcome: decision.Failed, Matched: "resourceRules[0]",
				Reason: "failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction",
			}},
		},
		{
			name: "misconfigured under Ignore",
			manifests: `
policies: [{spec: {failurePolicy: Ignore, paramKind: {apiVersion: v1, kind: ConfigMap}, validations: [{expression: "true"}]}}]
bindings: [{spec: {paramRef: {name: one, parameterNotFoundAction: Deny}}}]`,
			want: []decision.Step{{
				Configuration: "p", Name: "b", Outcome: decision.FailedOpen, Matched: "resourceRules[0]",
				Reason: "failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction",
			}},
		},
		{
			name: "for each param",
			manifests: `
policies: [{spec: {paramKind: {apiVersion: v1, kind: ConfigMap}, matchConditions: [{name: enabled, expression: "params.data.v != '0'"}], validations: [{expression: "params.data.v == '1'"}]}}]
bindings: [{spec: {paramRef: {selector: {}, parameterNotFoundAction: Allow}}}]
params: [{name: skipped, data: {v: "0"}}, {name: right, data: {v: "1"}}, {name: wrong, data: {v: "2"}}]`,
			want: []decision.Step{{
				Configuration: "p", Name: "b", Outcome: decision.Denied, Matched: "resourceRules[0]",
				Reason: `param ns/skipped: match condition "enabled" is false; param ns/right: every validation is true; ` +
					"param ns/wrong: validations[0] failed: failed expression: params.data.v == '1' (validationActions [Deny])",
			}},
		},
		{
			name: "no params, allowed",
			manifests: `
policies: [{spec: {paramKind: {apiVersion: v1, kind: ConfigMap}, validations: [{expression: "false"}]}}]
bindings: [{spec: {paramRef: {selector: {}, parameterNotFoundAction: Allow}}}]`,
			want: []decision.Step{{
				Configuration: "p", Name: "b", Outcome: decision.Skipped, Matched: "resourceRules[0]",
				Reason: "no params were found, and parameterNotFoundAction is Allow",
			}},
		},
		{
			name: "exempt",
			manifests: `
policies: [{spec: {validations: [{expression: "false"}]}}]
request: {kind: ValidatingAdmissionPolicy}`,
			want: []decision.Step{{
				Outcome: decision.Skipped,
				Reason:  "policies never apply to validatingadmissionpolicies, so that a broken one can be repaired",
			}},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var c validatingCase
			if err := yaml.UnmarshalStrict([]byte(tt.manifests), &c); err != nil {
				t.Fatal(err)
			}
			var steps []decision.Step
			stage := policy.NewValidating(options(validatingSources(&c)))
			c.run(t, func(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
				ctx, _ = record.WithLog(ctx)
				return stage.Validate(ctx, a, o, func(reported ...decision.Step) { steps = append(steps, reported...) })
			})
			for i := range tt.want {
				tt.want[i].Plugin = "ValidatingAdmissionPolicy"
			}
			if diff := cmp.Diff(tt.want, steps, ignoreEvaluations); diff != "" {
				t.Errorf("steps (-want +got):\n%s", diff)
			}
		})
	}
}

// TestStepsWithoutRecord checks which policies and bindings for other namespaces are not even matched.
func TestStepsWithoutRecord(t *testing.T) {
	var c validatingCase
	if err := yaml.UnmarshalStrict([]byte(`
policies:
- {name: elsewhere, spec: {validations: [{expression: "false"}]}}
- {name: here, spec: {validations: [{expression: "true"}]}}
- {name: invalid-kind, spec: {paramKind: {apiVersion: example.com/v1, kind: Limit}}}
- {name: invalid-selector, spec: {matchConstraints: {objectSelector: {matchLabels: {"?": a}}}}}
bindings:
- {name: a, spec: {policyName: elsewhere, matchResources: &other {namespaceSelector: {matchLabels: {env: other}}}}}
- {name: b, spec: {policyName: here, matchResources: *other}}
- {name: c, spec: {policyName: here}}
- {name: d, spec: {policyName: invalid-kind, matchResources: *other}}
- {name: e, spec: {policyName: invalid-selector, matchResources: *other}}`), &c); err != nil {
		t.Fatal(err)
	}
	var got []string
	stage := policy.NewValidating(options(validatingSources(&c)))
	c.run(t, func(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
		return stage.Validate(ctx, a, o, func(steps ...decision.Step) {
			for _, step := range steps {
				got = append(got, step.Configuration+"/"+step.Name)
			}
		})
	})
	if diff := cmp.Diff([]string{"here/c", "invalid-kind/", "invalid-selector/"}, got); diff != "" {
		t.Errorf("steps (-want +got):\n%s", diff)
	}
}

// mutatingSteps returns the steps of both rounds for policies and a request in the format of testCase.
func mutatingSteps(t *testing.T, manifests string) []decision.Step {
	t.Helper()
	c := mutatingCase{}
	if err := yaml.UnmarshalStrict([]byte(manifests), &c); err != nil {
		t.Fatal(err)
	}
	var steps []decision.Step
	stage := policy.NewMutating(options(mutatingSources(&c)))
	c.run(t, withReinvocation(func(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
		ctx, _ = record.WithLog(ctx)
		return stage.Admit(ctx, a, o, func(reported ...decision.Step) { steps = append(steps, reported...) })
	}))
	return steps
}

func TestExemptFromMutatingPolicies(t *testing.T) {
	steps := mutatingSteps(t, `
policies: [{spec: {mutations: [{patchType: JSONPatch, jsonPatch: {expression: "[]"}}]}}]
request: {kind: ValidatingAdmissionPolicy}`)
	want := decision.Step{Plugin: "MutatingAdmissionPolicy", Outcome: decision.Skipped,
		Reason: "policies never apply to validatingadmissionpolicies, so that a broken one can be repaired"}
	if len(steps) == 0 || !cmp.Equal(steps[0], want) {
		t.Errorf("got %+v, want %+v", steps, want)
	}
}

func TestMutatingSteps(t *testing.T) {
	steps := mutatingSteps(t, `
policies:
- {name: always, spec: {reinvocationPolicy: IfNeeded, mutations: [{patchType: ApplyConfiguration, applyConfiguration: {expression: "Object{data: {'x': object.data.x + 'a'}}"}}]}}
- {name: broken, spec: {failurePolicy: Ignore, mutations: [{patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'remove', path: '/data/y'}]"}}, {patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'remove', path: '/data/z'}]"}}]}}
- {name: conditional, spec: {matchConditions: [{name: never, expression: "false"}], mutations: [{patchType: JSONPatch, jsonPatch: {expression: "[]"}}]}}
- {name: unsure, spec: {failurePolicy: Ignore, matchConditions: [{name: broken, expression: "object.data.y == ''"}], mutations: [{patchType: JSONPatch, jsonPatch: {expression: "[]"}}]}}
- {name: once, spec: {mutations: [{patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'add', path: '/data/y', value: 'b'}]"}}]}}
- {name: removing, spec: {mutations: [{patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'remove', path: '/data/y'}]"}}]}}
- {name: same, spec: {mutations: [{patchType: ApplyConfiguration, applyConfiguration: {expression: "Object{}"}}]}}
- {name: lost, spec: {failurePolicy: Ignore, paramKind: {apiVersion: v1, kind: ConfigMap}, mutations: [{patchType: JSONPatch, jsonPatch: {expression: "[]"}}]}}
bindings: [{name: b, spec: {policyName: always}}, {name: b, spec: {policyName: broken}}, {name: b, spec: {policyName: conditional}}, {name: b, spec: {policyName: unsure}}, {name: b, spec: {policyName: once}}, {name: b, spec: {policyName: removing}}, {name: b, spec: {policyName: same}}, {name: b, spec: {policyName: lost, paramRef: {name: missing, parameterNotFoundAction: Deny}}}]
`)
	const applied = "all mutations were applied"
	const unsure = "matchConditions failed: expression 'object.data.y == ''' resulted in error: no such key: y"
	const lost = "failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction"
	const never = "this is the second round, and its reinvocationPolicy is Never"
	want := []decision.Step{
		{Configuration: "always", Outcome: decision.Allowed, Reason: applied,
			Changes: []string{`replace /data/x "1a"`}},
		{Configuration: "broken", Outcome: decision.FailedOpen,
			Reason: "mutations[0] failed: JSON Patch: error in remove for path: '/data/y': Unable to remove nonexistent key: y: missing value, " +
				"mutations[1] failed: JSON Patch: error in remove for path: '/data/z': Unable to remove nonexistent key: z: missing value"},
		{Configuration: "conditional", Outcome: decision.Skipped, Reason: `match condition "never" is false`},
		{Configuration: "unsure", Outcome: decision.FailedOpen, Reason: unsure},
		{Configuration: "once", Outcome: decision.Allowed, Reason: applied, Changes: []string{`add /data/y "b"`}},
		{Configuration: "removing", Outcome: decision.Allowed, Reason: applied, Changes: []string{"remove /data/y"}},
		{Configuration: "same", Outcome: decision.Allowed, Reason: applied},
		{Configuration: "lost", Outcome: decision.FailedOpen, Reason: lost},
		{
			Configuration: "always", Outcome: decision.Allowed, Reason: applied,
			Changes:   []string{`replace /data/x "1aa"`},
			Reinvoked: "reinvocationPolicy is IfNeeded, and the object was mutated in the first round",
		},
		{Configuration: "broken", Outcome: decision.Skipped, Reason: never},
		{Configuration: "conditional", Outcome: decision.Skipped, Reason: `match condition "never" is false`},
		{Configuration: "unsure", Outcome: decision.FailedOpen, Reason: unsure},
		{Configuration: "once", Outcome: decision.Skipped, Reason: never},
		{Configuration: "removing", Outcome: decision.Skipped, Reason: never},
		{Configuration: "same", Outcome: decision.Skipped, Reason: never},
		{Configuration: "lost", Outcome: decision.FailedOpen, Reason: lost},
	}
	for i := range want {
		want[i].Plugin, want[i].Name, want[i].Matched = "MutatingAdmissionPolicy", "b", "resourceRules[0]"
	}
	if diff := cmp.Diff(want, steps, ignoreEvaluations); diff != "" {
		t.Errorf("steps (-want +got):\n%s", diff)
	}
}

func TestMutatingStepWithParams(t *testing.T) {
	steps := mutatingSteps(t, `
policies: [{name: p, spec: {paramKind: {apiVersion: v1, kind: ConfigMap}, mutations: [{patchType: ApplyConfiguration, applyConfiguration: {expression: "Object{}"}}]}}]
bindings: [{name: b, spec: {policyName: p, paramRef: {selector: {}, parameterNotFoundAction: Allow}}}]
params: [{name: one}, {name: two}]`)
	const want = "param ns/one: all mutations were applied; param ns/two: all mutations were applied"
	if len(steps) == 0 || steps[0].Reason != want {
		t.Errorf("got %+v, want the reason %q", steps, want)
	}
}

// TestConfigurationsTakeEffect changes the stored policies and bindings between requests to the
// same plugin.
func TestConfigurationsTakeEffect(t *testing.T) {
	c := validatingCase{}
	if err := yaml.UnmarshalStrict([]byte(`policies: [{spec: {validations: [{expression: "false", message: one}]}}]`),
		&c); err != nil {
		t.Fatal(err)
	}
	w := validatingSources(&c)
	stage := policy.NewValidating(options(w))
	message := func() string {
		return c.run(t, func(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
			return stage.Validate(ctx, a, o, func(...decision.Step) {})
		}).Message
	}
	denied := func(binding, message string) string {
		return `configmaps "probe" is forbidden: ValidatingAdmissionPolicy 'p' with binding '` + binding +
			`' denied request: ` + message
	}
	check := func(when, want string) {
		t.Helper()
		if got := message(); got != want {
			t.Errorf("%s: %q, want %q", when, got, want)
		}
	}
	check("at first", denied("b", "one"))

	old, oldBinding := w.validatingPolicies[0], w.validatingBindings[0]
	changed := old.DeepCopy()
	changed.Spec.Validations[0].Message = "two"
	w.validatingPolicies = []*admissionregistrationv1.ValidatingAdmissionPolicy{changed}
	check("policy changed", denied("b", "two"))

	w.validatingBindings = nil
	check("binding deleted", "")

	another := oldBinding.DeepCopy()
	another.ObjectMeta = metav1.ObjectMeta{Name: "a"}
	w.validatingBindings = []*admissionregistrationv1.ValidatingAdmissionPolicyBinding{another, oldBinding}
	check("binding made", denied("a", "two"))

	w.validatingPolicies = nil
	check("policy deleted", "")

	w.validatingPolicies = []*admissionregistrationv1.ValidatingAdmissionPolicy{old}
	check("policy made again", denied("a", "one"))
}
