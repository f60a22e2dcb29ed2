package process

import (
	"bytes"
	"sync"
)

// tailSize is the size of the kept end of a log, in bytes.
const tailSize = 16 << 10

// Tail is a writer that keeps the last 16 KiB that were written to it. It is safe for concurrent use.
type Tail struct {
	mu   sync.Mutex
	kept []byte
}

// Write implements io.Writer. It never fails.
func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept = append(t.kept, p...)
	if extra := len(t.kept) - tailSize; extra > tailSize { // copy only now and then, so that Write stays fast
		t.kept = append(t.kept[:0], t.kept[extra:]...)
	}
	return len(p), nil
}

// String returns the kept text, starting with a whole line.
func (t *Tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	end := t.kept
	if extra := len(end) - tailSize; extra > 0 {
		end = end[extra:]
		if newline := bytes.IndexByte(end, '\n'); newline >= 0 && newline < len(end)-1 {
			end = end[newline+1:]
		}
	}
	return string(end)
}
