package direct_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/direct"
)

type valueKey struct{}

// echo answers with what it sees of a request.
func echo(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	_, hasDeadline := r.Context().Deadline()
	w.Header().Set("Warning", r.Header.Get("A"))
	w.WriteHeader(http.StatusTeapot)
	fmt.Fprintln(w, r.Method, r.Host, r.URL, r.URL.Path, r.RequestURI, r.ContentLength, string(body), err,
		hasDeadline, r.Context().Value(valueKey{}))
}

func TestRoundTripIsLikeAConnection(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(echo))
	defer server.Close()
	ctx, cancel := context.WithTimeout(context.WithValue(t.Context(), valueKey{}, 1), time.Hour)
	defer cancel()
	withoutConnection := func(r *http.Request) (*http.Response, error) {
		return direct.RoundTrip(t.Context(), http.HandlerFunc(echo), r)
	}
	for _, line := range []string{"GET ", "GET /a%2Fb/%C3%BC?x=%20&y", "POST /a", "PATCH //a"} {
		method, path, _ := strings.Cut(line, " ")
		describe := func(send func(*http.Request) (*http.Response, error)) string {
			var sent io.Reader
			if method != http.MethodGet {
				sent = strings.NewReader("a body")
			}
			request, err := http.NewRequestWithContext(ctx, method, server.URL+path, sent)
			if err != nil {
				t.Fatal(err)
			}
			request.Header.Set("A", "b")
			response, err := send(request)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			return fmt.Sprintln(response.Status, response.Header["Warning"], response.ContentLength, string(body), err)
		}
		if got, want := describe(withoutConnection), describe(server.Client().Transport.RoundTrip); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestRoundTripWithoutResponse(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for _, test := range []struct {
		name    string
		handler http.HandlerFunc
		want    error
	}{
		{"aborted", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, direct.ErrAborted},
		{"canceled", func(_ http.ResponseWriter, r *http.Request) { cancel(); <-r.Context().Done() }, context.Canceled},
		{"canceled earlier", func(http.ResponseWriter, *http.Request) { t.Error("it was sent") }, context.Canceled},
	} {
		request := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
		if _, err := direct.RoundTrip(t.Context(), test.handler, request); !errors.Is(err, test.want) {
			t.Errorf("%s: got %v, want %v", test.name, err, test.want)
		}
	}
}
