package webhook

import (
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

func TestWaitsLine(t *testing.T) {
	spent := map[project.Purpose]time.Duration{
		project.ForStart: 2 * time.Second, project.ForCaches: 7500 * time.Millisecond, project.ForResponses: time.Second / 2,
	}
	for total, want := range map[time.Duration]string{
		19 * time.Second: "waited 10.0s: 7.5s for caches (cacheWait is set), 2.0s for the program to start",
		20 * time.Second: "",
	} {
		if got := waitsLine(spent, total, "cacheWait is set"); got != want {
			t.Errorf("for a run of %s: got %q, want %q", total, got, want)
		}
	}
}
