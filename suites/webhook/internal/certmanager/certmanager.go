// Package certmanager makes the data that cert-manager writes into the Secret of a Certificate: a
// key, its certificate, and keystores. Call [Read], and then [Spec.Issue].
//
// See https://cert-manager.io/docs/reference/api-docs/#cert-manager.io/v1.CertificateSpec.
package certmanager

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/client-go/util/keyutil"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// Spec has the fields of a Certificate's spec that determine the formats in its Secret.
type Spec struct {
	PrivateKey privateKey `json:"privateKey"`
	Keystores  struct {
		PKCS12 Keystore `json:"pkcs12"`
		JKS    Keystore `json:"jks"`
	} `json:"keystores"`
	AdditionalOutputFormats []struct {
		Type string `json:"type"`
	} `json:"additionalOutputFormats"`
}

type privateKey struct {
	Algorithm string `json:"algorithm"`
	Size      int    `json:"size"` // in bits
	Encoding  string `json:"encoding"`
}

// Read returns the Spec of a Certificate. For a value that cert-manager would reject, the error names
// the field.
func Read(certificate map[string]any) (*Spec, error) {
	spec, path := &Spec{}, field.NewPath("spec")
	if err := manifest.Decode(certificate["spec"], spec, "spec"); err != nil {
		return nil, err
	}
	errs := []error{
		spec.PrivateKey.validate(path.Child("privateKey")),
		oneOf(path.Child("keystores", "pkcs12", "profile"), spec.Keystores.PKCS12.Profile,
			slices.Sorted(maps.Keys(profiles()))...),
	}
	for i, format := range spec.AdditionalOutputFormats {
		errs = append(errs, oneOf(path.Child("additionalOutputFormats").Index(i).Child("type"), format.Type,
			"CombinedPEM", "DER"))
	}
	return spec, errors.Join(errs...)
}

// oneOf returns an error unless an optional field is absent or has a supported value.
func oneOf(path *field.Path, value string, supported ...string) error {
	if value == "" || slices.Contains(supported, value) {
		return nil
	}
	return field.NotSupported(path, value, supported)
}

const minRSASize, maxRSASize = 2048, 8192

// curve returns the curve for an ECDSA key, or nil if the size is invalid.
func (k privateKey) curve() elliptic.Curve {
	curves := map[int]elliptic.Curve{256: elliptic.P256(), 384: elliptic.P384(), 521: elliptic.P521()}
	return curves[cmp.Or(k.Size, 256)]
}

func (k privateKey) validate(path *field.Path) error {
	isRSA := cmp.Or(k.Algorithm, "RSA") == "RSA"
	switch {
	case isRSA && k.Size != 0 && (k.Size < minRSASize || k.Size > maxRSASize):
		return field.Invalid(path.Child("size"), k.Size, fmt.Sprintf("use %d to %d for RSA", minRSASize, maxRSASize))
	case k.Algorithm == "ECDSA" && k.curve() == nil:
		return field.Invalid(path.Child("size"), k.Size, "use 256, 384 or 521 for ECDSA")
	}
	return errors.Join(
		oneOf(path.Child("algorithm"), k.Algorithm, "ECDSA", "Ed25519", "RSA"),
		oneOf(path.Child("encoding"), k.Encoding, "PKCS1", "PKCS8"),
	)
}

func (k privateKey) generate() (crypto.Signer, error) {
	switch k.Algorithm {
	case "ECDSA":
		return ecdsa.GenerateKey(k.curve(), rand.Reader)
	case "Ed25519":
		_, key, err := ed25519.GenerateKey(rand.Reader)
		return key, err
	}
	return rsa.GenerateKey(rand.Reader, cmp.Or(k.Size, minRSASize))
}

// encode returns the content of tls.key. The default encoding, PKCS1, means the algorithm's own
// format. Ed25519 has none.
func (k privateKey) encode(key crypto.Signer) ([]byte, error) {
	if k.Encoding != "PKCS8" && k.Algorithm != "Ed25519" {
		return keyutil.MarshalPrivateKeyToPEM(key)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: keyutil.PrivateKeyBlockType, Bytes: der}), err
}

// Secret is the content of a Certificate's Secret.
type Secret struct {
	// Data maps keys, such as tls.crt, to their content.
	Data map[string][]byte
	// Confidential are the keystores in Data, and their passwords.
	Confidential [][]byte
	// Omitted explains each keystore that Data lacks because its password is unknown.
	Omitted []string
	// Substitute describes a file that cert-manager would write in another way, or is "".
	Substitute string
}

// Issue makes a new key, and a certificate for it from a template. readSecret returns the data of a
// Secret in the Certificate's namespace, or nil if it does not exist.
func (s *Spec) Issue(
	authority *certs.Authority, template *x509.Certificate, readSecret func(name string) map[string][]byte,
) (*Secret, error) {
	key, err := s.PrivateKey.generate()
	if err != nil {
		return nil, fmt.Errorf("generate a key: %w", err)
	}
	keyPEM, err := s.PrivateKey.encode(key)
	if err != nil {
		return nil, fmt.Errorf("encode the key: %w", err)
	}
	pair, err := authority.SignWithKey(template, key)
	if err != nil {
		return nil, err
	}
	certificatePEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Leaf.Raw})
	secret := &Secret{Data: map[string][]byte{"tls.key": keyPEM, "tls.crt": certificatePEM, "ca.crt": authority.PEM()}}
	for _, format := range s.AdditionalOutputFormats {
		switch format.Type {
		case "DER":
			block, _ := pem.Decode(keyPEM)
			secret.Data["key.der"] = block.Bytes
		case "CombinedPEM":
			secret.Data["tls-combined.pem"] = bytes.Join([][]byte{keyPEM, certificatePEM}, []byte("\n"))
		}
	}
	content := storeContent{key: key, certificate: pair.Leaf, ca: authority.Certificate}
	err = errors.Join(
		secret.addStores("p12", s.Keystores.PKCS12, content.pkcs12, readSecret),
		secret.addStores("jks", s.Keystores.JKS, content.jks, readSecret),
	)
	if secret.Data["keystore.p12"] != nil && s.Keystores.PKCS12.Profile == "" {
		secret.Substitute = profileNote
	}
	return secret, err
}
