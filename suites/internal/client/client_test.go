package client

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"
)

func TestLargeResponse(t *testing.T) {
	text := `"` + strings.Repeat("x", MaxBody) + `"`
	for _, watch := range []bool{false, true} {
		body := strings.NewReader(text)
		if err := (&Response{Code: http.StatusOK}).read(body, watch); err != errTooLarge {
			t.Errorf("watch %t: error %v", watch, err)
		}
	}
}

func TestReplayIsReported(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		if requests.Add(1) == 2 {
			panic(http.ErrAbortHandler)
		}
	}))
	defer server.Close()
	c, err := New(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []bool{false, true} {
		if got := c.Send(t.Context(), &Request{Method: http.MethodGet, Path: "/"}); got.IsReplayed != want {
			t.Errorf("IsReplayed is %t (%v), want %t", got.IsReplayed, got.Err(), want)
		}
	}
}
