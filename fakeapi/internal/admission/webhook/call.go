package webhook

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/match"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/versions"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/services"
)

// prepare creates the review for a webhook that matches the request. It returns an error if the
// webhook must not be called.
func (o Options) prepare(h *webhook, objects *versions.Version, outcome match.Outcome) (review, error) {
	attributes := objects.Attributes
	if o.NoSideEffects && h.hasSideEffects() {
		attributes = dryRun{attributes}
	}
	if attributes.IsDryRun() {
		if err := h.checkDryRun(); err != nil {
			return review{}, err
		}
	}
	version, err := h.reviewVersion()
	if err != nil {
		return review{}, h.callErrorf(http.StatusBadRequest, "could not create admission objects: %w", err)
	}
	prepared, err := newReview(uuid.NewUUID(), version, attributes, objects, outcome)
	if err != nil {
		return review{}, h.callErrorf(http.StatusBadRequest, "could not create admission objects: %w", err)
	}
	return prepared, nil
}

// checkDryRun returns an error if a dry run must not reach the webhook, because the webhook may
// have side effects. failurePolicy applies to this error only if the webhook has no sideEffects
// field.
func (h *webhook) checkDryRun() error {
	if h.sideEffects == nil {
		return h.callErrorf(http.StatusBadRequest, "Webhook SideEffects is nil")
	}
	switch *h.sideEffects {
	case admissionregistrationv1.SideEffectClassNone, admissionregistrationv1.SideEffectClassNoneOnDryRun:
		return nil
	}
	return apierrors.NewBadRequest(fmt.Sprintf("admission webhook %q does not support dry run", h.name))
}

type beforeCallKey struct{}

// WithBeforeCall returns a context for a request. The chain calls f before each call of a webhook
// for this request, also from several goroutines at once.
func WithBeforeCall(ctx context.Context, f func()) context.Context {
	return context.WithValue(ctx, beforeCallKey{}, f)
}

// send posts the review and waits for the response. The webhook's timeout and the deadline of the
// API request limit the wait. A returned error is a callError. The returned decision.Call is nil if
// no call was made.
func (o *Options) send(
	ctx context.Context, h *webhook, sent review, mutating bool,
) (*checkedResponse, *decision.Call, error) {
	client, err := o.Clients.client(h.client)
	if err != nil {
		return nil, nil, h.callErrorf(http.StatusInternalServerError, "could not get REST client: %w", err)
	}
	if beforeCall, ok := ctx.Value(beforeCallKey{}).(func()); ok {
		beforeCall()
	}
	if h.timeoutSeconds != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(*h.timeoutSeconds)*time.Second)
		defer cancel()
	}
	request := client.Post().
		SetHeader("Content-Type", runtime.ContentTypeJSON).
		SetHeader("User-Agent", services.UserAgent).
		Body(sent.body)
	if deadline, ok := ctx.Deadline(); ok {
		if left := time.Until(deadline); left > 0 {
			request.Timeout(roundUpToSeconds(left)) // also adds the query parameter timeout
		}
	}
	call := &decision.Call{URL: request.URL().String(), ReviewVersion: sent.version, UID: string(sent.uid)}

	start := time.Now()
	decoded := emptyReview(sent.version)
	err = request.Do(ctx).StatusCode(&call.Status).Into(decoded)
	call.Duration = time.Since(start)
	if err != nil {
		code := http.StatusServiceUnavailable
		if status, ok := err.(*apierrors.StatusError); ok { // a wrapped StatusError is not the webhook's response
			code = int(status.ErrStatus.Code)
		}
		err = h.callErrorf(code, "failed to call webhook: %w", err)
		call.Error = err.Error()
		return nil, call, err
	}
	response, err := verifyResponse(sent.uid, mutating, decoded)
	if err != nil {
		err = h.callErrorf(http.StatusServiceUnavailable, "received invalid webhook response: %w", err)
		call.Error = err.Error()
		return nil, call, err
	}
	return response, call, nil
}

func roundUpToSeconds(d time.Duration) time.Duration {
	return time.Duration(math.Ceil(d.Seconds())) * time.Second
}
