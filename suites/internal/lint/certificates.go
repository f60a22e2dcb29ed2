package lint

import (
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/cert"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
)

// renewBefore is the shortest time for which a certificate should remain valid.
const renewBefore = 30 * 24 * time.Hour

// minRSABits is the shortest RSA key that counts as strong.
const minRSABits = 2048

// certificates checks the certificates that the webhook serves, and the one in its caBundle.
func (c *checker) certificates() {
	h := c.webhook
	for _, secret := range c.servedSecrets() {
		c.servingCertificate(secret)
	}
	c.requestedCertificate()
	if len(h.ClientConfig.CABundle) == 0 || c.injectsCABundle(h) { // an injected caBundle replaces this one
		return
	}
	if certificate, err := parseFirst(h.ClientConfig.CABundle); err != nil {
		c.report("ca-bundle", "clientConfig.caBundle", "caBundle does not contain a certificate: %v", err)
	} else if problem := c.whyRejected(certificate); problem != "" {
		c.report("certificate-names", "clientConfig.caBundle", "the certificate in caBundle %s", problem)
	}
}

// valueOf returns the value of a key in a Secret.
func valueOf(secret installation.Secret, key string) []byte {
	if text, isText := secret.StringData[key]; isText {
		return []byte(text)
	}
	return secret.Data[key]
}

// mountedSecrets returns the names of the Secrets that the container of the webhook mounts.
func (c *checker) mountedSecrets() (names []string) {
	for _, w := range c.set.WorkloadsOf(c.webhook.ClientConfig.Service) {
		mounts := c.set.ContainerOf(c.webhook, &w).VolumeMounts
		for _, volume := range w.Template.Spec.Volumes {
			isVolume := func(m corev1.VolumeMount) bool { return m.Name == volume.Name }
			for _, source := range installation.Projections(volume) {
				if source.Secret != nil && slices.ContainsFunc(mounts, isVolume) {
					names = append(names, source.Secret.Name)
				}
			}
		}
	}
	return names
}

// servedSecrets returns the mounted Secrets whose certificate the webhook may serve. If a
// certificate is valid for the webhook's server name, it returns only that Secret.
//
// A certificate for another name may be for metrics or for a database. So if another mounted Secret
// is missing or empty, and may get the right certificate later, such a certificate counts only if
// the webhook's caBundle verifies it.
func (c *checker) servedSecrets() (others []installation.Secret) {
	service, isFilledLater := c.webhook.ClientConfig.Service, false
	if service == nil {
		return nil
	}
	for _, name := range c.mountedSecrets() {
		i := slices.IndexFunc(c.set.Secrets, func(s installation.Secret) bool {
			return s.Namespace == service.Namespace && s.Name == name
		})
		if i < 0 {
			isFilledLater = true
			continue
		}
		secret := c.set.Secrets[i]
		isTLS, data := secret.Type == corev1.SecretTypeTLS, valueOf(secret, corev1.TLSCertKey)
		switch certificate, err := parseFirst(data); {
		case err == nil && certificate.VerifyHostname(c.webhook.ServerName()) == nil:
			return []installation.Secret{secret}
		case len(data) == 0:
			isFilledLater = isFilledLater || isTLS || len(secret.Data)+len(secret.StringData) == 0
		case isTLS || len(valueOf(secret, corev1.TLSPrivateKeyKey)) > 0:
			others = append(others, secret)
		}
	}
	if !isFilledLater {
		return others
	}
	return slices.DeleteFunc(others, func(secret installation.Secret) bool { // unless the caBundle was made for it
		data := valueOf(secret, corev1.TLSCertKey)
		certificate, err := parseFirst(data)
		return err != nil || certificate.DNSNames == nil ||
			!isTrusted(c.webhook.ClientConfig.CABundle, data, certificate)
	})
}

// isTrusted reports whether caBundle contains the authority that issued a certificate, directly or
// through the intermediates in data (PEM). It ignores validity periods.
func isTrusted(caBundle, data []byte, certificate *x509.Certificate) bool {
	roots, others := x509.NewCertPool(), x509.NewCertPool()
	roots.AppendCertsFromPEM(caBundle)
	others.AppendCertsFromPEM(data)
	_, err := certificate.Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: others, CurrentTime: certificate.NotBefore,
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return !errors.As(err, new(x509.UnknownAuthorityError))
}

