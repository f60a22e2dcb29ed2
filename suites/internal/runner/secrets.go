package runner

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
)

// hideSecrets removes the data of Secrets that the case did not write from its result. A list can
// contain such Secrets, and a webhook can get reviews of other users' requests.
func hideSecrets(result *reports.Result) {
	var found []*unstructured.Unstructured
	add := func(body string) {
		if strings.Contains(body, `"Secret`) {
			value, _ := decodeJSON([]byte(body)) // other formats are not searched
			found = append(found, secretsIn(value, false)...)
		}
	}
	for _, step := range result.Transcript {
		add(step.Answer)
		for _, call := range step.Calls {
			add(call.Review)
		}
	}
	secrets.NewHider(slices.DeleteFunc(found, func(secret *unstructured.Unstructured) bool {
		return slices.ContainsFunc(result.Transcript, func(step reports.Step) bool { return writesSecret(step, secret) })
	})).HideResult(result)
}

// secretsIn returns the Secrets in decoded JSON. isItem is true for the items of a SecretList, which
// have no kind.
func secretsIn(value any, isItem bool) []*unstructured.Unstructured {
	var found []*unstructured.Unstructured
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			found = append(found, secretsIn(item, isItem)...)
		}
	case map[string]any:
		if isItem || value["kind"] == "Secret" {
			return []*unstructured.Unstructured{{Object: value}}
		}
		for name, field := range value {
			found = append(found, secretsIn(field, name == "items" && value["kind"] == "SecretList")...)
		}
	}
	return found
}

// writesSecret reports whether the request of a step creates or replaces a Secret.
func writesSecret(step reports.Step, secret *unstructured.Unstructured) bool {
	line, _, _ := strings.Cut(step.Request, "?")
	collection := " /api/v1/namespaces/" + secret.GetNamespace() + "/secrets"
	if line != http.MethodPost+collection && !strings.HasSuffix(line, collection+"/"+secret.GetName()) {
		return false
	}
	value, _ := decodeJSON([]byte(step.Body))
	fields, _ := value.(map[string]any)
	sent := unstructured.Unstructured{Object: fields}
	name := cmp.Or(sent.GetName(), sent.GetGenerateName())
	return name != "" && (name == secret.GetName() || name == secret.GetGenerateName())
}
