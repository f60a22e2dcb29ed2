package undertest

import (
	"context"
	"net/http"
	"slices"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// Reconcile lets the controllers of the program work on the object of a sample that create has stored,
// and then on its deletion. It returns their requests for this object that crashed a webhook, or were
// denied before the deletion.
func (w *Webhook) Reconcile(ctx context.Context, sample *check.Sample, create func() *check.Result) []*check.Result {
	take, stop := w.Forwarder.CollectOwn()
	defer stop()
	object := create().Object
	if object == nil {
		take(ctx)
		return nil
	}
	w.awaitControllers(ctx, sample, object)
	before := take(ctx)
	w.API.Do(ctx, http.MethodDelete, w.API.PathOf(object), apiclient.DeleteNow())
	w.Program.CatchUp(ctx)
	w.Waits.For(project.ForControllers).Until(ctx, w.Waits.Idle, func() bool {
		_, err := w.API.Read(ctx, object)
		return err != nil
	})
	after := take(ctx)
	failed := slices.Concat(before, slices.DeleteFunc(after, (*check.Result).Denied))
	return slices.DeleteFunc(failed, func(r *check.Result) bool {
		var old Object
		_ = utiljson.Unmarshal(r.Calls[0].Request.OldObject.Raw, &old) // a creation has none
		return old == nil || edit.UIDOf(old) != edit.UIDOf(object)
	})
}

// awaitControllers gives the controllers time to work on the stored object of a sample. The objects of
// cases are many. Once an object of their kind has had the full wait, they get only a multiple of the time
// that the controllers have needed so far.
func (w *Webhook) awaitControllers(ctx context.Context, sample *check.Sample, object Object) {
	const margin = 4
	w.Program.CatchUp(ctx)
	resource, limit := w.API.ResourceOf(object).GroupResource(), w.Waits.Caches
	delay, isKnown := w.controllerDelays[resource]
	if sample.IsFromCase && isKnown && w.Program.Slowness() == "" {
		limit = min(margin*delay, limit)
	}
	requests, start, seen := w.Program.Proxy().Follow(), w.Waits.Clock.Now(), 0
	isWrite := func(r apiproxy.Request) bool { return r.IsWrite() && r.GroupResource() == resource }
	w.Waits.For(project.ForControllers).Until(ctx, limit, func() bool {
		all := requests()
		if slices.ContainsFunc(all[seen:], isWrite) {
			delay = max(delay, w.Waits.Clock.Since(start), w.Waits.Interval)
		}
		seen = len(all)
		return false
	})
	w.Program.CatchUp(ctx)
	w.controllerDelays[resource] = delay
}
