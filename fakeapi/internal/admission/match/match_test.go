package match

import (
	"context"
	"errors"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
)

// namespaces maps the names of stored namespaces to their labels.
type namespaces map[string]map[string]string

func (n namespaces) Namespace(_ context.Context, name string) (*corev1.Namespace, error) {
	labels, ok := n[name]
	if !ok {
		return nil, apierrors.NewNotFound(corev1.Resource("namespaces"), name)
	}
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}, nil
}

// testRequest describes a request in a test table.
type testRequest struct {
	operation         admission.Operation
	resource          string // group/version/resource/subresource; without group for the core group: "v1/pods"
	namespace, name   string
	labels, oldLabels map[string]string
	object, oldObject runtime.Object
	noObject          bool
}

func (q testRequest) attributes() admission.Attributes {
	gvr, subresource := parseResource(q.resource)
	if q.operation == "" {
		q.operation = admission.Create
	}
	if q.object == nil && !q.noObject && q.operation != admission.Delete {
		q.object = &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Name: q.name, Labels: q.labels}}
	}
	if q.oldObject == nil && (q.operation == admission.Update || q.operation == admission.Delete) {
		q.oldObject = &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{Name: q.name, Labels: q.oldLabels}}
	}
	return admission.NewAttributesRecord(q.object, q.oldObject, gvr.GroupVersion().WithKind("Thing"), q.namespace,
		q.name,
		gvr, subresource, q.operation, nil, false, nil)
}

// parseResource parses testRequest.resource.
func parseResource(text string) (schema.GroupVersionResource, string) {
	parts := strings.Split(text, "/")
	if strings.HasPrefix(parts[0], "v") {
		parts = append([]string{""}, parts...)
	}
	parts = append(parts, "")
	return schema.GroupVersionResource{Group: parts[0], Version: parts[1], Resource: parts[2]}, parts[3]
}

// served returns the interfaces of a server that serves the same deployments in apps/v1,
// apps/v1beta1 and extensions/v1beta1.
func served() admission.ObjectInterfaces {
	registry := runtime.NewEquivalentResourceRegistryWithIdentity(func(resource schema.GroupResource) string {
		if resource.Resource == "deployments" {
			return "/deployments"
		}
		return ""
	})
	for _, version := range []string{"apps/v1/deployments", "apps/v1beta1/deployments",
		"extensions/v1beta1/deployments"} {
		gvr, _ := parseResource(version)
		registry.RegisterKindFor(gvr, "", gvr.GroupVersion().WithKind("Deployment"))
		registry.RegisterKindFor(gvr, "scale", schema.GroupVersionKind{
			Group: "autoscaling", Version: "v1", Kind: "Scale"})
	}
	for _, version := range []string{"example.com/v1/widgets", "example.com/v2/widgets"} {
		gvr, _ := parseResource(version)
		registry.RegisterKindFor(gvr, "", schema.GroupVersionKind{}) // served, but the kind is unknown
	}
	return &admission.RuntimeObjectInterfaces{EquivalentResourceMapper: registry}
}

func rules(list ...admissionregistrationv1.RuleWithOperations) []admissionregistrationv1.RuleWithOperations {
	return list
}

// newRule returns a rule. Commas separate the operations.
func newRule(operations, group, version string, resources ...string) admissionregistrationv1.RuleWithOperations {
	r := admissionregistrationv1.RuleWithOperations{Rule: admissionregistrationv1.Rule{
		APIGroups: []string{group}, APIVersions: []string{version}, Resources: resources,
	}}
	for operation := range strings.SplitSeq(operations, ",") {
		r.Operations = append(r.Operations, admissionregistrationv1.OperationType(operation))
	}
	return r
}

func scoped(
	r admissionregistrationv1.RuleWithOperations, scope admissionregistrationv1.ScopeType,
) admissionregistrationv1.RuleWithOperations {
	r.Scope = &scope
	return r
}

func matchLabels(pairs ...string) *metav1.LabelSelector {
	s := &metav1.LabelSelector{MatchLabels: map[string]string{}}
	for i := 0; i < len(pairs); i += 2 {
		s.MatchLabels[pairs[i]] = pairs[i+1]
	}
	return s
}

func expression(key string, operator metav1.LabelSelectorOperator, values ...string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
		{Key: key, Operator: operator, Values: values}}}
}

