package process

import (
	"fmt"
	"strings"
	"testing"
)

func TestTail(t *testing.T) {
	log := &Tail{}
	if log.String() != "" {
		t.Errorf("an empty log is %q", log)
	}
	fmt.Fprint(log, "one\ntwo\n")
	if log.String() != "one\ntwo\n" {
		t.Errorf("a short log is %q", log)
	}
	line := strings.Repeat("x", 99) + "\n"
	for range 10 * keptSize / len(line) {
		fmt.Fprint(log, line)
	}
	fmt.Fprint(log, "last\n")
	got := log.String()
	if len(got) > tailSize || len(got) < tailSize-len(line) || !strings.HasPrefix(got, line) ||
		!strings.HasSuffix(got, line+"last\n") {
		t.Errorf("the end of a long log has %d bytes, begins with %.20q, ends with %q", len(got), got,
			got[len(got)-20:])
	}
	if len(log.kept) > 3*keptSize {
		t.Errorf("%d bytes are kept", len(log.kept))
	}
}

func TestTailHasNoColorCodes(t *testing.T) {
	log := &Tail{}
	fmt.Fprint(log, "\x1b[1;3")
	fmt.Fprint(log, "1mERR\x1b[m [0m")
	if got, want := log.String(), "ERR [0m"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
