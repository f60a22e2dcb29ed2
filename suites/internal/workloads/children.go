package workloads

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
	"k8s.io/kubernetes/pkg/controller"
	daemonutil "k8s.io/kubernetes/pkg/controller/daemon/util"
	deploymentutil "k8s.io/kubernetes/pkg/controller/deployment/util"
	"k8s.io/kubernetes/pkg/controller/history"
	labelsutil "k8s.io/kubernetes/pkg/util/labels"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Object is an object of a built-in kind.
type Object interface {
	runtime.Object
	metav1.Object
}

// Child is an object that a controller creates for a workload.
type Child struct {
	Object   Object
	Resource schema.GroupVersionResource
	// Noun is the child's name with the fitting verb, such as "pods are" or "ReplicaSet is".
	// Messages put it after "its".
	Noun string
	// Controller is the name of the controller's service account in kube-system.
	Controller string
	// Count is the number of such objects for each parent.
	Count int
}

// Manifest returns the object as decoded JSON, without a status.
func (c Child) Manifest() edit.Object {
	kinds, _, _ := legacyscheme.Scheme.ObjectKinds(c.Object)                   // no error for an API type
	object, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(c.Object) // likewise
	object["apiVersion"], object["kind"] = kinds[0].ToAPIVersionAndKind()
	return edit.Without(object, "status")
}

// Children returns what the controller of a workload creates, in order. The workload must be valid
// and have its defaults. For other objects, it returns nothing.
func Children(ctx context.Context, parent runtime.Object) []Child {
	apps, batch := appsv1.SchemeGroupVersion, batchv1.SchemeGroupVersion
	pods := func(controller string, pod *corev1.Pod, count int32) Child {
		return Child{pod, corev1.SchemeGroupVersion.WithResource("pods"), "pods are", controller, int(count)}
	}
	revision := func(controller string, revision *appsv1.ControllerRevision) Child {
		return Child{revision, apps.WithResource("controllerrevisions"), "ControllerRevision is", controller, 1}
	}
	switch w := parent.(type) {
	case *appsv1.Deployment:
		set := replicaSetOf(ctx, w)
		return []Child{{set, apps.WithResource("replicasets"), "ReplicaSet is", "deployment-controller", 1}}
	case *appsv1.ReplicaSet:
		pod := podOf(w, apps.WithKind("ReplicaSet"), &w.Spec.Template)
		return []Child{pods("replicaset-controller", pod, *w.Spec.Replicas)}
	case *corev1.ReplicationController:
		pod := podOf(w, corev1.SchemeGroupVersion.WithKind("ReplicationController"), w.Spec.Template)
		return []Child{pods("replication-controller", pod, *w.Spec.Replicas)}
	case *appsv1.DaemonSet:
		const name = "daemon-set-controller"
		kind := apps.WithKind("DaemonSet")
		first, hash := revisionOf(w, kind, &w.Spec.Template, appsv1.DefaultDaemonSetUniqueLabelKey)
		generation, _ := daemonutil.GetTemplateGeneration(w) // the API server writes this number
		template := daemonutil.CreatePodTemplate(w.Spec.Template, generation, hash)
		template.Spec.Affinity = daemonutil.ReplaceDaemonSetPodNodeNameNodeAffinity(template.Spec.Affinity, "node")
		return []Child{revision(name, first), pods(name, podOf(w, kind, &template), 1)}
	case *appsv1.StatefulSet:
		const name = "statefulset-controller"
		first, _ := revisionOf(w, apps.WithKind("StatefulSet"), &w.Spec.Template, history.ControllerRevisionHashLabel)
		pod, claims := firstMemberOf(w, first.Name)
		children := []Child{revision(name, first)}
		for _, claim := range claims {
			resource := corev1.SchemeGroupVersion.WithResource("persistentvolumeclaims")
			children = append(children, Child{claim, resource, "claims are", name, int(*w.Spec.Replicas)})
		}
		return append(children, pods(name, pod, *w.Spec.Replicas))
	case *corev1.Pod:
		return ephemeralClaimsOf(w)
	case *batchv1.CronJob:
		count := int(unlessSuspended(w.Spec.Suspend, 1))
		return []Child{{jobOf(w), batch.WithResource("jobs"), "jobs are", "cronjob-controller", count}}
	case *batchv1.Job:
		parallelism := ptr.Deref(w.Spec.Parallelism, 1)
		count := min(parallelism, ptr.Deref(w.Spec.Completions, parallelism))
		return []Child{pods("job-controller", firstPodOf(w), unlessSuspended(w.Spec.Suspend, count))}
	}
	return nil
}

