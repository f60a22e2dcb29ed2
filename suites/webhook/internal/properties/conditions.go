package properties

import (
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
)

// This file has the values of check.Check.Applies.

func getsCreations(_ *installation.Installation, h *installation.Webhook) bool {
	return hasOperation(h, admissionregistrationv1.Create)
}

func getsDeletions(_ *installation.Installation, h *installation.Webhook) bool {
	return hasOperation(h, admissionregistrationv1.Delete)
}

// getsRemovals reports whether a webhook gets deletions, or the updates that remove finalizers.
func getsRemovals(_ *installation.Installation, h *installation.Webhook) bool {
	return hasOperation(h, admissionregistrationv1.Update, admissionregistrationv1.Delete)
}

// getsUpdates reports whether a webhook gets updates, or any request for a subresource.
func getsUpdates(_ *installation.Installation, h *installation.Webhook) bool {
	isSubresource := func(r schema.GroupResource) bool { return strings.Contains(r.Resource, "/") }
	return hasOperation(h, admissionregistrationv1.Update) ||
		slices.ContainsFunc(installation.ResourcesIn(h.AllRules()...), isSubresource)
}

func hasOperation(h *installation.Webhook, operations ...admissionregistrationv1.OperationType) bool {
	return slices.ContainsFunc(h.AllRules(), func(rule admissionregistrationv1.RuleWithOperations) bool {
		return installation.HasOperation(rule, operations...)
	})
}

func getsOwnPods(manifests *installation.Installation, h *installation.Webhook) bool {
	return len(manifests.Workloads) > 0 && h.NamesResource(schema.GroupResource{Resource: "pods"})
}

// getsPodSpecs reports whether a webhook gets pods or built-in workloads.
func getsPodSpecs(_ *installation.Installation, h *installation.Webhook) bool {
	resources := []string{
		"pods", "replicationcontrollers", "deployments.apps", "replicasets.apps", "statefulsets.apps",
		"daemonsets.apps", "jobs.batch", "cronjobs.batch",
	}
	return slices.ContainsFunc(resources, func(name string) bool {
		return h.NamesResource(schema.ParseGroupResource(name))
	})
}

func hasMatchConditions(_ *installation.Installation, h *installation.Webhook) bool {
	return len(h.MatchConditions) > 0
}

func hasValidatingWebhook(manifests *installation.Installation, _ *installation.Webhook) bool {
	return slices.ContainsFunc(manifests.Webhooks, func(other *installation.Webhook) bool { return !other.Mutating })
}
