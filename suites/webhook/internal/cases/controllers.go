package cases

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/program"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// This file lets the controllers finish their work on an object before a step changes it. They can be
// silent while they work. So a new write gets the full wait, which shows how they react. If a later case
// repeats it, a step waits only until they have reacted in the same way. Another object proves nothing:
// the controllers may have no work for it.

// reaction counts the writes of a program, by their methods and resources.
type reaction map[string]int

func reactionOf(requests []apiproxy.Request) reaction {
	counts := reaction{}
	for _, r := range requests {
		hasSucceeded := r.Code >= http.StatusOK && r.Code < http.StatusMultipleChoices
		if r.IsWrite() && hasSucceeded && r.Info().Resource != "events" { // clients merge and drop events
			counts[r.Resource()]++
		}
	}
	return counts
}

func (r reaction) includes(other reaction) bool {
	for write, count := range other {
		if r[write] < count {
			return false
		}
	}
	return true
}

// history describes the namespace of a case, and its writes up to some point. It is the same for cases
// that begin alike.
type history string

// occasion is what a reaction can depend on: the history up to a write, and up to the wait for the reaction.
type occasion struct{ write, wait history }

// lastWrite is the latest write of an object in a case.
type lastWrite struct {
	// history ends with this write.
	history history
	// requests returns those of the program since the write began.
	requests func() []apiproxy.Request
	endedAt  time.Time
}

// beginWrite describes a write that is about to be sent.
func (c *caseRun) beginWrite(caseName string, r client.Request) lastWrite {
	write := fmt.Sprintln(r.Line(), r.User, r.ContentType, r.Headers, string(r.Body))
	write = strings.ReplaceAll(write, caseName, "${case}")
	return lastWrite{history: c.own.history + history(write), requests: c.runner.program.Proxy().Follow()}
}

// awaitControllers waits for the reaction to the case's last write of the object that the next step
// changes.
func (c *caseRun) awaitControllers(ctx context.Context, changed objectID) {
	r, last := c.runner, c.own.last[changed]
	writtenAt := r.program.LastCached(program.Writes{changed.resource: last.endedAt})
	if writtenAt.IsZero() {
		return
	}
	now := occasion{write: last.history, wait: c.own.history}
	expected, isKnown := r.reactions[now]
	waits := r.project.Waits.For(project.ForControllers)
	hasReacted := waits.Until(ctx, waits.Caches-waits.Clock.Since(writtenAt), func() bool {
		return isKnown && reactionOf(last.requests()).includes(expected)
	})
	r.program.CatchUp(ctx)
	if !hasReacted {
		r.reactions[now] = reactionOf(last.requests())
	}
}
