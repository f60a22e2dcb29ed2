package webhook_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// requiring returns a webhook that denies a ConfigMap without one of some keys, with the message for
// that key.
func requiring(messages map[string]string) func(context.Context, *rest.Config) (http.Handler, error) {
	return project{review: func(r request) admission.Response {
		var object corev1.ConfigMap
		_ = json.Unmarshal(r.Object.Raw, &object) // it then lacks each key
		for _, key := range []string{"a", "b", "c", "d"} {
			if _, has := object.Data[key]; !has && messages[key] != "" {
				return admission.Denied(messages[key])
			}
		}
		return admission.Allowed("")
	}}.serve
}

func TestUpdateTable(t *testing.T) {
	parallelAndSlow(t)
	o := project{samples: configMap("sky", "a: x, b: x, c: x, d: x")}.options(t)
	o.Tests, o.Inputs = []string{beside(o, "tables")}, 60
	path := filepath.Join(o.Tests[0], "webhook.yaml")
	read := func() string {
		data, _ := os.ReadFile(path) // each caller expects a text
		return string(data)
	}
	update := func(messages map[string]string, wantFailed int, lines map[string]int) {
		t.Helper()
		o.Handler = requiring(messages)
		got, err := webhook.UpdateTable(t.Context(), o)
		if err != nil || got.Failed != wantFailed {
			t.Fatalf("got %+v and the error %v for\n%s", got, err, read())
		}
		wantMatches(t, strings.Join(got.Lines, "\n"), lines)
	}
	messages := map[string]string{"a": "no apple", "b": "no banana", "c": "no cherry"}
	o.Handler = requiring(messages)
	if _, err := webhook.Init(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	edited := strings.NewReplacer("no banana}", "banana} # any wording", "\n", "\r\n").Replace(read())
	if err := os.WriteFile(path, []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}

	messages = map[string]string{"a": "add an apple", "b": "add a banana", "c": "no cherry", "d": "no date"}
	update(messages, 0, map[string]int{
		"^updated .*: add an apple$": 2, "^added without-d-denied: no date$": 1, "^added": 1,
		"banana|cherry": 0, "^wrote ": 1,
	})
	table := read()
	wantMatches(t, table, map[string]int{"add an apple": 2, "banana} # any wording": 1, "no date": 1, "[^\r]\n": 0})

	table = strings.Replace(table, "no date", "no fig", 1)
	if err := os.WriteFile(path, []byte(table), 0o600); err != nil {
		t.Fatal(err)
	}
	messages["d"] = "no fig" // a person has corrected the case, and then the webhook
	update(messages, 0, map[string]int{"checksum": 0, "^did not change ": 1})

	messages["b"], messages["c"] = "add a fruit to https://shop:madeUp8Qw2@example.com", ""
	own := "cases: [{name: own, create: ../blue.yaml, expect: denied}]"
	if err := os.WriteFile(filepath.Join(o.Tests[0], "own.yaml"), []byte(own), 0o600); err != nil {
		t.Fatal(err)
	}
	update(messages, 3, map[string]int{
		"^FAIL .* not as init wrote it; .*add a fruit to .*redacted": 1, "madeUp": 0,
		"^FAIL .*webhook.yaml:.* not get the outcome": 1,
		"^FAIL own .*own.yaml:1":                      1, "^found nothing new": 1, "^did not change ": 1,
	})

	o.Handler = func(context.Context, *rest.Config) (http.Handler, error) { return nil, errors.New("no start") }
	if _, err := webhook.UpdateTable(t.Context(), o); err == nil {
		t.Error("got no error for a webhook that does not start")
	}
	if files, _ := os.ReadDir(o.Tests[0]); read() != table || len(files) != 2 {
		t.Errorf("got the files %v, and the table\n%s", files, read())
	}
}

func TestInitNamesAKindWithoutADenial(t *testing.T) {
	t.Parallel()
	for message, remarks := range map[string]int{"": 1, "no apple": 0} {
		o := project{samples: configMap("sky", "a: x")}.options(t)
		o.Tests, o.Inputs = []string{beside(o, "tables")}, 20
		o.Handler = requiring(map[string]string{"a": message})
		lines, err := webhook.Init(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		wantMatches(t, strings.Join(lines, "\n"), map[string]int{"wrote no denial for ConfigMap": remarks})
	}
}
