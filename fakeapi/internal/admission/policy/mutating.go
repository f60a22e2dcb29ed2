package policy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/cel-go/common/types/ref"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authorization/authorizer"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/cel"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/match"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/record"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/versions"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/metrics"
)

// MutatingPlugin is the name of the admission plugin.
const MutatingPlugin = "MutatingAdmissionPolicy"

// Mutating is the admission plugin MutatingAdmissionPolicy. It is safe for concurrent use.
type Mutating struct {
	options Options
	cache   cache[
		*admissionregistrationv1.MutatingAdmissionPolicy,
		*admissionregistrationv1.MutatingAdmissionPolicyBinding,
		*mutations,
	]
}

// NewMutating returns the plugin.
func NewMutating(options Options) *Mutating {
	m := &Mutating{options: options}
	m.cache.newPolicy, m.cache.newBinding = mutatingPolicy, mutatingBinding
	return m
}

// Admit applies the mutations of all policies that match the request to the request's object. If a
// policy mutated the object, it requests a second round in the attributes' reinvocation context. In
// the second round, it applies only policies whose reinvocationPolicy is IfNeeded and that ran in
// the first round. It reports a step for each policy and binding, whether it matches or not.
func (m *Mutating) Admit(
	ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces, report func(...decision.Step),
) error {
	policies := m.cache.boundPolicies(
		m.options.Policies.MutatingPolicies(), m.options.Policies.MutatingPolicyBindings(),
	)
	if len(policies.Items()) == 0 || a.GetOperation() == admission.Delete {
		return nil
	}
	if reason, excluded := match.ExcludedFromPolicies(a); excluded {
		policies = match.Remaining(a, policies, func(p *policy[*mutations]) string { return p.name })
		if len(policies.Items()) == 0 {
			report(decision.Step{Plugin: MutatingPlugin, Outcome: decision.Skipped, Reason: reason})
			return nil
		}
	}
	run := &mutatingRun{
		options:    &m.options,
		interfaces: o,
		objects:    versions.ForRequest(a, o),
		authorizer: cel.CacheDecisions(m.options.Authorizer),
		rounds:     roundsFor(a),
	}
	// Match all policies before the first one mutates the object.
	considered := candidates(ctx, MutatingPlugin, &m.options, policies, a, o, run.objects)
	if m.options.Reverse {
		slices.Reverse(considered)
	}
	for i := range considered {
		if considered[i].err != nil {
			run.handleConfigurationError(&considered[i])
		}
	}
	steps := make([]decision.Step, 0, len(considered))
	defer func() { report(steps...) }()
	for i := range considered {
		c := &considered[i]
		var err error
		if c.err == nil && !c.skipped() {
			err = run.invoke(ctx, c)
		}
		steps = append(steps, c.step)
		if err != nil {
			return err
		}
	}
	if err := run.end(a); err != nil {
		return err
	}
	return run.denial(a)
}

// mutatingRun evaluates mutating policies in one round of one request and collects the results.
type mutatingRun struct {
	options    *Options
	interfaces admission.ObjectInterfaces
	objects    *versions.Objects
	authorizer authorizer.UnconditionalAuthorizer
	rounds     *rounds
	mutated    bool
	denials    []denial
}

// applyFailurePolicy rejects the request with d if the policy's failurePolicy is Fail.
func (r *mutatingRun) applyFailurePolicy(c *candidate[*mutations], d denial) {
	if c.policy.ignoreFailures {
		escalate(&c.step, decision.FailedOpen)
		return
	}
	escalate(&c.step, decision.Failed)
	r.denials = append(r.denials, d)
}

// handleConfigurationError applies failurePolicy to a policy that cannot be evaluated.
func (r *mutatingRun) handleConfigurationError(c *candidate[*mutations]) {
	if c.conversionFailed {
		// As in the API server, the error belongs to the policy, not to the binding.
		c.binding, c.step.Name = nil, ""
	}
	err := c.configurationError()
	c.step.Reason = err.Error()
	r.applyFailurePolicy(c, denial{policy: c.policy.name, binding: c.step.Name, message: err.Error()})
}

// invoke applies the mutations of a policy with each of its params. An error rejects the request
// even if failurePolicy is Ignore.
func (r *mutatingRun) invoke(ctx context.Context, c *candidate[*mutations]) error {
	before, err := r.objects.In(c.kind)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	original := before.VersionedObject.Object()
	c.step.Outcome = decision.Skipped
	var reasons []string
	for _, param := range c.params {
		description, err := r.invokeWith(ctx, c, param)
		reasons = append(reasons, withParam(param, description))
		c.step.Reason = strings.Join(reasons, "; ")
		if err != nil {
			c.step.Outcome, c.step.Reason = decision.Failed, err.Error()
			return err
		}
	}
	after, err := r.objects.In(c.kind)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	if record.Wanted(ctx) {
		c.step.Changes = record.Changes(original, after.VersionedObject.Object())
	}
	return nil
}

