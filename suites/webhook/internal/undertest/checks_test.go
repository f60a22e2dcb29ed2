package undertest

import (
	"net/http"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
)

func TestSecondPassKeepsLastingFailures(t *testing.T) {
	for code, want := range map[int]int{http.StatusInternalServerError: 1, http.StatusNotFound: 0} {
		c := &check.Call{Webhook: &installation.Webhook{}, HTTPResponse: deploy.HTTPResponse{Code: code}}
		var finding check.Finding
		finding.Result = &check.Result{Calls: []*check.Call{c}, Broken: c}
		first := []check.Summary{{Findings: []check.Finding{finding}}}
		if got := withLastingFailures([]check.Summary{{}}, first)[0].Findings; len(got) != want {
			t.Errorf("code %d: got %d findings, want %d", code, len(got), want)
		}
	}
}
