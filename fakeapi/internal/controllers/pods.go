package controllers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apiserver/pkg/authentication/user"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	volumehelpers "k8s.io/component-helpers/storage/volume"
	"k8s.io/klog/v2"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	nodeutil "k8s.io/kubernetes/pkg/util/node"
	"k8s.io/utils/ptr"
)

// nodeName is the name of the node that the controller creates if the server starts without nodes.
const nodeName = "gatehouse"

// podRunner is the controller "pods". It does what tests need of the scheduler and the kubelet: it
// makes nodes ready, assigns pods to nodes, writes the status that pods have when their containers
// run, and removes deleted pods. Nothing runs.
//
// It writes the status of a pod once. Afterwards, tests can write it themselves. It writes the status
// again only for the annotation of [podState].
type podRunner struct {
	*loop // its queue has the names of pods and nodes; nodes have no namespace

	manager   *manager
	scheduler corev1client.CoreV1Interface
	pods      corelisters.PodLister
	nodes     corelisters.NodeLister
	// assigned is the number of pods that were assigned to nodes.
	assigned atomic.Uint64
}

func newPods(m *manager) (runner, error) {
	existing, err := m.adminClient.CoreV1().Nodes().List(m.ctx, metav1.ListOptions{Limit: 1})
	if err == nil && len(existing.Items) == 0 {
		err = m.Registry.AddInitial(m.ctx,
			&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: nodeName, Labels: kubeletLabels(nodeName)}})
	}
	if err != nil {
		return nil, err
	}
	pods, nodes := m.Core().V1().Pods(), m.Core().V1().Nodes()
	scheduler := certified(user.KubeScheduler)
	r := &podRunner{
		manager: m, scheduler: m.direct(scheduler, "kube-scheduler"), pods: pods.Lister(), nodes: nodes.Lister(),
	}
	if r.loop, err = newLoop(r.syncPodOrNode, pods.Informer(), nodes.Informer()); err != nil {
		return nil, err
	}
	for _, needed := range []cache.SharedIndexInformer{
		nodes.Informer(), m.Core().V1().PersistentVolumeClaims().Informer(), m.Core().V1().Secrets().Informer(),
		m.Core().V1().ConfigMaps().Informer(),
	} {
		err = errors.Join(err, r.handle(needed, func(o any) { r.enqueuePending(o.(metav1.Object).GetNamespace()) }))
	}
	return r, err
}

// kubeletLabels returns the labels that every kubelet sets on its node.
func kubeletLabels(node string) map[string]string {
	return map[string]string{
		corev1.LabelHostname: node, corev1.LabelOSStable: "linux", corev1.LabelArchStable: runtime.GOARCH,
		"beta.kubernetes.io/os": "linux", "beta.kubernetes.io/arch": runtime.GOARCH,
	}
}

func (r *podRunner) kubelet(node string) corev1client.CoreV1Interface {
	return r.manager.direct(kubeletOf(node), kubeletAgent)
}

// enqueuePending looks again at the pending pods in a namespace, or in all if it is empty.
func (r *podRunner) enqueuePending(namespace string) {
	pods, _ := r.pods.Pods(namespace).List(labels.Everything()) // a lister in memory does not fail
	for _, pod := range pods {
		if pod.Status.Phase == corev1.PodPending {
			r.queue.Add(cache.MetaObjectToName(pod))
		}
	}
}

func (r *podRunner) syncPodOrNode(ctx context.Context, name cache.ObjectName) error {
	if name.Namespace == "" {
		node, err := r.nodes.Get(name.Name)
		if err != nil {
			return unlessGone(err)
		}
		return r.makeReady(ctx, node)
	}
	pod, err := r.pods.Pods(name.Namespace).Get(name.Name)
	switch {
	case err != nil:
		return unlessGone(err)
	case pod.DeletionTimestamp != nil:
		return r.remove(ctx, pod)
	case pod.Spec.NodeName == "":
		return r.assign(ctx, pod)
	default:
		return r.start(ctx, pod)
	}
}

// start writes the status of a pod on a node. Its containers wait until the objects that they need exist.
func (r *podRunner) start(ctx context.Context, pod *corev1.Pod) error {
	state := podState(pod)
	if state == "" {
		return nil
	}
	var missing obstacle
	if pod.Status.Phase == corev1.PodPending {
		missing = findMissing(ctx, r.manager.Registry, pod)
	}
	status := podStatus(pod, cmp.Or(missing.state, state), missing.container)
	if err := r.setHostIP(ctx, pod.Spec.NodeName, status); err != nil {
		return err
	}
	isChanged, err := r.writeStatus(ctx, pod, status)
	if err != nil || !isChanged || missing.state == "" {
		return err
	}
	return recordWarning(ctx, r.kubelet(pod.Spec.NodeName), pod, kubeletAgent, missing.reason, missing.message)
}

