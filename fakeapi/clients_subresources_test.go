package fakeapi_test

import (
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// testManagerSubresources tests the client of a manager with the subresources scale, token, status and eviction.
func testManagerSubresources(t *testing.T, c client.Client) {
	ctx := t.Context()
	scaled := deployment("scaled", 1)
	if err := c.Create(ctx, scaled); err != nil {
		t.Fatal(err)
	}
	scale := &autoscalingv1.Scale{Spec: autoscalingv1.ScaleSpec{Replicas: 4}}
	if err := c.SubResource("scale").Update(ctx, scaled, client.WithSubResourceBody(scale)); err != nil {
		t.Fatal(err)
	}
	scale = &autoscalingv1.Scale{}
	if err := c.SubResource("scale").Get(ctx, scaled, scale); err != nil || scale.Spec.Replicas != 4 ||
		scale.Status.Selector != "app=scaled" {
		t.Errorf("scale %+v, %v", scale, err)
	}

	serviceAccount := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "robot"}}
	if err := c.Create(ctx, serviceAccount); err != nil {
		t.Fatal(err)
	}
	token := &authenticationv1.TokenRequest{}
	if err := c.SubResource("token").Create(ctx, serviceAccount, token); err != nil || token.Status.Token == "" {
		t.Errorf("token %+v, %v", token.Status, err)
	}

	pod := podOf("evicted", "")
	pod.Namespace = "default"
	if err := c.Create(ctx, pod); err != nil {
		t.Fatal(err)
	}
	pod.Status.Phase = corev1.PodRunning
	if err := c.Status().Update(ctx, pod); err != nil || pod.Status.Phase != corev1.PodRunning {
		t.Errorf("phase %s, %v", pod.Status.Phase, err)
	}
	if err := c.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{}); err != nil {
		t.Errorf("eviction: %v", err)
	}
}
