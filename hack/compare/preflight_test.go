package compare

import (
	"errors"
	"flag"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/preflight"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/target/assets"
)

var (
	clusterPath   = flag.String("cluster", "testdata/preflight/cluster.yaml", "the cluster of TestPreflight")
	manifestsPath = flag.String("manifests", "testdata/preflight/manifests.yaml", "the manifests of TestPreflight")
)

// verdicts has "denied" or "pods denied" for objects, and "exceeded" for the quotas of a namespace. A race
// decides which object exceeds a quota.
type verdicts map[string]string

func (v verdicts) add(id manifest.ID, verdict, message string) {
	if strings.Contains(message, "exceeded quota") {
		v["the quota in "+id.Namespace] = "exceeded"
	} else {
		v[id.String()] = verdict
	}
}

// TestPreflight applies manifests to a kube-apiserver with a kube-controller-manager. What happens must be
// what preflight predicts, both from the files of the cluster and from a snapshot of it.
func TestPreflight(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it needs a real kube-apiserver")
	}
	t.Parallel()
	if os.Getenv(assets.Variable) == "" {
		t.Skipf("%s is not set: set it to the directory that `make envtest-assets` prints", assets.Variable)
	}
	config := startCluster(t)
	for id, err := range apply(t, config, *clusterPath) {
		if err != nil {
			t.Fatalf("%s: %v", id, err)
		}
	}
	var snapshot strings.Builder
	if _, err := preflight.Snapshot(t.Context(), config, &snapshot); err != nil {
		t.Fatal(err)
	}
	want, applied := verdicts{}, apply(t, config, *manifestsPath)
	for id, err := range applied {
		if err != nil && !errors.Is(err, manifest.ErrNoCRD) {
			want.add(id, "denied", err.Error())
		}
	}
	workloads := observePods(t, kubernetes.NewForConfigOrDie(config), want)
	t.Logf("%d objects, %d admitted workloads, and these verdicts:", len(applied), workloads)
	for _, name := range slices.Sorted(maps.Keys(want)) {
		t.Logf("%s: %s", name, want[name])
	}
	for _, cluster := range []string{*clusterPath, "-"} {
		if diff := cmp.Diff(want, predict(t, cluster, snapshot.String(), applied)); diff != "" {
			t.Errorf("--cluster %s (-kube-apiserver +preflight):\n%s", cluster, diff)
		}
	}
}

func predict(t *testing.T, cluster, stdin string, applied map[manifest.ID]error) verdicts {
	report, err := preflight.Check(t.Context(), preflight.Options{
		Manifests: []string{*manifestsPath}, Cluster: []string{cluster}, Stdin: strings.NewReader(stdin),
	})
	if err != nil {
		t.Fatal(err)
	}
	got := verdicts{}
	verdictOf := map[string]string{
		"preflight.objects": "denied", "preflight.pods": "pods denied", "preflight.references": "pods denied",
	}
	for _, f := range report.Findings {
		for id := range applied {
			if verdictOf[f.Rule] != "" && f.Item.Name == id.String() {
				got.add(id, verdictOf[f.Rule], f.Message)
			}
		}
	}
	return got
}

// startCluster starts a kube-apiserver with its default plugins, the controllers of workloads and quotas,
// and a node for DaemonSets.
func startCluster(t *testing.T) *rest.Config {
	environment := &envtest.Environment{ControlPlaneStartTimeout: 5 * time.Minute, ControlPlaneStopTimeout: time.Minute}
	environment.ControlPlane.GetAPIServer().Configure().Disable("disable-admission-plugins").
		Set("advertise-address", "127.0.0.1").Set("endpoint-reconciler-type", "none")
	config, err := environment.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = environment.Stop() })
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "kubeconfig"), environment.KubeConfig, 0o600); err != nil {
		t.Fatal(err)
	}
	manager := exec.CommandContext(t.Context(), filepath.Join(os.Getenv(assets.Variable), "kube-controller-manager"),
		"--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0", "--use-service-account-credentials",
		"--kube-api-qps=200", "--controllers=deployment,replicaset,statefulset,daemonset,job,cronjob,"+
			"resourcequota,serviceaccount,root-ca-cert-publisher")
	manager.Dir = dir
	if err := manager.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = manager.Wait() })
	nodes := kubernetes.NewForConfigOrDie(config).CoreV1().Nodes()
	node, err := nodes.Create(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{
		Name: "node", Labels: map[string]string{corev1.LabelOSStable: "linux"},
	}}, metav1.CreateOptions{})
	if err == nil {
		node.Spec.Taints = nil
		_, err = nodes.Update(t.Context(), node, metav1.UpdateOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
	return config
}

// apply applies the objects in a file, except for webhooks, which do not run. It returns the error for each.
func apply(t *testing.T, config *rest.Config, path string) map[manifest.ID]error {
	objects, err := source.Read(path)
	if err != nil {
		t.Fatal(err)
	}
	objects = append(manifest.MissingNamespaces(objects), objects...)
	manifest.Sort(objects)
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		t.Fatal(err)
	}
	loader, err := manifest.NewLoader(config, client)
	if err != nil {
		t.Fatal(err)
	}
	// A real server needs time until these are in effect.
	slow := sets.New("Namespace", "CustomResourceDefinition", "ValidatingAdmissionPolicyBinding",
		"MutatingAdmissionPolicyBinding", "LimitRange", "ResourceQuota")
	results, isPending := map[manifest.ID]error{}, false
	for _, o := range objects {
		if isPending && !slow.Has(o.GetKind()) {
			waitForCaches(t, config)
		}
		isPending = slow.Has(o.GetKind())
		if !strings.HasSuffix(o.GetKind(), "WebhookConfiguration") {
			unstructured.RemoveNestedField(o.Object, "spec", "conversion")
			_, err := loader.Load(t.Context(), o)
			results[o.ID()] = err
		}
	}
	waitForCaches(t, config)
	return results
}

