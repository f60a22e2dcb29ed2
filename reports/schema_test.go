package reports_test

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

// TestSchemaFitsReports checks that reports are valid according to schema.json. The test of the
// generator checks that schema.json is up to date.
func TestSchemaFitsReports(t *testing.T) {
	schema := compileSchema(t)
	for name, run := range samples.Runs() {
		if name == "hostile" {
			continue // it has an unknown outcome, which the schema rejects
		}
		var out bytes.Buffer
		if err := reports.WriteJSON(&out, reports.New(run)); err != nil {
			t.Fatal(err)
		}
		if err := validateJSON(t, schema, out.Bytes()); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSchemaRejects(t *testing.T) {
	schema := compileSchema(t)
	for name, change := range map[string]func(map[string]any){
		"another version":    func(r map[string]any) { r["schemaVersion"] = 1 },
		"an unknown field":   func(r map[string]any) { r["color"] = "red" },
		"a missing field":    func(r map[string]any) { delete(r, "verdict") },
		"an unknown verdict": func(r map[string]any) { r["verdict"] = "perfect" },
		"cases of no list":   func(r map[string]any) { r["cases"] = map[string]any{} },
	} {
		var report map[string]any
		if err := json.Unmarshal([]byte(samples.JSON(t, reports.New(samples.BadRun()))), &report); err != nil {
			t.Fatal(err)
		}
		change(report)
		data, err := json.Marshal(report)
		if err != nil {
			t.Fatal(err)
		}
		if err := validateJSON(t, schema, data); err == nil {
			t.Errorf("%s: the schema accepts it", name)
		}
	}
}

func compileSchema(t *testing.T) *jsonschema.Schema {
	t.Helper()
	schema, err := jsonschema.NewCompiler().Compile("schema.json")
	if err != nil {
		t.Fatal(err)
	}
	return schema
}

func validateJSON(t *testing.T, schema *jsonschema.Schema, data []byte) error {
	t.Helper()
	document, err := jsonschema.UnmarshalJSON(strings.NewReader(string(data)))
	if err != nil {
		t.Fatal(err)
	}
	return schema.Validate(document)
}
