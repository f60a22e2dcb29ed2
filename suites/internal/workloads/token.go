package workloads

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	api "k8s.io/kubernetes/pkg/apis/core/v1"
	"k8s.io/kubernetes/plugin/pkg/admission/serviceaccount"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file imitates the admission plugin ServiceAccount. Most API servers for tests run without
// that plugin, because it rejects a pod whose service account does not exist.

// TokenVolume is the name of the volume that WithToken adds. In a cluster, its suffix is random.
const TokenVolume = serviceaccount.ServiceAccountVolumeName + "-x7k2p"

// ServiceAccountOf returns the name of the service account of a pod.
func ServiceAccountOf(pod edit.Object) string {
	name, _ := edit.Path{"spec", "serviceAccountName"}.Get(pod).(string)
	deprecated, _ := edit.Path{"spec", "serviceAccount"}.Get(pod).(string)
	return cmp.Or(name, deprecated, serviceaccount.DefaultServiceAccountName)
}

// WithToken returns a pod as webhooks and policies see it in a cluster: with the name and the pull
// secrets of its service account, and with a volume for its token. A nil serviceAccount stands for
// one with default settings.
func WithToken(pod, serviceAccount edit.Object) edit.Object {
	spec, _ := pod["spec"].(edit.Object)
	if spec == nil || (edit.Path{"metadata", "annotations", corev1.MirrorPodAnnotationKey}).Get(pod) != nil {
		return pod
	}
	edits := edit.Edits{{Op: edit.Set, Path: edit.Path{"serviceAccountName"}, Value: ServiceAccountOf(pod)}}
	if secrets := serviceAccount["imagePullSecrets"]; secrets != nil && edit.IsZero(spec["imagePullSecrets"]) {
		edits = append(edits, edit.Edit{Op: edit.Set, Path: edit.Path{"imagePullSecrets"}, Value: secrets})
	}
	const automount = "automountServiceAccountToken"
	if cmp.Or(spec[automount], serviceAccount[automount]) != false {
		edits = append(edits, mountToken(spec)...)
	}
	return edits.Inside("spec").Apply(pod)
}

// mountToken returns the edits that give the token to each container in the spec of a pod.
func mountToken(spec edit.Object) (edits edit.Edits) {
	const path = serviceaccount.DefaultAPITokenMountPath
	for _, field := range []string{"initContainers", "containers"} {
		containers, _ := spec[field].([]any)
		for i, container := range containers {
			if indexOf(edit.Path{"volumeMounts"}.Get(container), "mountPath", path) < 0 {
				edits = append(edits, edit.Edit{
					Op: edit.Append, Path: edit.Path{field, edit.Index(i), "volumeMounts"},
					Value: edit.Object{"name": TokenVolume, "mountPath": path, "readOnly": true},
				})
			}
		}
	}
	if edits == nil || indexOf(spec["volumes"], "name", TokenVolume) >= 0 {
		return edits
	}
	var source corev1.ProjectedVolumeSource // these conversions cannot fail
	_ = api.Convert_core_ProjectedVolumeSource_To_v1_ProjectedVolumeSource(serviceaccount.TokenVolumeSource(),
		&source, nil)
	projected, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&source)
	volume := edit.Object{"name": TokenVolume, "projected": projected}
	return append(edits, edit.Edit{Op: edit.Append, Path: edit.Path{"volumes"}, Value: volume})
}

// AddedWithoutToken returns the names of the containers that mutating admission added to a pod, and
// that do not mount the pod's service account token. In a cluster, the ServiceAccount plugin is
// reinvoked and adds the mount.
func AddedWithoutToken(sent, mutated edit.Object) (names []string) {
	spec, _ := mutated["spec"].(edit.Object)
	if indexOf(spec["volumes"], "name", TokenVolume) < 0 {
		return nil
	}
	for _, mount := range mountToken(spec) {
		container := mount.Path[:len(mount.Path)-1]
		name, _ := container.Child("name").Get(spec).(string)
		if indexOf(edit.Path{"spec", container[0]}.Get(sent), "name", name) < 0 {
			names = append(names, name)
		}
	}
	return names
}

// indexOf returns the index of the first item of a list that has a value in a field, or -1.
func indexOf(list any, field, value string) int {
	items, _ := list.([]any)
	return slices.IndexFunc(items, func(item any) bool { return edit.Path{field}.Get(item) == value })
}

// WithTokenOf prepares pod as an update of stored: it copies the fields that WithToken added to the
// stored pod. These fields are immutable, so the token's volume and mounts keep their indexes.
func WithTokenOf(pod, stored edit.Object) edit.Object {
	spec, _ := pod["spec"].(edit.Object)
	if spec == nil {
		return pod
	}
	storedSpec, _ := stored["spec"].(edit.Object)
	for _, field := range []string{"serviceAccountName", "imagePullSecrets"} {
		if spec[field] == nil && storedSpec[field] != nil {
			spec = edit.With(spec, storedSpec[field], field)
		}
	}
	copyToken := func(from, to edit.Path) {
		storedItems, _ := from.Get(storedSpec).([]any)
		items, _ := to.Get(spec).([]any)
		if i := indexOf(storedItems, "name", TokenVolume); i >= 0 && indexOf(items, "name", TokenVolume) < 0 {
			spec = edit.With(spec, slices.Insert(slices.Clone(items), min(i, len(items)), storedItems[i]), to...)
		}
	}
	copyToken(edit.Path{"volumes"}, edit.Path{"volumes"})
	for _, field := range []string{"initContainers", "containers"} {
		containers, _ := spec[field].([]any)
		for i, container := range containers {
			name, _ := edit.Path{"name"}.Get(container).(string)
			if j := indexOf(storedSpec[field], "name", name); j >= 0 {
				copyToken(edit.Path{field, edit.Index(j), "volumeMounts"}, edit.Path{field, edit.Index(i), "volumeMounts"})
			}
		}
	}
	return edit.With(pod, spec, "spec")
}

// WithoutToken returns an object without the token volume and the mounts that WithToken adds.
func WithoutToken(object edit.Object) edit.Object {
	for _, path := range slices.Backward(edit.Leaves(object)) {
		item := path[:len(path)-1]
		isItem := len(item) > 0 && edit.IsIndex(item[len(item)-1])
		if !isItem || path[len(item)] != "name" || path.Get(object) != TokenVolume {
			continue
		}
		object = edit.Without(object, item...)
		if list := item[:len(item)-1]; edit.IsZero(list.Get(object)) {
			object = edit.Without(object, list...)
		}
	}
	return object
}
