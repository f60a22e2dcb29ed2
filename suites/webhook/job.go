package webhook

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/contract"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/report"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// job is the state of one run of the webhook check. It reads its files once, starts the webhook
// once, and runs each case once, so that subtests and specs can share it.
type job struct {
	Options
	webhook *undertest.Webhook
	run     check.Options
	// load reads the files.
	load func() error
	// cases are the selected cases.
	cases []*format.LoadedCase
	// accepted are the keys that the baseline accepts.
	accepted []string
	// leftOut has the ids of the selected rules that Debug does not check.
	leftOut []string
	// server is Options.Target with its defaults. rerun is Options.Command as a terminal may show it.
	server target.Options
	rerun  []string

	// cancel ends the context of the servers. It is nil before they start.
	cancel   context.CancelFunc
	startErr error
	// summaries and requests are results of check. They are nil before it ends.
	summaries []check.Summary
	requests  *report.Requests
}

func newJob(o Options) *job {
	j := &job{Options: o, webhook: undertest.NewWebhook(project.New()), server: o.Target, rerun: o.Command}
	j.load = sync.OnceValue(j.read)
	return j
}

// read reads the files that the options name.
func (j *job) read() error {
	if j.Inputs < NoInputs {
		return fmt.Errorf("inputs: got %d, want a positive number, 0 for the default, or NoInputs", j.Inputs)
	}
	j.run.Inputs = max(cmp.Or(j.Inputs, DefaultInputs), 0)
	if j.RotationWait < 0 {
		return fmt.Errorf("rotation-wait: got %s, want a positive duration", j.RotationWait)
	}
	if j.Failures != "" && !j.SaveFindings {
		return errors.New("the option Failures has no effect without SaveFindings: set both")
	}
	file, files, err := j.readConfig()
	if err != nil {
		return err
	}
	j.server.Name = cmp.Or(j.server.Name, string(file.Target), target.FakeAPI)
	if err := cmp.Or(j.server.CheckPrivate(), j.server.Check()); err != nil {
		return err
	}
	if file.Run != nil && file.Run.Image && j.server.Name != target.FakeAPI {
		return fmt.Errorf("--image does not work with the target %s, which the image could use to reach this "+
			"machine: use %s, or a local program", j.server.Name, target.FakeAPI)
	}
	if file.Run != nil {
		if err := file.Run.ExpandVariables(os.Getenv); err != nil {
			return fmt.Errorf("%s: %w", cmp.Or(file.Path, "run"), err)
		}
	}
	if j.Progress != nil {
		j.webhook.Progress = func(line string) { fmt.Fprintln(j.Progress, output.Escape(line)) }
	}
	j.webhook.Config, j.webhook.Waits.Rotation = file, cmp.Or(j.RotationWait, DefaultRotationWait)
	j.webhook.Waits.Caches = file.CacheDuration()
	j.webhook.Handler, j.webhook.Sandbox = j.Handler, files
	stdin := bufio.NewReader(cmp.Or[io.Reader](j.Stdin, strings.NewReader("")))
	if slices.Contains(file.Manifests, "-") {
		if _, err := stdin.Peek(1); err != nil {
			return errors.New(`manifests has "-", but standard input is empty: pipe the manifests into the command`)
		}
		j.nameManifestsInCommand(file)
	}
	if err := j.webhook.Load(stdin); err != nil {
		return errors.Join(j.webhook.UnreadableSamples(), err)
	}
	j.rerun = redactArguments(j.webhook.Redactor(), j.rerun)
	j.webhook.RedactCredentials(j.credentialsOf(file)...)
	return j.selectInFocus()
}

// nameManifestsInCommand adds the manifests of a gatehouse.yaml to the command that runs a finding
// again, so that it shows its need for standard input.
func (j *job) nameManifestsInCommand(file *config.File) {
	if j.Manifests != nil || len(j.rerun) == 0 {
		return
	}
	var flags []string
	if j.Image { // with --manifests, the file is no longer read by default
		flags = append(flags, "--config="+file.Path)
	}
	for _, path := range file.Manifests {
		flags = append(flags, "--manifests="+path)
	}
	end := slices.Index(append(slices.Clip(j.rerun), "--"), "--")
	j.rerun = slices.Concat(j.rerun[:end], flags, j.rerun[end:])
}

const listRules = `the command "gatehouse behaviors contract." lists the rules`

// selectInFocus selects the cases and the rules that match Focus. It returns an error if none does.
func (j *job) selectInFocus() error {
	focus, err := regexp.Compile(j.Focus)
	if err != nil {
		return fmt.Errorf("focus: %w", err)
	}
	if isRule(j.Focus) { // the id of one rule can be the beginning of another
		focus = regexp.MustCompile("^" + regexp.QuoteMeta(j.Focus) + "$")
	}
	for _, c := range j.webhook.Tables.Cases {
		if runner.InFocus(focus, c) {
			j.cases = append(j.cases, c)
		}
	}
	hasSamples := len(j.webhook.Written)+len(j.webhook.Unlisted) > 0
	hasRequests := hasSamples || len(j.cases) > 0
	for _, c := range contract.Checks(j.webhook) {
		createsSamples := c.ID == properties.SamplesRule && hasSamples
		readsManifests := c.ReadsOnlyManifests() && (hasRequests || j.isFocused())
		onlyStarts := c.ID == check.StartsRule && j.isFocused()
		switch {
		case j.Inputs == NoInputs && c.ID == check.AnswersRule && hasSamples && !j.isFocused():
			j.run.Checks = append(j.run.Checks, properties.ForShortRun(c))
		case !focus.MatchString(c.ID), j.Inputs == NoInputs && !createsSamples && !readsManifests && !onlyStarts:
		case j.webhook.Debugging != nil && !suitsDebugging(c):
			j.leftOut = append(j.leftOut, c.ID)
		default:
			j.run.Checks = append(j.run.Checks, c)
		}
	}
	isFocused := func(c *check.Check) bool { return focus.MatchString(c.ID) }
	switch {
	case len(j.cases)+len(j.run.Checks) > 0:
		return nil
	case len(j.leftOut) > 0:
		return fmt.Errorf("--debug leaves out %s, which stops the program or measures time: remove --debug, or "+
			"select another rule", j.leftOut[0])
	case j.Inputs == NoInputs && focus.MatchString(properties.SamplesRule) && len(j.webhook.Unreadable) > 0:
		return j.webhook.UnreadableSamples()
	case j.Inputs == NoInputs && (len(j.webhook.Tables.Cases) == 0 || slices.ContainsFunc(checks(), isFocused)):
		return errors.New("--inputs 0 sends only cases and samples, but none is selected: name tables with --tests, " +
			"and do not use --focus to select a rule that sends requests")
	}
	return fmt.Errorf("%q selects no rule, and 0 of %s: %s", j.Focus,
		reports.Count(len(j.webhook.Tables.Cases), reports.KindCase), listRules)
}
