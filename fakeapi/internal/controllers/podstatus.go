package controllers

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/utils/ptr"
)

// stateAnnotation on a pod selects its state. See [podState].
const stateAnnotation = "pods.gatehouse.dev/state"

// These are the states of a pod that are not the reason why its containers wait.
const (
	stateRunning   = string(corev1.PodRunning)
	stateSucceeded = string(corev1.PodSucceeded)
	stateFailed    = string(corev1.PodFailed)
	// stateNotReady means that the containers run, but are not ready.
	stateNotReady = "NotReady"
	// stateCrashLoop means that the containers have failed once and wait for the next start.
	stateCrashLoop = "CrashLoopBackOff"
)

// These are the states of a pod that lacks an object for a volume, or for a variable.
const (
	stateNoVolume   = "ContainerCreating"
	stateNoVariable = "CreateContainerConfigError"
)

// stateInitializing is that of the containers that wait for an init container.
const stateInitializing = "PodInitializing"

func waitsForObjects(pod *corev1.Pod) bool {
	reasons := []string{stateNoVolume, stateNoVariable, stateInitializing}
	return slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Waiting != nil && slices.Contains(reasons, c.State.Waiting.Reason)
	})
}

// podState returns the state that a pod should have: the value of its annotation, or by default
// Running if its containers always restart, and Succeeded if not. The value can be Running, NotReady,
// Succeeded, Failed, CrashLoopBackOff, or any other reason for which containers wait, such as
// ImagePullBackOff.
//
// podState returns "" if the pod keeps its status. That is the case if a pod without the annotation
// has started, unless it has readiness gates: its condition Ready depends on other conditions.
func podState(pod *corev1.Pod) string {
	switch state := pod.Annotations[stateAnnotation]; {
	case state != "":
		return state
	case pod.Status.StartTime != nil && len(pod.Spec.ReadinessGates) == 0 && !waitsForObjects(pod):
		return ""
	case pod.Spec.RestartPolicy == corev1.RestartPolicyAlways:
		return stateRunning
	default:
		return stateSucceeded
	}
}

// podStatus returns the status of a pod in a state. For the same state it returns the same status
// again: times do not change. If culprit names an init container, that has the state, and the later ones wait.
func podStatus(pod *corev1.Pod, state, culprit string) *corev1.PodStatus {
	status := pod.Status.DeepCopy()
	status.ObservedGeneration = pod.Generation
	if status.StartTime == nil {
		status.StartTime = ptr.To(metav1.Now())
	}
	if status.PodIP == "" {
		status.PodIP = addressOf(pod)
		status.PodIPs = []corev1.PodIP{{IP: status.PodIP}}
	}
	switch state {
	case stateRunning, stateNotReady, stateCrashLoop:
		status.Phase = corev1.PodRunning
	case stateSucceeded, stateFailed:
		status.Phase = corev1.PodPhase(state)
	default:
		status.Phase = corev1.PodPending
	}
	status.InitContainerStatuses, status.ContainerStatuses = nil, nil
	if state == stateNoVolume && len(pod.Spec.InitContainers) > 0 {
		state = stateInitializing
	}
	for _, c := range pod.Spec.InitContainers {
		initState := stateSucceeded
		switch isSidecar := podutil.IsRestartableInitContainer(&c); {
		case c.Name == culprit || state == stateInitializing:
			initState, state = state, stateInitializing
		case isSidecar && status.Phase == corev1.PodPending:
			initState = stateRunning
		case isSidecar:
			initState = state
		}
		initStatus := containerStatus(pod, c, initState, *status.StartTime)
		initStatus.Ready = initStatus.Ready || initState == stateSucceeded
		status.InitContainerStatuses = append(status.InitContainerStatuses, initStatus)
	}
	for _, c := range pod.Spec.Containers {
		status.ContainerStatuses = append(status.ContainerStatuses, containerStatus(pod, c, state, *status.StartTime))
	}
	setConditions(pod, status)
	return status
}

