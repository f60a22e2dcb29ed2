package layout

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// RerunCommand returns the command line that runs a case again on the same kind of target. For a
// webhook check, it checks the rule again.
func RerunCommand(r reports.Report, result reports.Result) string {
	command := slices.Clone(r.Command)
	if len(command) == 0 {
		command = defaultCommand(r, result)
	}
	if r.Kind != reports.KindWebhook && !result.IsFinding() {
		command = append(command, "--focus", "^"+regexp.QuoteMeta(result.ID)+"$")
	} else if r.Kind == reports.KindWebhook && len(result.Behaviors) == 1 &&
		strings.HasPrefix(result.Behaviors[0], reports.WebhookRulePrefix) {
		command = append(command, "--focus", result.Behaviors[0])
	}
	for i, word := range command {
		command[i] = shellQuote(Line(word))
	}
	return strings.Join(command, " ")
}

// RerunText returns the line that shows how to run a case again. The writers do not wrap it, so it
// can be copied.
func RerunText(r reports.Report, result reports.Result) Text {
	var t Text
	t.Add(Faint, 0, "run it again: %s", RerunCommand(r, result))
	return t
}

// defaultCommand returns a command line for reports that do not record theirs. It sets only the
// target.
func defaultCommand(r reports.Report, result reports.Result) []string {
	switch {
	case r.Kind == reports.KindWebhook:
		return []string{"gatehouse", "webhook", "--config", r.Webhook.Config}
	case r.Kind == reports.KindPreflight:
		return append([]string{"gatehouse", "preflight"}, r.Preflight.Manifests...)
	case r.Kind == reports.KindComparison:
		return []string{"gatehouse", "compare", r.PolicyTests.Comparison.Old, r.PolicyTests.Comparison.New}
	case r.Kind.HasPolicies():
		return []string{"gatehouse", "policy", "test", path.Dir(result.File)}
	default:
		return []string{"gatehouse", "conformance", "--target", r.Target.Name}
	}
}

// shellQuote quotes a word for a POSIX shell if necessary.
func shellQuote(s string) string {
	if s != "" && !strings.ContainsFunc(s, func(c rune) bool {
		return !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' ||
			strings.ContainsRune("-_./:=@%+,", c))
	}) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
