package runner

import (
	"strings"
	"testing"
)

func TestUniqueName(t *testing.T) {
	for id, prefix := range map[string]string{
		"area/file/if-needed":  "if-needed-",
		"area/file/UPPER_case": "upper-case-",
		"area/file/2nd":        "c2nd-",
		"area/file/---":        "c-",
		"area/file/a-very-long-name-of-a-case-with-end": "a-very-long-name-of-",
	} {
		a, b := uniqueName(id), uniqueName(id)
		if !strings.HasPrefix(a, prefix) || len(a) > 27 {
			t.Errorf("uniqueName(%q) = %q, want it to begin with %q and be short", id, a, prefix)
		}
		if a == b {
			t.Errorf("uniqueName(%q) twice is %q", id, a)
		}
	}
}
