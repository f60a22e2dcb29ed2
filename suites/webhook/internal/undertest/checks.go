package undertest

import (
	"cmp"
	"context"
	"net/http"
	"reflect"
	"slices"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Check is like check.Run, with the samples of the webhook.
func (w *Webhook) Check(ctx context.Context, o check.Options) ([]check.Summary, []string, error) {
	sendsInputs := w.Program.Endpoint != nil && o.NeedsInputs()
	summaries, statistics, err := w.checkAsStored(ctx, o, sendsInputs)
	if gap := w.onlyNotFound(); gap.Reason != "" {
		return withoutNotFound(summaries, gap), statistics, err
	}
	if !sendsInputs || slices.ContainsFunc(w.Manifests.AllWebhooks(), w.Reached) {
		return summaries, statistics, err
	}
	for i, summary := range summaries {
		if summary.Check.Needs < check.NeedServer && !summary.IsChecked() && summary.Lack.Reason == "" {
			summaries[i].Lack = reports.Gap{
				Key: "requests", Reason: "no request reaches a webhook", Remedy: correctFirst,
			}
		}
	}
	return summaries, statistics, err
}

// checkAsStored runs the checks, and once more if the program has changed its webhooks in the meantime.
// The cases that ran before such a change run again too.
func (w *Webhook) checkAsStored(
	ctx context.Context, o check.Options, sendsInputs bool,
) (summaries []check.Summary, statistics []string, err error) {
	r := w.Registration
	if w.Program.Endpoint == nil {
		return w.checkOnce(ctx, o, sendsInputs)
	}
	found, err := r.follow(ctx, r.stored.waitUntilComplete) // after the cases
	for pass := 0; err == nil && (pass == 0 || (pass == 1 && found == rewrite)); pass++ {
		if err := w.Cases.rerunCases(ctx); err != nil {
			return summaries, statistics, err
		}
		first := summaries
		summaries, statistics, err = w.checkOnce(ctx, o, sendsInputs)
		summaries = withLastingFailures(summaries, first)
		if err == nil {
			found, err = r.follow(ctx, r.stored.waitUntilComplete)
		}
	}
	r.isUnstable = found == rewrite
	if err != nil {
		return summaries, statistics, err
	}
	return summaries, statistics, inOrder(ctx, w.Cases.doubtCases, r.objects.verify)
}

// withLastingFailures adds the crashes and the rejected patches of the first pass to the summaries
// of the second one. Its other findings may be those of a configuration that was not complete.
func withLastingFailures(second, first []check.Summary) []check.Summary {
	if second == nil { // it has ended with an error
		return first
	}
	for i := range first {
		isDropped := func(f check.Finding) bool {
			isKnown := slices.ContainsFunc(second[i].Findings, func(g check.Finding) bool { return g.Covers(f) })
			return f.Result == nil || !f.Result.HasLastingFailure() || isKnown
		}
		second[i].Findings = append(second[i].Findings, slices.DeleteFunc(first[i].Findings, isDropped)...)
		second[i].Unconfirmed = append(second[i].Unconfirmed, slices.DeleteFunc(first[i].Unconfirmed, isDropped)...)
	}
	return second
}

// withoutNotFound replaces the findings about the answer 404 by a gap.
func withoutNotFound(summaries []check.Summary, gap reports.Gap) []check.Summary {
	isNotFound := func(f check.Finding) bool { return f.Result != nil && f.Result.HasAnswer(http.StatusNotFound) }
	for i := range summaries {
		s := &summaries[i]
		if slices.ContainsFunc(s.Findings, isNotFound) || (s.Gap().Reason != "" && s.Check.Needs < check.NeedServer) {
			s.Lack = gap
		}
		s.Findings = slices.DeleteFunc(s.Findings, isNotFound)
		s.Unconfirmed = slices.DeleteFunc(s.Unconfirmed, isNotFound)
	}
	return summaries
}

func (w *Webhook) checkOnce(ctx context.Context, o check.Options, sendsInputs bool) ([]check.Summary, []string, error) {
	if w.Program.Endpoint != nil && len(o.Checks) > 0 {
		if err := w.Sampler.prepareSamples(ctx); err != nil {
			return nil, nil, err
		}
	}
	if sendsInputs {
		w.chooseWrites(ctx)
	}
	o.Samples, o.Redactor, w.hasVaried = w.Sampler.samples, w.Redactor, o.Inputs > 0
	summaries, statistics, err := check.Run(ctx, w, o)
	shown := map[*check.Result]*check.Result{} // many findings can have the same request
	for _, summary := range summaries {
		for i, f := range summary.Findings {
			if f.Result == nil || err != nil || f.Result.Request == "" || f.Input.IsBatch || f.Result.IsExcused() {
				continue
			}
			if shown[f.Result] == nil {
				shown[f.Result] = w.withoutDefaults(ctx, *f.Result, f.Input)
			}
			summary.Findings[i].Result = shown[f.Result]
		}
	}
	return summaries, statistics, err
}

// withoutDefaults returns a result whose objects lack what the API server would add to them. Each field costs a
// request, so those of the input stay unless they are empty.
func (w *Webhook) withoutDefaults(ctx context.Context, r check.Result, in check.Input) *check.Result {
	var written Object
	if in.Sample != nil {
		written = in.Object()
	} else if r.Verb == check.Get {
		written = r.Old
	}
	shown := &r.Old
	if r.Verb == check.Create {
		shown = &r.Body
	}
	if *shown == nil || w.api.ResourceOf(*shown) == nil || w.Program.restartError != nil {
		return &r
	}
	w.storage.removeObject(ctx)
	complete := func(object Object) Object {
		path := w.api.ResourceOf(object).CollectionPath(object) + "?dryRun=All"
		return w.api.prepare(ctx, http.MethodPost, path, asInCluster(object)).Fields()
	}
	want, schema := complete(*shown), w.api.SchemaOf(*shown)
	chosen := edit.Diff(schema, want, complete(*shown)) // such as the uid
	chosen = append(chosen, edit.Change{Path: edit.Path{"metadata", "managedFields"}},
		edit.Change{Path: edit.Path{"metadata", "creationTimestamp"}})
	original := *shown
	*shown = edit.Shrink(original, func(smaller Object, removed edit.Path) bool {
		isStatus := removed[0] == "status" && !edit.IsZero(removed.Get(original)) // a creation ignores it
		if want == nil || isStatus || !edit.IsZero(removed.Get(written)) {
			return false
		}
		got := complete(smaller)
		return got != nil && len(edit.Except(edit.Diff(schema, want, got), chosen)) == 0
	})
	if r.Verb == check.Patch && r.Subresource != "scale" { // the patch must not seem to add the defaults
		r.Body = edit.MergePatch(r.Old, edit.Between(original, edit.Merged(original, r.Body)).Apply(r.Old))
	}
	return &r
}

// chooseWrites decides whether steps are dry runs: only if no webhook declares side effects, and the
// samples get the same result both ways.
func (w *Webhook) chooseWrites(ctx context.Context) {
	w.storage.needsRealWrites = slices.ContainsFunc(w.Manifests.Webhooks, (*manifests.Webhook).HasSideEffects) ||
		slices.ContainsFunc(w.Sampler.samples, func(s *check.Sample) bool {
			dry := w.sender.Send(ctx, s.Creation().InMode(check.DryRun))
			if dry.Defect == check.Hangs {
				return false
			}
			stored := w.sender.Send(ctx, s.Creation().InMode(check.Real))
			return dry.Allowed() != stored.Allowed() || (dry.Patcher() == nil) != (stored.Patcher() == nil)
		})
}

// Surroundings returns what checks know about the webhook.
func (w *Webhook) Surroundings() check.Surroundings {
	account := w.Manifests.WebhookAccount()
	return check.Surroundings{
		Webhooks:   w.Manifests.AllWebhooks(),
		Controller: check.ServiceAccount(account.Namespace, account.Name), AddsFinalizer: w.addsFinalizer,
		Managers: w.Program.managers, IsExpectedDenial: w.sender.expected.has, ExpectedLike: w.Cases.expectedLike,
		User: w.api.user,
	}
}

// addsFinalizer stores the old object of a step, and waits for a controller. It does so once for each kind.
func (w *Webhook) addsFinalizer(ctx context.Context, step check.Step) bool {
	kind := w.api.ResourceOf(step.Old).GroupResource()
	hasNew := func() bool {
		stored, err := w.api.Read(ctx, step.Old)
		return err == nil && !reflect.DeepEqual(edit.Get(stored, "metadata", "finalizers"), edit.Get(w.storage.state.stored, "metadata", "finalizers"))
	}
	if _, isKnown := w.finalizes[kind]; !isKnown && w.Program.Proxy.IsUsed() && w.storage.arrange(ctx, step) {
		w.finalizes[kind] = w.Waits.Until(ctx, w.Waits.Caches, hasNew)
	}
	return w.finalizes[kind]
}

const correctFirst = "Correct that first."

// Lacks returns why a check cannot run. The gap has no reason if it can.
func (w *Webhook) Lacks(need check.Need) reports.Gap {
	switch {
	case need == check.NeedManifests, need == check.NeedServer:
		return reports.Gap{}
	case w.Program.lacksServer().Reason != "":
		return w.Program.lacksServer()
	}
	all := w.Manifests.Webhooks
	if w.counts.ofChecks > 0 && slices.ContainsFunc(all, w.Reached) && !slices.ContainsFunc(all, w.counts.hasAnswered) {
		return reports.Gap{Key: "answers", Reason: "the webhook gives no valid answer", Remedy: correctFirst}
	}
	if (need == check.NeedProxy || need == check.NeedProcess) && w.Config.URL != "" {
		return reports.Gap{
			Key: "process", Reason: "Gatehouse has not started the webhook's process",
			Remedy: "Set run in gatehouse.yaml.",
		}
	}
	return reports.Gap{}
}

// ResourceOf implements check.UnderTest.
func (w *Webhook) ResourceOf(object Object) *check.Resource { return w.api.ResourceOf(object) }

// SchemaOf implements check.UnderTest.
func (w *Webhook) SchemaOf(object Object) *edit.Schema { return w.api.SchemaOf(object) }

// Send implements check.UnderTest.
func (w *Webhook) Send(ctx context.Context, step check.Step) *check.Result {
	return w.sender.Send(ctx, step)
}

// TakeRecord implements check.UnderTest.
func (w *Webhook) TakeRecord() []*check.Result {
	if w.Registration.forwarder == nil { // only the manifests are checked
		return nil
	}
	return w.Registration.forwarder.record.take()
}

// LateTraces implements check.UnderTest.
func (w *Webhook) LateTraces(ctx context.Context) []*check.Result {
	if w.Program.lacksServer().Reason != "" {
		return nil
	}
	return w.sender.findLateTraces(ctx)
}

// Prepare gives the API server the state that a step needs, and waits until the caches of the webhook can have it.
func (w *Webhook) Prepare(ctx context.Context, step check.Step) { w.sender.prepare(ctx, step) }

// Err implements check.UnderTest.
func (w *Webhook) Err() error { return cmp.Or(w.api.err, w.Program.lost()) }

// Validate returns the error of the API server for a manifest, as kubectl apply gets it, or nil.
func (w *Webhook) Validate(ctx context.Context, object Object) error {
	return w.api.Validate(ctx, object)
}

// Requests returns the number of steps that were made.
func (w *Webhook) Requests() int { return w.counts.requests }

// Reconcile lets the controllers of the program work on the object that create has stored, and then on its
// deletion. It returns their requests for this object that crashed a webhook, or were denied before the deletion.
func (w *Webhook) Reconcile(ctx context.Context, create func() *check.Result) []*check.Result {
	var before, after []*check.Result
	own := &w.Registration.forwarder.own
	awaitTraces := func() {
		begun := own.searchesBegun.Load()
		w.Waits.Until(ctx, w.Waits.Answer, func() bool { return own.searchesEnded.Load() >= begun })
	}
	own.collectIn(&before)
	object := create().Object
	if object != nil {
		w.Waits.Sleep(ctx, w.Waits.Caches)
		w.Program.WaitUntilIdle(ctx)
		awaitTraces()
		own.collectIn(&after)
		w.api.prepare(ctx, http.MethodDelete, w.api.PathOf(object), deleteNow())
		w.Waits.Until(ctx, w.Waits.Idle, func() bool {
			_, err := w.api.Read(ctx, object)
			return err != nil
		})
	}
	awaitTraces()
	own.collectIn(nil)
	failed := slices.Concat(before, slices.DeleteFunc(after, (*check.Result).Denied))
	return slices.DeleteFunc(failed, func(r *check.Result) bool {
		var old Object
		_ = utiljson.Unmarshal(r.Calls[0].Request.OldObject.Raw, &old) // a creation has none
		return old == nil || edit.UIDOf(old) != edit.UIDOf(object)
	})
}

// BackgroundTrace returns the stack traces that the program has printed without a review, or "".
func (w *Webhook) BackgroundTrace() string {
	if w.sender == nil {
		return ""
	}
	return w.sender.tracer.known.background().String()
}

// Count counts the calls of a request for an input.
func (w *Webhook) Count(r *check.Result, in check.Input) {
	if len(r.Calls) > 0 && in.Sample != nil && !in.IsEdited() {
		w.counts.samples[cmp.Or(in.Sample.Workload, in.Sample)]++
	}
	w.counts.ofChecks += len(r.Calls)
	w.counts.countCalls(r)
}

// onlyNotFound is like Registration.onlyNotFound, and also works before Start.
func (w *Webhook) onlyNotFound() reports.Gap {
	if w.Registration.forwarder == nil {
		return reports.Gap{}
	}
	return w.Registration.onlyNotFound()
}
