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
	// fields are set on the placeholder that is created if the object is missing, so that it agrees
	// with the pod: for example, the value of a PriorityClass.
	fields map[string]any
}

// referencesOf returns the objects that a pod refers to, keyed by the admission plugin that looks
// each of them up.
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

	// assumed maps each missing object for which sendPod created a placeholder to the error that
	// the pod got without it.
	assumed map[manifest.ID]string
	// absent explains why an object from the input files does not exist at this point: it was
	// pruned, or Helm creates it later.
	absent map[manifest.ID]string
}

func newMissingReferences(api *api, isClusterKnown bool) *missingReferences {
	return &missingReferences{
		api: api, isClusterKnown: isClusterKnown, assumed: map[manifest.ID]string{}, absent: map[manifest.ID]string{},
	}
}

// setAbsent records why an object from the input files does not exist at this point, such as "only
// the old manifests have it".
func (m *missingReferences) setAbsent(id manifest.ID, reason string) { m.absent[id] = reason }

// forget records that an object is no longer missing. Call it before the object is applied.
func (m *missingReferences) forget(ctx context.Context, o manifest.Object) {
	if m.assumed[o.ID()] != "" { // delete the placeholder that was created for an earlier Helm hook
		_, _ = m.api.loader.Delete(ctx, o)
	}
	delete(m.assumed, o.ID())
	delete(m.absent, o.ID())
}

// sendPod calls send and returns its last response. If pod is denied because it refers to a missing
// object, sendPod adds a finding, creates a placeholder and tries again, so that this denial does
// not mask other problems. If send sends another kind of object, pod is empty.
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
