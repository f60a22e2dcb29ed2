package webhook

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/rules"
)

// Area is the ledger area that contains the rules.
const Area = "webhook-contract"

// RuleIDs returns the ids of the rules.
func RuleIDs() []string {
	var ids []string
	for _, rule := range rules.All() {
		ids = append(ids, rule.ID)
	}
	return ids
}

// Check checks a webhook and returns the report. It returns a *UsageError if the options or the
// files that they name are invalid, and another error if the environment fails or ctx is done. If
// the check had started by then, the report says why it did not finish.
func Check(ctx context.Context, o Options) (reports.Report, error) {
	in, err := readInput(o)
	if err != nil {
		return reports.Report{}, &UsageError{Err: err}
	}
	run, err := newRun(in)
	if err != nil {
		return reports.Report{}, err
	}
	run.Webhook.Strict = o.Strict
	if o.OnStart != nil {
		const reason = "the check has not ended: it is still running, or it was killed"
		if err := o.OnStart(unfinishedReport(run, in.Config.Path, reason)); err != nil {
			return reports.Report{}, err
		}
	}
	isMust := func(id string) bool {
		behavior, _ := run.Ledger.Behavior(id)
		return behavior.Level == fixtures.Must
	}
	in.Progress = progress(o.Progress, isMust)
	evidence, err := capture.Collect(ctx, in)
	run.End, run.Target = time.Now(), evidence.Target
	// The webhook can read the Secrets of its manifests, and repeat their data in its answers and its output.
	hider := secrets.NewHider(slices.DeleteFunc(slices.Clone(in.Manifests.Installed),
		func(object *unstructured.Unstructured) bool { return object.GetKind() != "Secret" }))
	for i := range evidence.TableResults {
		hider.HideResult(&evidence.TableResults[i])
	}
	if err != nil {
		hidden := hiddenError{err, err.Error()}
		hider.Hide(&hidden.text)
		run.Results = evidence.TableResults
		return unfinishedReport(run, in.Config.Path, hidden.text), hidden
	}
	run.Webhook.Notes = notes(evidence)
	hider.HideEach(run.Webhook.Notes)
	causes := map[string][]string{} // the rules whose findings are no warnings, by the reason
	for _, result := range rules.Evaluate(evidence, isMust) {
		run.Results = append(run.Results, reportResult(result, evidence, run.Ledger, in.Config.Path))
		hider.HideResult(&run.Results[len(run.Results)-1])
		switch {
		case result.CausedBy != "":
			cause := fmt.Sprintf("Caused by %s, not by your code", result.CausedBy)
			causes[cause] = append(causes[cause], result.Rule.ID)
		case result.IsHarmless():
			const cause = "Not as documented, but users do not notice it"
			causes[cause] = append(causes[cause], result.Rule.ID)
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(causes)) {
		run.Webhook.Notes = append(run.Webhook.Notes, cause+": "+strings.Join(causes[cause], ", ")+".")
	}
	run.Results = append(run.Results, evidence.TableResults...)
	return reports.New(run), nil
}

// hiddenError is an error whose text does not contain the data of Secrets.
type hiddenError struct {
	err  error
	text string
}

func (e hiddenError) Error() string { return e.text }
func (e hiddenError) Unwrap() error { return e.err }

// progress returns a function that shows each stage of a check, and what the rules found before it.
func progress(show func(string), isMust func(id string) bool) func(string, *capture.Evidence) {
	if show == nil {
		return func(string, *capture.Evidence) {}
	}
	isShown := map[string]bool{}
	return func(stage string, soFar *capture.Evidence) {
		for _, r := range rules.Evaluate(soFar, isMust) {
			if len(r.Findings) > 0 && r.CausedBy == "" && !r.IsHarmless() && !isShown[r.Rule.ID] {
				isShown[r.Rule.ID] = true
				show(fmt.Sprintf("- %s (%s)", r.Effect(), r.Rule.ID))
			}
		}
		show(stage)
	}
}

// newRun returns the description of a check, without results.
func newRun(in capture.Input) (reports.Run, error) {
	builtin, err := fixtures.BuiltinLedger()
	if err != nil {
		return reports.Run{}, err
	}
	now := time.Now()
	run := reports.Run{
		Suite: version(), Ledger: contractLedger(builtin), Start: now, End: now,
		Target:  reports.TargetInfo{Name: in.TargetName},
		Webhook: &reports.WebhookInfo{Config: in.Config.Path},
	}
	for _, o := range in.Manifests.Unused {
		run.Webhook.SetAside = append(run.Webhook.SetAside,
			fmt.Sprintf("%s %s (%s:%d)", o.GetKind(), o.GetAPIVersion(), o.File, o.Line))
	}
	if in.Tables != nil {
		run.Ledger.Areas = append(run.Ledger.Areas, in.Tables.Ledger.Areas...)
		run.Ledger.Behaviors = append(run.Ledger.Behaviors, in.Tables.Ledger.Behaviors...)
	}
	for _, h := range in.Manifests.Webhooks {
		kind := "validating"
		if h.Mutating {
			kind = "mutating"
		}
		run.Webhook.Names = append(run.Webhook.Names, fmt.Sprintf("%s (%s)", h.Name, kind))
	}
	for _, skip := range in.Config.Skip {
		run.Known = append(run.Known, reports.KnownFailure{
			ID: resultID(skip.Rule), Reason: skip.Reason, Expires: skip.Expires,
		})
	}
	return run, nil
}

// unfinishedReport returns the report of a check that has not ended. It contains the results in
// run, but no rule is evaluated, because the evidence is incomplete.
func unfinishedReport(run reports.Run, configPath, why string) reports.Report {
	run.Interrupted = why
	reason, _, _ := strings.Cut(why, "\n")
	var results []reports.Result
	for _, id := range RuleIDs() {
		result := newResult(id, run.Ledger, configPath)
		result.Outcome, result.Cause, result.Reason = reports.NotRun, reports.CauseInterrupted, reason
		results = append(results, result)
	}
	run.Results = append(results, run.Results...)
	return reports.New(run)
}

// contractLedger returns the part of the ledger that contains the rules, those that do the most harm
// first.
func contractLedger(ledger *fixtures.Ledger) *fixtures.Ledger {
	part := &fixtures.Ledger{}
	for _, area := range ledger.Areas {
		if area.ID == Area {
			part.Areas = append(part.Areas, area)
		}
	}
	for _, b := range ledger.Behaviors {
		if b.Area == Area {
			part.Behaviors = append(part.Behaviors, b)
		}
	}
	slices.SortStableFunc(part.Behaviors, func(a, b fixtures.Behavior) int {
		return cmp.Compare(rules.Harm(a.ID), rules.Harm(b.ID))
	})
	return part
}

// loadFixtures loads a directory of test cases, with or without a ledger.
func loadFixtures(dir string) (*fixtures.Set, error) {
	if _, err := os.Stat(filepath.Join(dir, "behaviors.yaml")); err == nil {
		return fixtures.LoadDir(dir)
	}
	tables, err := fixtures.LoadTables(fixtures.TableOptions{}, dir)
	if err != nil {
		return nil, err
	}
	return &fixtures.Set{Ledger: &fixtures.Ledger{}, Cases: tables.Cases}, nil
}

// version returns the version of this program, or "" if it is unknown.
func version() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Version
	}
	return ""
}
