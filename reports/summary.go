package reports

import (
	"slices"
	"strings"
)

// Summary returns the verdict as people read it, and the reasons that it does not contain. For a
// webhook check, it counts the bugs and the warnings, such as "failed: 2 bugs, 3 warnings".
func (r Report) Summary() (verdict string, reasons []string) {
	if r.Kind == KindPreflight {
		return string(r.Verdict) + ": " + strings.Join(r.Reasons, "; "), r.Preflight.remarks()
	}
	if r.Kind == KindComparison && r.Verdict != Inconclusive {
		found := append(failedCases(r), "no difference")[0]
		return found + " in " + plural(r.PolicyTests.Comparison.Requests, "request", "requests"), nil
	}
	if r.Kind != KindWebhook {
		return string(r.Verdict), r.Reasons
	}
	tolerated := toleratedReasons(r)
	counted := append(failedCases(r), tolerated...)
	reasons = slices.DeleteFunc(slices.Clone(r.Reasons), func(s string) bool { return slices.Contains(counted, s) })
	counts := strings.Join(tolerated, ", ")
	bugs := r.Total.CaseCounts.Fail
	switch {
	case r.ExitStatus == 0 && counts == "":
		return "passed", reasons
	case r.ExitStatus == 0:
		return "passed, with " + counts, reasons
	case r.Verdict == Inconclusive:
		return "error: " + reasons[0], reasons[1:]
	case bugs > 0:
		return "failed: " + strings.Join(append([]string{plural(bugs, "bug", "bugs")}, tolerated...), ", "), reasons
	case len(staleEntries(r)) > 0:
		return "failed: " + reasons[0], reasons[1:]
	default:
		return "failed: " + counts + " in strict mode", reasons
	}
}

// Meaning says in one sentence what the verdict means for the reader.
func (r Report) Meaning() string {
	of := func(apiServer, policies, webhook, manifests string) string {
		switch {
		case r.Kind.HasPolicies():
			return policies
		case r.Kind == KindWebhook:
			return webhook
		case r.Kind == KindPreflight:
			return manifests
		default:
			return apiServer
		}
	}
	switch {
	case r.Kind == KindComparison && r.Verdict == TestsPassed:
		return "Both sides decide the tested requests in the same way. They may differ for other requests."
	case r.Kind == KindComparison && r.Verdict == TestsFailed:
		return "The two sides decide some requests differently."
	}
	switch r.Verdict {
	case Conformant, ConformantWithKnownFailures, TestsPassed:
		return of("Admission on this API server works as documented.",
			"All tested requests are decided as expected.",
			"The check found nothing that harms a cluster.",
			"The check found nothing that keeps the cluster from admitting the manifests.")
	case NotConformant, TestsFailed:
		return of("Admission on this API server differs from what is documented.",
			"Some requests are not decided as expected, too few expressions are tested, or a warning counts as a failure.",
			"Fix the webhook before you deploy it.",
			"Fix the manifests before you apply them.")
	case Partial:
		return "Nothing failed, but not everything was tested."
	default:
		return "This run gives no answer: it did not end, or its environment failed."
	}
}
