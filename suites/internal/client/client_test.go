package client

import (
	"net/http"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

func TestLargeResponse(t *testing.T) {
	text := `"` + strings.Repeat("x", manifest.MaxBody) + `"`
	for _, watch := range []bool{false, true} {
		body := strings.NewReader(text)
		if err := (&Response{Code: http.StatusOK}).read(body, watch); err != manifest.TooLargeError(manifest.MaxBody) {
			t.Errorf("watch %t: error %v", watch, err)
		}
	}
}
