package deploy_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
)

func TestClient(t *testing.T) {
	authority, err := certs.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	server, err := deploy.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/panic":
			panic("out of range")
		case "/hang":
			<-r.Context().Done()
		case "/endless":
			for r.Context().Err() == nil {
				fmt.Fprint(w, strings.Repeat(" ", 1<<16))
			}
		}
	}), authority, []string{"webhook.test.svc"})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	for _, test := range []struct {
		name, path string
		limit      time.Duration
		want       string
	}{
		{"webhook.test.svc", "/", time.Minute, "<nil>"},
		{"other.test.svc", "/", time.Minute, "not other.test.svc"},
		{"webhook.test.svc", "/panic", time.Minute, "the connection ends without a response"},
		{"webhook.test.svc", "/hang", 10 * time.Millisecond, "no response within 10ms"},
		{"webhook.test.svc", "/endless", time.Minute, "the response is larger than 5 MiB"},
	} {
		output := server.Follow()
		response := server.NewClient(t.Context(), test.name, nil).
			Do(t.Context(), test.path, nil, test.limit)
		if !strings.Contains(fmt.Sprint(response.Err), test.want) {
			t.Errorf("%s%s: got %v, want %s", test.name, test.path, response.Err, test.want)
		}
		if got := errors.Is(response.Err, deploy.ErrTimeout); got != (test.path == "/hang") {
			t.Errorf("%s: got errors.Is(%v, ErrTimeout) = %t", test.path, response.Err, got)
		}
		if got := output(); strings.Contains(got, "out of range") != (test.path == "/panic") {
			t.Errorf("%s: got the output %q", test.path, got)
		}
	}
}
