package webhook_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// These tests have bugs that only certain generated inputs show.

// agentCRD returns the CRD of agents, with the properties of its schema and its subresources.
func agentCRD(properties, subresources string) string {
	return fmt.Sprintf(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: agents.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Agent, plural: agents}
  versions:
  - {name: v1, served: true, storage: true, subresources: %s, schema: {openAPIV3Schema: %s}}
`, subresources, structOf(properties))
}

// agents returns the CRD with the schema of a spec, and a mutating webhook for the creation of some resources.
func agents(schema, resources string) string {
	c := mutating("CREATE", "v1, example.com/v1", resources)
	c.Name = "agents"
	return agentCRD("spec: "+schema, "{}") + c.String()
}

func agentWith(spec string) string {
	return "{apiVersion: example.com/v1, kind: Agent, metadata: {name: main}, spec: " + spec + "}"
}

const namedStruct = "{type: object, required: [name], properties: {name: {type: string}}}"

func structOf(fields string) string { return "{type: object, properties: {" + fields + "}}" }

func TestCrashThatBatchesHide(t *testing.T) {
	t.Parallel()
	var many []string
	for _, name := range "abcdefghijkl" {
		many = append(many, string(name)+": "+structOf("a: "+namedStruct))
	}
	union := func(rule, fields string) string {
		return fmt.Sprintf("{type: object, x-kubernetes-validations: [{rule: %q, message: wrong}], "+
			"properties: {secret: %s, %s}}", rule, namedStruct, fields)
	}
	const exactlyOne = "has(self.secret) != has(self.profile)"
	for name, test := range map[string]struct {
		schema, spec string
		// The webhook crashes if the spec has a value in one field and lacks another.
		has, lacks, want string
	}{
		"one field alone": {
			schema: structOf(strings.Join(many, ", ") + ", use: {type: string}"), spec: "{}",
			has: "use", lacks: "a", want: "spec.use",
		},
		"the other member of a union": {
			schema: union(exactlyOne, "profile: "+namedStruct), spec: "{secret: {name: a}}",
			has: "profile", lacks: "secret", want: "spec.profile,-spec.secret",
		},
		"an optional field in it": {
			schema: union(exactlyOne, "profile: "+structOf("role: {type: string}")), spec: "{secret: {name: a}}",
			has: "profile.role", lacks: "secret", want: "spec.profile,-spec.secret",
		},
		"a union with a discriminator": {
			schema: union("has(self.secret) != has(self.aws) && has(self.aws) == (self.type == 'AWS')",
				"aws: "+namedStruct+", type: {type: string, enum: [Secret, AWS]}"),
			spec: "{type: Secret, secret: {name: a}}",
			has:  "aws", lacks: "secret", want: "spec.aws,-spec.secret,spec.type",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			review := func(r request) admission.Response {
				var agent struct{ Spec edit.Object }
				_ = json.Unmarshal(r.Object.Raw, &agent) // a variation may have no spec
				value := edit.Get(agent.Spec, strings.Split(test.has, ".")...)
				if value != nil && value != "" && agent.Spec[test.lacks] == nil {
					panic("no " + test.lacks)
				}
				return admission.Allowed("")
			}
			p := project{
				manifests: agents(test.schema, "agents"), samples: agentWith(test.spec), review: review, focus: "contract.answers$", inputs: 15,
			}
			got := keys(p.check(t), reports.LevelFailure)
			want := []string{"contract.answers agents.example.com create example.com/v1 Agent " + test.want}
			if !slices.Equal(got, want) {
				t.Errorf("got the failures %q, want %q", got, want)
			}
		})
	}
}

// agent is the object that the injector reads.
type agent struct {
	Metadata struct{ Name string }
	Spec     struct {
		Debug, Disabled bool
		Files           []struct{ Name string }
		Policy          string
	}
}

func (a agent) file() string {
	if len(a.Spec.Files) == 0 {
		return ""
	}
	return a.Spec.Files[0].Name
}

// injector patches pods as an Agent says. It fills its cache during each wait of the check
// that is not shorter than its lag.
type injector struct {
	t   *testing.T
	lag time.Duration
	// inject returns scalars and list items for the spec of a pod, as YAML, or else the message of a denial.
	inject func(agent) string
	// focus replaces the usual selection of rules.
	focus string

	client *kubernetes.Clientset
	cache  atomic.Pointer[[]agent]
}

func (i *injector) fillCache() {
	var list struct{ Items []agent }
	data, err := i.client.RESTClient().Get().AbsPath("/apis/example.com/v1/agents").DoRaw(i.t.Context())
	if err := errors.Join(err, json.Unmarshal(data, &list)); err != nil {
		i.t.Error(err)
	}
	i.cache.Store(&list.Items)
}

func (i *injector) start(client *kubernetes.Clientset) error {
	i.client = client
	i.fillCache()
	return nil
}

func (i *injector) review(r request) admission.Response {
	cached := *i.cache.Load()
	if r.Kind.Kind != "Pod" || len(cached) == 0 || cached[0].Spec.Disabled {
		return admission.Allowed("")
	}
	var pod, spec edit.Object
	if text := i.inject(cached[0]); yaml.Unmarshal([]byte(text), &spec) != nil {
		return admission.Denied(text)
	}
	_ = utiljson.Unmarshal(r.Object.Raw, &pod) // the API server has encoded it
	edits := edit.Edits{{Op: edit.Set, Path: edit.Path{"metadata", "labels", "injected"}, Value: "yes"}}
	for field, value := range spec {
		op := edit.Set
		if _, isItem := value.(edit.Object); isItem {
			op = edit.Append
		}
		edits = append(edits, edit.Edit{Op: op, Path: edit.Path{"spec", field}, Value: value})
	}
	patched, _ := json.Marshal(edits.Apply(pod)) // no error for decoded JSON
	return admission.PatchResponseFromRaw(r.Object.Raw, patched)
}

// check checks the injector, for some resources. Its samples are an Agent with a spec, and a pod.
func (i *injector) check(t *testing.T, resources, spec string) reports.Report {
	t.Helper()
	i.t = t
	clock := checktest.NewClock()
	clock.OnWait(func(d time.Duration) {
		if d >= i.lag {
			i.fillCache()
		}
	})
	schema := structOf("debug: {type: boolean}, disabled: {type: boolean}, policy: {type: string}, " +
		"files: {type: array, items: " + namedStruct + "}")
	return project{
		manifests: agents(schema, resources) + administrator, samples: documents(agentWith(spec), pod),
		start: i.start, review: i.review, clock: clock,
		focus: cmp.Or(i.focus, "answers$|valid-result$|valid-result.references"), inputs: 12,
	}.check(t)
}

func TestPatchThatIsInvalidOnce(t *testing.T) {
	skipIfShort(t, "it runs the check twice")
	t.Parallel()
	for name, test := range map[string]struct {
		isOfEarlierVariation bool
		want                 reports.Verdict
	}{
		"for a stale cache": {true, reports.VerdictPassed},
		"for no reason":     {false, reports.VerdictPartial},
	} {
		var hasFailed atomic.Bool
		i := &injector{inject: func(a agent) string {
			const invalid = "dnsPolicy: gatehouse-1.example.com"
			isCopied := test.isOfEarlierVariation && strings.HasSuffix(a.file(), ".example.com")
			if isCopied || (a.Metadata.Name != "main" && !hasFailed.Swap(true)) {
				return invalid
			}
			return ""
		}}
		if report := i.check(t, "pods", "{}"); report.Verdict != test.want || !hasFailed.Load() {
			t.Errorf("%s: want the verdict %s:\n%s", name, test.want, text(report))
		}
	}
}

// TestRemovedFieldStaysAFailure does not select the rule that removes fields from a setup. The
// webhook also has a bug that is only a warning, which must not stand for the failure.
func TestRemovedFieldStaysAFailure(t *testing.T) {
	t.Parallel()
	i := &injector{inject: func(a agent) string {
		switch {
		case a.file() == "":
			return "containers: {name: b}"
		case a.Spec.Debug:
			return "containers: {name: a, image: a}"
		}
		return ""
	}}
	report := i.check(t, "pods", "{files: [{name: a}]}")
	if len(keys(report, reports.LevelFailure)) != 1 || len(keys(report, reports.LevelWarning)) == 0 {
		t.Errorf("want a failure and a warning:\n%s", text(report))
	}
}

func TestUnvariedObjectInTheManifestsIsNamed(t *testing.T) {
	t.Parallel()
	const installed = "{apiVersion: example.com/v1, kind: Agent, metadata: {name: default}}"
	p := project{
		manifests: documents(agents("{type: object}", "configmaps"), installed), focus: "contract.answers", inputs: 1,
	}
	const want = "Gatehouse sent no sample with variations of example.com/v1 Agent default of the manifests"
	wantContains(t, fmt.Sprint(p.check(t).Statistics), want)
}

func TestObjectThatTheWebhookReads(t *testing.T) {
	skipIfShort(t, "it runs the check for many webhooks")
	t.Parallel()
	// with fills in a template if an Agent has a value for it.
	with := func(valueOf func(agent) string, template string) func(agent) string {
		return func(a agent) string {
			if valueOf(a) == "" {
				return ""
			}
			return strings.ReplaceAll(template, "VALUE", valueOf(a))
		}
	}
	policy := func(a agent) string { return a.Spec.Policy }
	debug := func(a agent) string { return map[bool]string{true: "debug"}[a.Spec.Debug] }
	warning := func(cause, field string) string {
		return "warning contract.valid-result.references agents.example.com Pod " + cause +
			" example.com/v1 Agent " + field
	}
	const note = "note rule.inputs contract.valid-result.references agents.example.com (mutating)"
	const crash = "failure contract.answers agents.example.com create-reader example.com/v1 Agent spec.policy"
	crashes := func(a agent) string { return []string{""}[len(a.Spec.Policy)] }
	mounts := with(agent.file, "containers: {name: b, image: b, volumeMounts: [{name: VALUE, mountPath: /b}]}")
	noVolume := warning("spec.containers.volumeMounts.name FieldValueNotFound", "spec.files")
	for name, test := range map[string]struct {
		inject    func(agent) string
		lag       time.Duration
		focus     string
		resources string
		spec      string
		want      string
		also      string // a second finding
	}{
		"a mount without a volume":  {inject: mounts, want: noVolume},
		"a webhook gets the object": {inject: mounts, resources: "agents, pods", want: noVolume},
		"the cache is slow":         {inject: mounts, lag: 600 * time.Millisecond, want: noVolume},
		"a volume with the name of a ConfigMap": {
			inject: with(agent.file, "volumes: {name: VALUE, configMap: {name: VALUE}}"),
			want:   warning("spec.volumes.name FieldValueInvalid", "spec.files"),
		},
		"a volume with the name of the object": {
			inject: with(func(a agent) string { return a.Metadata.Name }, "volumes: {name: VALUE}"),
			want:   warning("spec.volumes.name FieldValueInvalid", "metadata.name"),
			also:   warning("spec.volumes.name FieldValueInvalid", "metadata.name#2"), // it has dots, or is too long
		},
		"a container without an image": {
			inject: with(debug, "containers: {name: VALUE}"),
			want:   warning("spec.containers.image FieldValueRequired", "spec.debug"),
		},
		"a second container with one name": {
			inject: with(debug, "containers: {name: a, image: a}"),
			want:   warning("spec.containers.name FieldValueDuplicate", "spec.debug"),
		},
		"a patch with a wrong type": {inject: with(debug, "containers: VALUE"), want: warning("patch", "spec.debug")},
		"a denial": {
			inject: with(policy, "not in gatehouse-check"), want: warning("denied", "spec.policy"),
		},
		"a crash":                       {inject: crashes, want: crash},
		"a crash, with only its rule":   {inject: crashes, focus: "contract.answers", want: crash},
		"a denial of a generated value": {inject: with(policy, "VALUE is unknown"), want: note},
		"a copied value": {
			inject: with(policy, "containers: {name: b, image: b, imagePullPolicy: VALUE}"), want: note,
		},
		"a missing PriorityClass": {inject: with(policy, "priorityClassName: VALUE"), want: note},
		"a copied quantity": {
			inject: with(policy, "containers: {name: b, image: b, resources: {limits: {cpu: VALUE}}}"), want: note,
		},
		"a name that refers to nothing": {want: note, inject: with(agent.file, "volumes: {name: a-VALUE}\n"+
			"containers: {name: b, image: b, volumeMounts: [{name: a-VALUE, mountPath: /b}]}")},
		"a denial without the spec": {
			spec: "{debug: true}", want: warning("denied", "-spec"),
			inject: func(a agent) string { return map[bool]string{false: "no"}[a.Spec.Debug] },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := &injector{lag: test.lag, focus: test.focus, inject: test.inject}
			report := i.check(t, cmp.Or(test.resources, "pods"), cmp.Or(test.spec, "{}"))
			var got []string
			for _, f := range report.Findings {
				if key := fmt.Sprint(f.Level, " ", f.Key); f.Level != reports.LevelNote || key == test.want {
					got = append(got, key)
				}
			}
			want := []string{test.want}
			if test.also != "" {
				want = append(want, test.also)
			}
			if !slices.Equal(slices.Sorted(slices.Values(got)), want) || len(report.Gaps) > 0 {
				t.Fatalf("got %q, want %q and no gap:\n%s", got, want, text(report))
			}
			all := allText(report)
			showsBoth := strings.Contains(all, "kind: Agent") && strings.Contains(all, "kind: Pod")
			if test.want != note && !showsBoth {
				t.Errorf("the finding does not show both objects:\n%s", allText(report))
			}
		})
	}
}
