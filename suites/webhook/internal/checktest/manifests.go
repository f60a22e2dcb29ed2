package checktest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file writes manifests. The arguments of a call show how its manifest differs from the usual one.

// Configuration describes a webhook configuration with one webhook. Its strings are YAML.
type Configuration struct {
	// Name is that of the configuration. The default is colors. The default of Webhook is NAME.example.com.
	Name, Webhook string
	IsMutating    bool
	// Annotations are those of the configuration.
	Annotations string
	// Client is the clientConfig. The default is the URL https://NAME.example.com/.
	Client string
	// Rules are the items of the field rules; see [Rule]. The default is CREATE and UPDATE of ConfigMaps.
	Rules string
	// Namespaces is the namespaceSelector. The default excludes kube-system.
	Namespaces string
	// The default of SideEffects is None, and that of ReviewVersions is "v1, v1beta1".
	SideEffects, ReviewVersions string
	// Fields are further fields of the webhook, one in each line.
	Fields string
}

// String returns the manifest as a YAML document that can follow or precede others.
func (c Configuration) String() string {
	const notInKubeSystem = "{matchExpressions: " +
		"[{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system]}]}"
	kind, name := "Validating", cmp.Or(c.Name, "colors")
	if c.IsMutating {
		kind = "Mutating"
	}
	metadata := "name: " + name
	if c.Annotations != "" {
		metadata += ", annotations: " + c.Annotations
	}
	return fmt.Sprintf(`
---
apiVersion: admissionregistration.k8s.io/v1
kind: %sWebhookConfiguration
metadata: {%s}
webhooks:
- name: %s
  clientConfig: %s
  rules: [%s]
  namespaceSelector: %s
  sideEffects: %s
  admissionReviewVersions: [%s]
  %s
`, kind, metadata, cmp.Or(c.Webhook, name+".example.com"), cmp.Or(c.Client, `{url: "https://`+name+`.example.com/"}`),
		cmp.Or(c.Rules, Rule("CREATE, UPDATE", "v1", "configmaps")), cmp.Or(c.Namespaces, notInKubeSystem),
		cmp.Or(c.SideEffects, "None"), cmp.Or(c.ReviewVersions, "v1, v1beta1"), strings.ReplaceAll(c.Fields, "\n", "\n  "))
}

// Rule returns a webhook rule. Each argument is a list with ", " between its items, as in
// Rule("CREATE", "v1, apps/v1", "pods, deployments").
func Rule(operations, apiVersions, resources string) string {
	var groups, versions []string
	for apiVersion := range strings.SplitSeq(apiVersions, ", ") {
		parsed, err := schema.ParseGroupVersion(apiVersion)
		Must(err)
		groups, versions = append(groups, parsed.Group), append(versions, parsed.Version)
	}
	list := func(items []string) string { return `["` + strings.Join(slices.Compact(items), `", "`) + `"]` }
	return fmt.Sprintf("{operations: %s, apiGroups: %s, apiVersions: %s, resources: %s}",
		list(strings.Split(operations, ", ")), list(groups), list(versions), list(strings.Split(resources, ", ")))
}

// With returns the manifest of one object after some JSON merge patches, in one line. All are YAML.
func With(manifestText string, patches ...string) string {
	decode := func(text string) (decoded object) {
		Must(yaml.Unmarshal([]byte(text), &decoded))
		return decoded
	}
	merged := decode(manifestText)
	for _, patch := range patches {
		merged = edit.Merged(merged, decode(patch))
	}
	text, _ := json.Marshal(merged) // no error for decoded JSON
	return string(text)
}

const (
	// Widget and Pod are samples.
	Widget = `{apiVersion: example.com/v1, kind: Widget, metadata: {name: small}, spec: {size: 3, color: green}}`
	Pod    = `{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: "web:v1"}]}}`

	// Widgets is the default webhook rule of a Bug. Pods is another.
	Widgets = `{operations: [CREATE, UPDATE, DELETE], apiGroups: [example.com], apiVersions: [v1], resources: [widgets]}`
	Pods    = `{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}`

	// OnlySpec is a schema without a status, for [Bug.SchemaOfV2].
	OnlySpec = "{type: object, properties: {spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}}"

	widgetSchema = `
type: object
properties:
  spec:
    type: object
    properties:
      size: {type: integer}
      replicas: {type: integer}
      color: {type: string, minLength: 1}
      lid: {type: object, properties: {weight: {type: integer}}}
      ports: {type: array, items: {type: object, properties: {name: {type: string}}}}
  status:
    type: object
    properties:
      conditions: {type: array, items: {type: object, properties: {type: {type: string}, status: {type: string}}}}
`
	injectCA = "{cert-manager.io/inject-ca-from: webhook/webhook}"
)

// crd returns the CRD of widgets.
func (f Bug) crd() string {
	patches := []string{f.Schema, "{properties: {spec: {properties: {" + f.Spec + "}}}}"}
	if f.Bare == "" {
		patches = append(patches, projectFields)
	}
	v1, conversion := With(widgetSchema, patches...), "{strategy: None}"
	isConverted := f.Convert != nil || f.Bare == ""
	if isConverted {
		conversion = "{strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: " + clientFor("/convert") + "}}"
	}
	return fmt.Sprintf(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com, annotations: %s}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget}
  conversion: %s
  versions:
  - name: v1
    served: true
    storage: %t
    subresources: {status: {}, scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}}
    schema: {openAPIV3Schema: %s}
  - {name: v2, served: %t, storage: %t, subresources: {status: {}}, schema: {openAPIV3Schema: %s}}
`, injectCA, conversion, !f.StoresV2, v1, f.ServesV2 || isConverted, f.StoresV2, cmp.Or(f.SchemaOfV2, v1))
}

// manifestText returns all manifests of a bug.
func (f Bug) manifestText() string {
	text := f.crd() + `---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: webhook}
roleRef: {kind: ClusterRole, name: ` + cmp.Or(f.Role, "cluster-admin") + `}
subjects: [{kind: ServiceAccount, name: default, namespace: webhook}]
---
` + f.Manifests
	validating := Configuration{
		Name: "test", Webhook: "validate.example.com", Annotations: injectCA, Client: clientFor(cmp.Or(f.Path, "/validate")),
		Rules: cmp.Or(f.Rules, Widgets), Namespaces: "{}", SideEffects: f.SideEffects, ReviewVersions: "v1",
		Fields: f.Fields,
	}
	if f.Mutate != nil {
		mutating := validating
		mutating.IsMutating, mutating.Webhook, mutating.Client = true, "mutate.example.com", clientFor("/mutate")
		mutating.Rules = cmp.Or(f.MutatingRules, validating.Rules)
		mutating.Fields += "\nreinvocationPolicy: " + cmp.Or(f.Reinvocation, "IfNeeded")
		text += mutating.String()
	}
	if f.IsValidateMutating {
		validating.Name, validating.IsMutating = "second", true
	}
	if f.Validate != nil || (f.Mutate == nil && f.Convert == nil) {
		text += validating.String()
	}
	if f.Bare == "" {
		text += "\n" + projectManifests
	}
	return text
}

func clientFor(path string) string {
	return "{service: {name: webhook, namespace: webhook, path: " + path + "}}"
}
