// Package contract lists all checks of the command "gatehouse webhook". Start reading at [Checks].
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

// Checks returns all checks for a webhook. The order matters for the checks with the scope Once,
// which run in this order. w may be nil if the caller only reads the rules.
func Checks(w *undertest.Webhook) []*check.Check {
	return slices.Concat(
		properties.All(),
		check.Only(check.Conversion, listCheck(w)), check.Only(check.Process, storageCheck(w)),
		[]*check.Check{cacheCheck(w), ownRequestsCheck(w)}, sideEffectChecks(w), directChecks(w),
		check.Only(check.Process, processChecks(w)...),
		manifestChecks(w))
}

// pass extends check.Pass with direct access to the webhook under test, such as its process and its
// manifests.
type pass struct {
	*check.Pass
	webhook *undertest.Webhook
}

// on adapts run to a check.Func, and gives it access to w.
func on(w *undertest.Webhook, run func(*pass) check.Outcome) check.Func {
	return func(p *check.Pass) check.Outcome { return run(&pass{p, w}) }
}

// disturbing is like on, for a check that disrupts the webhook on purpose, for example with load or
// SIGTERM. While the check runs, failed calls for the requests of the webhook's own process are
// waived.
func disturbing(w *undertest.Webhook, run func(*pass) check.Outcome) check.Func {
	return on(w, func(p *pass) check.Outcome {
		defer w.Forwarder.Disturb()()
		return run(p)
	})
}

// ifProcess wraps run so that the rule does not apply if the webhook is an in-process http.Handler
// instead of a separate program.
func ifProcess(run func(*pass) check.Outcome) func(*pass) check.Outcome {
	return func(p *pass) check.Outcome {
		if p.webhook.Handler != nil {
			return check.NotApplicable("the webhook has no process of its own")
		}
		return run(p)
	}
}

type object = check.Object
