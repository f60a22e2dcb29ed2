package undertest

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// sender makes steps, and records the calls of the webhooks.
type sender struct {
	waits        Waits
	redactor     secrets.Redactor
	api          *api
	storage      *storage
	program      *Program
	registration *Registration
	counts       *counts

	crashes    crashes
	expected   *expectedDenials
	tracer     *tracer
	late       *lateTraces
	reconnects int
}

// Send makes a step, unless it is known to end the process.
func (s *sender) Send(ctx context.Context, step check.Step) *check.Result {
	if known := s.crashes.confirmed(step); known != nil {
		return known
	}
	r := s.sendOnce(ctx, step)
	r = s.repeatWithNewIssuer(ctx, r)
	r = s.repeatWhileCachesFill(ctx, r)
	s.crashes.add(r)
	return r
}

// repeatWithNewIssuer makes a step again if the process may have replaced its certificate and its caBundle.
func (s *sender) repeatWithNewIssuer(ctx context.Context, r *check.Result) *check.Result {
	const maxReconnects = 3
	if !slices.ContainsFunc(r.Calls, (*check.Call).IsUntrusted) || !s.program.isProcess() || s.reconnects == maxReconnects {
		return r
	}
	s.reconnects++
	s.api.err = cmp.Or(s.api.err, s.registration.connect(ctx))
	second := s.sendOnce(ctx, r.Step)
	if !slices.ContainsFunc(second.Calls, (*check.Call).IsUntrusted) && second.HasReached() {
		r.Assessment = check.NewIssuer
	}
	return second
}

// repeatWhileCachesFill makes a denied step again as long as the webhook may not have seen its setup.
func (s *sender) repeatWhileCachesFill(ctx context.Context, r *check.Result) *check.Result {
	for pause := s.waits.Reaction; r.Denied() && s.mayLackSetup(r.Step) && ctx.Err() == nil; pause *= 2 {
		s.waits.Sleep(ctx, pause)
		r = s.sendOnce(ctx, r.Step)
	}
	if r.Allowed() && r.HasReached() && r.Without == 0 {
		s.storage.setUpAt = time.Time{} // the webhook has what it needs
	}
	return r
}

// mayLackSetup reports whether the setup of a step is so new that the caches of the webhook may lack it.
func (s *sender) mayLackSetup(step check.Step) bool {
	return !step.IsEarly && len(step.Setup) > 0 && s.program.Proxy.IsUsed() &&
		time.Since(s.storage.setUpAt) < s.waits.Caches
}

func (s *sender) sendOnce(ctx context.Context, step check.Step) *check.Result {
	r := &check.Result{Step: step}
	switch {
	case s.program.restartError != nil && step.Without != check.AllWebhooks:
		r.Gap = s.program.lacksServer()
	case !s.canSend(step):
	case step.IsDirect:
		return s.convertDirectly(ctx, step)
	case step.Verb == check.Get:
		return s.convert(ctx, step)
	case s.arrangeFor(ctx, step):
		s.makeRequest(ctx, r)
	default:
		r.Gap = s.storage.state.gap
	}
	return r
}

// arrangeFor is like arrange, but lets the informers of the webhook see the changes.
func (s *sender) arrangeFor(ctx context.Context, step check.Step) bool {
	waits := !s.storage.hasSetup(step) || (step.AwaitsInformers && !s.storage.isArranged(step))
	isArranged := s.storage.arrange(ctx, step)
	if waits && s.program.Proxy.IsUsed() {
		s.waits.Sleep(ctx, s.waits.Reaction)
	}
	return isArranged
}

// prepare gives the API server the state that a step needs, and waits until the caches of the webhook can have it.
func (s *sender) prepare(ctx context.Context, step check.Step) {
	s.storage.arrange(ctx, step)
	s.program.waitForCaches(ctx)
}

// exchange sends a request, fills in its result, and adds that to the record.
func (s *sender) exchange(ctx context.Context, r *check.Result, request *client.Request) *client.Response {
	p := learnedPatience
	if r.AwaitsInformers {
		p = fullPatience
	}
	output := s.program.Follow()
	response := s.roundTrip(ctx, r, request, p)
	s.registration.forwarder.record.add(r)
	if s.program.isProcess() {
		s.late.add(r, s.expected.needingTraces(r), output)
	}
	return response
}

