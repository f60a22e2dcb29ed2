package olm

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file registers the webhooks.

const admissionVersion = "admissionregistration.k8s.io/v1"

// definition is an item of spec.webhookdefinitions.
type definition struct {
	Name       string             `json:"generateName"`
	Type       string             `json:"type"`
	Deployment string             `json:"deploymentName"`
	Port       int64              `json:"containerPort"`
	TargetPort intstr.IntOrString `json:"targetPort"`
	Path       string             `json:"webhookPath"`
	Versions   []any              `json:"admissionReviewVersions"`
	CRDs       []string           `json:"conversionCRDs"`

	fields any // as they are written
	place  place
}

// readWebhooks decodes and checks the definitions.
func (c *serviceVersion) readWebhooks() error {
	types := []string{"ValidatingAdmissionWebhook", "MutatingAdmissionWebhook", "ConversionWebhook"}
	for i, fields := range c.Spec.Webhooks {
		h := definition{fields: fields, place: place{"spec", "webhookdefinitions", strconv.Itoa(i)}}
		if err := c.decode(fields, h.place, &h); err != nil {
			return err
		}
		invalid := func(field, got, want string) error {
			return c.invalid(c.source.Locate(append(h.place, field)...),
				fmt.Errorf("spec.webhookdefinitions[%d].%s: got %q, want %s", i, field, got, want))
		}
		isServer := func(d deployment) bool { return d.Name == h.Deployment }
		switch {
		case !slices.Contains(types, h.Type):
			return invalid("type", h.Type, "one of "+strings.Join(types, ", "))
		case h.Name == "":
			return invalid("generateName", "", "the name of the webhook")
		case !slices.ContainsFunc(c.Spec.Install.Spec.Deployments, isServer):
			return invalid("deploymentName", h.Deployment, "a name in spec.install.spec.deployments")
		case h.Type == "ConversionWebhook" && len(h.CRDs) == 0:
			return invalid("conversionCRDs", "", "the names of the CRDs to convert")
		}
		c.webhooks = append(c.webhooks, h)
	}
	return nil
}

func (h definition) port() int64 { return cmp.Or(h.Port, 443) }

// serviceOf returns the name of the Service for a Deployment.
func serviceOf(deployment string) string {
	return strings.ReplaceAll(deployment, ".", "-") + "-service"
}

// register returns a configuration for each admission webhook that objects lack, and writes the
// conversion webhooks into the CRDs among objects.
func (c *serviceVersion) register(objects []manifest.Object) (configurations []manifest.Object, _ error) {
	for _, h := range c.webhooks {
		kind := strings.Replace(h.Type, "AdmissionWebhook", "WebhookConfiguration", 1)
		hasWebhook := func(o manifest.Object) bool { return o.GetKind() == kind && c.isIn(o, h) }
		switch {
		case h.Type == "ConversionWebhook":
			if err := c.convertWith(h, objects); err != nil {
				return nil, err
			}
		case !slices.ContainsFunc(objects, hasWebhook):
			name := h.Name + "-olm" // OLM appends random letters
			fields := object{
				"metadata": object{"labels": object{installation.OLMOwnerLabel: c.source.GetKind()}},
				"webhooks": []any{c.entryFor(h)},
			}
			configurations = append(configurations, c.newObject(h.place, admissionVersion, kind, "", name, fields))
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

// entryFor returns the admission webhook for a definition.
func (c *serviceVersion) entryFor(h definition) object {
	entry := object{"name": h.Name, "clientConfig": c.clientConfig(h)}
	names := []string{
		"rules", "failurePolicy", "matchPolicy", "objectSelector", "sideEffects", "timeoutSeconds",
		"admissionReviewVersions",
	}
	if h.Type == "MutatingAdmissionWebhook" {
		names = append(names, "reinvocationPolicy")
	}
	for _, name := range names {
		if value := edit.Get(h.fields, name); value != nil {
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
func (c *serviceVersion) convertWith(h definition, objects []manifest.Object) error {
	h.Path = cmp.Or(h.Path, "/")
	webhook := object{"clientConfig": c.clientConfig(h), "conversionReviewVersions": h.Versions}
	for _, name := range h.CRDs {
		i := slices.IndexFunc(objects, func(o manifest.Object) bool { return o.IsCRD() && o.GetName() == name })
		if i < 0 {
			return fmt.Errorf("%s: the manifests lack the CustomResourceDefinition %s of this conversion webhook: "+
				"name the whole directory of the bundle", c.source.Locate(h.place...), name)
		}
		conversion := object{"strategy": "Webhook", "webhook": webhook}
		objects[i] = *objects[i].WithFields(edit.With(objects[i].Object, conversion, "spec", "conversion"))
	}
	return nil
}
