// Command inventory prints the features of the Kubernetes version in go.mod: kinds, fields, feature
// gates, admission plugins, CEL functions, and the sentences that document the admission APIs, one
// per line. hack/upgrade compares the output for two versions.
package main

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apiserver/pkg/cel/environment"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"k8s.io/kubernetes/pkg/generated/openapi"
	kubeoptions "k8s.io/kubernetes/pkg/kubeapiserver/options"

	"github.com/gatehouse-dev/gatehouse/hack/internal/apireference"
)

func main() {
	for _, item := range slices.Concat(fields(), features(), plugins(), functions(), documentation()) {
		fmt.Println(item)
	}
}

// fields returns the kinds and other types of the API with the types of their fields.
func fields() []string {
	var items []string
	definitions := openapi.GetOpenAPIDefinitions(func(path string) spec.Ref { return spec.MustCreateRef(path) })
	for name, definition := range definitions {
		word := "type"
		if _, hasKind := definition.Schema.Properties["kind"]; hasKind {
			word = "kind"
		}
		items = append(items, word+" "+name)
		for field, schema := range definition.Schema.Properties {
			items = append(items, fmt.Sprintf("field %s.%s %s", name, field, fieldType(schema)))
		}
	}
	slices.Sort(items)
	return items
}

func fieldType(schema spec.Schema) string {
	switch {
	case schema.Items != nil:
		return "[]" + fieldType(*schema.Items.Schema)
	case schema.AdditionalProperties != nil:
		return "map of " + fieldType(*schema.AdditionalProperties.Schema)
	case schema.Ref.String() != "":
		return schema.Ref.String()
	case len(schema.AllOf) == 1:
		return fieldType(schema.AllOf[0])
	case schema.Format != "":
		return schema.Format
	}
	return strings.Join(schema.Type, "|")
}

func features() []string {
	var items []string
	for name, feature := range utilfeature.DefaultMutableFeatureGate.GetAll() {
		stage := string(feature.PreRelease)
		if stage == "" {
			stage = "GA"
		}
		items = append(items, fmt.Sprintf("feature %s %s, default %t", name, stage, feature.Default))
	}
	slices.Sort(items)
	return items
}

// plugins returns the admission plugins in the order in which the API server runs them.
func plugins() []string {
	var items []string
	off := kubeoptions.DefaultOffAdmissionPlugins()
	for _, name := range kubeoptions.AllOrderedPlugins {
		items = append(items, fmt.Sprintf("plugin %s, default %t", name, !off.Has(name)))
	}
	return items
}

// functions returns the functions and macros of CEL expressions.
func functions() []string {
	env := environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion()).StoredExpressionsEnv()
	var items []string
	for _, function := range env.Functions() {
		for _, overload := range function.Documentation().Children {
			items = append(items, "function "+overload.Signature)
		}
	}
	for _, macro := range env.Macros() {
		items = append(items, fmt.Sprintf("macro %s, %d arguments", macro.Function(), macro.ArgCount()))
	}
	slices.Sort(items)
	return items
}

// documentation returns each sentence about a type or a field of the admission APIs.
func documentation() []string {
	var items []string
	for _, entry := range apireference.Entries() {
		text := strings.Join(strings.Fields(entry.Text), " ")
		for sentence := range strings.SplitSeq(text, ". ") {
			items = append(items, fmt.Sprintf("documentation %s %s: %s", entry.Package, entry.Name, sentence))
		}
	}
	return items
}
