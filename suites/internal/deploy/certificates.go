package deploy

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
)

// serverCertificate returns a certificate for a webhook server with these names on this machine.
func serverCertificate(authority *certs.Authority, names []string) (tls.Certificate, error) {
	return authority.Server(append([]string{"localhost", "127.0.0.1", "::1"}, names...)...)
}

// The entries of a certificate directory besides the three files.
const (
	dataLink = "..data"
	// savedDir has the user's own files during a run. It is in the same directory, so that the next run
	// finds them if this one is killed.
	savedDir = "..saved-by-gatehouse"
)

// certificateEntries returns the names that writeCertificates replaces.
func certificateEntries() []string { return []string{"ca.crt", "tls.crt", "tls.key", dataLink} }

// saveCertificates moves the files away that writeCertificates would replace.
func saveCertificates(dir string) error {
	if err := restoreCertificates(dir); err != nil { // of a run that was killed
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("make the certificate directory: %w", err)
	}
	if err := os.Mkdir(filepath.Join(dir, savedDir), 0o700); err != nil {
		return fmt.Errorf("save the files of the certificate directory: %w", err)
	}
	return moveCertificates(dir, filepath.Join(dir, savedDir))
}

// restoreCertificates removes what writeCertificates has written, and undoes saveCertificates.
func restoreCertificates(dir string) error {
	saved := filepath.Join(dir, savedDir)
	if info, err := os.Lstat(saved); err != nil || !info.IsDir() {
		return nil
	}
	if current, _ := os.Readlink(filepath.Join(dir, dataLink)); isOwnVersion(current) {
		for _, name := range append(certificateEntries(), current) {
			if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	if err := moveCertificates(saved, dir); err != nil {
		return fmt.Errorf("restore the files in %s: %w", saved, err)
	}
	return os.Remove(saved)
}

// versionPrefix begins the names of the directories to which dataLink points.
const versionPrefix = "..gatehouse-"

func isOwnVersion(target string) bool {
	return strings.HasPrefix(target, versionPrefix) && target == filepath.Base(target)
}

func moveCertificates(from, to string) error {
	for _, name := range certificateEntries() {
		err := os.Rename(filepath.Join(from, name), filepath.Join(to, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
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
	old, _ := os.Readlink(filepath.Join(dir, dataLink)) // "" if this is the first certificate
	current := dir
	if runtime.GOOS != "windows" { // where links need a privilege
		if current, err = os.MkdirTemp(dir, versionPrefix); err != nil {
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
	if err := replaceLink(filepath.Base(current), filepath.Join(dir, dataLink)); err != nil {
		return err
	}
	for name := range files {
		path, target := filepath.Join(dir, name), filepath.Join(dataLink, name)
		if existing, _ := os.Readlink(path); existing != target {
			if err := replaceLink(target, path); err != nil {
				return err
			}
		}
	}
	if !isOwnVersion(old) {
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
