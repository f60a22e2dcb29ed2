package webhook

import (
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/report"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
)

// This file collects the values that package report needs from the parts of the check.

// results returns what the parts have seen. The method check adds what only it knows.
func (j *job) results() report.Run {
	w, set := j.webhook, j.webhook.Samples()
	run := report.Run{
		Webhook: j.describeWebhook(), Project: w.Project, Program: j.describeProgram(), Target: w.Target,
		Cases: j.cases, CaseResults: map[string]check.CaseResult{}, LeftOut: j.leftOut,
		Rejected: w.Rejected, Undefined: w.Undefined,
		SampleTests: w.SampleTests(), UnservedSetup: set.Unserved, UnvariedCases: set.Unvaried,
		Requests: w.Counts.Requests(), Decisions: w.Decisions(), Kinds: w.Kinds(),
		RealRequests: w.Forwarder.RealRequests(), ContainersWithoutToken: w.Counts.ContainersWithoutToken(),
		IsStarted: j.cancel != nil, Explain: j.Explain, HasBaseline: j.Baseline != "",
	}
	for _, c := range j.cases {
		run.CaseResults[c.ID] = w.Cases.ResultOf(c.ID).CaseResult
	}
	for _, s := range set.Written {
		sample := report.Sample{
			Sample: s.Sample, IsOnlySetup: s.Role == samples.OnlySetup, EarlyRejection: s.EarlyRejection,
		}
		if s.Role == samples.Rejected { // the others are gaps or notes
			sample.Rejection = s.Rejection
		}
		run.Samples = append(run.Samples, sample)
	}
	return run
}

func (j *job) describeWebhook() report.Webhook {
	w, server := j.webhook, j.webhook.Program.Endpoint()
	return report.Webhook{
		Redactor: w.Redactor(), ManifestsFrom: w.Config.ManifestsFrom, IsGo: server != nil && server.IsGo,
		ResourceOf: w.ResourceOf, SchemaOf: w.SchemaOf, CaseWriter: w.CaseWriter(""),
	}
}

func (j *job) describeProgram() report.Program {
	w, info := j.webhook, j.webhook.Program.Info()
	program := report.Program{
		HasExitedOnce: info.HasExitedOnce,
		CommandLine:   info.CommandLine,
		ImageIDs:      map[string]string{}, Omitted: info.Container.Omitted, Slowness: w.Program.Slowness(),
		StackTraces: w.BackgroundStackTraces(),
	}
	if info.Images != nil {
		for name, image := range info.Images.ByName {
			program.ImageIDs[name] = image.ID
		}
	}
	for _, f := range w.FatalStatuses() {
		program.FatalStatuses = append(program.FatalStatuses,
			report.FatalStatus{Key: f.Key(), Object: f.Object, Ending: f.Ending, Output: f.Output})
	}
	return program
}
