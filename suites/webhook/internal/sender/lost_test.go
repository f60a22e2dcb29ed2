package sender_test

import (
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func TestLostObjectIsStoredAgain(t *testing.T) {
	w := start(t, checktest.Configuration{Rules: checktest.Rule("UPDATE", "v1", "configmaps")}.String())
	step := check.Annotating(checktest.ConfigMap("a"))
	w.Sender.Prepare(t.Context(), step)
	checktest.NoError(t, w.API.Remove(t.Context(), step.Old))
	if r := w.Sender.Send(t.Context(), step); !r.Allowed() || !r.HasReached() {
		t.Errorf("got the code %d: %s", r.Code, r.Message)
	}
}
