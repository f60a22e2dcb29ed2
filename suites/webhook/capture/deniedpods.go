package capture

import (
	"context"
	"slices"
)

// unsafeContainers are fields of a container that webhooks often deny.
var unsafeContainers = []struct {
	podName, field string
	value          any
}{
	{"gatehouse-latest", "image", "docker.io/library/busybox:latest"},
	{"gatehouse-privileged", "securityContext", map[string]any{"privileged": true}},
}

// findDeniedPod returns a pod that a validating webhook denies because of a container, or nil. The
// checks for bypasses and for deletions need such a pod. It returns nil if samples.refused already
// contains a pod.
func (r *requester) findDeniedPod(ctx context.Context) *Sample {
	isPod := func(s *Sample) bool { return s.Object.GetKind() == "Pod" && isBuiltin(s.Object.Object) }
	if slices.ContainsFunc(r.samples, func(s *Sample) bool { return s.MustBeDenied && isPod(s) }) {
		return nil
	}
	for _, create := range r.result.reviews {
		if create.webhook.Mutating || create.variant != Create || resourceOf(create.review).Resource != "pods" ||
			!isPod(create.sample) || create.sample.IsPatched || !r.post(ctx, create.webhook, create.review).Allowed() {
			continue
		}
		for _, unsafe := range unsafeContainers {
			review := deepCopy(create.review)
			containersOf(objectOf(review))[0][unsafe.field] = unsafe.value
			if r.post(ctx, create.webhook, review).isDecision() {
				pod := create.sample.Object.DeepCopy()
				pod.SetName(unsafe.podName)
				containersOf(pod.Object)[0][unsafe.field] = copyValue(unsafe.value)
				return &Sample{Object: pod, MustBeDenied: true}
			}
		}
	}
	return nil
}
