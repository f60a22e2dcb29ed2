package cases

import (
	"bytes"
	"context"
	"net/http"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/program"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// This file lets the controllers finish their work on an object before a step changes it. They can be
// silent while they work. So the first write of each kind gets the full wait, which shows how they
// react. After later ones, a step waits only until they have reacted in the same way.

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

// stimulus describes a write of a case. If body is "", it stands for all writes with that method and
// resource.
type stimulus struct{ resource, body string }

// lastWrite is the latest write of an object in a case.
type lastWrite struct {
	stimulus
	// requests returns those of the program since the write began.
	requests func() []apiproxy.Request
	endedAt  time.Time
}

// beginWrite describes a write that is about to be sent.
func (c *caseRun) beginWrite(request runner.Request) lastWrite {
	resource := apiproxy.Request{Method: request.Method, Path: request.Path}.Resource()
	body := bytes.ReplaceAll(request.Body, []byte(request.Case), nil)
	return lastWrite{stimulus: stimulus{resource, string(body)}, requests: c.runner.program.Proxy().Follow()}
}

// awaitControllers waits for the reaction to the case's last write of the object that the next step
// changes.
func (c *caseRun) awaitControllers(ctx context.Context, changed objectID) {
	r, last := c.runner, c.own.last[changed]
	writtenAt := r.program.LastCached(program.Writes{changed.resource: last.endedAt})
	if writtenAt.IsZero() {
		return
	}
	anyBody := stimulus{resource: last.resource}
	expected := r.reactions[last.stimulus]
	if expected == nil {
		expected = r.reactions[anyBody]
	}
	waits := r.project.Waits.For(project.ForControllers)
	hasReacted := waits.Until(ctx, waits.Caches-waits.Clock.Since(writtenAt), func() bool {
		return expected != nil && reactionOf(last.requests()).includes(expected)
	})
	r.program.CatchUp(ctx)
	if hasReacted {
		return
	}
	r.reactions[last.stimulus] = reactionOf(last.requests())
	if expected == nil {
		r.reactions[anyBody] = r.reactions[last.stimulus]
	}
}
