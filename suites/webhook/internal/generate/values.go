package generate

import (
	_ "embed"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

//go:embed values.yaml
var valuesYAML []byte

// values is the content of values.yaml, which explains the fields.
type values struct {
	Strings    []namedValues
	Conditions []string
	Metadata   []edit.Edits
	Pod        []edit.Edits
	Kinds      map[string][]edit.Edits
}

// namedValues are the values for the fields with some names.
type namedValues struct {
	Names  []string
	Values []any
}

var table = sync.OnceValue(func() values {
	var v values
	if err := yaml.UnmarshalStrict(valuesYAML, &v); err != nil {
		panic("generate: values.yaml: " + err.Error()) // a test reads the file
	}
	return v
})

// wellKnown returns the values for a string field whose name suggests a format, or nil.
func wellKnown(name string) []any {
	hasSuffix := func(suffix string) bool { return strings.HasSuffix(strings.ToLower(name), suffix) }
	for _, entry := range table().Strings {
		if slices.ContainsFunc(entry.Names, hasSuffix) {
			return entry.Values
		}
	}
	return nil
}