// exchangeForCase is like exchange, but leaves the result to a case, which fails for a wrong answer.
func (s *sender) exchangeForCase(ctx context.Context, r *check.Result, request *client.Request) *client.Response {
	return s.roundTrip(ctx, r, request, fullPatience)
}

func (s *sender) roundTrip(ctx context.Context, r *check.Result, request *client.Request, p patience) *client.Response {
	output, requests := s.program.Follow(), s.program.Proxy.Follow()
	stop := s.registration.forwarder.collect(r, *request.User)
	answer := s.api.client.Send(ctx, request)
	stop()
	r.APIRequests = requests()
	sortValidating(r.Calls)
	s.fill(r, request.Line(), answer)
	s.findCrashes(ctx, r, output, p)
	s.classify(r)
	s.findDropped(r)
	hasNoAnswer := slices.ContainsFunc(r.Calls, func(c *check.Call) bool { return c.Err != nil })
	if r.AwaitsInformers && !r.Allowed() {
		s.waits.Sleep(ctx, s.waits.Reaction)
	}
	if hasNoAnswer {
		if ending := s.registration.Recover(ctx); ending != "" && r.Broken != nil {
			r.Problem, r.Defect = ending, check.EndsProcess
		}
	}
	r.Output = process.End(output())
	if r.Defect == check.EndsProcess {
		r.Broken = s.findCulprit(ctx, r)
	}
	s.program.Effects.inspect(r)
	return answer
}

// convert stores the old object of a step, and reads it in another version.
func (s *sender) convert(ctx context.Context, step check.Step) *check.Result {
	r, object := &check.Result{Step: step}, step.Old
	if !s.arrangeFor(ctx, check.Step{Setup: step.Setup}) {
		return r
	}
	from := s.api.ResourceOf(object)
	to := new(*from)
	to.Version = r.Version
	defer s.program.Proxy.HoldEvents()()
	s.storage.state.object, s.storage.state.isChanged = object, true
	defer s.storage.removeObject(ctx)
	defer s.program.Proxy.HoldWrites(from.Resource)() // so that controllers do not change the object
	send := func(method, path string, body any) *client.Response {
		return s.exchange(ctx, r, newRequest(setupUser(), method, path, body))
	}
	written := send(http.MethodPost, from.CollectionPath(object), object) // a conversion can already fail here
	if written.Err() == nil && from.Has("status") && object["status"] != nil {
		written = send(http.MethodPatch, from.ObjectPath(object)+"/status", Object{"status": object["status"]})
	}
	if written.Status().Reason == metav1.StatusReasonAlreadyExists {
		s.storage.state.object = nil // it belongs to somebody else
	}
	if written.Code/100 == 4 {
		return &check.Result{Step: r.Step, Calls: r.Calls, Causes: r.Causes, Message: r.Message}
	}
	if written.Err() == nil && send(http.MethodGet, to.ObjectPath(object), nil).Err() == nil {
		r.Object = check.AsWritten(r.Object)
	}
	return r
}

// convertDirectly sends the old object of a step to its conversion webhook.
func (s *sender) convertDirectly(ctx context.Context, step check.Step) *check.Result {
	resource, all := s.api.ResourceOf(step.Old), s.program.options.Manifests.Conversions
	h := all[slices.IndexFunc(all, resource.IsConvertedBy)]
	request := Object{
		"uid": uuid.NewUUID(), "desiredAPIVersion": resource.Group + "/" + step.Version, "objects": []any{step.Old},
	}
	version := apiextensionsv1.GroupName + "/" + resource.CRD.Spec.Conversion.Webhook.ConversionReviewVersions[0]
	// Plain data can always be encoded.
	review, _ := json.Marshal(Object{"apiVersion": version, "kind": "ConversionReview", "request": request})
	c := s.registration.Post(ctx, &check.Call{Webhook: h, Request: &admissionv1.AdmissionRequest{}}, review)

	var answer Object
	_ = utiljson.Unmarshal(c.Body, &answer) // another answer has no object
	r := &check.Result{Step: step, Calls: []*check.Call{c}}
	r.Object, _ = edit.Get(answer, "response", "convertedObjects", edit.Index(0)).(Object)
	if c.Problem() == "" && r.Object != nil {
		r.Code = http.StatusOK
		return r
	}
	r.Broken, r.Problem, r.Assessment = c, cmp.Or(c.Problem(), "the conversion fails"), check.InvalidInput
	if c.Err != nil {
		r.Problem = cmp.Or(s.registration.Recover(ctx), r.Problem)
	}
	s.registration.forwarder.record.add(r)
	return r
}