// waitForCaches waits for the controllers, and then for the API server. That takes a fixed time,
// because no request shows whether arbitrary policies, limits and quotas are in effect.
func waitForCaches(t *testing.T, config *rest.Config) {
	waitForControllers(t, config)
	time.Sleep(2 * time.Second) // the API server compiles policies once a second
}

// waitForControllers waits until all namespaces have their service account, and all quotas their usage.
func waitForControllers(t *testing.T, config *rest.Config) {
	client := kubernetes.NewForConfigOrDie(config).CoreV1()
	poll(t, func() (pending []string) {
		namespaces := must(client.Namespaces().List(t.Context(), metav1.ListOptions{}))
		for _, namespace := range namespaces.Items {
			_, err := client.ServiceAccounts(namespace.Name).Get(t.Context(), "default", metav1.GetOptions{})
			if err != nil {
				pending = append(pending, namespace.Name)
			}
		}
		for _, quota := range must(client.ResourceQuotas("").List(t.Context(), metav1.ListOptions{})).Items {
			if len(quota.Status.Used) < len(quota.Spec.Hard) {
				pending = append(pending, quota.Name)
			}
		}
		return pending
	})
}

func poll(t *testing.T, pending func() []string) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); len(pending()) > 0; time.Sleep(200 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("still waiting for %q", pending())
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// observePods waits until each workload has its pods or an event about their denial, and adds the verdicts.
// It returns the number of workloads.
func observePods(t *testing.T, client kubernetes.Interface, observed verdicts) int {
	ctx, all := t.Context(), metav1.ListOptions{}
	wanted, roots := map[manifest.ID]int32{}, map[types.UID]manifest.ID{}
	add := func(group, kind string, o metav1.Object, pods int32) {
		id := manifest.ID{Namespace: o.GetNamespace(), Name: o.GetName()}
		id.Group, id.Kind = group, kind
		if metav1.GetControllerOf(o) != nil {
			id = roots[metav1.GetControllerOf(o).UID]
		} else {
			wanted[id] = pods
		}
		roots[o.GetUID()] = id
	}
	for _, cron := range must(client.BatchV1().CronJobs("").List(ctx, all)).Items {
		add(batchv1.GroupName, "CronJob", &cron, 1)
		cron.Status.LastScheduleTime = &metav1.Time{Time: time.Now().AddDate(-1, 0, -1)} // so a job is due
		must(client.BatchV1().CronJobs(cron.Namespace).UpdateStatus(ctx, &cron, metav1.UpdateOptions{}))
	}
	for _, w := range must(client.AppsV1().Deployments("").List(ctx, all)).Items {
		add(appsv1.GroupName, "Deployment", &w, *w.Spec.Replicas)
	}
	for _, w := range must(client.AppsV1().DaemonSets("").List(ctx, all)).Items {
		add(appsv1.GroupName, "DaemonSet", &w, 1)
	}
	for _, w := range must(client.AppsV1().StatefulSets("").List(ctx, all)).Items {
		if w.Spec.PodManagementPolicy == appsv1.OrderedReadyPodManagement { // no pod becomes ready
			*w.Spec.Replicas = min(*w.Spec.Replicas, 1)
		}
		add(appsv1.GroupName, "StatefulSet", &w, *w.Spec.Replicas)
	}
	poll(t, func() (pending []string) {
		for _, w := range must(client.AppsV1().ReplicaSets("").List(ctx, all)).Items {
			add(appsv1.GroupName, "ReplicaSet", &w, *w.Spec.Replicas)
		}
		for _, w := range must(client.BatchV1().Jobs("").List(ctx, all)).Items {
			add(batchv1.GroupName, "Job", &w, *w.Spec.Parallelism)
		}
		missing := maps.Clone(wanted)
		for _, pod := range must(client.CoreV1().Pods("").List(ctx, all)).Items {
			if owner := metav1.GetControllerOf(&pod); owner != nil {
				missing[roots[owner.UID]]--
			}
		}
		for _, event := range must(client.CoreV1().Events("").List(ctx, all)).Items {
			id, ok := roots[event.InvolvedObject.UID]
			if ok && missing[id] > 0 && (event.Reason == "FailedCreate" || event.Reason == "ReplicaSetCreateError") {
				observed.add(id, "pods denied", event.Message)
				delete(missing, id)
			}
		}
		for id, pods := range missing {
			if pods > 0 {
				pending = append(pending, id.String())
			}
		}
		return pending
	})
	return len(wanted)
}
