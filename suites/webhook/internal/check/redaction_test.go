package check

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// madeUp is the value of a Secret. Each part of it that is six bytes long has "Qz".
var madeUp = strings.Repeat(`Qz7`, 8) + `\nQz7Qz7`

func newTestRedaction() Redaction {
	secret := Object{"kind": "Secret", "stringData": Object{"a": madeUp, "b": "shop-team"}}
	return NewRedaction(secrets.NewRedactor(secret).OnlyWhole()) // so that a cut value is not recognized
}

// TestFindingIsRedactedBeforeItIsCut moves a value across the places where messages are cut.
func TestFindingIsRedactedBeforeItIsCut(t *testing.T) {
	for length := range 300 {
		text := strings.Repeat("-", length) + madeUp + strings.Repeat("-", 300-length)
		call := &Call{Webhook: &installation.Webhook{}, Request: &admissionv1.AdmissionRequest{}}
		call.Code, call.Body = http.StatusInternalServerError, []byte(text)
		crashed := &Result{Calls: []*Call{call}, Broken: call, Problem: call.Problem()}
		for _, d := range []Diagnostic{
			{Result: crashed, Message: crashed.Problem},
			{StackTraces: stacktrace.Find("panic: " + text + "\nmain.f()\n\t/a/b.go:7\n")},
			Diagnostic{}.Quoting(edit.Change{Path: edit.Path{"a"}, New: text}),
			Diagnostic{}.Quoting(edit.Change{Path: edit.Path{"a"}, Old: text + "1", New: text + "2"}),
		} {
			f := newTestRedaction().Finding(Finding{Diagnostic: d})
			if shown := fmt.Sprint(f.Message, f.StackTraces.String(), f.StackTraces.Exception()); shown == "" ||
				strings.Contains(shown, "Qz") {
				t.Fatalf("after %d bytes, got %q", length, shown)
			}
		}
	}
}

func TestChangeOfASecretIsOmitted(t *testing.T) {
	d := Diagnostic{Result: &Result{Step: Creation(Object{"kind": "Secret"})}}
	f := Finding{Diagnostic: d.Quoting(edit.Change{Path: edit.Path{"data", "key"}, New: "unknown to the redactor"})}
	if got := newTestRedaction().Finding(f).Message; got != `data.key is added: "redacted"` {
		t.Errorf("got %q", got)
	}
}

func TestOnlyTheKeyPartIsRedacted(t *testing.T) {
	f := Finding{Key: "shop-team.example.com Pod metadata.labels.shop-team"}
	f.KeyPart = "Pod metadata.labels.shop-team"
	if got := newTestRedaction().Finding(f).Key; got != "shop-team.example.com Pod metadata.labels.[redacted]" {
		t.Errorf("got %q", got)
	}
}
