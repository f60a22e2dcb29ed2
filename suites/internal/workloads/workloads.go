// Package workloads knows the kinds that run pods: where their pod template is, and what the
// controllers of kube-controller-manager create for them.
//
// [Template] reads a manifest, and [Children] builds the objects of one controller.
package workloads

import (
	"errors"

	"github.com/google/uuid"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
	_ "k8s.io/kubernetes/pkg/apis/apps/install" // these three add their kinds to legacyscheme
	_ "k8s.io/kubernetes/pkg/apis/batch/install"
	"k8s.io/kubernetes/pkg/apis/core"
	_ "k8s.io/kubernetes/pkg/apis/core/install"
	"k8s.io/kubernetes/third_party/forked/golang/expansion"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// TemplatePath returns the path of the pod template in a built-in kind, and whether it has one. The
// path is empty for a pod.
func TemplatePath(kind schema.GroupKind) (path []string, isWorkload bool) {
	switch kind.String() {
	case "Pod":
		return nil, true
	case "ReplicationController", "Deployment.apps", "ReplicaSet.apps", "StatefulSet.apps", "DaemonSet.apps",
		"Job.batch":
		return []string{"spec", "template"}, true
	case "CronJob.batch":
		return []string{"spec", "jobTemplate", "spec", "template"}, true
	}
	return nil, false
}

// Is reports whether a kind is a pod or a built-in workload.
func Is(kind schema.GroupKind) bool {
	_, isWorkload := TemplatePath(kind)
	return isWorkload
}

// Template returns the pod template of a workload, or the metadata and the spec of a pod. The spec has the
// defaults that an API server gives to pods.
func Template(workload *unstructured.Unstructured) (corev1.PodTemplateSpec, error) {
	path, _ := TemplatePath(workload.GroupVersionKind().GroupKind())
	var template corev1.PodTemplateSpec
	if err := manifest.Decode(edit.Get(workload.Object, path...), &template, path...); err != nil {
		return template, err
	}
	pod, stored := &corev1.Pod{Spec: template.Spec}, &core.Pod{}
	legacyscheme.Scheme.Default(pod)
	// Converting to the internal type and back copies deprecated fields to their successors, such
	// as serviceAccount to serviceAccountName.
	err := errors.Join(legacyscheme.Scheme.Convert(pod, stored, nil), legacyscheme.Scheme.Convert(stored, pod, nil))
	template.Spec = pod.Spec
	return template, err
}

// ReferencedVariables returns the names of the environment variables to which a value of a container
// refers with $(NAME). As for a kubelet, $$(NAME) is not a reference.
func ReferencedVariables(value string) (names []string) {
	expansion.Expand(value, func(name string) string {
		names = append(names, name)
		return ""
	})
	return names
}

// Decode converts a workload to its Go type, such as *appsv1.Deployment, which Children needs.
func Decode(workload edit.Object) (runtime.Object, error) {
	typed, err := legacyscheme.Scheme.New((&unstructured.Unstructured{Object: workload}).GroupVersionKind())
	if err != nil {
		return nil, err
	}
	return typed, manifest.Decode(workload, typed)
}

// DefaultObjects returns the objects that controllers create in each namespace: the default service
// account, and the ConfigMap kube-root-ca.crt with the API server's CA certificate ca.
func DefaultObjects(namespace string, ca []byte) []edit.Object {
	named := func(kind, name string) edit.Object {
		metadata := edit.Object{"name": name, "namespace": namespace}
		return edit.Object{"apiVersion": "v1", "kind": kind, "metadata": metadata}
	}
	return []edit.Object{
		named("ServiceAccount", "default"),
		edit.With(named("ConfigMap", "kube-root-ca.crt"), string(ca), "data", corev1.ServiceAccountRootCAKey),
	}
}

// CreatorOf returns the controller that creates one of the DefaultObjects.
func CreatorOf(object edit.Object) *authenticationv1.UserInfo {
	if object["kind"] == "ServiceAccount" {
		return ServiceAccount(metav1.NamespaceSystem, "service-account-controller")
	}
	return ServiceAccount(metav1.NamespaceSystem, "root-ca-cert-publisher")
}

// ServiceAccount returns the user info with which a service account sends requests. It includes a
// UID and a credential id, because policies may read them.
func ServiceAccount(namespace, serviceAccount string) *authenticationv1.UserInfo {
	name := serviceaccount.MakeUsername(namespace, serviceAccount)
	id := uuid.NewSHA1(uuid.Nil, []byte(name)).String()
	return &authenticationv1.UserInfo{
		Username: name, UID: id, Groups: serviceaccount.MakeGroupNames(namespace),
		Extra: map[string]authenticationv1.ExtraValue{user.CredentialIDKey: {"JTI=" + id}},
	}
}

// HasPodSpec reports whether the schema of a custom resource, as decoded JSON, describes the containers
// of a pod anywhere. Only its operator knows which pods it creates.
func HasPodSpec(schema any) bool {
	fields, _ := schema.(map[string]any)
	path := []string{"properties", "containers", "items", "properties", "image"}
	if _, found, _ := unstructured.NestedFieldNoCopy(fields, path...); found {
		return true
	}
	for _, field := range fields {
		if HasPodSpec(field) {
			return true
		}
	}
	return false
}
