package cases

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/program"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// Each case has a new namespace, which costs a full wait if the program caches namespaces. This file
// creates those of all cases at once, so that they share the wait.

// Plan tells the runner which cases Run will get. It has no effect after the first case.
func (r *Runner) Plan(all []*format.LoadedCase) {
	if len(r.log) == 0 {
		r.planned = all
	}
}

// prepareNamespaces acts as soon as the program has listed namespaces, which many do only for their first
// review. It does nothing if a webhook matches namespaces, because that one may count them.
func (r *Runner) prepareNamespaces(ctx context.Context) {
	if len(r.planned) < 2 || r.program.LacksServer().Reason != "" {
		return
	}
	namespaces := r.api.ResourceOf(Object{"apiVersion": "v1", "kind": "Namespace"})
	if !r.program.Proxy().HasListed(namespaces.GroupResource()) || r.project.Names(namespaces) {
		return
	}
	hasRun := func(c *format.LoadedCase) bool { return r.ResultOf(c.ID).ID != "" }
	count := r.tables.Prepare(ctx, slices.DeleteFunc(slices.Clone(r.planned), hasRun))
	r.planned = nil
	for range count { // a controller may work on one namespace after the other
		requests := r.program.Proxy().Follow()
		r.project.Waits.For(project.ForCaches).Sleep(ctx, r.project.Waits.Caches)
		if len(reactionOf(requests())) == 0 {
			return
		}
	}
}

// NoteNamespaceWrite implements runner.Tested.
func (c *caseRun) NoteNamespaceWrite() {
	c.own.namespaces = program.Writes{corev1.Resource("namespaces"): c.runner.project.Waits.Clock.Now()}
}
