package preflight

import (
	"cmp"
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// reference is an object that must exist before a pod is admitted.
type reference struct {
	manifest.ID
	resource string
	// fields make an object that fits the pod.
	fields map[string]any
}

// referencesOf returns the references of a pod, by the admission plugin that looks them up.
func referencesOf(pod *corev1.Pod, namespace string) map[string]reference {
	spec := &pod.Spec
	serviceAccount := cmp.Or(spec.ServiceAccountName, spec.DeprecatedServiceAccount)
	return map[string]reference{
		"ServiceAccount": {coreID("ServiceAccount", namespace, serviceAccount), "serviceaccounts", nil},
		"Priority": {clusterID("scheduling.k8s.io", "PriorityClass", spec.PriorityClassName), "priorityclasses",
			map[string]any{"value": ptr.Deref(spec.Priority, 0), "preemptionPolicy": spec.PreemptionPolicy}},
		"RuntimeClass": {clusterID("node.k8s.io", "RuntimeClass", ptr.Deref(spec.RuntimeClassName, "")),
			"runtimeclasses", nil},
	}
}

// missingReferences records the objects that pods need but that do not exist, and the reasons.
type missingReferences struct {
	api *api
	// isClusterKnown means that the input describes the cluster, so a missing object is a failure.
	isClusterKnown bool

	// assumed has the error for each object that a pod needs but that the input lacks.
	assumed map[manifest.ID]string
	// absent says why an object that the input has does not exist at this point.
	absent map[manifest.ID]string
}

func newMissingReferences(api *api, isClusterKnown bool) *missingReferences {
	return &missingReferences{
		api: api, isClusterKnown: isClusterKnown, assumed: map[manifest.ID]string{}, absent: map[manifest.ID]string{},
	}
}

// setAbsent records why an object that the input has does not exist at this point.
func (m *missingReferences) setAbsent(id manifest.ID, reason string) { m.absent[id] = reason }

// forget records that an object is no longer missing. Call it before the object is applied.
func (m *missingReferences) forget(ctx context.Context, o manifest.Object) {
	if m.assumed[o.ID()] != "" { // the real object replaces the one that a hook has needed
		_, _ = m.api.loader.Delete(ctx, o)
	}
	delete(m.assumed, o.ID())
	delete(m.absent, o.ID())
}

// sendPod calls send, which may send the pod. If the pod needs objects that do not exist, it
// reports and creates them and tries again, so that they do not hide other problems.
func (m *missingReferences) sendPod(
	ctx context.Context, s *submission, rule, what string, pod *corev1.Pod, send func() response,
) response {
	references, a := referencesOf(pod, s.GetNamespace()), send()
	for a.err != nil {
		denied := denials(a.record)
		if len(denied) == 0 {
			break
		}
		ref := references[denied[0].Plugin]
		if ref.Name == "" || !m.api.isMissing(ctx, ref) || m.api.store(ctx, newObject(ref.ID, ref.fields)) != nil {
			break
		}
		m.assumed[ref.ID] = reasonOf(denied[0])
		a = send()
	}
	for _, plugin := range slices.Sorted(maps.Keys(references)) {
		switch reason, ref := m.assumed[references[plugin].ID], references[plugin]; {
		case reason == "":
		case m.absent[ref.ID] != "":
			s.deny(rule, ref.String(), "%s denied, because the %s does not exist: %s", what, ref, m.absent[ref.ID])
		case !m.isClusterKnown:
			s.warn(ruleReferences, ref.String(), "%s denied unless the cluster has the %s: %s", what, ref, reason)
		default:
			s.deny(rule, ref.String(), "%s denied, because the %s does not exist: %s", what, ref, reason)
		}
	}
	return a
}
