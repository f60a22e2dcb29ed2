package upstream

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// fixture returns a conformance case that fails because of a difference. It expects the outcome want, and checks
// only what is different in got.
func fixture(c *cluster, q request, want, got outcome) string {
	file := format.File{
		Title: "A difference from k8s.io/apiserver", Serial: true, Webhooks: c.servers(), Setup: setup(c, q),
		Steps: steps(q), Cases: []format.Case{{Name: "found-by-fuzzing"}},
	}
	last := &file.Steps[len(file.Steps)-1]
	last.DryRun, last.User = q.DryRun, &format.User{Name: "jane", UID: "7", Allow: []format.Object{
		{"verbs": []string{"create", "get", "update", "delete"}, "apiGroups": []string{"*"}, "resources": []string{"*"}},
		{"verbs": []string{"get"}, "nonResourceURLs": []string{"*"}},
	}}
	last.Expect = expectation(want, got)
	switch {
	case last.Connect != nil && want.Error == "": // the pod does not run
		last.Expect.Error, last.Expect.Object = &format.ExpectError{Code: http.StatusBadRequest}, nil
	case last.Subresource == "scale": // its metadata is that of the deployment
		last.Expect.Object = nil
	}
	encoded, err := yaml.Marshal(file)
	if err != nil {
		panic(err)
	}
	return "behaviors: [] # add the behaviors that it covers\n" + string(encoded)
}

// servers returns the webhook servers by their names in fixtures.
func (c *cluster) servers() map[string]format.Webhook {
	servers := map[string]format.Webhook{}
	add := func(config *admissionregistrationv1.WebhookClientConfig) {
		path := strings.Split(*config.URL, "/")
		servers[path[len(path)-2]] = format.Webhook{Answer: scriptOf(*config.URL).responses()}
	}
	for _, configuration := range c.MutatingWebhookConfigurations {
		for i := range configuration.Webhooks {
			add(&configuration.Webhooks[i].ClientConfig)
		}
	}
	for _, configuration := range c.ValidatingWebhookConfigurations {
		for i := range configuration.Webhooks {
			add(&configuration.Webhooks[i].ClientConfig)
		}
	}
	return servers
}

func (s script) responses() []format.Response {
	scripted := format.Response{Warnings: s.Warnings, AuditAnnotations: s.Annotations}
	if s.OnlyWith != "" {
		scripted.When = fmt.Sprintf("object != null && '%s' in object.?metadata.?labels.orValue({})", s.OnlyWith)
	}
	response := format.Object{}
	if s.Deny != nil {
		scripted.Allowed, scripted.Status = new(false), toObject(s.Deny)
	}
	if s.Patch != nil {
		response["patch"] = base64.StdEncoding.EncodeToString(s.Patch)
		if !s.NoPatchType {
			response["patchType"] = admissionv1.PatchTypeJSONPatch
		}
		if json.Unmarshal(s.Patch, &scripted.Patch) == nil && !s.NoPatchType {
			response = nil
		}
	}
	switch s.Fault {
	case "status 500":
		scripted.HTTP = &format.HTTPResponse{Code: http.StatusInternalServerError, Body: new("broken"),
			Headers: map[string]string{"Content-Type": "text/plain"}}
	case "close":
		scripted.HTTP = &format.HTTPResponse{Close: true}
	case "not JSON":
		scripted.HTTP = &format.HTTPResponse{Body: new("{")}
	case "empty":
		scripted.HTTP = &format.HTTPResponse{Body: new("")}
	case "no response":
		scripted.Review = format.Object{"response": nil}
	case "other uid":
		response["uid"] = "other"
	case "other version":
		scripted.Review = format.Object{"apiVersion": "admission.k8s.io/v1beta1"}
	}
	if len(response) > 0 {
		scripted.Patch, scripted.Review = nil, format.Object{"response": response}
	}
	return []format.Response{scripted}
}

