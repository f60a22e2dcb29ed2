package undertest

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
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
	if !slices.ContainsFunc(r.Calls, isUntrusted) || !s.program.isProcess() || s.reconnects == maxReconnects {
		return r
	}
	s.reconnects++
	s.api.err = cmp.Or(s.api.err, s.registration.connect(ctx))
	return s.sendOnce(ctx, r.Step)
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
	case step.Verb == check.Get:
		return s.convert(ctx, step)
	case s.arrangeFor(ctx, step):
		s.makeRequest(r, func(request *client.Request) *client.Response { return s.record(ctx, r, request) })
	default:
		r.Gap = s.storage.state.gap
	}
	return r
}

// arrangeFor is like arrange, but lets the informers of the webhook see the changes.
func (s *sender) arrangeFor(ctx context.Context, step check.Step) bool {
	waits := !s.storage.hasSetup(step) || step.AwaitsInformers && !s.storage.isArranged(step)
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

// record sends a request, and fills in its result.
func (s *sender) record(ctx context.Context, r *check.Result, request *client.Request) *client.Response {
	output, requests := s.program.Follow(), s.program.Proxy.Follow()
	stop := s.registration.forwarder.record(r, *request.User)
	answer := s.api.client.Send(ctx, request)
	stop()
	r.APIRequests = requests()
	s.fill(r, request.Line(), answer)
	s.classify(r)
	hasNoAnswer := slices.ContainsFunc(r.Calls, func(c *check.Call) bool { return c.Err != nil })
	if r.AwaitsInformers && !r.Allowed() {
		s.waits.Sleep(ctx, s.waits.Reaction)
	}
	if hasNoAnswer && s.registration.Recover(ctx) && r.Broken != nil {
		r.Problem, r.Defect = "the webhook's process ends", check.EndsProcess
	}
	r.Output = output()
	s.program.Effects.inspect(r)
	return answer
}

// classify finds the call that ended the request. It lets the API server decide which answers are
// valid: its error names the webhook.
func (s *sender) classify(r *check.Result) {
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
		case strings.Contains(r.RawMessage, name+" denied the request"):
			if !c.Response.Allowed {
				r.Denial = c
			}
		case strings.Contains(r.RawMessage, name):
			_, reason, _ := strings.Cut(strings.ReplaceAll(r.Message, string(c.Request.UID), "UID"), name)
			problem = "the API server rejects the answer: " + strings.TrimLeft(reason, ": ")
		}
		if problem != "" {
			r.Denial, r.Broken, r.Problem = nil, c, problem
			r.Defect = s.defectOf(c)
			return
		}
	}
}

func (s *sender) defectOf(broken *check.Call) check.Defect {
	switch {
	case isUntrusted(broken):
		return check.Untrusted
	case broken.Code == http.StatusNotFound && !s.counts.hasAnswered(broken.Webhook):
		return check.NotServed
	case broken.Took >= answerLimit(broken.Webhook):
		return check.Hangs
	}
	return 0
}

func isUntrusted(c *check.Call) bool { return errors.As(c.Err, new(*tls.CertificateVerificationError)) }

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
		return s.record(ctx, r, newRequest(setupUser(), method, path, body))
	}
	written := send(http.MethodPost, collectionPath(from, object), object) // a conversion can already fail here
	if written.Err() == nil && from.Has("status") && !edit.IsZero(object["status"]) {
		written = send(http.MethodPatch, objectPath(from, object)+"/status", Object{"status": object["status"]})
	}
	if written.Status().Reason == metav1.StatusReasonAlreadyExists {
		s.storage.state.object = nil // it belongs to somebody else
	}
	if written.Code/100 == 4 {
		return &check.Result{Step: r.Step, Calls: r.Calls}
	}
	if written.Err() == nil && send(http.MethodGet, objectPath(to, object), nil).Err() == nil {
		r.Object = check.AsWritten(r.Object)
	}
	return r
}

// makeRequest sends the request of a step with a function, and notes what it has stored. The API server must
// have the state that the step needs.
func (s *sender) makeRequest(r *check.Result, send func(*client.Request) *client.Response) {
	step := r.Step
	s.counts.requests++
	object, body := step.Old, step.Body
	if step.Verb == check.Create {
		object, body = body, asInCluster(body)
	}
	resource := s.api.ResourceOf(object)
	method, path := http.MethodPost, objectPath(resource, object)
	subresource, options, _ := strings.Cut(step.Subresource, "?")
	query, _ := url.ParseQuery(options) // the checks write it
	switch step.Verb {
	case check.Create:
		path = collectionPath(resource, object)
	case check.Patch:
		method = http.MethodPatch
	case check.Put:
		method = http.MethodPut
	case check.Apply:
		method, query = http.MethodPatch, url.Values{"fieldManager": {"kubectl"}, "force": {"true"}}
	case check.Delete:
		method, body = http.MethodDelete, deleteNow()
	case check.DeleteCollection:
		method, path, body = http.MethodDelete, collectionPath(resource, object), deleteNow()
		query.Set("fieldSelector", "metadata.name="+nameOf(object))
	}
	isDryRun := body != nil && (step.Mode == check.DryRun || step.Mode == check.Auto && !s.storage.needsRealWrites)
	switch {
	case isDryRun && method == http.MethodDelete:
		body["dryRun"] = []string{metav1.DryRunAll}
	case isDryRun:
		query.Set("dryRun", metav1.DryRunAll)
	}
	path = strings.TrimSuffix(strings.TrimSuffix(path+"/"+subresource, "/")+"?"+query.Encode(), "?")
	answer := send(newRequest(*cmp.Or(step.User, new(userOfCases())), method, path, body))
	r.IsConflict = step.Verb == check.Create && answer.Status().Reason == metav1.StatusReasonAlreadyExists
	if !isDryRun {
		s.storage.state.isChanged = true
		if step.Verb == check.Create && r.Code/100 == 2 {
			s.storage.state.object = r.Object
		}
	}
}

// fill adds a request and its answer to a result.
func (s *sender) fill(r *check.Result, request string, answer *client.Response) {
	r.Request, r.Code, r.Object = request, answer.Code, answer.Fields()
	r.Warnings = s.redactor.Texts(answer.Warnings)
	isOwnTimeout := answer.Status().Reason == metav1.StatusReasonTimeout && len(r.Calls) == 0
	if answer.Code == 0 || isOwnTimeout {
		s.api.err = answer.Err()
	}
	status := s.redactor.Status(answer.Status(), secrets.Is(r.Old) || secrets.Is(r.Body))
	if r.Patcher() != nil { // the API server may quote what a webhook has written
		status.Message = s.redactor.Text(status.Message)
	}
	r.RawMessage, r.Message = answer.Status().Message, status.Message
	if status.Details != nil {
		r.Causes = status.Details.Causes
	}
}

// canSend reports whether a step can be made. Some checks leave Old empty if they have nothing to try.
func (s *sender) canSend(step check.Step) bool {
	return s.api.err == nil && (step.Verb == check.Create || nameOf(step.Old) != "")
}
