package program

import (
	"bytes"

	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// lineWriter passes the output of a program to Project.Debugging. It waits for whole lines, because
// Debugging must redact them.
type lineWriter struct {
	project *project.Project
	pending []byte
}

// Write implements io.Writer. It never fails.
func (w *lineWriter) Write(part []byte) (int, error) {
	const maxLine = 1 << 20
	w.pending = append(w.pending, part...)
	end := bytes.LastIndexByte(w.pending, '\n')
	if end < 0 && len(w.pending) > maxLine {
		end = len(w.pending) - 1
	}
	if end >= 0 {
		lines := bytes.TrimSuffix(w.pending[:end+1], []byte("\n"))
		w.project.Debugging(process.WithoutColors(lines))
		w.pending = bytes.Clone(w.pending[end+1:])
	}
	return len(part), nil
}
