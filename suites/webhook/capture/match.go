package capture

import (
	"context"
	"net/http"
	"slices"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/cel/environment"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// wouldSend reports whether an API server would send the review of a call to its webhook.
func (env *testEnv) wouldSend(ctx context.Context, c *Call) bool {
	h, name := c.Webhook, namespaceOf(c.Review)
	if !env.matcher.matches(h, c.Review) {
		return false
	}
	if origin := c.origin(); origin.Webhook == h && namespaceOf(origin.Review) == name ||
		name == "" || h.NamespaceSelector.Size() == 0 {
		return true
	}
	namespace, err := env.api.doOK(ctx, http.MethodGet, "/api/v1/namespaces/"+name, nil)
	return err == nil && manifests.Selects(h.NamespaceSelector, namespace.object.GetLabels())
}

// matcher holds compiled match conditions, by their expressions.
type matcher map[string]cel.Program

// matches reports whether the rules, the objectSelector and the match conditions of a webhook match
// a request.
func (m matcher) matches(h *manifests.Webhook, review map[string]any) bool {
	request := requestOf(review)
	version, _, _ := unstructured.NestedString(request, "resource", "version")
	resource := resourceOf(review).WithVersion(version)
	if subresource, _ := request["subResource"].(string); subresource != "" {
		resource.Resource += "/" + subresource
	}
	operation, _ := request["operation"].(string)
	isSelected := func(field string) bool {
		object, found := request[field].(map[string]any)
		return found && manifests.Selects(h.ObjectSelector, (&unstructured.Unstructured{Object: object}).GetLabels())
	}
	excludes := func(c admissionregistrationv1.MatchCondition) bool { return !m.holds(c.Expression, request) }
	return h.MatchesResource(resource, admissionregistrationv1.OperationType(operation)) &&
		(h.ObjectSelector.Size() == 0 || isSelected("object") || isSelected("oldObject")) &&
		!slices.ContainsFunc(h.MatchConditions, excludes)
}

// holds reports whether a match condition is true for a request. If the result depends on the
// authorizer, it returns true, as the API server did for the original request.
func (m matcher) holds(expression string, request map[string]any) bool {
	if m[expression] == nil {
		program, err := compileCondition(expression)
		if err != nil {
			return true // the API server accepted it, so it may use functions of a newer version
		}
		m[expression] = program
	}
	result, _, _ := m[expression].Eval(map[string]any{
		"request": request, "object": request["object"], "oldObject": request["oldObject"],
		"authorizer": types.NewUnknown(0, nil),
	})
	return result == types.True || types.IsUnknown(result)
}

func compileCondition(expression string) (cel.Program, error) {
	env, err := environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion()).StoredExpressionsEnv().Extend(
		cel.Variable("request", cel.DynType), cel.Variable("authorizer", cel.DynType),
		cel.Variable("object", cel.DynType), cel.Variable("oldObject", cel.DynType))
	if err != nil {
		return nil, err
	}
	ast, issues := env.Compile(expression)
	if err := issues.Err(); err != nil {
		return nil, err
	}
	return env.Program(ast)
}
