package capture

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// Certificate is a certificate that the webhook's server presents.
type Certificate struct {
	// ServerName is the name that the client requested.
	ServerName string
	// X509 is nil if the server presents no certificate.
	X509 *x509.Certificate
	// MadeByGatehouse is true if Gatehouse made the certificate.
	MadeByGatehouse bool
}

// connect makes a client for each webhook, and returns the certificates that the server presents.
// Webhooks with the same server name and caBundle share a client, and so its connections.
func (env *testEnv) connect(ctx context.Context, webhooks []*manifests.Webhook) map[*manifests.Webhook]Certificate {
	env.clients = map[*manifests.Webhook]*exchange.Client{}
	certificates := map[*manifests.Webhook]Certificate{}
	type serverIdentity struct{ name, caBundle string }
	first := map[serverIdentity]*manifests.Webhook{}
	for _, h := range webhooks {
		caBundle := env.adoptConfiguration(ctx, h)
		identity := serverIdentity{h.ServerName(), string(caBundle)}
		if same, found := first[identity]; found {
			env.clients[h], certificates[h] = env.clients[same], certificates[same]
			continue
		}
		certificate := env.findCertificate(ctx, h.ServerName())
		roots := env.server.RootsWith(caBundle)
		client := exchange.NewClient(env.server.Address, certificate.ServerName, roots)
		env.clients[h], certificates[h], first[identity] = client, certificate, h
		env.addCleanup(func() error { client.Close(); return nil })
	}
	return certificates
}

// waitUntilTrusted waits until the process has written the issuer of its certificate into its configuration. Some do
// so only some seconds after their start.
func (env *testEnv) waitUntilTrusted(ctx context.Context, h *manifests.Webhook) {
	const pause, limit = 100 * time.Millisecond, 5 * time.Second
	for start := time.Now(); time.Since(start) < limit && ctx.Err() == nil; time.Sleep(pause) {
		presented, err := env.fetchCertificate(ctx, h.ServerName())
		if err != nil {
			return
		}
		roots := env.server.RootsWith(env.adoptConfiguration(ctx, h))
		_, err = presented.Verify(x509.VerifyOptions{Roots: roots})
		if !errors.As(err, new(x509.UnknownAuthorityError)) {
			return
		}
	}
}

// findCertificate requests the server's certificate for serverName, which API servers use. If that
// certificate is not valid for the name, it tries the host of the configured URL too. It returns
// the first certificate if none is valid.
func (env *testEnv) findCertificate(ctx context.Context, serverName string) Certificate {
	first := Certificate{ServerName: serverName}
	for i, name := range []string{serverName, env.server.URLHost} {
		if name == "" {
			continue
		}
		presented, err := env.fetchCertificate(ctx, name)
		certificate := Certificate{
			ServerName: name, X509: presented,
			MadeByGatehouse: err == nil && presented.CheckSignatureFrom(env.authority.Certificate) == nil,
		}
		if err == nil && presented.VerifyHostname(name) == nil {
			return certificate
		}
		if i == 0 || first.ServerName == "" {
			first = certificate
		}
	}
	return first
}

// fetchCertificate returns the certificate that the server presents to clients that request the
// name serverName.
func (env *testEnv) fetchCertificate(ctx context.Context, serverName string) (*x509.Certificate, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	// Accept every certificate, because rules check it later.
	dialer := &tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true, ServerName: serverName}}
	connection, err := dialer.DialContext(ctx, "tcp", env.server.Address)
	if err != nil {
		return nil, err
	}
	defer connection.Close()
	return connection.(*tls.Conn).ConnectionState().PeerCertificates[0], nil
}
