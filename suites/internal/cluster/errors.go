package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/net/http2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// DeadError means that the API server no longer responds.
type DeadError struct {
	// Err is the error of the last request.
	Err error
	// Log is the end of the server's log, or empty if it is not available.
	Log string
}

func (e *DeadError) Error() string { return "the API server no longer answers: " + e.Err.Error() }

func (e *DeadError) Unwrap() error { return e.Err }

// UndeletableError means that the run must not create objects of some kind, because the cluster
// denies their deletion and they would be left behind.
type UndeletableError struct{ reports.Undeletable }

func (e *UndeletableError) Error() string { return e.Reason() }

// CheckDeletable returns an *UndeletableError if the cluster is known to deny the deletion of one
// of the kinds. objects lists the deletions that it has denied.
func CheckDeletable(objects []reports.Undeletable, kinds ...string) error {
	for _, object := range objects {
		if slices.Contains(kinds, object.Kind) {
			return &UndeletableError{object}
		}
	}
	return nil
}

var (
	// ErrNoEffect means that the server accepted a write, such as a new webhook configuration, but
	// did not put it into effect before the deadline, and no such write took effect earlier in the run.
	ErrNoEffect = errors.New("the API server does not put a change into effect")
	// ErrTooSlow is like ErrNoEffect, but the same kind of write took effect earlier in the run. So
	// it is an error of the environment, not a bug of the server.
	ErrTooSlow = errors.New("the server is too slow")
	// ErrUnconfirmed means that the target cannot check on this server whether a write is in
	// effect, and waited for a fixed time instead.
	ErrUnconfirmed = errors.New("the suite waited for a fixed time instead")
)

// IsClosed reports whether the server has closed the connection.
func IsClosed(err error) bool {
	return utilnet.IsProbableEOF(err) || utilnet.IsConnectionReset(err) || utilnet.IsHTTP2ConnectionLost(err) ||
		errors.Is(err, syscall.EPIPE)
}

// IsAborted reports whether the server ended a request without a response, by closing the
// connection or resetting the HTTP/2 stream.
func IsAborted(err error) bool { return IsClosed(err) || errors.As(err, new(http2.StreamError)) }

// IsUnavailable reports whether an HTTP status code indicates an overloaded server or a failing
// proxy.
func IsUnavailable(code int) bool {
	return slices.Contains([]int{
		http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
	}, code)
}

// CodeOf returns the HTTP status code in an error, or 0.
func CodeOf(err error) int {
	if status, hasCode := errors.AsType[*apierrors.StatusError](err); hasCode {
		return int(status.ErrStatus.Code)
	}
	return 0
}

// namedWebhookOrPolicy matches the phrases with which API servers name the webhook or policy behind
// an error or a warning. The text must be parsed, because a Status has no field for that name.
var namedWebhookOrPolicy = regexp.MustCompile(
	`(?:admission|calling) (webhook) "([^"]+)"|([pP]olicy) ['"]([^'"]+)['"] (?:with binding|denied)`)

// WebhookOrPolicyIn returns the kind ("webhook" or "policy") and the name of the webhook or policy
// that an error or a warning mentions. Both are "" if it mentions neither.
func WebhookOrPolicyIn(message string) (kind, name string) {
	match := namedWebhookOrPolicy.FindStringSubmatch(message)
	if match == nil {
		return "", ""
	}
	return strings.ToLower(match[1] + match[3]), match[2] + match[4]
}

// UnknownKind is a substring of the error that a MutatingAdmissionPolicy causes while the server
// has not loaded the schema of a new CRD. That error does not name the policy.
const UnknownKind = "There can be a delay between when CustomResourceDefinitions are created"

// IsUnknownKind reports whether err says that a mutating policy does not know the schema of a new
// CRD yet.
func IsUnknownKind(err error) bool { return strings.Contains(err.Error(), UnknownKind) }

// JoinErrors joins two errors, which may be nil, in one line.
func JoinErrors(a, b error) error {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	}
	return fmt.Errorf("%w; %w", a, b)
}
