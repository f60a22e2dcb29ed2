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
		storedRule(), handlerRule(), orderRule(), restartRule(), tracesRule(),
		check.InputsRule(), check.CallsRule())
}

func omittedRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.pod", Level: reports.LevelNote, Source: "suites/webhook/README.md",
		Statement: "The webhook's process gets everything that a kubelet would give its container.",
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
		Statement: "The variations (changed copies) of a case's object use the same namespace as that object.",
		Effect:    "The variations do not test code that depends on both the name and the labels of the namespace.",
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

func storedRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.stored", Level: reports.LevelNote, Source: "suites/webhook/README.md",
		Statement: "The manifests show the configuration that a cluster uses.",
		Effect:    "A program can change its own configuration. Once it runs, the check uses what it has stored.",
	}
}

func handlerRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.handler", Level: reports.LevelNote, Source: "suites/webhook/README.md",
		Statement: "The webhook runs as a process, which can renew its certificate and shut down.",
		Change:    "Nothing. To check that too, run the program with gatehouse webhook.",
	}
}

func raceRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.unconfirmed", Level: reports.LevelNote, Source: "suites/webhook/README.md",
		Statement: "Gatehouse can reproduce each finding, even if the webhook's process changes the " +
			"object during the check.",
		Change: "Nothing, if a controller in the process has caused it.",
	}
}

func orderRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.sample-order", Level: reports.LevelWarning, Source: "suites/webhook/README.md",
		Statement: "Each sample comes after the samples that it needs.",
		Effect:    "The first kubectl apply of the samples fails.",
		Change: "Put the sample after the samples that it refers to. The files of a directory are read in the " +
			"order of their names.",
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
		Change: "Fix the line that the stack trace names. Optional fields may be absent, and objects can be " +
			"older than the webhook.",
	}
}
