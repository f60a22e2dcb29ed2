package upstream

import (
	"fmt"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
)

func jsonPatch(expression string) admissionregistrationv1.Mutation {
	return admissionregistrationv1.Mutation{
		PatchType: admissionregistrationv1.PatchTypeJSONPatch,
		JSONPatch: &admissionregistrationv1.JSONPatch{Expression: expression},
	}
}

func applyConfiguration(expression string) admissionregistrationv1.Mutation {
	return admissionregistrationv1.Mutation{
		PatchType:          admissionregistrationv1.PatchTypeApplyConfiguration,
		ApplyConfiguration: &admissionregistrationv1.ApplyConfiguration{Expression: expression},
	}
}

// mutation returns a mutation of the metadata or the data of an object.
func (g *generator) mutation() admissionregistrationv1.Mutation {
	if g.IntN(2) == 0 {
		return jsonPatch(pick(g.Rand,
			`[JSONPatch{op: "add", path: "/metadata/labels/a", value: "2"}]`,
			`[JSONPatch{op: "add", path: "/metadata/annotations", value: {"m": string(has(object.metadata.annotations))}}]`,
			`[JSONPatch{op: "add", path: "/metadata/labels", value: {"m0": "1"}}]`,
			`has(object.metadata.labels) ? [JSONPatch{op: "remove", path: "/metadata/labels"}] : []`,
			`[JSONPatch{op: "test", path: "/metadata/name", value: "web"}, JSONPatch{op: "add", path: "/data", value: {"k0": "3"}}]`,
			`[JSONPatch{op: "add", path: "/data/" + jsonpatch.escapeKey("a/b"), value: variables.v1}]`,
			`[JSONPatch{op: "add", path: "/data", value: {"k0": 7}}]`,
			`[]`,
			`[JSONPatch{op: "add", path: "/metadata/annotations", value: object.data}]`,
		))
	}
	return applyConfiguration(pick(g.Rand,
		`Object{metadata: Object.metadata{labels: Object.metadata.labels{m0: "1"}}}`,
		`Object{metadata: Object.metadata{labels: {"m0": variables.v1}}}`,
		`Object{data: {"k0": object.data["k1"]}}`,
		`Object{}`,
		`object.metadata.name == 'a' ? Object{metadata: Object.metadata{annotations: {"n": "1"}}} : Object{}`,
	))
}

// mutatePods makes a policy look like those that people write: it matches all pods, and its mutations combine loops,
// conditionals, variables and parts of its inputs.
func (g *generator) mutatePods(spec *admissionregistrationv1.MutatingAdmissionPolicySpec) {
	rule := admissionregistrationv1.NamedRuleWithOperations{}
	rule.Operations = []admissionregistrationv1.OperationType{"CREATE", "UPDATE"}
	rule.APIGroups, rule.APIVersions, rule.Resources = []string{""}, []string{"v1"}, []string{"pods"}
	spec.MatchConstraints = &admissionregistrationv1.MatchResources{
		ResourceRules: []admissionregistrationv1.NamedRuleWithOperations{rule},
	}
	spec.MatchConditions = pick(g.Rand, nil, []admissionregistrationv1.MatchCondition{{
		Name: "c", Expression: pick(g.Rand, "true", "has(object.spec.tolerations)", "object.spec == oldObject.spec",
			"!object.spec.containers.exists(c, c.name in ['b'])", "'a' in object.metadata.?labels.orValue({})"),
	}})
	w := &podExpressions{generator: g, spec: spec}
	for range 1 + g.IntN(2) {
		if g.IntN(2) == 0 {
			spec.Mutations = append(spec.Mutations, jsonPatch(w.patches()))
		} else {
			spec.Mutations = append(spec.Mutations, applyConfiguration(w.configuration()))
		}
	}
}

// podExpressions writes the expressions of one policy for pods.
type podExpressions struct {
	*generator
	spec *admissionregistrationv1.MutatingAdmissionPolicySpec
}

// value returns one of the expressions, or a new variable of the policy with that expression.
func (w *podExpressions) value(expressions ...string) string {
	expression := pick(w.Rand, expressions...)
	if w.IntN(3) > 0 {
		return expression
	}
	name := fmt.Sprint("v", len(w.spec.Variables))
	w.spec.Variables = append(w.spec.Variables, admissionregistrationv1.Variable{Name: name, Expression: expression})
	return "variables." + name
}

// labels returns an expression for a map of strings.
func (w *podExpressions) labels() string {
	if w.spec.ParamKind != nil && w.IntN(3) == 0 {
		return w.value("params.data", "params.metadata.labels")
	}
	return w.value("{'a': 'b'}", "object.metadata.labels", "oldObject.metadata.labels", "namespaceObject.metadata.labels",
		"object.metadata.?labels.orValue({})", "{?'a': object.metadata.?labels[?'a']}",
		"object.metadata.labels.transformMap(k, v, v + '0')", "object.spec.containers[0].resources.requests")
}

// containers returns an expression for a list of containers.
func (w *podExpressions) containers() string {
	return w.value("object.spec.containers", "object.spec.containers", "oldObject.spec.containers",
		"object.spec.containers.filter(c, has(c.env))", "object.spec.?initContainers.orValue([])",
		"(object.spec.containers + object.spec.?initContainers.orValue([]))")
}

