package webhookserver

import (
	"crypto/x509"
	"errors"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

func TestResponses(t *testing.T) {
	pool := openPool(t, "127.0.0.1")
	for _, test := range []struct {
		name      string
		responses []format.Response
		review    string
		want      string // the response as JSON
		code      int    // 0 means 200
		err       string // the error of the recorded call
	}{
		{
			name: "an empty script allows",
			want: `{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"uid":"u1","allowed":true}}`,
		},
		{
			name:      "status denies",
			responses: []format.Response{{Status: format.Object{"code": 403, "message": "no"}}},
			want:      `{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"uid":"u1","allowed":false,"status":{"code":403,"message":"no"}}}`,
		},
		{
			name:      "allowed with a status",
			responses: []format.Response{{Status: format.Object{"message": "well"}, Allowed: new(true)}},
			want:      `{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"uid":"u1","allowed":true,"status":{"message":"well"}}}`,
		},
		{
			name: "everything",
			responses: []format.Response{{
				Patch:    []format.Object{{"op": "remove", "path": "/data"}},
				Warnings: []string{"w"}, AuditAnnotations: map[string]string{"k": "v"},
			}},
			want: `{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"uid":"u1","allowed":true,
				"patchType":"JSONPatch","patch":"W3sib3AiOiJyZW1vdmUiLCJwYXRoIjoiL2RhdGEifV0=","warnings":["w"],"auditAnnotations":{"k":"v"}}}`,
		},
		{
			name:      "an empty patch is sent",
			responses: []format.Response{{Patch: []format.Object{}}},
			want: `{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"uid":"u1","allowed":true,
				"patchType":"JSONPatch","patch":"W10="}}`,
		},
		{
			name:      "the review's version is kept",
			review:    `{"apiVersion":"admission.k8s.io/v1beta1","kind":"AdmissionReview","request":{"uid":"u2"}}`,
			want:      `{"apiVersion":"admission.k8s.io/v1beta1","kind":"AdmissionReview","response":{"uid":"u2","allowed":true}}`,
			responses: nil,
		},
		{
			name: "review is merged",
			responses: []format.Response{{Review: format.Object{"kind": nil, "apiVersion": "v1",
				"response": map[string]any{"uid": "wrong", "allowed": nil, "more": []any{1}}}}},
			want: `{"apiVersion":"v1","response":{"uid":"wrong","more":[1]}}`,
		},
		{
			name: "the first response whose condition is true",
			responses: []format.Response{
				{When: "request.operation == 'DELETE'", Status: format.Object{"message": "1"}},
				{When: "object.metadata.labels.a == 'b' && oldObject == null && options == null",
					Status: format.Object{"message": "2"}},
				{Status: format.Object{"message": "3"}},
			},
			want: `{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"uid":"u1","allowed":false,"status":{"message":"2"}}}`,
		},
		{
			name:      "no condition is true",
			responses: []format.Response{{When: "call == 2", Status: format.Object{"message": "1"}}},
			want:      `{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"uid":"u1","allowed":true}}`,
		},
		{
			name:      "a condition that fails is the fixture's failure",
			responses: []format.Response{{When: "object.spec.x == 1"}},
			code:      http.StatusInternalServerError,
			err:       "answer[0].when",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			servers := open(t, pool, map[string]format.Webhook{"first": {Answer: test.responses}})
			config := servers.ClientConfigs()["first"]
			review := test.review
			if review == "" {
				review = configMapReview
			}
			code, body, headers, err := post(t, clientFor(t, config, ""), config.URL+"?timeout=5s", review)
			if err != nil {
				t.Fatal(err)
			}
			if want := max(test.code, 200); (test.code == 0 && code != 200) || (test.code != 0 && code != want) {
				t.Errorf("code %d, want %d", code, want)
			}
			calls := drain(t, servers)
			if len(calls) != 1 {
				t.Fatalf("%d calls recorded, want 1", len(calls))
			}
			call := calls[0]
			if test.err != "" {
				if call.Err == nil || !strings.Contains(call.Err.Error(), test.err) {
					t.Errorf("the call's error is %v, want one about %s", call.Err, test.err)
				}
				return
			}
			if diff := cmp.Diff(decode(t, test.want), decode(t, body)); diff != "" {
				t.Errorf("response (-want +got):\n%s", diff)
			}
			if got := headers.Get("Content-Type"); got != "application/json" {
				t.Errorf("Content-Type %q", got)
			}
			if string(call.Response) != body || call.Code != code || call.Err != nil || call.Abandoned {
				t.Errorf("recorded response %d %q, error %v, abandoned %v; sent was %d %q", call.Code, call.Response,
					call.Err,
					call.Abandoned, code, body)
			}
			if string(call.Raw) != review || call.Webhook != "first" || call.URL != config.URL+"?timeout=5s" {
				t.Errorf("recorded webhook %q, URL %q, body %q", call.Webhook, call.URL, call.Raw)
			}
			if diff := cmp.Diff(decode(t, review)["request"].(map[string]any)["uid"],
				call.Review["request"].(map[string]any)["uid"]); diff != "" {
				t.Errorf("recorded review (-want +got):\n%s", diff)
			}
			if call.Answered.Before(call.Received) || call.Headers.Get("Content-Type") != "application/json" ||
				call.Headers.Get("Host") == "" {
				t.Errorf("received %v, answered %v, headers %v", call.Received, call.Answered, call.Headers)
			}
		})
	}
}

