package webhook_test

import (
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

const storePassword = "Correct-Horse-7"

// serveWithKeystore serves like a program in Java. It reads its keystore for each connection.
func serveWithKeystore(address, file string, handler http.Handler) error {
	load := func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		store, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		key, leaf, _, err := pkcs12.DecodeChain(store, storePassword)
		if err != nil {
			return nil, fmt.Errorf("the keystore begins with %.10q: %w", store, err)
		}
		return &tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: key}, nil
	}
	if _, err := load(nil); err != nil {
		return err
	}
	server := &http.Server{Addr: address, Handler: handler, TLSConfig: &tls.Config{GetCertificate: load}}
	return server.ListenAndServeTLS("", "")
}

// quoteKeystore returns a text with a keystore and its password.
func quoteKeystore(file string) string {
	store, _ := os.ReadFile(file) // the test fails without it
	return fmt.Sprintf("password=%s store=%s.", storePassword, base64.StdEncoding.EncodeToString(store))
}

// withCertificate returns the operator with a keystore as its key, and a Certificate with some fields.
func withCertificate(mode, fields string) operator {
	return operator{mode: mode, key: "keystore.p12", certManager: "kind: Certificate, spec: {" + fields + "}"}
}

const withKeystore = "secretName: certs, keystores: {pkcs12: {create: true, password: " + storePassword + "}}"

func TestKeystoreIsRenewed(t *testing.T) {
	t.Parallel()
	o := withCertificate("", withKeystore).options(t)
	o.Focus = "cert-rotation"
	wantMatches(t, text(check(t, o)), map[string]int{"^passed: checked 1 of 1 rule": 1})
}

func TestKeystoreIsRedacted(t *testing.T) {
	t.Parallel()
	o := withCertificate("quotes-keystore", withKeystore).options(t)
	o.Reports, o.Inputs = output.Files{Dir: filepath.Join(t.TempDir(), "out")}, 1
	got := allText(check(t, o)) + filesIn(t, o.Reports.Dir)
	if !strings.Contains(got, "password=[redacted] store=[redacted].") ||
		strings.Contains(got, storePassword) || strings.Contains(got, "store=MII") {
		t.Errorf("want the password and the keystore redacted, got:\n%.5000s", got)
	}
}

func TestMissingKeystoreIsExplained(t *testing.T) {
	t.Parallel()
	const withoutPassword = "secretName: certs, keystores: {pkcs12: {create: true, passwordSecretRef: {name: a, key: b}}}"
	for fields, want := range map[string]string{
		"secretName: other": "the Secret certs lacks keystore.p12, because no Certificate asks for that",
		"secretName: certs": "the Secret certs lacks keystore.p12, because no Certificate asks for that",
		withoutPassword:     "because the manifests lack their password, the key b of the Secret a",
	} {
		_, err := webhook.Check(t.Context(), withCertificate("", fields).options(t))
		wantMatches(t, fmt.Sprint(err), map[string]int{want: 1, "keystore.p12: no such file": 1})
	}
}

func TestInvalidCertificateIsBadInput(t *testing.T) {
	t.Parallel()
	_, err := webhook.Check(t.Context(), withCertificate("", "secretName: certs, privateKey: {size: 100000}").options(t))
	const want = `colors.yaml:\d+.*Certificate shop/operator: spec.privateKey.size`
	wantMatches(t, fmt.Sprint(err), map[string]int{want: 1})
	if _, isBadInput := errors.AsType[*reports.InputError](err); !isBadInput {
		t.Errorf("got %v, want an InputError", err)
	}
}
