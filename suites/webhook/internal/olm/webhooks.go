package olm

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file registers the webhooks.

// definition is an item of spec.webhookdefinitions.
type definition struct {
	Name       string   `json:"generateName"`
	Type       string   `json:"type"`
	Deployment string   `json:"deploymentName"`
	Port       int64    `json:"containerPort"`
	TargetPort any      `json:"targetPort"`
	Path       string   `json:"webhookPath"`
	Versions   []any    `json:"admissionReviewVersions"`
	CRDs       []string `json:"conversionCRDs"`
}

func (h definition) port() int64 { return cmp.Or(h.Port, 443) }

// serviceOf returns the name of the Service for a Deployment.
func serviceOf(deployment string) string {
	return strings.ReplaceAll(deployment, ".", "-") + "-service"
}

// register returns a configuration for each admission webhook that objects lack, and writes the
// conversion webhooks into the CRDs among objects.
func (c *serviceVersion) register(objects []manifest.Object) (configurations []manifest.Object, _ error) {
	for i, h := range c.Spec.Webhooks {
		at := place{"spec", "webhookdefinitions", strconv.Itoa(i)}
		switch h.Type {
		case "ConversionWebhook":
			if err := c.convertWith(h, at, objects); err != nil {
				return nil, err
			}
		case "MutatingAdmissionWebhook", "ValidatingAdmissionWebhook":
			kind := strings.Replace(h.Type, "AdmissionWebhook", "WebhookConfiguration", 1)
			hasWebhook := func(o manifest.Object) bool { return o.GetKind() == kind && c.isIn(o, h) }
			if !slices.ContainsFunc(objects, hasWebhook) {
				fields := object{"webhooks": []any{c.entryFor(h, i)}}
				created := c.newObject(at, "admissionregistration.k8s.io/v1", kind, "", h.Name, fields)
				configurations = append(configurations, created)
			}
		default:
			return nil, c.invalid(c.source.Locate(append(at, "type")...), fmt.Errorf("spec.webhookdefinitions[%d].type: "+
				"got %q, want ValidatingAdmissionWebhook, MutatingAdmissionWebhook or ConversionWebhook", i, h.Type))
		}
	}
	return configurations, nil
}

// isIn reports whether OLM has created a configuration for a webhook.
func (c *serviceVersion) isIn(configuration manifest.Object, h definition) bool {
	first := edit.Get(configuration.Object, "webhooks", edit.Index(0))
	service := edit.Get(first, "clientConfig", "service")
	return edit.Get(first, "name") == h.Name && edit.Get(service, "name") == serviceOf(h.Deployment) &&
		edit.Get(service, "namespace") == c.namespace
}

// clientConfig has the usual placeholder for a caBundle, because OLM fills that in.
func (c *serviceVersion) clientConfig(h definition) object {
	service := object{"namespace": c.namespace, "name": serviceOf(h.Deployment), "port": h.port()}
	if h.Path != "" {
		service["path"] = h.Path
	}
	return object{"service": service, "caBundle": "Cg=="}
}

// entryFor returns the admission webhook for the definition with an index.
func (c *serviceVersion) entryFor(h definition, index int) object {
	entry := object{"name": h.Name, "clientConfig": c.clientConfig(h)}
	names := []string{
		"rules", "failurePolicy", "matchPolicy", "objectSelector", "sideEffects", "timeoutSeconds",
		"admissionReviewVersions",
	}
	if h.Type == "MutatingAdmissionWebhook" {
		names = append(names, "reinvocationPolicy")
	}
	for _, name := range names {
		if value := edit.Get(c.source.Object, "spec", "webhookdefinitions", edit.Index(index), name); value != nil {
			entry[name] = value
		}
	}
	if !slices.Contains(c.Spec.InstallModes, installMode{Type: "AllNamespaces", Supported: true}) {
		entry["namespaceSelector"] = object{"matchExpressions": []any{
			object{"key": "kubernetes.io/metadata.name", "operator": "NotIn", "values": []any{"kube-system"}},
		}}
	}
	return entry
}

// convertWith replaces the conversion in the CRDs that a webhook names.
func (c *serviceVersion) convertWith(h definition, at place, objects []manifest.Object) error {
	if len(h.CRDs) == 0 {
		return c.invalid(c.source.Locate(at...), fmt.Errorf("the conversion webhook %s has no conversionCRDs", h.Name))
	}
	h.Path = cmp.Or(h.Path, "/")
	webhook := object{"clientConfig": c.clientConfig(h), "conversionReviewVersions": h.Versions}
	for _, name := range h.CRDs {
		i := slices.IndexFunc(objects, func(o manifest.Object) bool { return o.IsCRD() && o.GetName() == name })
		if i < 0 {
			return fmt.Errorf("%s: the manifests lack the CustomResourceDefinition %s of this conversion webhook: "+
				"name the whole directory of the bundle", c.source.Locate(at...), name)
		}
		conversion := object{"strategy": "Webhook", "webhook": webhook}
		objects[i] = *objects[i].WithFields(edit.With(objects[i].Object, conversion, "spec", "conversion"))
	}
	return nil
}
