package report

import (
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Rules returns the rules that belong to no check.
func Rules() []reports.Rule {
	return []reports.Rule{
		podRule(), raceRule(), storedRule(), orderRule(), stackTracesRule(), remoteRule(), cacheRule(),
		check.InputsRule(), check.CallsRule(),
	}
}

func podRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.pod", Level: reports.LevelNote, Source: reports.Manual + "reference/programs.md",
		Statement: "The webhook runs as it does in its pod, and gets the requests that it gets in a cluster.",
		Effect:    "The run does not test code that depends on the difference.",
	}
}

func remoteRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.side-effects", Level: reports.LevelNote, Source: reports.Manual + "webhook.md#check-a-running-webhook",
		Statement: "A webhook at a URL that declares side effects gets only dry runs, except for the steps of your cases.",
		Effect: "The run does not test what the webhook does for other real requests. The side effects of your " +
			"cases stay, because their cleanup is a dry run too.",
	}
}

func storedRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.stored", Level: reports.LevelNote,
		Source:    reports.Manual + "reference/programs.md#self-registration",
		Statement: "The manifests show the configuration that a cluster uses.",
		Effect:    "A program can change its own configuration. Once it runs, the check uses what it has stored.",
	}
}

func raceRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.unconfirmed", Level: reports.LevelNote, Source: reports.Manual + "webhook.md",
		Statement: "Gatehouse can reproduce each finding.",
		Effect: "A wrong response that does not occur again is a gap, unless the webhook's process has changed " +
			"the object in the meantime. This note shows the request. A crash with a stack trace or an exit " +
			"of the process still counts as a finding, and a timeout as a warning.",
	}
}

func cacheRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.slow-cache", Level: reports.LevelNote, Source: reports.Manual + "reference/programs.md#caches",
		Statement: "A case gets the same answer right after a write as it does later.",
		Effect:    "A request that follows a change at once can be denied, and succeed when it is sent again.",
		Fix: "Nothing, if the webhook reads a cache: cacheWait: 1s in gatehouse.yaml then spares the repetitions. " +
			"Otherwise, the first answer shows a bug.",
	}
}

func orderRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.sample-order", Level: reports.LevelWarning, Source: reports.Manual + "reference/tables.md#samples",
		Statement: "Each sample comes after the samples that it needs.",
		Effect:    "The first kubectl apply of the samples fails.",
		Fix: "Put the sample after the samples that it refers to. The files of a directory are read in the " +
			"order of their names.",
	}
}

func stackTracesRule() reports.Rule {
	return reports.Rule{
		ID: check.TracesRule, Level: reports.LevelWarning, Source: reports.Manual + "webhook.md#the-rules",
		Statement: "The other parts of the program, such as its controllers, do not crash for stored objects.",
		Effect:    "Some objects may never be reconciled.",
		Fix: "Look for the reason in the stack trace. During the check, some objects are stored without admission, " +
			"like those that are older than the webhook. If only such an object causes the crash, and no cluster " +
			"has one, accept the warning in a baseline.",
	}
}
