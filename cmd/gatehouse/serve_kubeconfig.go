package main

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/util/cert"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// The names in a kubeconfig of gatehouse serve.
const (
	kubeconfigEntry = "gatehouse" // of the cluster, the user and the context
	authorityName   = "gatehouse-ca"
)

// checkReplaceable returns an error if something exists at path that is neither an empty file nor a
// kubeconfig of gatehouse serve.
func checkReplaceable(path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return nil // writeKubeconfig reports a wrong path
	}
	if !info.Mode().IsRegular() { // writeKubeconfig would replace the link, the pipe or the device itself
		return fmt.Errorf("%s exists, and is not a regular file", path)
	}
	data, err := manifest.ReadFile(path)
	if err != nil || strings.TrimSpace(string(data)) == "" {
		return err
	}
	config, err := clientcmd.Load(data)
	if err != nil { // do not print the error, which may quote credentials
		return fmt.Errorf("%s exists, and is not a valid kubeconfig", path)
	}
	const maxNames = 3
	others := sets.KeySet(config.Clusters).Union(sets.KeySet(config.AuthInfos)).Union(sets.KeySet(config.Contexts))
	others.Delete(kubeconfigEntry)
	if len(others) > 0 {
		return fmt.Errorf("%s has entries that would be lost (%s)", path, reports.Some(sets.List(others), maxNames))
	}
	if !isFakeAPI(config.Clusters[kubeconfigEntry]) { // Load accepts each YAML file without a kind
		return fmt.Errorf("%s exists, and gatehouse serve did not write it", path)
	}
	return nil
}

// isFakeAPI reports whether the cluster of a kubeconfig has the certificate authority of a fake API
// server. Its name is not enough: a real cluster can have it too.
func isFakeAPI(cluster *clientcmdapi.Cluster) bool {
	if cluster == nil {
		return false
	}
	authorities, err := cert.ParseCertsPEM(cluster.CertificateAuthorityData)
	return err == nil && authorities[0].Subject.CommonName == authorityName
}

// writeKubeconfig writes the file atomically, readable only by its owner. If path is empty, it
// writes a temporary file, which the returned function removes.
func writeKubeconfig(path string, content []byte) (written string, remove func(), err error) {
	remove = func() {}
	if path == "" {
		path = filepath.Join(os.TempDir(), ".gatehouse-kubeconfig-"+rand.Text())
		remove = func() { _ = os.Remove(path) }
	}
	write := func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}
	if err := reports.WriteBelow(filepath.Dir(path), filepath.Base(path), 0o600, write); err != nil {
		return "", nil, fmt.Errorf("write the kubeconfig: %w", err)
	}
	return path, remove, nil
}
