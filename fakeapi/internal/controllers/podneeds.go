package controllers

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/component-helpers/storage/ephemeral"
	"k8s.io/kubernetes/pkg/controller/certificates/rootcacertpublisher"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
)

// This file finds the objects without which a kubelet does not start the containers of a pod.

// obstacle keeps a pod in a state. reason and message are those of its event.
type obstacle struct {
	state, reason, message string
	// container is the one that cannot start, or "" for all.
	container string
}

// findMissing returns the first obstacle of a pod, or the zero value.
func findMissing(ctx context.Context, reg *registry.Registry, pod *corev1.Pod) obstacle {
	for _, name := range claimsOf(pod) {
		claim, err := get[corev1.PersistentVolumeClaim](ctx, reg, pod.Namespace, name)
		if err != nil || claim.Status.Phase != corev1.ClaimBound {
			message := fmt.Sprintf("Unable to attach or mount volumes: the claim %q is missing or not bound", name)
			return obstacle{state: stateNoVolume, reason: "FailedMount", message: message}
		}
	}
	for _, volume := range pod.Spec.Volumes {
		for _, r := range referencesOfVolume(volume) {
			if problem := r.problem(ctx, reg, pod.Namespace); problem != "" {
				message := fmt.Sprintf("MountVolume.SetUp failed for volume %q : %s", volume.Name, problem)
				return obstacle{state: stateNoVolume, reason: "FailedMount", message: message}
			}
		}
	}
	for _, container := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		for _, r := range referencesOfContainer(container) {
			if problem := r.problem(ctx, reg, pod.Namespace); problem != "" {
				return obstacle{stateNoVariable, "Failed", "Error: " + problem, container.Name}
			}
		}
	}
	return obstacle{}
}

// claimsOf returns the names of the claims of a pod.
func claimsOf(pod *corev1.Pod) (names []string) {
	for _, volume := range pod.Spec.Volumes {
		if volume.PersistentVolumeClaim != nil {
			names = append(names, volume.PersistentVolumeClaim.ClaimName)
		} else if volume.Ephemeral != nil {
			names = append(names, ephemeral.VolumeClaimName(pod, &volume))
		}
	}
	return names
}

// reference names a Secret or a ConfigMap, and some of its keys.
type reference struct {
	kind, name string
	optional   *bool
	items      []corev1.KeyToPath
}

// The kinds of references, as a kubelet writes them.
const secret, configMap = "secret", "configmap"

// problem returns what the object of a reference lacks, or "".
func (r reference) problem(ctx context.Context, reg *registry.Registry, namespace string) string {
	// Each namespace of a cluster has the root certificate, but its controller may not be selected.
	if ptr.Deref(r.optional, false) || r.kind == configMap && r.name == rootcacertpublisher.RootCACertConfigMapName {
		return ""
	}
	keys, err := r.keys(ctx, reg, namespace)
	if err != nil {
		return fmt.Sprintf("%s %q not found", r.kind, r.name)
	}
	for _, item := range r.items {
		if !slices.Contains(keys, item.Key) {
			return fmt.Sprintf("couldn't find key %s in %s %s/%s", item.Key, r.kind, namespace, r.name)
		}
	}
	return ""
}

func (r reference) keys(ctx context.Context, reg *registry.Registry, namespace string) ([]string, error) {
	if r.kind == secret {
		found, err := get[corev1.Secret](ctx, reg, namespace, r.name)
		if err != nil {
			return nil, err
		}
		return slices.Collect(maps.Keys(found.Data)), nil
	}
	found, err := get[corev1.ConfigMap](ctx, reg, namespace, r.name)
	if err != nil {
		return nil, err
	}
	return slices.AppendSeq(slices.Collect(maps.Keys(found.Data)), maps.Keys(found.BinaryData)), nil
}

func referencesOfVolume(volume corev1.Volume) (all []reference) {
	if s := volume.Secret; s != nil {
		all = append(all, reference{secret, s.SecretName, s.Optional, s.Items})
	}
	if c := volume.ConfigMap; c != nil {
		all = append(all, reference{configMap, c.Name, c.Optional, c.Items})
	}
	for _, source := range ptr.Deref(volume.Projected, corev1.ProjectedVolumeSource{}).Sources {
		if s := source.Secret; s != nil {
			all = append(all, reference{secret, s.Name, s.Optional, s.Items})
		}
		if c := source.ConfigMap; c != nil {
			all = append(all, reference{configMap, c.Name, c.Optional, c.Items})
		}
	}
	return all
}

func referencesOfContainer(container corev1.Container) (all []reference) {
	for _, source := range container.EnvFrom {
		if s := source.SecretRef; s != nil {
			all = append(all, reference{secret, s.Name, s.Optional, nil})
		}
		if c := source.ConfigMapRef; c != nil {
			all = append(all, reference{configMap, c.Name, c.Optional, nil})
		}
	}
	for _, variable := range container.Env {
		source := ptr.Deref(variable.ValueFrom, corev1.EnvVarSource{})
		if s := source.SecretKeyRef; s != nil {
			all = append(all, reference{secret, s.Name, s.Optional, []corev1.KeyToPath{{Key: s.Key}}})
		}
		if c := source.ConfigMapKeyRef; c != nil {
			all = append(all, reference{configMap, c.Name, c.Optional, []corev1.KeyToPath{{Key: c.Key}}})
		}
	}
	return all
}
