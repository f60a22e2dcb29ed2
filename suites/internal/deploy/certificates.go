package deploy

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
)

// serverCertificate returns a certificate for a webhook server with these names on this machine.
func serverCertificate(authority *certs.Authority, names []string) (tls.Certificate, error) {
	return authority.Server(append([]string{"localhost", "127.0.0.1", "::1"}, names...)...)
}

// writeCertificates creates a server certificate and writes tls.crt, tls.key and ca.crt to the directory as kubelets
// write a Secret: the files are links into ..data, which is a link to a directory that is replaced as a whole. Some
// servers wait for this.
func writeCertificates(dir string, authority *certs.Authority, names []string) error {
	pair, err := serverCertificate(authority, names)
	if err != nil {
		return err
	}
	certificate, key, err := certs.Encode(pair)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("make the certificate directory: %w", err)
	}
	const data = "..data"
	old, _ := os.Readlink(filepath.Join(dir, data)) // "" if this is the first certificate
	current := dir
	if runtime.GOOS != "windows" { // where links need a privilege
		if current, err = os.MkdirTemp(dir, ".."); err != nil {
			return err
		}
	}
	files := map[string][]byte{"ca.crt": authority.PEM(), "tls.key": key, "tls.crt": certificate}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(current, name), content, 0o600); err != nil {
			return err
		}
	}
	if current == dir {
		return nil
	}
	if err := replaceLink(filepath.Base(current), filepath.Join(dir, data)); err != nil {
		return err
	}
	for name := range files {
		path, target := filepath.Join(dir, name), filepath.Join(data, name)
		if existing, _ := os.Readlink(path); existing != target {
			if err := replaceLink(target, path); err != nil {
				return err
			}
		}
	}
	if old == "" {
		return nil
	}
	return os.RemoveAll(filepath.Join(dir, old))
}

// replaceLink makes path a symbolic link to target, and replaces an existing file or link atomically.
func replaceLink(target, path string) error {
	if err := os.Symlink(target, path+".new"); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