func TestRules(t *testing.T) {
	tests := []struct {
		name    string
		rules   []admissionregistrationv1.RuleWithOperations
		request testRequest
		match   string // path of the rule that matches; empty if no rule matches
		reason  string // "" allows any reason
	}{
		{"no rules", nil, testRequest{resource: "v1/pods"}, "", "it has no rules, so it matches nothing"},
		{"all parts fit", rules(newRule("CREATE", "", "v1", "pods")), testRequest{resource: "v1/pods"}, "rules[0]",
			"rules[0] matches"},
		{"second rule", rules(newRule("CREATE", "", "v1", "secrets"), newRule("CREATE", "", "v1", "pods")),
			testRequest{resource: "v1/pods"}, "rules[1]", ""},
		{"first of several", rules(newRule("*", "*", "*", "*"), newRule("CREATE", "", "v1", "pods")),
			testRequest{resource: "v1/pods"}, "rules[0]", ""},
		{"other operation", rules(newRule("UPDATE,DELETE", "", "v1", "pods")), testRequest{resource: "v1/pods"}, "",
			"rules[0] requires operation UPDATE or DELETE, but the request has operation CREATE"},
		{"all operations", rules(newRule("*", "", "v1", "pods/exec")),
			testRequest{resource: "v1/pods/exec", operation: admission.Connect}, "rules[0]", ""},
		{"other group", rules(newRule("*", "", "v1", "deployments")), testRequest{resource: "apps/v1/deployments"}, "",
			`rules[0] requires group "" (core), but the request is for apps`},
		{"the core group is not a wildcard", rules(newRule("*", "apps", "v1", "pods")),
			testRequest{resource: "v1/pods"}, "",
			`rules[0] requires group apps, but the request is for "" (core)`},
		{"all groups", rules(newRule("*", "*", "v1", "deployments")), testRequest{resource: "apps/v1/deployments"},
			"rules[0]", ""},
		{"other version", rules(newRule("*", "apps", "v2", "deployments")),
			testRequest{resource: "apps/v1/deployments"}, "",
			"rules[0] requires version v2, but the request is for v1"},
		{"all versions", rules(newRule("*", "apps", "*", "deployments")), testRequest{resource: "apps/v1/deployments"},
			"rules[0]", ""},
		{"other resource", rules(newRule("*", "", "v1", "pods")), testRequest{resource: "v1/configmaps"}, "",
			"rules[0] requires resource pods, but the request is for configmaps"},
		{"resource without its subresources", rules(newRule("*", "", "v1", "pods")),
			testRequest{resource: "v1/pods/status"}, "",
			"rules[0] requires resource pods, but the request is for pods/status"},
		{"named subresource", rules(newRule("*", "", "v1", "pods/status")), testRequest{resource: "v1/pods/status"},
			"rules[0]", ""},
		{"subresource without its resource", rules(newRule("*", "", "v1", "pods/status")),
			testRequest{resource: "v1/pods"}, "", "rules[0] requires resource pods/status, but the request is for pods"},
		{"* does not match subresources", rules(newRule("*", "*", "*", "*")), testRequest{resource: "v1/pods/status"},
			"", "rules[0] requires resource *, but the request is for pods/status"},
		{"* matches any resource", rules(newRule("*", "*", "*", "*")), testRequest{resource: "v1/pods"}, "rules[0]",
			""},
		{"pods/* matches subresources of pods", rules(newRule("*", "", "v1", "pods/*")),
			testRequest{resource: "v1/pods/exec"}, "rules[0]", ""},
		{"pods/* matches pods", rules(newRule("*", "", "v1", "pods/*")), testRequest{resource: "v1/pods"}, "rules[0]",
			""},
		{"pods/* does not match subresources of others", rules(newRule("*", "", "v1", "pods/*")),
			testRequest{resource: "v1/services/status"}, "", "rules[0] requires resource pods/*, but the request is for services/status"},
		{"*/scale matches any scale", rules(newRule("*", "*", "*", "*/scale")),
			testRequest{resource: "apps/v1/deployments/scale"}, "rules[0]", ""},
		{"*/scale does not match the resource", rules(newRule("*", "*", "*", "*/scale")),
			testRequest{resource: "apps/v1/deployments"}, "", "rules[0] requires resource */scale, but the request is for deployments"},
		{"*/* matches resources", rules(newRule("*", "*", "*", "*/*")), testRequest{resource: "v1/pods"}, "rules[0]",
			""},
		{"*/* matches subresources", rules(newRule("*", "*", "*", "*/*")), testRequest{resource: "v1/pods/status"},
			"rules[0]", ""},
		{"scope star", rules(scoped(newRule("*", "*", "*", "*"), "*")),
			testRequest{resource: "v1/pods", namespace: "a"}, "rules[0]", ""},
		{"scope Namespaced", rules(scoped(newRule("*", "*", "*", "*"), "Namespaced")),
			testRequest{resource: "v1/pods", namespace: "a"}, "rules[0]", ""},
		{"scope Namespaced, cluster object", rules(scoped(newRule("*", "*", "*", "*"), "Namespaced")),
			testRequest{resource: "v1/nodes"}, "",
			"rules[0] requires scope Namespaced, but the request is for a cluster-scoped object"},
		{"scope Cluster", rules(scoped(newRule("*", "*", "*", "*"), "Cluster")), testRequest{resource: "v1/nodes"},
			"rules[0]", ""},
		{"scope Cluster, namespaced object", rules(scoped(newRule("*", "*", "*", "*"), "Cluster")),
			testRequest{resource: "v1/pods", namespace: "a"}, "",
			"rules[0] requires scope Cluster, but the request is for a namespaced object"},
		{"scope Cluster, Namespace", rules(scoped(newRule("*", "*", "*", "*"), "Cluster")),
			testRequest{resource: "v1/namespaces", namespace: "a", name: "a"}, "rules[0]", ""},
		{"scope Namespaced, Namespace", rules(scoped(newRule("*", "*", "*", "*"), "Namespaced")),
			testRequest{resource: "v1/namespaces", namespace: "a", name: "a"}, "", "rules[0] requires scope Namespaced, but the request is for a cluster-scoped object"},
		{"scope Cluster, Namespace status", rules(scoped(newRule("*", "*", "*", "*/*"), "Cluster")),
			testRequest{resource: "v1/namespaces/status", namespace: "a", name: "a"}, "rules[0]", ""},
		{"many rules", rules(newRule("*", "", "v1", "a"), newRule("*", "", "v1", "b"), newRule("*", "", "v1", "c"),
			newRule("*", "", "v1", "d"), newRule("*", "", "v1", "e")),
			testRequest{resource: "v1/pods"}, "", "rules[0] requires resource a, but the request is for pods; rules[1] requires resource b, but the request is for pods; rules[2] requires resource c, but the request is for pods; 2 more rules do not match either"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			criteria := ForWebhook(tt.rules, nil, &metav1.LabelSelector{}, &metav1.LabelSelector{})
			outcome, err := criteria.Match(t.Context(), tt.request.attributes(), served(), namespaces{"a": nil})
			if err != nil {
				t.Fatal(err)
			}
			if outcome.Matched != (tt.match != "") || outcome.Rule != tt.match {
				t.Errorf("matched %v by %q, want %q; reason: %s", outcome.Matched, outcome.Rule, tt.match,
					outcome.Reason)
			}
			if (outcome.Reason != tt.reason && tt.reason != "") || outcome.Reason == "" {
				t.Errorf("reason %q, want %q", outcome.Reason, tt.reason)
			}
		})
	}
}

