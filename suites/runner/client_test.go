package runner

import (
	"net/http"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/bounded"
)

func TestLargeResponse(t *testing.T) {
	text := `"` + strings.Repeat("x", bounded.MaxBody) + `"`
	for _, watch := range []bool{false, true} {
		body := strings.NewReader(text)
		if err := (&answer{code: http.StatusOK}).read(body, watch); err != bounded.TooLargeError(bounded.MaxBody) {
			t.Errorf("watch %t: error %v", watch, err)
		}
	}
}
