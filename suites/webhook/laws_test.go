package webhook_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// This file tests the laws in the comment of package check, mostly with pairs of runs. Packages check and samples
// test the planned variations.

// stores lacks the conversion, and whether v2 is served.
const stores = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: stores.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Store, plural: stores}
  conversion: %s
  versions:
  - name: v1
    served: true
    storage: true
    schema: &schema
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              size: {type: integer}
              copies: {type: integer}
              owner: {type: string}
              tier: {type: string, enum: [plain, replicated]}
              isShared: {type: boolean}
              placement: {type: object, properties: {rack: {type: string}, zone: {type: string}}}
  - {name: v2, served: %t, storage: false, schema: *schema}
`

func store(name, spec string) string {
	return fmt.Sprintf("{apiVersion: example.com/v1, kind: Store, metadata: {name: %s}, spec: {%s}}", name, spec)
}

// creating returns an allowed case for each object.
func creating(objects ...string) (cases []string) {
	for i, object := range objects {
		cases = append(cases, fmt.Sprintf("{name: case-%d, create: %s}", i, object))
	}
	return cases
}

// storeReview is a request with its decoded objects.
type storeReview struct {
	request
	object, old edit.Object
}

func (r storeReview) spec(path ...string) any { return edit.Get(r.object["spec"], path...) }

func decoding(decide func(storeReview) admission.Response) http.Handler {
	return reviewing(func(r request) admission.Response {
		review := storeReview{request: r}
		_ = json.Unmarshal(r.Object.Raw, &review.object) // either can be absent
		_ = json.Unmarshal(r.OldObject.Raw, &review.old)
		return decide(review)
	})
}

// storeRun is a strict check of the webhooks for stores.
type storeRun struct {
	rule           string // a regular expression, without "contract."
	samples, cases []string
	inputs         int    // the default is 1
	resources      string // the default is stores
	selector       string // the namespaceSelector of the validating webhook
	operations     string // the default is all but CONNECT
	// validate returns the message of a denial, or "". mutate and convert return the new object; mutate
	// returns nil to deny a creation.
	validate        func(storeReview) string
	mutate, convert func(edit.Object) edit.Object
	patch           string // a JSON patch for each creation, in place of mutate
	baseline        string
}

// configuration returns the webhook mutate or validate.
func (s storeRun) configuration(name, namespaceSelector string) string {
	return configuration{
		Name: "stores", Webhook: name + ".example.com", IsMutating: name == "mutate",
		Client: "{url: 'https://stores.example.com/" + name + "'}", Namespaces: namespaceSelector,
		Rules: checktest.Rule(cmp.Or(s.operations, "CREATE, UPDATE, DELETE"), "v1, example.com/v1", cmp.Or(s.resources, "stores")),
	}.String()
}

func (s storeRun) options(t *testing.T) webhook.Options {
	manifests, mux := fmt.Sprintf(stores, "{strategy: None}", false), http.NewServeMux()
	if s.convert != nil {
		manifests = fmt.Sprintf(stores, "{strategy: Webhook, webhook: {conversionReviewVersions: [v1], "+
			"clientConfig: {url: 'https://stores.example.com/convert'}}}", true)
		mux.HandleFunc("/convert", s.serveConversion)
	}
	if s.mutate != nil || s.patch != "" {
		manifests += s.configuration("mutate", "{}")
		mux.Handle("/mutate", decoding(func(r storeReview) admission.Response {
			if r.Operation != "CREATE" {
				return admission.Allowed("")
			}
			if s.patch != "" {
				var operations []jsonpatch.Operation
				_ = json.Unmarshal([]byte(s.patch), &operations) // the test fails without a patch
				return admission.Patched("", operations...)
			}
			mutated := s.mutate(r.object)
			if mutated == nil {
				return admission.Denied("no")
			}
			patched, _ := json.Marshal(mutated) // no error for decoded JSON
			return admission.PatchResponseFromRaw(r.Object.Raw, patched)
		}))
	}
	if s.validate != nil {
		manifests += s.configuration("validate", cmp.Or(s.selector, "{}"))
		mux.Handle("/validate", decoding(func(r storeReview) admission.Response {
			denial := s.validate(r)
			return admission.ValidationResponse(denial == "", denial)
		}))
	}
	o := project{
		manifests: manifests, samples: documents(s.samples...), cases: strings.Join(s.cases, ", "), handler: mux,
		focus: "^contract.(" + s.rule + ")$", inputs: cmp.Or(s.inputs, 1),
	}.options(t)
	o.Baseline, o.Strict = s.baseline, true
	return o
}

func (s storeRun) serveConversion(w http.ResponseWriter, r *http.Request) {
	var review edit.Object
	_ = json.NewDecoder(r.Body).Decode(&review) // the API server has encoded it
	object := s.convert(edit.Get(review, "request", "objects", edit.Index(0)).(edit.Object))
	object["apiVersion"] = edit.Get(review, "request", "desiredAPIVersion")
	review["response"] = edit.Object{
		"uid": edit.Get(review, "request", "uid"), "result": edit.Object{"status": "Success"},
		"convertedObjects": []any{object},
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(review) // the check reports a broken response
}

// want checks the ends of the keys: first those of the failures and warnings that the baseline does not accept, in
// alphabetical order, and then those of the gaps.
func (s storeRun) want(t *testing.T, suffixes ...string) reports.Report {
	t.Helper()
	report := check(t, s.options(t))
	got := slices.Sorted(slices.Values(keys(report, reports.LevelFailure, reports.LevelWarning)))
	if !slices.EqualFunc(append(got, gapKeys(report)...), suffixes, strings.HasSuffix) {
		t.Errorf("got the keys %q and the gaps %q, want keys that end in %q\n%s",
			got, gapKeys(report), suffixes, text(report))
	}
	return report
}

// accepted returns the run with a baseline for its findings.
func (s storeRun) accepted(t *testing.T) storeRun {
	t.Helper()
	s.baseline = filepath.Join(t.TempDir(), "baseline.yaml")
	o := s.options(t)
	o.WriteBaseline = true
	report := check(t, o)
	if !slices.ContainsFunc(report.Findings, func(f reports.Finding) bool { return f.Accepted != "" }) {
		t.Fatalf("the baseline accepts nothing:\n%s", text(report))
	}
	return s
}

func denyIf(isDenied bool, message string) string {
	if isDenied {
		return message
	}
	return ""
}

func panicIf(panics bool, message string) string {
	if panics {
		panic(message)
	}
	return ""
}

func TestLawExemptCaseHidesNoCrash(t *testing.T) {
	parallelAndSlow(t)
	for _, checked := range []string{"bob", "eve"} {
		s := storeRun{rule: "answers", inputs: 20, validate: func(r storeReview) string {
			return panicIf(r.spec("owner") == checked && r.spec("size") == nil, "no size")
		}}
		s.cases = creating(store("a", "size: 3, owner: bob"), store("a", "size: 3, owner: eve"))
		s.want(t, "Store -spec.size")
	}
}

// TestLawEachCaseKeepsItsNamespace has a bug that needs both the name and the label of a namespace.
func TestLawEachCaseKeepsItsNamespace(t *testing.T) {
	parallelAndSlow(t)
	const bank = "{apiVersion: v1, kind: Namespace, metadata: {name: bank, labels: {env: %s}}}"
	inBank := "create: " + store("a, namespace: bank", "size: 3, owner: bob")
	for _, ordinary := range []string{"namespace: {labels: {env: prod}}", "setup: [" + fmt.Sprintf(bank, "prod") + "]"} {
		s := storeRun{rule: "answers", inputs: 20, selector: "{matchLabels: {env: prod}}"}
		s.validate = func(r storeReview) string {
			return panicIf(r.Namespace == "bank" && r.old == nil && r.spec("size") == nil, "no size")
		}
		s.cases = []string{
			fmt.Sprintf("{name: ordinary, %s, %s}", ordinary, inBank),
			fmt.Sprintf("{name: plain, %s, expect: skipped}", inBank),
			fmt.Sprintf("{name: dev, setup: [%s], %s, expect: skipped}", fmt.Sprintf(bank, "dev"), inBank),
		}
		s.want(t, "Store -spec.size")
	}
}

func TestLawLoadUsesEachSampleAndCase(t *testing.T) {
	parallelAndSlow(t)
	for _, owner := range []string{"alice", "bob", "carol", "eve"} {
		var mu sync.Mutex
		reviews := map[any]int{} // the API server gives a new object its uid, so only load repeats one
		s := storeRun{rule: "consistent.load", validate: func(r storeReview) string {
			mu.Lock()
			defer mu.Unlock()
			reviews[edit.UIDOf(r.object)]++
			return denyIf(r.spec("owner") == owner && reviews[edit.UIDOf(r.object)] == 30, "busy")
		}}
		s.samples = []string{store("a", "owner: alice"), store("b", "owner: eve")}
		s.cases = creating(store("a", "owner: bob"), store("a", "owner: carol"))
		s.want(t, "concurrent")
	}
}

func TestLawBaselineHoldsForOtherSamples(t *testing.T) {
	t.Parallel()
	s := storeRun{rule: "harmless-update", samples: []string{store("books", "size: 1")}}
	s.validate = func(r storeReview) string {
		if r.spec("owner") != nil {
			return denyIf(r.old != nil, "an owner is final")
		}
		return denyIf(r.old != nil, fmt.Sprintf("store %s/%s of size %v is final", r.Namespace, r.Name, r.spec("size")))
	}
	s = s.accepted(t)
	s.samples = []string{store("store", "size: 2"), store("old-films", "size: 1")}
	s.want(t)
	s.samples = append(s.samples, store("books", "owner: eve"))
	report := s.want(t, "Store#2")
	wantMatches(t, text(report), map[string]int{"another finding has the same baseline key": 1})
}

func TestLawBaselineHoldsForRandomMessages(t *testing.T) {
	parallelAndSlow(t)
	message := func() string { return "see the log for x" + rand.String(20) }
	s := storeRun{rule: "harmless-update|answers", inputs: 10, samples: []string{store("a", ""), store("b", "size: 1")}}
	s.validate = func(r storeReview) string {
		panicIf(r.Operation == "DELETE" && r.Name == "", message())
		return denyIf(r.Operation == "UPDATE", message())
	}
	s.want(t, "delete-collection example.com/v1 Store", "update-annotation example.com/v1 Store")
}

func TestLawEachBypassHasAKey(t *testing.T) {
	parallelAndSlow(t)
	onlyForNew := sets.New("too small")
	s := storeRun{rule: "no-bypass.generated", inputs: 40, samples: []string{store("a", "size: 1, copies: 1")}}
	s.validate = func(r storeReview) string {
		denial := denyIf(r.spec("size") == 0.0, "too small") + denyIf(r.spec("size") == 100.0, "too large") +
			denyIf(r.spec("copies") == 0.0, "no copy")
		return denyIf(r.old == nil || !onlyForNew.Has(denial), denial)
	}
	s = s.accepted(t)
	onlyForNew.Insert("too large", "no copy")
	s.want(t, "update spec.copies", "update spec.size#2")
}

// losing returns a function that drops some fields of spec.placement, and then the struct if it is empty.
func losing(names ...string) func(edit.Object) edit.Object {
	return func(o edit.Object) edit.Object {
		placement, _ := edit.Get(o, "spec", "placement").(edit.Object)
		maps.DeleteFunc(placement, func(name string, _ any) bool { return slices.Contains(names, name) })
		if len(placement) == 0 {
			return edit.Without(o, "spec", "placement")
		}
		return o
	}
}

func TestLawBaselineForALostFieldAcceptsNoNeighbor(t *testing.T) {
	parallelAndSlow(t)
	samples := []string{store("a", "size: 1, placement: {rack: top, zone: north}")}
	s := storeRun{rule: "round-trip", inputs: 40, samples: samples, convert: losing("rack")}
	s.want(t, " spec.placement.rack")
	s.convert = losing("rack", "zone")
	s.want(t, " spec.placement")

	s = storeRun{rule: "preserves", inputs: 40, samples: samples, mutate: losing("rack")}
	s.want(t, " spec.placement.rack")
	s.samples = append(samples, store("exempt", "size: 1, placement: {rack: top, zone: north}"))
	s.mutate = func(o edit.Object) edit.Object {
		if edit.NameOf(o) == "exempt" {
			return o
		}
		return losing("rack", "zone")(o)
	}
	s.want(t, " spec.placement")
}

func deployment(name, labels string) string {
	return fmt.Sprintf("{apiVersion: apps/v1, kind: Deployment, metadata: {name: %s}, spec: {selector: {matchLabels: {%s}}, "+
		"template: {metadata: {labels: {%[2]s}}, spec: {containers: [{name: a, image: a}]}}}}", name, labels)
}

func TestLawPodOfACaseIsChecked(t *testing.T) {
	parallelAndSlow(t)
	s := storeRun{rule: "samples.admitted|answers", resources: "pods, stores", inputs: 30}
	s.cases = creating(deployment("a", "mode: ignore"), deployment("b", "mode: inject"), deployment("c", "mode: reject"))
	s.mutate = func(o edit.Object) edit.Object {
		if edit.Get(o, "metadata", "labels", "mode") != "inject" {
			return o
		}
		panicIf(edit.Get(o, "spec", "initContainers") != nil, "init containers")
		return edit.With(o, "injected", "spec", "hostname")
	}
	s.validate = func(r storeReview) string {
		return denyIf(edit.Get(r.object, "metadata", "labels", "mode") == "reject", "rejected")
	}
	s.want(t, "Pod spec.initContainers", "Pod c-*")
}

func TestLawUpdatedObjectIsChecked(t *testing.T) {
	parallelAndSlow(t)
	old, updated := store("a", "size: 1"), store("a", "size: 1, tier: replicated")
	for _, steps := range []string{
		fmt.Sprintf("setup: [%s], update: %s", old, updated),
		fmt.Sprintf("steps: [{create: %s}, {patch: {apiVersion: example.com/v1, kind: Store, metadata: {name: a}}, "+
			"merge: {spec: {tier: replicated}}}]", old),
	} {
		s := storeRun{rule: "harmless-update|removable", cases: []string{"{name: replicate, " + steps + "}"}}
		onlyLater := func(r storeReview) string { return denyIf(r.old == nil && r.spec("tier") != nil, "too new") }
		s.validate = onlyLater
		s.want(t)
		s.validate = func(r storeReview) string {
			return onlyLater(r) + denyIf(r.object != nil && edit.Get(r.old, "spec", "tier") != nil, "read-only")
		}
		s.want(t, "update-annotation example.com/v1 Store", "finalize example.com/v1 Store")
		s.mutate = func(o edit.Object) edit.Object {
			if edit.Get(o, "spec", "tier") != nil {
				return nil
			}
			return o
		}
		s.want(t, "gap case-update test/replicate")
	}
}

func TestLawShrunkObjectIsAVariation(t *testing.T) {
	parallelAndSlow(t)
	storeRun{
		rule: "answers|harmless-update", samples: []string{store("a", "copies: 1, size: 1")},
		validate: func(r storeReview) string {
			panicIf(r.old == nil && r.spec("size") == nil, "no size")
			return denyIf(r.Operation == "UPDATE", "final")
		},
	}.want(t, "create example.com/v1 Store -spec", "update-annotation example.com/v1 Store")
}
