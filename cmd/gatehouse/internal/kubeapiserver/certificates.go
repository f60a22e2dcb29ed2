package kubeapiserver

import (
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/utils/clock"
)

// certificateTTL is how long the server may accept a certificate after its authority was removed
// from --client-ca-file.
const certificateTTL = time.Second

// cacheCertificates returns an authenticator that remembers the users of client certificates. All
// clients of envtest have one, and it is slow to verify its signature for each request. next must
// identify the user of a request without a token by the certificate alone.
func cacheCertificates(next authenticator.Request, clock clock.Clock) authenticator.Request {
	users := cache.NewExpiringWithClock(clock)
	return authenticator.RequestFunc(func(req *http.Request) (*authenticator.Response, bool, error) {
		canHaveToken := req.Header.Get("Authorization") != "" || req.Header.Get("Upgrade") != ""
		if canHaveToken || req.TLS == nil || len(req.TLS.PeerCertificates) != 1 {
			return next.AuthenticateRequest(req)
		}
		certificate := req.TLS.PeerCertificates[0] // the same pointer for all requests of a connection
		if cached, found := users.Get(certificate); found {
			response := cached.(authenticator.Response)
			return &response, true, nil
		}
		response, ok, err := next.AuthenticateRequest(req)
		if ok && err == nil {
			users.Set(certificate, *response, min(certificateTTL, certificate.NotAfter.Sub(clock.Now())))
		}
		return response, ok, err
	})
}