// setup returns the objects of a cluster, and the object of the request if it exists.
func setup(c *cluster, q request) []format.Object {
	var objects []format.Object
	add := func(object runtime.Object) {
		encoded := toObject(object)
		metadata := encoded["metadata"].(map[string]any)
		delete(metadata, "resourceVersion")
		kinds, _, err := clientscheme.Scheme.ObjectKinds(object)
		if err != nil {
			panic(err)
		}
		encoded["apiVersion"], encoded["kind"] = kinds[0].ToAPIVersionAndKind()
		if webhooks, ok := encoded["webhooks"].([]any); ok {
			for _, webhook := range webhooks {
				config := webhook.(map[string]any)
				url := strings.Split(config["clientConfig"].(map[string]any)["url"].(string), "/")
				config["clientConfig"] = fmt.Sprintf("${webhook.%s}", url[len(url)-2])
			}
		}
		objects = append(objects, encoded)
	}
	e := endpoints[q.Endpoint]
	isNamespace := e.kind.Kind == "Namespace"
	for _, namespace := range c.Namespaces {
		if isNamespace && namespace.Name == q.Name {
			objects = append(objects, decodeObject(q.Old))
		} else {
			add(namespace)
		}
	}
	for _, params := range c.ConfigMaps {
		add(params)
	}
	if e.kind.Group == widgets.Group {
		objects = append(objects, decodeObject([]byte(widgetCRD)))
	}
	meta := metav1.ObjectMeta{Name: q.Name, Namespace: q.Namespace}
	pod := corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "example.com/web"}}}
	labels := map[string]string{"app": "web"}
	switch {
	case e.subresource == "scale":
		add(&appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: pod}}})
	case e.subresource == "exec":
		add(&corev1.Pod{ObjectMeta: meta, Spec: pod})
	case q.Old != nil && !isNamespace:
		objects = append(objects, decodeObject(q.Old))
	}
	for _, object := range (&cluster{
		ValidatingAdmissionPolicies:       c.ValidatingAdmissionPolicies,
		ValidatingAdmissionPolicyBindings: c.ValidatingAdmissionPolicyBindings,
		MutatingAdmissionPolicies:         c.MutatingAdmissionPolicies,
		MutatingAdmissionPolicyBindings:   c.MutatingAdmissionPolicyBindings,
		MutatingWebhookConfigurations:     c.MutatingWebhookConfigurations,
		ValidatingWebhookConfigurations:   c.ValidatingWebhookConfigurations,
	}).objects() {
		add(object)
	}
	return objects
}

const widgetCRD = `{
	"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
	"metadata": {"name": "widgets.example.com"},
	"spec": {"group": "example.com", "scope": "Namespaced", "names": {"kind": "Widget", "plural": "widgets"}, "versions": [
		{"name": "v1", "served": true, "storage": true,
			"schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}},
		{"name": "v2", "served": true, "storage": false,
			"schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}
	]}
}`

// steps returns the request as steps of a fixture.
func steps(q request) []format.Step {
	e := endpoints[q.Endpoint]
	apiVersion, kind := e.kind.ToAPIVersionAndKind()
	name := format.Object{"apiVersion": apiVersion, "kind": kind, "metadata": map[string]any{"name": q.Name}}
	step := format.Step{Subresource: e.subresource}
	if !e.isCluster {
		step.Namespace = &q.Namespace
	}
	switch q.Operation {
	case admission.Create:
		step.Create = decodeObject(q.Object)
	case admission.Delete:
		step.Delete = name
	case admission.Connect:
		name["apiVersion"], name["kind"] = "v1", "Pod"
		step.Connect, step.Options = name, format.Object{"command": []string{"date"}}
	case admission.Update:
		step.Update = decodeObject(q.Object)
		if e.subresource == "scale" {
			step.Resource = "deployments.v1.apps"
		}
		if kind == widgets.Kind { // custom resources cannot be updated without a resourceVersion
			read := format.Step{ID: "stored", Get: name, Namespace: step.Namespace}
			step.Update["metadata"].(map[string]any)["resourceVersion"] =
				"${steps.stored.object.metadata.resourceVersion}"
			return []format.Step{read, step}
		}
	}
	return []format.Step{step}
}

