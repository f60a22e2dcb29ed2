package server

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
)

// A client gets the same response whether or not the handler answers at the moment when the time is over.
func TestTimeoutAnswersOnce(t *testing.T) {
	for name, http2 := range map[string]bool{"HTTP/1.1": false, "HTTP/2.0": true} {
		t.Run(name, func(t *testing.T) {
			_, identity, url := runServer(t, func(context.Context) http.Handler {
				late := http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
					<-req.Context().Done()
					_, _ = io.WriteString(w, "late")
				})
				return withRequestInfo(withTimeout(late, nil, nil))
			})
			client := httpClient(t, identity, http2)
			var requests errgroup.Group
			requests.SetLimit(20) // or each request would need a handshake
			for range 500 {
				requests.Go(func() error {
					response, err := client.Get(url + "/api/v1/pods?timeout=1ms")
					if err != nil {
						return err
					}
					defer response.Body.Close()
					body, err := io.ReadAll(response.Body)
					if response.StatusCode != http.StatusGatewayTimeout || !strings.Contains(string(body), "allotted timeout") {
						t.Errorf("got %d %s, want 504", response.StatusCode, body)
					}
					return err
				})
			}
			if err := requests.Wait(); err != nil {
				t.Error(err)
			}
		})
	}
}
