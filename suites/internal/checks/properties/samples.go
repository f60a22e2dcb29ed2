package properties

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
)

func sampleChecks() []*check.Check {
	const source = "suites/webhook/README.md"
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.own-pods", Level: reports.LevelFailure,
			Statement: "The webhook admits the pods of the workloads in its own manifests.",
			Effect:    "The project itself cannot be installed or started again.",
			Change:    "Allow these pods, or exclude their namespace with namespaceSelector.",
			Source:    goodPractices,
		},
		Scope: check.Samples, IsKeyedByInput: true,
		Run: admits(check.OwnPod),
	}, {
		Rule: reports.Rule{
			ID: "contract.samples.admitted", Level: reports.LevelFailure,
			Statement: "The objects in samples.admitted, and the pods of their workloads, can be created.",
			Effect:    "Users cannot create an object that the webhook must allow.",
			Change:    "Allow the object. Or correct it, or add the objects that it needs to samples.setup.",
			Source:    source,
		},
		Scope: check.Samples, IsKeyedByInput: true,
		Run: admits(check.Admitted, check.WorkloadPod),
	}, {
		Rule: reports.Rule{
			ID: "contract.samples.denied", Level: reports.LevelFailure,
			Statement: "The objects in samples.denied are denied, with the expected message.",
			Effect:    "Users can create an object that the webhook must deny, or get another error message.",
			Change:    "Deny the object with the message that the sample expects, or remove it from samples.denied.",
			Source:    source,
		},
		Scope: check.Samples, IsKeyedByInput: true, Run: denies,
	}, {
		Rule: reports.Rule{
			ID: "contract.samples.usual", Level: reports.LevelWarning,
			Statement: "The webhook admits a plain object of each built-in kind, the pods in kube-system, and pods " +
				"that controllers create.",
			Effect: "Requests that most clusters need are denied.",
			Change: "Allow these requests. If the webhook denies a plain object on purpose, add one of this kind that " +
				"it allows to samples.admitted.",
			Source: goodPractices,
		},
		Scope: check.Samples, IsKeyedByInput: true, Run: admitsUsual,
	}, {
		Rule: reports.Rule{
			ID: "contract.registration.match-conditions", Level: reports.LevelFailure,
			Statement: "The match conditions of a webhook that fails closed can be evaluated for each request.",
			Effect:    "Users' requests fail, even if they do not concern the webhook.",
			Change: "Test optional fields with has(), and map keys with in. For DELETE, object is null: read " +
				"oldObject instead. For CREATE, oldObject is null.",
			Source: "k8s.io/api admissionregistration/v1 MutatingWebhook.matchConditions",
		},
		Scope: check.Inputs, Run: conditionsEvaluate,
	}}
}

// admits returns a check that the samples of some sources can be created.
func admits(sources ...check.Source) func(*check.Pass) {
	return func(p *check.Pass) {
		if !slices.Contains(sources, p.Sample.Source) {
			return
		}
		r := p.Do(check.Creation(p.Sample.Object))
		f := check.Finding{Result: r, Position: p.Sample.Position}
		switch h := failedCondition(p, r); {
		case r.Allowed():
			return
		case r.Denied():
			f.Message = "the webhook denies the object: " + r.Reason()
		case r.Broken != nil:
			f.Message = "the request fails: " + r.Problem
		case h != nil && !h.FailsClosed():
			p.Skipf("a match condition of %s fails for %s, so API servers skip the webhook", h.Name, p.Sample)
			return
		case r.Code == 0 || r.Patcher() == nil && p.Sample.Source != check.Admitted:
			return // the pod may need objects that the check does not have
		default:
			f.Message = "the API server rejects the object: " + r.Reason()
		}
		p.Checked()
		p.Report(f)
	}
}

func denies(p *check.Pass) {
	if p.Sample.Source != check.Denied {
		return
	}
	r, want := p.Created(), p.Sample.Message
	f := check.Finding{Result: r, Position: p.Sample.Position}
	switch matches, _ := regexp.MatchString(want, r.Message); {
	case r.Broken != nil || r.Code == 0:
		return
	case r.Allowed():
		f.Message = "the object is admitted"
		if len(r.Calls) > 0 {
			f.Webhook = r.Calls[len(r.Calls)-1].Webhook // validating webhooks come last
		}
	case r.Rejected() && want == "":
		p.Skipf("no webhook denies %s, but the API server rejects it: %s", p.Sample, r.Reason())
		return
	case !matches && !strings.Contains(r.Message, want):
		f.Message = fmt.Sprintf("the error message does not match %q: %s", want, r.Reason())
	}
	p.Checked()
	if f.Message != "" {
		p.Report(f)
	}
}

// isLabeledFor reports whether a generated sample has got labels so that a webhook selects it. Then it is not plain.
func isLabeledFor(h *manifests.Webhook, sample object) bool {
	return h.RequiresLabels() || sample["kind"] == "Namespace" && get(sample, "metadata", "labels") != nil
}

func admitsUsual(p *check.Pass) {
	r, source := p.Created(), p.Sample.Source
	switch {
	case source == check.SystemPod && r.Denied():
		p.Reportf(r, "nobody can create such a pod in kube-system, although the cluster needs it: %s", r.Reason())
	case source == check.SystemPod && r.Patcher() != nil:
		p.Reportf(r, "the webhook also changes the pods in kube-system")
	case source == check.Builtin && r.Denied() && !isLabeledFor(r.Denial.Webhook, p.Sample.Object):
		p.Reportf(r, "the webhook denies a plain %s: %s", p.Sample.Object["kind"], r.Reason())
	case r.Allowed() && p.Sample.Object["kind"] == "Pod" && p.Sample.User == nil:
		step := named("create-by-controller", "CREATE by a controller", check.Creation(p.Sample.Object))
		step.User = check.ServiceAccount("kube-system", "replicaset-controller")
		if r := p.Do(step); r.Denied() {
			p.Reportf(r, "the webhook lets a user create this pod, but not a controller: %s", r.Reason())
		}
	}
	if source != check.Admitted && source != check.Denied && len(r.Calls) > 0 {
		p.Checked()
	}
}

// failedCondition returns the webhook whose match condition made the API server reject a request, or nil.
func failedCondition(p *check.Pass, r *check.Result) *manifests.Webhook {
	for _, h := range undertest.WebhookOf(p).Manifests.Webhooks {
		for _, condition := range h.MatchConditions {
			if r.Rejected() && strings.Contains(r.Message, "'"+condition.Expression+"'") {
				return h
			}
		}
	}
	return nil
}

func conditionsEvaluate(p *check.Pass) {
	if !slices.ContainsFunc(undertest.WebhookOf(p).Manifests.Webhooks, func(h *manifests.Webhook) bool {
		return len(h.MatchConditions) > 0
	}) {
		return
	}
	p.Checked()
	steps := []check.Step{check.Creation(p.Input.Object())}
	if !p.IsEdited() {
		old := p.Created().Stored()
		steps = append(steps, annotating(old), deleting(old))
	}
	for _, step := range steps {
		r := p.Do(step)
		if h := failedCondition(p, r); h != nil && h.FailsClosed() {
			_, reason, _ := strings.Cut(r.Reason(), " is forbidden: ")
			p.Report(check.Finding{Result: r, Webhook: h, Position: h.Position, Path: h.Field() + ".matchConditions",
				Message: "the API server rejects the request, because a match condition fails: " + reason})
		}
	}
}
