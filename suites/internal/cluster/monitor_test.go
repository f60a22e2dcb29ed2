package cluster

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/rest"
)

func TestClusterStaysAway(t *testing.T) {
	for _, ready := range []string{"/readyz", "/version"} {
		var isDown atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == ready && isDown.Load() {
				w.WriteHeader(http.StatusInternalServerError)
			} else if r.URL.Path != ready && r.URL.Path != "/version" {
				http.NotFound(w, r)
			}
		}))
		defer server.Close()
		config := &rest.Config{Host: server.URL}
		path, err := FindReadyPath(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		m, err := NewClusterMonitor(config, path, nil)
		if err != nil {
			t.Fatal(err)
		}
		m.maxOutage = time.Second
		if err := m.WaitUntilReady(t.Context()); err != nil {
			t.Errorf("%s answers, but got: %v", ready, err)
		}
		isDown.Store(true)
		if err := m.WaitUntilReady(t.Context()); !errors.As(err, new(*DeadError)) || m.Err() != err {
			t.Errorf("%s fails: got %v, want a *DeadError that stays", ready, err)
		}
	}
}

func TestReadyPathAfterOneFailure(t *testing.T) {
	t.Parallel()
	var hasFailed atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !hasFailed.Swap(true) {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	defer server.Close()
	if got, err := FindReadyPath(t.Context(), &rest.Config{Host: server.URL}); got != "/readyz" {
		t.Errorf("got %q and %v, want /readyz", got, err)
	}
}