func TestScriptErrors(t *testing.T) {
	pool := openPool(t, "127.0.0.1")
	for _, test := range []struct {
		name     string
		response format.Response
		want     string
	}{
		{"condition", format.Response{When: "nothing == 1"},
			`webhook h: answer[1].when: "nothing == 1": undeclared reference to 'nothing' (in container '')`},
		{"delay", format.Response{Delay: "2 seconds"},
			`webhook h: answer[1].delay: "2 seconds" is not a duration: use a value such as 2s or 300ms`},
		{"code", format.Response{HTTP: &format.HTTPResponse{Code: 42}},
			`webhook h: answer[1].http.code: 42 is not supported: use a status code from 200 to 999`},
	} {
		t.Run(test.name, func(t *testing.T) {
			webhooks := map[string]format.Webhook{"h": {Answer: []format.Response{{}, test.response}}}
			servers, err := pool.Open("c", webhooks)
			if err != nil {
				t.Fatal(err)
			}
			defer servers.Close()
			if err := servers.Script(webhooks); err == nil || err.Error() != test.want {
				t.Errorf("got  %v\nwant %s", err, test.want)
			}
		})
	}
	if _, err := pool.Open("c", map[string]format.Webhook{"h": {TLS: "odd"}}); err == nil ||
		!strings.Contains(err.Error(), `tls: "odd" is not supported`) {
		t.Errorf("an unknown value of tls is accepted: %v", err)
	}
	if _, err := pool.Open("c", map[string]format.Webhook{"a-b": {}, "a_b": {}}); err == nil {
		t.Error("two webhooks with the same URL are accepted")
	}
}

func TestUnscripted(t *testing.T) {
	pool := openPool(t, "127.0.0.1")
	servers, err := pool.Open("c", map[string]format.Webhook{"h": {}})
	if err != nil {
		t.Fatal(err)
	}
	defer servers.Close()
	config := servers.ClientConfigs()["h"]
	code, _, _, err := post(t, clientFor(t, config, ""), config.URL, configMapReview)
	if err != nil || code != http.StatusInternalServerError {
		t.Errorf("code %d, error %v", code, err)
	}
	if calls := drain(t, servers); len(calls) != 1 || calls[0].Err == nil {
		t.Errorf("recorded %+v, want one call with an error", calls)
	}
	if err := servers.Script(map[string]format.Webhook{"other": {}}); err == nil {
		t.Error("Script accepts a webhook that has not been opened")
	}
}

