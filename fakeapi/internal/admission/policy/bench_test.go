package policy_test

import (
	"context"
	"fmt"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/policy/validating"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/policy"
)

// BenchmarkValidate measures one request that all policies match, with this package and with the
// plugin of the API server.
func BenchmarkValidate(b *testing.B) {
	for _, matching := range []int{1, 50} {
		c := validatingCase{}
		for i := range matching {
			c.Policies = append(c.Policies, named[admissionregistrationv1.ValidatingAdmissionPolicySpec]{
				Name: fmt.Sprintf("p%d", i),
				Spec: admissionregistrationv1.ValidatingAdmissionPolicySpec{
					Variables: []admissionregistrationv1.Variable{{Name: "data", Expression: "object.?data.orValue({})"}},
					Validations: []admissionregistrationv1.Validation{{Expression: fmt.Sprintf(
						"variables.data.all(key, variables.data[key].size() < %d) && object.metadata.?name.orValue('') != 'sentinel'",
						1000+i)}},
				},
			})
			c.Bindings = append(c.Bindings, named[admissionregistrationv1.ValidatingAdmissionPolicyBindingSpec]{
				Name: fmt.Sprintf("b%d", i),
				Spec: admissionregistrationv1.ValidatingAdmissionPolicyBindingSpec{PolicyName: fmt.Sprintf("p%d", i)},
			})
		}
		w := validatingSources(&c)
		stage := policy.NewValidating(options(w))
		plugin, err := validating.NewPlugin(nil)
		if err != nil {
			b.Fatal(err)
		}
		start(b, plugin.Plugin, w)
		for _, s := range []struct {
			name     string
			validate func(context.Context, admission.Attributes, admission.ObjectInterfaces) error
		}{
			{"ours", func(ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces) error {
				return stage.Validate(ctx, a, o, func(...decision.Step) {})
			}},
			{"upstream", plugin.Validate},
		} {
			b.Run(fmt.Sprintf("%s,matching=%d", s.name, matching), func(b *testing.B) {
				b.ReportAllocs()
				interfaces := admission.NewObjectInterfacesFromScheme(scheme.Scheme)
				request := func() {
					if err := s.validate(b.Context(), c.attributes(b), interfaces); err != nil {
						b.Fatal(err)
					}
				}
				request() // compile the policies before the measurement
				for b.Loop() {
					request()
				}
			})
		}
	}
}
