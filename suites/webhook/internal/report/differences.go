package report

import (
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/olm"
)

// This file has the notes that say how a run differs from a cluster.

// noteProcessDifferences adds a note for each way in which the webhook did not run as in its pod.
func (b *builder) noteProcessDifferences(result *reports.Result) {
	if b.Program.HasExitedOnce {
		result.Add(podRule(), reports.Finding{
			Key:     "restart",
			Message: "the program exited with status 0 before it was ready, so Gatehouse started it again",
			Fix:     "Nothing, if it exits after it has written its certificate: a kubelet starts it again too.",
		})
	}
	needsProcess := func(o check.Summary) bool { return o.Check.Needs == check.NeedProcess }
	if b.Project.Handler != nil && slices.ContainsFunc(b.Summaries, needsProcess) {
		result.Add(podRule(), reports.Finding{
			Key: "handler", Message: "the rules about the webhook's process do not apply to Options.Handler",
			Fix: "Nothing. To check the process too, run the program with gatehouse webhook.",
		})
	}
	if b.Program.CommandLine == nil || b.Project.Manifests.ServerWorkload() == nil {
		return
	}
	item := objectItem(&b.Project.Manifests.ServerWorkload().Object)
	for _, omitted := range b.Program.Omitted {
		result.Add(podRule(), reports.Finding{
			Key: omitted, Item: item, Position: item.Position, Message: omitted,
			Fix: "Nothing, unless the webhook depends on this difference from a cluster. If it does, provide " +
				"what it needs with flags or run.env in gatehouse.yaml, or with objects in the manifests.",
		})
	}
}

// noteRequestDifferences adds a note for each way in which the webhook was not called as in a cluster.
func (b *builder) noteRequestDifferences(result *reports.Result) {
	const maxNames = 2
	placeholders := b.Project.Manifests.Placeholders
	if slices.ContainsFunc(b.Project.Manifests.All, olm.IsServiceVersion) { // OLM replaces them
		placeholders = nil
	}
	for _, o := range placeholders {
		result.Add(podRule(), reports.Finding{
			Key: "ca-bundle " + o.ID().String(), Item: objectItem(&o), Position: o.Position,
			Message: "Gatehouse replaced a placeholder in caBundle; in a cluster, another program must replace it",
			Fix:     "Nothing, if a script or a program replaces it in a cluster.",
		})
	}
	if added := b.ContainersWithoutToken; len(added) > 0 {
		result.Add(podRule(), reports.Finding{
			Key: "token-mount",
			Message: "unlike in a cluster, the containers that a webhook added got no service account token mount: " +
				reports.Some(added, maxNames),
			Effect: "In a cluster, validating and reinvoked webhooks see one more volume mount in an added container.",
		})
	}
	if unserved := b.UnservedSetup; len(unserved) > 0 {
		result.Add(podRule(), reports.Finding{
			Key: "setup",
			Message: "Gatehouse sent the variations without these setup objects of your cases, because the " +
				"API server does not serve their kinds: " + reports.Some(unserved, maxNames),
			Fix: "Add their CRDs to the manifests, or, if the program creates a CRD for another object, put " +
				"that object first.",
		})
	}
	if unvaried := b.UnvariedCases; len(unvaried) > 0 && !result.Selection.OnlyCases {
		result.Add(check.InputsRule(), reports.Finding{
			Key: "patches",
			Message: "Gatehouse did not vary the patched objects of these cases, because only the API server knows " +
				"them: " + reports.Some(unvaried, maxNames),
			Fix: "To get variations of such an object, also write it with create or update.",
		})
	}
}

// noteSideEffects says what a webhook with side effects at a URL did not get, and what it may have kept.
func (b *builder) noteSideEffects(result *reports.Result) {
	const maxNames = 5
	if !b.Project.HasRemoteSideEffects() || b.Requests == 0 {
		return
	}
	if steps := b.RealRequests; len(steps) > 0 {
		count := reports.Count(len(steps), "step")
		result.Add(remoteRule(), reports.Finding{
			Key: "real", Message: "the side effects of " + count + " may remain: " + reports.Some(steps, maxNames),
			Fix:      "Remove them yourself, or end each case with a step that deletes its objects.",
			Evidence: []reports.Evidence{{Title: "the real requests", Text: strings.Join(steps, "\n")}},
		})
	}
	result.Add(remoteRule(), reports.Finding{
		Key: "dry-runs",
		Message: "except in the steps of cases, the webhook got only dry runs, so no rule has compared them " +
			"with real requests",
		Fix: "To check real requests too, name the program after -- in place of the URL.",
	})
}

// noteDebugging marks the result of Debug, and names the rules that it has left out.
func (b *builder) noteDebugging(result *reports.Result) {
	result.Debug = b.Project.Debugging != nil
	if len(b.LeftOut) > 0 {
		result.Add(podRule(), reports.Finding{
			Key: "debug", Fix: "To check them, run the command without --debug.",
			Message: "--debug leaves out the rules that stop the program or measure time: " +
				reports.Some(slices.Sorted(slices.Values(b.LeftOut)), len(b.LeftOut)),
		})
	}
}
