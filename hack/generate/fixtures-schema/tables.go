package main

import (
	"slices"

	"github.com/invopop/jsonschema"
)

// objectFields are the fields of a step that can name a file instead of an object.
var objectFields = []string{"create", "update", "patch", "delete", "get", "connect", "apply", "raw"}

// addShortForms changes the schema of fixture files into that of users' tables, which test
// webhooks, policies and CRDs. Such tables list no behaviors, and allow short forms such as
// {create: bad.yaml, expect: denied}: see suites/internal/cases/tables.
func addShortForms(document *jsonschema.Schema) {
	document.Title = "Gatehouse table of cases"
	document.Required = []string{"cases"}
	document.Properties.Set("manifests", &jsonschema.Schema{
		Type: "array", Items: &jsonschema.Schema{Type: "string"},
		Description: "Manifests lists files and directories with objects that exist in each case, such as " +
			"CRDs, policies and their params. `FILE#NAME` selects the objects with that name. Missing " +
			"namespaces are added. The default is the manifests in the table's directory, or those of " +
			"`--policies`. `gatehouse webhook` installs no policies or webhook configurations from here, and " +
			"by default only the CRDs in the table's directory.",
	})
	document.Properties.Set("bind", &jsonschema.Schema{
		Type: "boolean",
		Description: "Bind generates a binding for each policy that lacks one, so that the policy applies to " +
			"all requests. If it is `false`, such a policy has no effect. If it is absent, such a policy is an " +
			"error, unless you pass `--bind`.",
	})
	entry, step := document.Definitions["Case"], document.Definitions["Step"]
	entry.Required = nil
	for _, name := range []string{"behaviors", "fault", "faultAt"} {
		document.Properties.Delete(name)
		entry.Properties.Delete(name)
	}
	document.Definitions["Response"].Properties.Delete("write")
	step.Properties.Delete("http")
	step.Properties.Delete("staticFile")
	step.Properties.Delete("staticOrder")
	delete(document.Definitions, "HTTPRequest")
	delete(document.Definitions, "StaticFile")

	file := &jsonschema.Schema{Type: "string", Description: "The path of a file with the object, relative to the table."}
	for _, name := range objectFields {
		field, _ := step.Properties.Get(name)
		field.AnyOf = append(slices.Clone(field.AnyOf), file)
	}
	for _, properties := range []*jsonschema.Schema{document, entry} {
		setup, _ := properties.Properties.Get("setup")
		object := setup.AnyOf[0].Items
		object.AnyOf = append(slices.Clone(object.AnyOf), file)
	}
	expect, _ := step.Properties.Get("expect")
	expect.AnyOf = append(slices.Clone(expect.AnyOf),
		&jsonschema.Schema{Type: "string", Enum: []any{"allowed", "denied", "invalid", "skipped", "answered"}})
	for pair := step.Properties.Oldest(); pair != nil; pair = pair.Next() {
		if _, ok := entry.Properties.Get(pair.Key); !ok {
			entry.Properties.Set(pair.Key, pair.Value)
		}
	}
}
