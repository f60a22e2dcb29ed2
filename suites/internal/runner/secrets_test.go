package runner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
)

func TestRunHidesSecrets(t *testing.T) {
	server, apiTarget := newAPIServer(t)
	server.objects["/secret"] = map[string]any{"kind": "Secret", "data": map[string]any{"a": "c2VzYW1l"}}
	s, err := New(apiTarget, nil)
	if err != nil {
		t.Fatal(err)
	}
	result := Run(t.Context(), s, caseOf(t, "steps: [{http: {path: /secret}, expect: {object: {data: null}}}]"))
	if got := fmt.Sprint(result); strings.Contains(got, "c2VzYW1l") || !strings.Contains(got, "a: [hidden]") {
		t.Errorf("got %s", got)
	}
}

func TestHideSecrets(t *testing.T) {
	const (
		own     = `"metadata":{"namespace":"ns","name":"own"},"data":{"a":"b3du"}`
		other   = `"metadata":{"namespace":"ns","name":"other"},"data":{"a":"c2VzYW1l"}`
		applied = `"metadata":{"annotations":{"applied":"{\"kind\":\"Secret\",\"stringData\":{\"a\":\"sesame\"}}\n"}}`
	)
	review := func(fields string) reports.Step {
		return reports.Step{Calls: []reports.Call{{Review: `{"request":{"oldObject":{"kind":"Secret",` + fields + `}}}`}}}
	}
	for name, step := range map[string]reports.Step{
		"a list":            {Answer: `{"kind":"SecretList","items":[{` + own + `},{` + other + `}]}`},
		"a watch":           {Answer: `{"type":"ADDED","object":{"kind":"Secret",` + other + `}}`},
		"a review":          review(other),
		"another namespace": review(strings.Replace(other, `"ns","name":"other"`, `"kube-system","name":"own"`, 1)),
		"an annotation":     review(applied),
	} {
		create := reports.Step{Request: "POST /api/v1/namespaces/ns/secrets?dryRun=All", Body: "{" + own + "}",
			Answer: `{"kind":"Secret",` + own + "}"}
		result := reports.Result{Transcript: []reports.Step{create, step}}
		hideSecrets(&result)
		got := fmt.Sprint(result.Transcript[1])
		if strings.Contains(got, "c2VzYW1l") || strings.Contains(got, "sesame") || strings.Count(got, "[hidden]") != 1 {
			t.Errorf("%s: got %s", name, got)
		}
		if got := result.Transcript[0].Answer; got != create.Answer {
			t.Errorf("%s: the case's own Secret is %s", name, got)
		}
	}
}
