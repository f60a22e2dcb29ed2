package cases_test

import (
	"net/http"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

func start(t *testing.T, manifestText, caseText string) *undertest.Webhook {
	t.Parallel()
	p := checktest.NewProject(t, manifestText)
	p.Tables = checktest.Tables(t, caseText)
	return checktest.Start(t, p)
}

// creation returns a case that creates a ConfigMap in the namespace default.
func creation(name, expect string) string {
	object := "{apiVersion: v1, kind: ConfigMap, metadata: {name: " + name + ", namespace: default}}"
	return "{name: a, create: " + object + ", expect: " + expect + "}"
}

// storeField changes the stored webhook as a program does.
func storeField(t *testing.T, w *undertest.Webhook, field string) {
	object := checktest.Object(t, checktest.ConfigMaps+field)
	checktest.NoError(t, w.API.Do(t.Context(), http.MethodPatch, w.API.PathOf(object), object).Err())
	checktest.NoError(t, w.Registration.Refresh(t.Context()))
}

const onlyLabeled = "  objectSelector: {matchLabels: {a: b}}"

func TestCaseRunsOnceAndLeavesNothing(t *testing.T) {
	w := start(t, checktest.ConfigMaps, creation("a", "allowed"))
	for range 2 {
		if got := w.Cases.Run(t.Context(), w.Tables.Cases[0]); got.Outcome != reports.Pass {
			t.Errorf("got the outcome %s: %v", got.Outcome, got.Failures)
		}
		checktest.NoError(t, w.Cases.RerunOutdated(t.Context()))
	}
	if got := w.Counts.Calls(w.Manifests.Webhooks[0]); got != 1 {
		t.Errorf("got %d calls, want 1", got)
	}
	if _, err := w.API.Read(t.Context(), checktest.ConfigMap("a")); err == nil {
		t.Error("the object of the case stays")
	}
}

func TestAnsweredAcceptsOnlyADecision(t *testing.T) {
	outcomes := map[string]reports.Outcome{"allow": reports.Pass, "deny": reports.Pass, "crash": reports.Fail}
	for name, want := range outcomes {
		for _, policy := range []string{"Fail", "Ignore"} {
			t.Run(name+" "+policy, func(t *testing.T) {
				w := start(t, checktest.ConfigMaps+"  failurePolicy: "+policy, creation(name, "answered"))
				if got := w.Cases.Run(t.Context(), w.Tables.Cases[0]); got.Outcome != want {
					t.Errorf("got the outcome %s, want %s: %v", got.Outcome, want, got.Failures)
				}
			})
		}
	}
}

func TestOutdatedCaseRunsAgain(t *testing.T) {
	for name, test := range map[string]struct {
		caseText, before, after string
		want                    reports.Outcome
	}{
		"it is skipped now":     {creation("deny", "denied"), "", onlyLabeled, reports.Fail},
		"it is reached now":     {creation("deny", "denied"), onlyLabeled, "", reports.Pass},
		"another field changes": {creation("deny", "denied"), "", "  timeoutSeconds: 5", reports.Pass},
		"its crash stays":       {creation("crash", "allowed"), "", onlyLabeled, reports.Fail},
	} {
		t.Run(name, func(t *testing.T) {
			w := start(t, checktest.ConfigMaps+test.before, test.caseText)
			id := w.Cases.Run(t.Context(), w.Tables.Cases[0]).ID
			storeField(t, w, test.after)
			checktest.NoError(t, w.Cases.RerunOutdated(t.Context()))
			checktest.NoError(t, w.Cases.MarkOutdated(t.Context()))
			if got := w.Cases.ResultOf(id); got.Outcome != test.want || got.Gap.Reason != "" {
				t.Errorf("got the outcome %s and the gap %q, want %s", got.Outcome, got.Gap.Reason, test.want)
			}
		})
	}
}

func TestOutdatedPassIsAGap(t *testing.T) {
	w := start(t, checktest.ConfigMaps, creation("deny", "denied"))
	id := w.Cases.Run(t.Context(), w.Tables.Cases[0]).ID
	storeField(t, w, onlyLabeled)
	checktest.NoError(t, w.Cases.MarkOutdated(t.Context()))
	if w.Cases.ResultOf(id).Gap.Reason == "" {
		t.Error("got no gap")
	}
}
