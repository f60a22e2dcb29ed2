package undertest_test

import (
	"context"
	"encoding/base64"
	"net/http"
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/registration"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// webhook lets a test write the configurations as a program does.
type webhook struct {
	*undertest.Webhook
	t *testing.T
}

func start(t *testing.T, manifestText string) webhook {
	t.Parallel()
	return webhook{checktest.Start(t, checktest.NewProject(t, manifestText)), t}
}

const configurations = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations/"

// set writes a field of the first webhook in a configuration, as YAML.
func (w webhook) set(configuration, field, value string) {
	w.t.Helper()
	patch, err := yaml.YAMLToJSON([]byte("[{op: add, path: /webhooks/0/" + field + ", value: " + value + "}]"))
	checktest.NoError(w.t, err)
	checktest.NoError(w.t, w.API.Send(w.t.Context(), &client.Request{
		Method: http.MethodPatch, Path: configurations + configuration,
		ContentType: string(types.JSONPatchType), Body: patch,
	}).Err())
}

func (w webhook) delete(configuration string) {
	w.t.Helper()
	checktest.NoError(w.t, w.API.Do(w.t.Context(), http.MethodDelete, configurations+configuration, nil).Err())
}

func (w webhook) isReached() bool {
	return w.Send(w.t.Context(), check.Creation(checktest.ConfigMap("deny"))).Denied()
}

// awaitComplete also returns the time that the manager has waited.
func (w webhook) awaitComplete() (isRewritten bool, took time.Duration) {
	w.t.Helper()
	start := w.Waits.Clock.Now()
	isRewritten, err := w.Registration.AwaitComplete(w.t.Context())
	checktest.NoError(w.t, err)
	return isRewritten, w.Waits.Clock.Since(start)
}

func TestWebhookGetsNoRequestOfTheSetup(t *testing.T) {
	w := start(t, checktest.ConfigMaps)
	if !w.isReached() || !w.API.Create(t.Context(), checktest.ConfigMap("deny")).Succeeded() {
		t.Error("want that the webhook gets the requests of steps, and not those of the setup")
	}
}

func TestStoredWebhookCounts(t *testing.T) {
	issuer, err := certs.NewAuthority("new")
	checktest.NoError(t, err)
	caBundle := base64.StdEncoding.EncodeToString(issuer.PEM())
	for name, test := range map[string]struct {
		field, value string
		rewritten    []string
		isReached    bool
	}{
		"a selector":      {"objectSelector", "{matchLabels: {a: b}}", []string{"objectSelector"}, false},
		"a condition":     {"matchConditions", `[{name: a, expression: "false"}]`, []string{"matchConditions"}, false},
		"other resources": {"rules/0/resources", "[secrets]", []string{"rules"}, false},
		"a timeout":       {"timeoutSeconds", "5", []string{"timeoutSeconds"}, true},
		"a default":       {"timeoutSeconds", "10", nil, true},
		"a new caBundle":  {"clientConfig/caBundle", caBundle, nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := start(t, checktest.ConfigMaps)
			before, isChange := w.Registration.Generation(), test.rewritten != nil
			w.set("test", test.field, test.value)
			isRewritten, took := w.awaitComplete()
			if got := w.Manifests.Webhooks[0].Rewritten; !slices.Equal(got, test.rewritten) || isRewritten != isChange {
				t.Errorf("got the fields %v (%t), want %v", got, isRewritten, test.rewritten)
			}
			if isNew := w.Registration.Generation() != before; isNew != isChange {
				t.Errorf("the generation is new: %t, want %t", isNew, isChange)
			}
			if hasWaited := took >= w.Waits.Quiet; hasWaited != isChange || took >= w.Waits.Rules {
				t.Errorf("it has waited for %s", took)
			}
			if got := w.isReached(); got != test.isReached {
				t.Errorf("the webhook is reached: %t, want %t", got, test.isReached)
			}
		})
	}
}

func TestDeletedWebhookIsNotCalled(t *testing.T) {
	for _, name := range []string{"test", "gatehouse-check-test"} { // the second looks like a copy of the check
		t.Run(name, func(t *testing.T) {
			w := start(t, checktest.Configuration{Name: name}.String())
			w.delete(name)
			checktest.NoError(t, w.Registration.Refresh(t.Context()))
			if w.isReached() || w.Manifests.Webhooks[0].Origin != installation.Deleted {
				t.Error("the webhook does not count as deleted")
			}
		})
	}
}

func TestHistory(t *testing.T) {
	w := start(t, checktest.ConfigMaps)
	create := func(name string) edit.Object {
		object := edit.With(checktest.Object(t, checktest.ConfigMaps), name, "metadata", "name")
		checktest.NoError(t, w.API.Create(t.Context(), object).Err())
		return object
	}
	create("brief")
	w.delete("brief")
	w.Registration.AddOfCase(create("of-a-case"))
	w.set("test", "rules/0/resources", "[secrets]")
	w.set("test", "rules/0/resources", "[configmaps]")
	create("late")
	var history registration.History
	var missed []string
	hasAllEvents := func(ctx context.Context) (_ bool, err error) {
		history, err = w.Registration.History(ctx)
		missed = nil
		for _, h := range history.Missed {
			missed = append(missed, h.Configuration)
		}
		return len(missed) >= 2 && len(history.Rules[w.Manifests.Webhooks[0]]) >= 2, err
	}
	checktest.NoError(t, wait.PollUntilContextTimeout(t.Context(), time.Millisecond, time.Minute, true, hasAllEvents))
	if want := []string{"brief", "late"}; !slices.Equal(missed, want) {
		t.Errorf("got the missed webhooks %v, want %v", missed, want)
	}
	if got := history.Rules[w.Manifests.Webhooks[0]]; len(got) != 2 {
		t.Errorf("got the webhook rules %v, want also the one for secrets", got)
	}
}

func TestVerifyFindsAChangeThatWasTakenBack(t *testing.T) {
	w := start(t, checktest.ConfigMaps)
	checktest.NoError(t, w.Registration.Verify(t.Context()))
	w.set("gatehouse-check-b0000", "rules/0/resources", "[secrets]")
	w.set("gatehouse-check-b0000", "rules/0/resources", "[configmaps]")
	if w.Registration.Verify(t.Context()) == nil {
		t.Error("got no error")
	}
}
