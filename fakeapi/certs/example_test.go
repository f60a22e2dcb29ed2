package certs_test

import (
	"crypto/x509"
	"fmt"
	"log"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
)

// This example makes the certificate of a webhook server.
func Example() {
	authority, err := certs.NewAuthority("test")
	if err != nil {
		log.Fatal(err)
	}
	pair, err := authority.Server("webhook.default.svc")
	if err != nil {
		log.Fatal(err)
	}
	// authority.PEM() is the caBundle of a webhook configuration.
	_, err = pair.Leaf.Verify(x509.VerifyOptions{DNSName: "webhook.default.svc", Roots: authority.Pool()})
	fmt.Println(err)
	// Output: <nil>
}