func TestMatchPolicy(t *testing.T) {
	exact, equivalent := admissionregistrationv1.Exact, admissionregistrationv1.Equivalent
	tests := []struct {
		name    string
		policy  *admissionregistrationv1.MatchPolicyType
		rules   []admissionregistrationv1.RuleWithOperations
		request string
		want    string // version in which the object is sent; empty if no rule matches
		kind    schema.GroupVersionKind
		reason  string
		err     string
	}{
		{name: "Exact skips another version", policy: &exact,
			rules: rules(newRule("*", "apps", "v1beta1", "deployments")), request: "apps/v1/deployments",
			reason: "rules[0] requires version v1beta1, but the request is for v1; a rule matches an equivalent resource, but matchPolicy Exact ignores equivalent resources"},
		{name: "the default is Exact", rules: rules(newRule("*", "apps", "v1beta1", "deployments")),
			request: "apps/v1/deployments"},
		{name: "Equivalent finds another version", policy: &equivalent,
			rules: rules(newRule("*", "apps", "v1beta1", "deployments")), request: "apps/v1/deployments",
			want: "apps/v1beta1", kind: schema.GroupVersionKind{Group: "apps", Version: "v1beta1", Kind: "Deployment"},
			reason: "rules[0] matches apps/v1beta1 deployments, which is equivalent to the requested apps/v1 deployments (matchPolicy Equivalent)"},
		{name: "Equivalent finds another group", policy: &equivalent,
			rules: rules(newRule("*", "extensions", "*", "deployments")), request: "apps/v1/deployments",
			want: "extensions/v1beta1", kind: schema.GroupVersionKind{Group: "extensions", Version: "v1beta1",
				Kind: "Deployment"}},
		{name: "the exact match comes first", policy: &equivalent, request: "apps/v1/deployments",
			rules: rules(newRule("*", "extensions", "v1beta1", "deployments"),
				newRule("*", "apps", "v1", "deployments")),
			want: "apps/v1", kind: schema.GroupVersionKind{Group: "apps", Version: "v1", Kind: "Thing"}},
		{name: "among equivalents the first rule comes first", policy: &equivalent, request: "apps/v1/deployments",
			rules: rules(newRule("*", "extensions", "v1beta1", "deployments"),
				newRule("*", "apps", "v1beta1", "deployments")),
			want: "extensions/v1beta1", kind: schema.GroupVersionKind{Group: "extensions", Version: "v1beta1",
				Kind: "Deployment"}},
		{name: "a wildcard version needs no conversion", policy: &equivalent,
			rules: rules(newRule("*", "apps", "*", "deployments")), request: "apps/v1/deployments",
			want: "apps/v1", kind: schema.GroupVersionKind{Group: "apps", Version: "v1", Kind: "Thing"}},
		{name: "the subresource stays the same", policy: &equivalent,
			rules:   rules(newRule("*", "extensions", "v1beta1", "deployments/scale")),
			request: "apps/v1/deployments/scale",
			want:    "extensions/v1beta1", kind: schema.GroupVersionKind{
				Group: "autoscaling", Version: "v1", Kind: "Scale"}},
		{name: "the operation must match too", policy: &equivalent,
			rules: rules(newRule("DELETE", "apps", "v1beta1", "deployments")), request: "apps/v1/deployments"},
		{name: "another resource is not equivalent", policy: &equivalent,
			rules: rules(newRule("*", "apps", "v1", "deployments")), request: "apps/v1/replicasets"},
		{name: "unknown kind", policy: &equivalent, rules: rules(newRule("*", "example.com", "v1", "widgets")),
			request: "example.com/v2/widgets",
			err:     "unable to convert to example.com/v1, Resource=widgets: unknown kind"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			criteria := ForWebhook(tt.rules, tt.policy, &metav1.LabelSelector{}, &metav1.LabelSelector{})
			outcome, err := criteria.Match(t.Context(), testRequest{resource: tt.request}.attributes(), served(),
				namespaces{})
			if text := errorText(err); text != tt.err {
				t.Fatalf("error %q, want %q", text, tt.err)
			}
			if outcome.Matched != (tt.want != "") {
				t.Fatalf("matched %v, want %q; reason: %s", outcome.Matched, tt.want, outcome.Reason)
			}
			if outcome.Matched && (outcome.Resource.GroupVersion().String() != tt.want || outcome.Kind != tt.kind) {
				t.Errorf("sent as %v, %v; want %s, %v", outcome.Resource, outcome.Kind, tt.want, tt.kind)
			}
			if outcome.Reason != tt.reason && tt.reason != "" {
				t.Errorf("reason %q, want %q", outcome.Reason, tt.reason)
			}
		})
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func TestNamespaceSelector(t *testing.T) {
	stored := namespaces{"prod": {"env": "prod", "tier": "1"}, "bare": {corev1.LabelMetadataName: "bare"}}
	namespace := func(name string, labels map[string]string) *corev1.Namespace {
		return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}
	}
	tests := []struct {
		name     string
		selector *metav1.LabelSelector
		request  testRequest
		want     bool
		reason   string
	}{
		{"selected", matchLabels("env", "prod"), testRequest{resource: "v1/pods", namespace: "prod"}, true, ""},
		{"not selected", matchLabels("env", "dev"), testRequest{resource: "v1/pods", namespace: "prod"}, false,
			"namespaceSelector env=dev does not select namespace prod, whose labels are env=prod,tier=1"},
		{"every part must hold", matchLabels("env", "prod", "tier", "2"),
			testRequest{resource: "v1/pods", namespace: "prod"}, false, ""},
		{"In needs the label", expression("env", metav1.LabelSelectorOpIn, "prod"),
			testRequest{resource: "v1/pods", namespace: "bare"}, false, "namespaceSelector env in (prod) does not select namespace bare, which has no labels"},
		{"NotIn matches without the label", expression("env", metav1.LabelSelectorOpNotIn, "prod"),
			testRequest{resource: "v1/pods", namespace: "bare"}, true, ""},
		{"by name", matchLabels(corev1.LabelMetadataName, "bare"), testRequest{resource: "v1/pods", namespace: "bare"},
			true, ""},
		{"not by name", expression(corev1.LabelMetadataName, metav1.LabelSelectorOpNotIn, "bare"),
			testRequest{resource: "v1/pods", namespace: "bare"}, false,
			"namespaceSelector kubernetes.io/metadata.name notin (bare) does not select namespace bare, whose labels are kubernetes.io/metadata.name=bare"},
		{"an empty selector needs no lookup", &metav1.LabelSelector{},
			testRequest{resource: "v1/pods", namespace: "missing"}, true, ""},
		{"a nil selector selects nothing", nil, testRequest{resource: "v1/pods", namespace: "prod"}, false,
			"namespaceSelector (selects nothing) does not select namespace prod, whose labels are env=prod,tier=1"},
		{"the selector has no effect on cluster-scoped objects", matchLabels("env", "none"),
			testRequest{resource: "v1/nodes"}, true, ""},
		{"create of a Namespace: the submitted labels", matchLabels("env", "new"),
			testRequest{resource: "v1/namespaces", namespace: "n", name: "n",
				object: namespace("n", map[string]string{"env": "new"})}, true, ""},
		{"update of a Namespace: the submitted labels", matchLabels("env", "prod"),
			testRequest{resource: "v1/namespaces", operation: admission.Update, namespace: "prod", name: "prod",
				object: namespace("prod", nil)}, false, ""},
		{"delete of a Namespace: the stored labels", matchLabels("env", "prod"),
			testRequest{resource: "v1/namespaces", operation: admission.Delete, namespace: "prod", name: "prod"},
			true, ""},
		{"status of a Namespace: the stored labels", matchLabels("env", "prod"),
			testRequest{resource: "v1/namespaces/status", operation: admission.Update, namespace: "prod", name: "prod",
				object: namespace("prod", nil)}, true, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			criteria := ForWebhook(rules(newRule("*", "*", "*", "*/*")), nil, tt.selector, &metav1.LabelSelector{})
			a := tt.request.attributes()
			if tt.want && positionsOf(indexOf(criteria).Candidates(t.Context(), a, served(), stored)) == nil {
				t.Error("the index omits the criteria")
			}
			outcome, err := criteria.Match(t.Context(), a, served(), stored)
			if err != nil {
				t.Fatal(err)
			}
			if outcome.Matched != tt.want || (outcome.Reason != tt.reason && tt.reason != "") {
				t.Errorf("matched %v, want %v; reason %q, want %q", outcome.Matched, tt.want, outcome.Reason, tt.reason)
			}
		})
	}
}

