package webhook

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// callError means that the server got no valid response from a webhook. failurePolicy applies to
// it.
type callError struct {
	webhook string
	reason  error
	code    int // the status code in metrics
}

func (e *callError) Error() string {
	return fmt.Sprintf("failed calling webhook %q: %v", e.webhook, e.reason)
}

func (e *callError) Unwrap() error { return e.reason }

// callErrorf returns a callError of the webhook.
func (h *webhook) callErrorf(code int, format string, args ...any) error {
	return &callError{webhook: h.name, reason: fmt.Errorf(format, args...), code: code}
}

// canceled reports whether the call failed because the client of the API request disconnected.
func (e *callError) canceled() bool { return errors.Is(e.reason, context.Canceled) }

// denial returns the error for a request that the webhook denied. As in the API server, it keeps
// the reason, the details and a code of 400 or more. All other codes become 400, whatever the
// reason.
func (h *webhook) denial(result *metav1.Status) error {
	status := metav1.Status{}
	if result != nil {
		status = *result.DeepCopy()
	}
	if status.Code < http.StatusBadRequest {
		status.Code = http.StatusBadRequest
	}
	if status.Status == "" || status.Status == metav1.StatusSuccess {
		status.Status = metav1.StatusFailure
	}
	switch {
	case status.Message != "":
		status.Message = fmt.Sprintf("admission webhook %q denied the request: %s", h.name, status.Message)
	case status.Reason != "":
		status.Message = fmt.Sprintf("admission webhook %q denied the request: %s", h.name, status.Reason)
	default:
		status.Message = fmt.Sprintf("admission webhook %q denied the request without explanation", h.name)
	}
	return &denialError{&apierrors.StatusError{ErrStatus: status}}
}

// denialError marks the denial of a webhook, to distinguish it from errors of the server. The chain
// returns the StatusError inside.
type denialError struct{ *apierrors.StatusError }

func (e *denialError) Unwrap() error { return e.StatusError }

// timedOut returns the error for a request whose own deadline has passed.
func timedOut() error {
	return apierrors.NewTimeoutError("request did not complete within requested timeout", 0)
}
