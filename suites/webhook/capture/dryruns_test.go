package capture

import (
	"net/http"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

// Controllers in the webhook's process may change a sample at any time.
func TestDryRunAfterConflict(t *testing.T) {
	ctx := t.Context()
	server, err := target.Open(ctx, target.Options{Name: target.FakeAPI})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	api, err := newAPIClient(server)
	if err != nil {
		t.Fatal(err)
	}
	const path = "/api/v1/namespaces/default"
	outdated, err := api.doOK(ctx, http.MethodGet, path, nil)
	if err != nil {
		t.Fatal(err)
	}
	setAnnotation(outdated.object)
	if _, err := api.doOK(ctx, http.MethodPut, path, outdated.object); err != nil {
		t.Fatal(err)
	}
	update := newUpdate(path, Varied, sample.Variation{Object: outdated.object})
	if err := update.send(ctx, api, 7); err != nil {
		t.Fatal(err)
	}
	if want := "gatehouse-7-1"; update.manager != want {
		t.Errorf("the field manager is %q, want %q for the second attempt", update.manager, want)
	}
}