// containerField returns a field of a container, and an expression for its value, which can read the container c.
func (w *podExpressions) containerField() (name, value string) {
	switch w.IntN(4) {
	case 0:
		return "image", pick(w.Rand, "'example.com/' + c.image", "c.image.replace('example.com', 'example.org')",
			"'%s:2'.format([c.image.split(':')[0]])")
	case 1:
		return "args", pick(w.Rand, "c.?args.orValue([]) + ['y']", "c.args", "request.userInfo.groups")
	case 2:
		return "resources", pick(w.Rand, "c.resources", "{'limits': c.resources.requests}", "{'limits': {'cpu': '1'}}",
			"Object.spec.containers.resources{limits: c.resources.?requests.orValue({})}")
	}
	return "env", pick(w.Rand, "[Object.spec.containers.env{name: 'B', value: c.name}]", "[{'name': 'B'}]", "[]",
		"c.?env.orValue([]) + [Object.spec.containers.env{name: 'B'}]", "c.env.filter(e, has(e.value))",
		"[Object.spec.containers.env{name: 'B', ?value: c.?workingDir}] + (has(c.env) ? c.env : [])")
}

// specField returns a field of a pod's spec, and an expression for its value.
func (w *podExpressions) specField() (name, value string) {
	switch w.IntN(4) {
	case 0:
		return "initContainers", w.containers()
	case 1:
		return "tolerations", w.value("object.spec.tolerations.filter(t, t.key != 'gpu')",
			"object.spec.?tolerations.orValue([]) + [{'key': 'new'}]", "[{'key': dyn('new'), 'tolerationSeconds': dyn(5)}]")
	case 2:
		return "securityContext", w.value("object.spec.securityContext", "oldObject.spec.securityContext", "null", "{}",
			"{'runAsUser': object.spec.securityContext.?runAsUser.orValue(1) + 1}")
	}
	name, value = w.containerField()
	return "containers", fmt.Sprintf("%s.map(c, Object.spec.containers{name: c.name, %s: %s})",
		w.containers(), name, value)
}

// patches returns an expression for a list of JSON patches.
func (w *podExpressions) patches() string {
	switch w.IntN(9) {
	case 0:
		return fmt.Sprintf(pick(w.Rand, "%s + %s", "[%s, %s].flatten()", "(has(object.spec.tolerations) ? %s : %s)"),
			w.patches(), w.patches())
	case 1:
		return fmt.Sprintf("(%s ? %s : [])", w.value("has(object.metadata.labels)"), w.patches())
	case 2:
		return fmt.Sprintf("[JSONPatch{op: 'add', path: '/metadata/annotations', value: %s}]", w.labels())
	case 3:
		return w.labels() + ".map(k, JSONPatch{op: 'add', path: '/metadata/labels/' + jsonpatch.escapeKey(k), value: 'x'})"
	case 4, 5:
		name, value := w.specField()
		return fmt.Sprintf("[JSONPatch{op: '%s', path: '/spec/%s', value: %s}]",
			pick(w.Rand, "add", "add", "replace", "test"), name, value)
	case 6:
		return pick(w.Rand,
			"[JSONPatch{op: 'add', path: '/spec/containers/-', value: object.spec.containers[0]}]",
			"[JSONPatch{op: 'add', path: '/spec/tolerations/-', value: Object.spec.tolerations{key: 'new'}}]",
			"(has(object.spec.tolerations) ? [] : [JSONPatch{op: 'add', path: '/spec/tolerations', value: []}])",
			"[JSONPatch{op: 'add', path: has(object.spec.nodeSelector) ? '/spec/hostname' : '/spec/subdomain', value: 'a'}]",
			"[JSONPatch{op: 'copy', from: '/spec/containers', path: '/spec/initContainers'}]",
			"[JSONPatch{op: 'add', path: '/metadata/annotations', ?value: object.metadata.?labels}]",
			`[JSONPatch{op: 'add', path: '/metadata/labels/\x01', value: 'x'}]`,
			"[JSONPatch{op: 'remove', path: '/spec/tolerations'}] + dyn([{'op': 'remove'}])",
		)
	}
	name, value := w.containerField()
	patch := fmt.Sprintf("JSONPatch{op: 'add', path: '/spec/containers/' + string(i) + '/%s', value: %s}", name, value)
	return fmt.Sprintf(pick(w.Rand,
		"%s.transformList(i, c, %s)",
		"%s.transformList(i, c, has(c.env) ? %s : null)",
		"%s.transformList(i, c, has(c.env) ? %s : null).filter(p, p != null)",
		"%s.transformList(i, c, has(c.env) ? [%s] : []).flatten()",
		"%[1]s.map(c, [%[1]s.indexOf(c)].map(i, %[2]s)[0])",
		"lists.range(size(%[1]s)).map(i, [%[1]s[i]].map(c, %[2]s)).flatten()",
	), w.containers(), patch)
}

// configuration returns an expression for an apply configuration.
func (w *podExpressions) configuration() string {
	switch w.IntN(6) {
	case 0:
		return fmt.Sprintf("(has(object.spec.tolerations) ? %s : Object{})", w.configuration())
	case 1:
		return fmt.Sprintf("Object{metadata: Object.metadata{annotations: %s}}", w.labels())
	}
	name, value := w.specField()
	return fmt.Sprintf("Object{spec: Object.spec{%s: %s}}", name, value)
}
