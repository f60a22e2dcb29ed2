// Command webhook-schema writes the JSON Schema of gatehouse.yaml for editors. It reads the Go
// types of package config and their comments. `go generate` runs it in the directory
// suites/webhook.
package main

import (
	"fmt"
	"reflect"

	"github.com/invopop/jsonschema"

	"github.com/gatehouse-dev/gatehouse/hack/generate/internal/schema"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

func main() { schema.Main("webhook-schema", generate) }

// generate returns the schema.
func generate() ([]byte, error) {
	r := &jsonschema.Reflector{Anonymous: true, ExpandedStruct: true, Mapper: schema.Words}
	if err := r.AddGoComments("github.com/gatehouse-dev/gatehouse/suites/webhook", "../internal/deploy/config",
		jsonschema.WithFullComment()); err != nil {
		return nil, fmt.Errorf("read the comments of package config: %w", err)
	}
	document := r.ReflectFromType(reflect.TypeFor[webhook.Config]())
	document.Title = "Gatehouse webhook check (gatehouse.yaml)"
	document.Not = &jsonschema.Schema{Required: []string{"url", "run"}}
	return schema.Encode(document)
}
