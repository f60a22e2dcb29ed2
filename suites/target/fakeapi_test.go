package target

import (
	"context"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// TestFakeAPI checks all methods of the target.
func TestFakeAPI(t *testing.T) {
	server, err := Open(t.Context(), Options{Name: FakeAPI})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	client := kubernetes.NewForConfigOrDie(server.RESTConfig())
	if info := server.Info(); info.Name != FakeAPI || !strings.HasPrefix(info.Version, "v1.") {
		t.Errorf("info %+v", info)
	}
	for _, need := range []format.Need{format.NeedHooks, format.NeedAudit, format.NeedRawStore,
		format.NeedRestart} {
		if !server.Abilities().Has(need) {
			t.Errorf("the target does not support %s", need)
		}
	}
	if server.Abilities().Has(format.NeedV1beta1Configurations) {
		t.Error("the target serves removed versions without a need")
	}
	testWebhooks(t, server, client)

	id := createWithAudit(t, server.RESTConfig(), "audited")
	if events, err := server.AuditEvents(t.Context(), id); err != nil || len(events) == 0 ||
		events[len(events)-1].Stage != "ResponseComplete" {
		t.Errorf("events %v, error %v", events, err)
	}
	if text := server.Explain(id); !strings.Contains(text, "CREATE configmaps default/audited") {
		t.Errorf("the explanation is %q", text)
	}
	if text := server.Explain("unknown"); text != "" {
		t.Errorf("the explanation of an unknown request is %q", text)
	}
	if err := server.StoreRaw(t.Context(),
		[]byte(`{"apiVersion":"admissionregistration.k8s.io/v1","kind":"ValidatingWebhookConfiguration","metadata":{"name":"raw"},
		"webhooks":[{"name":"a.example.com","sideEffects":"Some","admissionReviewVersions":["v1"],"clientConfig":{"url":"https://127.0.0.1:1/"}}]}`)); err != nil {
		t.Error(err)
	}
	if err := server.Restart(t.Context(), "ByName"); err == nil || !strings.Contains(err.Error(), "1.38") {
		t.Errorf("a restart with a staticOrder: got %v, want an error that names the version", err)
	}
	if err := server.Restart(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
	stored, err := client.AdmissionregistrationV1().ValidatingWebhookConfigurations().Get(t.Context(), "raw",
		metav1.GetOptions{})
	if err != nil || *stored.Webhooks[0].SideEffects != "Some" {
		t.Errorf("stored past the API: %v, error %v", stored, err)
	}
}

func TestFakeAPIWithRemovedVersions(t *testing.T) {
	server, err := Open(t.Context(), Options{Name: FakeAPI, Needs: sets.New(format.NeedLegacyWorkloads)})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	if !server.Abilities().HasAll(format.NeedLegacyWorkloads, format.NeedV1beta1Configurations,
		format.NeedHooks) {
		t.Errorf("the target supports %v", server.Abilities().UnsortedList())
	}
	client := kubernetes.NewForConfigOrDie(server.RESTConfig())
	for need, has := range map[format.Need]func(context.Context, kubernetes.Interface) (bool, error){
		format.NeedLegacyWorkloads: hasLegacyWorkloads, format.NeedV1beta1Configurations: hasV1beta1Configurations,
	} {
		if served, err := has(t.Context(), client); err != nil || !served {
			t.Errorf("%s by discovery: %t, error %v", need, served, err)
		}
	}
}