// addressOf returns an address in 10.128.0.0/9 for a pod, node or load balancer. The resource
// version makes it unique.
func addressOf(object metav1.Object) string {
	version, _ := strconv.ParseUint(object.GetResourceVersion(), 10, 64) // the versions of the server are numbers
	return netip.AddrFrom4([4]byte{10, 128 | byte(version>>16), byte(version >> 8), byte(version)}).String()
}

func containerStatus(pod *corev1.Pod, c corev1.Container, state string, at metav1.Time) corev1.ContainerStatus {
	status := corev1.ContainerStatus{Name: c.Name, Image: c.Image, Started: ptr.To(false)}
	id := fmt.Sprintf("gatehouse://%x", sha256.Sum256([]byte(string(pod.UID)+c.Name)))
	ended := func(exitCode int32, reason string) corev1.ContainerState {
		return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
			ExitCode: exitCode, Reason: reason, StartedAt: at, FinishedAt: at, ContainerID: id}}
	}
	switch state {
	case stateRunning, stateNotReady:
		status.Started, status.Ready = ptr.To(true), state == stateRunning
		status.State.Running = &corev1.ContainerStateRunning{StartedAt: at}
	case stateSucceeded:
		status.State = ended(0, "Completed")
	case stateFailed:
		status.State = ended(1, "Error")
	case stateCrashLoop:
		status.RestartCount, status.LastTerminationState = 1, ended(1, "Error")
		fallthrough
	default:
		status.State.Waiting = &corev1.ContainerStateWaiting{Reason: state}
	}
	if status.State.Waiting == nil || status.RestartCount > 0 { // the container has been created
		status.ContainerID = id
	}
	return status
}

// setConditions sets the conditions of a pod that follow from its containers and readiness gates.
func setConditions(pod *corev1.Pod, status *corev1.PodStatus) {
	set := func(kind corev1.PodConditionType, reason, message string) {
		condition := corev1.PodCondition{Type: kind, Status: corev1.ConditionTrue, Reason: reason, Message: message,
			ObservedGeneration: pod.Generation}
		if reason != "" {
			condition.Status = corev1.ConditionFalse
		}
		podutil.UpdatePodCondition(status, &condition)
	}
	var reason, message string
	var waiting []string
	for _, c := range slices.Concat(status.InitContainerStatuses, status.ContainerStatuses) {
		if !c.Ready {
			waiting = append(waiting, c.Name)
		}
	}
	switch {
	case status.Phase == corev1.PodSucceeded:
		reason = "PodCompleted"
	case status.Phase == corev1.PodFailed:
		reason = "PodFailed"
	case len(waiting) > 0:
		reason, message = "ContainersNotReady", fmt.Sprintf("containers with unready status: %s", waiting)
	}
	set(corev1.PodReadyToStartContainers, "", "")
	if incomplete := incompleteInitContainers(status); len(incomplete) > 0 {
		set(corev1.PodInitialized, "ContainersNotInitialized",
			fmt.Sprintf("containers with incomplete status: %s", incomplete))
	} else {
		set(corev1.PodInitialized, "", "")
	}
	set(corev1.ContainersReady, reason, message)
	for _, gate := range pod.Spec.ReadinessGates {
		_, condition := podutil.GetPodCondition(status, gate.ConditionType)
		if reason == "" && (condition == nil || condition.Status != corev1.ConditionTrue) {
			reason = "ReadinessGatesNotReady"
			message = fmt.Sprintf("the condition %s is not True", gate.ConditionType)
		}
	}
	set(corev1.PodReady, reason, message)
	set(corev1.PodScheduled, "", "")
}

// incompleteInitContainers returns the names of those that have not been created.
func incompleteInitContainers(status *corev1.PodStatus) (names []string) {
	for _, c := range status.InitContainerStatuses {
		if c.ContainerID == "" {
			names = append(names, c.Name)
		}
	}
	return names
}
