package upstream

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
	"k8s.io/kubernetes/pkg/apis/admissionregistration"
	"k8s.io/kubernetes/pkg/apis/admissionregistration/validation"
)

// generator makes random clusters. Webhooks are at the address of server.
type generator struct {
	*rand.Rand
	server *webhookServer
}

// cluster returns a cluster with valid configurations.
func (g *generator) cluster() *cluster {
	c := &cluster{}
	for _, name := range namespaceNames {
		labels := randomLabels(g.Rand)
		if labels == nil {
			labels = map[string]string{}
		}
		labels[corev1.LabelMetadataName] = name
		c.Namespaces = append(c.Namespaces, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}})
	}
	for _, namespace := range []string{"blue", "red"} {
		for _, name := range []string{"p0", "p1"} {
			if g.IntN(3) > 0 {
				c.ConfigMaps = append(c.ConfigMaps, &corev1.ConfigMap{
					ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: namespace, Labels: randomLabels(g.Rand)},
					Data:       map[string]string{"limit": pick(g.Rand, "1", "3", "x")}})
			}
		}
	}
	for i := range g.IntN(5) {
		if m := g.mutatingWebhooks(i); isValid(m, validation.ValidateMutatingWebhookConfiguration) {
			c.MutatingWebhookConfigurations = append(c.MutatingWebhookConfigurations, m)
		}
	}
	for i := range g.IntN(3) {
		if v := g.validatingWebhooks(i); isValid(v, validation.ValidateValidatingWebhookConfiguration) {
			c.ValidatingWebhookConfigurations = append(c.ValidatingWebhookConfigurations, v)
		}
	}
	for i := range g.IntN(4) {
		policy, binding := g.validatingPolicy(i)
		if isValid(policy, validation.ValidateValidatingAdmissionPolicy) &&
			isValid(binding, validation.ValidateValidatingAdmissionPolicyBinding) {
			c.ValidatingAdmissionPolicies = append(c.ValidatingAdmissionPolicies, policy)
			c.ValidatingAdmissionPolicyBindings = append(c.ValidatingAdmissionPolicyBindings, binding)
		}
	}
	for i := range g.IntN(3) {
		policy, binding := g.mutatingPolicy(i)
		if isValid(policy, validation.ValidateMutatingAdmissionPolicy) &&
			isValid(binding, validation.ValidateMutatingAdmissionPolicyBinding) {
			c.MutatingAdmissionPolicies = append(c.MutatingAdmissionPolicies, policy)
			c.MutatingAdmissionPolicyBindings = append(c.MutatingAdmissionPolicyBindings, binding)
		}
	}
	return c
}

// isValid sets the defaults of an object and reports whether API servers accept it.
func isValid[T runtime.Object](object runtime.Object, validate func(T) field.ErrorList) bool {
	legacyscheme.Scheme.Default(object)
	internal, err := legacyscheme.Scheme.ConvertToVersion(object,
		schema.GroupVersion{Group: admissionregistration.GroupName, Version: runtime.APIVersionInternal})
	return err == nil && len(validate(internal.(T))) == 0
}

func (g *generator) mutatingWebhooks(i int) *admissionregistrationv1.MutatingWebhookConfiguration {
	c := &admissionregistrationv1.MutatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("m", i)}}
	for j := range 1 + g.IntN(2) {
		s := g.script()
		switch g.IntN(16) {
		case 0:
			s.Deny = g.denial()
		case 1:
			s.Fault = pick(g.Rand, faults...)
		case 2:
		default:
			s.Patch, s.NoPatchType = g.patch(), g.IntN(20) == 0
		}
		c.Webhooks = append(c.Webhooks, admissionregistrationv1.MutatingWebhook{
			Name: fmt.Sprintf("w%d.m%d.example.com", j, i), ClientConfig: g.clientConfig(fmt.Sprintf("m%d-w%d", i, j), s),
			Rules:         g.rules(),
			FailurePolicy: g.failurePolicy(), MatchPolicy: g.matchPolicy(), NamespaceSelector: g.selector(),
			ObjectSelector: g.selector(), SideEffects: g.sideEffects(), AdmissionReviewVersions: g.reviewVersions(),
			MatchConditions: g.conditions(false),
			ReinvocationPolicy: pick(g.Rand, nil, new(admissionregistrationv1.NeverReinvocationPolicy),
				new(admissionregistrationv1.IfNeededReinvocationPolicy)),
		})
	}
	return c
}

