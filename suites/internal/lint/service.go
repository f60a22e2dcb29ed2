package lint

import (
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
)

// This file checks that calls from the API server can reach the pods of a webhook.

// clientConfig checks whether API servers can reach and trust the webhook.
func (c *checker) clientConfig() {
	config := c.webhook.ClientConfig
	// A caBundle that is present but empty is a placeholder that some program will fill in.
	if config.CABundle == nil && !c.injectsCABundle(c.webhook) && config.Service != nil {
		c.report("ca-bundle", "clientConfig.caBundle", "caBundle is missing and no annotation requests its injection: "+
			"API servers cannot verify the certificate, because no public authority signs names that end in .svc")
	}
	ref := config.Service
	if ref == nil {
		return
	}
	if len(c.set.Services) == 0 {
		c.forgottenService(ref)
		return
	}
	port := int32(443)
	if ref.Port != nil {
		port = *ref.Port
	}
	service := c.set.Service(ref)
	if service == nil {
		if ref.Namespace == metav1.NamespaceDefault && ref.Name == "kubernetes" {
			return // every cluster has this Service; its API servers may forward the requests to an extension server
		}
		// A Service without a namespace can be installed in any, so its namespace is never wrong.
		i := slices.IndexFunc(c.set.Services, func(s *corev1.Service) bool {
			return s.Name == ref.Name && s.Namespace != ""
		})
		if i >= 0 {
			c.report("service-reachable", "clientConfig.service.namespace",
				"the Service %s is in the namespace %s, not %s", ref.Name, c.set.Services[i].Namespace, ref.Namespace)
			return
		}
		if other := c.serverService(ref.Namespace, port); other != "" {
			c.report("service-reachable", "clientConfig.service.name",
				"the manifests do not contain the Service %s/%s: you may mean %s, which selects pods in the manifests",
				ref.Namespace, ref.Name, other)
			return
		}
		c.report("service-exists", "clientConfig.service",
			"the manifests do not contain the Service %s/%s", ref.Namespace, ref.Name)
		return
	}
	i := slices.IndexFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == port })
	switch {
	case service.Spec.Type == corev1.ServiceTypeExternalName:
	case i < 0:
		c.report("service-reachable", "clientConfig.service.port",
			"the Service %s/%s does not have the port %d", ref.Namespace, ref.Name, port)
	default:
		target := service.Spec.Ports[i].TargetPort
		if target == (intstr.IntOrString{}) {
			target = intstr.FromInt32(port)
		}
		c.pods(service, target)
	}
}

// forgottenService reports manifests that have no Service, although they have workloads in the namespace in which the
// webhook's Service must be.
func (c *checker) forgottenService(ref *admissionregistrationv1.ServiceReference) {
	i := slices.IndexFunc(c.set.Workloads, func(w installation.Workload) bool {
		return w.Namespace == ref.Namespace && w.CanServe()
	})
	if i >= 0 {
		c.report("service-reachable", "clientConfig.service", "the manifests contain the %s %s, but not the Service %s/%s",
			c.set.Workloads[i].Kind, c.set.Workloads[i].Name, ref.Namespace, ref.Name)
	}
}

// pods checks whether a Service sends requests to a port of pods in the manifests.
func (c *checker) pods(service *corev1.Service, port intstr.IntOrString) {
	ref := c.webhook.ClientConfig.Service
	isServer := func(w installation.Workload) bool { return w.Namespace == ref.Namespace && w.CanServe() }
	selected := c.set.WorkloadsOf(ref)
	i := slices.IndexFunc(c.set.Workloads, isServer)
	if i >= 0 && len(selected) == 0 && len(service.Spec.Selector) > 0 {
		other := c.set.Workloads[i]
		c.report("service-reachable", "clientConfig.service",
			"the Service %s/%s selects no pods in the manifests: its selector is %s, but the labels of the pods of %s %s are %s",
			ref.Namespace, ref.Name, labels.Set(service.Spec.Selector), other.Kind, other.Name,
			labels.Set(other.Template.Labels))
	}
	server := slices.IndexFunc(selected, func(w installation.Workload) bool { return numberOf(port, w) != 0 })
	for _, workload := range selected {
		// Containers need not list the numbers of their ports.
		isElsewhere := slices.ContainsFunc(portsOf(workload), func(p corev1.ContainerPort) bool {
			return strings.Contains(p.Name, "webhook")
		})
		switch own := c.set.ServerPort; {
		case own != 0 && port.Type == intstr.Int && port.IntValue() != own && !mentions(workload, port.String()):
			c.report("service-reachable", "clientConfig.service",
				"the Service %s/%s sends requests to the port %s, but the server listens on %d according to run.port in "+
					"gatehouse.yaml", ref.Namespace, ref.Name, port.String(), own)
		case numberOf(port, workload) != 0:
			c.networkPolicies(workload, numberOf(port, workload))
		case own != 0 && port.Type == intstr.Int: // containers need not list the port
		case server < 0 && port.Type == intstr.String:
			c.report("service-reachable", "clientConfig.service",
				"the Service %s/%s sends requests to the port %s, which no container of %s %s has", ref.Namespace,
				ref.Name, port.String(), workload.Kind, workload.Name)
		case server < 0 && isElsewhere:
			c.report("service-reachable", "clientConfig.service",
				"the Service %s/%s sends requests to the port %s, but %s %s lists another port for the webhook; that "+
					"works if the program listens on the Service's targetPort",
				ref.Namespace, ref.Name, port.String(), workload.Kind, workload.Name).Level = reports.LevelNote
		case server >= 0 && port.Type == intstr.Int && imagesOf(workload) != imagesOf(selected[server]):
			c.report("service-reachable", "clientConfig.service",
				"some requests may fail: the Service %s/%s also selects the pods of %s %s, which list no port %s",
				ref.Namespace, ref.Name, workload.Kind, workload.Name, port.String()).Level = reports.LevelWarning
		}
	}
}