// expectation describes an outcome. It leaves out what is the same in another outcome, except the error and the
// order of calls.
func expectation(want, other outcome) format.Expect {
	expect := format.Expect{Calls: calls(want.Reviews, other.Reviews)}
	if want.Error != "" {
		expect.Error = expectedError(want.Error)
	} else if string(want.Object) != string(other.Object) {
		expect.Object = decodeObject(want.Object)
	}
	if !slices.Equal(want.Warnings, other.Warnings) {
		expect.Warnings = []string{}
		for _, text := range want.Warnings {
			if text != "" && !strings.Contains(text, "\n") { // API servers cannot send the others
				expect.Warnings = append(expect.Warnings, regexp.QuoteMeta(text))
			}
		}
	}
	for key := range other.Annotations {
		if _, found := want.Annotations[key]; !found {
			expect.AuditAnnotations = map[string]format.AuditValues{key: nil}
		}
	}
	for key, value := range want.Annotations {
		if value != other.Annotations[key] {
			if expect.AuditAnnotations == nil {
				expect.AuditAnnotations = map[string]format.AuditValues{}
			}
			expect.AuditAnnotations[key] = format.AuditValues{regexp.QuoteMeta(value)}
		}
	}
	return expect
}

// post matches the address of a webhook in an error.
var post = regexp.MustCompile(`Post "[^"]*"`)

// expectedError returns the expectation for a text of describeError.
func expectedError(text string) *format.ExpectError {
	var status metav1.Status
	if json.Unmarshal([]byte(text), &status) != nil {
		status.Code = http.StatusInternalServerError
		_, status.Message, _ = strings.Cut(text, ": ") // the text begins with the Go type of the error
	}
	expected := &format.ExpectError{Code: int(status.Code), Reason: string(status.Reason)}
	for i, part := range post.Split(status.Message, -1) {
		if i > 0 {
			expected.Message += ".*"
		}
		expected.Message += regexp.QuoteMeta(part)
	}
	return expected
}

// TestFixture checks that fixtures of random requests are valid.
func TestFixture(t *testing.T) {
	server := newWebhookServer(t)
	for seed := range uint64(50) {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), server: server}
		c, q := g.cluster(), randomRequest(g.Rand)
		text := fixture(c, q, send(t.Context(), newOurs(t, c), q, server), outcome{})
		text = strings.Replace(text, "behaviors: []", "behaviors: [fuzz.found]", 1)
		const listed = `
prefix: fuzz
areas: [{id: fuzz-found, title: Fuzzing, description: Differences from upstream.}]
behaviors:
- {id: fuzz.found, area: fuzz-found, statement: It is as in k8s.io/apiserver., level: must, kind: observed, sources: [x], api: [v1]}
`
		files := fstest.MapFS{"behaviors.yaml": {Data: []byte(listed)}, "fuzz-found/found.yaml": {Data: []byte(text)}}
		if _, err := format.Load(files, ""); err != nil {
			t.Fatalf("seed %d: %v\n%s", seed, err, text)
		}
	}
}

// calls returns the expected calls for the reviews that a webhookServer recorded, with the requests that are not in
// other. Validating webhooks are called at the same time.
func calls(reviews, other []string) format.Calls {
	var calls format.Calls
	var validating format.CallGroup
	for _, text := range reviews {
		path, encoded, _ := strings.Cut(text, " ")
		hook, _, _ := strings.Cut(path, "/")
		call := format.Call{Hook: hook}
		if !slices.Contains(other, text) {
			var review struct{ Request format.Object }
			if err := json.Unmarshal([]byte(encoded), &review); err != nil {
				panic(err)
			}
			delete(review.Request, "uid")
			delete(review.Request, "userInfo")
			call.Request = review.Request
		}
		if strings.HasPrefix(hook, "v") {
			validating = append(validating, call)
		} else {
			calls = append(calls, format.CallGroup{call})
		}
	}
	if validating != nil {
		calls = append(calls, validating)
	}
	return calls
}

func toObject(value any) format.Object {
	encoded, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return decodeObject(encoded)
}

func decodeObject(data []byte) format.Object {
	var object format.Object
	if err := json.Unmarshal(data, &object); err != nil {
		panic(err)
	}
	return object
}