// setHostIP gives a pod the address of its node, if that exists and has one.
func (r *podRunner) setHostIP(ctx context.Context, nodeName string, status *corev1.PodStatus) error {
	if status.HostIP != "" {
		return nil
	}
	node, err := get[corev1.Node](ctx, r.manager.Registry, "", nodeName)
	if err != nil {
		return unlessGone(err)
	}
	addresses, _ := nodeutil.GetNodeHostIPs(node) // fails without an address
	for _, address := range addresses {
		status.HostIP = addresses[0].String()
		status.HostIPs = append(status.HostIPs, corev1.HostIP{IP: address.String()})
	}
	return nil
}

// makeReady does what a kubelet does when it starts. It does nothing if the node already has the
// condition Ready, so tests can set it to false.
func (r *podRunner) makeReady(ctx context.Context, node *corev1.Node) error {
	isReady := func(c corev1.NodeCondition) bool { return c.Type == corev1.NodeReady }
	if slices.ContainsFunc(node.Status.Conditions, isReady) {
		return nil
	}
	node = node.DeepCopy()
	nodes := r.kubelet(node.Name).Nodes()
	var err error
	all := kubeletLabels(node.Name)
	if maps.Copy(all, node.Labels); len(all) > len(node.Labels) {
		node.Labels = all
		if node, err = nodes.Update(ctx, node, metav1.UpdateOptions{}); err != nil {
			return err
		}
	}
	notReady := func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeNotReady }
	if slices.ContainsFunc(node.Spec.Taints, notReady) {
		node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, notReady)
		node, err = r.manager.client("node-controller").CoreV1().Nodes().Update(ctx, node, metav1.UpdateOptions{})
		if err != nil {
			return err
		}
	}
	if len(node.Status.Addresses) == 0 {
		node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: addressOf(node)}}
	}
	if node.Status.Capacity == nil {
		node.Status.Capacity = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("64"),
			corev1.ResourceMemory: resource.MustParse("256Gi"), corev1.ResourcePods: resource.MustParse("1000")}
	}
	if node.Status.Allocatable == nil {
		node.Status.Allocatable = node.Status.Capacity
	}
	now := metav1.Now()
	node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{
		Type: corev1.NodeReady, Status: corev1.ConditionTrue, Reason: "KubeletReady", LastHeartbeatTime: now,
		LastTransitionTime: now,
	})
	_, err = nodes.UpdateStatus(ctx, node, metav1.UpdateOptions{})
	return err
}

// assign assigns a pod to one of the nodes that it can run on. It leaves pods alone that wait for a
// scheduling gate or for another scheduler.
func (r *podRunner) assign(ctx context.Context, pod *corev1.Pod) error {
	if len(pod.Spec.SchedulingGates) > 0 || pod.Spec.SchedulerName != corev1.DefaultSchedulerName {
		return nil
	}
	all, err := r.nodes.List(labels.Everything())
	if err != nil {
		return err
	}
	var nodes []*corev1.Node
	excluded := map[string]int{} // the number of nodes by reason
	for _, node := range all {
		if reason := whyNot(ctx, pod, node); reason != "" {
			excluded[reason]++
		} else {
			nodes = append(nodes, node)
		}
	}
	if len(nodes) == 0 {
		message := fmt.Sprintf("0/%d nodes are available", len(all))
		for _, reason := range slices.Sorted(maps.Keys(excluded)) {
			message += fmt.Sprintf("; %d node(s) %s", excluded[reason], reason)
		}
		return r.markUnschedulable(ctx, pod, strings.Replace(message, ";", ":", 1))
	}
	slices.SortFunc(nodes, func(a, b *corev1.Node) int { return strings.Compare(a.Name, b.Name) })
	node := nodes[r.assigned.Add(1)%uint64(len(nodes))]
	if isBound, err := r.bindClaims(ctx, pod, node.Name); !isBound {
		return err
	}
	return r.scheduler.Pods(pod.Namespace).Bind(ctx, &corev1.Binding{
		ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
		Target:     corev1.ObjectReference{Kind: "Node", Name: node.Name},
	}, metav1.CreateOptions{})
}

// bindClaims reports whether the claims of a pod are bound. It tells those that wait for their first consumer its
// node, and marks the pod if it waits for others.
func (r *podRunner) bindClaims(ctx context.Context, pod *corev1.Pod, node string) (bool, error) {
	isBound := true
	for _, name := range claimsOf(pod) {
		claim, err := get[corev1.PersistentVolumeClaim](ctx, r.manager.Registry, pod.Namespace, name)
		if err != nil {
			return false, r.markUnschedulable(ctx, pod, fmt.Sprintf("persistentvolumeclaim %q not found", name))
		}
		if claim.Status.Phase == corev1.ClaimBound {
			continue
		}
		isBound = false
		className := volumehelpers.GetPersistentVolumeClaimClass(claim)
		class, err := get[storagev1.StorageClass](ctx, r.manager.Registry, "", className)
		if err != nil || ptr.Deref(class.VolumeBindingMode, "") != storagev1.VolumeBindingWaitForFirstConsumer {
			return false, r.markUnschedulable(ctx, pod, "pod has unbound immediate PersistentVolumeClaims")
		}
		if claim.Annotations[volumehelpers.AnnSelectedNode] == "" {
			claim = claim.DeepCopy()
			metav1.SetMetaDataAnnotation(&claim.ObjectMeta, volumehelpers.AnnSelectedNode, node)
			_, err := r.scheduler.PersistentVolumeClaims(pod.Namespace).Update(ctx, claim, metav1.UpdateOptions{})
			if err != nil {
				return false, err
			}
		}
	}
	return isBound, nil
}

