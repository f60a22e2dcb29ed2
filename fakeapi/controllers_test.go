package fakeapi_test

import (
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// The second error handler sleeps until a millisecond after the last error. In a testing/synctest
// bubble, where it is the year 2000, this can take decades.
func init() { utilruntime.ErrorHandlers = utilruntime.ErrorHandlers[:1] }

// until waits until a condition is true. The test is to run in a bubble of testing/synctest, where
// waiting takes no longer than the controllers need.
func until(t *testing.T, what string, condition func() (bool, error)) {
	t.Helper()
	var done bool
	var err error
	for end := time.Now().Add(5 * time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if done, err = condition(); done && err == nil {
			return
		}
	}
	t.Errorf("%s: not true after five minutes (last error: %v)", what, err)
}

// The controllers of a cluster bring workloads to their goal and finish deletions.
func TestControllers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := start(t, fakeapi.Options{InMemory: true, Controllers: []string{"all"},
			Load: []string{"testdata/workloads.yaml"}})
		connection, err := rest.HTTPClientFor(server.RESTConfig())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(connection.CloseIdleConnections)
		client, err := kubernetes.NewForConfigAndClient(server.RESTConfig(), connection)
		if err != nil {
			t.Fatal(err)
		}
		ctx := t.Context()
		apps, core := client.AppsV1(), client.CoreV1()
		get := metav1.GetOptions{}

		rolledOut := func() (bool, error) { // the conditions of kubectl rollout status
			web, err := apps.Deployments("default").Get(ctx, "web", get)
			status := web.Status
			return status.ObservedGeneration == web.Generation && status.UpdatedReplicas == *web.Spec.Replicas &&
				status.Replicas == status.UpdatedReplicas && status.AvailableReplicas == status.UpdatedReplicas, err
		}
		until(t, "the Deployment is rolled out", rolledOut)
		until(t, "the Service has the pods of the Deployment", func() (bool, error) {
			found, err := client.DiscoveryV1().EndpointSlices("default").List(ctx,
				metav1.ListOptions{LabelSelector: "kubernetes.io/service-name=web"})
			return len(found.Items) == 1 && len(found.Items[0].Endpoints) == 2, err
		})
		until(t, "the StatefulSet is ready", func() (bool, error) {
			db, err := apps.StatefulSets("default").Get(ctx, "db", get)
			return db.Status.ReadyReplicas == 2, err
		})
		until(t, "the DaemonSet runs on both nodes", func() (bool, error) {
			agent, err := apps.DaemonSets("default").Get(ctx, "agent", get)
			return agent.Status.NumberReady == 2, err
		})
		until(t, "the CronJob has run", func() (bool, error) {
			jobs, err := client.BatchV1().Jobs("default").List(ctx, metav1.ListOptions{LabelSelector: "app=minutely"})
			return len(jobs.Items) == 1 && jobs.Items[0].Status.Succeeded == 1, err
		})

		if err := server.Restart(ctx); err != nil {
			t.Fatal(err)
		}
		if _, err := apps.Deployments("default").Patch(ctx, "web", types.StrategicMergePatchType, []byte(
			`{"spec": {"replicas": 3, "template": {"spec": {"containers": [{"name": "web", "image": "web:2"}]}}}}`),
			metav1.PatchOptions{}); err != nil {
			t.Fatal(err)
		}
		until(t, "the changed Deployment is rolled out", rolledOut)
		if err := apps.Deployments("default").Delete(ctx, "web", metav1.DeleteOptions{
			PropagationPolicy: ptr.To(metav1.DeletePropagationForeground)}); err != nil {
			t.Fatal(err)
		}
		until(t, "the Deployment is deleted after its pods", func() (bool, error) {
			if _, err := apps.Deployments("default").Get(ctx, "web", get); !apierrors.IsNotFound(err) {
				return false, err
			}
			pods, err := core.Pods("default").List(ctx, metav1.ListOptions{LabelSelector: "app=web"})
			return len(pods.Items) == 0, err
		})

		until(t, "the namespace has a service account", func() (bool, error) {
			_, err := core.ServiceAccounts("team").Get(ctx, "default", get)
			return true, err
		})
		if err := core.Namespaces().Delete(ctx, "team", metav1.DeleteOptions{}); err != nil {
			t.Fatal(err)
		}
		until(t, "the namespace is deleted", func() (bool, error) {
			_, err := core.Namespaces().Get(ctx, "team", get)
			return apierrors.IsNotFound(err), nil
		})

		customResources, err := dynamic.NewForConfigAndClient(server.RESTConfig(), connection)
		if err != nil {
			t.Fatal(err)
		}
		widgets := customResources.Resource(schema.GroupVersionResource{
			Group: "example.com", Version: "v1", Resource: "widgets"}).Namespace("default")
		owner, err := widgets.Get(ctx, "owner", get)
		if err != nil {
			t.Fatal(err)
		}
		owned := configMap("owned")
		owned.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, owner.GroupVersionKind())}
		if _, err := core.ConfigMaps("default").Create(ctx, owned, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		if err := widgets.Delete(ctx, "owner", metav1.DeleteOptions{}); err != nil {
			t.Fatal(err)
		}
		until(t, "the object of the deleted owner is deleted", func() (bool, error) {
			_, err := core.ConfigMaps("default").Get(ctx, "owned", get)
			return apierrors.IsNotFound(err), nil
		})
	})
}

// A pod runs when the objects that it needs exist. Until then, an event says which one is missing.
func TestPodsWaitForObjects(t *testing.T) {
	t.Parallel()
	const core = "/api/v1/namespaces/default/"
	inBubble(t, fakeapi.Options{Controllers: []string{"pods", "volumes", "persistentvolume-binder"}}, func(s script) {
		s.must("POST /apis/storage.k8s.io/v1/storageclasses",
			"{metadata: {name: late}, provisioner: gatehouse.dev/volumes, volumeBindingMode: WaitForFirstConsumer}")
		s.must("POST "+claimsPath, claimOf("unbound", "storageClassName: absent"))
		s.must("POST "+core+"configmaps", "metadata: {name: empty}")
		for name, test := range map[string]struct{ spec, event, path, fix string }{
			"claim": {"volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]",
				`persistentvolumeclaim \\"data\\" not found`, "POST " + claimsPath, claimOf("data", "storageClassName: late")},
			"unbound": {"volumes: [{name: v, persistentVolumeClaim: {claimName: unbound}}]", "unbound immediate", "", ""},
			"secret": {"volumes: [{name: v, secret: {secretName: a}}, {name: w, secret: {secretName: b, optional: true}}]",
				`FailedMount.*secret \\"a\\" not found`, "POST " + core + "secrets", "metadata: {name: a}"},
			"key": {"initContainers: [{name: a, image: a, env: [{name: a, valueFrom: {configMapKeyRef: {name: empty, key: k}}}]}]",
				"couldn't find key k", "PATCH " + core + "configmaps/empty", "data: {k: v}"},
		} {
			s.must("POST "+podsPath, podWith(name, test.spec))
			time.Sleep(time.Minute)
			s.get(podsPath+"/"+name, `"phase":"Pending"`)
			s.get(core+"events?fieldSelector=involvedObject.name="+name, test.event)
			if test.fix != "" {
				s.must(test.path, test.fix)
				time.Sleep(time.Minute)
				s.get(podsPath+"/"+name, `"phase":"Running"`)
			}
		}
	})
}
