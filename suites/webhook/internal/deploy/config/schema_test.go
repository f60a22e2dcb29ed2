package config

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"reflect"
	"testing"

	"github.com/invopop/jsonschema"
	validation "github.com/santhosh-tekuri/jsonschema/v6"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
)

//go:generate go test -run TestSchemaIsUpToDate -update

// The reference of fields is made from all schemas, and go generate ./... writes this one last.
//go:generate go -C ../../../../.. run ./hack/generate/fields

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
