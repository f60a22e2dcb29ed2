package undertest

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file makes the steps of checks for a webhook.

// Check is like check.Run, with the samples of the webhook.
func (w *Webhook) Check(ctx context.Context, o check.Options) ([]check.Summary, []string, error) {
	if w.Server != nil {
		if err := w.prepareSamples(ctx); err != nil {
			return nil, nil, err
		}
	}
	sendsInputs := w.Server != nil && o.NeedsInputs()
	summaries, statistics, err := w.checkOnce(ctx, o, sendsInputs)
	if err == nil && sendsInputs {
		var isLate bool
		if isLate, err = w.registerLate(ctx); isLate && err == nil {
			summaries, statistics, err = w.checkOnce(ctx, o, sendsInputs)
		}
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

func (w *Webhook) checkOnce(ctx context.Context, o check.Options, sendsInputs bool) ([]check.Summary, []string, error) {
	if sendsInputs {
		w.chooseWrites(ctx)
	}
	o.Samples, w.hasVaried = w.samples, o.Inputs > 0
	summaries, statistics, err := check.Run(ctx, w, o)
	for _, summary := range summaries {
		for i, f := range summary.Findings {
			if f.Result != nil && err == nil && f.Result.Request != "" {
				summary.Findings[i].Result = w.withoutDefaults(ctx, *f.Result)
			}
		}
	}
	return summaries, statistics, err
}

// withoutDefaults returns a result whose objects lack what the API server would add to them.
func (w *Webhook) withoutDefaults(ctx context.Context, r check.Result) *check.Result {
	shown := &r.Old
	if r.Verb == check.Create {
		shown = &r.Body
	}
	if *shown == nil || w.ResourceOf(*shown) == nil || w.restartError != nil {
		return &r
	}
	w.removeObject(ctx)
	complete := func(object Object) Object {
		path := collectionPath(w.ResourceOf(object), object) + "?dryRun=All"
		return w.prepare(ctx, http.MethodPost, path, asInCluster(object)).Fields()
	}
	want, schema := complete(*shown), w.SchemaOf(*shown)
	chosen := edit.Diff(schema, want, complete(*shown)) // such as the uid
	chosen = append(chosen, edit.Change{Path: edit.Path{"metadata", "managedFields"}},
		edit.Change{Path: edit.Path{"metadata", "creationTimestamp"}})
	original := *shown
	*shown = edit.Shrink(original, func(smaller Object, removed edit.Path) bool {
		if want == nil || removed[0] == "status" && !edit.IsZero(removed.Get(original)) { // a creation ignores it
			return false
		}
		got := complete(smaller)
		return got != nil && len(edit.Changes(schema, want, got, chosen)) == 0
	})
	if r.Verb == check.Patch && r.Subresource != "scale" { // the patch must not seem to add the defaults
		r.Body = edit.MergePatch(r.Old, edit.Between(original, edit.Merged(original, r.Body)).Apply(r.Old))
	}
	return &r
}

// chooseWrites decides whether steps are dry runs: only if no webhook declares side effects, and the
// samples get the same result both ways.
func (w *Webhook) chooseWrites(ctx context.Context) {
	w.needsRealWrites = slices.ContainsFunc(w.Manifests.Webhooks, (*manifests.Webhook).HasSideEffects) ||
		slices.ContainsFunc(w.samples, func(s *check.Sample) bool {
			dry := w.Send(ctx, s.Complete(check.Step{Body: s.Object, Mode: check.DryRun}))
			if dry.Defect == check.Hangs {
				return false
			}
			stored := w.Send(ctx, s.Complete(check.Step{Body: s.Object, Mode: check.Real}))
			return dry.Allowed() != stored.Allowed() || (dry.Patcher() == nil) != (stored.Patcher() == nil)
		})
}

// Send makes a step, and records the calls of the webhooks. It does not make one again that has ended the process
// twice.
func (w *Webhook) Send(ctx context.Context, step check.Step) *check.Result {
	const maxCrashes, maxReconnects = 2, 3
	key := w.crashKey(step)
	if earlier := w.crashes[key]; len(earlier) == maxCrashes {
		r := *earlier[0]
		r.Step = step
		return &r
	}
	r := w.sendOnce(ctx, step)
	if slices.ContainsFunc(r.Calls, isUntrusted) && w.Config.Run != nil && w.reconnects < maxReconnects {
		w.reconnects++ // the process may have replaced its certificate and its caBundle
		w.err = cmp.Or(w.err, w.connect(ctx))
		r = w.sendOnce(ctx, step)
	}
	for pause := w.Waits.Reaction; r.Denied() && w.mayLackSetup(step) && ctx.Err() == nil; pause *= 2 {
		w.Waits.Sleep(ctx, pause)
		r = w.sendOnce(ctx, step)
	}
	if r.Allowed() && r.HasReached() && step.Without == 0 {
		w.setUpAt = time.Time{} // the webhook has what it needs
	}
	if r.Defect == check.EndsProcess {
		w.crashes[key] = append(w.crashes[key], r)
	} else if r.HasReached() {
		w.survived.Insert(key)
	}
	return r
}

// crashKey returns what is the same for the steps for which one crash stands. To save restarts, details such
// as the user count only if the process has survived the same objects.
func (w *Webhook) crashKey(step check.Step) string {
	parts := []any{step.Verb, step.Subresource, step.Body, step.Old, step.Setup, step.Without}
	key, _ := json.Marshal(parts) // plain data
	if w.survived.Has(string(key)) {
		key, _ = json.Marshal(step.Named("", ""))
	}
	return string(key)
}

// mayLackSetup reports whether the setup of a step is so new that the caches of the webhook may lack it.
func (w *Webhook) mayLackSetup(step check.Step) bool {
	return !step.IsEarly && len(step.Setup) > 0 && w.Proxy.IsUsed() && time.Since(w.setUpAt) < w.Waits.Caches
}

// waitForCaches waits some time, unless the webhook reads nothing from the API server.
func (w *Webhook) waitForCaches(ctx context.Context, d time.Duration) {
	if w.Proxy.IsUsed() {
		w.Waits.Sleep(ctx, d)
	}
}

func (w *Webhook) sendOnce(ctx context.Context, step check.Step) *check.Result {
	r := &check.Result{Step: step, Hider: w.hider}
	switch {
	case w.restartError != nil && step.Without != check.AllWebhooks:
		r.Gap = w.Lacks(check.NeedWebhook)
	case !w.canSend(step):
	case step.Verb == check.Get:
		return w.convert(ctx, step)
	case w.arrangeFor(ctx, step):
		w.makeRequest(r, func(request *client.Request) *client.Response { return w.record(ctx, r, request) })
	default:
		r.Gap = w.state.gap
	}
	return r
}

// arrangeFor is like arrange, but lets the informers of the webhook see the changes.
func (w *Webhook) arrangeFor(ctx context.Context, step check.Step) bool {
	waits := !w.hasSetup(step) || step.AwaitsInformers && !w.isArranged(step)
	isArranged := w.arrange(ctx, step)
	if waits {
		w.waitForCaches(ctx, w.Waits.Reaction)
	}
	return isArranged
}

// record sends a request, and fills in its result.
func (w *Webhook) record(ctx context.Context, r *check.Result, request *client.Request) *client.Response {
	output, requests := w.Server.Follow(), w.Proxy.Follow()
	stop := w.forwarder.record(r, *request.User)
	answer := w.client.Send(ctx, request)
	stop()
	r.APIRequests = requests()
	w.fill(r, request.Line(), answer)
	w.classify(r)
	hasNoAnswer := slices.ContainsFunc(r.Calls, func(c *check.Call) bool { return c.Err != nil })
	if r.AwaitsInformers && !r.Allowed() {
		w.Waits.Sleep(ctx, w.Waits.Reaction)
	}
	if hasNoAnswer && w.Recover(ctx) && r.Broken != nil {
		r.Problem, r.Defect = "the webhook's process ends", check.EndsProcess
	}
	r.Output = w.hider.Hide(output())
	return answer
}

// classify finds the call that ended the request. It lets the API server decide which answers are
// valid: its error names the webhook.
func (w *Webhook) classify(r *check.Result) {
	for _, c := range slices.Backward(r.Calls) {
		if c.Webhook.IsConversion {
			continue
		}
		name := fmt.Sprintf("webhook %q", c.Webhook.Name)
		problem := c.Problem()
		switch {
		case problem != "":
		case c.Panic() != "":
			problem = "the webhook panics: " + c.Panic()
		case strings.Contains(r.Message, name+" denied the request"):
			if !c.Response.Allowed {
				r.Denial = c
			}
		case strings.Contains(r.Message, name):
			_, reason, _ := strings.Cut(strings.ReplaceAll(r.SafeMessage, string(c.Request.UID), "UID"), name)
			problem = "the API server rejects the answer: " + strings.TrimLeft(reason, ": ")
		}
		if problem != "" {
			r.Denial, r.Broken, r.Problem = nil, c, problem
			r.Defect = w.defectOf(c)
			return
		}
	}
}

func (w *Webhook) defectOf(broken *check.Call) check.Defect {
	switch {
	case isUntrusted(broken):
		return check.Untrusted
	case broken.Code == http.StatusNotFound && !w.hasAnswered(broken.Webhook):
		return check.NotServed
	case broken.Took >= answerLimit(broken.Webhook):
		return check.Hangs
	}
	return 0
}

func isUntrusted(c *check.Call) bool { return errors.As(c.Err, new(*tls.CertificateVerificationError)) }

// convert stores the old object of a step, and reads it in another version.
func (w *Webhook) convert(ctx context.Context, step check.Step) *check.Result {
	r, object := &check.Result{Step: step, Hider: w.hider}, step.Old
	if !w.arrangeFor(ctx, check.Step{Setup: step.Setup}) {
		return r
	}
	from := w.ResourceOf(object)
	to := new(*from)
	to.Version = r.Version
	defer w.Proxy.HoldEvents()()
	w.state.object, w.state.isChanged = object, true
	defer w.removeObject(ctx)
	defer w.Proxy.HoldWrites(from.Resource)() // so that controllers do not change the object
	send := func(method, path string, body any) *client.Response {
		return w.record(ctx, r, newRequest(setupUser(), method, path, body))
	}
	written := send(http.MethodPost, collectionPath(from, object), object) // a conversion can already fail here
	if written.Err() == nil && from.Has("status") && !edit.IsZero(object["status"]) {
		written = send(http.MethodPatch, objectPath(from, object)+"/status", Object{"status": object["status"]})
	}
	if written.Status().Reason == metav1.StatusReasonAlreadyExists {
		w.state.object = nil // it belongs to somebody else
	}
	if written.Code/100 == 4 {
		return &check.Result{Step: r.Step, Calls: r.Calls}
	}
	if written.Err() == nil && send(http.MethodGet, objectPath(to, object), nil).Err() == nil {
		r.Object = check.AsWritten(r.Object)
	}
	return r
}

// Post sends a body directly to a webhook. It is for what no API server would send. It is safe for
// concurrent use.
func (w *Webhook) Post(ctx context.Context, to *check.Call, body []byte) *check.Call {
	path := fmt.Sprintf("%s?timeout=%s", to.Webhook.Path(), to.Webhook.Timeout())
	c := w.forwarder.call(ctx, to.Webhook, path, body)
	c.Request = to.Request
	return c
}
