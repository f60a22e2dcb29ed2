package controllers

import (
	"cmp"
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
	storagehelpers "k8s.io/component-helpers/storage/volume"
	storageutil "k8s.io/kubernetes/pkg/apis/storage/util"
	"k8s.io/utils/ptr"
)

// The controllers in this file replace those of a cloud provider.

// provisioner is the name of the controller "volumes" in storage classes.
const provisioner = "gatehouse.dev/volumes"

// newVolumes returns the controller "volumes". It creates a volume for each claim whose class has
// its provisioner, and deletes the volume after the claim. The volumes store nothing. If the server
// starts without a default storage class, it adds one.
func newVolumes(m *manager) (runner, error) {
	classes, err := m.adminClient.StorageV1().StorageClasses().List(m.ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	isDefault := func(class storagev1.StorageClass) bool { return storageutil.IsDefaultAnnotation(class.ObjectMeta) }
	if !slices.ContainsFunc(classes.Items, isDefault) {
		class := &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "standard"}, Provisioner: provisioner}
		metav1.SetMetaDataAnnotation(&class.ObjectMeta, storageutil.IsDefaultStorageClassAnnotation, "true")
		if err := m.Registry.AddInitial(m.ctx, class); err != nil {
			return nil, err
		}
	}
	client := m.direct(accountOf("volume-provisioner"), "volume-provisioner").PersistentVolumes()
	claims, volumes := m.Core().V1().PersistentVolumeClaims(), m.Core().V1().PersistentVolumes()
	storageClasses := m.Storage().V1().StorageClasses().Lister()
	return newLoop(func(ctx context.Context, name cache.ObjectName) error {
		if name.Namespace == "" {
			volume, err := volumes.Lister().Get(name.Name)
			if err != nil || volume.Annotations[storagehelpers.AnnDynamicallyProvisioned] != provisioner ||
				volume.Status.Phase != corev1.VolumeReleased ||
				volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimDelete {
				return unlessGone(err)
			}
			return client.Delete(ctx, name.Name, *metav1.NewPreconditionDeleteOptions(string(volume.UID)))
		}
		// The binder sets the annotation when it finds no volume for the claim.
		claim, err := claims.Lister().PersistentVolumeClaims(name.Namespace).Get(name.Name)
		if err != nil || claim.Spec.VolumeName != "" ||
			claim.Annotations[storagehelpers.AnnStorageProvisioner] != provisioner {
			return unlessGone(err)
		}
		class, err := storageClasses.Get(storagehelpers.GetPersistentVolumeClaimClass(claim))
		if err != nil {
			return err
		}
		_, err = client.Create(ctx, volumeFor(claim, class), metav1.CreateOptions{})
		if apierrors.IsAlreadyExists(err) {
			return nil
		}
		return err
	}, claims.Informer(), volumes.Informer())
}

func volumeFor(claim *corev1.PersistentVolumeClaim, class *storagev1.StorageClass) *corev1.PersistentVolume {
	name := "pvc-" + string(claim.UID)
	return &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{
			Name: name, Annotations: map[string]string{storagehelpers.AnnDynamicallyProvisioned: provisioner},
		},
		Spec: corev1.PersistentVolumeSpec{
			Capacity:    corev1.ResourceList{corev1.ResourceStorage: *claim.Spec.Resources.Requests.Storage()},
			AccessModes: claim.Spec.AccessModes, VolumeMode: claim.Spec.VolumeMode, StorageClassName: class.Name,
			PersistentVolumeReclaimPolicy: ptr.Deref(class.ReclaimPolicy, corev1.PersistentVolumeReclaimDelete),
			ClaimRef: &corev1.ObjectReference{
				APIVersion: "v1", Kind: "PersistentVolumeClaim",
				Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID,
			},
			PersistentVolumeSource: corev1.PersistentVolumeSource{
				CSI: &corev1.CSIPersistentVolumeSource{Driver: "volumes.gatehouse.dev", VolumeHandle: name},
			},
		},
	}
}

// newLoadBalancers returns the controller "load-balancers". It gives an address to each Service of
// type LoadBalancer that has neither an address nor a class. Nothing listens there.
func newLoadBalancers(m *manager) (runner, error) {
	client, services := m.client("service-controller").CoreV1(), m.Core().V1().Services()
	return newLoop(func(ctx context.Context, name cache.ObjectName) error {
		service, err := services.Lister().Services(name.Namespace).Get(name.Name)
		if err != nil || service.Spec.Type != corev1.ServiceTypeLoadBalancer || service.Spec.LoadBalancerClass != nil ||
			len(service.Status.LoadBalancer.Ingress) > 0 {
			return unlessGone(err)
		}
		service = service.DeepCopy()
		service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{
			{IP: cmp.Or(service.Spec.LoadBalancerIP, addressOf(service))},
		}
		_, err = client.Services(name.Namespace).UpdateStatus(ctx, service, metav1.UpdateOptions{})
		return err
	}, services.Informer())
}
