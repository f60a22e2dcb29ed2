package policy_test

import (
	"context"
	"sync"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/client-go/applyconfigurations"
	"k8s.io/client-go/kubernetes/scheme"
	defaults "k8s.io/kubernetes/pkg/apis/admissionregistration/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/policy"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/metrics"
)

type validatingCase = testCase[admissionregistrationv1.ValidatingAdmissionPolicySpec,
	admissionregistrationv1.ValidatingAdmissionPolicyBindingSpec]

func validatingCases(t *testing.T) []validatingCase {
	return readTable[admissionregistrationv1.ValidatingAdmissionPolicySpec,
		admissionregistrationv1.ValidatingAdmissionPolicyBindingSpec](t, "testdata/validating.yaml")
}

func validatingSources(c *validatingCase) *sources {
	return newSources(c,
		func(w *sources, meta metav1.ObjectMeta, spec admissionregistrationv1.ValidatingAdmissionPolicySpec) {
			if spec.MatchConstraints == nil {
				spec.MatchConstraints = matchEverything()
			}
			p := &admissionregistrationv1.ValidatingAdmissionPolicy{ObjectMeta: meta, Spec: spec}
			defaults.SetObjectDefaults_ValidatingAdmissionPolicy(p)
			w.validatingPolicies = append(w.validatingPolicies, p)
		},
		func(w *sources, meta metav1.ObjectMeta, spec admissionregistrationv1.ValidatingAdmissionPolicyBindingSpec) {
			spec.PolicyName = orDefault(spec.PolicyName, "p")
			if spec.ValidationActions == nil {
				spec.ValidationActions = []admissionregistrationv1.ValidationAction{admissionregistrationv1.Deny}
			}
			b := &admissionregistrationv1.ValidatingAdmissionPolicyBinding{ObjectMeta: meta, Spec: spec}
			defaults.SetObjectDefaults_ValidatingAdmissionPolicyBinding(b)
			w.validatingBindings = append(w.validatingBindings, b)
		})
}

func options(w *sources) policy.Options {
	return policy.Options{Namespaces: w, Policies: w, Objects: w, Authorizer: allowGet, TypeConverter: typeConverter,
		Metrics: metrics.New("")}
}

var schemas = sync.OnceValue(func() managedfields.TypeConverter {
	return applyconfigurations.NewTypeConverter(scheme.Scheme)
})

func typeConverter(schema.GroupVersionKind) managedfields.TypeConverter { return schemas() }

func TestValidating(t *testing.T) {
	for _, c := range validatingCases(t) {
		t.Run(c.Name, func(t *testing.T) {
			stage := policy.NewValidating(options(validatingSources(&c)))
			c.check(t, c.run(t, func(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
				return stage.Validate(ctx, a, o, func(...decision.Step) {})
			}))
		})
	}
}

// TestConcurrentRequests compiles and evaluates the same policies in parallel requests.
func TestConcurrentRequests(t *testing.T) {
	for _, c := range validatingCases(t) {
		if c.Name != "message expression" && c.Name != "params by selector, all must pass" {
			continue
		}
		t.Run(c.Name, func(t *testing.T) {
			stage := policy.NewValidating(options(validatingSources(&c)))
			var running sync.WaitGroup
			for range 8 {
				running.Go(func() {
					c.check(t, c.run(t, func(ctx context.Context, a admission.Attributes,
						o admission.ObjectInterfaces) error {
						return stage.Validate(ctx, a, o, func(...decision.Step) {})
					}))
				})
			}
			running.Wait()
		})
	}
}
