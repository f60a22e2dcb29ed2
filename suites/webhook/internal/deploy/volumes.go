package deploy

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// serverCertificate returns a certificate for a webhook server with these names on this machine.
func serverCertificate(authority *certs.Authority, names []string) (tls.Certificate, error) {
	return authority.Server(append([]string{"localhost", "127.0.0.1", "::1"}, names...)...)
}

// CertificateFiles returns tls.crt, tls.key and ca.crt for a new certificate of a webhook server.
func CertificateFiles(authority *certs.Authority, names []string) (pod.Files, error) {
	pair, err := serverCertificate(authority, names)
	if err != nil {
		return nil, err
	}
	certificate, key, err := certs.Encode(pair)
	return pod.Files{"ca.crt": authority.PEM(), "tls.key": key, "tls.crt": certificate}, err
}

// mountVolumes writes the volumes below root, and keeps them up to date until stop is called, as a kubelet
// does. Some operators write their certificate into a Secret, and wait for its files.
func mountVolumes(ctx context.Context, mounts []pod.Mount, root string) (stop func(), err error) {
	const period = 100 * time.Millisecond
	written := make([]pod.Files, len(mounts))
	update := func(ctx context.Context, i int) error {
		files, dir := mounts[i].Files(ctx), filepath.Join(root, mounts[i].Path)
		if written[i] != nil && (maps.EqualFunc(files, written[i], bytes.Equal) || ctx.Err() != nil) {
			return nil
		}
		written[i] = files
		if mounts[i].SubPath != "" {
			return writeSubPath(dir, mounts[i].SubPath, files)
		}
		return writeVolume(dir, files)
	}
	for i, m := range mounts {
		if m.Files == nil {
			err = errors.Join(err, os.MkdirAll(filepath.Join(root, m.Path), 0o755))
		} else {
			err = errors.Join(err, update(ctx, i))
		}
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan struct{})
	go func() { // ends when stop is called
		defer close(done)
		defer utilruntime.HandleCrash()
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(period):
			}
			for i, m := range mounts {
				if m.Files != nil && m.SubPath == "" { // kubelets do not update the others
					_ = update(ctx, i) // the process goes on with the old files
				}
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}, err
}

// writeSubPath writes a file or a directory of a volume to a path.
func writeSubPath(path, subPath string, files pod.Files) error {
	selected := pod.Files{}
	for name, content := range files {
		if inside, isSelected := strings.CutPrefix(name+"/", subPath+"/"); isSelected {
			selected[filepath.Join(filepath.Base(path), inside)] = content
		}
	}
	if len(selected) == 0 {
		return os.MkdirAll(path, 0o755)
	}
	return writeFiles(filepath.Dir(path), selected)
}

func writeFiles(dir string, files pod.Files) error {
	for name, content := range files {
		if !filepath.IsLocal(name) {
			return fmt.Errorf("the path %s leads out of its volume", name)
		}
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// dataLink points to the directory with the current files of a volume.
const dataLink = "..data"

// writeVolume writes files to a directory as kubelets do: they are links into ..data, which is a link to a
// directory that is replaced as a whole. Some servers wait for this.
func writeVolume(dir string, files pod.Files) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if runtime.GOOS == "windows" { // where links need a privilege
		return writeFiles(dir, files)
	}
	old, _ := os.Readlink(filepath.Join(dir, dataLink)) // "" the first time
	current, err := os.MkdirTemp(dir, "..version-")
	if err != nil {
		return err
	}
	if err := writeFiles(current, files); err != nil {
		return err
	}
	if err := replaceLink(filepath.Base(current), filepath.Join(dir, dataLink)); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		top, _, _ := strings.Cut(name, "/")
		err := os.Symlink(filepath.Join(dataLink, top), filepath.Join(dir, top))
		if err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
	}
	if old == "" {
		return nil
	}
	return os.RemoveAll(filepath.Join(dir, filepath.Base(old)))
}

// replaceLink makes path a symbolic link to target, and replaces an existing link atomically.
func replaceLink(target, path string) error {
	if err := os.Symlink(target, path+".new"); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
