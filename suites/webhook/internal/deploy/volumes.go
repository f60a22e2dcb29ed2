package deploy

import (
	"bytes"
	"context"
	"crypto/x509"
	"maps"
	"time"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container/wire"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// CertificateTemplate returns the template of a certificate for a webhook server with these names on
// this machine.
func CertificateTemplate(names []string) *x509.Certificate {
	return certs.ServerTemplate(append([]string{"localhost", "127.0.0.1", "::1"}, names...)...)
}

// CertificateFiles returns tls.crt, tls.key and ca.crt for a new certificate of a webhook server.
// The key is an ECDSA key in PKCS #8.
func CertificateFiles(authority *certs.Authority, names []string) (pod.Files, error) {
	pair, err := authority.Sign(CertificateTemplate(names))
	if err != nil {
		return nil, err
	}
	certificate, key, err := certs.Encode(pair)
	return pod.Files{"ca.crt": authority.PEM(), "tls.key": key, "tls.crt": certificate}, err
}

// volumeWriter writes the files of a volume, to a local directory or into a container.
type volumeWriter func(context.Context, wire.Volume) error

// mountVolumes writes the volumes that have files, and keeps them up to date until stop is called, as a kubelet
// does. Some operators write their certificate into a Secret, and wait for its files.
func mountVolumes(ctx context.Context, mounts []pod.Mount, write volumeWriter) (stop func(), err error) {
	const period = 100 * time.Millisecond
	written := make([]pod.Files, len(mounts))
	update := func(ctx context.Context, i int) error {
		m := mounts[i]
		files := m.Files(ctx)
		if written[i] != nil && (maps.EqualFunc(files, written[i], bytes.Equal) || ctx.Err() != nil) {
			return nil
		}
		written[i] = files
		return write(ctx, wire.Volume{Path: m.Path, SubPath: m.SubPath, Files: files, IsExecutable: m.IsExecutable})
	}
	for i, m := range mounts {
		if m.Files != nil && err == nil {
			err = update(ctx, i)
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
				if m.Files != nil && m.SubPath == "" { // kubelets do not update subPath mounts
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