// invokeWith applies the mutations of a policy with one param. It returns a description for the
// decision record.
func (r *mutatingRun) invokeWith(ctx context.Context, c *candidate[*mutations], param runtime.Object) (string, error) {
	program := c.policy.program()
	in, err := r.newInput(ctx, c, param)
	if err != nil {
		return "", err
	}
	in.Unmatched = r.options.Metrics.PolicyConditions(c.policy.name)
	matched, condition, err := program.conditions.MatchBeforePatch(ctx, in)
	switch {
	case err != nil:
		r.applyFailurePolicy(c, c.denial(err))
		return "matchConditions failed: " + err.Error(), nil
	case !matched:
		return "match condition " + strconv.Quote(condition) + " is false", nil
	}
	key := newInvocationKey(c, param)
	if why := r.rounds.skipReason(key, c.policy.reinvocable); why != "" {
		return why, nil
	}
	if r.rounds.second {
		c.step.Reinvoked = "reinvocationPolicy is IfNeeded, and the object was mutated in the first round"
	}
	escalate(&c.step, decision.Allowed)
	var failed []string
	for i := range program.mutations {
		if in.Attributes.VersionedObject.Object() == nil {
			return "the request has no object to mutate", nil
		}
		start, problem := time.Now(), metrics.NoError
		err := r.apply(ctx, c, &program.mutations[i], in)
		if err != nil {
			problem = errorType(err)
		}
		r.options.Metrics.Mutation(c.policy.name, c.binding.name, problem, time.Since(start))
		if status := apierrors.APIStatus(nil); errors.As(err, &status) {
			return "", err
		}
		if err != nil {
			r.applyFailurePolicy(c, c.denial(err))
			failed = append(failed, "mutations["+strconv.Itoa(i)+"] failed: "+err.Error())
		}
		if in, err = r.newInput(ctx, c, param); err != nil {
			return "", err
		}
	}
	r.rounds.invoked(key, c.policy.reinvocable)
	if len(failed) > 0 {
		return strings.Join(failed, ", "), nil
	}
	return "all mutations were applied", nil
}

func (r *mutatingRun) newInput(
	ctx context.Context, c *candidate[*mutations], param runtime.Object,
) (*cel.Input, error) {
	in, err := newInput(ctx, r.options, r.objects, c.kind, c.resource)
	if err != nil {
		return nil, err
	}
	in.Params = withoutBuiltInKind(param)
	in.Authorizer, in.Observe = r.authorizer, newObserver(ctx, &c.step, param, r.options.TraceAll)
	return in, nil
}

// apply evaluates one mutation, replaces the object with the result and sets defaults.
func (r *mutatingRun) apply(ctx context.Context, c *candidate[*mutations], m *mutation, in *cel.Input) error {
	converter := r.options.TypeConverter(c.kind)
	if converter == nil {
		return apierrors.NewServiceUnavailable(fmt.Sprintf("Resource kind %s not found. There can be a delay "+
			"between when CustomResourceDefinitions are created and when they are available.", c.kind))
	}
	value, err := m.evaluate(ctx, c.policy.program().scope, in)
	if err != nil {
		return err
	}
	before := in.Attributes.VersionedObject.Object()
	after, err := r.patch(c, m, value, converter)
	if n := len(c.step.Evaluations); n > 0 && record.Wanted(ctx) {
		evaluation := &c.step.Evaluations[n-1]
		if err != nil {
			evaluation.Result, evaluation.Error = decision.Error, err.Error()
		} else {
			evaluation.Changed = record.ChangedFields(before, after)
		}
	}
	return err
}

// patch applies the value of a mutation, and returns the new object.
func (r *mutatingRun) patch(
	c *candidate[*mutations], m *mutation, value ref.Val, converter managedfields.TypeConverter,
) (runtime.Object, error) {
	version, err := r.objects.In(c.kind)
	if err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	var object runtime.Object
	if m.patchType == admissionregistrationv1.PatchTypeJSONPatch {
		object, err = applyJSONPatch(value, version, r.interfaces)
	} else {
		object, err = applyConfiguration(value, version.VersionedObject.Object(), converter)
	}
	if err != nil {
		return nil, err
	}
	if object, err = r.withOriginalType(object, version); err != nil {
		return nil, err
	}
	r.interfaces.GetObjectDefaulter().Default(object)
	r.objects.Replace(version, object)
	r.mutated = true
	return object, nil
}

// withOriginalType converts a mutated object to the Go type of the original, unless it is a custom
// resource.
//
// As in the API server, that is a conversion to the version of the request. It fails if the policy
// received a built-in object in another version, and for the Scale of a custom resource.
func (r *mutatingRun) withOriginalType(object runtime.Object, version *versions.Version) (runtime.Object, error) {
	if _, custom := version.VersionedObject.Object().(*unstructured.Unstructured); custom {
		return object, nil
	}
	return r.interfaces.GetObjectConvertor().ConvertToVersion(object, version.GetKind().GroupVersion())
}

// end copies the mutations to the request's object and requests a second round if there were any.
func (r *mutatingRun) end(a admission.Attributes) error {
	if r.mutated {
		if err := r.objects.WriteBack(); err != nil {
			return apierrors.NewInternalError(fmt.Errorf("failed to convert object: %w", err))
		}
		a.GetReinvocationContext().SetShouldReinvoke()
	}
	r.rounds.end(a.GetObject(), r.mutated)
	return nil
}

// denial returns the error of the rejected request, or nil. As in the API server, message and
// reason are those of the first denial, the causes list all denials, and the code is 403.
func (r *mutatingRun) denial(a admission.Attributes) error {
	if len(r.denials) == 0 {
		return nil
	}
	err := admission.NewForbidden(a, errors.New("admission request denied by policy"))
	var status *apierrors.StatusError
	if !errors.As(err, &status) {
		return err
	}
	for i, d := range r.denials {
		message := fmt.Sprintf("policy %q denied request: %s", d.policy, d.message)
		if d.binding != "" {
			message = fmt.Sprintf("policy '%s' with binding '%s' denied request: %s", d.policy, d.binding, d.message)
		}
		if i == 0 {
			status.ErrStatus.Message = message
			if d.reason != "" {
				status.ErrStatus.Reason = d.reason
			}
		}
		status.ErrStatus.Details.Causes = append(status.ErrStatus.Details.Causes, metav1.StatusCause{Message: message})
	}
	return status
}
