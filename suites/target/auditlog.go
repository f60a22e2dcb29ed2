package target

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
)

const (
	// auditLogSize is the maximum size, in bytes, of the audit events kept in memory. Events of the
	// oldest requests are dropped first.
	auditLogSize = 32 << 20
	// auditWait is how long AuditEvents waits for a request's last event. The API server writes
	// that event right after the response.
	auditWait = 10 * time.Second
)

// auditLog is a writer that receives audit events, one JSON object a line, and finds the events of
// a request.
type auditLog struct {
	mu       sync.Mutex
	partial  []byte
	requests map[string]*auditedRequest
	order    []*auditedRequest // ordered by first event
	size     int               // bytes of all events
	limit    int               // the maximum of size
}

// auditedRequest holds the events of one request, as they were written.
type auditedRequest struct {
	id     string
	lines  [][]byte
	ended  bool
	end    chan struct{} // closed when ended
	events int           // the total size of lines, in bytes
}

func newAuditLog() *auditLog {
	return &auditLog{requests: map[string]*auditedRequest{}, limit: auditLogSize}
}

// Write receives the API server's standard output, in pieces of any size.
func (l *auditLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for piece := range bytes.Lines(p) {
		if len(l.partial) <= l.limit { // a longer line is cut, so it is not an event
			l.partial = append(l.partial, piece...)
		}
		if piece[len(piece)-1] == '\n' {
			l.add(bytes.TrimSuffix(l.partial, []byte("\n")))
			l.partial = nil
		}
	}
	return len(p), nil
}

// add stores one line with the events of its request. It ignores lines that are not events.
func (l *auditLog) add(line []byte) {
	var event struct {
		AuditID string        `json:"auditID"`
		Stage   auditv1.Stage `json:"stage"`
	}
	if json.Unmarshal(line, &event) != nil || event.AuditID == "" {
		return
	}
	request := l.request(event.AuditID)
	request.lines = append(request.lines, line)
	request.events += len(line)
	l.size += len(line)
	if !request.ended && isLast(event.Stage) {
		request.ended = true
		close(request.end)
	}
	for l.size > l.limit && len(l.order) > 1 {
		oldest := l.order[0]
		l.order = l.order[1:]
		l.size -= oldest.events
		delete(l.requests, oldest.id)
	}
}

// isLast reports whether an event of this stage is the last one of its request.
func isLast(stage auditv1.Stage) bool {
	return stage == auditv1.StageResponseComplete || stage == auditv1.StagePanic
}

// request returns the request with this id, and creates it if necessary.
func (l *auditLog) request(id string) *auditedRequest {
	request, found := l.requests[id]
	if !found {
		request = &auditedRequest{id: id, end: make(chan struct{})}
		l.requests[id] = request
		l.order = append(l.order, request)
	}
	return request
}

// eventsOf waits for the last event of the request and returns all its events.
func (l *auditLog) eventsOf(ctx context.Context, id string) ([]auditv1.Event, error) {
	l.mu.Lock()
	request := l.request(id)
	l.mu.Unlock()

	ctx, cancel := context.WithTimeoutCause(ctx, auditWait,
		fmt.Errorf("the request has not ended within %v", auditWait))
	defer cancel()
	select {
	case <-request.end:
	case <-ctx.Done():
		return nil, fmt.Errorf("audit events of request %s: %w", id, context.Cause(ctx))
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	events := make([]auditv1.Event, len(request.lines))
	for i, line := range request.lines {
		if err := json.Unmarshal(line, &events[i]); err != nil {
			return nil, fmt.Errorf("audit event of request %s: %w", id, err)
		}
	}
	return events, nil
}
