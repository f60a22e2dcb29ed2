package webhook

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver/progress"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/contract"
)

// checks returns all checks. They have no webhook, so they cannot run.
func checks() []*check.Check { return contract.Checks(nil) }

// Rules returns the rules of the check.
func Rules() []reports.Rule {
	var rules []reports.Rule
	for _, c := range checks() {
		rules = append(rules, c.Documented())
	}
	return append(rules, omittedRule(), check.InputsRule())
}

func omittedRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.pod", Level: reports.LevelNote, Source: "suites/webhook/README.md",
		Statement: "The process has all that a kubelet would give its container.",
		Change:    "If the webhook needs it, add it to the manifests, or set other flags and variables in gatehouse.yaml.",
	}
}

// Check checks a webhook and returns the report. It returns an error if the options or the files that
// they name are invalid (a *reports.InputError), if the environment fails, or if ctx is done. If the check had
// started by then, the report has the findings so far and says why it did not finish.
func Check(ctx context.Context, o Options) (reports.Report, error) {
	j := &job{Options: o, cases: map[string]check.Finding{}}
	options := driver.Options{
		Name: "webhook", Subject: cmp.Or(o.ConfigFile, "webhooks"), Unit: reports.KindWebhook,
		Selection: reports.Selection{Focus: o.Focus}, Reporting: o.Reporting,
		Target: cmp.Or(o.Target.Name, target.FakeAPI),
	}
	if o.Replay != "" {
		options.Unit, options.Strict = kindSaved, true
	} else if o.Focus != "" {
		options.Unit = reports.KindRule
	}
	return driver.Run(ctx, options, driver.Job{Read: j.read, Run: j.check, WouldFind: j.wouldFind, Save: j.save})
}

// isSelection reports whether the user has left out some rules, and with them some requests.
func (j *job) isSelection() bool { return j.Focus != "" || j.Replay != "" }

// check runs the checks and the author's cases.
func (j *job) check(ctx context.Context, result *reports.Result) error {
	shown := progress.New(j.Progress)
	defer shown.End()
	j.run.Progress = shown.Show
	var list reports.Checklist
	for _, c := range j.run.Checks {
		if j.run.Replay == nil || j.run.Replay.Rule == c.ID {
			j.selected = append(j.selected, c)
		}
	}
	summaries, err := j.execute(ctx, result, &list)
	for _, c := range j.selected {
		i := slices.IndexFunc(summaries, func(o check.Summary) bool { return o.Check == c })
		if i >= 0 {
			j.addFindings(result, summaries[i])
		}
		switch {
		case i < 0 || err != nil:
			list.Add(check.RuleItem(c.ID), reports.Gap{Key: "run", Reason: "the run has ended early"})
		case j.Replay != "":
			listSaved(&list, j.Replay, summaries[i])
		default:
			summaries[i].List(&list, result)
		}
	}
	list.AddCases(result.Cases)
	result.AddChecklist(&list)
	driver.AddInvalid(result, j.webhook.Rejected...)
	j.describe(result)
	if _, isInvalid := errors.AsType[*manifest.InvalidError](err); err != nil && !isInvalid {
		return hiddenError{err, j.webhook.Hide(err.Error())} // it may have the output of the webhook
	}
	return err
}

// execute starts the servers, runs the checks and the cases, and lists what their requests have reached.
func (j *job) execute(
	ctx context.Context, result *reports.Result, list *reports.Checklist,
) (summaries []check.Summary, err error) {
	if j.SaveFindings && j.Failures != "" {
		if err := output.RemoveBundles(j.Failures); err != nil {
			return nil, err
		}
	}
	needsServer := func(c *check.Check) bool { return c.Needs != check.NeedManifests }
	if slices.ContainsFunc(j.run.Checks, needsServer) || len(j.webhook.Manifests.Webhooks) == 0 {
		defer func() { err = errors.Join(err, j.webhook.Close()) }()
		err = j.webhook.Start(ctx, j.Target)
		if j.webhook.Target.Name != "" {
			result.Target = j.webhook.Target
		}
	}
	if err == nil {
		summaries, result.Statistics, err = j.webhook.Check(ctx, j.run)
	}
	if failed := j.webhook.StartError; err == nil && failed != nil && !hasFinding(summaries, "contract.process.starts") {
		err = failed
	}
	if j.tables != nil {
		var cases []reports.Case
		if err == nil && j.webhook.Server != nil {
			cases, err = j.webhook.RunCases(ctx, j.tables.Cases)
		} else {
			cases = runner.AllResults(j.tables.Cases, j.tables.Cases, nil, result.Selection, "the webhook does not run")
		}
		result.AddCases(cases)
		for i := range result.Findings {
			result.Findings[i].Focus = "" // --focus selects rules
		}
	}
	if j.isSelection() {
		return summaries, err
	}
	unserved, listErr := j.webhook.ListWebhooks(ctx, list)
	for _, item := range unserved {
		driver.AddUnused(result, item, "the API server does not serve it: the manifests have no definition for it")
	}
	j.webhook.ListSamples(list)
	if err == nil {
		j.listObjects(result, list)
	}
	return summaries, cmp.Or(err, listErr)
}

