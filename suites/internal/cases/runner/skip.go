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
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

// This file finds out why a case cannot run on a target.

// skip says why a case is not run; see the fields of reports.Case. The zero value means that it can run.
type skip struct {
	cause              reports.NotRunCause
	reason, lacks, fix string
}

func (s skip) addTo(result *reports.Case) {
	result.Cause, result.Reason, result.Lacks, result.Fix = s.cause, s.reason, s.lacks, s.fix
}

// begin checks whether a case can run on this server, and returns its initial result. If canRun is
// false, the result is final: the case is skipped, or fails because the server lacks an admission
// mechanism.
func (s *Runner) begin(ctx context.Context, c *format.LoadedCase, denial string) (_ reports.Case, canRun bool) {
	result := Describe(c)
	result.Start, result.Outcome = time.Now(), reports.NotRun
	s.whyNotRun(ctx, c, denial).addTo(&result)
	if result.Reason != "" {
		return result, false
	}
	failIfMechanismIsMissing(&result, c, s.target.Info().Probes)
	return result, len(result.Missing) == 0
}

// whyNotRun returns why the case cannot run on this server. denial is the result of Owner.SkipReason.
func (s *Runner) whyNotRun(ctx context.Context, c *format.LoadedCase, denial string) skip {
	target := s.target.Info()
	if versions, isExcluded := c.Excludes(s.release); isExcluded {
		reason := fmt.Sprintf("the case applies to %s, but the target is %s", versions, target.VersionText())
		return skip{cause: reports.CauseVersion, reason: reason}
	}
	if denial != "" {
		return skip{cause: reports.CauseClusterRule, reason: denial}
	}
	if missing := slices.DeleteFunc(slices.Clone(c.NeedsIn(target.Profile())), s.can.Has); len(missing) > 0 {
		return s.skipFor(missing)
	}
	hasUser := func(step format.Step) bool { return step.User != nil }
	if denial := target.Cluster.UserDenial; denial != "" && slices.ContainsFunc(c.KnownSteps(), hasUser) {
		reason := "the cluster rejects the suite's test users despite their RBAC role: " + denial
		return skip{cause: reports.CauseUsers, reason: reason, lacks: "users"}
	}
	if err := s.checkDeletable(c.ClusterKinds...); err != nil {
		return skip{cause: reports.CauseClusterRule, reason: err.Error()}
	}
	if routes, _ := s.routesFor(ctx, c); routes.whyUnfit(c) != "" { // the case will report any error
		return skip{cause: reports.CauseRoute, reason: routes.whyUnfit(c), lacks: "route"}
	}
	return s.missingResource(ctx, c.WorkloadResources)
}

// skipFor returns why a case cannot run if the target does not meet some of its needs.
func (s *Runner) skipFor(missing []format.Need) skip {
	isRemovedVersion := func(need format.Need) bool { return slices.Contains(format.RemovedVersions(), need) }
	isBeyondProfile := func(need format.Need) bool {
		return s.target.Info().Profile() == model.ProfileAPI && need.Profile() != model.ProfileAPI
	}
	switch {
	case slices.ContainsFunc(missing, isRemovedVersion): // no target of this Kubernetes release can run the case
		return skip{cause: reports.CauseVersion, reason: s.missingNeeds(missing)}
	case slices.ContainsFunc(missing, isBeyondProfile): // nor can any existing cluster
		return skip{cause: reports.CauseTarget, reason: s.missingNeeds(missing)}
	}
	first := missing[0]
	return skip{cause: reports.CauseTarget, reason: s.missingNeeds(missing[:1]), lacks: string(first), fix: fixFor(first)}
}

// fixFor says how to close the gap for a need that a target does not meet.
func fixFor(need format.Need) string {
	provide := "Give the target what it lacks."
	switch need {
	case format.NeedHooks:
		provide = "Add --webhook-address with an address of this machine that the API server can reach."
	case format.NeedControllers:
		provide = "Run kube-controller-manager with the server."
	case format.NeedInTreePlugins:
		provide = "Enable the default admission plugins."
	}
	return fmt.Sprintf("%s Or leave these cases out with --labels '!%s'.", provide, need)
}

// missingResource returns why a case cannot run if the server does not serve one of its resources.
func (s *Runner) missingResource(ctx context.Context, resources []schema.GroupResource) skip {
	for _, gr := range resources {
		// The case itself reports other errors, when it looks for the resource again.
		_, err := s.client.ResourceNamed(ctx, gr.Resource+".v1."+gr.Group, schema.GroupVersion{})
		if errors.As(err, new(*client.NotServedError)) {
			reason := "the target does not serve " + gr.String() + " in v1"
			return skip{cause: reports.CauseKind, reason: reason, lacks: gr.String()}
		}
	}
	return skip{}
}

// abilities describes each thing that a case can need from a target, as the end of the sentence
// "the target cannot ...".
var abilities = map[format.Need]string{
	format.NeedHooks:                 "call the suite's webhook servers (see --webhook-address)",
	format.NeedAudit:                 "return audit events",
	format.NeedMetrics:               "return admission metrics",
	format.NeedRawStore:              "store objects without admission and validation",
	format.NeedControllers:           "run kube-controller-manager",
	format.NeedRestart:               "restart its API server",
	format.NeedInTreePlugins:         "run the default admission plugins, such as Priority",
	format.NeedStaticConfigurations:  "read webhook configurations and policies from files",
	format.NeedWebhookCredentials:    "send the suite's credentials to webhooks",
	format.NeedDisposable:            "run a case that may harm it",
	format.NeedLegacyWorkloads:       "serve workloads in apps/v1beta1, apps/v1beta2 and extensions/v1beta1",
	format.NeedV1beta1Configurations: "serve webhook configurations in admissionregistration.k8s.io/v1beta1",
}

// missingNeeds returns a skip reason that lists what the target lacks, such as "audit: the target
// cannot return audit events". It returns "" if the target meets all needs.
func (s *Runner) missingNeeds(needs []format.Need) string {
	var missing []string
	for _, need := range needs {
		if !s.can.Has(need) {
			missing = append(missing, fmt.Sprintf("%s: the target cannot %s", need, abilities[need]))
		}
	}
	return strings.Join(missing, "; ")
}
