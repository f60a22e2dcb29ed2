package forwarder

import (
	"fmt"
	"path"
	"slices"
	"sync"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file protects what belongs to a webhook that runs elsewhere. Its side effects are real, so it
// is told that each request is a dry run, unless the user has written that very request. Gatehouse's
// API server still stores and deletes the objects.

// remote is the state for webhooks that run elsewhere. Its methods do nothing if it is nil. It is safe
// for concurrent use.
type remote struct {
	mu sync.Mutex
	// hasUserClients means that the requests outside the steps are the user's own.
	hasUserClients bool
	// real describes the requests for which a webhook may have had side effects.
	real []string
}

// review returns the body with which a webhook is called for a request. step may be nil.
func (r *remote) review(h *installation.Webhook, body []byte, step *check.Result) []byte {
	if r == nil || !hasSideEffects(h) {
		return body
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if step == nil && r.hasUserClients {
		return body
	}
	if step == nil || !step.IsWrittenByUser {
		return asDryRun(body)
	}
	var review admissionv1.AdmissionReview
	_ = utiljson.Unmarshal(body, &review) // the API server has encoded it
	request := review.Request
	line := fmt.Sprint(request.Operation, " ", request.Kind.Kind, " ", path.Join(request.Namespace, request.Name))
	if isDryRun := request.DryRun != nil && *request.DryRun; !isDryRun && !slices.Contains(r.real, line) {
		r.real = append(r.real, line)
	}
	return body
}

// dryRun returns the body with which Gatehouse may post a review directly.
func (r *remote) dryRun(h *installation.Webhook, body []byte) []byte {
	if r == nil || !hasSideEffects(h) {
		return body
	}
	return asDryRun(body)
}

func hasSideEffects(h *installation.Webhook) bool { return !h.IsConversion && h.HasSideEffects() }

// asDryRun returns a review that says that its request is a dry run. It does not change one that
// already says so, because checks send some in a special form.
func asDryRun(body []byte) []byte {
	var review Object
	_ = utiljson.Unmarshal(body, &review) // without a request, a body causes no side effect
	request, _ := review["request"].(Object)
	if request == nil || request["dryRun"] == true {
		return body
	}
	request["dryRun"] = true
	if options, hasOptions := request["options"].(Object); hasOptions {
		options["dryRun"] = []string{metav1.DryRunAll}
	}
	body, _ = utiljson.Marshal(review) // no error for decoded JSON
	return body
}

// ServeUserClients says that the user sends all further requests, so that they reach a webhook that
// runs elsewhere as they are.
func (s *Server) ServeUserClients() {
	if r := s.remote; r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.hasUserClients = true
	}
}

// RealRequests describes the steps of cases that were no dry runs for a webhook that runs elsewhere
// and declares side effects, such as "CREATE Service shop/web".
func (s *Server) RealRequests() []string {
	if s == nil || s.remote == nil {
		return nil
	}
	s.remote.mu.Lock()
	defer s.remote.mu.Unlock()
	return slices.Clone(s.remote.real)
}
