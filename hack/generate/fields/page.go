package main

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/invopop/jsonschema"
)

// page is a Markdown page that is being written.
type page struct {
	text  []byte
	enums map[string]enum
}

// file is a kind of YAML file whose types a page describes.
type file struct {
	schema *jsonschema.Schema
	// heading is that of the top-level fields, and level is the ## of the other sections.
	heading, level string
	// types are the types that need a section, in order. Each link to a new type adds it.
	types []string
	// paths maps types to their dotted paths, such as run.ready. If it is nil, no paths are shown.
	paths map[string]string
}

func (p *page) printf(format string, args ...any) { p.text = fmt.Appendf(p.text, format, args...) }

// writeFile writes a section for the top level of a file, and one for each type that it uses.
func (p *page) writeFile(f file) {
	p.printf("\n## %s\n\n", f.heading)
	p.writeFields(&f, f.schema, "The file", "")
	for i := 0; i < len(f.types); i++ { // the list grows
		name := f.types[i]
		switch definition := f.schema.Definitions[name]; {
		case definition == nil:
			p.printf("\n%s %s\n\n", f.level, name)
			p.writeValues(p.enums[name])
		case f.paths != nil:
			p.printf("\n%s %s\n\n", f.level, f.paths[name])
			p.writeFields(&f, definition, code(f.paths[name]), f.paths[name]+".")
		default:
			p.printf("\n%s %s\n\n", f.level, name)
			p.writeFields(&f, definition, name, "")
		}
	}
}

// writeFields writes the description and the fields of a type. subject replaces its Go name.
func (p *page) writeFields(f *file, s *jsonschema.Schema, subject, prefix string) {
	summary, _, _ := strings.Cut(s.Description, "\n\n")
	p.printf("%s\n\n| Field | Type | Description |\n|---|---|---|\n", sentences(subject, summary))
	for name, field := range s.Properties.FromOldest() {
		if f.paths != nil && field.Ref != "" {
			f.paths[path.Base(field.Ref)] = prefix + name
		}
		typeName := p.typeOf(f, field)
		if slices.Contains(s.Required, name) {
			typeName += ", required"
		}
		p.writeRow(code(prefix+name), typeName, sentences(code(name), field.Description))
	}
	if _, section, ok := strings.Cut(s.Description, "\n# "); ok {
		p.printf("\n%s %s\n", f.level, escape(section))
	}
}

func (p *page) writeValues(e enum) {
	p.printf("%s\n\n| Value | Description |\n|---|---|\n", sentences("Each value", e.comment))
	for _, value := range e.values {
		p.writeRow(code(value), sentences(code(value), e.comments[value]))
	}
}

func (p *page) writeRow(cells ...string) {
	for _, cell := range cells {
		p.printf("| %s ", strings.ReplaceAll(cell, "|", `\|`)) // also within backquotes
	}
	p.printf("|\n")
}

// typeOf returns the type of a value, such as "list of [Step](#step)".
func (p *page) typeOf(f *file, s *jsonschema.Schema) string {
	inner := func(s *jsonschema.Schema) string {
		text := p.typeOf(f, s)
		if strings.Contains(text, " or ") {
			return "(" + text + ")"
		}
		return text
	}
	switch name := path.Base(s.Ref); {
	case s.Ref != "" && f.schema.Definitions[name].Properties != nil:
		return f.link(name)
	case s.Ref != "":
		return p.typeOf(f, f.schema.Definitions[name])
	case s.AnyOf != nil:
		var alternatives []string
		for _, alternative := range s.AnyOf {
			if alternative.Ref != "#/$defs/reference" { // nearly every value can be a ${reference}
				alternatives = append(alternatives, p.typeOf(f, alternative))
			}
		}
		return strings.Join(alternatives, " or ")
	case s.Enum != nil:
		return p.typeOfEnum(f, s.Enum)
	case s.Items != nil:
		return "list of " + inner(s.Items)
	case s.AdditionalProperties != nil:
		return "map of " + inner(s.AdditionalProperties)
	case s.Type == "":
		return "any"
	}
	return s.Type
}

// typeOfEnum returns a link to the enum that explains all the values, or else the values.
func (p *page) typeOfEnum(f *file, values []any) string {
	var words []string
	for _, value := range values {
		words = append(words, fmt.Sprint(value))
	}
	for name, e := range p.enums {
		if slices.Equal(slices.Sorted(slices.Values(e.values)), slices.Sorted(slices.Values(words))) {
			return f.link(name)
		}
	}
	return code(strings.Join(words, "` or `"))
}

// link returns a link to the section of a type, and makes sure that the section will be written.
func (f *file) link(name string) string {
	if !slices.Contains(f.types, name) {
		f.types = append(f.types, name)
	}
	if dotted, ok := f.paths[name]; ok {
		name = dotted
	}
	return fmt.Sprintf("[%s](#%s)", name, strings.ToLower(strings.ReplaceAll(name, ".", "")))
}

func code(text string) string { return "`" + text + "`" }

// sentences returns a Go comment as one line of Markdown, with subject in place of its first word.
func sentences(subject, comment string) string {
	words := strings.Fields(comment)
	if len(words) == 0 {
		return ""
	}
	return subject + " " + escape(strings.Join(words[1:], " "))
}

// special matches a text in backquotes, or a character that GitHub could take for markup.
var special = regexp.MustCompile("`[^`]*`|" + `[\\*_<>\[\]$~&]`)

// escape escapes the special characters of Markdown outside of backquotes.
func escape(text string) string {
	return special.ReplaceAllStringFunc(text, func(match string) string {
		if len(match) > 1 {
			return match
		}
		return `\` + match
	})
}
