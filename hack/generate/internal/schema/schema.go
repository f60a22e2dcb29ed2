// Package schema contains the common parts of the commands that generate JSON Schemas.
package schema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"reflect"

	"github.com/invopop/jsonschema"
)

// Main is the main function of a generator. It writes schema.json in the working directory.
func Main(name string, generate func() ([]byte, error)) { Write(name, "schema.json", generate) }

// Write writes a schema to a file. On an error, it prints the error after name, the name of the
// command, and exits.
func Write(name, file string, generate func() ([]byte, error)) {
	data, err := generate()
	if err == nil {
		err = os.WriteFile(file, data, 0o644)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}

// Encode returns a schema as indented JSON.
func Encode(s *jsonschema.Schema) ([]byte, error) {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(s); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// Words returns the schema of a string type with a method Values that returns all allowed words. It
// returns nil for any other type.
func Words(t reflect.Type) *jsonschema.Schema {
	words, ok := reflect.Zero(t).Interface().(interface{ Values() []string })
	if !ok || t.Kind() != reflect.String {
		return nil
	}
	s := &jsonschema.Schema{Type: "string"}
	for _, value := range words.Values() {
		s.Enum = append(s.Enum, value)
	}
	return s
}
