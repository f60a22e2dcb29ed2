// Package contract has all checks of gatehouse webhook. Start reading at [Checks].
//
// Most of them are those of package properties. This package adds the checks that need more than
// requests through the API server: they restart the webhook's process, watch its own requests, post
// reviews directly, or read its manifests.
package contract

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// Checks returns the checks for a webhook. Those that run once are in the order in which they must
// run. If only their rules are needed, w may be nil.
func Checks(w *undertest.Webhook) []*check.Check {
	return slices.Concat(
		properties.All(),
		check.Only(check.Conversion, listCheck(w)), check.Only(check.Process, storageCheck(w)),
		[]*check.Check{cacheCheck(w), ownRequestsCheck(w)}, sideEffectChecks(w), directChecks(w),
		check.Only(check.Process, processChecks(w)...),
		manifestChecks(w))
}

// pass is one run of a check that needs the webhook itself.
type pass struct {
	*check.Pass
	webhook *undertest.Webhook
}

// on binds a check to a webhook.
func on(w *undertest.Webhook, run func(*pass) check.Outcome) check.Func {
	return func(p *check.Pass) check.Outcome { return run(&pass{p, w}) }
}

// disturbing is like on, for a check during which the webhook's own requests may fail.
func disturbing(w *undertest.Webhook, run func(*pass) check.Outcome) check.Func {
	return on(w, func(p *pass) check.Outcome {
		defer w.Forwarder.Disturb()()
		return run(p)
	})
}

// ifProcess returns a function that does not apply to a Handler.
func ifProcess(run func(*pass) check.Outcome) func(*pass) check.Outcome {
	return func(p *pass) check.Outcome {
		if p.webhook.Handler != nil {
			return check.NotApplicable("the webhook has no process of its own")
		}
		return run(p)
	}
}

type object = check.Object
