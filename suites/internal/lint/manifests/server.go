package manifests

import (
	"cmp"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// This file finds the workload, the container and the port that serve the webhooks.

// ServerWorkload returns the workload that the Services of the webhooks select, or nil. If the manifests have no
// webhook, it returns one that a Service selects, because its process will register some. Among several, it
// prefers that with the name of Program.
func (s *Installation) ServerWorkload() *Workload {
	var candidates []*Workload
	for i := range s.Workloads {
		w := &s.Workloads[i]
		isServer := slices.ContainsFunc(s.AllWebhooks(), func(h *Webhook) bool { return s.leadsTo(h, w) }) ||
			len(s.AllWebhooks()) == 0 && len(s.servicesOf(w)) > 0
		if isServer && w.Kind != "Job" {
			candidates = append(candidates, w)
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	program := path.Base(s.Program)
	hasProgram := func(c corev1.Container) bool {
		return len(c.Command) > 0 && path.Base(c.Command[0]) == program || c.Name == program
	}
	i := slices.IndexFunc(candidates, func(w *Workload) bool {
		return slices.ContainsFunc(w.Template.Spec.Containers, hasProgram)
	})
	if i < 0 {
		i = slices.IndexFunc(candidates, func(w *Workload) bool { return isForWebhooks(w.Name) })
	}
	return candidates[max(i, 0)]
}

func isForWebhooks(name string) bool {
	return strings.Contains(name, "webhook") || strings.Contains(name, "admission")
}

// leadsTo reports whether the Service of a webhook selects the pods of a workload.
func (s *Installation) leadsTo(h *Webhook, w *Workload) bool {
	return h.ClientConfig.Service != nil && slices.Contains(s.servicesOf(w), s.Service(h.ClientConfig.Service))
}

// IsServedElsewhere reports whether another workload than ServerWorkload serves a webhook.
func (s *Installation) IsServedElsewhere(h *Webhook) bool {
	ref, w := h.ClientConfig.Service, s.ServerWorkload()
	return ref != nil && w != nil && len(s.WorkloadsOf(ref)) > 0 && !s.leadsTo(h, w)
}

// servicesOf returns the Services that select the pods of a workload, which may be nil.
func (s *Installation) servicesOf(w *Workload) []*corev1.Service {
	return slices.DeleteFunc(slices.Clone(s.Services), func(service *corev1.Service) bool {
		return w == nil || s.namespaceOr(service.Namespace) != w.Namespace || len(service.Spec.Selector) == 0 ||
			!includes(w.Template.Labels, service.Spec.Selector)
	})
}

// ServerContainer returns the index of the container of a workload that serves the webhooks, and the ports to
// which Services send requests. The first one is that of the webhooks.
func (s *Installation) ServerContainer(w *Workload) (index int, ports []int) {
	type target struct {
		port intstr.IntOrString
		rank int
	}
	var targets []target
	for _, service := range s.servicesOf(w) {
		for _, port := range service.Spec.Ports {
			isNamed := slices.ContainsFunc(s.AllWebhooks(), func(h *Webhook) bool {
				ref := h.ClientConfig.Service
				return ref != nil && s.Service(ref) == service && *cmp.Or(ref.Port, new(int32(443))) == port.Port
			})
			hints := []bool{isNamed, isForWebhooks(port.Name), isForWebhooks(service.Name), port.Port == 443, true}
			inPod := cmp.Or(port.TargetPort, intstr.FromInt32(port.Port))
			targets = append(targets, target{inPod, slices.Index(hints, true)})
		}
	}
	slices.SortStableFunc(targets, func(a, b target) int { return a.rank - b.rank })
	containers := w.Template.Spec.Containers
	index = slices.IndexFunc(containers, func(c corev1.Container) bool {
		return len(targets) > 0 && slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool {
			return int(p.ContainerPort) == PortNumber(&c, targets[0].port)
		})
	})
	if index < 0 {
		name := w.Template.Annotations["kubectl.kubernetes.io/default-container"]
		index = max(slices.IndexFunc(containers, func(c corev1.Container) bool { return c.Name == name }), 0)
	}
	for _, t := range targets {
		ports = append(ports, PortNumber(&containers[index], t.port))
	}
	return index, ports
}

// MayWriteSecrets reports whether a role in the manifests lets a program change Secrets.
func (s *Installation) MayWriteSecrets() bool {
	has := func(list []string, word string) bool {
		return slices.Contains(list, word) || slices.Contains(list, "*")
	}
	return slices.ContainsFunc(s.Roles, func(role *rbacv1.ClusterRole) bool {
		return slices.ContainsFunc(role.Rules, func(rule rbacv1.PolicyRule) bool {
			return has(rule.Resources, "secrets") && (has(rule.Verbs, "update") || has(rule.Verbs, "patch"))
		})
	})
}

// PortNumber returns the number of a port of a container, or 0 if it has none with the name.
func PortNumber(container *corev1.Container, port intstr.IntOrString) int {
	for _, own := range container.Ports {
		if port == intstr.FromString(own.Name) {
			return int(own.ContainerPort)
		}
	}
	return port.IntValue()
}

// Projections returns the sources of a volume whose files come from the API server, or nil.
func Projections(volume corev1.Volume) []corev1.VolumeProjection {
	switch {
	case volume.Projected != nil:
		return volume.Projected.Sources
	case volume.Secret != nil:
		from := corev1.LocalObjectReference{Name: volume.Secret.SecretName}
		return []corev1.VolumeProjection{{Secret: &corev1.SecretProjection{
			LocalObjectReference: from, Items: volume.Secret.Items, Optional: volume.Secret.Optional,
		}}}
	case volume.ConfigMap != nil:
		return []corev1.VolumeProjection{{ConfigMap: &corev1.ConfigMapProjection{
			LocalObjectReference: volume.ConfigMap.LocalObjectReference, Items: volume.ConfigMap.Items,
		}}}
	case volume.DownwardAPI != nil:
		return []corev1.VolumeProjection{{DownwardAPI: &corev1.DownwardAPIProjection{Items: volume.DownwardAPI.Items}}}
	}
	return nil
}
