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

// UndeletableError means that the run must not create an object, because it could not delete it.
type UndeletableError struct{ reports.Undeletable }

func (e *UndeletableError) Error() string { return e.Reason() }

// CheckDeletable returns an *UndeletableError if one of the objects has one of the kinds.
func CheckDeletable(objects []reports.Undeletable, kinds ...string) error {
	for _, object := range objects {
		if slices.Contains(kinds, object.Kind) {
			return &UndeletableError{object}
		}
	}
	return nil
}

var (
	// ErrNoEffect means that the server has ignored a write until the deadline of the probe.
	ErrNoEffect = errors.New("the API server does not put a change into effect")
	// ErrUnconfirmed means that the target has waited for a fixed time, because its probe does not
	// work on this server.
	ErrUnconfirmed = errors.New("the suite waited for a fixed time instead")
)

// IsClosed reports whether the server has closed the connection.
func IsClosed(err error) bool {
	return utilnet.IsProbableEOF(err) || utilnet.IsConnectionReset(err) || utilnet.IsHTTP2ConnectionLost(err) ||
		errors.Is(err, syscall.EPIPE)
}

// IsAborted reports whether the server has ended a request without an answer.
func IsAborted(err error) bool { return IsClosed(err) || errors.As(err, new(http2.StreamError)) }

// IsUnavailable reports whether a code is that of a server that is overloaded, or of a proxy that fails.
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

// namedRule matches the ways in which API servers name who has rejected a request or warns about it. A Status has
// no field for that.
var namedRule = regexp.MustCompile(
	`(?:admission|calling) (webhook) "([^"]+)"|([pP]olicy) ['"]([^'"]+)['"] (?:with binding|denied)`)

// RuleIn returns the kind and the name of the webhook or the policy that an error or a warning names, or "".
func RuleIn(message string) (kind, name string) {
	match := namedRule.FindStringSubmatch(message)
	if match == nil {
		return "", ""
	}
	return strings.ToLower(match[1] + match[3]), match[2] + match[4]
}

// UnknownKind is a part of the error of a mutating policy that lacks the schema of a kind. The error
// does not name the policy.
const UnknownKind = "There can be a delay between when CustomResourceDefinitions are created"

// IsUnknownKind reports whether an error is that of a mutating policy that lacks the schema of a new kind.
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
