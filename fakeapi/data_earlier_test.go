package fakeapi_test

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// earlierData has the file that gatehouse serve --data of commit d221dc6b wrote, without the section
// "credentials", and the responses of that server in objects.json. Do not write them again: users
// have such files.
const earlierData = "testdata/earlier-data"

// startWithEarlierData starts a server with a copy of the earlier file. It reaches no webhook.
func startWithEarlierData(t *testing.T) *fakeapi.Server {
	t.Helper()
	g, dir := gomega.NewWithT(t), t.TempDir()
	compressed, err := os.Open(filepath.Join(earlierData, "gatehouse.db.gz"))
	g.Expect(err).NotTo(gomega.HaveOccurred())
	defer compressed.Close()
	reader, err := gzip.NewReader(compressed)
	g.Expect(err).NotTo(gomega.HaveOccurred())
	content, err := io.ReadAll(reader)
	g.Expect(err).NotTo(gomega.HaveOccurred())
	g.Expect(os.WriteFile(filepath.Join(dir, "gatehouse.db"), content, 0o600)).To(gomega.Succeed())
	return start(t, fakeapi.Options{
		Storage:     fakeapi.Storage{Dir: dir},
		DialWebhook: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no network") },
	})
}

func TestEarlierDataIsWhole(t *testing.T) {
	g, server := gomega.NewWithT(t), startWithEarlierData(t)
	recorded, err := os.ReadFile(filepath.Join(earlierData, "objects.json"))
	g.Expect(err).NotTo(gomega.HaveOccurred())
	var objects map[string]json.RawMessage
	g.Expect(json.Unmarshal(recorded, &objects)).To(gomega.Succeed())
	g.Expect(objects).To(gomega.HaveLen(15))
	for path, want := range objects {
		g.Expect(do(t, server, http.MethodGet, path, "").body).To(gomega.MatchJSON([]byte(want)), path)
	}
}

func TestEarlierDataIsInEffect(t *testing.T) {
	const gadgets, services = "/apis/example.com/v1/namespaces/shop/gadgets", "/api/v1/namespaces/shop/services"
	gadget := func(size string) string {
		return `{"apiVersion": "example.com/v1", "kind": "Gadget", "metadata": {"name": "a"}, "spec": {"size": ` + size + `}}`
	}
	const service = `{"metadata": {"name": "a"}, "spec": {"clusterIP": "10.0.0.77", "ports": [{"port": 80}]}}`
	g, server := gomega.NewWithT(t), startWithEarlierData(t)
	for _, test := range []struct{ name, method, path, body, want string }{
		{"the CRD's schema", http.MethodPost, gadgets, gadget("0"), "should be greater than or equal to 1"},
		{"the validating policy and its param", http.MethodPost, gadgets, gadget("6"), "too large"},
		{"the mutating policy", http.MethodPost, gadgets, gadget("5"), `"labels":{"seen":"yes"}`},
		{"the mutating webhook", http.MethodPatch, gadgets + "/small", `{"spec": {"size": 3}}`, "mutate.example.com"},
		{"the validating webhook", http.MethodDelete, gadgets + "/small", "", "validate.example.com"},
		{"the Service's address", http.MethodPost, services, service, "already allocated"},
	} {
		contentType := "application/json"
		if test.method == http.MethodPatch {
			contentType = "application/merge-patch+json"
		}
		got := do(t, server, test.method, test.path, test.body, "Content-Type", contentType)
		g.Expect(got.body).To(gomega.ContainSubstring(test.want), test.name)
	}
	jane, err := server.UserConfig("jane")
	g.Expect(err).NotTo(gomega.HaveOccurred())
	_, err = clientFor(t, jane).CoreV1().ConfigMaps("shop").Get(t.Context(), "limits", metav1.GetOptions{})
	g.Expect(err).NotTo(gomega.HaveOccurred(), "the RoleBinding")
}