func TestObjectSelector(t *testing.T) {
	red, blue := map[string]string{"color": "red"}, map[string]string{"color": "blue"}
	tests := []struct {
		name     string
		selector *metav1.LabelSelector
		request  testRequest
		want     bool
		reason   string
	}{
		{"new object", matchLabels("color", "red"), testRequest{labels: red}, true, ""},
		{"not the new object", matchLabels("color", "red"), testRequest{labels: blue}, false,
			"objectSelector color=red does not select the object, whose labels are color=blue"},
		{"update: the old object is enough", matchLabels("color", "red"),
			testRequest{operation: admission.Update, labels: blue, oldLabels: red}, true, ""},
		{"update: the new object is enough", matchLabels("color", "red"),
			testRequest{operation: admission.Update, labels: red, oldLabels: blue}, true, ""},
		{"update: neither", matchLabels("color", "red"),
			testRequest{operation: admission.Update, labels: blue, oldLabels: blue}, false,
			"objectSelector color=red selects neither the new object, whose labels are color=blue, nor the old object, whose labels are color=blue"},
		{"delete: the old object", matchLabels("color", "red"),
			testRequest{operation: admission.Delete, oldLabels: red}, true, ""},
		{"delete: only the old object counts", expression("color", metav1.LabelSelectorOpDoesNotExist),
			testRequest{operation: admission.Delete, oldLabels: red}, false,
			"objectSelector !color does not select the old object, whose labels are color=red"},
		{"DoesNotExist", expression("color", metav1.LabelSelectorOpDoesNotExist), testRequest{}, true, ""},
		{"NotIn without the label", expression("color", metav1.LabelSelectorOpNotIn, "red"), testRequest{}, true, ""},
		{"an object that cannot have labels", expression("color", metav1.LabelSelectorOpDoesNotExist),
			testRequest{operation: admission.Connect, object: &corev1.PodExecOptions{}}, false,
			"objectSelector !color does not select the object, which cannot have labels"},
		{"an empty selector matches an object that cannot have labels", &metav1.LabelSelector{},
			testRequest{operation: admission.Connect, object: &corev1.PodExecOptions{}}, true, ""},
		{"a nil selector selects nothing", nil, testRequest{labels: red}, false, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			criteria := ForWebhook(rules(newRule("*", "*", "*", "*/*")), nil, &metav1.LabelSelector{}, tt.selector)
			tt.request.resource = "v1/configmaps"
			outcome, err := criteria.Match(t.Context(), tt.request.attributes(), served(), namespaces{})
			if err != nil {
				t.Fatal(err)
			}
			if outcome.Matched != tt.want || (outcome.Reason != tt.reason && tt.reason != "") {
				t.Errorf("matched %v, want %v; reason %q, want %q", outcome.Matched, tt.want, outcome.Reason, tt.reason)
			}
		})
	}
}