func TestFaultyServers(t *testing.T) {
	pool := openPool(t, "127.0.0.1")
	answered := func(http *format.HTTPResponse) format.Webhook {
		return format.Webhook{Answer: []format.Response{{HTTP: http}}}
	}
	for _, test := range []struct {
		name    string
		webhook format.Webhook
		// what the client gets
		err        func(error) bool
		code       int
		body       func(string) bool
		header     string // X-Test
		serverName string
		// what is recorded
		calls        int
		recordedCode int
	}{
		{name: "sound", webhook: format.Webhook{}, code: 200, calls: 1, recordedCode: 200},
		{name: "the name of a Service", webhook: format.Webhook{}, serverName: "webhook.ns.svc", code: 200, calls: 1,
			recordedCode: 200},
		{name: "unknown authority", webhook: format.Webhook{TLS: format.TLSUnknownCA},
			err: isError[x509.UnknownAuthorityError]},
		{name: "chain", webhook: format.Webhook{TLS: format.TLSChain}, code: 200, calls: 1, recordedCode: 200},
		{name: "wrong name", webhook: format.Webhook{TLS: format.TLSWrongName}, err: isError[x509.HostnameError]},
		{
			name: "expired", webhook: format.Webhook{TLS: format.TLSExpired},
			err: func(err error) bool {
				invalid := x509.CertificateInvalidError{}
				return errors.As(err, &invalid) && invalid.Reason == x509.Expired
			},
		},
		{name: "refused", webhook: format.Webhook{Refuse: true},
			err: func(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) }},
		{
			name: "code and headers", webhook: answered(&format.HTTPResponse{Code: 503,
				Headers: map[string]string{"X-Test": "yes"}}),
			code: 503, header: "yes", calls: 1, recordedCode: 503,
		},
		{
			name: "body", webhook: answered(&format.HTTPResponse{Body: new("no JSON")}),
			code: 200, body: func(s string) bool { return s == "no JSON" }, calls: 1, recordedCode: 200,
		},
		{
			name: "empty body", webhook: answered(&format.HTTPResponse{Body: new("")}),
			code: 200, body: func(s string) bool { return s == "" }, calls: 1, recordedCode: 200,
		},
		{
			name: "body size", webhook: answered(&format.HTTPResponse{BodySize: 1 << 20}),
			code: 200, body: func(s string) bool {
				return strings.HasPrefix(s[1<<20-1:], ` {"apiVersion"`) && strings.TrimSpace(s[:1<<20]) == ""
			}, calls: 1, recordedCode: 200,
		},
		{
			name: "truncated", webhook: answered(&format.HTTPResponse{Truncate: 10}),
			err:  func(err error) bool { return errors.Is(err, io.ErrUnexpectedEOF) },
			body: func(s string) bool { return len(s) == 10 }, code: 200, calls: 1, recordedCode: 200,
		},
		{name: "closed", webhook: answered(&format.HTTPResponse{Close: true}),
			err: func(err error) bool { return errors.Is(err, io.EOF) }, calls: 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			servers := open(t, pool, map[string]format.Webhook{"h": test.webhook})
			config := servers.ClientConfigs()["h"]
			code, body, headers, err := post(t, clientFor(t, config, test.serverName), config.URL, configMapReview)
			if (test.err == nil && err != nil) || (test.err != nil && (err == nil || !test.err(err))) {
				t.Errorf("error %v", err)
			}
			if code != test.code || headers.Get("X-Test") != test.header || (test.body != nil && !test.body(body)) {
				t.Errorf("code %d, headers %v, body %q", code, headers, body)
			}
			calls := drain(t, servers)
			if len(calls) != test.calls {
				t.Fatalf("%d calls recorded, want %d", len(calls), test.calls)
			}
			for _, call := range calls {
				if call.Code != test.recordedCode || string(call.Response) != body {
					t.Errorf("recorded code %d, response %q", call.Code, call.Response)
				}
			}
		})
	}
}
