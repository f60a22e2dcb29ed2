package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// This file has an operator that makes a check wait: it has a finalizer and dependents, and its
// webhook reads a cache.

const (
	permissions = `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: operator},
  roleRef: {kind: ClusterRole, name: cluster-admin}, subjects: [{kind: Group, name: "system:serviceaccounts"}]}`
	sample = `{apiVersion: example.com/v1, kind: LARGE, metadata: {name: a}, spec: {p0: a}}`

	threeCases = `- {name: create-%d, create: sample.yaml, merge: {spec: {p0: null}}, expect: allowed}
- {name: update-%[1]d, setup: [sample.yaml], patch: sample.yaml, merge: {spec: {p0: b}}, expect: allowed}
- {name: empty-%[1]d, setup: [sample.yaml], patch: sample.yaml, merge: {spec: {p0: ""}}, expect: {denied: empty}}
`
)

// controllerCheck returns a job.arguments that checks the operator of withController, with 24 cases.
func controllerCheck(flags ...string) func(directory string) ([]string, error) {
	return func(directory string) ([]string, error) {
		table := []byte("cases:\n")
		for i := range 8 {
			table = fmt.Appendf(table, threeCases, i)
		}
		manifests, err := writeOperator(directory, 8)
		write := func(name, text string) string {
			path := filepath.Join(directory, name)
			err = errors.Join(err, os.WriteFile(path, []byte(text), 0o600))
			return path
		}
		files := []string{
			"webhook", "--manifests", manifests, "--manifests", write("permissions.yaml", permissions),
			"--samples", write("sample.yaml", sample), "--tests", write("test.yaml", string(table)),
		}
		return slices.Concat(files, flags, []string{"--", os.Args[0], "controller", "${port}", "${certDir}"}), err
	}
}

func newLarge() *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{"apiVersion": "example.com/v1", "kind": "LARGE"}}
}

// withController adds a controller that creates a ConfigMap for each object. Its webhook also denies a
// new object whose name a ConfigMap has.
func withController(manager ctrl.Manager) (admission.HandlerFunc, error) {
	cached := manager.GetClient()
	handle := func(ctx context.Context, r admission.Request) admission.Response {
		key := client.ObjectKey{Namespace: r.Namespace, Name: r.Name}
		if r.Operation == admissionv1.Create && cached.Get(ctx, key, &corev1.ConfigMap{}) == nil {
			return admission.Denied("a ConfigMap has this name")
		}
		return validate(ctx, r)
	}
	reconciler := func(ctx context.Context, r ctrl.Request) (ctrl.Result, error) {
		return ctrl.Result{}, client.IgnoreAlreadyExists(client.IgnoreNotFound(reconcileLarge(ctx, cached, r)))
	}
	builder := ctrl.NewControllerManagedBy(manager).For(newLarge()).Owns(&corev1.ConfigMap{})
	return handle, builder.Complete(reconcile.Func(reconciler))
}

func reconcileLarge(ctx context.Context, c client.Client, r ctrl.Request) error {
	const finalizer = "example.com/operator"
	object := newLarge()
	if err := c.Get(ctx, r.NamespacedName, object); err != nil {
		return err
	}
	if object.GetDeletionTimestamp() != nil {
		controllerutil.RemoveFinalizer(object, finalizer)
		return c.Update(ctx, object)
	}
	if controllerutil.AddFinalizer(object, finalizer) {
		return c.Update(ctx, object)
	}
	owners := []metav1.OwnerReference{*metav1.NewControllerRef(object, object.GroupVersionKind())}
	meta := metav1.ObjectMeta{Namespace: r.Namespace, Name: r.Name, OwnerReferences: owners}
	return c.Create(ctx, &corev1.ConfigMap{ObjectMeta: meta})
}
