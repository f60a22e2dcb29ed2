package compare

import (
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"
)

// This file draws scenarios from the dimensions of fixtures/pairs.csv. testdata/scenario.tmpl has their objects.

// scenario has two to four webhooks and policies, and some requests, in a namespace of its own.
type scenario struct {
	Name, URL, CABundle string
	Configurations      [][]participant
	Policies            []participant

	// setup creates the objects for the requests. Each request has its own, because a kube-apiserver
	// repeats admission if its cache still lacks an earlier write.
	setup, requests []request
}

// participant is a webhook, or a policy with its binding. Most of the fields are YAML.
type participant struct {
	Name, Namespace, Phase, Ending                           string
	Rule, MatchPolicy, IsSelected, ObjectSelector, Condition string
	FailurePolicy, Reinvocation, ParamRef                    string
}

// kind is one that scenarios write.
type kind struct {
	group, name, resource string
	versions              []string
	// content has the required fields, as YAML.
	content string
	// writes are the ways to write that not all kinds have.
	writes []string
}

var kinds = []kind{
	{name: "ConfigMap", resource: "configmaps", versions: []string{"v1"}, content: "data: {}"},
	{
		name: "Pod", resource: "pods", versions: []string{"v1"}, content: "spec: {containers: [{name: c, image: i}]}",
		writes: []string{"status", "eviction", "binding", "connect"},
	},
	{
		group: "apps", name: "ReplicaSet", resource: "replicasets", versions: []string{"v1"},
		content: "spec: {selector: {matchLabels: {a: b}}, " +
			"template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}]}}}",
		writes: []string{"status", "patch scale", "update scale"},
	},
	{
		group: "autoscaling", name: "HorizontalPodAutoscaler", resource: "horizontalpodautoscalers",
		versions: []string{"v1", "v2"}, writes: []string{"status"},
		content: "spec: {maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: d}}",
	},
	{
		group: "example.com", name: "Thing", resource: "things", versions: []string{"v1", "v2"},
		content: "spec: {replicas: 1}", writes: []string{"status", "patch scale", "update scale"},
	},
}

func oneOf(g generator, values ...string) string { return pick(g, values) }

// drawScenario leaves out what has no fixed order on a kube-apiserver: two policies of one kind, and two
// validating webhooks that reject a request.
func drawScenario(t *testing.T, g generator, name string) scenario {
	s, k := scenario{Name: name}, pick(g, kinds)
	hasValidatingWebhook := false
	for i := range 2 + g.IntN(3) {
		p := drawParticipant(g, k)
		p.Name, p.Namespace = fmt.Sprint("hook", i), name
		hasSamePhase := func(other participant) bool { return other.Phase == p.Phase }
		if g.IntN(5) < 2 && !slices.ContainsFunc(s.Policies, hasSamePhase) {
			s.Policies = append(s.Policies, p)
			continue
		}
		if p.Phase == "Validating" && hasValidatingWebhook {
			p.Ending = "warns"
		}
		hasValidatingWebhook = hasValidatingWebhook || p.Phase == "Validating"
		if last := len(s.Configurations) - 1; last >= 0 && hasSamePhase(s.Configurations[last][0]) && g.IntN(2) == 0 {
			s.Configurations[last] = append(s.Configurations[last], p)
		} else {
			s.Configurations = append(s.Configurations, []participant{p})
		}
	}
	for i := range 5 {
		s.drawRequest(t, g, k, fmt.Sprint("object", i))
	}
	return s
}

