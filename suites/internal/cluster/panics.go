package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"

	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

type caseKey struct{}

// ForCase returns a context that carries the id of a case, so that a server panic during a request
// is attributed to that case.
func ForCase(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, caseKey{}, id)
}

// countingPanics returns a copy of config whose clients report an incident to the Monitor for each
// response that shows a panic of the server.
func (m *Monitor) countingPanics(config *rest.Config) *rest.Config {
	config = rest.CopyConfig(config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return panicCounter{monitor: m, next: next} })
	return config
}

type panicCounter struct {
	monitor *Monitor
	next    http.RoundTripper
}

// WrappedRoundTripper lets clients close their idle connections.
func (p panicCounter) WrappedRoundTripper() http.RoundTripper { return p.next }

func (p panicCounter) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := p.next.RoundTrip(request)
	if err != nil || response.StatusCode < http.StatusInternalServerError {
		return response, err
	}
	if message := messageOf(response); panicMessage.MatchString(message) {
		id, _ := request.Context().Value(caseKey{}).(string)
		p.monitor.report(reports.Incident{
			Kind: reports.Panic, Case: id,
			Detail: fmt.Sprintf("%s %s: %s", request.Method, request.URL.RequestURI(), message),
		})
	}
	return response, nil
}

// messageOf returns the first line of the error message in a response. The caller can still read
// the whole body afterward.
func messageOf(response *http.Response) string {
	const maxStatus = 1 << 20
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxStatus)) // the caller gets the error too
	response.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(body), response.Body), response.Body}
	status := (&client.Response{Code: response.StatusCode, Body: body}).Status()
	line, _, _ := strings.Cut(status.Message, "\n")
	return line
}

// panicMessage matches the error messages of an API server that recovered from a panic. It does not
// match the panic of a webhook, because that message starts by naming the webhook.
var panicMessage = regexp.MustCompile(
	`^(Internal error occurred: )*(This request caused apiserver to panic|(panic|runtime error|\S+ has panicked): )`)

// IsPanic reports whether a response says that the API server panicked. Such a response fails a
// step even if the step expects an error.
func IsPanic(got *client.Response) bool {
	return got.Code >= http.StatusInternalServerError && panicMessage.MatchString(got.Problem())
}
