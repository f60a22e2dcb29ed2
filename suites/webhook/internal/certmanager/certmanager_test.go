package certmanager_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"sigs.k8s.io/yaml"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/certmanager"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, spec string) (*certmanager.Spec, error) {
	var certificate map[string]any
	check(t, yaml.Unmarshal([]byte("spec: {"+spec+"}"), &certificate))
	return certmanager.Read(certificate)
}

// issue returns the Secret for the fields of a spec, and its key pair. The only other Secret is "store".
func issue(t *testing.T, fields string) (*certmanager.Secret, tls.Certificate) {
	t.Helper()
	spec, err := read(t, fields)
	check(t, err)
	authority, err := certs.NewAuthority("test")
	check(t, err)
	secret, err := spec.Issue(authority, certs.ServerTemplate("hook.shop.svc"), func(name string) map[string][]byte {
		return map[string]map[string][]byte{"store": {"password": []byte("from-a-secret")}}[name]
	})
	check(t, err)
	pair, err := tls.X509KeyPair(secret.Data["tls.crt"], secret.Data["tls.key"])
	check(t, err)
	return secret, pair
}

func TestKeys(t *testing.T) {
	for fields, want := range map[string]string{
		"":                            "RSA 2048 as RSA PRIVATE KEY",
		"size: 3072, encoding: PKCS8": "RSA 3072 as PRIVATE KEY",
		"algorithm: ECDSA":            "ECDSA 256 as EC PRIVATE KEY",
		"algorithm: ECDSA, size: 384, encoding: PKCS8": "ECDSA 384 as PRIVATE KEY",
		"algorithm: Ed25519, size: 1, encoding: PKCS1": "Ed25519 0 as PRIVATE KEY",
	} {
		secret, pair := issue(t, "privateKey: {"+fields+"}")
		size := 0
		switch key := pair.PrivateKey.(type) {
		case *rsa.PrivateKey:
			size = key.N.BitLen()
		case *ecdsa.PrivateKey:
			size = key.Params().BitSize
		}
		block, _ := pem.Decode(secret.Data["tls.key"])
		if got := fmt.Sprintf("%s %d as %s", pair.Leaf.PublicKeyAlgorithm, size, block.Type); got != want {
			t.Errorf("%s: got %s, want %s", fields, got, want)
		}
	}
}

const quickKey = "privateKey: {algorithm: ECDSA}, "

func TestPKCS12(t *testing.T) {
	for fields, password := range map[string]string{
		"passwordSecretRef: {name: store, key: password}": "from-a-secret",
		"password: literal, profile: Modern2023":          "literal",
	} {
		secret, pair := issue(t, quickKey+"keystores: {pkcs12: {create: true, "+fields+"}}")
		key, certificate, chain, err := pkcs12.DecodeChain(secret.Data["keystore.p12"], password)
		check(t, err)
		trusted, err := pkcs12.DecodeTrustStore(secret.Data["truststore.p12"], password)
		check(t, err)
		check(t, certificate.CheckSignatureFrom(trusted[0]))
		if !key.(*ecdsa.PrivateKey).Equal(pair.PrivateKey) || !certificate.Equal(pair.Leaf) || !chain[0].Equal(trusted[0]) {
			t.Errorf("%s: the keystore differs from the PEM files", fields)
		}
		if hasProfile := strings.Contains(fields, "profile"); hasProfile != (secret.Substitute == "") {
			t.Errorf("%s: got the note %q, want one only for the default profile", fields, secret.Substitute)
		}
	}
}

func TestJKS(t *testing.T) {
	for fields, alias := range map[string]string{"": "certificate", "alias: hook": "hook"} {
		secret, pair := issue(t, quickKey+"keystores: {jks: {create: true, password: short, "+fields+"}}")
		keystore, truststore := jks.New(), jks.New()
		check(t, keystore.Load(bytes.NewReader(secret.Data["keystore.jks"]), []byte("short")))
		check(t, truststore.Load(bytes.NewReader(secret.Data["truststore.jks"]), []byte("short")))
		entry, err := keystore.GetPrivateKeyEntry(alias, []byte("short"))
		check(t, err)
		if !bytes.Equal(entry.CertificateChain[0].Content, pair.Leaf.Raw) {
			t.Error("the keystore has another certificate than tls.crt")
		}
		if got := truststore.Aliases(); !slices.Equal(got, []string{"ca"}) {
			t.Errorf("the truststore has %q, want only the CA", got)
		}
	}
}

func TestFilesOfSecret(t *testing.T) {
	const usual = "ca.crt tls.crt tls.key"
	for fields, want := range map[string]struct{ keys, omitted string }{
		"keystores: {pkcs12: {create: false, password: a}}": {keys: usual},
		"keystores: {jks: {create: true}}":                  {usual, "neither passwordSecretRef nor password"},
		"keystores: {pkcs12: {create: true, passwordSecretRef: {name: absent, key: a}}}": {
			usual, "truststore.p12, because the manifests lack their password, the key a of the Secret absent",
		},
		"additionalOutputFormats: [{type: DER}, {type: CombinedPEM}]": {
			keys: "ca.crt key.der tls-combined.pem tls.crt tls.key",
		},
	} {
		secret, _ := issue(t, quickKey+fields)
		keys, omitted := strings.Join(slices.Sorted(maps.Keys(secret.Data)), " "), strings.Join(secret.Omitted, "; ")
		if keys != want.keys || !strings.HasSuffix(omitted, want.omitted) || (omitted == "") != (want.omitted == "") {
			t.Errorf("%s: got %q without %q, want %+v", fields, keys, omitted, want)
		}
	}
}

func TestInvalidSpec(t *testing.T) {
	for fields, want := range map[string]string{
		"privateKey: {size: 1000000}":                 "spec.privateKey.size: Invalid value: 1000000: use 2048 to 8192",
		"privateKey: {size: 1024}":                    "use 2048 to 8192",
		"privateKey: {algorithm: ECDSA, size: 2048}":  "use 256, 384 or 521",
		"privateKey: {size: large}":                   "spec.privateKey.size",
		"privateKey: {algorithm: rsa}":                `spec.privateKey.algorithm: Unsupported value: "rsa"`,
		"privateKey: {encoding: DER}":                 `supported values: "PKCS1", "PKCS8"`,
		"keystores: {pkcs12: {profile: Modern}}":      "spec.keystores.pkcs12.profile",
		"additionalOutputFormats: [{type: Combined}]": "spec.additionalOutputFormats[0].type",
	} {
		if _, err := read(t, fields); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %q", fields, err, want)
		}
	}
}
