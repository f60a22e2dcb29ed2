package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/onsi/gomega"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
)

// expectServeRejects checks that gatehouse serve does not start with this --kubeconfig-out.
func expectServeRejects(t *testing.T, path, reason string) {
	t.Helper()
	g := gomega.NewWithT(t)
	server := startServe(t, "--kubeconfig-out", path)
	hasDecided := func() bool { return len(server.status) > 0 || len(server.stdout.Contents()) > 0 }
	g.Eventually(hasDecided, testTimeout).Should(gomega.BeTrue())
	g.Expect(server.stop()).To(gomega.Equal(exitUsage))
	g.Expect(string(server.stderr.Contents())).To(gomega.ContainSubstring(reason))
}

func TestServeKeepsOtherFiles(t *testing.T) {
	g := gomega.NewWithT(t)
	authority, err := certs.NewAuthority("kubernetes")
	g.Expect(err).NotTo(gomega.HaveOccurred())
	namesake, err := clientcmd.Write(clientcmdapi.Config{Clusters: map[string]*clientcmdapi.Cluster{
		"gatehouse": {Server: "https://cluster.example.com", CertificateAuthorityData: authority.PEM()},
	}})
	g.Expect(err).NotTo(gomega.HaveOccurred())
	for name, content := range map[string]string{
		"values.yaml":        "replicaCount: 2\nimage: {tag: v1}\n",
		"gatehouse.yaml":     "manifests: [config/default]\nrun: {command: [bin/manager]}\n",
		"kustomization.yaml": "resources: [deployment.yaml]\n",
		"package.json":       `{"name": "shop", "version": "1.0.0"}`,
		"notes.md":           "# only a heading\n",
		"same-name":          string(namesake),
	} {
		t.Run(name, func(t *testing.T) {
			path := writeFile(t, t.TempDir(), name, content)
			expectServeRejects(t, path, "gatehouse serve did not write it")
			gomega.NewWithT(t).Expect(os.ReadFile(path)).To(gomega.BeEquivalentTo(content))
		})
	}
}

func TestServeKeepsLinks(t *testing.T) {
	g := gomega.NewWithT(t)
	link, target := filepath.Join(t.TempDir(), "link"), writeFile(t, t.TempDir(), "empty", "")
	g.Expect(os.Symlink(target, link)).To(gomega.Succeed())
	expectServeRejects(t, link, "is not a regular file")
	g.Expect(os.Readlink(link)).To(gomega.Equal(target))
}

func TestServeReplacesAnEmptyFile(t *testing.T) {
	server := startServe(t, "--kubeconfig-out", writeFile(t, t.TempDir(), "empty", ""))
	defer server.stop()
	if _, err := clientOf(t, server.kubeconfig(t)).Discovery().ServerVersion(); err != nil {
		t.Error(err)
	}
}
