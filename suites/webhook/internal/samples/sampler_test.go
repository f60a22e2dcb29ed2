package samples_test

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"testing"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// prepare returns the set for the author's samples, as YAML.
func prepare(t *testing.T, manifestText string, written ...string) (*project.Project, samples.Set) {
	t.Parallel()
	p := checktest.NewProject(t, manifestText)
	for _, text := range written {
		p.Written = append(p.Written, &check.Sample{Object: checktest.Object(t, text), Source: check.Admitted})
	}
	w := checktest.Start(t, p)
	set, err := samples.NewSampler(p, w.API, w.Program, w.Sender).Prepare(t.Context())
	checktest.NoError(t, err)
	return p, set
}

func TestRoles(t *testing.T) {
	written := []string{
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: usable}}",
		"{apiVersion: v1, kind: Secret, metadata: {name: setup}}",
		"{apiVersion: apps/v1, kind: Unknown, metadata: {name: unknown-kind}}",
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: unknown-field}, spec: {}}",
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: INVALID}}",
		"{apiVersion: v1, kind: Pod, metadata: {name: early}, spec: {priorityClassName: late, " +
			"containers: [{name: a, image: a}]}}",
		"{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: late}, value: 1}",
	}
	p, set := prepare(t, checktest.ConfigMaps, written...)
	roles := []samples.Role{
		samples.Usable, samples.Unmatched, samples.Stray, samples.Rejected, samples.Usable,
		samples.Unmatched, samples.Unmatched,
	}
	for i, want := range roles {
		got := set.Written[i]
		if got.Role != want || (got.Rejection != nil) != (want == samples.Rejected || want == samples.Stray) {
			t.Errorf("%s: got the role %d and %v, want the role %d", got, got.Role, got.Rejection, want)
		}
		if slices.Contains(set.Usable, got.Sample) != (want == samples.Usable) {
			t.Errorf("%s: the usable samples are %v", got, set.Usable)
		}
		if got.IsInvalid != (edit.NameOf(got.Object) == "INVALID") {
			t.Errorf("%s is invalid: %t", got, got.IsInvalid)
		}
		if (got.EarlyRejection != "") != (edit.NameOf(got.Object) == "early") {
			t.Errorf("%s: got the early rejection %q", got, got.EarlyRejection)
		}
		original := check.Sample{Object: checktest.Object(t, written[i]), Source: check.Admitted}
		if !reflect.DeepEqual(*p.Written[i], original) {
			t.Errorf("the project's sample has changed to %+v", *p.Written[i])
		}
	}
	if setup := set.Written[0].Setup; len(setup) != 3 || edit.NameOf(setup[0]) != "setup" {
		t.Errorf("got the setup %v, want the Secret, the PriorityClass and the Pod", setup)
	}
}

func TestGeneratedSampleIsSelected(t *testing.T) {
	const selectors = "  objectSelector: {matchLabels: {a: b}}\n  namespaceSelector: {matchLabels: {c: d}}"
	_, set := prepare(t, checktest.ConfigMaps+selectors)
	if len(set.Usable) != 1 {
		t.Fatalf("got %v, want a ConfigMap", set.Usable)
	}
	object := set.Usable[0].Object
	namespace := set.Namespace(edit.NamespaceOf(object))
	if edit.Get(object, "metadata", "labels", "a") != "b" || edit.Get(namespace, "metadata", "labels", "c") != "d" {
		t.Errorf("got %v in %v, want the labels of the selectors", object, namespace)
	}
}

