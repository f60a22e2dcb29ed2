package undertest

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
)

// forwarder is the webhook server that the API server calls. It passes reviews on to the webhooks
// under test and records those of the current step. It also serves the two other webhooks of steps.
type forwarder struct {
	server      *deploy.Endpoint
	mux         *http.ServeMux
	caBundle    []byte
	redactor    secrets.Redactor
	calls       atomic.Int64 // of admission webhooks, in progress
	pauses      atomic.Int32 // see pause
	record      record
	own         ownRequests
	conversions heldConversions
	// endpoint is the server of the program, which a restart replaces.
	endpoint atomic.Pointer[deploy.Endpoint]
	// hasNotFound means that the program has answered a review with 404, and hasOther that it has used another code.
	hasNotFound, hasOther atomic.Bool

	mu     sync.Mutex
	routes map[*manifests.Webhook]route
	result *check.Result // of the current step, or nil
	user   check.User    // of the current step
}

// route has what a call needs of a webhook. It is a copy, because the webhook can change during a call.
type route struct {
	client      *deploy.Client
	path, query string
	limit       time.Duration
	failsOpen   bool
}

func newForwarder(authority *certs.Authority, redactor secrets.Redactor) (f *forwarder, err error) {
	f = &forwarder{mux: http.NewServeMux(), caBundle: authority.PEM(), redactor: redactor}
	f.conversions.byCRD = map[string]*heldConversion{}
	f.server, err = deploy.Serve(f.mux, authority, []string{forwarderService + "." + metav1.NamespaceSystem + ".svc"})
	return f, err
}

// handle serves reviews at a new URL, which other users of this machine cannot guess. The function
// gets the review, and the result of the step if the review belongs to it.
func (f *forwarder) handle(
	serve func(http.ResponseWriter, *http.Request, []byte, *admissionv1.AdmissionReview, *check.Result),
) clientConfig {
	path := "/" + strings.ToLower(rand.Text())
	f.mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		body, err := manifest.ReadAll(r.Body, manifest.MaxBody)
		var review admissionv1.AdmissionReview
		if err != nil || utiljson.Unmarshal(body, &review) != nil || review.Request == nil {
			http.Error(w, "want a review", http.StatusBadRequest)
			return
		}
		f.mu.Lock()
		step, user, sender := f.result, f.user, review.Request.UserInfo
		f.mu.Unlock()
		lacks := func(group string) bool { return !slices.Contains(sender.Groups, group) }
		if review.Kind != "ConversionReview" &&
			(sender.Username != user.Username || slices.ContainsFunc(user.Groups, lacks)) {
			step = nil // a controller in the webhook's process made the request
		}
		serve(w, r, body, &review, step)
	})
	url := "https://" + f.server.Address + path
	return clientConfig{URL: &url, CABundle: f.caBundle}
}

// collect adds the calls for the requests of a user to a result, until stop is called.
func (f *forwarder) collect(r *check.Result, user check.User) (stop func()) {
	f.locked(func() { f.result, f.user = r, user })
	return func() { f.locked(func() { f.result = nil }) }
}

func (f *forwarder) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

// pause lets the forwarder allow the requests outside of steps without a call, until resume is called.
func (f *forwarder) pause() (resume func()) {
	f.pauses.Add(1)
	return func() { f.pauses.Add(-1) }
}

// update changes the result of a step, unless the step has ended.
func (f *forwarder) update(step *check.Result, change func()) {
	f.locked(func() {
		if step != nil && step == f.result {
			change()
		}
	})
}

