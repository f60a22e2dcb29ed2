package certmanager

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"
)

// Keystore is spec.keystores.pkcs12 or spec.keystores.jks of a Certificate.
type Keystore struct {
	Create            bool   `json:"create"`
	Password          string `json:"password"`
	PasswordSecretRef struct {
		Name string `json:"name"`
		Key  string `json:"key"`
	} `json:"passwordSecretRef"`
	// Profile selects the ciphers of PKCS #12. Alias is the name of the key in JKS.
	Profile string `json:"profile"`
	Alias   string `json:"alias"`
}

// password returns the password of the stores, or an error that says what is missing.
func (k Keystore) password(readSecret func(string) map[string][]byte) ([]byte, error) {
	ref := k.PasswordSecretRef
	switch {
	case ref.Name == "" && k.Password == "":
		return nil, errors.New("its Certificate has neither passwordSecretRef nor password")
	case ref.Name == "":
		return []byte(k.Password), nil
	}
	password := readSecret(ref.Name)[ref.Key]
	if len(password) == 0 {
		return nil, fmt.Errorf("the manifests lack their password, the key %s of the Secret %s", ref.Key, ref.Name)
	}
	return password, nil
}

// storeEncoder returns a keystore and a truststore in one format.
type storeEncoder func(settings Keystore, password []byte) (keystore, truststore []byte, err error)

// addStores adds keystore.EXTENSION and truststore.EXTENSION if the settings ask for them.
func (s *Secret) addStores(
	extension string, settings Keystore, encode storeEncoder, readSecret func(string) map[string][]byte,
) error {
	if !settings.Create {
		return nil
	}
	password, err := settings.password(readSecret)
	if err != nil {
		s.Omitted = append(s.Omitted, fmt.Sprintf("keystore.%s and truststore.%[1]s, because %v", extension, err))
		return nil
	}
	keystore, truststore, err := encode(settings, password)
	if err != nil {
		return fmt.Errorf("make keystore.%s: %w", extension, err)
	}
	s.Data["keystore."+extension], s.Data["truststore."+extension] = keystore, truststore
	s.Confidential = append(s.Confidential, keystore, truststore, password)
	return nil
}

// storeContent is what a keystore contains. A truststore has only ca.
type storeContent struct {
	key             crypto.Signer
	certificate, ca *x509.Certificate
}

// defaultProfile replaces cert-manager's default, which the libraries of this machine may reject even
// if those in the webhook's image accept it.
const (
	defaultProfile = "LegacyDES"
	profileNote    = "a keystore.p12 with the profile " + defaultProfile + "; in a cluster, it has LegacyRC2, which " +
		"OpenSSL 3 rejects, unless the Certificate sets spec.keystores.pkcs12.profile"
)

// profiles returns the encoder for each value of Keystore.Profile.
func profiles() map[string]*pkcs12.Encoder {
	return map[string]*pkcs12.Encoder{
		"LegacyRC2": pkcs12.LegacyRC2, "LegacyDES": pkcs12.LegacyDES,
		"Modern2023": pkcs12.Modern2023, "Modern2026": pkcs12.Modern2026,
	}
}

func (c storeContent) pkcs12(settings Keystore, password []byte) (keystore, truststore []byte, err error) {
	encoder, authorities := profiles()[cmp.Or(settings.Profile, defaultProfile)], []*x509.Certificate{c.ca}
	keystore, err = encoder.Encode(c.key, c.certificate, authorities, string(password))
	if err != nil {
		return nil, nil, err
	}
	truststore, err = encoder.EncodeTrustStore(authorities, string(password))
	return keystore, truststore, err
}

func (c storeContent) jks(settings Keystore, password []byte) (keystore, truststore []byte, err error) {
	key, err := x509.MarshalPKCS8PrivateKey(c.key)
	if err != nil {
		return nil, nil, err
	}
	trusted := jks.TrustedCertificateEntry{
		CreationTime: time.Now(), Certificate: jks.Certificate{Type: "X509", Content: c.ca.Raw},
	}
	private := jks.PrivateKeyEntry{
		CreationTime: time.Now(), PrivateKey: key,
		CertificateChain: []jks.Certificate{{Type: "X509", Content: c.certificate.Raw}},
	}
	store := jks.New()
	var withKey, withoutKey bytes.Buffer
	err = errors.Join(
		store.SetTrustedCertificateEntry("ca", trusted),
		store.Store(&withoutKey, password),
		store.SetPrivateKeyEntry(cmp.Or(settings.Alias, "certificate"), private, password),
		store.Store(&withKey, password),
	)
	return withKey.Bytes(), withoutKey.Bytes(), err
}
