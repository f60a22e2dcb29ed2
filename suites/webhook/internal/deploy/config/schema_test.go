package config

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/invopop/jsonschema"
	validation "github.com/santhosh-tekuri/jsonschema/v6"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
)

//go:generate go test -run TestSchemaIsUpToDate -update

const schemaFile = "../../../schema.json"

var update = flag.Bool("update", false, "write "+schemaFile)

func TestSchemaIsUpToDate(t *testing.T) {
	r := &jsonschema.Reflector{Anonymous: true, ExpandedStruct: true, Mapper: words}
	if err := r.AddGoComments(reflect.TypeFor[File]().PkgPath(), ".", jsonschema.WithFullComment()); err != nil {
		t.Fatal(err)
	}
	document := r.Reflect(File{})
	document.Title = "Gatehouse webhook check (gatehouse.yaml)"
	document.Not = &jsonschema.Schema{Required: []string{"url", "run"}}
	want, err := json.MarshalIndent(document, "", "  ")
	want = append(want, '\n')
	if err == nil && *update {
		err = os.WriteFile(schemaFile, want, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(schemaFile); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s is out of date (%v): run make generate", schemaFile, err)
	}
}

// words returns the schema of a type with a closed list of values, or nil.
func words(t reflect.Type) *jsonschema.Schema {
	enum, ok := reflect.Zero(t).Interface().(tree.Enum)
	if !ok {
		return nil
	}
	s := &jsonschema.Schema{Type: "string"}
	for _, value := range enum.Values() {
		s.Enum = append(s.Enum, value)
	}
	return s
}

func TestSchema(t *testing.T) {
	schema, err := validation.NewCompiler().Compile(schemaFile)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		text  string
		valid bool
	}{
		{"manifests: [a]\nurl: https://127.0.0.1:1\n", true},
		{"manifests: [a]\nrun: {command: [x], ready: {path: /healthz}}\ntarget: fakeapi\n", true},
		{"manifests: [a]\n", true}, // for webhook.Options.Handler
		{"manifests: [a]\nurl: https://127.0.0.1:1\nrun: {command: [x]}\n", false},
		{"manifests: [a]\nurl: https://127.0.0.1:1\ntarget: kind\n", false},
		{"manifests: [a]\nurl: https://127.0.0.1:1\nsample: {}\n", false},
	} {
		encoded, err := yaml.YAMLToJSON([]byte(test.text))
		if err != nil {
			t.Fatal(err)
		}
		value, err := validation.UnmarshalJSON(bytes.NewReader(encoded))
		if err != nil {
			t.Fatal(err)
		}
		if err := schema.Validate(value); (err == nil) != test.valid {
			t.Errorf("%q: %v", test.text, err)
		}
	}
}

// fieldsOf returns the paths of the fields in a schema, such as run.ready.port.
func fieldsOf(s *jsonschema.Schema, prefix string) (paths []string) {
	for name, field := range s.Properties.FromOldest() {
		if field.Properties == nil {
			paths = append(paths, prefix+name)
		} else {
			paths = append(paths, fieldsOf(field, prefix+name+".")...)
		}
	}
	return paths
}

func TestReferenceListsEachField(t *testing.T) {
	page, err := os.ReadFile("../../../RUNNING.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := bytes.Cut(page, []byte("\n## gatehouse.yaml\n"))
	section, _, _ = bytes.Cut(section, []byte("\n## "))
	var got []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([\\w.]+)` \\|").FindAllSubmatch(section, -1) {
		got = append(got, string(row[1]))
	}
	want := fieldsOf((&jsonschema.Reflector{DoNotReference: true}).Reflect(File{}), "")
	if !slices.Equal(got, want) {
		t.Errorf("the reference lists %q, but the schema has %q", got, want)
	}
}
