package samples_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// These objects have the verb %s for their metadata.
const (
	configMap  = "{apiVersion: v1, kind: ConfigMap, metadata: {%s}, data: {a: b}}"
	secret     = "{apiVersion: v1, kind: Secret, metadata: {%s}}"
	namespace  = "{apiVersion: v1, kind: Namespace, metadata: {%s}}"
	deployment = "{apiVersion: apps/v1, kind: Deployment, metadata: {%s}, spec: {selector: {matchLabels: {a: b}}, " +
		"template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}]}}}}"
)

func with(object, metadata string) string { return fmt.Sprintf(object, metadata) }

// identity is like with, but leaves out the fields after the metadata.
func identity(object, metadata string) string {
	start, _, _ := strings.Cut(object, "%s")
	return start + metadata + "}}"
}

// configuration returns a webhook for ConfigMaps and pods.
func configuration(name, namespaceSelector string) string {
	rules := checktest.Rule("CREATE", "v1", "configmaps, pods")
	return checktest.Configuration{
		Name: name, Client: inService("test"), Rules: rules, Namespaces: namespaceSelector,
	}.String()
}

// startWith starts some webhooks. Each of the cases lacks its name and its braces.
func startWith(t *testing.T, manifests string, written, cases []string) *undertest.Webhook {
	p := checktest.NewProject(t, manifests)
	for _, text := range written {
		p.Written = append(p.Written, &check.Sample{Object: checktest.Object(t, text), Source: check.Admitted})
	}
	var named []string
	for i, fields := range cases {
		named = append(named, fmt.Sprintf("{name: case-%d, %s}", i, fields))
	}
	p.Tables = checktest.Tables(t, strings.Join(named, ", "))
	return checktest.Start(t, p)
}

// randomCase returns an allowed case. It has few choices, so that many cases differ in only one.
func randomCase(r *rand.Rand) string {
	oneOf := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	labels := func() string { return "labels: {env: " + oneOf("dev", "prod") + "}" }
	metadata := "name: " + oneOf("a", "a", "b")
	var fields, setup []string
	switch r.IntN(8) {
	case 0:
		metadata += ", namespace: " + oneOf("batch", "shop")
	case 1:
		metadata += ", namespace: shop"
		setup = append(setup, with(namespace, "name: shop, "+labels()))
	case 2:
		fields = append(fields, "namespace: {"+labels()+"}")
	case 3:
		setup = append(setup, with(secret, "name: a, "+labels()))
	case 4:
		fields = append(fields, "user: {name: "+oneOf("alice", "bob")+"}")
	case 5:
		metadata += ", namespace: " + oneOf("shop", "default")
		fields = append(fields, "namespace: {"+labels()+"}")
	case 6:
		setup = append(setup, oneOf(with(secret, "name: a, namespace: shop"), with(namespace, "name: shop, "+labels())))
	}
	kind, verb := oneOf(configMap, configMap, deployment), oneOf("create", "create", "patch", "delete")
	object := with(kind, metadata+", "+labels())
	if verb != "create" {
		setup, object = append(setup, object), identity(kind, metadata)
	}
	if verb == "patch" {
		fields = append(fields, "merge: {metadata: {"+labels()+"}}")
	}
	return strings.Join(append(fields, "setup: ["+strings.Join(setup, ", ")+"]", verb+": "+object), ", ")
}

// plannedInputs describes each input that the webhook gets for some cases.
func plannedInputs(t *testing.T, cases []string) sets.Set[string] {
	chosenNames := regexp.MustCompile(check.Namespace + `-\d+`) // Gatehouse numbers its own namespaces
	w, inputs := startWith(t, configuration("test", "{}"), nil, cases), sets.New[string]()
	collect := &check.Check{Scope: check.Inputs, Requests: func(p *check.Pass) { p.Created() }}
	collect.Observe = func(p *check.Pass, _ *check.Result) check.Outcome {
		if s := p.Sample; s.IsFromCase {
			w.Sender.Prepare(t.Context(), s.Creation())
			stored, err := w.API.Read(t.Context(), edit.NewNamespace(edit.NamespaceOf(s.Object), nil))
			checktest.NoError(t, err)
			input := fmt.Sprint(s.Object, p.Edits, s.User, s.Setup, edit.Get(stored, "metadata", "labels"))
			inputs.Insert(chosenNames.ReplaceAllString(input, "chosen"))
		}
		return check.Passed()
	}
	_, _, err := w.Check(t.Context(), check.Options{Checks: []*check.Check{collect}, Inputs: 2, OmitsStatistics: true})
	checktest.NoError(t, err)
	return inputs
}

