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
// cases are many. They need no full wait once one has shown that the controllers of their kind write an
// object at once or never.
func (w *Webhook) awaitControllers(ctx context.Context, sample *check.Sample, object Object) {
	w.Program.CatchUp(ctx)
	resource := w.API.ResourceOf(object).GroupResource()
	isPrompt, isKnown := w.hasPromptControllers[resource]
	if sample.IsFromCase && isPrompt && w.Program.Slowness() == "" {
		return
	}
	requests := w.Program.Proxy().Follow()
	w.Waits.For(project.ForControllers).Sleep(ctx, w.Waits.Caches)
	w.Program.CatchUp(ctx)
	isLate := slices.ContainsFunc(requests(), func(r apiproxy.Request) bool {
		return r.IsWrite() && r.GroupResource() == resource
	})
	w.hasPromptControllers[resource] = !isLate && (isPrompt || !isKnown)
}
