package runner

import (
	"fmt"
	"strings"
	"testing"
)

func TestRunHidesSecrets(t *testing.T) {
	server, apiTarget := newAPIServer(t)
	server.objects["/secret"] = map[string]any{"kind": "Secret", "data": map[string]any{"a": "c2VzYW1l"}}
	s, err := New(apiTarget, nil)
	if err != nil {
		t.Fatal(err)
	}
	result := runFixture(t.Context(), s, caseOf(t, "steps: [{http: {path: /secret}, expect: {object: {data: null}}}]"))
	if got := fmt.Sprint(result); strings.Contains(got, "c2VzYW1l") || !strings.Contains(got, `"a":"redacted"`) {
		t.Errorf("got %s", got)
	}
}

func TestRedactorKnowsPatches(t *testing.T) {
	c := caseOf(t, "steps: [{patch: {apiVersion: v1, kind: Secret, metadata: {name: a}}, merge: {stringData: {a: sesame}}}]")
	if got := Redactor(c).Text("got sesame"); got != "got [redacted]" {
		t.Errorf("got %q", got)
	}
}