// drawParticipant repeats some values, so that most participants match and few reject the request.
func drawParticipant(g generator, k kind) participant {
	p := participant{
		Phase:  oneOf(g, "Mutating", "Mutating", "Validating"),
		Ending: oneOf(g, "allows", "warns", "denies", "fails"),
		Rule: fmt.Sprintf(`{apiGroups: [%q], apiVersions: [%s], resources: [%q], operations: [%s]}`,
			k.group, pick(g, k.versions), oneOf(g, "*/*", "*/*", k.resource+"/*", k.resource),
			oneOf(g, `"*"`, `"*"`, "CREATE, UPDATE", "UPDATE, CONNECT")),
		MatchPolicy: oneOf(g, "Equivalent", "Equivalent", "Exact"),
		IsSelected:  oneOf(g, "yes", "yes", "yes", "yes", "yes", "yes", "yes", "no"),
		ObjectSelector: oneOf(g, "{}", "{}", "{}", "{matchLabels: {state: old}}", `{matchLabels: {changed: "yes"}}`,
			"{matchExpressions: [{key: changed, operator: DoesNotExist}]}"),
		Condition: oneOf(g, "true", "true", "true", "true", "!request.dryRun", "!has(object.metadata.labels.changed)",
			"request.kind.version == request.requestKind.version"),
		FailurePolicy: oneOf(g, "Fail", "Ignore"),
		Reinvocation:  oneOf(g, "Never", "IfNeeded"),
		ParamRef: fmt.Sprintf("{%s, parameterNotFoundAction: %s}",
			oneOf(g, "name: first", "name: first", "name: missing", `selector: {matchLabels: {one: ""}}`,
				`selector: {matchLabels: {two: ""}}`),
			oneOf(g, "Allow", "Deny")),
	}
	if p.Phase == "Mutating" && g.IntN(3) > 0 {
		p.Ending = "changes"
	}
	if p.Ending == "changes" && strings.Contains(p.ParamRef, "two") {
		p.Condition = "true" // params have no fixed order either
	}
	return p
}

// drawRequest adds a request for the object with a name.
func (s *scenario) drawRequest(t *testing.T, g generator, k kind, name string) {
	apiVersion := path.Join(k.group, pick(g, k.versions))
	collection := collectionPath(apiVersion, s.Name, k.resource)
	body := func(format string, args ...any) []byte {
		data, err := yaml.YAMLToJSON(fmt.Appendf(nil, format, args...))
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	object := func(state string) []byte {
		return body("{apiVersion: %s, kind: %s, metadata: {name: %s, labels: {state: %s}}, %s}",
			apiVersion, k.name, name, state, k.content)
	}
	const newLabel = "metadata: {labels: {state: new}}"
	at := collection + "/" + name
	apply := request{
		method: http.MethodPatch, path: at + "?fieldManager=test&force=true", body: object("new"),
		patchType: types.ApplyYAMLPatchType,
	}
	common := map[string]request{
		"create":          {method: http.MethodPost, path: collection, body: object("new")},
		"create by apply": apply,
		"apply":           apply,
		"update":          {method: http.MethodPut, path: at, body: object("new")},
		"merge patch":     {method: http.MethodPatch, path: at, body: body(newLabel)},
		"strategic patch": {
			method: http.MethodPatch, path: at, body: body(newLabel), patchType: types.StrategicMergePatchType,
		},
		"JSON patch": {
			method: http.MethodPatch, path: at, patchType: types.JSONPatchType,
			body: body("[{op: replace, path: /metadata/labels/state, value: new}]"),
		},
		"delete":           {method: http.MethodDelete, path: at},
		"deletecollection": {method: http.MethodDelete, path: collection + "?fieldSelector=metadata.name%3D" + name},
	}
	all := map[string]request{
		"status":      {method: http.MethodPatch, path: at + "/status", body: body(newLabel)},
		"patch scale": {method: http.MethodPatch, path: at + "/scale", body: body("spec: {replicas: 2}")},
		"update scale": {
			method: http.MethodPut, path: at + "/scale",
			body: body("{apiVersion: autoscaling/v1, kind: Scale, metadata: {name: %s}, spec: {replicas: 2}}", name),
		},
		"eviction": {
			method: http.MethodPost, path: at + "/eviction",
			body: body("{apiVersion: policy/v1, kind: Eviction, metadata: {name: %s}}", name),
		},
		"binding": {
			method: http.MethodPost, path: at + "/binding", body: body("{metadata: {name: %s}, target: {name: a}}", name),
		},
		"connect": {method: http.MethodPost, path: at + "/exec?command=date&stdout=true"},
	}
	maps.Copy(all, common)
	way := pick(g, slices.Concat(slices.Sorted(maps.Keys(common)), k.writes, k.writes))
	drawn := all[way]
	drawn.dryRun = way != "connect" && g.IntN(4) == 0
	s.requests = append(s.requests, drawn)
	if !strings.HasPrefix(way, "create") {
		s.setup = append(s.setup, request{method: http.MethodPost, path: collection, body: object("old")})
	}
}

func collectionPath(apiVersion, namespace, resource string) string {
	root := "/apis"
	if apiVersion == "v1" {
		root = "/api"
	}
	if namespace != "" {
		namespace = "namespaces/" + namespace
	}
	return path.Join(root, apiVersion, namespace, resource)
}
