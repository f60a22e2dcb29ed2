// Command coverage writes docs/reference/coverage.md, which maps the Kubernetes documentation to the
// tables that cover it. It reads the sources of the behaviors, and documents.yaml.
//
// Usage: coverage FILE
//
// Each API field and each section of the documentation needs a behavior, or a reason why it has no
// behavior. Otherwise, the test of this package fails. The command still succeeds, so that
// hack/upgrade continues after Kubernetes adds a field.
package main

import (
	_ "embed"
	"log"
	"os"
	"path"
	"strings"
	"text/template"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/hack/internal/apireference"
)

//go:embed coverage.tmpl
var layout string

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: coverage FILE")
	}
	c, err := builtinCoverage()
	if err != nil {
		log.Fatal(err)
	}
	for _, problem := range c.problems {
		log.Print(problem)
	}
	text, err := render(c)
	if err != nil {
		log.Fatal(err)
	}
	if err := os.WriteFile(os.Args[1], []byte(text), 0o644); err != nil {
		log.Fatal(err)
	}
}

func builtinCoverage() (*coverage, error) {
	set, err := format.Builtin()
	if err != nil {
		return nil, err
	}
	docs, err := readDocuments()
	if err != nil {
		return nil, err
	}
	return newCoverage(docs, apireference.Entries(), set), nil
}

func render(c *coverage) (string, error) {
	functions := template.FuncMap{
		"anchor": func(title string) string { return strings.ToLower(strings.ReplaceAll(title, " ", "-")) },
		"base":   path.Base,
		"join":   strings.Join,
		"tables": func(id string) []string { return c.tables[id] },
	}
	parsed, err := template.New("coverage").Funcs(functions).Parse(layout)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = parsed.Execute(&text, c)
	return text.String(), err
}
