package kubeapiserver

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"testing"
	"time"

	"k8s.io/apiserver/pkg/authentication/authenticator"
	clocktesting "k8s.io/utils/clock/testing"
)

func TestCacheCertificates(t *testing.T) {
	start := time.Now()
	valid := &x509.Certificate{NotAfter: start.Add(time.Hour)}
	expiring := &x509.Certificate{NotAfter: start.Add(certificateTTL / 4)}
	request := func(certificate *x509.Certificate, header http.Header) *http.Request {
		return &http.Request{Header: header, TLS: &tls.ConnectionState{PeerCertificates: []*x509.Certificate{certificate}}}
	}
	for _, test := range []struct {
		name          string
		first, second *http.Request
		pause         time.Duration
		wantCached    bool
	}{
		{"same certificate", request(valid, nil), request(valid, nil), certificateTTL / 2, true},
		{"later", request(valid, nil), request(valid, nil), 2 * certificateTTL, false},
		{"expired", request(expiring, nil), request(expiring, nil), certificateTTL / 2, false},
		{"other certificate", request(valid, nil), request(expiring, nil), 0, false},
		{"token", request(valid, http.Header{"Authorization": {"Bearer a"}}), request(valid, nil), 0, false},
		{"token of a WebSocket", request(valid, http.Header{"Upgrade": {"websocket"}}), request(valid, nil), 0, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			clock := clocktesting.NewFakeClock(start)
			acceptFirst := func(req *http.Request) (*authenticator.Response, bool, error) {
				return &authenticator.Response{}, req == test.first, nil
			}
			cached := cacheCertificates(authenticator.RequestFunc(acceptFirst), clock)
			if _, ok, err := cached.AuthenticateRequest(test.first); !ok || err != nil {
				t.Fatalf("first request: accepted %t, error %v", ok, err)
			}
			clock.Step(test.pause)
			for range 2 { // a rejected certificate must stay rejected
				if _, ok, _ := cached.AuthenticateRequest(test.second); ok != test.wantCached {
					t.Errorf("second request: accepted %t, want %t", ok, test.wantCached)
				}
			}
		})
	}
}
