package admission

import (
	"net/http"
	"strings"
	"testing"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// ignoringSelectors is a server that ignores the parameter labelSelector.
func ignoringSelectors(w http.ResponseWriter, r *http.Request, next http.Handler) {
	query := r.URL.Query()
	query.Del("labelSelector")
	r.URL.RawQuery = query.Encode()
	next.ServeHTTP(w, r)
}

func TestCleanupOnServerThatIgnoresSelectors(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := gomega.NewWithT(t)
		var changes []string
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.Method != http.MethodGet {
				changes = append(changes, r.Method+" "+r.URL.Path)
			} else if strings.HasSuffix(r.URL.Path, "/configmaps") { // it ignores the namespace of a list too
				r.URL.Path = "/api/v1/configmaps"
			}
			ignoringSelectors(w, r, next)
		})
		loadRules(t, cluster.RESTConfig(), ownerPolicy("secrets", "Deny", "false"))
		core, create := kubernetes.NewForConfigOrDie(cluster.RESTConfig()).CoreV1(), metav1.CreateOptions{}
		for name, labels := range map[string]map[string]string{"ours": {RunLabel: "a"}, "theirs": nil} {
			namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}
			g.Expect(core.Namespaces().Create(t.Context(), namespace, create)).Error().To(gomega.Succeed())
			held := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name, Finalizers: []string{"example.com/a"}}}
			g.Expect(core.ConfigMaps(name).Create(t.Context(), held, create)).Error().To(gomega.Succeed())
		}

		var out strings.Builder
		err := Cleanup(t.Context(), target.Options{Config: cluster.config}, &out, func(string) error { return nil })
		g.Expect(changes).To(gomega.Equal([]string{
			"DELETE /api/v1/namespaces/ours/configmaps/ours", "PATCH /api/v1/namespaces/ours/configmaps/ours",
			"DELETE /api/v1/namespaces/ours",
		}))
		g.Expect(err).NotTo(gomega.HaveOccurred())
		g.Expect(strings.Count(out.String(), "\nrun ")).To(gomega.Equal(1), out.String())
	})
}

func TestCleanupIgnoresOtherTerminatingNamespaces(t *testing.T) {
	const namespaces = `{"apiVersion": "v1", "kind": "NamespaceList", "items": [{
		"metadata": {"name": "theirs", "deletionTimestamp": "2000-01-01T00:00:00Z"},
		"status": {"conditions": [{"type": "NamespaceDeletionContentFailure", "status": "True"}]}}]}`
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.URL.Path != "/api/v1/namespaces" {
				next.ServeHTTP(w, r)
				return
			}
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write([]byte(namespaces))
		})
		var out strings.Builder
		check(t, Cleanup(t.Context(), target.Options{Config: cluster.config}, &out, nil))
		expectTexts(t, "the output", out.String(), "found no objects of earlier runs")
	})
}

// The run must still tell the cluster's own policies from those of the suite.
func TestRunOnServerThatIgnoresSelectors(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, ignoringSelectors)
		loadRules(t, cluster.RESTConfig(), ownerPolicy("configmaps", "Deny", "false"))
		got := cluster.run(t, "--focus "+webhookCase)
		g := gomega.NewWithT(t)
		g.Expect(got.stderr).NotTo(gomega.ContainSubstring("objects of other runs"))
		g.Expect(got.report.Cases).To(gomega.ConsistOf(gomega.HaveField("Cause", reports.CauseClusterRule)), got.stdout)
	})
}

func TestNoSharedCollectionIsDeletedOnClusters(t *testing.T) {
	const tables = "^(webhook-config-validation/writes/|object-metadata/configurations/lists|vap-bindings-actions/writes/)"
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.Method == http.MethodDelete && r.URL.Query().Has("labelSelector") {
				t.Errorf("the run sent DELETE %s", r.URL)
			}
			next.ServeHTTP(w, r)
		})
		got := cluster.expect(t, "--focus "+tables, reports.VerdictPassed)
		gomega.NewWithT(t).Expect(casesWith(got.report, reports.Pass)).To(gomega.ContainElements(
			"webhook-config-validation/writes/every-verb-mutating", "object-metadata/configurations/lists",
			"vap-bindings-actions/writes/every-verb"))
	})
}

func TestDeleteWithEmptyNameIsNotSent(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.Method == http.MethodDelete && strings.HasSuffix(r.URL.Path, "/persistentvolumes") {
				t.Errorf("the run sent DELETE %s", r.URL)
			}
			next.ServeHTTP(w, r)
		})
		dir := writeTable(t, `{title: t, behaviors: [demo.read], cases: [{name: a}], steps: [
{id: made, create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {name: ""}}},
{delete: {apiVersion: v1, kind: PersistentVolume, metadata: {name: "${steps.made.object.data.name}"}}}]}`)
		cluster.expect(t, "--focus ^demo- --fixtures "+dir, reports.VerdictError, "metadata.name is empty")
	})
}
