package webhook

import (
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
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
	return append(rules, omittedRule(), tokenRule(), movedRule(), placeholderRule(), raceRule(),
		orderRule(), restartRule(), tracesRule(),
		check.InputsRule(), check.CallsRule())
}

func omittedRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.pod", Level: reports.LevelNote, Source: "suites/webhook/README.md",
		Statement: "The process has all that a kubelet would give its container.",
		Change:    "If the webhook needs it, add it to the manifests, or set other flags and variables in gatehouse.yaml.",
	}
}

func tokenRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.token-mount", Level: reports.LevelNote, Source: "suites/webhook/README.md",
		Statement: "The webhooks get each pod with the token mounts that it has in a cluster.",
		Effect:    "In a cluster, validating and reinvoked webhooks see one more volume mount in an added container.",
	}
}

func movedRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.namespace", Level: reports.LevelNote, Source: "suites/webhook/README.md",
		Statement: "The variations of a case are sent to the namespace that its object names.",
		Effect:    "The variations miss code that depends on both the name and the labels of the namespace.",
		Change:    "Use one namespace for each set of labels.",
	}
}

func placeholderRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.ca-bundle", Level: reports.LevelNote, Source: "suites/webhook/README.md",
		Statement: "No caBundle is a placeholder.",
		Change:    "Nothing, if a script or a program replaces it in a cluster.",
	}
}

func raceRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.unconfirmed", Level: reports.LevelNote, Source: "suites/webhook/README.md",
		Statement: "A finding occurs again, although the webhook's process changes its object at the same time.",
		Change:    "Nothing, if a controller in the process has caused it.",
	}
}

func orderRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.sample-order", Level: reports.LevelWarning, Source: "suites/webhook/README.md",
		Statement: "Each sample comes after the samples that it needs.",
		Effect:    "The first kubectl apply of the samples fails.",
		Change:    "Move the sample behind those that it refers to. The files of a directory are read by their names.",
	}
}

func restartRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.restart", Level: reports.LevelNote, Source: "suites/webhook/README.md",
		Statement: "The program becomes ready at its first start.",
		Change:    "Nothing, if it exits after it has written its certificate: a kubelet starts it again too.",
	}
}

func tracesRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.traces", Level: reports.LevelWarning, Source: "suites/webhook/README.md",
		Statement: "The other parts of the program, such as its controllers, do not crash for stored objects.",
		Effect:    "Some objects may never be reconciled.",
		Change:    "Correct the line in the trace. Optional fields may be absent, and objects can be older than the webhook.",
	}
}
