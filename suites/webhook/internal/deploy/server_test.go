package deploy_test

import (
	"crypto/x509"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
)

// TestRootsWith tests that the system's authorities are used only if there are no other
// certificates.
func TestRootsWith(t *testing.T) {
	first, second := newAuthority(t), newAuthority(t)
	for _, test := range []struct {
		name                      string
		roots                     *x509.CertPool
		caBundle                  []byte
		wantSystem                bool
		trustsFirst, trustsSecond bool
	}{
		{"none", nil, nil, true, false, false},
		{"an empty caBundle", nil, []byte("\n"), true, false, false},
		{"roots", first.Pool(), nil, false, true, false},
		{"caBundle", nil, second.PEM(), false, false, true},
		{"both", first.Pool(), second.PEM(), false, true, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			pool := (&deploy.Endpoint{Roots: test.roots}).RootsWith(test.caBundle)
			if (pool == nil) != test.wantSystem {
				t.Fatalf("uses the system's authorities: %t, want %t", pool == nil, test.wantSystem)
			}
			if test.wantSystem {
				return
			}
			if got := verifies(t, pool, first); got != test.trustsFirst {
				t.Errorf("trusts the authority in roots: %t, want %t", got, test.trustsFirst)
			}
			if got := verifies(t, pool, second); got != test.trustsSecond {
				t.Errorf("trusts the authority in caBundle: %t, want %t", got, test.trustsSecond)
			}
		})
	}
}

func newAuthority(t *testing.T) *certs.Authority {
	t.Helper()
	a, err := certs.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// verifies reports whether a pool verifies certificates of an authority.
func verifies(t *testing.T, pool *x509.CertPool, a *certs.Authority) bool {
	t.Helper()
	pair, err := a.Server("webhook.test.svc")
	if err != nil {
		t.Fatal(err)
	}
	_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: pool, DNSName: "webhook.test.svc"})
	return err == nil
}