func (g *generator) validatingWebhooks(i int) *admissionregistrationv1.ValidatingWebhookConfiguration {
	c := &admissionregistrationv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("v", i)}}
	for j := range 1 + g.IntN(2) {
		s := g.script()
		switch g.IntN(12) {
		case 0:
			s.Fault = pick(g.Rand, faults...)
		case 1:
			s.Patch = g.patch()
		case 2, 3:
			s.Deny = g.denial()
		}
		c.Webhooks = append(c.Webhooks, admissionregistrationv1.ValidatingWebhook{
			Name: fmt.Sprintf("w%d.v%d.example.com", j, i), ClientConfig: g.clientConfig(fmt.Sprintf("v%d-w%d", i, j), s),
			Rules:         g.rules(),
			FailurePolicy: g.failurePolicy(), MatchPolicy: g.matchPolicy(), NamespaceSelector: g.selector(),
			ObjectSelector: g.selector(), SideEffects: g.sideEffects(), AdmissionReviewVersions: g.reviewVersions(),
			MatchConditions: g.conditions(false),
		})
	}
	return c
}

func (g *generator) script() script {
	s := script{}
	if g.IntN(3) == 0 {
		s.OnlyWith = pick(g.Rand, "a", "b", "m0")
	}
	if g.IntN(5) == 0 {
		s.Warnings = []string{pick(g.Rand, "careful", "", "line\nbreak", strings.Repeat("x", 300))}
	}
	if g.IntN(5) == 0 {
		s.Annotations = map[string]string{pick(g.Rand, "key", "a/b", ""): "value"}
	}
	return s
}

func (g *generator) denial() *metav1.Status {
	return &metav1.Status{
		Code:    pick[int32](g.Rand, 0, 200, http.StatusForbidden, http.StatusTooManyRequests, 599),
		Message: pick(g.Rand, "", "no", "not today"), Reason: pick(g.Rand, "", metav1.StatusReasonInvalid),
		Status: pick(g.Rand, "", metav1.StatusFailure, metav1.StatusSuccess),
	}
}

// patch returns a JSON patch. Some cannot be applied to every object.
func (g *generator) patch() json.RawMessage {
	key := pick(g.Rand, "a", "m0", "m1")
	if g.IntN(8) > 0 {
		return json.RawMessage(pick(g.Rand,
			fmt.Sprintf(`[{"op":"add","path":"/metadata/labels","value":{"%s":"%d"}}]`, key, g.IntN(3)),
			`[{"op":"add","path":"/metadata/annotations","value":{"t":"1"}}]`,
			`[{"op":"add","path":"/metadata/finalizers","value":["example.com/a"]}]`,
			`[]`,
		))
	}
	return json.RawMessage(pick(g.Rand,
		fmt.Sprintf(`[{"op":"add","path":"/metadata/labels/%s","value":"%d"}]`, key, g.IntN(3)),
		`[{"op":"remove","path":"/metadata/labels"}]`,
		`[{"op":"test","path":"/metadata/name","value":"web"},{"op":"add","path":"/metadata/annotations","value":{}}]`,
		`[{"op":"replace","path":"/data","value":{"k0":"3"}}]`, `[{"op":"add","path":"/data/k1","value":7}]`,
		`[{"op":"add","path":"/unknown","value":"x"}]`, `{}`, `[{"op":"move"}]`,
	))
}

// clientConfig returns the address of a webhook with this name and script. The name of a mutating webhook begins with
// m, that of a validating webhook with v.
func (g *generator) clientConfig(name string, s script) admissionregistrationv1.WebhookClientConfig {
	bundle := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: g.server.Certificate().Raw})
	url := g.server.URL + "/" + name + "/" + s.encode()
	return admissionregistrationv1.WebhookClientConfig{URL: &url, CABundle: bundle}
}

