package controllers

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
)

func TestSelect(t *testing.T) {
	for names, want := range map[string]string{
		"":                                "",
		"deployment":                      "deployment-controller",
		"deployment-controller,pods":      "deployment-controller,pods",
		"gc,garbagecollector":             "garbage-collector-controller",
		"deployment,job,pods,-deployment": "job-controller,pods",
		"all,-all,pods":                   "pods",
	} {
		selected, err := Select(strings.FieldsFunc(names, func(r rune) bool { return r == ',' }))
		if err != nil {
			t.Error(err)
		}
		var got []string
		for _, c := range selected {
			got = append(got, c.name)
		}
		if strings.Join(got, ",") != want {
			t.Errorf("%q selects %v, want %s", names, got, want)
		}
	}
	all, err := Select([]string{All})
	if err != nil || len(all) != len(table()) {
		t.Errorf("all selects %d controllers: %v", len(all), err)
	}
	for _, name := range []string{"", "-", "deploy", "--pods"} {
		if _, err := Select([]string{All, name}); err == nil || !strings.Contains(err.Error(), "want all, ") {
			t.Errorf("%q: error %v", name, err)
		}
	}
}

func TestPodStates(t *testing.T) {
	tests := []struct {
		policy     corev1.RestartPolicy
		annotation string
		phase      corev1.PodPhase
		ready      bool
		waiting    string
	}{
		{corev1.RestartPolicyAlways, "", corev1.PodRunning, true, ""},
		{corev1.RestartPolicyNever, "", corev1.PodSucceeded, false, ""},
		{corev1.RestartPolicyOnFailure, "Running", corev1.PodRunning, true, ""},
		{corev1.RestartPolicyAlways, "NotReady", corev1.PodRunning, false, ""},
		{corev1.RestartPolicyNever, "Failed", corev1.PodFailed, false, ""},
		{corev1.RestartPolicyAlways, "CrashLoopBackOff", corev1.PodRunning, false, "CrashLoopBackOff"},
		{corev1.RestartPolicyAlways, "ImagePullBackOff", corev1.PodPending, false, "ImagePullBackOff"},
	}
	for _, test := range tests {
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{stateAnnotation: test.annotation}},
			Spec:       corev1.PodSpec{RestartPolicy: test.policy, Containers: []corev1.Container{{Name: "web"}}},
		}
		status := podStatus(pod, podState(pod), "")
		ready := podutil.IsPodReadyConditionTrue(*status)
		var waiting string
		if state := status.ContainerStatuses[0].State.Waiting; state != nil {
			waiting = state.Reason
		}
		if status.Phase != test.phase || ready != test.ready || waiting != test.waiting {
			t.Errorf("phase %s, ready %v, waiting %q; want %+v", status.Phase, ready, waiting, test)
		}
		pod.Status = *status
		if state := podState(pod); state != test.annotation {
			t.Errorf("%s with %q has the state %q after its start", test.policy, test.annotation, state)
		}
	}
}

// A pod with readiness gates is ready when their conditions are true.
func TestReadinessGates(t *testing.T) {
	pod := &corev1.Pod{Spec: corev1.PodSpec{RestartPolicy: corev1.RestartPolicyAlways,
		Containers:     []corev1.Container{{Name: "web"}},
		ReadinessGates: []corev1.PodReadinessGate{{ConditionType: "example.com/registered"}}}}
	for _, registered := range []bool{false, true} {
		if registered {
			pod.Status.Conditions = slices.Insert(pod.Status.Conditions, 0,
				corev1.PodCondition{Type: "example.com/registered", Status: corev1.ConditionTrue})
		}
		pod.Status = *podStatus(pod, podState(pod), "")
		if ready := podutil.IsPodReady(pod); ready != registered {
			t.Errorf("ready %v with the condition %v", ready, registered)
		}
	}
}

func TestInitContainersWait(t *testing.T) {
	for missing, want := range map[obstacle]string{
		{state: stateNoVariable, container: "b"}:   "Completed CreateContainerConfigError PodInitializing False",
		{state: stateNoVariable, container: "web"}: "Completed Completed CreateContainerConfigError True",
		{state: stateNoVolume}:                     "PodInitializing PodInitializing PodInitializing False",
	} {
		pod := &corev1.Pod{Spec: corev1.PodSpec{
			InitContainers: []corev1.Container{{Name: "a"}, {Name: "b"}}, Containers: []corev1.Container{{Name: "web"}},
		}}
		pod.Status = *podStatus(pod, missing.state, missing.container)
		got := ""
		for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			if c.State.Waiting != nil {
				got += c.State.Waiting.Reason + " "
			} else {
				got += c.State.Terminated.Reason + " "
			}
		}
		_, initialized := podutil.GetPodCondition(&pod.Status, corev1.PodInitialized)
		got += string(initialized.Status)
		if got != want || podState(pod) == "" {
			t.Errorf("%+v: got %q, want %q, and that the pod can start later", missing, got, want)
		}
	}
}
