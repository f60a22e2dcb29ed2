package runner

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"syscall"
	"testing"

	"golang.org/x/net/http2"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// TestEndingOfErrors checks which errors count as no response, because only these can end as a note.
func TestEndingOfErrors(t *testing.T) {
	ofRequest := func(err error) error { return &url.Error{Op: "Post", URL: "https://127.0.0.1", Err: err} }
	ofCode := func(code int) error { return (&client.Response{Code: code}).CodeErr() }
	for err, want := range map[error]Ending{
		ofRequest(io.EOF):                                   NoResponse,
		ofRequest(syscall.ECONNREFUSED):                     NoResponse,
		ofCode(http.StatusTooManyRequests):                  NoResponse,
		ofRequest(http2.StreamError{}):                      Crash,
		errors.Join(errAlsoWithout, http2.StreamError{}):    OtherError,
		errors.Join(errOnlyWithCase, io.EOF):                Dropped,
		errors.Join(cluster.ErrOutage, cluster.ErrNoEffect): NoResponse,
		ofRequest(context.DeadlineExceeded):                 OtherError,
		ofRequest(errors.New("malformed HTTP response")):    OtherError,
		ofCode(http.StatusInternalServerError):              OtherError,
	} {
		if got := endingOfError(err, nil); got != want {
			t.Errorf("%v: got %s, want %s", err, got, want)
		}
	}
}

// TestPanicIsACrash checks that an optional behavior does not waive a panic.
func TestPanicIsACrash(t *testing.T) {
	got := &client.Response{Code: 500, Body: []byte("panic: nil pointer dereference")}
	last := &lastRequest{expect: format.Expect{Error: &format.ExpectError{Code: 500}}, got: got}
	if ending, _ := endingOfMismatch(last); ending != Panic {
		t.Errorf("got the ending %q", ending)
	}
}
