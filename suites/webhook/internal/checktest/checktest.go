// Package checktest tests the rules for webhooks, as analysistest does for analyzers. A [Fault] is a webhook with one
// fault, its correction, and the edit of its sample that shows the fault. [Run] checks such webhooks behind fakeapi.
package checktest

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/contract"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// Bug is a webhook with one fault. It is correct if the review or the server says that it is fixed.
type Bug struct {
	// Rule is the id of the rule without "contract.".
	Rule, Name string
	// Edit is the variation of the last admitted sample that shows the fault, as FIELD: JSON or as -FIELD. It is ""
	// if the sample itself does, or the values of Denied.
	Edit string
	// Key is that of a finding, and Want is a part of its message.
	Key, Want string
	// Level is that of the finding if it is not that of its rule.
	Level reports.Level
	// Mutate and Validate answer reviews. A webhook is registered for each that is not nil.
	Mutate, Validate func(*Review)
	// Convert converts a widget, whose apiVersion is already the desired one.
	Convert func(r *Review, widget object) object
	// Serve makes the webhook a process, and runs before its server starts.
	Serve func(*Server)
	// Replace are pairs of old and new texts in the manifests; Fix are further ones for the fixed webhook.
	Replace, Fix []string
	// The samples, as YAML. The default of Admitted is a widget.
	Admitted, Denied, Setup string
	// Cases replace the one for Denied.
	Cases string
	// Inputs is the number of variations in a whole run, if 40 are not right.
	Inputs int
	// IsIdleIfFixed means that the fixed webhook allows all, and changes nothing. One whole run of the project without
	// a fault stands for all of these.
	IsIdleIfFixed bool
	// Bare, if not "", says why the fault cannot be in the project of project.go.
	Bare string
}

type object = check.Object

// Describe returns a line for each finding.
func Describe(findings []check.Finding) (text string) {
	for _, f := range findings {
		text += f.Key + ": " + f.Message + "\n"
	}
	return text
}

const (
	// Widget and Pod are samples.
	Widget = `{apiVersion: example.com/v1, kind: Widget, metadata: {name: small}, spec: {size: 3, color: green}}`
	Pod    = `{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: "web:v1"}]}}`

	// Widgets is the rule of the webhooks, and Pods can replace it.
	Widgets = `{operations: [CREATE, UPDATE, DELETE], apiGroups: [example.com], apiVersions: [v1], resources: [widgets]}`
	Pods    = `{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}`

	// OnlySpec can replace the schema of the second version.
	OnlySpec = "{openAPIV3Schema: {type: object, properties: " +
		"{spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}"

	crd = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget}
  conversion: {strategy: None}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}, scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}}
    schema: &schema
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              size: {type: integer}
              replicas: {type: integer}
              color: {type: string, minLength: 1}
              lid: {type: object, properties: {weight: {type: integer}}}
              ports: {type: array, items: {type: object, properties: {name: {type: string}}}}
          status:
            type: object
            properties:
              conditions: {type: array, items: {type: object, properties: {type: {type: string}, status: {type: string}}}}
  - {name: v2, served: false, storage: false, subresources: {status: {}}, schema: *schema}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: webhook}
roleRef: {kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: default, namespace: webhook}]
`
	configuration = `---
apiVersion: admissionregistration.k8s.io/v1
kind: %sWebhookConfiguration
metadata: {name: test, annotations: {cert-manager.io/inject-ca-from: webhook/webhook}}
webhooks:
- name: %s.example.com
  clientConfig: {service: {name: webhook, namespace: webhook, path: /%[2]s}}
  rules: [` + Widgets + `]
  sideEffects: None
  admissionReviewVersions: [v1]
