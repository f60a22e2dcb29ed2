package contract

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"gomodules.xyz/jsonpatch/v2"
	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// fault is a webhook with one fault. It is correct if the review or the server says that it is fixed.
type fault struct {
	// rule is the id of the rule without "contract.".
	rule, name string
	// key is that of a finding, and want is a part of its message.
	key, want string
	// level is that of the finding if it is not that of its rule.
	level reports.Level
	// mutate and validate answer reviews. A webhook is registered for each that is not nil.
	mutate, validate func(*review)
	// convert converts a widget, whose apiVersion is already the desired one.
	convert func(r *review, widget object) object
	// serve makes the webhook a process, and runs before its server starts.
	serve func(*server)
	// replace are pairs of old and new texts in the manifests; fix are further ones for the fixed webhook.
	replace, fix []string
	// The samples, as YAML. The default of admitted is a widget.
	admitted, denied, setup string
	// cases replace the one for denied.
	cases string
	// inputs is the number of variations, if a few are not enough.
	inputs int
	// bare, if not "", says why the fault cannot be in the project of project_test.go.
	bare string
}

func faults() []fault {
	return slices.Concat(answerFaults(), validResultFaults(), idempotentFaults(), preservesFaults(), orderFaults(),
		consistentFaults(), sideEffectFaults(), harmlessFaults(), removableFaults(), bypassFaults(), roundTripFaults(),
		sampleFaults(), messageFaults(), referenceFaults(), directFaults(), processFaults(), ownRequestFaults(),
		nearlyExcusedFaults())
}

// firstFaults returns one fault for each rule.
func firstFaults() (first []fault) {
	for _, f := range faults() {
		if !slices.ContainsFunc(first, func(other fault) bool { return other.rule == f.rule }) {
			first = append(first, f)
		}
	}
	return first
}

// TestChecks runs each check alone, on a project with a fault and on the fixed one.
func TestChecks(t *testing.T) {
	quick := sets.New("answers", "idempotent", "preserves", "round-trip") // with the first fault of each
	for _, f := range faults() {
		t.Run(f.rule+" "+f.name, func(t *testing.T) {
			if !quick.Has(f.rule) {
				skipIfShort(t, "each fault needs two whole runs")
			}
			quick.Delete(f.rule)
			t.Parallel()
			found := f.run(t, false).Findings
			i := slices.IndexFunc(found, func(finding check.Finding) bool { return finding.Key == f.key })
			if i < 0 {
				t.Fatalf("got the findings\n%swant one with the key %q", describe(found), f.key)
			}
			got := found[i]
			hasOtherCause := func(other check.Finding) bool {
				return other.Mistake() != got.Mistake() && other.Level != reports.LevelNote
			}
			if slices.ContainsFunc(found, hasOtherCause) {
				t.Errorf("got the findings\n%swant one cause", describe(found))
			}
			if got.Level != f.level {
				t.Errorf("got the level %q, want %q", got.Level, f.level)
			}
			if !strings.Contains(got.Message, f.want) {
				t.Errorf("got the message %q, want one with %q", got.Message, f.want)
			}
			fixed := f.run(t, true)
			isNote := func(finding check.Finding) bool { return finding.Level == reports.LevelNote }
			if len(slices.DeleteFunc(fixed.Findings, isNote)) > 0 || fixed.Gap().Reason != "" {
				t.Errorf("the fixed webhook does not pass: %s\n%s", fixed.Gap().Reason, describe(fixed.Findings))
			}
			if !fixed.IsChecked() {
				t.Error("the check has evaluated nothing for the fixed webhook")
			}
		})
	}
}

