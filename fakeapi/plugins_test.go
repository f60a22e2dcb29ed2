package fakeapi_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

func podOf(name, serviceAccount string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: corev1.PodSpec{
			ServiceAccountName: serviceAccount, Containers: []corev1.Container{{Name: "main", Image: "image"}},
		},
	}
}

func TestAdmissionPlugins(t *testing.T) {
	configuration := filepath.Join(t.TempDir(), "admission.yaml")
	if err := os.WriteFile(configuration, []byte(`
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: PodSecurity
  configuration:
    apiVersion: pod-security.admission.config.k8s.io/v1
    kind: PodSecurityConfiguration
    defaults: {enforce: restricted}
`), 0o600); err != nil {
		t.Fatal(err)
	}
	objects := []runtime.Object{
		&corev1.LimitRange{
			ObjectMeta: metav1.ObjectMeta{Name: "limits"},
			Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{{
				Type:           corev1.LimitTypeContainer,
				DefaultRequest: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m")},
			}}},
		},
		&corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: "default"}},
	}
	tests := map[string]struct {
		options        fakeapi.Options
		serviceAccount string // of the pod
		denied         string // the message; empty if the pod is created
		want           string // the service account, the priority, the requested CPU and the number of tolerations
	}{
		"default":             {want: "- 0 100m 2"},
		"any service account": {serviceAccount: "missing", want: "missing 0 100m 2"},
		"disabled": {
			options: fakeapi.Options{Admission: fakeapi.Admission{DisablePlugins: []string{
				"LimitRanger", "Priority", "DefaultTolerationSeconds"}}},
			want: "- - 0 0",
		},
		"enabled": {
			options: fakeapi.Options{
				Admission: fakeapi.Admission{EnablePlugins: []string{"ServiceAccount"}},
			}, want: "default 0 100m 2",
		},
		"enabled, and the service account is missing": {
			options: fakeapi.Options{
				Admission: fakeapi.Admission{EnablePlugins: []string{"ServiceAccount"}},
			}, serviceAccount: "missing",
			denied: `error looking up service account default/missing: serviceaccount "missing" not found`,
		},
		"configured": {
			options: fakeapi.Options{Admission: fakeapi.Admission{ConfigFile: configuration}},
			denied:  `violates PodSecurity "restricted:latest"`,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.options.Objects = objects
			pods := clientFor(t, start(t, test.options).RESTConfig()).CoreV1().Pods("default")
			pod, err := pods.Create(t.Context(), podOf("probe", test.serviceAccount), metav1.CreateOptions{})
			if test.denied != "" {
				if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), test.denied) {
					t.Errorf("error %v, want %s", err, test.denied)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := summarize(pod); got != test.want {
				t.Errorf("got %s, want %s", got, test.want)
			}
		})
	}
}

// TestOptionalPlugins checks plugins that are disabled by default and use the client, the discovery
// documents or the authorizer of the server.
func TestOptionalPlugins(t *testing.T) {
	server := start(t, fakeapi.Options{
		Admission: fakeapi.Admission{EnablePlugins: []string{"AlwaysPullImages", "DenyServiceExternalIPs", "ExtendedResourceToleration",
			"LimitPodHardAntiAffinityTopology", "NamespaceAutoProvision", "NamespaceExists", "NodeRestriction",
			"OwnerReferencesPermissionEnforcement", "PodNodeSelector", "PodTolerationRestriction"}},
		Objects: []runtime.Object{
			&rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: "writer"}, Rules: []rbacv1.PolicyRule{
				{APIGroups: []string{""}, Resources: []string{"configmaps"}, Verbs: []string{"create"}}}},
			&rbacv1.ClusterRoleBinding{ObjectMeta: metav1.ObjectMeta{Name: "writer"},
				RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "writer"},
				Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: "User", Name: "jane"}}},
		},
	})
	pods := clientFor(t, server.RESTConfig()).CoreV1().Pods("new-namespace")
	pod, err := pods.Create(t.Context(), podOf("probe", ""), metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if policy := pod.Spec.Containers[0].ImagePullPolicy; policy != corev1.PullAlways {
		t.Errorf("imagePullPolicy %s, want Always", policy)
	}
	jane, err := server.UserConfig("jane")
	if err != nil {
		t.Fatal(err)
	}
	owned := configMap("owned")
	owned.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "Deployment", Name: "owner", UID: "1",
		BlockOwnerDeletion: new(true)}}
	_, err = clientFor(t, jane).CoreV1().ConfigMaps("default").Create(t.Context(), owned, metav1.CreateOptions{})
	if want := "refers to a resource you can't set finalizers on"; !apierrors.IsForbidden(err) ||
		!strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want %s", err, want)
	}
}

// summarize returns the fields of a pod that admission plugins set.
func summarize(pod *corev1.Pod) string {
	serviceAccount, priority := "-", "-"
	if pod.Spec.ServiceAccountName != "" {
		serviceAccount = pod.Spec.ServiceAccountName
	}
	if pod.Spec.Priority != nil {
		priority = fmt.Sprint(*pod.Spec.Priority)
	}
	return fmt.Sprintf("%s %s %s %d", serviceAccount, priority, pod.Spec.Containers[0].Resources.Requests.Cpu(),
		len(pod.Spec.Tolerations))
}

