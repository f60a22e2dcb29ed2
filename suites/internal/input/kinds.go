package input

import (
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file lists what the API server, its admission plugins, the scheduler and the controllers of
// Kubernetes write into an object. TestCleanUndoesACluster in suites/preflight compares it with a
// real cluster.

// writtenInCreation returns the paths at which the API server may write when it creates an object, except
// for the fields that each object has.
func writtenInCreation(o manifest.Object) []edit.Path {
	switch kind := o.ID().GroupKind.String(); {
	case kind == "Service":
		return ofService(o.Object)
	case kind == "Pod":
		return ofPod(o.Object)
	case kind == "Job.batch" && edit.Get(o.Object, "spec", "manualSelector") != true:
		labels := []string{
			"controller-uid", "batch.kubernetes.io/controller-uid", "job-name", "batch.kubernetes.io/job-name",
		}
		return slices.Concat(pathsIn("spec", "selector"), pathsIn("metadata.labels", labels...),
			pathsIn("spec.template.metadata.labels", labels...))
	case kind == "DaemonSet.apps":
		return pathsIn("metadata.annotations", "deprecated.daemonset.template.generation")
	case kind == "Namespace":
		return append(pathsIn("metadata.labels", "kubernetes.io/metadata.name"),
			itemsOf(o.Object, edit.Path{"spec", "finalizers"}, isOneOf("kubernetes"))...)
	case kind == "CertificateSigningRequest.certificates.k8s.io":
		return pathsIn("spec", "username", "uid", "groups", "extra")
	}
	return nil
}

// writtenLater returns the paths at which controllers, the scheduler and kubectl may write to a stored object.
func writtenLater(o manifest.Object) []edit.Path {
	annotations := pathsIn("metadata.annotations",
		"autoscaling.alpha.kubernetes.io/conditions", "autoscaling.alpha.kubernetes.io/current-metrics",
		"deployment.kubernetes.io/desired-replicas", "deployment.kubernetes.io/max-replicas",
		"deployment.kubernetes.io/revision", "deployment.kubernetes.io/revision-history",
		"batch.kubernetes.io/job-tracking", "endpoints.kubernetes.io/last-change-trigger-time",
		"kubernetes.io/service-account.uid", "node.alpha.kubernetes.io/ttl",
		"pv.kubernetes.io/bind-completed", boundByController,
		"volume.beta.kubernetes.io/storage-provisioner", "volume.kubernetes.io/storage-provisioner",
		"volume.kubernetes.io/selected-node", "volume.kubernetes.io/storage-resizer")
	finalizers := itemsOf(o.Object, edit.Path{"metadata", "finalizers"}, isOneOf(
		"foregroundDeletion", "orphan", "batch.kubernetes.io/job-tracking",
		"customresourcecleanup.apiextensions.k8s.io", "kubernetes.io/pv-controller", "kubernetes.io/pv-protection",
		"kubernetes.io/pvc-protection", "kubernetes.io/vac-protection", "networking.k8s.io/service-cidr-finalizer",
		"resource.kubernetes.io/delete-protection", "service.kubernetes.io/load-balancer-cleanup"))
	return slices.Concat(annotations, finalizers, writtenLaterToKind(o))
}

const boundByController = "pv.kubernetes.io/bound-by-controller"

func writtenLaterToKind(o manifest.Object) []edit.Path {
	isBound := o.GetAnnotations()[boundByController] != ""
	switch kind := o.ID().GroupKind.String(); {
	case kind == "Pod" && edit.Get(o.Object, "spec", "nodeName") != nil: // the binding copies labels of the node
		return append(pathsIn("spec", "nodeName", "ephemeralContainers"),
			pathsIn("metadata.labels", "topology.kubernetes.io/zone", "topology.kubernetes.io/region")...)
	case kind == "Pod":
		return pathsIn("spec", "ephemeralContainers")
	case kind == "PersistentVolumeClaim" && isBound:
		return pathsIn("spec", "volumeName")
	case kind == "PersistentVolume" && isBound:
		return pathsIn("spec", "claimRef")
	case kind == "PersistentVolume":
		return pathsIn("spec.claimRef", "apiVersion", "kind", "uid", "resourceVersion")
	case kind == "Node":
		return append(pathsIn("spec", "podCIDR", "podCIDRs"),
			itemsOf(o.Object, edit.Path{"spec", "taints"}, hasPrefix("key", "node.kubernetes.io/"))...)
	case kind == "ServiceAccount":
		return itemsOf(o.Object, edit.Path{"secrets"}, hasPrefix("name", o.GetName()+"-token-"))
	case kind == "Secret" && o.Object["type"] == "kubernetes.io/service-account-token":
		return append(pathsIn("data", "token", "ca.crt", "namespace"), pathsIn("metadata.labels",
			"kubernetes.io/legacy-token-last-used", "kubernetes.io/legacy-token-invalid-since")...)
	case kind == "ClusterRole.rbac.authorization.k8s.io" && o.Object["aggregationRule"] != nil:
		return []edit.Path{{"rules"}}
	}
	return nil
}

// ofService returns the addresses and the ports that the API server allocates.
func ofService(service edit.Object) []edit.Path {
	paths := pathsIn("spec", "clusterIPs", "ipFamilies", "healthCheckNodePort")
	if edit.Get(service, "spec", "clusterIP") != "None" {
		paths = append(paths, edit.Path{"spec", "clusterIP"})
	}
	for _, port := range itemsOf(service, edit.Path{"spec", "ports"}, isAny) {
		paths = append(paths, port.Child("nodePort"))
	}
	return paths
}

// ofPod returns what the built-in admission plugins add to a pod.
func ofPod(pod edit.Object) []edit.Path {
	isToken := hasPrefix("name", "kube-api-access-")
	isDefault := func(toleration any) bool {
		return isOneOf("node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable")(edit.Get(toleration, "key")) &&
			edit.Get(toleration, "tolerationSeconds") == int64(300)
	}
	paths := slices.Concat(
		pathsIn("spec", "priority", "preemptionPolicy", "overhead"),
		pathsIn("metadata.annotations", "kubernetes.io/limit-ranger"),
		itemsOf(pod, edit.Path{"spec", "tolerations"}, isDefault), itemsOf(pod, edit.Path{"spec", "volumes"}, isToken))
	for _, list := range pathsIn("spec", "initContainers", "containers") {
		for _, container := range itemsOf(pod, list, isAny) {
			paths = append(paths, itemsOf(pod, container.Child("volumeMounts"), isToken)...)
		}
	}
	return paths
}

// itemsOf returns the paths of the selected items of a list.
func itemsOf(object edit.Object, list edit.Path, isSelected func(item any) bool) (paths []edit.Path) {
	items, _ := list.Get(object).([]any)
	for i, item := range items {
		if isSelected(item) {
			paths = append(paths, list.Child(edit.Index(i)))
		}
	}
	return paths
}

func isAny(any) bool { return true }

func isOneOf(texts ...string) func(any) bool {
	return func(value any) bool {
		text, _ := value.(string)
		return slices.Contains(texts, text)
	}
}

func hasPrefix(field, prefix string) func(any) bool {
	return func(item any) bool {
		text, _ := edit.Get(item, field).(string)
		return strings.HasPrefix(text, prefix)
	}
}