// mentions reports whether the commands, arguments or variables of a workload contain a text, such as a port.
func mentions(workload installation.Workload, text string) bool {
	return slices.ContainsFunc(workload.Template.Spec.Containers, func(container corev1.Container) bool {
		words := slices.Concat(container.Command, container.Args)
		for _, variable := range container.Env {
			words = append(words, variable.Value)
		}
		return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(word, text) })
	})
}

func portsOf(workload installation.Workload) []corev1.ContainerPort {
	var ports []corev1.ContainerPort
	for _, container := range workload.Template.Spec.Containers {
		ports = append(ports, container.Ports...)
	}
	return ports
}

func imagesOf(workload installation.Workload) string {
	var images []string
	for _, container := range workload.Template.Spec.Containers {
		images = append(images, container.Image)
	}
	return strings.Join(images, " ")
}

// numberOf returns the number of a port that a workload lists, or 0.
func numberOf(port intstr.IntOrString, workload installation.Workload) int32 {
	for _, p := range portsOf(workload) {
		if port == intstr.FromString(p.Name) || port == intstr.FromInt32(p.ContainerPort) {
			return p.ContainerPort
		}
	}
	return 0
}

// networkPolicies reports the NetworkPolicies of a workload if none of them allows requests to a port.
func (c *checker) networkPolicies(workload installation.Workload, port int32) {
	var names []string
	for _, policy := range c.set.NetworkPolicies {
		types := policy.Spec.PolicyTypes
		if policy.Namespace != workload.Namespace ||
			!installation.Selects(&policy.Spec.PodSelector, workload.Template.Labels) ||
			(len(types) > 0 && !slices.Contains(types, networkingv1.PolicyTypeIngress)) {
			continue
		}
		names = append(names, policy.Name)
		for _, rule := range policy.Spec.Ingress {
			if len(rule.Ports) == 0 || slices.ContainsFunc(rule.Ports, func(p networkingv1.NetworkPolicyPort) bool {
				return p.Port == nil || numberOf(*p.Port, workload) == port || p.EndPort != nil
			}) {
				return
			}
		}
	}
	if len(names) > 0 {
		c.report("service-reachable", "clientConfig.service",
			"the NetworkPolicy %s blocks the API server: no ingress rule allows requests to the port %d of the pods of %s %s",
			strings.Join(names, ", "), port, workload.Kind, workload.Name)
	}
}

// serverService returns the name of the Service that a webhook probably means if the one that it
// names is missing, or "". That Service has the port, selects pods in the manifests, and is not
// used by another webhook.
func (c *checker) serverService(namespace string, port int32) string {
	for _, service := range c.set.Services {
		ref := &admissionregistrationv1.ServiceReference{Namespace: namespace, Name: service.Name}
		host := installation.ServerName(admissionregistrationv1.WebhookClientConfig{Service: ref})
		hasHost := func(h *installation.Webhook) bool { return h.ServerName() == host }
		if c.set.Service(ref) == service && hasPort(service, port) && len(c.set.WorkloadsOf(ref)) > 0 &&
			!slices.ContainsFunc(c.set.AllWebhooks(), hasHost) {
			return service.Name
		}
	}
	return ""
}

func hasPort(service *corev1.Service, port int32) bool {
	return slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == port })
}
