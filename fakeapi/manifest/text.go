package manifest

import (
	"fmt"
	"regexp"
	"strings"

	"sigs.k8s.io/yaml"
)

// This file changes the text of documents before they are decoded.

// variable matches ${NAME} and ${NAME:=DEFAULT}. A second dollar sign escapes it.
var variable = regexp.MustCompile(`\$?\$\{([A-Za-z_]\w*)(:?[-=][^{}\n]*)?\}`)

// substitutionIsOff matches the annotation with which an object keeps its variables.
var substitutionIsOff = regexp.MustCompile(regexp.QuoteMeta(fluxPrefix) + `substitute"?: *["']?disabled`)

// substitute fills in the variables of documents, as Flux does. It leaves those without a value or a default as
// they are. Without variables, it changes nothing.
func (p parser) substitute(documents []*Document) error {
	size, values := 0, p.variables
	fill := func(match string) string {
		parts := variable.FindStringSubmatch(match)
		value, isSet := values[parts[1]]
		switch {
		case strings.HasPrefix(match, "$$"):
			return match[1:]
		case !isSet && parts[2] != "" && !p.hasMoreVariables:
			return strings.TrimPrefix(parts[2], ":")[1:]
		case !isSet || size > MaxExpansion:
			return match
		}
		size += len(value)
		return value
	}
	for _, d := range documents {
		if values != nil && !substitutionIsOff.MatchString(d.Text) {
			d.Text = variable.ReplaceAllStringFunc(d.Text, fill)
		}
	}
	if size > MaxExpansion {
		return fmt.Errorf("the values of the variables: %w", TooLargeError(MaxExpansion))
	}
	return nil
}

var (
	// placeholder matches an action of a template, or a variable.
	placeholder = regexp.MustCompile(`\{\{.*?\}\}|\$\{[^{}\n]*\}`)
	// controlLine matches a line that has only an action of Go's templates or of Jinja.
	controlLine = regexp.MustCompile(`(?m)^\s*\{(\{-? *(if|range|with|end|define|include)\b|%)`)
)

// isTemplate reports whether a text that is not valid YAML may become valid when a tool renders it.
func isTemplate(text string) bool {
	if controlLine.MatchString(text) {
		return true
	}
	if !placeholder.MatchString(text) {
		return false
	}
	filled := []byte(placeholder.ReplaceAllString(text, "x"))
	if CheckYAML("", filled) != nil {
		return false
	}
	_, err := yaml.YAMLToJSON(filled)
	return err == nil
}

// omitSchemas removes the schemas from the definitions among documents, if they are written as kubectl prints them.
// They are most of the text of a cluster.
func omitSchemas(documents []*Document) {
	for _, d := range documents {
		if !strings.Contains("\n"+d.Text, "\nkind: CustomResourceDefinition\n") {
			continue
		}
		var kept strings.Builder
		inner := "" // the beginning of the lines of the current schema
		for line := range strings.Lines(d.Text) {
			rest := strings.TrimLeft(line, " ")
			if inner != "" && (strings.HasPrefix(line, inner) || rest == "\n") {
				continue
			}
			inner = ""
			if rest == "openAPIV3Schema:\n" {
				inner = line[:len(line)-len(rest)] + " "
			}
			kept.WriteString(line)
		}
		hasAliases := strings.Contains(kept.String(), " *") // their anchors may be gone
		if kept.Len() < len(d.Text) && !hasAliases {
			d.whole, d.Text = d.Text, kept.String()
		}
	}
}

// WithSchemas returns the whole object for one that was read with SurveyOptions.OmitsSchemas.
func (o Object) WithSchemas() (Object, error) {
	if o.source == nil || o.source.whole == "" {
		return o, nil
	}
	whole := &Document{Text: o.source.whole, Line: o.source.Line, firstContent: o.source.firstContent}
	if err := prepare(o.File, []*Document{whole}); err != nil {
		return o, err
	}
	objects, err := whole.objects(parser{isLenient: true})
	if err != nil {
		return o, fmt.Errorf("%s: %w", o.Where(), err)
	}
	o.Unstructured, o.source = objects[0].Unstructured, whole
	return o, nil
}
