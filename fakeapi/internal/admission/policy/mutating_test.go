package policy_test

import (
	"context"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/admission"
	defaults "k8s.io/kubernetes/pkg/apis/admissionregistration/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/policy"
)

type mutatingCase = testCase[admissionregistrationv1.MutatingAdmissionPolicySpec,
	admissionregistrationv1.MutatingAdmissionPolicyBindingSpec]

func mutatingCases(t *testing.T) []mutatingCase {
	return readTable[admissionregistrationv1.MutatingAdmissionPolicySpec,
		admissionregistrationv1.MutatingAdmissionPolicyBindingSpec](t, "testdata/mutating.yaml")
}

func mutatingSources(c *mutatingCase) *sources {
	return newSources(c,
		func(w *sources, meta metav1.ObjectMeta, spec admissionregistrationv1.MutatingAdmissionPolicySpec) {
			if spec.MatchConstraints == nil {
				spec.MatchConstraints = matchEverything()
			}
			p := &admissionregistrationv1.MutatingAdmissionPolicy{ObjectMeta: meta, Spec: spec}
			defaults.SetObjectDefaults_MutatingAdmissionPolicy(p)
			w.mutatingPolicies = append(w.mutatingPolicies, p)
		},
		func(w *sources, meta metav1.ObjectMeta, spec admissionregistrationv1.MutatingAdmissionPolicyBindingSpec) {
			spec.PolicyName = orDefault(spec.PolicyName, "p")
			b := &admissionregistrationv1.MutatingAdmissionPolicyBinding{ObjectMeta: meta, Spec: spec}
			defaults.SetObjectDefaults_MutatingAdmissionPolicyBinding(b)
			w.mutatingBindings = append(w.mutatingBindings, b)
		})
}

// withReinvocation returns a function that runs a mutating plugin, and runs it again if the plugin
// requests a second round.
func withReinvocation(
	admit func(context.Context, admission.Attributes, admission.ObjectInterfaces) error,
) func(context.Context, admission.Attributes, admission.ObjectInterfaces) error {
	return func(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
		if err := admit(ctx, a, o); err != nil {
			return err
		}
		if !a.GetReinvocationContext().ShouldReinvoke() {
			return nil
		}
		a.GetReinvocationContext().SetIsReinvoke()
		return admit(ctx, a, o)
	}
}

func TestMutating(t *testing.T) {
	for _, c := range mutatingCases(t) {
		t.Run(c.Name, func(t *testing.T) {
			stage := policy.NewMutating(options(mutatingSources(&c)))
			c.check(t, c.run(t, withReinvocation(func(ctx context.Context, a admission.Attributes,
				o admission.ObjectInterfaces) error {
				return stage.Admit(ctx, a, o, func(...decision.Step) {})
			})))
		})
	}
}
