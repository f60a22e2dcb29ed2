package report

import (
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

func TestWaitsLine(t *testing.T) {
	spent := map[project.Purpose]time.Duration{
		project.ForStart: 2 * time.Second, project.ForCaches: 7500 * time.Millisecond,
		project.ForResponses: time.Second / 2,
	}
	const line = "waited 10.0s: 7.5s for caches, 2.0s for the program to start"
	for _, test := range []struct {
		total          time.Duration
		slowness, want string
	}{
		{19 * time.Second, "", line},
		{20 * time.Second, "", ""},
		{time.Hour, "cacheWait is set", line + "; each wait for caches was a full one, because cacheWait is set"},
	} {
		if got := waitsLine(spent, test.total, test.slowness); got != test.want {
			t.Errorf("for a run of %s: got %q, want %q", test.total, got, test.want)
		}
	}
}
