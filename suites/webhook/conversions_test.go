package webhook_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

const notesService = `---
{apiVersion: v1, kind: Service, metadata: {name: notes, namespace: shop}, spec: {selector: {app: notes}, ports: [{port: 443}]}}
---
apiVersion: v1
kind: Pod
metadata: {name: notes, namespace: shop, labels: {app: notes}}
spec: {containers: [{name: notes, image: notes}]}
`

// notesBehind returns the CRD of notes, with some fields in the Service of its conversion.
func notesBehind(service string) string {
	return strings.NewReplacer(
		`{url: "https://notes.example.com/"}`, "{service: {path: /, "+service+"}}",
		"{name: notes.example.com}", "{name: notes.example.com, annotations: {cert-manager.io/inject-ca-from: shop/notes}}",
	).Replace(notes) + notesService
}

func TestServiceOfAConversion(t *testing.T) {
	t.Parallel()
	const right, wrong = "name: notes, namespace: shop", "name: notes, namespace: shop, port: 9443"
	for name, test := range map[string]struct {
		written string
		// patch is what the program merges into the Service reference of the stored CRD.
		patch    string
		failures int
	}{
		"right":                    {written: right, patch: "{}"},
		"wrong":                    {written: wrong, patch: "{}", failures: 1},
		"corrected by the program": {written: wrong, patch: `{"port": 443}`},
		"broken by the program":    {written: right, patch: `{"port": 9443}`, failures: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := project(t, nil, map[string]string{
				"gatehouse.yaml": "manifests: [notes.yaml]", "notes.yaml": notesBehind(test.written),
			})
			o.Focus, o.Inputs = "contract.(registration|round-trip.answers)", 1
			o.Handler = func(ctx context.Context, config *rest.Config) (http.Handler, error) {
				patch := `{"spec": {"conversion": {"webhook": {"clientConfig": {"service": ` + test.patch + "}}}}}"
				handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _ = convert(w, r) })
				return handler, kubernetes.NewForConfigOrDie(config).RESTClient().Patch(types.MergePatchType).
					AbsPath("/apis/apiextensions.k8s.io/v1/customresourcedefinitions/notes.example.com").
					Body([]byte(patch)).Do(ctx).Error()
			}
			wantMatches(t, text(checkWithClock(t, o, newFakeClock())), map[string]int{
				"^(FAIL|WARN)": test.failures,
				`^FAIL contract.registration.service-reachable notes.example.com \(conversion\)\n.*` +
					"spec.conversion.webhook.clientConfig.service.port: .* does not have the port 9443": test.failures,
			})
		})
	}
}

func TestConversionOfAnotherServerGetsAWarning(t *testing.T) {
	t.Parallel()
	manifests := notesBehind("name: notes, namespace: shop, port: 9443") + "---" + operator
	for workload, want := range map[string]string{"notes": "FAIL", "operator": "WARN"} {
		o := operatorProject(t, operator, manifests)
		o.Focus, o.Workload = "contract.registration.service-reachable", workload
		wantMatches(t, text(check(t, o)), map[string]int{"^(FAIL|WARN)": 1, "^" + want + ".*notes.example.com": 1})
	}
}

// TestFailedConversionLeavesNoObject has a conversion that works only toward the storage version. The API
// server then stores a new object, and fails to convert it for the response.
func TestFailedConversionLeavesNoObject(t *testing.T) {
	t.Parallel()
	const note = "{apiVersion: example.com/v2, kind: Note, metadata: {name: a, namespace: default}}"
	const fails = "create: note.yaml, expect: {error: {code: 500}}"
	o := project(t, nil, map[string]string{
		"gatehouse.yaml": "{manifests: [notes.yaml], samples: [note.yaml], tests: [test.yaml]}",
		"notes.yaml":     notes, "note.yaml": note,
		"test.yaml": "cases: [{name: first, " + fails + "}, {name: second, " + fails + "}]",
	})
	o.Inputs, o.Handler = 1, serving(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		review, _ := io.ReadAll(r.Body)
		if bytes.Contains(review, []byte(`"desiredAPIVersion":"example.com/v2"`)) {
			http.Error(w, "not implemented", http.StatusInternalServerError)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(review))
		_ = convert(w, r)
	}))
	wantMatches(t, allText(checkWithClock(t, o, newFakeClock())), map[string]int{
		"^FAIL contract.round-trip.answers": 2, "^pass +test/": 2, "already exists|has its name": 0,
		"response: not implemented": 3, "If it needs other objects": 0,
	})
}
