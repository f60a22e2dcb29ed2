package webhook_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

const notesService = `---
{apiVersion: v1, kind: Service, metadata: {name: notes, namespace: shop}, spec: {selector: {app: notes}, ports: [{port: 443}]}}
---
apiVersion: v1
kind: Pod
metadata: {name: notes, namespace: shop, labels: {app: notes}}
spec: {containers: [{name: notes, image: notes}]}
`

// notesBehind returns the CRD of notes with its Service, and some fields in the reference to that.
func notesBehind(service string) string {
	return checktest.With(notesCRD, "metadata: {annotations: {cert-manager.io/inject-ca-from: shop/notes}}",
		conversionAt("path: /, "+service)) + administrator + notesService
}

// conversionAt returns a patch for notesCRD that names a Service.
func conversionAt(service string) string {
	return "spec: {conversion: {webhook: {clientConfig: {url: null, service: {" + service + "}}}}}"
}

// patchConversion merges JSON into the clientConfig of the stored CRD of notes.
func patchConversion(client *kubernetes.Clientset, patch string) error {
	body := `{"spec": {"conversion": {"webhook": {"clientConfig": ` + patch + "}}}}"
	return client.RESTClient().Patch(types.MergePatchType).
		AbsPath("/apis/apiextensions.k8s.io/v1/customresourcedefinitions/notes.example.com").
		Body([]byte(body)).Do(context.Background()).Error()
}

// converting answers ConversionReviews. The check reports an error.
func converting(w http.ResponseWriter, r *http.Request) { _ = convert(w, r) }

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
			p := project{
				manifests: notesBehind(test.written), handler: http.HandlerFunc(converting),
				start: func(client *kubernetes.Clientset) error {
					return patchConversion(client, `{"service": `+test.patch+"}")
				},
				focus: "contract.(registration|round-trip.answers)", inputs: 1,
			}
			wantMatches(t, text(p.check(t)), map[string]int{
				"^(FAIL|WARN)": test.failures,
				`^FAIL contract.registration.service-reachable notes.example.com \(conversion\)\n.*` +
					"spec.conversion.webhook.clientConfig.service.port: .* does not have the port 9443": test.failures,
			})
		})
	}
}

func TestConversionOfAnotherServerGetsAWarning(t *testing.T) {
	t.Parallel()
	for workload, want := range map[string]string{"notes": "FAIL", "operator": "WARN"} {
		o := operator{more: notesBehind("name: notes, namespace: shop, port: 9443")}.options(t)
		o.Focus, o.Workload = "contract.registration.service-reachable", workload
		wantMatches(t, text(check(t, o)), map[string]int{"^(FAIL|WARN)": 1, "^" + want + ".*notes.example.com": 1})
	}
}

// TestFailedConversionLeavesNoObject has a conversion that works only toward the storage version. The API
// server then stores a new object, and fails to convert it for the response.
func TestFailedConversionLeavesNoObject(t *testing.T) {
	t.Parallel()
	const note = "{apiVersion: example.com/v2, kind: Note, metadata: {name: a, namespace: default}}"
	const fails = "create: blue.yaml, expect: {error: {code: 500}}"
	p := project{manifests: notesCRD + administrator, samples: note, inputs: 1}
	p.cases = "{name: first, " + fails + "}, {name: second, " + fails + "}"
	p.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		review, _ := io.ReadAll(r.Body)
		if bytes.Contains(review, []byte(`"desiredAPIVersion":"example.com/v2"`)) {
			http.Error(w, "not implemented", http.StatusInternalServerError)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(review))
		converting(w, r)
	})
	wantMatches(t, allText(p.check(t)), map[string]int{
		"^FAIL contract.round-trip.answers": 2, "^pass +test/": 2, "already exists|has its name": 0,
		"response: not implemented": 3, "If it needs other objects": 0,
	})
}
