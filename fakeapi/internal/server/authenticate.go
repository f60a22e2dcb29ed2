package server

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"net/http"

	"k8s.io/apiserver/pkg/authentication/authenticator"
	"k8s.io/apiserver/pkg/authentication/group"
	"k8s.io/apiserver/pkg/authentication/request/anonymous"
	"k8s.io/apiserver/pkg/authentication/request/bearertoken"
	"k8s.io/apiserver/pkg/authentication/request/union"
	"k8s.io/apiserver/pkg/authentication/request/websocket"
	x509request "k8s.io/apiserver/pkg/authentication/request/x509"
	tokenunion "k8s.io/apiserver/pkg/authentication/token/union"
)

// RandomToken returns a new random token with 256 bits.
func RandomToken() string {
	secret := make([]byte, 32)
	_, _ = rand.Read(secret) // never fails
	return base64.RawURLEncoding.EncodeToString(secret)
}

// NewAuthenticator returns an authenticator for client certificates of the authority and for bearer
// tokens. The other authenticator, which can be nil, identifies the users of other requests. Requests
// without credentials get the user system:anonymous. Requests with invalid credentials are rejected.
func NewAuthenticator(
	identity *Identity, other authenticator.Request, tokens ...authenticator.Token,
) authenticator.Request {
	certificates := x509request.New(x509.VerifyOptions{
		Roots:     identity.authority.Pool(),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}, x509request.CommonNameUserConversion)
	anyToken := tokenunion.New(tokens...)
	// Browsers cannot set the header Authorization for a WebSocket, so they send the token as a
	// protocol.
	accepted := []authenticator.Request{
		certificates, bearertoken.New(anyToken), websocket.NewProtocolAuthenticator(anyToken),
	}
	if other != nil {
		accepted = append(accepted, other)
	}
	authenticated := group.NewAuthenticatedGroupAdder(union.New(accepted...))
	return union.NewFailOnError(authenticated, anonymous.NewAuthenticator(nil))
}

// withoutErrors discards the errors of an authenticator. Clients get the same 401, but the upstream
// filter would write the errors to the log of the process.
type withoutErrors struct{ authenticator.Request }

func (w withoutErrors) AuthenticateRequest(req *http.Request) (*authenticator.Response, bool, error) {
	response, ok, err := w.Request.AuthenticateRequest(req)
	if err != nil {
		return nil, false, nil
	}
	return response, ok, nil
}