// requestedCertificate checks the Certificate of cert-manager from which the webhook's caBundle comes.
func (c *checker) requestedCertificate() {
	const annotation = "cert-manager.io/inject-ca-from"
	name, isRequested := c.webhook.Annotations[annotation]
	if c.webhook.ClientConfig.Service == nil || !isRequested {
		return
	}
	server := c.webhook.ServerName()
	_, domain, _ := strings.Cut(server, ".")
	isForServer := func(requested installation.Certificate) bool {
		return slices.Contains(requested.DNSNames, server) || slices.Contains(requested.DNSNames, "*."+domain)
	}
	isNamed := func(requested installation.Certificate) bool { return requested.Name == name }
	i := slices.IndexFunc(c.set.Certificates, isNamed)
	other := slices.IndexFunc(c.set.Certificates, isForServer)
	if i >= 0 && c.set.Certificates[i].IsCA && !isForServer(c.set.Certificates[i]) {
		// The annotation names a CA, so the server's certificate is another Certificate.
		if other >= 0 && c.set.IsSelfSigned(c.set.Certificates[other]) {
			c.report("certificate-names", "clientConfig.caBundle", "the annotation %s names the CA %s, but the "+
				"Certificate of the Service, %s, is self-signed", annotation, name, c.set.Certificates[other].Name)
		}
		i = slices.IndexFunc(c.set.Certificates, func(served installation.Certificate) bool {
			return !served.IsCA || (served.DNSNames != nil && slices.Contains(c.mountedSecrets(), served.SecretName))
		})
		if i < 0 || other >= 0 {
			return
		}
		name = c.set.Certificates[i].Name
	}
	switch {
	case strings.Count(name, "/") != 1:
		c.report("certificate-names", "clientConfig.caBundle", "the annotation %s is %q, not NAMESPACE/CERTIFICATE, so "+
			"cert-manager sets no caBundle", annotation, name)
	case i < 0 && other >= 0:
		c.report("certificate-names", "clientConfig.caBundle", "the annotation %s names the Certificate %s, "+
			"which the manifests do not contain: the Certificate "+
			"of the Service is %s", annotation, name, c.set.Certificates[other].Name)
	case i >= 0 && !isForServer(c.set.Certificates[i]):
		c.report("certificate-names", "clientConfig.service", "the dnsNames of the Certificate %s are %q, without %s, the "+
			"name that API servers use", name, c.set.Certificates[i].DNSNames, server)
	}
}

// servingCertificate checks a certificate that the webhook's server presents.
func (c *checker) servingCertificate(secret installation.Secret) {
	problem := c.servingProblem(valueOf(secret, corev1.TLSCertKey))
	isReported := slices.ContainsFunc(c.findings, func(f Finding) bool { return f.Object == secret.Object.Position })
	if problem != "" && !isReported {
		const path = "data[tls.crt]"
		c.findings = append(c.findings, Finding{
			Rule: prefix + "certificate-names", Path: path,
			Object: secret.Object.Position, Position: installation.Locate(secret.Object, path),
			Message: fmt.Sprintf("Secret %s/%s: %s", secret.Namespace, secret.Name, problem),
		})
	}
}

// servingProblem returns why API servers reject a certificate in PEM format for the webhook, or "".
func (c *checker) servingProblem(data []byte) string {
	h := c.webhook
	certificate, err := parseFirst(data)
	if err != nil {
		return "tls.crt does not contain a certificate: " + err.Error()
	}
	if err := certificate.VerifyHostname(h.ServerName()); err != nil {
		return fmt.Sprintf("the certificate is not valid for %s, the name that API servers use: %v", h.ServerName(), err)
	}
	if bundle := h.ClientConfig.CABundle; len(bundle) > 0 && !c.injectsCABundle(h) &&
		!isTrusted(bundle, data, certificate) {
		return "the caBundle of " + h.Name + " does not contain the issuer of the certificate, so API servers reject it"
	}
	if problem := c.whyRejected(certificate); problem != "" {
		return "the certificate " + problem
	}
	return ""
}

// whyRejected returns why API servers reject a certificate for any server name: it has expired, is
// not valid yet, or has too short a key. Otherwise it returns "".
func (c *checker) whyRejected(certificate *x509.Certificate) string {
	const minAcceptedBits = 1024
	if c.now.After(certificate.NotAfter) || c.now.Before(certificate.NotBefore) {
		return ValidityProblem(certificate, c.now)
	}
	if key, isRSA := certificate.PublicKey.(*rsa.PublicKey); isRSA && key.N.BitLen() < minAcceptedBits {
		return StrengthProblem(certificate)
	}
	return ""
}

// parseFirst returns the first certificate in PEM data.
func parseFirst(data []byte) (*x509.Certificate, error) {
	certificates, err := cert.ParseCertsPEM(data) // with an error, it returns those before the broken one
	if len(certificates) == 0 {
		return nil, fmt.Errorf("use a certificate in PEM format: %w", err)
	}
	return certificates[0], nil
}

// ValidityProblem describes why a certificate is not valid at the time now, or that it expires
// within 30 days. It returns "" if there is no problem.
func ValidityProblem(certificate *x509.Certificate, now time.Time) string {
	switch left := certificate.NotAfter.Sub(now); {
	case now.Before(certificate.NotBefore):
		return "is not valid before " + certificate.NotBefore.Format(time.DateOnly)
	case left <= 0:
		return "expired on " + certificate.NotAfter.Format(time.DateOnly)
	case left < renewBefore:
		return fmt.Sprintf("expires on %s, in %d days", certificate.NotAfter.Format(time.DateOnly),
			int(left.Hours()/24))
	default:
		return ""
	}
}

// StrengthProblem describes why the key or the signature of a certificate is weak. It returns "" if
// both are strong.
func StrengthProblem(certificate *x509.Certificate) string {
	switch key := certificate.PublicKey.(type) {
	case *rsa.PublicKey:
		if key.N.BitLen() < minRSABits {
			return fmt.Sprintf("has an RSA key of %d bits: use at least %d bits", key.N.BitLen(), minRSABits)
		}
	case *ecdsa.PublicKey:
		if curve := key.Curve.Params(); curve.BitSize < 256 {
			return fmt.Sprintf("has a key of %d bits on %s: use at least 256 bits", curve.BitSize, curve.Name)
		}
	}
	switch certificate.SignatureAlgorithm {
	case x509.SHA1WithRSA, x509.ECDSAWithSHA1, x509.MD5WithRSA, x509.DSAWithSHA1:
		return fmt.Sprintf("is signed with %s: use SHA-256 or better", certificate.SignatureAlgorithm)
	}
	return ""
}