// deleteAsUser deletes an object with a request that webhooks get, so that they can undo their side effects.
func (s *sender) deleteAsUser(ctx context.Context, object Object) {
	r := &check.Result{Step: check.Step{
		ID: "delete-real", Title: "DELETE that is not a dry run", Verb: check.Delete, Mode: check.Real,
		Old: check.AsWritten(object), Setup: s.storage.state.setup, User: s.storage.state.user,
	}}
	path := s.api.PathOf(object)
	s.exchange(ctx, r, newRequest(*cmp.Or(r.User, s.api.user), http.MethodDelete, path, deleteNow()))
}

// makeRequest sends the request of a step, and notes what it has stored. The API server must
// have the state that the step needs.
func (s *sender) makeRequest(ctx context.Context, r *check.Result) {
	step := r.Step
	s.counts.requests++
	object, body := step.Old, step.Body
	if step.Verb == check.Create {
		object, body = body, asInCluster(body)
	}
	resource := s.api.ResourceOf(object)
	method, path := http.MethodPost, resource.ObjectPath(object)
	subresource, options, _ := strings.Cut(step.Subresource, "?")
	query, _ := url.ParseQuery(options) // the checks write it
	switch step.Verb {
	case check.Create:
		s.api.removeDefault(ctx, path)
		defer s.api.restoreDefault(ctx, path)
		path = resource.CollectionPath(object)
	case check.Patch:
		method = http.MethodPatch
	case check.Put:
		method = http.MethodPut
	case check.Apply:
		method, query = http.MethodPatch, url.Values{"fieldManager": {"kubectl"}, "force": {"true"}}
	case check.Delete:
		method, body = http.MethodDelete, deleteNow()
	case check.DeleteCollection:
		method, path, body = http.MethodDelete, resource.CollectionPath(object), deleteNow()
		query.Set("fieldSelector", "metadata.name="+edit.NameOf(object))
	}
	isDryRun := body != nil && (step.Mode == check.DryRun || (step.Mode == check.Auto && !s.storage.needsRealWrites))
	switch {
	case isDryRun && method == http.MethodDelete:
		body["dryRun"] = []string{metav1.DryRunAll}
	case isDryRun:
		query.Set("dryRun", metav1.DryRunAll)
	}
	path = strings.TrimSuffix(strings.TrimSuffix(path+"/"+subresource, "/")+"?"+query.Encode(), "?")
	answer := s.exchange(ctx, r, newRequest(*cmp.Or(step.User, s.api.user), method, path, s.storage.withRealUIDs(body)))
	for _, object := range []*Object{&r.Sent, &r.Mutated, &r.Object} {
		*object = s.storage.withWrittenUIDs(*object)
	}
	s.storage.state.user = step.User
	r.IsConflict = step.Verb == check.Create && answer.Status().Reason == metav1.StatusReasonAlreadyExists
	if !isDryRun {
		s.storage.state.isChanged = true
		if step.Verb == check.Create && r.Code/100 == 2 {
			s.storage.state.object = r.Object
		}
	}
}

// canSend reports whether a step can be made. Some checks leave Old empty if they have nothing to try.
func (s *sender) canSend(step check.Step) bool {
	return s.api.err == nil && (step.Verb == check.Create || edit.NameOf(step.Old) != "")
}
