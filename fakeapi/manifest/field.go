package manifest

import (
	"regexp"
	"strings"
)

// fieldStep matches a step of a field's path. Only one of its groups is not empty.
var fieldStep = regexp.MustCompile(`\["(.*?)"\]|\['(.*?)'\]|\[([^]]*)\]|([^.[]+)`)

// SplitField returns the field names, map keys and list indexes in a path such as
// spec.containers[0].image. A key in brackets can have quotes, as in CEL: data["tls.crt"], or none,
// as API servers write it: data[tls.crt].
func SplitField(path string) (steps []string) {
	for _, match := range fieldStep.FindAllStringSubmatch(path, -1) {
		steps = append(steps, strings.Join(match[1:], ""))
	}
	return steps
}

// LocateField is like [Object.Locate], for a path in the form that [SplitField] reads.
func (o Object) LocateField(path string) Position { return o.Locate(SplitField(path)...) }
