package reports

import (
	"cmp"
	"fmt"
	"strings"
)

// Kind says what a run has tested. It decides what the verdict means, and how the report is shown.
type Kind string

const (
	// KindConformance: an API server ran the conformance suite.
	KindConformance Kind = "conformance"
	// KindWebhook: webhooks were checked. Report.Webhook describes them.
	KindWebhook Kind = "webhook"
	// KindPolicy: policies or the rules of custom resources were tested. Report.PolicyTests describes them.
	KindPolicy Kind = "policy"
	// KindComparison: two sets of rules were compared. Report.PolicyTests describes them.
	KindComparison Kind = "comparison"
	// KindPreflight: manifests were checked. Report.Preflight describes them.
	KindPreflight Kind = "preflight"
)

// Values returns the closed list of kinds.
func (Kind) Values() []string {
	return []string{
		string(KindConformance), string(KindWebhook), string(KindPolicy), string(KindComparison), string(KindPreflight),
	}
}

// HasPolicies reports whether a report of this kind has PolicyTests.
func (k Kind) HasPolicies() bool { return k == KindPolicy || k == KindComparison }

// checkKind returns an error unless a report has a known kind, and the details of this kind.
func checkKind(r Report) error {
	hasDetails, isKnown := map[Kind]bool{
		KindConformance: true,
		KindWebhook:     r.Webhook != nil,
		KindPolicy:      r.PolicyTests != nil,
		KindComparison:  r.PolicyTests != nil && r.PolicyTests.Comparison != nil,
		KindPreflight:   r.Preflight != nil,
	}[r.Kind]
	switch {
	case !isKnown:
		return fmt.Errorf("kind is %q: want one of %s", r.Kind, strings.Join(r.Kind.Values(), ", "))
	case !hasDetails:
		return fmt.Errorf("kind is %q, but the report does not describe what was tested", r.Kind)
	}
	return nil
}

// Subject names what was tested, for a headline: the API server, or the webhooks, policies or
// manifests.
func (r Report) Subject() string {
	var names []string
	switch r.Kind {
	case KindWebhook:
		names = r.Webhook.Names
	case KindPreflight:
		for _, path := range r.Preflight.Manifests {
			if path == "-" {
				path = "standard input"
			}
			names = append(names, path)
		}
	case KindComparison:
		return r.PolicyTests.Comparison.Old + " compared with " + r.PolicyTests.Comparison.New
	case KindPolicy:
		for _, p := range r.PolicyTests.Policies {
			names = append(names, p.Name)
		}
	default:
		return strings.TrimSpace("Admission of " + r.Target.Name + " " + r.Target.VersionText())
	}
	const shown = 3
	switch {
	case len(names) == 0 && r.Kind == KindWebhook:
		return cmp.Or(r.Webhook.Config, "webhooks")
	case len(names) == 0:
		return "policies"
	case len(names) > shown:
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown-1], ", "), len(names)-shown+1)
	}
	return strings.Join(names, ", ")
}
