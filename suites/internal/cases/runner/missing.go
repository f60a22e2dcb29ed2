package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// This file fails a case at once if it needs something that the server lacks, as the target has
// found out before the first case. Such a case fails only the behaviors that this finding refutes.

// eachVersionBehavior is the behavior that a server lacks if it serves only the first version of a CRD.
const eachVersionBehavior = "crd.served.each-version"

// selectorBehavior returns the behavior that a mechanism lacks if it ignores namespaceSelector.
func selectorBehavior(m model.Mechanism) string {
	switch m {
	case model.ValidatingPolicies:
		return "vap.match.namespace-selector"
	case model.MutatingPolicies:
		return "map.match.same-rules"
	}
	return "webhook.namespace-selector.non-matching-skips"
}

// isAbout reports whether a server lacks a behavior if a mechanism has no effect. Otherwise, the cases
// of the behavior merely use the mechanism, for example a webhook to see what the server has pruned.
// The first word of a behavior's id is its subject.
func isAbout(m model.Mechanism, behavior string) bool {
	switch subject, rest, _ := strings.Cut(behavior, "."); subject {
	case "webhook", "review":
		return m == model.ValidatingWebhooks || m == model.MutatingWebhooks
	case "vap":
		return m == model.ValidatingPolicies
	case "map":
		return m == model.MutatingPolicies
	case "conversion":
		return m == model.CRDConversion
	case "cel", "static", "metrics": // these are about each mechanism
		return true
	case "v1beta1":
		return !strings.HasPrefix(rest, "workloads.")
	}
	return false
}

// failIfMechanismIsMissing adds a failure to a result for each admission mechanism, such as mutating
// policies, that the case needs and cannot use on this server.
func failIfMechanismIsMissing(result *reports.Case, c *format.LoadedCase, probes map[model.Mechanism]reports.Probe) {
	var refuted []string
	for _, m := range c.Mechanisms {
		probe := probes[m]
		if !probe.IsMissing() || (probe.Effect != reports.EffectNotStored && !c.NeedsEffect) {
			continue
		}
		cause, fix := fmt.Sprintf("the feature %s has no effect", m), "implement or enable it"
		if probe.Effect == reports.EffectEverywhere {
			cause = fmt.Sprintf("the feature %s ignores namespaceSelector", m)
			fix = "implement namespaceSelector, which keeps the cases apart"
			refuted = append(refuted, selectorBehavior(m))
		} else {
			isOther := func(behavior string) bool { return !isAbout(m, behavior) }
			refuted = append(refuted, slices.DeleteFunc(slices.Clone(c.Behaviors), isOther)...)
		}
		result.Missing = append(result.Missing, m)
		result.Failures = append(result.Failures, reports.Failure{
			Message: cause + ": " + probe.Evidence, Cause: cause,
			Fix: fmt.Sprintf("%s, or leave out these cases with --labels '!%s'", fix, m),
		})
	}
	if len(result.Missing) > 0 {
		result.Outcome, result.Untested = reports.Fail, behaviorsExcept(c, refuted...)
	}
}

// behaviorsExcept returns the behaviors of a case that are not among the given ones.
func behaviorsExcept(c *format.LoadedCase, ids ...string) []string {
	return slices.DeleteFunc(slices.Clone(c.Behaviors), func(id string) bool { return slices.Contains(ids, id) })
}

// errOnlyFirstVersion means that a case wrote a CRD with a version that the server will not serve.
var errOnlyFirstVersion = errors.New("the server serves only the first version of a CRD")

// waitForLaterVersion is like waitForResource, for a version of a CRD that is not the first. If the
// server did not serve such a version before the first case, it waits only briefly, in case the server
// was merely slow at that time. It then returns errOnlyFirstVersion.
func (e *pendingEffects) waitForLaterVersion(ctx context.Context, crd string, gvr schema.GroupVersionResource) error {
	const briefWait = 2 * time.Second
	if e.runner.target.Info().Cluster.UnservedVersion == "" {
		return e.waitForResource(ctx, crd, gvr)
	}
	brief, cancel := context.WithTimeout(ctx, briefWait)
	defer cancel()
	err := e.waitForResource(brief, crd, gvr)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return errOnlyFirstVersion
	}
	return err
}

// unservedVersion returns the failure for errOnlyFirstVersion.
func unservedVersion(server reports.ClusterInfo) reports.Failure {
	cause := errOnlyFirstVersion.Error()
	return reports.Failure{
		Message: cause + ": " + server.UnservedVersion, Cause: cause,
		Fix: "serve each version that has served: true, and list it in discovery",
	}
}
