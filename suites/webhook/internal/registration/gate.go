package registration

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// gate delays the writes of the program while its webhooks are not registered: while a handler is made, and
// while Gatehouse replaces them. The API server would store these writes without admission. The zero
// value is open. It is safe for concurrent use.
type gate struct{ closed atomic.Pointer[closedGate] }

type closedGate struct {
	// resources are the entries of the webhook rules. One with a wildcard delays nothing, because the
	// program may have to write its own configuration or certificate first.
	resources []schema.GroupResource
	limit     time.Duration
	opened    context.Context
	open      context.CancelFunc
}

// close makes await wait for the resources of the project's webhooks, unless it already does.
func (g *gate) close(p *project.Project) {
	if current := g.closed.Load(); current != nil && current.opened.Err() == nil {
		return
	}
	closed := &closedGate{limit: p.Waits.HeldWrite}
	closed.opened, closed.open = context.WithCancel(context.Background())
	for _, h := range p.Manifests.Webhooks {
		if p.Serves(h) {
			closed.resources = append(closed.resources, installation.ResourcesIn(h.Rules...)...)
		}
	}
	g.closed.Store(closed)
}

func (g *gate) open() {
	if closed := g.closed.Load(); closed != nil {
		closed.open()
	}
}

// await returns when a write may go on. The gate opens by itself after Waits.HeldWrite, because the
// program may need that write to become ready.
func (g *gate) await(write apiproxy.Request) {
	closed := g.closed.Load()
	if closed == nil || closed.opened.Err() != nil || !slices.Contains(closed.resources, write.GroupResource()) {
		return
	}
	defer time.AfterFunc(closed.limit, closed.open).Stop()
	<-closed.opened.Done()
}
