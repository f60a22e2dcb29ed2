package lint_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/util/cert"

	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
)

// TestWhichCertificatesCount changes manifests whose webhook serves no valid certificate.
func TestWhichCertificatesCount(t *testing.T) {
	const secret = "{apiVersion: v1, kind: Secret, metadata: {name: certs, namespace: ns}, type: kubernetes.io/tls, " +
		"stringData: {tls.crt: none, tls.key: none}}"
	const signedByCA = `
{apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {name: webhook, namespace: ns}, spec: {isCA: true}}
---
{apiVersion: cert-manager.io/v1, kind: Issuer, metadata: {name: self, namespace: ns}, spec: {selfSigned: {}}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: server, namespace: ns}
spec: {secretName: certs, dnsNames: [%s], %s}`
	text := strings.NewReplacer("RULE", anyRule, "FIELDS", "").Replace(base) + server + "---\n" + secret
	for name, test := range map[string]struct {
		old, new   string
		isReported bool
	}{
		"unchanged":               {"", "", true},
		"of another type":         {"kubernetes.io/tls", "Opaque", true},
		"without a namespace":     {"name: certs, namespace: ns", "name: certs", true},
		"in another namespace":    {"name: certs, namespace: ns", "name: certs, namespace: other", false},
		"in no volume":            {"secretName: certs", "secretName: others", false},
		"not mounted":             {"[{name: certs}]", "[]", false},
		"empty":                   {"none", `""`, false},
		"signed by the CA":        {secret, fmt.Sprintf(signedByCA, "webhook.ns.svc", "issuerRef: {name: ca}"), false},
		"signed for another name": {secret, fmt.Sprintf(signedByCA, "other.ns.svc", ""), true},
		"not signed by the CA":    {secret, fmt.Sprintf(signedByCA, "webhook.ns.svc", "issuerRef: {name: self}"), true},
		"a CA for another name":   {secret, fmt.Sprintf(signedByCA, "other.ns.svc", "isCA: true"), true},
	} {
		findings := lint.Check(parse(t, strings.ReplaceAll(text, test.old, test.new)), time.Now())
		isAboutNames := func(f lint.Finding) bool { return f.Rule == "contract.registration.certificate-names" }
		if got := slices.ContainsFunc(findings, isAboutNames); got != test.isReported {
			t.Errorf("%s: reported %t, want %t", name, got, test.isReported)
		}
	}
}

// TestIssuer tests that the caBundle verifies the certificate that the webhook's pods use.
func TestIssuer(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	issuer, err := cert.NewSelfSignedCACert(cert.Config{CommonName: "issuer"}, key)
	if err != nil {
		t.Fatal(err)
	}
	// Some programs make a certificate that is valid earlier than its issuer.
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		SerialNumber: big.NewInt(2), DNSNames: []string{"webhook.ns.svc"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
	}, issuer, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	other, _, err := cert.GenerateSelfSignedCertKey("webhook.ns.svc", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	encode := func(der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}) }
	secret := fmt.Sprintf("\n---\napiVersion: v1\nkind: Secret\nmetadata: {name: certs, namespace: ns}\n"+
		"data: {tls.crt: %s, tls.key: bm9uZQ==}\n", base64.StdEncoding.EncodeToString(encode(der)))
	for name, test := range map[string]struct {
		caBundle []byte
		want     bool
	}{"of its issuer": {encode(issuer.Raw), false}, "of another one": {other, true}} {
		text := strings.NewReplacer("RULE", anyRule, "FIELDS", "",
			", annotations: {cert-manager.io/inject-ca-from: ns/webhook}", "",
			"path: /validate}", "path: /validate}, caBundle: "+base64.StdEncoding.EncodeToString(test.caBundle),
		).Replace(base)
		got := slices.ContainsFunc(lint.Check(parse(t, text+server+secret), time.Now()), func(f lint.Finding) bool {
			return f.Rule == "contract.registration.certificate-names"
		})
		if got != test.want {
			t.Errorf("caBundle %s: reported %t, want %t", name, got, test.want)
		}

		// Beside an absent Secret, a certificate for another name counts only if the caBundle is for it.
		renamed := strings.NewReplacer("namespace: ns", "namespace: other",
			"[{name: certs}]", "[{name: certs}, {name: b}]",
			"volumes: [", "volumes: [{name: b, secret: {secretName: absent}}, ").Replace(text + server + secret)
		got = strings.Contains(fmt.Sprint(lint.Check(parse(t, renamed), time.Now())), "not valid for webhook.other.svc")
		if got == test.want {
			t.Errorf("caBundle %s, with another name: reported %t", name, got)
		}
	}
}

// API servers reject RSA keys with fewer than 1,024 bits.
func TestShortKey(t *testing.T) {
	signer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{DNSNames: []string{"webhook.ns.svc"}, NotAfter: time.Now().AddDate(1, 0, 0)}
	for bits, want := range map[int]bool{1023: true, 1024: false} {
		key := &rsa.PublicKey{N: new(big.Int).SetBit(big.NewInt(1), bits-1, 1), E: 65537}
		der, err := x509.CreateCertificate(rand.Reader, template, template, key, signer)
		if err != nil {
			t.Fatal(err)
		}
		secret := fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, metadata: {name: certs, namespace: ns}, "+
			"stringData: {tls.crt: %q}}", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
		text := strings.NewReplacer("RULE", anyRule, "FIELDS", "").Replace(base) + server + secret
		if got := strings.Contains(fmt.Sprint(lint.Check(parse(t, text), time.Now())), "has an RSA key"); got != want {
			t.Errorf("%d bits: reported %t, want %t", bits, got, want)
		}
	}
}

func TestEachContainerHasItsOwnCertificate(t *testing.T) {
	const pod = `
apiVersion: v1
kind: Pod
metadata: {name: both, namespace: ns, labels: {app: both}}
spec:
  containers:
  - {name: a, ports: [{name: a, containerPort: 8443}], volumeMounts: [{name: a}]}
  - {name: b, ports: [{name: b, containerPort: 9443}], volumeMounts: [{name: b}]}
  volumes: [{name: a, secret: {secretName: a}}, {name: b, secret: {secretName: b}}]`
	const objects = `
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: %[1]s}
webhooks: [{name: %[1]s.example.com, clientConfig: {service: {name: %[1]s, namespace: ns}}}]
---
{apiVersion: v1, kind: Service, metadata: {name: %[1]s, namespace: ns},
  spec: {selector: {app: both}, ports: [{port: 443, targetPort: %[1]s}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: %[1]s, namespace: ns}, stringData: {tls.crt: %[2]q, tls.key: a}}`
	webhook := func(name, host string) string {
		certificate, _, err := cert.GenerateSelfSignedCertKey(host, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf(objects, name, certificate)
	}
	for host, want := range map[string]string{"b.ns.svc": "", "a.ns.svc": "Secret ns/b"} {
		got := ""
		for _, f := range lint.Check(parse(t, pod+webhook("a", "a.ns.svc")+webhook("b", host)), time.Now()) {
			if f.Rule == "contract.registration.certificate-names" {
				secret, _, _ := strings.Cut(f.Message, ":")
				got += secret
			}
		}
		if got != want {
			t.Errorf("the second container has a certificate for %s: got findings for %q, want %q", host, got, want)
		}
	}
}