func (g *generator) rules() []admissionregistrationv1.RuleWithOperations {
	var rules []admissionregistrationv1.RuleWithOperations
	for range 1 + g.IntN(2) {
		rules = append(rules, admissionregistrationv1.RuleWithOperations{
			Operations: pick(g.Rand, []admissionregistrationv1.OperationType{"*"},
				[]admissionregistrationv1.OperationType{"*"}, []admissionregistrationv1.OperationType{"*"},
				[]admissionregistrationv1.OperationType{"CREATE", "UPDATE"},
				[]admissionregistrationv1.OperationType{"DELETE"}, []admissionregistrationv1.OperationType{"CONNECT", "CREATE"}),
			Rule: admissionregistrationv1.Rule{
				APIGroups:   pick(g.Rand, []string{"*"}, []string{"*"}, []string{""}, []string{"autoscaling", "apps", "example.com"}),
				APIVersions: pick(g.Rand, []string{"*"}, []string{"v1"}, []string{"v1"}, []string{"v2"}),
				Resources: pick(g.Rand, []string{"*"}, []string{"*/*"}, []string{"*/*"}, []string{"configmaps", "widgets"}, []string{"*/scale", "pods/*"},
					[]string{"horizontalpodautoscalers", "namespaces"}, []string{"configmaps", "pods/exec"}),
				Scope: pick(g.Rand, nil, nil, new(admissionregistrationv1.AllScopes),
					new(admissionregistrationv1.ClusterScope), new(admissionregistrationv1.NamespacedScope)),
			},
		})
	}
	return rules
}

func (g *generator) selector() *metav1.LabelSelector {
	switch g.IntN(12) {
	case 0:
		return &metav1.LabelSelector{MatchLabels: map[string]string{pick(g.Rand, "a", "b"): pick(g.Rand, "", "1")}}
	case 1:
		operator := pick(g.Rand, metav1.LabelSelectorOpExists, metav1.LabelSelectorOpDoesNotExist,
			metav1.LabelSelectorOpIn, metav1.LabelSelectorOpNotIn)
		requirement := metav1.LabelSelectorRequirement{
			Key: pick(g.Rand, "a", "m0", corev1.LabelMetadataName), Operator: operator}
		if operator == metav1.LabelSelectorOpIn || operator == metav1.LabelSelectorOpNotIn {
			requirement.Values = pick(g.Rand, []string{"1"}, []string{"red", ""})
		}
		return &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{requirement}}
	case 2:
		return &metav1.LabelSelector{}
	}
	return nil
}

func (g *generator) failurePolicy() *admissionregistrationv1.FailurePolicyType {
	return pick(g.Rand, nil, new(admissionregistrationv1.Fail), new(admissionregistrationv1.Ignore))
}

func (g *generator) matchPolicy() *admissionregistrationv1.MatchPolicyType {
	return pick(g.Rand, nil, new(admissionregistrationv1.Exact), new(admissionregistrationv1.Equivalent))
}

func (g *generator) sideEffects() *admissionregistrationv1.SideEffectClass {
	return pick(g.Rand, new(admissionregistrationv1.SideEffectClassNone),
		new(admissionregistrationv1.SideEffectClassNoneOnDryRun), new(admissionregistrationv1.SideEffectClassNone))
}

func (g *generator) reviewVersions() []string {
	return pick(g.Rand, []string{"v1"}, []string{"v1beta1", "v1"}, []string{"v2", "v1"}, []string{"v1beta1"})
}

func (g *generator) conditions(hasParams bool) []admissionregistrationv1.MatchCondition {
	var conditions []admissionregistrationv1.MatchCondition
	for i := range max(0, g.IntN(5)-2) {
		conditions = append(conditions, admissionregistrationv1.MatchCondition{
			Name: fmt.Sprint("c", i), Expression: g.expression(hasParams, false, 1)})
	}
	return conditions
}

