package manifest

import (
	"fmt"
	"strings"
)

// Position is a place in a file. Lines and columns are counted from 1.
type Position struct {
	// File is the path of the file, as error messages show it.
	File string `json:"file"`
	// Line is the line; 0 means the whole file.
	Line int `json:"line,omitempty"`
	// Column is the column, in characters; 0 means the whole line.
	Column int `json:"column,omitempty"`
}

// String returns the position in the form file:line:column.
func (p Position) String() string {
	switch {
	case p.Line == 0:
		return p.File
	case p.Column == 0:
		return fmt.Sprintf("%s:%d", p.File, p.Line)
	default:
		return fmt.Sprintf("%s:%d:%d", p.File, p.Line, p.Column)
	}
}

// IsGenerated reports whether the file is standard input or the output of a kustomization.
func (p Position) IsGenerated() bool {
	return p.File == "-" || p.File == "stdin" || strings.HasSuffix(p.File, BuiltSuffix)
}

// BuiltSuffix follows the directory of a kustomization in the name of its output.
const BuiltSuffix = " (built)"