// TestAllowedCaseRemovesNoInput checks that a growing table has exactly the inputs that its cases have
// alone.
func TestAllowedCaseRemovesNoInput(t *testing.T) {
	checktest.SkipIfShort(t, "it starts a server for each generated case")
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 0))
	var cases []string
	want := sets.New[string]()
	for range 4 {
		for range 6 {
			added := randomCase(r)
			cases = slices.Insert(cases, r.IntN(len(cases)+1), added)
			own := plannedInputs(t, []string{added})
			if len(own) < 3 {
				t.Fatalf("the case {%s} has only the inputs %q", added, sets.List(own))
			}
			want = want.Union(own)
		}
		if got := plannedInputs(t, cases); !got.Equal(want) {
			t.Fatalf("the cases %q lack the inputs %q, and add %q",
				cases, sets.List(want.Difference(got)), sets.List(got.Difference(want)))
		}
	}
}

func TestEqualInputsAreVariedOnce(t *testing.T) {
	const labeled = ", namespace: {labels: {a: b}}"
	selector, all := configuration("selective", "{matchLabels: {a: b}}"), configuration("test", "{}")
	a, inShop := with(configMap, "name: a"), with(configMap, "name: a, namespace: shop")
	key, workload := with(secret, "name: a"), with(deployment, "name: a")
	create, stored := "create: "+a, identity(configMap, "name: a")+", setup: ["+a+"]"
	applying := func(name, data string) string {
		id := identity(configMap, "name: "+name)
		return "patch: " + id + ", apply: " + checktest.With(id, "{data: "+data+"}")
	}
	apply, applyOther := applying("a", "{a: b}"), applying("a", "{a: c}")
	for name, test := range map[string]struct {
		manifests      string
		written, cases []string
		want           int // the number of varied objects from cases
	}{
		"equal cases": {cases: []string{create, create}, want: 1},
		"own namespace": {
			cases: []string{create, "create: " + with(configMap, `name: a, namespace: "${namespace}"`)}, want: 1,
		},
		"changed setup": {
			cases: []string{create, "delete: " + stored, "merge: {data: {a: c}}, patch: " + stored}, want: 2,
		},
		"apply that creates": {cases: []string{apply}, want: 1},
		"apply and create":   {cases: []string{apply, create}, want: 1},
		"apply that updates": {cases: []string{"steps: [{" + create + "}, {" + applyOther + "}]"}, want: 1},
		"apply after a deletion": {
			cases: []string{
				"steps: [{" + create + "}, {delete: " + identity(configMap, "name: a") + "}, {" + applyOther + "}]",
			},
			want: 2,
		},
		"apply to a default object": {cases: []string{applying("kube-root-ca.crt", "{a: b}")}},
		"namespace in the setup": {
			cases: []string{"create: " + inShop, "create: " + inShop + ", setup: [" + with(namespace, "name: shop") + "]"},
			want:  1,
		},
		"unreached":               {manifests: selector, cases: []string{create}},
		"not allowed alone":       {cases: []string{"create: " + with(configMap, "name: deny")}},
		"sample":                  {written: []string{a}, cases: []string{create}},
		"sample without setup":    {written: []string{key, a}, cases: []string{create}},
		"sample with its setup":   {written: []string{key, a}, cases: []string{create + ", setup: [" + key + "]"}},
		"sample with other setup": {written: []string{a}, cases: []string{create + ", setup: [" + key + "]"}, want: 1},
		"sample with other user":  {written: []string{a}, cases: []string{create + ", user: {name: bob}"}, want: 1},
		"sample with other label": {written: []string{a}, cases: []string{create + labeled}, want: 1},
		"sample with its label":   {manifests: selector, written: []string{a}, cases: []string{create + labeled}},
		"sample in its namespace": {
			manifests: selector, written: []string{inShop}, cases: []string{"create: " + inShop + labeled},
		},
		"sample for other webhooks": {
			manifests: selector + all, written: []string{a}, cases: []string{create}, want: 1,
		},
		"workload":        {cases: []string{"create: " + workload}, want: 2},
		"sample workload": {written: []string{key, workload}, cases: []string{"create: " + workload}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			usable := usableFor(t, startWith(t, cmp.Or(test.manifests, all), test.written, test.cases))
			varied := slices.DeleteFunc(usable, func(s *check.Sample) bool { return !s.IsFromCase || !s.IsVaried() })
			if len(varied) != test.want {
				t.Errorf("got variations for %v, want them for %d objects", varied, test.want)
			}
		})
	}
}
