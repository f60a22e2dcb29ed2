package capture

import (
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// This file reads and compares pods and pod templates.

// containersOf returns the containers of a pod or of a pod template.
func containersOf(object map[string]any) []map[string]any {
	return itemsOf(podSpecOf(object)["containers"])
}

// allContainersOf returns the init containers and the containers of a pod or of a pod template.
func allContainersOf(object map[string]any) []map[string]any {
	return append(itemsOf(podSpecOf(object)["initContainers"]), containersOf(object)...)
}

// itemsOf returns the objects in a list.
func itemsOf(list any) []map[string]any {
	items, _ := list.([]any)
	var containers []map[string]any
	for _, item := range items {
		if container, ok := item.(map[string]any); ok {
			containers = append(containers, container)
		}
	}
	return containers
}

// ReplacesImage reports whether a container has another image in the second object than in the
// first one.
func ReplacesImage(before, after map[string]any) bool {
	changed := podSpecOf(after)["containers"]
	return slices.ContainsFunc(containersOf(before), func(container map[string]any) bool {
		name, _ := container["name"].(string)
		same := findContainer(changed, name)
		return same != nil && same["image"] != container["image"]
	})
}

// SplitsImage reports whether two containers have the same image in the first object, and different
// ones in the second.
func SplitsImage(before, after map[string]any) bool {
	replacements := map[string]string{}
	for _, container := range containersOf(before) {
		changed := findContainer(podSpecOf(after)["containers"], fmt.Sprint(container["name"]))
		image, replacement := fmt.Sprint(container["image"]), fmt.Sprint(changed["image"])
		if other, found := replacements[image]; found && other != replacement {
			return true
		}
		replacements[image] = replacement
	}
	return false
}

// AddsPodItems reports whether the second object has more containers or volumes than the first one.
func AddsPodItems(before, after map[string]any) bool {
	return slices.ContainsFunc([]string{"containers", "initContainers", "volumes"}, func(field string) bool {
		old, _ := podSpecOf(before)[field].([]any)
		changed, _ := podSpecOf(after)[field].([]any)
		return len(changed) > len(old)
	})
}

// podSpecOf returns the spec of a pod or of the pod template in a workload, or nil.
func podSpecOf(object map[string]any) map[string]any { return specOf(podTemplateOf(object)) }

// podTemplateOf returns a pod, or the pod template in a workload. It returns nil for other objects.
func podTemplateOf(object map[string]any) map[string]any {
	for _, path := range [][]string{
		{}, {"spec", "template"}, {"spec", "jobTemplate", "spec", "template"}, {"template"},
	} {
		template := object
		for _, field := range path {
			template, _ = template[field].(map[string]any)
		}
		if _, ok := specOf(template)["containers"].([]any); ok {
			return template
		}
	}
	return nil
}

// UnlimitedContainer returns the name of a container that only the patched pod has and that neither
// requests nor limits resources, or "".
func UnlimitedContainer(before, patched map[string]any) string {
	if podSpecOf(patched)["resources"] != nil {
		return "" // quotas use the resources of the whole pod
	}
	names := map[any]bool{}
	for _, container := range allContainersOf(before) {
		names[container["name"]] = true
	}
	for _, container := range allContainersOf(patched) {
		resources, _ := container["resources"].(map[string]any)
		if !names[container["name"]] && resources["requests"] == nil && resources["limits"] == nil {
			return fmt.Sprint(container["name"])
		}
	}
	return ""
}

// RootContainer returns the name of a container that kubelets do not start because it runs as root,
// or "".
func RootContainer(object map[string]any) string {
	podContext, _ := podSpecOf(object)["securityContext"].(map[string]any)
	for _, container := range allContainersOf(object) {
		own, _ := container["securityContext"].(map[string]any)
		merged := map[string]any{}
		maps.Copy(merged, podContext)
		maps.Copy(merged, own)
		if merged["runAsNonRoot"] == true && fmt.Sprint(merged["runAsUser"]) == "0" {
			return fmt.Sprint(container["name"])
		}
	}
	return ""
}

// NetworkContainer returns the name of a container that can change the network of its node, or "".
func NetworkContainer(object map[string]any) string {
	if podSpecOf(object)["hostNetwork"] != true {
		return ""
	}
	for _, container := range allContainersOf(object) {
		added, _, _ := unstructured.NestedSlice(container, "securityContext", "capabilities", "add")
		if slices.Contains(added, any("NET_ADMIN")) {
			return fmt.Sprint(container["name"])
		}
	}
	return ""
}