// facts are boolean expressions. Some fail for some requests.
var facts = []string{
	"object != null", "oldObject == null", "request.operation == 'CREATE'", "request.dryRun", "true", "false",
	"request.userInfo.username == 'jane'", "request.namespace == 'red'", "request.name.size() > 3",
	"has(object.metadata.labels)", "'a' in object.metadata.labels", "object.metadata.labels['a'] == '1'",
	"object.metadata.labels.exists(k, k == 'b')", "object.metadata.name.matches('^[a-z]+$')",
	"has(object.data) && object.data.all(k, k.startsWith('k'))", "object.data['k0'] == '3'",
	"int(object.data['k0']) / int(object.data['k1']) > 0", "object.?data.?k0.orValue('x') == 'x'",
	"quantity(object.data['size']).isGreaterThan(quantity('1Ki'))", "semver(object.data['size']).major() == 1",
	"object.data.map(k, object.data[k]).join('-').contains('3')", "sets.contains(['k0', 'k1'], object.data.map(k, k))",
	"authorizer.path('/healthz').check('get').allowed()", "authorizer.requestResource.check('list').allowed()",
	"authorizer.group('').resource('pods').namespace('red').check('fail').errored()",
	"object.spec.maxReplicas > 1", "object.spec.replicas > 0", "oldObject.metadata.labels == object.metadata.labels",
	"[1, 2, 3].all(i, i > object.metadata.name.size())", "object.metadata.name.split('-').size() == 1",
	"url('https://example.com/a').getHost() == 'example.com'", "ip('192.0.2.1').family() == 4",
	"request.resource.resource == 'configmaps'", "request.requestKind.version == 'v1'",
}

// tooExpensive exceeds the cost limit of an expression.
const tooExpensive = "['a','b','c','d','e','f','g','h','i','j'].all(a, ['a','b','c','d','e','f','g','h','i','j'].all(b, " +
	"['a','b','c','d','e','f','g','h','i','j'].all(c, ['a','b','c','d','e','f','g','h','i','j'].all(d, " +
	"['a','b','c','d','e','f','g','h','i','j'].all(e, (a + b + c + d + e).contains('abcde') || true)))))"

// expression returns a boolean expression.
func (g *generator) expression(hasParams, isPolicy bool, depth int) string {
	if depth > 0 && g.IntN(3) == 0 {
		a, b := g.expression(hasParams, isPolicy, depth-1), g.expression(hasParams, isPolicy, depth-1)
		return fmt.Sprintf(pick(g.Rand, "(%s) && (%s)", "(%s) || (%s)", "!(%s) || (%s)", "(%s) ? true : (%s)"), a, b)
	}
	if g.IntN(1000) == 0 {
		return tooExpensive
	}
	choices := facts
	if isPolicy {
		choices = append(slices.Clone(choices), "variables.v0", "variables.v1 == 'x'", "namespaceObject != null",
			"namespaceObject.metadata.labels['a'] == '1'")
	}
	if hasParams {
		choices = append(slices.Clone(choices), "params != null", "int(params.data['limit']) > 1",
			"params.metadata.name == 'p0'", "params.data['missing'] == ''")
	}
	return pick(g.Rand, choices...)
}

// params returns the kind of a policy's params, or nil.
func (g *generator) params() *admissionregistrationv1.ParamKind {
	return pick(g.Rand, nil, nil, &admissionregistrationv1.ParamKind{APIVersion: "v1", Kind: "ConfigMap"},
		&admissionregistrationv1.ParamKind{APIVersion: "v1", Kind: "Namespace"})
}

func (g *generator) paramRef(kind *admissionregistrationv1.ParamKind) *admissionregistrationv1.ParamRef {
	if kind == nil {
		return nil
	}
	ref := &admissionregistrationv1.ParamRef{ParameterNotFoundAction: pick(g.Rand,
		new(admissionregistrationv1.AllowAction), new(admissionregistrationv1.DenyAction))}
	if kind.Kind == "ConfigMap" {
		ref.Namespace = pick(g.Rand, "", "red")
	}
	if g.IntN(3) == 0 {
		ref.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"a": "1"}}
	} else {
		ref.Name = pick(g.Rand, "p0", "p1", "red")
	}
	return ref
}

func (g *generator) matchResources() *admissionregistrationv1.MatchResources {
	named := func(rules []admissionregistrationv1.RuleWithOperations) []admissionregistrationv1.NamedRuleWithOperations {
		var list []admissionregistrationv1.NamedRuleWithOperations
		for _, rule := range rules {
			list = append(list, admissionregistrationv1.NamedRuleWithOperations{RuleWithOperations: rule,
				ResourceNames: pick(g.Rand, nil, nil, nil, []string{"web", "red"})})
		}
		return list
	}
	m := &admissionregistrationv1.MatchResources{
		ResourceRules: named(g.rules()), MatchPolicy: g.matchPolicy(), NamespaceSelector: g.selector(),
		ObjectSelector: g.selector(),
	}
	if g.IntN(5) == 0 {
		m.ExcludeResourceRules = named(g.rules())[:1]
	}
	return m
}

