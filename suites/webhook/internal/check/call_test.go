package check_test

import (
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func TestResponseLimit(t *testing.T) {
	const longestTimeout = 30 * time.Second
	for seconds := int32(1); seconds <= 30; seconds++ {
		h := &installation.Webhook{}
		h.TimeoutSeconds = &seconds
		if got := check.ResponseLimit(h); got <= min(h.Timeout(), longestTimeout-time.Second) || got >= longestTimeout {
			t.Errorf("timeoutSeconds %d: got the limit %s", seconds, got)
		}
	}
}