// TestSelectorsExcludeEachOther has webhooks of which at most one gets each request, as injectors do.
func TestSelectorsExcludeEachOther(t *testing.T) {
	t.Parallel()
	const noA, noB = "{key: a, operator: DoesNotExist}", "{key: b, operator: DoesNotExist}"
	var configurations string
	for i, selectors := range [][2]string{
		{"{key: a, operator: In, values: [one]}, " + noB, ""},
		{"{key: a, operator: In, values: [one, two]}, {key: a, operator: NotIn, values: [one]}, " + noB, ""},
		{"{key: b, operator: Exists}", ""},
		{noA + ", " + noB, "{key: a, operator: In, values: [one]}"},
		{noA + ", " + noB, "{key: a, operator: In, values: [two]}"},
		{noA + ", " + noB, noA},
	} {
		configurations += checktest.Configuration{
			Name: fmt.Sprint("test-", i), Client: inService("test"), Namespaces: "{matchExpressions: [" + selectors[0] + "]}",
			Fields: "objectSelector: {matchExpressions: [" + selectors[1] + "]}",
		}.String()
	}
	w := checktest.Start(t, checktest.NewProject(t, configurations))
	usable := usableFor(t, w)
	for _, h := range w.Manifests.Webhooks {
		reaches := func(s *check.Sample) bool { return w.Send(t.Context(), s.Creation()).Called(h) }
		if !slices.ContainsFunc(usable, reaches) {
			t.Errorf("no sample reaches %s", h)
		}
	}
}

// inService returns a clientConfig for a Service that has the name of its namespace.
func inService(name string) string { return "{service: {name: " + name + ", namespace: " + name + "}}" }

func usableFor(t *testing.T, w *undertest.Webhook) []*check.Sample {
	set, err := samples.NewSampler(w.Project, w.API, w.Program, w.Sender).Prepare(t.Context())
	checktest.NoError(t, err)
	return set.Usable
}

func TestNoSampleForAnotherServer(t *testing.T) {
	t.Parallel()
	server := func(name, resources string) string {
		rules := checktest.Rule("CREATE", "v1", resources)
		return checktest.Configuration{Name: name, Client: inService(name), Rules: rules}.String() + fmt.Sprintf(`---
{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: %[1]s}, spec: {selector: {a: %[1]s}, ports: [{port: 443}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: %[1]s, namespace: %[1]s, labels: {a: %[1]s}},
  spec: {containers: [{name: a, image: a}]}}`, name)
	}
	p := checktest.NewProject(t, server("test", "configmaps")+server("other", "pods"))
	p.Config.Run = &config.Run{}
	if got := usableFor(t, checktest.Start(t, p)); len(got) != 1 || got[0].Object["kind"] != "ConfigMap" {
		t.Errorf("got %v, want only a ConfigMap", got)
	}
}

// TestDeniedObjectStaysInReach has a webhook that allows objects only in its own namespace.
func TestDeniedObjectStaysInReach(t *testing.T) {
	t.Parallel()
	const crd = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: boxes.example.com},
 spec: {group: example.com, scope: Namespaced, names: {plural: boxes, kind: Box},
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}`
	const notInOwn = "{matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [test]}]}"
	rules := checktest.Rule("CREATE", "example.com/v1", "boxes")
	handle := func(_ context.Context, r admission.Request) admission.Response {
		return admission.ValidationResponse(r.Namespace == "test", "")
	}
	for selector, want := range map[string]string{"{}": "test", notInOwn: check.Namespace} {
		boxes := checktest.Configuration{Client: inService("test"), Rules: rules, Namespaces: selector}
		p := checktest.NewProject(t, crd+boxes.String())
		p.Handler = func(context.Context, *rest.Config) (http.Handler, error) {
			return &admission.Webhook{Handler: admission.HandlerFunc(handle)}, nil
		}
		if got := edit.NamespaceOf(usableFor(t, checktest.Start(t, p))[0].Object); got != want {
			t.Errorf("with the selector %q, got the namespace %s, want %s", selector, got, want)
		}
	}
}

func TestCaseForAnExemptionExpectsNoOtherSkip(t *testing.T) {
	const account = "{apiVersion: v1, kind: ServiceAccount, metadata: %s}"
	sample := &check.Sample{Object: checktest.Object(t, fmt.Sprintf(account, "{name: builder}"))}
	set := samples.Set{Written: []samples.Written{{Sample: sample}}}
	for metadata, want := range map[string]bool{"{name: tester}": true, "{name: a, labels: {exempt: a}}": false} {
		cases := checktest.Tables(t, "{name: a, expect: skipped, create: "+fmt.Sprintf(account, metadata)+"}").Cases
		if got := set.IsExpectedToSkip(sample.Object, cases); got != want {
			t.Errorf("%s: got %t, want %t", metadata, got, want)
		}
	}
}