// ephemeralClaimsOf returns the claims for the generic ephemeral volumes of a pod.
func ephemeralClaimsOf(pod *corev1.Pod) (children []Child) {
	core := corev1.SchemeGroupVersion
	for _, volume := range pod.Spec.Volumes {
		if volume.Ephemeral == nil || volume.Ephemeral.VolumeClaimTemplate == nil {
			continue
		}
		template := volume.Ephemeral.VolumeClaimTemplate
		claim := &corev1.PersistentVolumeClaim{
			ObjectMeta: ownedBy(pod, core.WithKind("Pod"), pod.Name+"-"+volume.Name, template.Labels),
			Spec:       template.Spec,
		}
		claim.Annotations = template.Annotations
		children = append(children,
			Child{claim, core.WithResource("persistentvolumeclaims"), "claims are", "ephemeral-volume-controller", 1})
	}
	return children
}

func unlessSuspended(isSuspended *bool, count int32) int32 {
	if ptr.Deref(isSuspended, false) {
		return 0
	}
	return count
}

// Surge returns the number of additional pods during a rolling update of a workload, and the hash
// of its pod template. A change of that hash means that a rolling update starts.
func Surge(workload runtime.Object) (surge int, hash string) {
	switch w := workload.(type) {
	case *appsv1.Deployment:
		return int(min(deploymentutil.MaxSurge(*w), *w.Spec.Replicas)), controller.ComputeHash(&w.Spec.Template, nil)
	case *appsv1.DaemonSet:
		surge, _ := daemonutil.SurgeCount(w, 1) // the API server has validated maxSurge
		return min(surge, 1), controller.ComputeHash(&w.Spec.Template, nil)
	}
	return 0, ""
}

func podOf(owner Object, kind schema.GroupVersionKind, template *corev1.PodTemplateSpec) *corev1.Pod {
	pod, _ := controller.GetPodFromTemplate(template, owner, metav1.NewControllerRef(owner, kind)) // owner has metadata
	pod.Namespace = owner.GetNamespace()
	return pod
}

// ownedBy returns the metadata of an object that a controller creates.
func ownedBy(owner Object, kind schema.GroupVersionKind, name string, labels labels.Set) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Name: name, Namespace: owner.GetNamespace(), Labels: labels,
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(owner, kind)},
	}
}

func replicaSetOf(ctx context.Context, d *appsv1.Deployment) *appsv1.ReplicaSet {
	const hashLabel, maxHistoryLength = appsv1.DefaultDeploymentUniqueLabelKey, 2000
	template := *d.Spec.Template.DeepCopy()
	hash := controller.ComputeHash(&template, nil)
	template.Labels = labelsutil.CloneAndAddLabel(template.Labels, hashLabel, hash)
	name := fmt.Sprintf("%.*s-%s", validation.DNS1123SubdomainMaxLength-len(hash)-1, d.Name, hash)
	set := &appsv1.ReplicaSet{
		ObjectMeta: ownedBy(d, appsv1.SchemeGroupVersion.WithKind("Deployment"), name, template.Labels),
		Spec: appsv1.ReplicaSetSpec{
			Replicas: d.Spec.Replicas, MinReadySeconds: d.Spec.MinReadySeconds, Template: template,
			Selector: labelsutil.CloneSelectorAndAddLabel(d.Spec.Selector, hashLabel, hash),
		},
	}
	deploymentutil.SetNewReplicaSetAnnotations(ctx, d, set, "1", false, maxHistoryLength)
	return set
}