// TestErrors checks that Match returns an error only if no other part of the criteria rules out a
// match.
func TestErrors(t *testing.T) {
	broken := expression("env", "Nonsense", "x")
	none := matchLabels("never", "there")
	tests := []struct {
		name              string
		resource          string
		namespace, object *metav1.LabelSelector
		check             func(error) bool
	}{
		{"missing namespace", "pods", matchLabels("a", "b"), &metav1.LabelSelector{}, apierrors.IsNotFound},
		{"missing namespace, but the rules do not match", "secrets", matchLabels("a", "b"), &metav1.LabelSelector{},
			isNil},
		{"missing namespace, but the object is not selected", "pods", matchLabels("a", "b"), none, isNil},
		{"broken namespaceSelector", "pods", broken, &metav1.LabelSelector{}, apierrors.IsInternalError},
		{"broken namespaceSelector, but the rules do not match", "secrets", broken, &metav1.LabelSelector{}, isNil},
		{"broken objectSelector", "pods", &metav1.LabelSelector{}, broken, apierrors.IsInternalError},
		{"both broken: the namespace's comes first", "pods", matchLabels("a", "b"), broken, apierrors.IsNotFound},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			criteria := ForWebhook(rules(newRule("*", "", "v1", tt.resource)), nil, tt.namespace, tt.object)
			outcome, err := criteria.Match(t.Context(),
				testRequest{resource: "v1/pods", namespace: "missing"}.attributes(), served(), namespaces{})
			if !tt.check(err) || outcome.Matched {
				t.Errorf("matched %v, error %v", outcome.Matched, err)
			}
		})
	}
}

func isNil(err error) bool { return err == nil }

// A failed lookup is an internal error unless the namespace does not exist.
func TestNamespaceLookupFails(t *testing.T) {
	criteria := ForWebhook(rules(newRule("*", "*", "*", "*")), nil, matchLabels("a", "b"), &metav1.LabelSelector{})
	_, err := criteria.Match(t.Context(), testRequest{resource: "v1/pods", namespace: "a"}.attributes(), served(),
		failing{})
	if !apierrors.IsInternalError(err) || !strings.Contains(err.Error(), "the store is broken") {
		t.Errorf("error %v, want an internal error with the cause", err)
	}
}

type failing struct{}

func (failing) Namespace(context.Context, string) (*corev1.Namespace, error) {
	return nil, errors.New("the store is broken")
}
