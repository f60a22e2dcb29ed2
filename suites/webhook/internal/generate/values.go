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
	References []string
	Conditions []string
	Implied    []string
	Metadata   []edit.Edits
	Pod        []edit.Edits
	Kinds      map[string][]edit.Edits
}

// namedValues lists the values to try in string fields whose names end in one of Names.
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

// isImplied reports whether values.yaml says that a field is always set. parent is the name of the
// struct that has it.
func isImplied(parent, name string) bool {
	return slices.Contains(table().Implied, name) || slices.Contains(table().Implied, parent+"."+name)
}

// Domain is the suffix of generated names with dots. The names of most objects may contain dots,
// but the names of volumes and containers may not. So such a name breaks a webhook that, for
// example, names a volume after a Secret.
const Domain = ".example.com"

// IsReference reports whether the path of a string field suggests that it holds the name of another
// object, as secretName and configMapRef.name do.
func IsReference(path edit.Path) bool {
	text := strings.ToLower(strings.Join(path.Field(), ""))
	for _, suffix := range []string{"names", "name"} {
		text = strings.TrimSuffix(text, suffix)
	}
	return slices.ContainsFunc(table().References, func(end string) bool {
		return strings.HasSuffix(text, end) || strings.HasSuffix(text, end+"s")
	})
}

// mayBeReference is like IsReference, but is also true for the field "name" of a small struct, such
// as {kind, name}. In a larger struct, such as a container, that field names the struct itself.
func mayBeReference(path edit.Path, root *Schema) bool {
	const maxFields = 4
	last := len(path) - 1
	fields := len(edit.SchemaAt(root, path[:last]).Properties)
	return IsReference(path) || (path[last] == "name" && fields > 0 && fields <= maxFields)
}

// IsKnownValid reports whether a generated value is known to be valid, and not just a guess: it
// comes from the schema's enum, or is one of the image names in values.yaml.
func IsKnownValid(value any, schema *Schema) bool {
	text, isText := value.(string)
	if !isText {
		return false
	}
	return (len(schema.Enum) > 0 && text != "") || slices.Contains(wellKnown("image"), value)
}