func hasFinding(summaries []check.Summary, rule string) bool {
	return slices.ContainsFunc(summaries, func(o check.Summary) bool { return o.Check.ID == rule && len(o.Findings) > 0 })
}

// describe adds what was under test, the command that has started it, and the number of requests.
func (j *job) describe(result *reports.Result) {
	const maxNames = 2
	var names []string
	for _, h := range j.webhook.Manifests.AllWebhooks() {
		names = append(names, check.WebhookItem(h).Name)
	}
	result.Subject = cmp.Or(reports.Some(names, maxNames), result.Subject)
	if words := j.webhook.CommandLine; words != nil {
		result.Explanations = append(result.Explanations, reports.Evidence{
			Title: "the command", Text: j.webhook.Hide(output.CommandLine(words)),
		})
		workload := j.webhook.Manifests.ServerWorkload().Object
		for _, omitted := range j.webhook.Container.Omitted {
			item := reports.Item{Kind: reports.KindObject, Name: workload.ID().String(), Position: workload.Position}
			note := reports.Finding{Key: omitted, Item: item, Position: item.Position, Message: omitted}
			result.Add(omittedRule(), note)
		}
	}
	if j.webhook.Requests > 0 {
		result.Statistics = slices.Insert(result.Statistics, 0, reports.Count(j.webhook.Requests, "request"))
	}
}

// listObjects lists the objects that the check has installed or read, and adds a note on each other one.
func (j *job) listObjects(result *reports.Result, list *reports.Checklist) {
	unused := sets.New(j.webhook.Undefined...)
	for _, o := range j.webhook.Manifests.All {
		item := reports.Item{Kind: reports.KindObject, Name: o.ID().String(), Position: o.Position}
		driver.AddRepeated(result, o.RepeatedKeys()...)
		if unused.Has(o) {
			driver.AddUnused(result, item, "it is not installed: the manifests have no definition for its kind")
		} else {
			list.Check(item)
		}
	}
	for _, s := range j.webhook.Written {
		if s.Source == "" { // it is in samples.setup
			item := s.Item()
			item.Kind = reports.KindObject
			list.Check(item)
		}
	}
}

// wouldFind reports whether the run would have found a key of the baseline.
func (j *job) wouldFind(r reports.Result, key string) bool {
	id, _, _ := strings.Cut(key, " ")
	i := slices.IndexFunc(checks(), func(c *check.Check) bool { return c.ID == id })
	if i < 0 {
		return !j.isSelection()
	}
	isInGap := func(gap reports.Gap) bool { return slices.Contains(gap.Items, check.RuleItem(id)) }
	isSelected := slices.ContainsFunc(j.selected, func(c *check.Check) bool { return c.ID == id })
	c := checks()[i]
	// The finding of a check that observes others may need their requests.
	hasAllInputs := (c.Scope != check.Inputs || j.run.Inputs >= DefaultInputs) && (c.Observe == nil || !j.isSelection())
	return isSelected && hasAllInputs && !slices.ContainsFunc(r.Gaps, isInGap)
}

// hiddenError is an error whose text does not contain the values of Secrets.
type hiddenError struct {
	err  error
	text string
}

func (e hiddenError) Error() string { return e.text }
func (e hiddenError) Unwrap() error { return e.err }
