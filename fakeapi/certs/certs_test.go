package certs_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
)

func TestServer(t *testing.T) {
	authority, err := certs.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	pair, err := authority.Server("webhook.default.svc", "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	certificate, key, err := certs.Encode(pair)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.HasPrefix(key, []byte("-----BEGIN PRIVATE KEY-----")) {
		t.Errorf("the key is not in PKCS #8: %.40s", key)
	}
	read, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		t.Fatal(err)
	}
	for name, valid := range map[string]bool{
		"webhook.default.svc": true, "127.0.0.1": true, "other.default.svc": false, "127.0.0.2": false,
	} {
		_, err := read.Leaf.Verify(x509.VerifyOptions{Roots: authority.Pool(), DNSName: name})
		if valid != (err == nil) {
			t.Errorf("%s: valid is %t: %v", name, !valid, err)
		}
	}
}
