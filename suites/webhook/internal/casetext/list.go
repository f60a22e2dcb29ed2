package casetext

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// List is the text of the cases of a table. The zero value is empty.
type List struct {
	strings.Builder
	names []string
}

// Comment adds a comment on one line.
func (l *List) Comment(format string, args ...any) {
	const limit = 200
	text := reports.Shorten(reports.OneLine(fmt.Sprintf(format, args...)), limit)
	fmt.Fprintf(l, "# %s\n", output.Escape(text)) // YAML allows no control characters, even here
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// NewName joins words into a case name that is unique in the list, such as "pod-web" or
// "pod-web-2".
func (l *List) NewName(words ...string) string {
	wanted := strings.Trim(notInNames.ReplaceAllString(strings.ToLower(strings.Join(words, "-")), "-"), "-")
	wanted = cmp.Or(wanted, "case")
	name := wanted
	for i := 2; slices.Contains(l.names, name); i++ {
		name = fmt.Sprint(wanted, "-", i)
	}
	l.names = append(l.names, name)
	return name
}

// Reserve keeps NewName from returning some names.
func (l *List) Reserve(names ...string) { l.names = append(l.names, names...) }

// HasCases reports whether NewName was called.
func (l *List) HasCases() bool { return len(l.names) > 0 }
