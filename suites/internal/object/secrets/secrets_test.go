package secrets

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

func TestBody(t *testing.T) {
	const (
		data    = `"data":{"a":"c2VzYW1l"}`
		applied = `"metadata":{"annotations":{"applied":"{\"kind\":\"Secret\",\"stringData\":{\"a\":\"sesame\"}}"}}`
		invalid = `Invalid value: \"map[a:sesame]\": not a string`
	)
	patch := base64.StdEncoding.EncodeToString([]byte(`[{"op":"add","path":"/stringData/a","value":"sesame"}]`))
	for name, tt := range map[string]struct {
		body     string
		isSecret bool
		keeps    string
	}{
		"a list":        {body: `{"kind":"SecretList","items":[{"metadata":{"name":"db"},` + data + `}]}`, keeps: `"db"`},
		"a review":      {body: `{"request":{"kind":{"kind":"Secret","version":"v1"},"object":{"kind":"Secret",` + data + `}}}`, keeps: `"v1"`},
		"an annotation": {body: `{"kind":"Secret",` + applied + `}`, keeps: "applied"},
		"a typo":        {body: `{"kind":"Secret","metadata":{},"stringdata":{"a":"sesame"}}`, keeps: "stringdata"},
		"a merge patch": {body: `{` + data + `}`, isSecret: true, keeps: `"a"`},
		"a JSON patch":  {body: `[{"op":"add","path":"/data/a","value":"c2VzYW1l"}]`, isSecret: true, keeps: "/data/a"},
		"a response":    {body: `{"response":{"uid":"u","patch":"` + patch + `"}}`, isSecret: true, keeps: `"u"`},
		"an error": {
			body: `{"kind":"Status","message":"patch: ` + invalid + `","details":{"causes":[` +
				`{"reason":"FieldValueInvalid","field":"patch","message":"` + invalid + `"}]}}`,
			isSecret: true, keeps: "patch: Invalid value: not a string",
		},
	} {
		got := Redactor{}.Body(tt.body, tt.isSecret)
		if regexp.MustCompile("c2VzYW1l|sesame|"+patch).MatchString(got) || !strings.Contains(got, tt.keeps) {
			t.Errorf("%s: got %s, want no value, but %s", name, got, tt.keeps)
		}
	}
}

func TestRedactValues(t *testing.T) {
	h := NewRedactor(map[string]any{"kind": "Secret", "data": map[string]any{"a": "cG9zdGdyZXM=", "b": "/w=="},
		"stringData": map[string]any{"pin": int64(8374), "short": "no", "lines": "first \"line\"\nsecond line"}})
	for text, want := range map[string]string{
		"user postgres, cG9zdGdyZXM=":   "user [redacted], [redacted]",
		"pin 8374, port 18374":          "pin [redacted], port 18374",
		"no way":                        "no way",
		`"first \"line\"\nsecond line"`: `"[redacted]\n[redacted]"`,
	} {
		if got := h.Text(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
	// The API server quotes only the object of the request.
	cause := metav1.StatusCause{Type: metav1.CauseTypeFieldValueNotFound, Message: `Not found: "postgres-data"`}
	status := metav1.Status{Message: cause.Message, Details: &metav1.StatusDetails{Causes: []metav1.StatusCause{cause}}}
	if got := h.Status(status, false).Message; got != cause.Message {
		t.Errorf("the message about a pod is %s", got)
	}
}

func TestCopyInRecord(t *testing.T) {
	r := NewRedactor(map[string]any{"kind": "Secret", "stringData": map[string]any{"a": "postgres", "b": "Sesame12"}})
	for text, want := range map[string]string{
		`"postgres", "a:postgres@b"`:    `"[redacted]", "a:[redacted]@b"`,
		`"postgres-data", "a-Sesame12"`: `"postgres-data", "a-[redacted]"`,
	} {
		got := r.Record(decision.Record{Failure: text, Steps: []decision.Step{{Plugin: "PodSecurity", Reason: text}}})
		if got.Failure != want || got.Steps[0].Reason != want {
			t.Errorf("got %s and %s, want %s", got.Failure, got.Steps[0].Reason, want)
		}
	}
}

func TestCopyInAnnotation(t *testing.T) {
	const body = `{"kind":"Secret","metadata":{"annotations":{"copy":"sesame","other":"text"}},"stringData":{"a":"sesame"}}`
	redactor := NewRedactor(map[string]any{"kind": "Secret", "stringData": map[string]any{"a": "sesame"}})
	if got := redactor.Body(body, true); strings.Contains(got, "sesame") || !strings.Contains(got, `"other":"text"`) {
		t.Errorf("got %s", got)
	}
}

func TestValuesThatAreNotUTF8(t *testing.T) {
	const binary, latin1, short = "\x00\x9c\":\"\xff\x02\xfelong-piece\xf0", "open\xe9sesame", "ab\xe9cd"
	data := map[string]any{}
	for _, value := range []string{binary, latin1, short} {
		data[fmt.Sprint("key", len(data))] = base64.StdEncoding.EncodeToString([]byte(value))
	}
	r := NewRedactor(map[string]any{"kind": "Secret", "data": data})
	for text, want := range map[string]string{
		`{"kind":"ConfigMap"}`:           `{"kind":"ConfigMap"}`,
		"a long-piece":                   "a [redacted]",
		binary + " " + latin1:            "[redacted] [redacted]",
		"open\u00e9sesame":               "[redacted]\u00e9[redacted]",
		short + " ab\ufffdcd":            "[redacted] [redacted]",
		`"ab\xe9cd", in JSON ab\ufffdcd`: `"[redacted]", in JSON [redacted]`,
	} {
		if got := r.Text(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestNameOfAnAPIGroupStays(t *testing.T) {
	type object = map[string]any
	r := NewRedactor(
		object{"kind": "Secret", "stringData": object{"user": "postgres", "password": "example.com/sesame"}},
		object{"kind": "CustomResourceDefinition", "spec": object{"group": "postgresql.example.com"}})
	for text, want := range map[string]string{
		"Backup.postgresql.example.com/v1": "Backup.postgresql.example.com/v1",
		"postgres postgresql.example.com":  "[redacted] postgresql.example.com",
		"postgresql.example.compostgres":   "postgresql.example.com[redacted]",
		"postgresql.example.org":           "[redacted]ql.example.org",
		"postgresql.example.com/sesame":    "postgresql.[redacted]",
	} {
		if got := r.Text(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
