package target

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
)

// auditWait is how long AuditEvents waits for a request's last event. The API server writes that event
// right after the response.
const auditWait = 10 * time.Second

// waitForLastEvent calls read until it returns the last event of a request.
func waitForLastEvent(ctx context.Context, auditID string, read func() []auditv1.Event) ([]auditv1.Event, error) {
	ctx, cancel := context.WithTimeout(ctx, auditWait)
	defer cancel()
	var events []auditv1.Event
	pauses := wait.Backoff{Duration: time.Millisecond, Factor: 2, Steps: math.MaxInt}.DelayFunc()
	err := pauses.Until(ctx, true, true, func(context.Context) (bool, error) {
		events = read()
		return slices.ContainsFunc(events, isLast), nil
	})
	if err != nil {
		return nil, fmt.Errorf("audit events of request %s: the last event is missing: %w", auditID, err)
	}
	return events, nil
}

func isLast(e auditv1.Event) bool {
	return e.Stage == auditv1.StageResponseComplete || e.Stage == auditv1.StagePanic
}

// readAuditLog returns the audit events of a recent request from the log files in dir. It reads
// only the end of each file, and doubles that amount with each attempt.
func readAuditLog(ctx context.Context, dir, auditID string) ([]auditv1.Event, error) {
	size := int64(512 << 10)
	return waitForLastEvent(ctx, auditID, func() (events []auditv1.Event) {
		size *= 2
		names, _ := fs.Glob(os.DirFS(dir), "audit*.log") // the pattern is valid
		for _, name := range names {
			for line := range bytes.Lines(endOfFile(filepath.Join(dir, name), size)) {
				var e auditv1.Event
				// The first and the last line may be incomplete.
				if bytes.Contains(line, []byte(auditID)) && json.Unmarshal(line, &e) == nil &&
					string(e.AuditID) == auditID {
					events = append(events, e)
				}
			}
		}
		return events
	})
}

// endOfFile returns up to size bytes from the end of a file. It returns nil if the file cannot be
// opened, as when the API server has just rotated its log.
func endOfFile(path string, size int64) []byte {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	length, _ := file.Seek(0, io.SeekEnd) // 0 after an error
	data := make([]byte, min(size, length))
	n, _ := file.ReadAt(data, length-int64(len(data)))
	return data[:n]
}