// markUnschedulable sets the condition of a pod that fits no node, and records an event if it
// changes.
func (r *podRunner) markUnschedulable(ctx context.Context, pod *corev1.Pod, message string) error {
	pod = pod.DeepCopy()
	if !podutil.UpdatePodCondition(&pod.Status, &corev1.PodCondition{
		Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable,
		Message: message,
	}) {
		return nil
	}
	if _, err := r.scheduler.Pods(pod.Namespace).UpdateStatus(ctx, pod, metav1.UpdateOptions{}); err != nil {
		return err
	}
	return recordWarning(ctx, r.scheduler, pod, corev1.DefaultSchedulerName, "FailedScheduling", message)
}

// recordWarning creates an event about a pod.
func recordWarning(
	ctx context.Context, client corev1client.CoreV1Interface, pod *corev1.Pod, component, reason, message string,
) error {
	now := metav1.Now()
	_, err := client.Events(pod.Namespace).Create(ctx, &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{GenerateName: pod.Name + "-"},
		InvolvedObject: corev1.ObjectReference{
			APIVersion: "v1", Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID,
		},
		Type: corev1.EventTypeWarning, Reason: reason, Message: message,
		Source: corev1.EventSource{Component: component},
		Count:  1, FirstTimestamp: now, LastTimestamp: now,
	}, metav1.CreateOptions{})
	return err
}

// whyNot returns the label or taint by which a node excludes a pod, or "" if the pod can run there.
// It does not compare resources.
func whyNot(ctx context.Context, pod *corev1.Pod, node *corev1.Node) string {
	for _, key := range slices.Sorted(maps.Keys(pod.Spec.NodeSelector)) {
		if value, ok := node.Labels[key]; !ok || value != pod.Spec.NodeSelector[key] {
			return fmt.Sprintf("didn't match Pod's node selector %s=%s", key, pod.Spec.NodeSelector[key])
		}
	}
	if matches, err := nodeaffinity.GetRequiredNodeAffinity(pod).Match(node); err != nil || !matches {
		var keys []string
		required := pod.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
		for _, term := range required.NodeSelectorTerms {
			for _, requirement := range slices.Concat(term.MatchExpressions, term.MatchFields) {
				keys = append(keys, requirement.Key)
			}
		}
		return "didn't match Pod's node affinity for " + strings.Join(keys, ", ")
	}
	taints := node.Spec.Taints
	if node.Spec.Unschedulable {
		taints = append(slices.Clone(taints),
			corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule})
	}
	taint, repelled := corev1helpers.FindMatchingUntoleratedTaint(klog.FromContext(ctx), taints, pod.Spec.Tolerations,
		func(t *corev1.Taint) bool { return t.Effect != corev1.TaintEffectPreferNoSchedule }, true)
	if repelled {
		return "had untolerated taint " + taint.ToString()
	}
	return ""
}

// remove removes a deleted pod at once, without waiting for its grace period. A pod with finalizers
// fails first, because the Job controller waits for the end of its containers.
func (r *podRunner) remove(ctx context.Context, pod *corev1.Pod) error {
	if len(pod.Finalizers) > 0 && !podutil.IsPodTerminal(pod) {
		if _, err := r.writeStatus(ctx, pod, podStatus(pod, stateFailed, "")); err != nil {
			return err
		}
	}
	if ptr.Deref(pod.DeletionGracePeriodSeconds, 0) == 0 {
		return nil // only finalizers are left
	}
	return removePod(ctx, r.kubelet(pod.Spec.NodeName), pod)
}

// kubeletAgent is the user agent of a kubelet, and so its name in managedFields.
const kubeletAgent = "kubelet"

// kubeletOf returns the user of the kubelet on a node.
func kubeletOf(node string) user.Info {
	return certified("system:node:"+node, user.NodesGroup)
}

// removePod ends the grace period of a deleted pod.
func removePod(ctx context.Context, client corev1client.CoreV1Interface, pod *corev1.Pod) error {
	return client.Pods(pod.Namespace).Delete(ctx, pod.Name, metav1.DeleteOptions{
		GracePeriodSeconds: ptr.To[int64](0), Preconditions: metav1.NewUIDPreconditions(string(pod.UID)),
	})
}

// writeStatus writes the status of a pod, if it differs from the current one.
func (r *podRunner) writeStatus(
	ctx context.Context, pod *corev1.Pod, status *corev1.PodStatus,
) (isChanged bool, _ error) {
	updated := pod.DeepCopy()
	updated.Status = *status
	if equality.Semantic.DeepEqual(pod.Status, updated.Status) {
		return false, nil
	}
	_, err := r.kubelet(pod.Spec.NodeName).Pods(pod.Namespace).UpdateStatus(ctx, updated, metav1.UpdateOptions{})
	return true, err
}