`
)

// Replacements in the manifests.
var (
	ForPods     = []string{Widgets, Pods}
	TwoVersions = []string{"served: false", "served: true"}
)

// Options says how a fault is run. The zero value runs the check of its rule on the faulty webhook, with its edit.
type Options struct {
	IsFixed bool
	// IsWhole replaces the edit by generated inputs.
	IsWhole bool
	// Checks, if not nil, selects the checks.
	Checks func(id string) bool
}

// AllChecks is a value of Options.Checks.
func AllChecks(string) bool { return true }

// Run runs the check of a fault.
func (f Bug) Run(t *testing.T, o Options) check.Summary {
	t.Helper()
	return f.RunChecks(t, o)[0]
}

// samples returns the samples of a fault, and the one that its edit is for.
func (f Bug) samples(t testing.TB) (all []*check.Sample, edited *check.Sample) {
	objects := slices.Concat(parse(t, f.Setup), parse(t, cmp.Or(f.Admitted, Widget)))
	last := objects[len(objects)-1]
	if f.Bare == "" {
		objects = inProject(t, objects)
	}
	for _, o := range objects {
		all = append(all, &check.Sample{Object: o.Object, Source: check.Admitted})
		if o.ID() == last.ID() {
			edited = all[len(all)-1]
		}
	}
	return all, edited
}

// inputs returns the inputs that show the fault: its edit, and the values of its denied object.
func (f Bug) inputs(t testing.TB, sample *check.Sample) (inputs []check.Input) {
	for _, denied := range parse(t, f.Denied) {
		for _, edits := range generate.ValuesOf(sample.Object, denied.Object) {
			inputs = append(inputs, check.Input{Sample: sample, Edits: edits, IsFromDenied: true})
		}
	}
	if f.Edit != "" {
		inputs = append(inputs, check.Input{Sample: sample, Edits: edit.Edits{f.edit(t, sample.Object)}})
	}
	return inputs
}

// edit returns the parsed Edit.
func (f Bug) edit(t testing.TB, sample object) edit.Edit {
	if field, isRemoval := strings.CutPrefix(f.Edit, "-"); isRemoval {
		return edit.Edit{Op: edit.Remove, Path: edit.ParseField(sample, field)}
	}
	field, text, _ := strings.Cut(f.Edit, ": ")
	e := edit.Edit{Op: edit.Set, Path: edit.ParseField(sample, field)}
	if err := utiljson.Unmarshal([]byte(text), &e.Value); err != nil {
		t.Fatalf("the edit %s: %v", f.Edit, err)
	}
	return e
}

// RunChecks runs checks on a new API server and a new webhook.
func (f Bug) RunChecks(t testing.TB, o Options) []check.Summary {
	t.Helper()
	env, isFixed := undertest.NewWebhook(project.New()), o.IsFixed
	env.Config, env.Manifests = &config.File{Manifests: []string{"-"}}, f.manifests(t, isFixed)
	env.Waits.Rotation, env.Waits.Caches = time.Second, 300*time.Millisecond
	if isFixed {
		env.Waits.Rotation = time.Minute
	}
	var options check.Options
	for _, c := range contract.Checks(env) {
		if (o.Checks == nil && c.ID == "contract."+f.Rule) || (o.Checks != nil && o.Checks(c.ID)) {
			options.Checks = append(options.Checks, c)
		}
	}
	var edited *check.Sample
	env.Written, edited = f.samples(t)
	if o.IsWhole {
		options.Inputs = cmp.Or(f.Inputs, 40)
	} else {
		options.ExtraInputs = f.inputs(t, edited)
	}
	if f.Denied != "" || f.Cases != "" {
		env.Tables = Tables(t, cmp.Or(f.Cases, "{name: denied, expect: denied, create: "+f.Denied+"}"))
	}
	var controller sync.WaitGroup
	defer controller.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if f.Serve == nil {
		env.Handler = func(config *rest.Config) (http.Handler, error) {
			config.QPS = -1
			if f.Bare == "" {
				controller.Go(func() { runController(ctx, config) })
			}
			return f.handler(&Server{IsFixed: isFixed, Client: kubernetes.NewForConfigOrDie(config)}), nil
		}
	} else {
		env.Config.Run = &config.Run{
			Command: []string{os.Args[0]}, Dir: t.TempDir(), Ready: config.Ready{Path: "/ready"},
			Env: map[string]string{
				"FAULT": f.Name, "FIXED": fmt.Sprint(isFixed), "PORT": "${port}", "CERTS": "${certDir}",
			},
		}
	}
	defer env.Close()
	if err := env.Start(t.Context(), target.Options{Name: target.FakeAPI, NoHistory: true}); err != nil {
		t.Fatal(err)
	}
	summaries, _, err := env.Check(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	for i, summary := range summaries {
		summaries[i].Findings = slices.DeleteFunc(summary.Findings, func(found check.Finding) bool {
			return found.Key == "default.example.com Widget spec.tier" // the note that it replaces an empty text
		})
	}
	return summaries
}

func (f Bug) manifests(t testing.TB, isFixed bool) *manifests.Installation {
	text := crd
	if f.Bare == "" {
		text = strings.Replace(text, "properties:\n              size:", projectFields, 1)
	}
	if f.Mutate != nil {
		text += fmt.Sprintf(configuration, "Mutating", "mutate") + "  reinvocationPolicy: IfNeeded\n"
	}
	if f.Validate != nil || (f.Mutate == nil && f.Convert == nil) {
		text += fmt.Sprintf(configuration, "Validating", "validate")
	}
	if f.Convert != nil || f.Bare == "" {
		text = strings.NewReplacer("served: false", "served: true", "{strategy: None}", "{strategy: Webhook, webhook: "+
			"{conversionReviewVersions: [v1], clientConfig: {service: {name: webhook, namespace: webhook, path: /convert}}}}",
		).Replace(text)
	}
	text = strings.NewReplacer(f.Replace...).Replace(text)
	if isFixed {
		text = strings.NewReplacer(f.Fix...).Replace(text)
	}
	if f.Bare == "" {
		text += projectManifests
	}
	set, err := manifests.New(parse(t, text))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

func parse(t testing.TB, text string) []manifest.Object {
	objects, err := manifest.Parse("test.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return objects
}
