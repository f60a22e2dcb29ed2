package controllers

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	storagev1client "k8s.io/client-go/kubernetes/typed/storage/v1"
	"k8s.io/component-helpers/storage/ephemeral"
	"k8s.io/kubernetes/cmd/kube-controller-manager/names"
	api "k8s.io/kubernetes/pkg/apis/core"
	"k8s.io/kubernetes/pkg/apis/storage"
	"k8s.io/kubernetes/pkg/features"
	volumeutil "k8s.io/kubernetes/pkg/volume/util"
	"k8s.io/utils/ptr"
)

// This file does the work of pvcprotection, pvprotection and vacprotection in
// k8s.io/kubernetes/pkg/controller/volume: an object has a finalizer until it is deleted and not in
// use.

// protectionTasks returns the tasks that check the protection finalizers after an object changed:
// for the object itself, and for objects that it may have used, such as the claims of a pod.
func (b *Builtin) protectionTasks(ctx context.Context, object runtime.Object) []task {
	const (
		claims  = names.PersistentVolumeClaimProtectionController
		classes = names.VolumeAttributesClassProtectionController
	)
	var tasks []task
	switch object := object.(type) {
	case *api.Pod:
		for _, volume := range object.Spec.Volumes {
			switch {
			case volume.PersistentVolumeClaim != nil:
				tasks = append(tasks, task{claims, object.Namespace, volume.PersistentVolumeClaim.ClaimName})
			case volume.Ephemeral != nil:
				tasks = append(tasks, task{claims, object.Namespace, object.Name + "-" + volume.Name})
			}
		}
		return tasks
	case *storage.VolumeAttributesClass:
		return []task{{controller: classes, name: object.Name}}
	case *api.PersistentVolumeClaim:
		tasks = []task{{claims, object.Namespace, object.Name}}
	case *api.PersistentVolume:
		tasks = []task{{controller: names.PersistentVolumeProtectionController, name: object.Name}}
	}
	stored, _ := list[storagev1.VolumeAttributesClass](ctx, b, "") // fails if the server does not serve them
	for _, class := range stored {
		if class.DeletionTimestamp != nil {
			tasks = append(tasks, task{controller: classes, name: class.Name})
		}
	}
	return tasks
}

// protect adds a finalizer to an object that is not deleted, and removes it from a deleted one that
// is not in use.
func protect[T interface {
	metav1.Object
	DeepCopy() T
}](
	ctx context.Context, stored T, finalizer string, isUsed bool,
	update func(context.Context, T, metav1.UpdateOptions) (T, error),
) error {
	finalizers := slices.Clone(stored.GetFinalizers())
	switch has, isDeleted := slices.Contains(finalizers, finalizer), stored.GetDeletionTimestamp() != nil; {
	case !has && !isDeleted:
		finalizers = append(finalizers, finalizer)
	case has && isDeleted && !isUsed:
		finalizers = slices.DeleteFunc(finalizers, func(f string) bool { return f == finalizer })
	default:
		return nil
	}
	changed := stored.DeepCopy()
	changed.SetFinalizers(finalizers)
	_, err := update(ctx, changed, metav1.UpdateOptions{})
	return err
}

func (b *Builtin) protectVolume(ctx context.Context, t task) error {
	volume, err := get[corev1.PersistentVolume](ctx, b.registry, "", t.name)
	if err != nil {
		return unlessGone(err)
	}
	core, err := corev1client.NewForConfigAndClient(b.as("pv-protection-controller"))
	if err != nil {
		return err
	}
	return protect(ctx, volume, volumeutil.PVProtectionFinalizer, volume.Status.Phase == corev1.VolumeBound,
		core.PersistentVolumes().Update)
}

