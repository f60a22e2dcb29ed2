package webhookserver

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	admissionv1 "k8s.io/api/admission/v1"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// script is the list of responses in the field answer of a fixture's webhook. It answers each call
// with the first response whose condition is true.
type script []scriptedResponse

// scriptedResponse is one response that a fixture defines for a webhook, with its condition
// compiled.
type scriptedResponse struct {
	when  *format.Condition // nil means always
	patch []byte            // JSON; nil means no patch
	merge []byte            // the JSON merge patch for the review; nil means no change
	delay time.Duration
	format.Response
}

func newScript(webhook format.Webhook) (responder, error) {
	scope := format.InResponse
	if webhook.Versions != nil {
		scope = format.InConversion
	}
	var s script
	for i, response := range webhook.Answer {
		compiled, err := newScriptedResponse(scope, response)
		if err != nil {
			return nil, fmt.Errorf("answer[%d].%w", i, err)
		}
		s = append(s, compiled)
	}
	if webhook.Versions != nil {
		return newConversion(s, webhook.Versions), nil
	}
	return s, nil
}

// newScriptedResponse compiles a response that a fixture defines. Its errors start with the name of
// the invalid field.
func newScriptedResponse(scope format.Scope, response format.Response) (scriptedResponse, error) {
	a := scriptedResponse{Response: response}
	var err error
	if response.When != "" {
		if a.when, err = format.CompileCondition(scope, response.When); err != nil {
			return a, fmt.Errorf("when: %q: %w", response.When, err)
		}
	}
	if response.Patch != nil {
		if a.patch, err = json.Marshal(response.Patch); err != nil {
			return a, fmt.Errorf("patch: %w", err)
		}
	}
	if response.Review != nil {
		if a.merge, err = json.Marshal(response.Review); err != nil {
			return a, fmt.Errorf("review: %w", err)
		}
	}
	if response.Delay != "" {
		if a.delay, err = time.ParseDuration(response.Delay); err != nil {
			return a, fmt.Errorf("delay: %q is not a duration: use a value such as 2s or 300ms", response.Delay)
		}
	}
	if response.HTTP != nil && response.HTTP.Code != 0 && (response.HTTP.Code < 200 || response.HTTP.Code > 999) {
		return a, fmt.Errorf("http.code: %d is not supported: use a status code from 200 to 999", response.HTTP.Code)
	}
	return a, nil
}

func (s script) respond(_ context.Context, call *Call, number int64) (*response, error) {
	request, _ := call.Review["request"].(map[string]any)
	variables := map[string]any{
		"request":   request,
		"object":    request["object"],
		"oldObject": request["oldObject"],
		"options":   request["options"],
		"call":      number,
	}
	chosen, err := s.choose(call, variables)
	if err != nil {
		return nil, err
	}
	return chosen.response(chosen.review(call.Review))
}

// choose returns the first response whose condition is true, or else the zero response, which
// allows the request.
func (s script) choose(call *Call, variables map[string]any) (scriptedResponse, error) {
	for i, response := range s {
		if response.when == nil {
			return response, nil
		}
		holds, err := response.when.Holds(variables)
		if err != nil {
			return scriptedResponse{}, fmt.Errorf("webhook %s: answer[%d].when: %w", call.Webhook, i, err)
		}
		if holds {
			return response, nil
		}
	}
	return scriptedResponse{}, nil
}

// response returns the HTTP response that contains the review.
func (a scriptedResponse) response(review map[string]any) (*response, error) {
	body, err := a.encode(review)
	if err != nil {
		return nil, err
	}
	r := &response{code: 200, body: body, delay: a.delay, waitFor: a.WaitFor, storedPatch: a.Write}
	h := a.HTTP
	if h == nil {
		return r, nil
	}
	if h.Code != 0 {
		r.code = h.Code
	}
	if h.Body != nil {
		r.body = []byte(*h.Body)
	}
	if h.BodySize > 0 {
		r.body = append(bytes.Repeat([]byte(" "), int(h.BodySize)), r.body...)
	}
	r.headers, r.truncate, r.close = h.Headers, h.Truncate, h.Close
	return r, nil
}

// review returns the AdmissionReview that answers the received one, in the same API version.
func (a scriptedResponse) review(received map[string]any) map[string]any {
	request, _ := received["request"].(map[string]any)
	response := map[string]any{"uid": request["uid"], "allowed": a.Status == nil}
	if a.Allowed != nil {
		response["allowed"] = *a.Allowed
	}
	if a.Status != nil {
		response["status"] = a.Status
	}
	if a.patch != nil {
		response["patch"] = a.patch // []byte is base64 in JSON
		response["patchType"] = admissionv1.PatchTypeJSONPatch
	}
	if a.Warnings != nil {
		response["warnings"] = a.Warnings
	}
	if a.AuditAnnotations != nil {
		response["auditAnnotations"] = a.AuditAnnotations
	}
	return map[string]any{"apiVersion": received["apiVersion"], "kind": "AdmissionReview", "response": response}
}

// encode encodes a review as JSON. If the scripted response has the field review, it is applied as
// a merge patch, with which a fixture can make the review invalid on purpose.
func (a scriptedResponse) encode(review map[string]any) ([]byte, error) {
	encoded, err := json.Marshal(review)
	if err != nil {
		return nil, fmt.Errorf("encode the %s: %w", review["kind"], err)
	}
	if a.merge == nil {
		return encoded, nil
	}
	if encoded, err = jsonpatch.MergePatch(encoded, a.merge); err != nil {
		return nil, fmt.Errorf("apply the response's field review to the %s: %w", review["kind"], err)
	}
	return encoded, nil
}
