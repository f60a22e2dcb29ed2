package client

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/kubernetes/scheme"
)

// Response is a response of an API server.
type Response struct {
	Code int
	Body []byte
	// Object is the decoded body. It is nil if the body is empty or not JSON.
	Object any
	// Headers maps each lowercase header name to the list of its values.
	Headers  map[string]any
	Warnings []string
	AuditID  string
	Duration time.Duration
	// RetryAfter is the pause that the server asks for, or 0.
	RetryAfter time.Duration
	// IsReplayed means that net/http has sent the request again, because the server closed the connection.
	IsReplayed bool

	noResponse error
}

// Succeeded reports whether the server responded with a status code below 400.
func (a *Response) Succeeded() bool { return a.noResponse == nil && a.Code < http.StatusBadRequest }

// Fields returns the object that a successful request has returned, or nil.
func (a *Response) Fields() map[string]any {
	if !a.Succeeded() {
		return nil
	}
	fields, _ := a.Object.(map[string]any) // subresources may answer with text
	return fields
}

// Field returns a string field of the object, or "" if it does not exist.
func (a *Response) Field(path ...string) string {
	v := a.Object
	for _, name := range path {
		m, _ := v.(map[string]any)
		v = m[name]
	}
	s, _ := v.(string)
	return s
}

// Problem returns the error message of a failed request in one line.
func (a *Response) Problem() string {
	if message := a.Field("message"); message != "" {
		return message
	}
	line, _, _ := strings.Cut(strings.TrimSpace(string(a.Body)), "\n")
	return line
}

// Err returns nil if the request succeeded, an *apierrors.StatusError if the server responded with
// an error, and the error of Client.Do if there was no response.
func (a *Response) Err() error {
	if a.Code < http.StatusBadRequest {
		return a.noResponse
	}
	return &apierrors.StatusError{ErrStatus: a.Status()}
}

// CodeErr returns an *apierrors.StatusError for an unexpected response. Its text begins with the code.
func (a *Response) CodeErr() error {
	message := fmt.Sprintf("code %d: %s", a.Code, a.Problem())
	return &apierrors.StatusError{ErrStatus: metav1.Status{Code: int32(a.Code), Message: message}}
}

// Status returns the Status of an error response, or the zero value for any other response. The
// body may be JSON or protobuf.
func (a *Response) Status() (status metav1.Status) {
	if a.Code < http.StatusBadRequest {
		return status
	}
	_, _, err := scheme.Codecs.UniversalDeserializer().Decode(a.Body, nil, &status)
	if err != nil || status.Message == "" {
		status.Code, status.Message = int32(a.Code), string(a.Body)
	}
	return status
}

// MaxBody is the maximum size in bytes of a response body that the client reads.
const MaxBody = 64 << 20

var errTooLarge = fmt.Errorf("it has more than %d MiB", MaxBody>>20)

// read reads the body of a response. An upgraded connection has no body.
func (a *Response) read(body io.Reader, watch bool) error {
	if a.Code == http.StatusSwitchingProtocols {
		return nil
	}
	var err error
	limited := &io.LimitedReader{R: body, N: MaxBody + 1}
	if watch && a.Succeeded() {
		a.Body, err = firstEvent(limited)
	} else {
		a.Body, err = io.ReadAll(limited)
	}
	if limited.N == 0 {
		return errTooLarge
	}
	if err != nil {
		return err
	}
	var object any
	if err := utiljson.Unmarshal(a.Body, &object); err == nil {
		a.Object = object
	}
	return nil
}

// firstEvent reads one JSON value. It returns nil if the stream ends first.
func firstEvent(body io.Reader) ([]byte, error) {
	var event json.RawMessage
	if err := json.NewDecoder(body).Decode(&event); err != nil && err != io.EOF {
		return nil, err
	}
	return event, nil
}

// LowerCase returns headers in the form of Response.Headers.
func LowerCase(header http.Header) map[string]any {
	headers := map[string]any{}
	for name, values := range header {
		list := make([]any, len(values))
		for i, v := range values {
			list[i] = v
		}
		headers[strings.ToLower(name)] = list
	}
	return headers
}

// RetryAfter returns the pause that the header Retry-After asks for, but at most a minute.
func RetryAfter(header http.Header) time.Duration {
	value := header.Get("Retry-After")
	seconds, _ := strconv.ParseUint(value, 10, 32) // 0 for other values
	pause := time.Duration(seconds) * time.Second
	if date, err := http.ParseTime(value); err == nil {
		pause = max(time.Until(date), 0)
	}
	return min(pause, time.Minute)
}
