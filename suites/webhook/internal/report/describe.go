package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// describe adds general information to the result: the name of the webhook under test, the fields
// that the program changed in its configurations, its command line and images, and the number of
// requests.
func (b *builder) describe(result *reports.Result) {
	for _, h := range b.Project.Manifests.AllWebhooks() {
		if len(h.Rewritten) > 0 {
			result.Add(storedRule(), reports.Finding{
				Key: h.Title(), Item: check.WebhookItem(h), Position: h.Position,
				Message: writtenByProgram(h), AboutRun: true,
			})
		}
	}
	if !b.IsStarted && len(b.Summaries) > 0 {
		message := "the selected rules do not start the program, so Gatehouse checked only the manifests"
		result.Add(storedRule(), reports.Finding{Message: message})
	}
	result.Subject = cmp.Or(subjectOf(b.Project.Manifests, result.Tallies()), result.Subject)
	result.Decisions, result.Kinds = b.Decisions, b.Kinds
	if b.Target.Name != "" {
		result.Target = b.Target
	}
	if words := b.Program.CommandLine; words != nil {
		run := b.Project.Config.Run
		own := len(run.Command) // the other words come from the manifests or the image, unless Args replaces them
		if run.Args != nil {
			own = len(words)
		}
		result.Explanations = slices.Insert(result.Explanations, 0, reports.Evidence{
			Title: "the command", Text: output.CommandLine(slices.Concat(WithoutArguments(words[:own]), words[own:])),
			TerminalText: output.CommandLine(words),
		})
	}
	for _, name := range slices.Sorted(maps.Keys(b.Program.ImageIDs)) {
		id := strings.TrimPrefix(b.Program.ImageIDs[name], "sha256:") // only docker has the prefix
		result.Statistics = append(result.Statistics, fmt.Sprintf("image %s with the id sha256:%s", name, id))
	}
	if b.Requests > 0 {
		result.Statistics = slices.Insert(result.Statistics, 0, reports.Count(b.Requests, "request")+" to the API server")
	}
}

// WithoutArguments returns a command as the files of a run have it. Nobody can tell which of its arguments
// are credentials.
func WithoutArguments(command []string) []string {
	if len(command) < 2 {
		return command
	}
	return []string{command[0], "..."}
}

// subjectOf returns the subject of the report's headline: the name of the only webhook, or a text
// such as "3 webhooks of system/manager". As in the summary line, the number includes the webhooks
// that were not checked.
func subjectOf(set *installation.Installation, tallies []reports.Tally) string {
	all := set.AllWebhooks()
	count := len(all)
	for _, tally := range tallies {
		if tally.Kind == reports.KindWebhook {
			count = cmp.Or(tally.All, count)
		}
	}
	switch server := set.ServerWorkload(); {
	case len(all) == 0:
		return ""
	case count == 1:
		return all[0].Title()
	case server != nil:
		return reports.Count(count, reports.KindWebhook) + " of " + server.Namespace + "/" + server.Name
	default:
		return reports.Count(count, reports.KindWebhook) + " of " + all[0].Configuration
	}
}