// TestFindingsOccurAgain runs all checks on the first faulty webhook of each rule. Then it runs for each finding only
// the checks that the command after "run it again" selects.
func TestFindingsOccurAgain(t *testing.T) {
	skipIfShort(t, "it makes many whole runs")
	for _, f := range firstFaults() {
		if f.serve == nil {
			f.bare = "the project would triple the time"
		}
		t.Run(f.rule+" "+f.name, func(t *testing.T) {
			t.Parallel()
			for _, summary := range f.runChecks(t, false) {
				if strings.HasPrefix(summary.Check.ID, "contract.time.") || summary.Check.Needs == check.NeedManifests {
					continue
				}
				hasSameCause := func(a, b check.Finding) bool { return a.Mistake() == b.Mistake() }
				for _, finding := range slices.CompactFunc(summary.Findings, hasSameCause) { // as they are shown
					if finding.NeedsWholeRun {
						continue
					}
					var again []check.Finding
					for _, o := range f.runChecks(t, false, finding.Check.ID, finding.Origin.ID) {
						again = append(again, o.Findings...)
					}
					isSame := func(other check.Finding) bool {
						return other.Check.ID == finding.Check.ID && other.Key == finding.Key
					}
					if !slices.ContainsFunc(again, isSame) {
						t.Errorf("%s: %salone, it finds\n%s", finding.Check.ID, describe([]check.Finding{finding}),
							describe(again))
					}
				}
			}
		})
	}
}

func TestEveryCheckHasAFault(t *testing.T) {
	all := Checks(nil)
	for _, c := range all[:len(all)-len(manifestChecks(nil))] { // package lint has their mistakes
		if !slices.ContainsFunc(faults(), func(f fault) bool { return "contract."+f.rule == c.ID }) {
			t.Errorf("%s has no faulty webhook", c.ID)
		}
		if slices.Contains([]string{c.Statement, c.Effect, c.Change, c.Source}, "") {
			t.Errorf("the documentation of %s is incomplete", c.ID)
		}
	}
}

func describe(findings []check.Finding) (text string) {
	for _, f := range findings {
		text += f.Key + ": " + f.Message + "\n"
	}
	return text
}

