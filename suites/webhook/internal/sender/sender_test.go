package sender_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

func start(t *testing.T, manifestText string) *undertest.Webhook {
	t.Parallel()
	return checktest.Start(t, checktest.NewProject(t, manifestText))
}

func exists(t *testing.T, w *undertest.Webhook, name string) bool {
	_, err := w.API.Read(t.Context(), checktest.ConfigMap(name))
	return err == nil
}

func TestSend(t *testing.T) {
	w := start(t, checktest.ConfigMaps)
	for _, name := range []string{"allow", "deny", "crash"} {
		r := w.Sender.Send(t.Context(), check.Creation(checktest.ConfigMap(name)))
		if r.Allowed() != (name == "allow") || r.Denied() != (name == "deny") || r.HasCrashed() != (name == "crash") {
			t.Errorf("%s: got the code %d: %s", name, r.Code, r.Message)
		}
		if name == "deny" && !strings.Contains(r.Reason(), checktest.Password) {
			t.Errorf("the checks do not see the raw reason: %s", r.Reason())
		}
		r = check.NewRedaction(w.Redactor()).Result(r)
		texts := fmt.Sprintf("%s %s %s %s %s", r.Message, r.Reason(), r.Output, r.Calls[0].Review,
			r.Calls[0].Body)
		if strings.Contains(texts, checktest.Password) {
			t.Errorf("%s: the password is in %s", name, texts)
		}
	}
	if got := w.Forwarder.TakeRecordedCalls(); len(got) != 1 || edit.NameOf(got[0].Body) != "crash" {
		t.Errorf("got %d recorded results, want the crash", len(got))
	}
}

func TestOnlyTheObjectsOfTheStepExist(t *testing.T) {
	w, configMap := start(t, checktest.ConfigMaps), checktest.ConfigMap
	w.Sender.Prepare(t.Context(), check.Step{Old: configMap("a"), Setup: []edit.Object{configMap("b"), configMap("c")}})
	w.Sender.Prepare(t.Context(), check.Step{Old: configMap("d"), Setup: []edit.Object{configMap("c")}})
	for name, want := range map[string]bool{"a": false, "b": false, "c": true, "d": true} {
		if got := exists(t, w, name); got != want {
			t.Errorf("%s exists: %t, want %t", name, got, want)
		}
	}
}

func TestSideEffectsNeedRealWrites(t *testing.T) {
	for sideEffects, isReal := range map[string]bool{"None": false, "NoneOnDryRun": true} {
		t.Run(sideEffects, func(t *testing.T) {
			w := start(t, checktest.Configuration{SideEffects: sideEffects}.String())
			sample := &check.Sample{Object: checktest.ConfigMap("a")}
			w.Sender.UseSamples(t.Context(), []*check.Sample{sample})
			w.Sender.Send(t.Context(), sample.Creation())
			if got := exists(t, w, "a"); got != isReal {
				t.Errorf("the object is stored: %t, want %t", got, isReal)
			}
			w.Sender.Clear(t.Context())
			if exists(t, w, "a") {
				t.Error("the object stays")
			}
		})
	}
}
