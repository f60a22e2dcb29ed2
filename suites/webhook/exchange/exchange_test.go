package exchange_test

import (
	"context"
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
)

func TestPost(t *testing.T) {
	const answer = `{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"uid":"u","allowed":false,"status":{"code":500,"message":"no"}}}`
	body := func(code int, text string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(code)
			_, _ = io.WriteString(w, text)
		}
	}
	for _, test := range []struct {
		name    string
		handler http.HandlerFunc
		fault   exchange.Fault
	}{
		{"an answer", body(200, answer), exchange.NoFault},
		{"another status", body(500, "broken"), exchange.BadStatus},
		{"a body that is not JSON", body(200, "allowed"), exchange.BadBody},
		{"a very large body", body(200, answer+strings.Repeat(" ", 5<<20)), exchange.BadBody},
		{"an empty body", body(200, ""), exchange.BadBody},
		{"a panic", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
			exchange.ConnectionClosed},
		{"a timeout", func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		}, exchange.TimedOut},
	} {
		t.Run(test.name, func(t *testing.T) {
			timeout := time.Minute
			if test.fault == exchange.TimedOut {
				timeout = time.Second
			}
			requests := make(chan string, 1)
			server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				requests <- r.Method + " " + r.URL.RequestURI() + " " + r.Header.Get("Content-Type")
				test.handler(w, r)
			}))
			t.Cleanup(server.Close)
			roots := x509.NewCertPool()
			roots.AddCert(server.Certificate())
			client := exchange.NewClient(server.Listener.Addr().String(), "example.com", roots)
			t.Cleanup(client.Close)
			x := client.Post(t.Context(), "/validate", timeout, []byte(`{}`))
			if x.Fault != test.fault || (x.Problem == "") != (x.Fault == exchange.NoFault) {
				t.Errorf("fault %q (%s), want %q", x.Fault, x.Problem, test.fault)
			}
			if got, want := <-requests, "POST /validate?timeout="+timeout.String()+" application/json"; got != want {
				t.Errorf("request %q, want %q", got, want)
			}
			if test.fault == exchange.NoFault && (!x.Denied() || !x.DeniedByError() || x.Message() != "no" ||
				x.Allowed()) {
				t.Errorf("answer %+v", x.Answer)
			}
		})
	}
}

// expiredContext is a context whose deadline has passed, but that has not canceled its request yet.
type expiredContext struct{ context.Context }

func (expiredContext) Err() error { return context.DeadlineExceeded }

func TestPostWithLateAnswer(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(server.Close)
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	client := exchange.NewClient(server.Listener.Addr().String(), "example.com", roots)
	t.Cleanup(client.Close)
	if x := client.Post(expiredContext{context.Background()}, "/", 0, []byte(`{}`)); x.Fault != exchange.TimedOut {
		t.Errorf("fault %q (%s), want %q", x.Fault, x.Problem, exchange.TimedOut)
	}
}

func TestPostWithoutConnection(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	address := server.Listener.Addr().String()
	for _, test := range []struct {
		name  string
		fault exchange.Fault
		setup func()
	}{
		{"an unknown authority", exchange.BadCertificate, func() {}},
		{"a closed port", exchange.Unreachable, server.Close},
	} {
		test.setup()
		client := exchange.NewClient(address, "example.com", x509.NewCertPool())
		if x := client.Post(t.Context(), "/", time.Minute, []byte(`{}`)); x.Fault != test.fault {
			t.Errorf("%s: fault %q (%s), want %q", test.name, x.Fault, x.Problem, test.fault)
		}
		client.Close()
	}
}

func TestApply(t *testing.T) {
	const object = `{"metadata":{"name":"a"}}`
	for _, test := range []struct{ name, patch, want string }{
		{"a patch", `[{"op":"add","path":"/metadata/labels","value":{"a":"b"}}]`,
			`{"metadata":{"name":"a","labels":{"a":"b"}}}`},
		{"a missing parent", `[{"op":"add","path":"/metadata/labels/a","value":"b"}]`, ""},
		{"a patch that makes the library panic", `[{"op":"replace","path":""}]`, ""},
		{"not a list", `{"op":"add"}`, ""},
		{"not JSON", `[`, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			got, err := exchange.Apply([]byte(test.patch), []byte(object))
			if (err == nil) != (test.want != "") || err == nil && !jsonpatch.Equal(got, []byte(test.want)) {
				t.Errorf("got %s, %v, want %s", got, err, test.want)
			}
		})
	}
}

func TestApplyLimitsCopies(t *testing.T) {
	patch := "[" + strings.Repeat(`{"op": "copy", "from": "/a", "path": "/a/-"},`, 12) + `{"op": "remove", "path": "/a"}]`
	if _, err := exchange.Apply([]byte(patch), []byte(`{"a": ["`+strings.Repeat("x", 1<<10)+`"]}`)); err == nil {
		t.Error("a patch can copy 4 MiB")
	}
}