// forward returns where API servers reach a webhook under test.
func (f *forwarder) forward(h *manifests.Webhook) clientConfig {
	return f.handle(func(w http.ResponseWriter, r *http.Request, body []byte, review *admissionv1.AdmissionReview,
		step *check.Result,
	) {
		isOff := step != nil && isAmong(step.Without, h, review.Request)
		isPaused := step == nil && !h.IsConversion && f.pauses.Load() > 0
		switch {
		case isOff && h.IsConversion:
			relabel(w, body)
			return
		case isOff, isPaused:
			allow(w, review, nil)
			return
		}
		call := func() *check.Call {
			c := f.call(r.Context(), h, body)
			c.Request = review.Request
			return c
		}
		var c *check.Call
		if step == nil {
			result := f.own.observe(r.Context(), f.follow(), call)
			c = result.Calls[0]
			f.record.add(result)
		} else {
			c = call().Without(step.WithoutOperations)
			f.update(step, func() { step.Calls = append(step.Calls, c) })
		}
		switch {
		case c.Problem() != "" && step == nil && f.routeTo(h).failsOpen:
			allow(w, review, nil)
		case c.Err != nil:
			http.Error(w, c.Err.Error(), http.StatusBadGateway)
		default:
			w.Header()["Content-Type"] = c.Header["Content-Type"]
			w.WriteHeader(c.Code)
			_, _ = w.Write(c.Body) // the API server may be gone
		}
	})
}

// call sends a body to a webhook under test.
func (f *forwarder) call(ctx context.Context, h *manifests.Webhook, body []byte) *check.Call {
	if !h.IsConversion {
		f.calls.Add(1)
		defer f.calls.Add(-1)
	}
	c := &check.Call{Webhook: h, Review: body, Redactor: f.redactor}
	c.Err = check.ErrNotReady
	if to := f.routeTo(h); to.client != nil {
		c.Path = to.path
		c.Answer = to.client.Do(ctx, to.path+to.query, body, to.limit)
	}
	if c.Code == http.StatusNotFound {
		f.hasNotFound.Store(true)
	} else if c.Code != 0 {
		f.hasOther.Store(true)
	}
	var answer admissionv1.AdmissionReview
	if utiljson.Unmarshal(c.Body, &answer) == nil && answer.Response != nil { // case-sensitive, as API servers
		c.Response = *answer.Response
	}
	return c
}

// resend sends the review of a call again. It records a failure that the call itself did not have.
func (f *forwarder) resend(ctx context.Context, first *check.Call) *check.Call {
	c := f.call(ctx, first.Webhook, first.Review)
	c.Request = first.Request
	if c.Problem() != "" && first.Problem() == "" && c.HasConnected() && ctx.Err() == nil {
		f.record.add(&check.Result{
			Calls: []*check.Call{c}, Broken: c, Problem: c.Problem(), Assessment: check.OutsideSteps,
		})
	}
	return c
}

// follow is like Program.Follow, but is safe for use during a restart.
func (f *forwarder) follow() func() string {
	output := cmp.Or(f.endpoint.Load(), &deploy.Endpoint{}).Follow()
	return func() string { return f.redactor.Text(output()) }
}

// isCalling reports whether an admission webhook is working on a review.
func (f *forwarder) isCalling() bool { return f.calls.Load() > 0 }

func (f *forwarder) routeTo(h *manifests.Webhook) route {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.routes[h]
}

// connect replaces the clients of the webhooks under test.
func (f *forwarder) connect(clients map[*manifests.Webhook]*deploy.Client) {
	routes := map[*manifests.Webhook]route{}
	for h, client := range clients {
		routes[h] = route{
			client: client, path: h.Path(), query: "?timeout=" + h.Timeout().String(),
			limit: check.ResponseLimit(h), failsOpen: !h.FailsClosed(),
		}
	}
	f.disconnect()
	f.locked(func() { f.routes = routes })
}

// disconnect closes the idle connections, for which servers would wait before they end.
func (f *forwarder) disconnect() {
	f.locked(func() {
		for _, to := range f.routes {
			to.client.Close()
		}
	})
}

// isAmong reports whether a selection has a webhook that gets a request.
func isAmong(s check.Webhooks, h *manifests.Webhook, request *admissionv1.AdmissionRequest) bool {
	isConverted := h.IsConversion || (request.RequestKind != nil && *request.RequestKind != request.Kind)
	return s == check.AllWebhooks || (s == check.MutatingWebhooks && h.Mutating) ||
		(s == check.ValidatingWebhooks && !h.Mutating && !h.IsConversion) || (s == check.OtherVersions && isConverted)
}

type clientConfig = admissionregistrationv1.WebhookClientConfig

// forwarderService is in kube-system, and leads to the forwarder. CRDs get a Service and no URL, because programs
// set their path only in a Service.
const forwarderService = ownPrefix + "forwarder"
