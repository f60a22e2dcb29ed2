package target

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
)

func TestReadAuditLog(t *testing.T) {
	dir := t.TempDir()
	event := func(id, stage string) string { return fmt.Sprintf("{\"auditID\":%q,\"stage\":%q}\n", id, stage) }
	others := strings.Repeat(event("other", "ResponseComplete"), 100_000)
	for name, text := range map[string]string{
		"audit-2026.log": event("old", "Panic") + others + event("watch", "ResponseStarted"),
		"audit.log":      event("watch", "ResponseComplete") + event("watch-2", "ResponseStarted") + `{"auditID":"watch-2`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		for id, want := range map[string]int{"old": 1, "watch": 2, "watch-2": 0} {
			if events, err := readAuditLog(t.Context(), dir, id); len(events) != want || (err != nil) != (want == 0) {
				t.Errorf("%s: got %d events and %v, want %d", id, len(events), err, want)
			}
		}
	})
}
