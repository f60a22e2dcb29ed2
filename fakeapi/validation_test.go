package fakeapi_test

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

const boxCRD = `{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition",
"metadata":{"name":"boxes.example.com"},"spec":{"group":"example.com","scope":"Cluster",
"names":{"kind":"Box","plural":"boxes"},"versions":[{"name":"v1","served":true,"storage":true,
"schema":{"openAPIV3Schema":{"type":"object","properties":{"spec":{"type":"object","required":["size"],"properties":{
"size":{"type":"integer","maximum":9,"x-kubernetes-validations":[{"rule":"self >= oldSelf","message":"smaller"}]},
"color":{"type":"string","default":"red","x-kubernetes-validations":[{"rule":"self != 'black'"}]}}}}}}}]}}`

// TestValidationDecisions checks the records of the validation of custom resources.
func TestValidationDecisions(t *testing.T) {
	server := start(t, fakeapi.Options{})
	mustDo(t, server, "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", boxCRD, "application/json")
	const boxes = "/apis/example.com/v1/boxes"
	box := func(spec string) string {
		return `{"apiVersion":"example.com/v1","kind":"Box","metadata":{"name":"a"},"spec":` + spec + `}`
	}
	for _, tt := range []struct{ name, verb, path, body, want string }{
		{"a default", "POST", boxes, box(`{"size":2}`),
			"allowed: spec.color true"},
		{"false", "POST", boxes, box(`{"size":2,"color":"black"}`), "denied: spec.color false"},
		{"another error", "POST", boxes, box(`{"size":10}`), "denied: spec.color true"},
		{"an error that prevents rules", "POST", boxes, box(`{}`), "denied:"},
		{"a transition", "PATCH", boxes + "/a", `{"spec":{"size":1}}`, "denied: spec.color true, spec.size false"},
		{"no validation", "DELETE", boxes + "/a", "", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			contentType := "application/json"
			if tt.verb == "PATCH" {
				contentType = "application/merge-patch+json"
			}
			response := do(t, server, tt.verb, tt.path, tt.body, "Content-Type", contentType)
			var got string
			for _, record := range server.Decisions(response.header.Get("Audit-ID")) {
				for _, step := range record.Steps {
					if step.Plugin != "CustomResourceDefinition" || step.Configuration != "boxes.example.com" {
						continue
					}
					var results []string
					for _, e := range step.Evaluations {
						results = append(results, e.Field+" "+string(e.Result))
					}
					got = strings.TrimSpace(string(step.Outcome) + ": " + strings.Join(results, ", "))
				}
				if text := decision.Explain(record); tt.name == "a transition" &&
					!strings.Contains(text, "CRD boxes.example.com: the object is invalid: spec.size: Invalid value: 1: smaller\n      spec.size:\n        self >= oldSelf: 1 >= 2 is false") {
					t.Errorf("the explanation is\n%s", text)
				}
			}
			if got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
