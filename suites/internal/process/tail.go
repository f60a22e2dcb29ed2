package process

import (
	"cmp"
	"io"
	"regexp"
	"strings"
	"sync"
)

// keptSize is how many bytes at the end of a log a Tail keeps. tailSize is how many of them
// messages and reports show.
const keptSize, tailSize = 1 << 20, 16 << 10

// Tail is a writer that keeps the last MiB that was written to it. It returns that text without
// color codes. It is safe for concurrent use.
type Tail struct {
	mu   sync.Mutex
	kept []byte
	size int // of all that was written
	copy io.Writer
}

// Write implements io.Writer. It never fails.
func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept, t.size = append(t.kept, p...), t.size+len(p)
	if t.copy != nil {
		_, _ = t.copy.Write(p) // the process must not fail for it
	}
	if extra := len(t.kept) - keptSize; extra > keptSize { // copy only now and then, so that Write stays fast
		t.kept = append(t.kept[:0], t.kept[extra:]...)
	}
	return len(p), nil
}

// CopyTo writes the kept text to w, and from then on all that the Tail gets.
func (t *Tail) CopyTo(w io.Writer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.copy = w
	_, _ = w.Write(t.kept) // as in Write
}

// Follow returns a function that returns the kept text that was written after this call.
func (t *Tail) Follow() func() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	offset := t.size
	return func() string { return t.since(offset) }
}

// Kept returns all the text that is kept. Use it to redact before cutting.
func (t *Tail) Kept() string { return t.since(0) }

// String returns the last 16 KiB of the text; see [End].
func (t *Tail) String() string { return End(t.Kept()) }

func (t *Tail) since(offset int) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return WithoutColors(t.kept[max(0, len(t.kept)-(t.size-offset)):])
}

// WithoutColors returns a log without the escape sequences for colors and fonts.
func WithoutColors(log []byte) string { return string(colorCode.ReplaceAll(log, nil)) }

// colorCode matches the escape sequences that set colors and fonts in a terminal.
var colorCode = regexp.MustCompile(`\x1b\[[0-9;:]*m`)

// End returns the last 16 KiB of a log, starting with a whole line.
func End(log string) string {
	if len(log) <= tailSize {
		return log
	}
	end := log[len(log)-tailSize:]
	_, lines, _ := strings.Cut(end, "\n")
	return strings.Clone(cmp.Or(lines, end)) // so that the rest can be freed
}