const (
	widget = `{apiVersion: example.com/v1, kind: Widget, metadata: {name: small}, spec: {size: 3, color: green}}`
	pod    = `{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: "web:v1"}]}}`

	// widgets is the rule of the webhooks, and pods can replace it.
	widgets = `{operations: [CREATE, UPDATE, DELETE], apiGroups: [example.com], apiVersions: [v1], resources: [widgets]}`
	pods    = `{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}`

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
  rules: [` + widgets + `]
  sideEffects: None
  admissionReviewVersions: [v1]
`
)

// Replacements in the manifests.
var (
	forPods     = []string{widgets, pods}
	twoVersions = []string{"served: false", "served: true"}
)

// run runs the check of a fault.
func (f fault) run(t *testing.T, isFixed bool) check.Summary {
	t.Helper()
	summary := f.runChecks(t, isFixed, "contract."+f.rule)[0]
	summary.Findings = slices.DeleteFunc(summary.Findings, func(found check.Finding) bool {
		return found.Key == "default.example.com Widget spec.tier" // the note that it replaces an empty text
	})
	return summary
}

// runChecks runs the checks with some ids, or else all, on a new API server and a new webhook.
func (f fault) runChecks(t testing.TB, isFixed bool, ids ...string) []check.Summary {
	t.Helper()
	env := undertest.NewWebhook()
	env.Config, env.Manifests = &config.File{Manifests: []string{"-"}}, f.manifests(t, isFixed)
	env.Waits.Rotation, env.Waits.Caches = time.Second, 300*time.Millisecond
	if isFixed {
		env.Waits.Rotation = time.Minute
	}
	checks := slices.DeleteFunc(Checks(env), func(c *check.Check) bool { return ids != nil && !slices.Contains(ids, c.ID) })
	samples := slices.Concat(parse(t, f.setup), parse(t, cmp.Or(f.admitted, widget)))
	if f.bare == "" {
		samples = inProject(t, samples)
	}
	for _, o := range samples {
		env.Written = append(env.Written, &check.Sample{Object: o.Object, Source: check.Admitted})
	}
	if f.denied != "" || f.cases != "" {
		path := filepath.Join(t.TempDir(), "test.yaml")
		cases := cmp.Or(f.cases, "{name: denied, expect: denied, create: "+f.denied+"}")
		err := os.WriteFile(path, []byte("cases: ["+cases+"]"), 0o600)
		if err == nil {
			env.Tables, err = tables.Load(tables.Options{}, path)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	var controller sync.WaitGroup
	defer controller.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if f.serve == nil {
		env.Handler = func(config *rest.Config) (http.Handler, error) {
			config.QPS = -1
			if f.bare == "" {
				controller.Go(func() { runController(ctx, config) })
			}
			return f.handler(&server{isFixed: isFixed, client: kubernetes.NewForConfigOrDie(config)}), nil
		}
	} else {
		env.Config.Run = &config.Run{
			Command: []string{os.Args[0]}, Dir: t.TempDir(), Ready: config.Ready{Path: "/ready"},
			Env: map[string]string{
				"FAULT": f.name, "FIXED": fmt.Sprint(isFixed), "PORT": "${port}", "CERTS": "${certDir}",
			},
		}
	}
	defer env.Close()
	if err := env.Start(t.Context(), target.Options{Name: target.FakeAPI, NoHistory: true}); err != nil {
		t.Fatal(err)
	}
	summaries, _, err := env.Check(t.Context(), check.Options{Checks: checks, Inputs: cmp.Or(f.inputs, 40)})
	if err != nil {
		t.Fatal(err)
	}
	return summaries
}

func (f fault) manifests(t testing.TB, isFixed bool) *manifests.Installation {
	text := crd
	if f.bare == "" {
		text = strings.Replace(text, "properties:\n              size:", projectFields, 1)
	}
	if f.mutate != nil {
		text += fmt.Sprintf(configuration, "Mutating", "mutate") + "  reinvocationPolicy: IfNeeded\n"
	}
	if f.validate != nil || (f.mutate == nil && f.convert == nil) {
		text += fmt.Sprintf(configuration, "Validating", "validate")
	}
	if f.convert != nil || f.bare == "" {
		text = strings.NewReplacer("served: false", "served: true", "{strategy: None}", "{strategy: Webhook, webhook: "+
			"{conversionReviewVersions: [v1], clientConfig: {service: {name: webhook, namespace: webhook, path: /convert}}}}",
		).Replace(text)
	}
	text = strings.NewReplacer(f.replace...).Replace(text)
	if isFixed {
		text = strings.NewReplacer(f.fix...).Replace(text)
	}
	if f.bare == "" {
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

// server is the state of a test webhook.
type server struct {
	isFixed bool
	client  *kubernetes.Clientset
	shared  sync.Map
	// tls and stop are those of a process.
	tls  *tls.Config
	stop func(*http.Server)
}

// review is a request, and the answer so far.
type review struct {
	*server
	*admissionv1.AdmissionRequest
	http     *http.Request
	body     []byte
	object   object // the webhook's patch has its changes
	old      object
	index    int // of the object in a conversion
	response admissionv1.AdmissionResponse
	// answer, if not nil, replaces the answer.
	answer func(http.ResponseWriter)
}

func (r *review) get(path ...string) any { return get(r.object, path...) }

func (r *review) set(value any, path ...string) {
	if r.object != nil {
		r.object = edit.With(r.object, value, path...)
	}
}

func (r *review) isDeleting() bool { return r.get("metadata", "deletionTimestamp") != nil }

func (r *review) denyIf(isDenied bool, message string) {
	if isDenied {
		r.response.Allowed, r.response.Result = false, &metav1.Status{Code: http.StatusForbidden, Message: message}
	}
}

func (r *review) denyWith(code int32, message string) {
	r.response.Allowed, r.response.Result = false, &metav1.Status{Code: code, Message: message}
}

// traceback is what Python prints for an exception.
const traceback = "Traceback (most recent call last):\n  File \"webhook.py\", line 1, in decide\nKeyError"

// crashIf ends the request without an answer, unless the webhook is fixed.
func (r *review) crashIf(crashes bool) {
	if crashes && !r.isFixed {
		panic(http.ErrAbortHandler)
	}
}

func (f fault) handler(s *server) http.Handler {
	mux := http.NewServeMux()
	for path, decide := range map[string]func(*review){
		"/mutate": f.mutate, "/validate": f.validate, "/default": defaultWidget, "/check": checkWidget,
	} {
		mux.HandleFunc(path, func(w http.ResponseWriter, request *http.Request) {
			r := &review{server: s, http: request}
			r.body, _ = io.ReadAll(request.Body)
			var received admissionv1.AdmissionReview
			if json.Unmarshal(r.body, &received) != nil || received.Request == nil {
				if exit, _ := s.shared.Load("exit"); exit == true {
					os.Exit(1)
				}
				http.Error(w, "want a review", http.StatusBadRequest)
				return
			}
			r.AdmissionRequest = received.Request
			r.response = admissionv1.AdmissionResponse{UID: r.UID, Allowed: true}
			_, _ = utiljson.Unmarshal(r.Object.Raw, &r.object), utiljson.Unmarshal(r.OldObject.Raw, &r.old)
			if decide != nil {
				decide(r)
			}
			patched, _ := json.Marshal(r.object)
			if operations, _ := jsonpatch.CreatePatch(r.Object.Raw, patched); r.object != nil && len(operations) > 0 {
				r.response.Patch, _ = json.Marshal(operations)
			}
			if r.response.Patch != nil {
				r.response.PatchType = new(admissionv1.PatchTypeJSONPatch)
			}
			w.Header().Set("Content-Type", "application/json")
			if r.answer != nil {
				r.answer(w)
				return
			}
			_ = json.NewEncoder(w).Encode(admissionv1.AdmissionReview{TypeMeta: received.TypeMeta, Response: &r.response})
		})
	}
	mux.HandleFunc("/ready", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/convert", func(w http.ResponseWriter, request *http.Request) {
		var received object
		body, _ := io.ReadAll(request.Body)
		_ = utiljson.Unmarshal(body, &received)
		var converted []any
		for i, item := range get(received, "request", "objects").([]any) {
			widget := edit.With(item.(object), get(received, "request", "desiredAPIVersion"), "apiVersion")
			if f.convert != nil {
				widget = f.convert(&review{server: s, index: i}, widget)
			}
			if widget != nil {
				converted = append(converted, widget)
			}
		}
		w.Header().Set("Content-Type", "application/json")
		received["response"] = object{
			"uid": get(received, "request", "uid"), "result": object{"status": "Success"}, "convertedObjects": converted,
		}
		_ = json.NewEncoder(w).Encode(received)
	})
	return mux
}

// TestMain runs the test binary as the process of a webhook if FAULT names one.
func TestMain(m *testing.M) {
	i := slices.IndexFunc(faults(), func(f fault) bool { return f.name == os.Getenv("FAULT") })
	if i < 0 {
		os.Exit(m.Run())
	}
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	must(err)
	config.QPS = -1
	s := &server{
		isFixed: os.Getenv("FIXED") == "true", client: kubernetes.NewForConfigOrDie(config),
		tls:  &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return loadCertificate() }},
		stop: func(server *http.Server) { _ = server.Shutdown(context.Background()) },
	}
	faults()[i].serve(s)
	server := &http.Server{Addr: "127.0.0.1:" + os.Getenv("PORT"), Handler: faults()[i].handler(s), TLSConfig: s.tls}
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	go func() { _ = server.ListenAndServeTLS("", "") }() // ends with the process
	if faults()[i].bare == "" {
		runController(ctx, config)
	}
	<-ctx.Done()
	s.stop(server)
}

func loadCertificate() (*tls.Certificate, error) {
	pair, err := tls.LoadX509KeyPair(os.Getenv("CERTS")+"/tls.crt", os.Getenv("CERTS")+"/tls.key")
	return &pair, err
}

// must ends the process of a webhook after an error.
func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func skipIfShort(t *testing.T, reason string) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: " + reason)
	}
}
