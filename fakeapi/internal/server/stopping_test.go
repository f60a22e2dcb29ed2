package server

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/endpoints/filters"
	"k8s.io/apiserver/pkg/endpoints/request"
)

// A watch ends when the server stops, even if writing blocks because the client does not read.
func TestStoppingEndsUnreadResponses(t *testing.T) {
	for _, protocol := range []string{"HTTP/1.1", "HTTP/2.0"} {
		t.Run(protocol, func(t *testing.T) {
			stopping, stop := context.WithCancel(t.Context())
			ended := make(chan struct{})
			endless := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				defer close(ended)
				for {
					if _, err := w.Write(bytes.Repeat([]byte("x"), 1<<20)); err != nil {
						return
					}
				}
			})
			infos := &request.RequestInfoFactory{
				APIPrefixes: sets.NewString("api", "apis"), GrouplessAPIPrefixes: sets.NewString("api"),
			}
			server := httptest.NewUnstartedServer(filters.WithRequestInfo(withStopping(endless, stopping), infos))
			server.EnableHTTP2 = protocol == "HTTP/2.0"
			server.StartTLS()
			defer server.Close()

			watch, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+"/api/v1/pods?watch=true",
				nil)
			if err != nil {
				t.Fatal(err)
			}
			response, err := server.Client().Do(watch)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close() // the test does not read it
			if response.Proto != protocol {
				t.Errorf("protocol %s", response.Proto)
			}
			stop()
			select {
			case <-ended:
			case <-time.After(3 * time.Minute):
				t.Error("the response is still being written")
			}
		})
	}
}