func (g *generator) variables(hasParams bool) []admissionregistrationv1.Variable {
	return []admissionregistrationv1.Variable{
		{Name: "v0", Expression: g.expression(hasParams, false, 1)},
		{Name: "v1", Expression: pick(g.Rand, "'x'", "object.metadata.name", "variables.v0 ? 'x' : 'y'")},
	}
}

func (g *generator) validatingPolicy(
	i int,
) (*admissionregistrationv1.ValidatingAdmissionPolicy, *admissionregistrationv1.ValidatingAdmissionPolicyBinding) {
	name, params := fmt.Sprint("p", i), g.params()
	policy := &admissionregistrationv1.ValidatingAdmissionPolicy{
		ObjectMeta: metav1.ObjectMeta{Name: name, ResourceVersion: "1"},
		Spec: admissionregistrationv1.ValidatingAdmissionPolicySpec{
			ParamKind: params, MatchConstraints: g.matchResources(), FailurePolicy: g.failurePolicy(),
			MatchConditions: g.conditions(params != nil), Variables: g.variables(params != nil),
		},
	}
	for range 1 + g.IntN(2) {
		policy.Spec.Validations = append(policy.Spec.Validations, admissionregistrationv1.Validation{
			Expression: g.expression(params != nil, true, 2), Message: pick(g.Rand, "", "the rule is broken"),
			MessageExpression: pick(g.Rand, "", "'name ' + object.metadata.name", "''", "'a\\nb'", "object.data['k9']"),
			Reason: pick(g.Rand, nil, new(metav1.StatusReasonForbidden), new(metav1.StatusReasonInvalid),
				new(metav1.StatusReasonUnauthorized)),
		})
	}
	if g.IntN(3) == 0 {
		policy.Spec.AuditAnnotations = []admissionregistrationv1.AuditAnnotation{{Key: "key",
			ValueExpression: pick(g.Rand, "'value'", "null", "object.metadata.name", "string(object.data['k0'])")}}
	}
	return policy, &admissionregistrationv1.ValidatingAdmissionPolicyBinding{
		ObjectMeta: metav1.ObjectMeta{Name: name + "-binding", ResourceVersion: "1"},
		Spec: admissionregistrationv1.ValidatingAdmissionPolicyBindingSpec{
			PolicyName: name, ParamRef: g.paramRef(params),
			ValidationActions: pick(g.Rand, []admissionregistrationv1.ValidationAction{"Deny"},
				[]admissionregistrationv1.ValidationAction{"Deny"}, []admissionregistrationv1.ValidationAction{"Warn", "Audit"},
				[]admissionregistrationv1.ValidationAction{"Deny", "Audit"}),
			MatchResources: pick(g.Rand, nil, nil, g.matchResources()),
		},
	}
}

func (g *generator) mutatingPolicy(
	i int,
) (*admissionregistrationv1.MutatingAdmissionPolicy, *admissionregistrationv1.MutatingAdmissionPolicyBinding) {
	name, params := fmt.Sprint("mp", i), g.params()
	policy := &admissionregistrationv1.MutatingAdmissionPolicy{
		ObjectMeta: metav1.ObjectMeta{Name: name, ResourceVersion: "1"},
		Spec: admissionregistrationv1.MutatingAdmissionPolicySpec{
			ParamKind: params, MatchConstraints: g.matchResources(), FailurePolicy: g.failurePolicy(),
			MatchConditions: g.conditions(params != nil), Variables: g.variables(params != nil),
			ReinvocationPolicy: pick(g.Rand, admissionregistrationv1.NeverReinvocationPolicy,
				admissionregistrationv1.IfNeededReinvocationPolicy),
		},
	}
	if g.IntN(2) == 0 {
		g.mutatePods(&policy.Spec)
	} else {
		for range 1 + g.IntN(2) {
			policy.Spec.Mutations = append(policy.Spec.Mutations, g.mutation())
		}
	}
	return policy, &admissionregistrationv1.MutatingAdmissionPolicyBinding{
		ObjectMeta: metav1.ObjectMeta{Name: name + "-binding", ResourceVersion: "1"},
		Spec: admissionregistrationv1.MutatingAdmissionPolicyBindingSpec{
			PolicyName: name, ParamRef: g.paramRef(params), MatchResources: pick(g.Rand, nil, nil, g.matchResources()),
		},
	}
}