func (b *Builtin) protectClaim(ctx context.Context, t task) error {
	claim, err := get[corev1.PersistentVolumeClaim](ctx, b.registry, t.namespace, t.name)
	if err != nil {
		return unlessGone(err)
	}
	core, err := corev1client.NewForConfigAndClient(b.as("pvc-protection-controller"))
	if err != nil {
		return err
	}
	pods, err := list[corev1.Pod](ctx, b, t.namespace)
	if err != nil {
		return err
	}
	// A terminated pod still prevents the deletion of a claim, but does not count as a user for the
	// claim's condition Unused.
	var isHeld, isActive bool
	for _, pod := range pods {
		for _, volume := range pod.Spec.Volumes {
			isNamed := volume.PersistentVolumeClaim != nil && volume.PersistentVolumeClaim.ClaimName == claim.Name
			isOwned := volume.Ephemeral != nil && ephemeral.VolumeClaimName(pod, &volume) == claim.Name &&
				ephemeral.VolumeIsForPod(pod, claim) == nil
			isShutDown := pod.DeletionTimestamp != nil && ptr.Deref(pod.DeletionGracePeriodSeconds, 1) == 0
			isHeld = isHeld || (pod.Spec.NodeName != "" && (isNamed || (isOwned && !isShutDown)))
			isActive = isActive || ((isNamed || isOwned) && !volumeutil.IsPodTerminated(pod, pod.Status))
		}
	}
	claims := core.PersistentVolumeClaims(t.namespace)
	if changed := withUnusedCondition(claim, !isActive); changed != nil {
		_, err := claims.UpdateStatus(ctx, changed, metav1.UpdateOptions{})
		return err // the write starts another round
	}
	return protect(ctx, claim, volumeutil.PVCProtectionFinalizer, isHeld, claims.Update)
}

// withUnusedCondition returns a copy of a bound claim with the condition Unused, or nil if nothing
// changes.
func withUnusedCondition(claim *corev1.PersistentVolumeClaim, isUnused bool) *corev1.PersistentVolumeClaim {
	if claim.DeletionTimestamp != nil || claim.Status.Phase != corev1.ClaimBound ||
		!utilfeature.DefaultFeatureGate.Enabled(features.PersistentVolumeClaimUnusedSinceTime) {
		return nil
	}
	condition := corev1.PersistentVolumeClaimCondition{
		Type: corev1.PersistentVolumeClaimUnused, Status: corev1.ConditionFalse, LastTransitionTime: metav1.Now(),
		Reason: "PodUsingPVC", Message: "A pod is currently referencing this PVC",
	}
	if isUnused {
		condition.Status, condition.Reason = corev1.ConditionTrue, "NoPodsUsingPVC"
		condition.Message = "No pods are currently referencing this PVC"
	}
	claim = claim.DeepCopy()
	for i, old := range claim.Status.Conditions {
		if old.Type != condition.Type {
			continue
		}
		if (old.Status == corev1.ConditionTrue) == isUnused {
			return nil
		}
		claim.Status.Conditions[i] = condition
		return claim
	}
	claim.Status.Conditions = append(claim.Status.Conditions, condition)
	return claim
}

func (b *Builtin) protectClass(ctx context.Context, t task) error {
	class, err := get[storagev1.VolumeAttributesClass](ctx, b.registry, "", t.name)
	if err != nil {
		return unlessGone(err)
	}
	client, err := storagev1client.NewForConfigAndClient(b.as("volumeattributesclass-protection-controller"))
	if err != nil {
		return err
	}
	volumes, err := list[corev1.PersistentVolume](ctx, b, "")
	if err != nil {
		return err
	}
	claims, err := list[corev1.PersistentVolumeClaim](ctx, b, "")
	if err != nil {
		return err
	}
	isClass := func(name *string) bool { return ptr.Deref(name, "") == class.Name }
	isUsed := slices.ContainsFunc(volumes, func(v *corev1.PersistentVolume) bool {
		return isClass(v.Spec.VolumeAttributesClassName)
	}) || slices.ContainsFunc(claims, func(c *corev1.PersistentVolumeClaim) bool {
		change := c.Status.ModifyVolumeStatus
		return isClass(c.Spec.VolumeAttributesClassName) || isClass(c.Status.CurrentVolumeAttributesClassName) ||
			(change != nil && isClass(&change.TargetVolumeAttributesClassName))
	})
	return protect(ctx, class, volumeutil.VACProtectionFinalizer, isUsed, client.VolumeAttributesClasses().Update)
}
