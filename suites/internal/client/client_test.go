package client

import (
	"net/http"
	"strings"
	"testing"
)

func TestLargeResponse(t *testing.T) {
	text := `"` + strings.Repeat("x", MaxBody) + `"`
	for _, watch := range []bool{false, true} {
		body := strings.NewReader(text)
		if err := (&Response{Code: http.StatusOK}).read(body, watch); err != errTooLarge {
			t.Errorf("watch %t: error %v", watch, err)
		}
	}
}