func revisionOf(
	owner Object, kind schema.GroupVersionKind, template *corev1.PodTemplateSpec, hashLabel string,
) (revision *appsv1.ControllerRevision, hash string) {
	hash = controller.ComputeHash(template, nil)
	data, _ := json.Marshal(map[string]any{"spec": map[string]any{"template": template}}) // no error for this type
	revision = &appsv1.ControllerRevision{
		ObjectMeta: ownedBy(owner, kind, history.ControllerRevisionName(owner.GetName(), hash),
			labels.Merge(template.Labels, labels.Set{hashLabel: hash})),
		Data: runtime.RawExtension{Raw: data}, Revision: 1,
	}
	revision.Annotations = owner.GetAnnotations()
	return revision, hash
}

// firstMemberOf returns the first pod of a StatefulSet, and its claims.
func firstMemberOf(set *appsv1.StatefulSet, revision string) (*corev1.Pod, []*corev1.PersistentVolumeClaim) {
	ordinal := strconv.Itoa(int(ptr.Deref(set.Spec.Ordinals, appsv1.StatefulSetOrdinals{}).Start))
	pod := podOf(set, appsv1.SchemeGroupVersion.WithKind("StatefulSet"), &set.Spec.Template)
	pod.Name = set.Name + "-" + ordinal
	pod.Spec.Hostname, pod.Spec.Subdomain = pod.Name, set.Spec.ServiceName
	maps.Copy(pod.Labels, labels.Set{
		appsv1.StatefulSetPodNameLabel: pod.Name, appsv1.PodIndexLabel: ordinal,
		appsv1.StatefulSetRevisionLabel: revision,
	})
	var claims []*corev1.PersistentVolumeClaim
	for _, template := range set.Spec.VolumeClaimTemplates {
		claim := template.DeepCopy()
		claim.Name, claim.Namespace = template.Name+"-"+pod.Name, set.Namespace
		claim.Labels = labels.Merge(claim.Labels, set.Spec.Selector.MatchLabels)
		claims = append(claims, claim)
		volume := corev1.Volume{Name: template.Name}
		volume.PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name}
		others := slices.DeleteFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == volume.Name })
		pod.Spec.Volumes = append([]corev1.Volume{volume}, others...)
	}
	return pod, claims
}

func jobOf(cron *batchv1.CronJob) *batchv1.Job {
	scheduled := time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC) // the same in each run
	name, template := fmt.Sprintf("%s-%d", cron.Name, scheduled.Unix()/60), cron.Spec.JobTemplate
	job := &batchv1.Job{
		ObjectMeta: ownedBy(cron, batchv1.SchemeGroupVersion.WithKind("CronJob"), name, template.Labels),
		Spec:       template.Spec,
	}
	job.Annotations = labels.Merge(template.Annotations,
		labels.Set{batchv1.CronJobScheduledTimestampAnnotation: scheduled.Format(time.RFC3339)})
	return job
}

func firstPodOf(job *batchv1.Job) *corev1.Pod {
	pod := podOf(job, batchv1.SchemeGroupVersion.WithKind("Job"), &job.Spec.Template)
	if !slices.Contains(pod.Finalizers, batchv1.JobTrackingFinalizer) {
		pod.Finalizers = append(pod.Finalizers, batchv1.JobTrackingFinalizer)
	}
	if ptr.Deref(job.Spec.CompletionMode, "") != batchv1.IndexedCompletion {
		return pod
	}
	const index = batchv1.JobCompletionIndexAnnotation
	pod.Labels[index], pod.Annotations[index] = "0", "0"
	pod.Spec.Hostname, pod.GenerateName = job.Name+"-0", job.Name+"-0-"
	variable := corev1.EnvVar{Name: "JOB_COMPLETION_INDEX", ValueFrom: &corev1.EnvVarSource{
		FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.labels['" + index + "']"},
	}}
	for _, containers := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i, c := range containers {
			if !slices.ContainsFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == variable.Name }) {
				containers[i].Env = append(c.Env, variable)
			}
		}
	}
	return pod
}
