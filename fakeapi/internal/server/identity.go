package server

import (
	"crypto/tls"
	"encoding/pem"

	"k8s.io/client-go/util/cert"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
)

// Identity has the certificate authority of one server and its TLS configuration.
type Identity struct {
	authority *certs.Authority
	tls       *tls.Config
	// trusted are the certificates, in PEM format, that clients need to verify the server.
	trusted []byte
}

// NewIdentity returns an identity. If config is nil, the authority signs a serving certificate, which is
// valid for the host, a name or an IP address, and for localhost.
func NewIdentity(host string, authority *certs.Authority, config *tls.Config) (*Identity, error) {
	identity := &Identity{authority: authority, tls: config}
	if config != nil {
		for _, pair := range config.Certificates {
			last := pair.Certificate[len(pair.Certificate)-1]
			identity.trusted = append(identity.trusted,
				pem.EncodeToMemory(&pem.Block{Type: cert.CertificateBlockType, Bytes: last})...)
		}
		return identity, nil
	}
	hosts := []string{
		"kubernetes.default.svc", "kubernetes.default", "kubernetes", "localhost", "127.0.0.1", "::1",
	}
	if host != "" {
		hosts = append(hosts, host)
	}
	serving, err := authority.Server(hosts...)
	identity.tls = &tls.Config{Certificates: []tls.Certificate{serving}}
	identity.trusted = authority.PEM()
	return identity, err
}

// CertificateAuthority returns the certificate, in PEM format, of the authority that signs client
// certificates.
func (i *Identity) CertificateAuthority() []byte { return i.authority.PEM() }

// Trusted returns the certificates, in PEM format, that clients need to verify the server.
func (i *Identity) Trusted() []byte { return i.trusted }

// ClientCertificate returns a new client certificate and its key in PEM format.
func (i *Identity) ClientCertificate(user string, groups []string) (certificate, key []byte, err error) {
	pair, err := i.authority.Client(user, groups...)
	if err != nil {
		return nil, nil, err
	}
	return certs.Encode(pair)
}

// tlsConfig returns the TLS configuration of the server. Client certificates are optional. If a
// certificate is invalid, the connection still succeeds, and the authenticator rejects the requests
// with 401. The handshake does not list the accepted CAs, because clients would then withhold
// certificates of other CAs, which fakeapi.Access.Authenticator may accept.
func (i *Identity) tlsConfig() *tls.Config {
	config := i.tls.Clone()
	config.MinVersion = max(config.MinVersion, tls.VersionTLS12)
	config.ClientAuth = tls.RequestClientCert
	// HTTP/1.1 needs less CPU time for a request, but with HTTP/2 all watches share a connection.
	config.NextProtos = []string{"h2", "http/1.1"}
	return config
}
