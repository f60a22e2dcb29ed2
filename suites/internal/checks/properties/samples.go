package properties

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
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
			Source:    GoodPractices,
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
			Source: GoodPractices,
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
func admits(sources ...check.Source) check.Func {
	return func(p *check.Pass) check.Outcome {
		if !slices.Contains(sources, p.Sample.Source) {
			return check.NotApplicable("there is no such sample")
		}
		r := p.Created()
		f := check.Finding{Result: r, Position: p.Sample.Position}
		switch h := failedCondition(p, r); {
		case r.Allowed():
			return check.Passed(r)
		case r.Denied():
			f.Message = "the webhook denies the object: " + r.Reason()
		case r.Broken != nil:
			f.Message = "the request fails: " + r.Problem
		case r.Code == 0:
			return check.Unanswered(r)
		case h != nil && !h.FailsClosed():
			outcome := check.NotCheckedf("a match condition of %s fails, so API servers skip the webhook", h.Name)
			return outcome.For(p.Sample.String())
		case r.Patcher() == nil && p.Sample.Source != check.Admitted:
			return check.NotChecked(reports.Gap{
				Reason: "the API server rejects a pod: " + withoutName(r),
				Remedy: "Add the objects that the pod needs to samples.setup.",
			}).For(p.Sample.String())
		default:
			f.Message = "the API server rejects the object: " + r.Reason()
		}
		return check.Failed(f)
	}
}

func denies(p *check.Pass) check.Outcome {
	if p.Sample.Source != check.Denied {
		return check.NotApplicable("there is no such sample")
	}
	r, want := p.Created(), p.Sample.Message
	f := check.Finding{Result: r, Position: p.Sample.Position}
	switch matches, _ := regexp.MatchString(want, r.Message); {
	case r.Broken != nil || r.Code == 0:
		return check.Unanswered(r).For(p.Sample.String())
	case r.Allowed():
		f.Message = "the object is admitted"
		if len(r.Calls) > 0 {
			f.Webhook = r.Calls[len(r.Calls)-1].Webhook // validating webhooks come last
		}
	case r.Rejected() && want == "":
		outcome := check.NotCheckedf("no webhook denies it, but the API server rejects it: %s", r.Reason())
		return outcome.For(p.Sample.String())
	case !matches && !strings.Contains(r.Message, want):
		f.Message = fmt.Sprintf("the error message does not match %q: %s", want, r.Reason())
	default:
		return check.Passed()
	}
	return check.Failed(f)
}

// isLabeledFor reports whether a generated sample has got labels so that a webhook selects it. Then it is not plain.
func isLabeledFor(h *manifests.Webhook, sample object) bool {
	return h.RequiresLabels() || sample["kind"] == "Namespace" && get(sample, "metadata", "labels") != nil
}

func admitsUsual(p *check.Pass) check.Outcome {
	r, source := p.Created(), p.Sample.Source
	switch {
	case source == check.SystemPod && r.Denied():
		return allows(r, "nobody can create such a pod in kube-system, although the cluster needs it")
	case source == check.SystemPod && r.Patcher() != nil:
		return check.Failedf(r, "the webhook also changes the pods in kube-system")
	case source == check.Builtin && r.Denied() && !isLabeledFor(r.Denial.Webhook, p.Sample.Object):
		return allows(r, fmt.Sprint("the webhook denies a plain ", p.Sample.Object["kind"]))
	case r.Allowed() && p.Sample.Object["kind"] == "Pod" && p.Sample.User == nil:
		step := check.Creation(p.Sample.Object).Named("create-by-controller", "CREATE by a controller")
		step.User = check.ServiceAccount("kube-system", "replicaset-controller")
		return allows(p.Do(step), "the webhook lets a user create this pod, but not a controller")
	case r.Allowed() && (source == check.Builtin || source == check.SystemPod):
		return check.Passed(r)
	}
	return check.NotApplicable("the sample is not a plain object of a built-in kind")
}

// failedCondition returns the webhook whose match condition made the API server reject a request, or nil.
func failedCondition(p *check.Pass, r *check.Result) *manifests.Webhook {
	for _, h := range p.Surroundings().Webhooks {
		for _, condition := range h.MatchConditions {
			if r.Rejected() && strings.Contains(r.Message, "'"+condition.Expression+"'") {
				return h
			}
		}
	}
	return nil
}

func conditionsEvaluate(p *check.Pass) check.Outcome {
	hasConditions := func(h *manifests.Webhook) bool { return len(h.MatchConditions) > 0 }
	if !slices.ContainsFunc(p.Surroundings().Webhooks, hasConditions) {
		return check.NotApplicable("no webhook has match conditions")
	}
	steps := []check.Step{check.Creation(p.Input.Object())}
	if !p.IsEdited() {
		old := p.Created().Stored()
		steps = append(steps, Annotating(old), Deleting(old))
	}
	return check.Each(steps, func(step check.Step) check.Outcome {
		r := p.Do(step)
		h := failedCondition(p, r)
		if h == nil || !h.FailsClosed() {
			return check.Passed()
		}
		_, reason, _ := strings.Cut(r.Reason(), " is forbidden: ")
		return check.Failed(check.Finding{
			Result: r, Webhook: h, Position: h.Position, Path: h.Field() + ".matchConditions",
			Message: "the API server rejects the request, because a match condition fails: " + reason,
		})
	})
}
