package deploy

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
)

// TestWriteCertificates tests that a new certificate replaces the link ..data, for which some servers wait.
func TestWriteCertificates(t *testing.T) {
	authority, err := certs.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	var certificates [2][]byte
	var links [2]string
	for i := range certificates {
		path := filepath.Join(dir, "tls.crt")
		if err := errors.Join(os.RemoveAll(path), os.WriteFile(path, []byte("of another program"), 0o600)); err != nil {
			t.Fatal(err)
		}
		if err := writeCertificates(dir, authority, []string{"webhook.ns.svc"}); err != nil {
			t.Fatal(err)
		}
		if certificates[i], err = os.ReadFile(filepath.Join(dir, "tls.crt")); err != nil {
			t.Fatal(err)
		}
		if links[i], err = os.Readlink(filepath.Join(dir, "..data")); err != nil {
			t.Fatal(err)
		}
	}
	if bytes.Equal(certificates[0], certificates[1]) || links[0] == links[1] {
		t.Error("the certificate or the link did not change")
	}
	if _, err := os.Stat(filepath.Join(dir, links[0])); !os.IsNotExist(err) {
		t.Errorf("the old certificate is still there: %v", err)
	}
}

// TestRestoreAfterKilledRun checks that a run does not take the files of a killed one for the user's.
func TestRestoreAfterKilledRun(t *testing.T) {
	authority, err := certs.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	key := filepath.Join(dir, "tls.key")
	err = errors.Join(os.WriteFile(key, []byte("mine"), 0o600),
		saveCertificates(dir), writeCertificates(dir, authority, nil),
		saveCertificates(dir), writeCertificates(dir, authority, nil), restoreCertificates(dir))
	if content, _ := os.ReadFile(key); err != nil || string(content) != "mine" {
		t.Errorf("the key is %q, and the error is %v; want the user's key", content, err)
	}
}