// TestResourceQuota checks that concurrent requests cannot exceed a quota, and that the status of the
// quota counts them.
func TestResourceQuota(t *testing.T) {
	const limit = 3
	hard := corev1.ResourceList{"count/configmaps": resource.MustParse(fmt.Sprint(limit))}
	client := clientFor(t, start(t, fakeapi.Options{}).RESTConfig()).CoreV1()
	quota, err := client.ResourceQuotas("default").Create(t.Context(), &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Name: "quota"}, Spec: corev1.ResourceQuotaSpec{Hard: hard},
	}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	quota.Status = corev1.ResourceQuotaStatus{Hard: hard,
		Used: corev1.ResourceList{"count/configmaps": resource.MustParse("0")}}
	if _, err := client.ResourceQuotas("default").UpdateStatus(t.Context(), quota, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	var requests sync.WaitGroup
	var created atomic.Int64
	for i := range 4 * limit {
		requests.Go(func() {
			_, err := client.ConfigMaps("default").Create(t.Context(), configMap(fmt.Sprint("probe-", i)),
				metav1.CreateOptions{})
			switch {
			case err == nil:
				created.Add(1)
			case !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "exceeded quota: quota"):
				t.Error(err)
			}
		})
	}
	requests.Wait()
	quota, err = client.ResourceQuotas("default").Get(t.Context(), "quota", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if used := quota.Status.Used["count/configmaps"]; created.Load() != limit || used.Value() != limit {
		t.Errorf("%d objects were created and %s counted, want %d", created.Load(), &used, limit)
	}
}

func TestSlowQuotaDelaysNoOtherNamespace(t *testing.T) {
	t.Parallel()
	const delay = 3 * time.Second
	slow := func() *admissionv1.AdmissionResponse {
		time.Sleep(delay)
		return &admissionv1.AdmissionResponse{Allowed: true}
	}
	withWebhook(t, slow, func(s script, clientConfig string) {
		namespaces := []string{"/api/v1/namespaces/default", "/api/v1/namespaces/kube-public"}
		for _, namespace := range namespaces {
			s.must("POST "+namespace+"/resourcequotas", "{metadata: {name: a}, spec: {hard: {secrets: 1}}}")
			s.must("PATCH "+namespace+"/resourcequotas/a/status", "status: {hard: {secrets: 1}, used: {secrets: 0}}")
		}
		s.must("POST "+webhooksPath, `{metadata: {name: a}, webhooks: [{name: a.example.com, sideEffects: None,
  admissionReviewVersions: [v1], clientConfig: `+clientConfig+`,
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [resourcequotas/status]}]}]}`)
		var creating sync.WaitGroup
		start := time.Now() // on the clock of the bubble
		for _, namespace := range namespaces {
			creating.Go(func() { s.must("POST "+namespace+"/secrets", "metadata: {name: a}") })
		}
		creating.Wait()
		if time.Since(start) != delay {
			t.Errorf("the requests took %s, want %s", time.Since(start), delay)
		}
	})
}

// TestDeleteClaim checks that the finalizer of the plugin StorageObjectInUseProtection keeps a deleted
// claim only while a pod uses it, and that other finalizers also keep it.
func TestDeleteClaim(t *testing.T) {
	client := clientFor(t, start(t, fakeapi.Options{}).RESTConfig()).CoreV1()
	claims, pods := client.PersistentVolumeClaims("default"), client.Pods("default")
	const protection = "kubernetes.io/pvc-protection"
	finalizersOf := func(name string) []string {
		claim, err := claims.Get(t.Context(), name, metav1.GetOptions{})
		if err != nil && !apierrors.IsNotFound(err) {
			t.Fatal(err)
		}
		return claim.Finalizers
	}
	pod := podOf("user", "")
	pod.Spec.NodeName = "worker"
	pod.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "used"}}}}
	if _, err := pods.Create(t.Context(), pod, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name           string
		own, remaining []string
	}{
		{"unused", nil, nil},
		{"kept", []string{"example.com/keep"}, []string{"example.com/keep"}},
		{"used", nil, []string{protection}},
	} {
		claim, err := claims.Create(t.Context(), &corev1.PersistentVolumeClaim{
			ObjectMeta: metav1.ObjectMeta{Name: test.name, Finalizers: test.own},
			Spec: corev1.PersistentVolumeClaimSpec{
				AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
				Resources: corev1.VolumeResourceRequirements{
					Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
			},
		}, metav1.CreateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if want := append(test.own, protection); !slices.Equal(claim.Finalizers, want) {
			t.Errorf("%s: created with the finalizers %v, want %v", test.name, claim.Finalizers, want)
		}
		if err := claims.Delete(t.Context(), test.name, metav1.DeleteOptions{}); err != nil {
			t.Fatal(err)
		}
		if got := finalizersOf(test.name); !slices.Equal(got, test.remaining) {
			t.Errorf("%s: after the deletion: finalizers %v, want %v", test.name, got, test.remaining)
		}
	}
	if err := pods.Delete(t.Context(), "user", *metav1.NewDeleteOptions(0)); err != nil {
		t.Fatal(err)
	}
	if got := finalizersOf("used"); got != nil {
		t.Errorf("after the deletion of the pod, the claim still has the finalizers %v", got)
	}
}
