package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"time"

	"k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"
)

// Certificates are valid for a year. Their validity starts a day in the past, because clocks can
// differ between machines.
const (
	validBefore = 24 * time.Hour
	validAfter  = 365 * 24 * time.Hour
)

// Authority is a certificate authority.
type Authority struct {
	// Certificate is the self-signed certificate of the authority.
	Certificate *x509.Certificate
	key         crypto.Signer
}

// NewAuthority creates a certificate authority. The name, such as gatehouse-webhooks, is the common
// name of its certificate.
func NewAuthority(name string) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("create the key of the certificate authority %s: %w", name, err)
	}
	return NewAuthorityWithKey(name, key)
}

// NewAuthorityWithKey creates a certificate authority with an existing key. A client that trusts an
// earlier authority with the same name and key also trusts this one.
func NewAuthorityWithKey(name string, key crypto.Signer) (*Authority, error) {
	config := cert.Config{CommonName: name, NotBefore: time.Now().Add(-validBefore)}
	certificate, err := cert.NewSelfSignedCACert(config, key)
	if err != nil {
		return nil, fmt.Errorf("create the certificate authority %s: %w", name, err)
	}
	return &Authority{Certificate: certificate, key: key}, nil
}

// PEM returns the certificate of the authority in PEM format, as in the field caBundle of a webhook.
func (a *Authority) PEM() []byte { return encode(a.Certificate.Raw) }

// Pool returns a pool that contains only the certificate of the authority.
func (a *Authority) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(a.Certificate)
	return pool
}

// Server creates a certificate for a server with these names and IP addresses.
func (a *Authority) Server(hosts ...string) (tls.Certificate, error) {
	return a.Sign(ServerTemplate(hosts...))
}

// Client creates a certificate for a Kubernetes user and the user's groups.
func (a *Authority) Client(user string, groups ...string) (tls.Certificate, error) {
	return a.Sign(&x509.Certificate{
		Subject:     pkix.Name{CommonName: user, Organization: groups},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
}

// ServerTemplate returns the template that Authority.Server signs.
func ServerTemplate(hosts ...string) *x509.Certificate {
	template := &x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	for i, host := range hosts {
		if i == 0 {
			template.Subject.CommonName = host
		}
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return template
}

// Sign creates a key and a certificate for it. The template needs no serial number and no key usage.
// If NotAfter is zero, the certificate is valid for a year.
func (a *Authority) Sign(template *x509.Certificate) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("create a key for %s: %w", template.Subject, err)
	}
	return a.SignWithKey(template, key)
}

// SignWithKey is like Sign for an existing key.
func (a *Authority) SignWithKey(template *x509.Certificate, key crypto.Signer) (_ tls.Certificate, err error) {
	fail := func(err error) (tls.Certificate, error) {
		return tls.Certificate{}, fmt.Errorf("create a certificate for %s: %w", template.Subject, err)
	}
	complete := *template
	if complete.SerialNumber, err = rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127)); err != nil {
		return fail(err)
	}
	complete.KeyUsage |= x509.KeyUsageDigitalSignature
	if complete.NotAfter.IsZero() {
		now := time.Now()
		complete.NotBefore, complete.NotAfter = now.Add(-validBefore), now.Add(validAfter)
	}
	der, err := x509.CreateCertificate(rand.Reader, &complete, a.Certificate, key.Public(), a.key)
	if err != nil {
		return fail(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return fail(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, nil
}

// Encode returns a certificate and its key in PEM format, as in the files tls.crt and tls.key. The
// key is in PKCS #8, which more libraries can read than the format of its algorithm.
func Encode(pair tls.Certificate) (certificate, key []byte, err error) {
	der, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		return nil, nil, fmt.Errorf("encode the key of a certificate: %w", err)
	}
	key = pem.EncodeToMemory(&pem.Block{Type: keyutil.PrivateKeyBlockType, Bytes: der})
	return encode(pair.Certificate[0]), key, nil
}

func encode(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: cert.CertificateBlockType, Bytes: der})
}
