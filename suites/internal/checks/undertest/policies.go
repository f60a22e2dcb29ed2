package undertest

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// Policies are admission policies and CRDs that an API server has. Set the first
// group of fields, and call Start and Use.
type Policies struct {
	// Selected are the selections of the policies and the CRDs under test.
	Selected []Selection
	CRDs     []*apiextensionsv1.CustomResourceDefinition
	// Bindings do not exist yet. They are removed while a step is prepared.
	Bindings []Object
	// KnowsOperation reports whether an expression reads oldObject, oldSelf or request. Otherwise, it has the
	// same result in an update as in a creation.
	KnowsOperation bool

	cluster
	isBound bool
	used    []Object // by all calls of Use
}

// userOfCases returns the user who makes the requests of a case that names none.
func userOfCases() check.User {
	return check.User{Username: "admin", Groups: []string{"system:masters"}}
}

// Start connects to the API server. schemas may be nil.
func (p *Policies) Start(ctx context.Context, t runner.Target, schemas *Schemas) (err error) {
	p.target, p.selections = t, func() []Selection { return p.Selected }
	p.beforeWrite = func(ctx context.Context) { p.bind(ctx, false) }
	if p.api, err = newAPI(t.RESTConfig(), schemas); err != nil {
		return err
	}
	return p.discover(ctx, p.CRDs)
}

// Use creates the objects that the steps for some samples need. Objects without a namespace get the first one.
func (p *Policies) Use(ctx context.Context, namespaces, objects []Object, samples []*check.Sample) error {
	p.used = slices.Concat(p.used, objects, objectsOf(samples))
	p.hider = secrets.NewHider(p.used...)
	p.bind(ctx, false)
	return p.use(ctx, namespaces, objects, samples)
}

// Release removes the bindings, and the objects of Use and of the steps, except namespaces.
func (p *Policies) Release(ctx context.Context) error {
	p.Setup = nil
	p.bind(ctx, false)
	p.arrange(ctx, check.Step{})
	return p.err
}

// Matches omits the updates that policies cannot tell from creations.
func (p *Policies) Matches(r *check.Resource, subresource string, operations ...operation) bool {
	isLikeCreation := subresource == "" && slices.Equal(operations, []operation{"UPDATE"}) && !p.KnowsOperation &&
		p.cluster.Matches(r, "", "CREATE")
	return !isLikeCreation && p.cluster.Matches(r, subresource, operations...)
}

// Count does nothing: coverage counts only the requests of cases.
func (p *Policies) Count(*check.Result, check.Input) {}

// Surroundings returns the zero value.
func (p *Policies) Surroundings() check.Surroundings { return check.Surroundings{} }

// Lacks returns no gap: policies need only the API server.
func (p *Policies) Lacks(check.Need) reports.Gap { return reports.Gap{} }

// Send makes a step, and adds the decisions of the API server if it records them. It omits conversions,
// which need a webhook.
func (p *Policies) Send(ctx context.Context, step check.Step) *check.Result {
	r := &check.Result{Step: step, Hider: p.hider}
	if step.Verb == check.Get || !p.canSend(step) || !p.Prepare(ctx, step) {
		return r
	}
	if !p.isArranged(step) {
		p.bind(ctx, false)
	}
	if !p.arrange(ctx, step) {
		r.Gap = p.state.gap
		return r
	}
	p.bind(ctx, step.Without == 0)
	p.makeRequest(r, func(request *client.Request) *client.Response {
		answer := p.client.Send(ctx, request)
		p.fill(r, request.Line(), answer)
		p.addDecisions(r, answer.AuditID)
		return answer
	})
	return r
}

// bind creates or removes the bindings of the policies.
func (p *Policies) bind(ctx context.Context, isOn bool) {
	if p.isBound == isOn || p.err != nil {
		return
	}
	p.isBound = isOn
	changed := sets.New[schema.GroupResource]()
	for _, binding := range p.Bindings {
		var answer *client.Response
		if isOn {
			answer = p.create(ctx, binding)
		} else {
			answer = p.prepare(ctx, http.MethodDelete, objectPath(p.ResourceOf(binding), binding), nil)
		}
		if answer.Err() != nil {
			p.err = fmt.Errorf("the binding %s: %w", nameOf(binding), answer.Err())
			if answer.Code/100 == 4 {
				p.err = &reports.InputError{Err: p.err}
			}
			return
		}
		changed.Insert(p.ResourceOf(binding).GroupResource())
	}
	if len(changed) > 0 {
		p.err = p.target.WaitUntilEffective(ctx, changed.UnsortedList()...)
	}
}

// addDecisions adds to a result what policies and validation rules have decided.
func (p *Policies) addDecisions(r *check.Result, auditID string) {
	if recorder, ok := p.target.(runner.DecisionRecorder); ok {
		for _, record := range recorder.Decisions(auditID) {
			for _, step := range record.Steps {
				if step.Configuration != "" {
					r.Decisions = append(r.Decisions, step)
				}
			}
		}
	}
	for _, step := range r.Decisions {
		if violated := check.Violations(step); step.Outcome == decision.Denied && len(violated) > 0 && r.FitsSchema() {
			r.Violation = &violated[0]
			break
		}
	}
	r.Sent = r.Body
	if r.Verb != check.Create {
		r.Sent = edit.Merged(r.Old, r.Body)
	}
	r.Mutated = r.Sent
	if r.IsChanged() && r.Object != nil {
		r.Mutated = check.AsWritten(r.Object)
		if r.Verb == check.Create && nameOf(r.Body) == "" {
			r.Mutated = edit.Without(r.Mutated, "metadata", "name") // the API server has generated it
		}
	}
}
