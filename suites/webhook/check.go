package webhook

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
	"github.com/gatehouse-dev/gatehouse/suites/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// Area is the ledger area that contains the rules.
const Area = "webhook-contract"

func checks() []*check.Check { return slices.Concat(properties.All(), lint.Checks()) }

// RuleIDs returns the ids of the rules.
func RuleIDs() []string {
	var ids []string
	for _, c := range checks() {
		ids = append(ids, c.ID)
	}
	return ids
}

// Ledger returns the rules as behaviors. A broken rule with the level must fails a check, and one with
// the level should is a warning.
func Ledger() *format.Ledger {
	ledger := &format.Ledger{Areas: []format.Area{{
		ID: Area, Title: "The contract of a webhook", CheckedBy: format.CheckedByWebhook, Finished: true,
		Description: "Rules for webhooks, which protect the API server and its users.",
	}}}
	for _, c := range checks() {
		level := format.Should
		if c.Level == check.Failure {
			level = format.Must
		}
		ledger.Behaviors = append(ledger.Behaviors, format.Behavior{
			ID: c.ID, Area: Area, Statement: c.Doc.Statement, Level: level, Kind: format.Documented,
			Sources: []string{c.Doc.Source}, API: []string{"v1"}, Notes: c.Doc.Change,
		})
	}
	return ledger
}

// Check checks a webhook and returns the report. It returns an error if the options or the files that
// they name are invalid (a *reports.InputError), if the environment fails, or if ctx is done. If the check had
// started by then, the report has the findings so far and says why it did not finish.
func Check(ctx context.Context, o Options) (reports.Report, error) {
	j, err := newJob(o)
	if err != nil {
		return reports.Report{}, &reports.InputError{Err: err}
	}
	run := j.newRun()
	if o.OnStart != nil {
		unfinished := run
		unfinished.Interrupted = reports.NotEnded
		unfinished.Results = j.results(nil, unfinished.Interrupted)
		if err := o.OnStart(reports.New(unfinished)); err != nil {
			return reports.Report{}, err
		}
	}
	var outcomes []check.Outcome
	if o.SaveFindings && o.Failures != "" {
		err = RemoveCases(o.Failures)
	}
	if err == nil {
		outcomes, err = j.execute(ctx, &run)
	}
	if err != nil && ctx.Err() != nil { // errors of requests do not have the cause
		err = context.Cause(ctx)
	}
	if err == nil && j.Baseline != "" {
		run.Webhook.Notes, err = j.updateBaseline(outcomes, run.Webhook.Notes)
	}
	// The webhook can read Secrets, and repeat their data in its answers and its output.
	hider := secrets.NewHider(j.secrets())
	if err != nil {
		run.Interrupted = err.Error()
		hider.Hide(&run.Interrupted)
		err = hiddenError{err, run.Interrupted}
	}
	results := j.results(outcomes, run.Interrupted)
	err = errors.Join(err, j.save(outcomes, results, hider))
	run.End, run.Results, run.Webhook.Names = time.Now(), append(results, run.Results...), j.names()
	for i := range run.Results {
		hider.HideResult(&run.Results[i])
	}
	hider.HideEach(run.Webhook.Notes)
	return reports.New(run), err
}

// execute starts the servers and runs the checks and the author's cases. It adds the target, the notes
// and the results of the cases to run.
func (j *job) execute(ctx context.Context, run *reports.Run) (outcomes []check.Outcome, err error) {
	needsServer := func(c *check.Check) bool { return c.Needs != check.NeedManifests }
	if slices.ContainsFunc(j.run.Checks, needsServer) || len(j.env.Manifests.Webhooks) == 0 {
		opened, openErr := target.Open(ctx, j.Target)
		if openErr != nil {
			return nil, openErr
		}
		defer func() { err = errors.Join(err, j.env.Close(), opened.Stop()) }()
		run.Target = opened.Info()
		if err := j.env.Start(ctx, opened); err != nil {
			return nil, err
		}
	}
	outcomes, run.Webhook.Notes, err = check.Run(ctx, j.env, j.run)
	run.Webhook.Unreached = err == nil && j.env.Server != nil && j.Focus+j.Replay == "" &&
		!slices.ContainsFunc(j.env.Manifests.AllWebhooks(), j.env.Reached)
	if err == nil && j.tables != nil && j.env.Server != nil {
		run.Results, err = j.env.RunCases(ctx, j.tables.Cases)
	}
	return outcomes, err
}

// newRun returns the description of a check, without results.
func (j *job) newRun() reports.Run {
	now := time.Now()
	run := reports.Run{
		Suite: reports.SuiteVersion(), Ledger: Ledger(), Start: now, End: now,
		Target:    reports.TargetInfo{Name: j.Target.Name},
		Kind:      reports.KindWebhook,
		Webhook:   &reports.WebhookInfo{Config: j.env.Config.Path, Strict: j.Strict, Names: j.names()},
		Selection: reports.Selection{Focus: j.Focus},
	}
	if saved := j.run.Replay; saved != nil {
		run.Ledger.Behaviors = slices.DeleteFunc(run.Ledger.Behaviors,
			func(b format.Behavior) bool { return b.ID != saved.Rule })
		return run
	}
	for _, o := range j.env.Manifests.Unused {
		run.Webhook.SetAside = append(run.Webhook.SetAside,
			fmt.Sprintf("%s %s (%s:%d)", o.GetKind(), o.GetAPIVersion(), o.File, o.Line))
	}
	if j.tables != nil {
		run.Ledger.Areas = append(run.Ledger.Areas, j.tables.Ledger.Areas...)
		run.Ledger.Behaviors = append(run.Ledger.Behaviors, j.tables.Ledger.Behaviors...)
	}
	for _, skip := range j.env.Config.Skip {
		run.Known = append(run.Known,
			reports.KnownFailure{ID: resultID(skip.Rule), Reason: skip.Reason, Expires: skip.Expires})
	}
	return run
}

// names returns the names of the webhooks with their types.
func (j *job) names() []string {
	names := []string{}
	for _, h := range j.env.Manifests.AllWebhooks() {
		switch {
		case h.IsConversion:
			names = append(names, strings.TrimPrefix(h.Name, "conversion.")+" (conversion)")
		case h.Mutating:
			names = append(names, h.Name+" (mutating)")
		default:
			names = append(names, h.Name+" (validating)")
		}
	}
	return names
}

// secrets returns the Secrets in the manifests and in the samples.
func (j *job) secrets() []*unstructured.Unstructured {
	objects := slices.Clone(j.env.Manifests.Installed)
	for _, s := range j.env.Written {
		objects = append(objects, &unstructured.Unstructured{Object: s.Object})
	}
	return slices.DeleteFunc(objects, func(o *unstructured.Unstructured) bool { return o.GetKind() != "Secret" })
}

// hiddenError is an error whose text does not contain the data of Secrets.
type hiddenError struct {
	err  error
	text string
}

func (e hiddenError) Error() string { return e.text }
func (e hiddenError) Unwrap() error { return e.err }
