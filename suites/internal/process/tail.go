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
	size int // of all that was written
}

// Write implements io.Writer. It never fails.
func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept, t.size = append(t.kept, p...), t.size+len(p)
	if extra := len(t.kept) - tailSize; extra > tailSize { // copy only now and then, so that Write stays fast
		t.kept = append(t.kept[:0], t.kept[extra:]...)
	}
	return len(p), nil
}

// Follow returns a function that returns the kept text that was written after this call.
func (t *Tail) Follow() func() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	offset := t.size
	return func() string { return t.since(offset) }
}

// String returns the kept text, starting with a whole line.
func (t *Tail) String() string { return t.since(0) }

func (t *Tail) since(offset int) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	end := t.kept[max(0, len(t.kept)-(t.size-offset)):]
	if extra := len(end) - tailSize; extra > 0 {
		end = end[extra:]
		if newline := bytes.IndexByte(end, '\n'); newline >= 0 && newline < len(end)-1 {
			end = end[newline+1:]
		}
	}
	return string(end)
}
