package project

import (
	"maps"
	"sync"
	"time"
)

// Purpose says what a run waits for. It completes the sentence "The run waited for ...".
type Purpose string

// The purposes of waits.
const (
	ForStart       Purpose = "the program to start"
	ForShutdown    Purpose = "the program to shut down"
	ForCaches      Purpose = "caches"
	ForControllers Purpose = "controllers"
	ForStackTraces Purpose = "stack traces"
	ForSideEffects Purpose = "side effects"
	ForWebhooks    Purpose = "the program to register its webhooks"
	ForCertificate Purpose = "the program to renew its certificate"
	ForResponses   Purpose = "the webhook's responses"
	ForReactions   Purpose = "the program to react"
)

// ID returns the key of a purpose in report.json.
func (p Purpose) ID() string {
	return map[Purpose]string{
		ForStart: "start", ForShutdown: "shutdown", ForCaches: "caches", ForControllers: "controllers",
		ForStackTraces: "stackTraces", ForSideEffects: "sideEffects", ForWebhooks: "webhooks",
		ForCertificate: "certificate", ForResponses: "responses", ForReactions: "reactions",
	}[p]
}

// Spent is the time that a run has spent waiting. While waits overlap, only the first counts. It is
// safe for concurrent use.
type Spent struct {
	mu        sync.Mutex
	isWaiting bool
	byPurpose map[Purpose]time.Duration
}

// ByPurpose returns the time of the waits that have ended.
func (s *Spent) ByPurpose() map[Purpose]time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.byPurpose)
}

// For returns a copy of w whose waits count for a purpose.
func (w Waits) For(purpose Purpose) Waits {
	w.purpose = purpose
	return w
}

// Begin counts the time until end is called as a wait. Sleep and Until call it.
func (w Waits) Begin() (end func()) {
	s, start := w.Spent, w.Clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isWaiting {
		return func() {}
	}
	s.isWaiting = true
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.isWaiting = false
		s.byPurpose[w.purpose] += w.Clock.Since(start)
	}
}
