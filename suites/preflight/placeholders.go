package preflight

import (
	"context"
	"encoding/base64"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
)

// This file handles values that another tool fills in before a cluster gets them.

var (
	// variable matches a variable without a value, or what SOPS has encrypted.
	variable = regexp.MustCompile(`\$\{[^{}]+\}|^ENC\[.*\]$`)
	// placeholder also matches the action of a template.
	placeholder = regexp.MustCompile(variable.String() + `|\{\{.+?\}\}`)
)

// decrypt removes the metadata of SOPS from an object, and reports whether it had them. It gives a Secret values
// that are valid for each type.
func decrypt(o manifest.Object) bool {
	if _, isEncrypted := o.Object["sops"].(map[string]any); !isEncrypted {
		return false
	}
	delete(o.Object, "sops")
	const value = "{}"
	for field, replacement := range map[string]string{
		"data": base64.StdEncoding.EncodeToString([]byte(value)), "stringData": value,
	} {
		values, _ := o.Object[field].(map[string]any)
		for key, written := range values {
			if text, _ := written.(string); secrets.Is(o.Object) && strings.HasPrefix(text, "ENC[") {
				values[key] = replacement
			}
		}
	}
	return true
}

// placeholdersIn returns those in a value of the object. A long text, such as a script or a dashboard, has its
// own syntax. Helm has rendered the templates in its output.
func (s *submission) placeholdersIn(value any) []string {
	const maxLength = 256
	text, _ := value.(string)
	switch {
	case len(text) > maxLength || strings.Contains(text, "\n"):
		return nil
	case isFromHelm(s.Object):
		return variable.FindAllString(text, -1)
	}
	return placeholder.FindAllString(text, -1)
}

// strip returns a copy of a value of the object without the fields and items that have placeholders, and these.
func (s *submission) strip(value any) (stripped any, found []string) {
	switch value := value.(type) {
	case map[string]any:
		fields := map[string]any{}
		for name, inner := range value {
			own := slices.Concat(s.placeholdersIn(name), s.placeholdersIn(inner))
			if own == nil {
				fields[name], own = s.strip(inner)
			}
			found = append(found, own...)
		}
		return fields, found
	case []any:
		items := []any{}
		for _, inner := range value {
			own := s.placeholdersIn(inner)
			if own == nil {
				inner, own = s.strip(inner)
				items = append(items, inner)
			}
			found = append(found, own...)
		}
		return items, found
	}
	return value, nil
}

// hasPlaceholderIn reports whether a message quotes a placeholder of the object.
func (s *submission) hasPlaceholderIn(message string) bool {
	_, found := s.strip(s.Unstructured.Object)
	return slices.ContainsFunc(found, func(text string) bool { return strings.Contains(message, text) })
}

// sendWithoutPlaceholders returns the problems that a rejected object has without its placeholders, or nil if it
// has none of these. Not each error names its field.
func (c *checker) sendWithoutPlaceholders(ctx context.Context, s *submission) sets.Set[problem] {
	content, found := s.strip(s.Unstructured.Object)
	if len(found) == 0 {
		return nil
	}
	o := s.Object
	o.Unstructured = &unstructured.Unstructured{Object: content.(map[string]any)}
	o.SetNamespace(s.GetNamespace())
	o.SetName(placeholder.ReplaceAllString(s.GetName(), "placeholder"))
	_, a := c.asUser(func() (manifest.Result, error) { return c.load(ctx, o, c.methodOf(o)) })
	if a.err == nil {
		return sets.New[problem]()
	}
	return sets.New(problemsOf(a.err, unhidden)...)
}

// isOpen reports whether a problem may be gone when the placeholders of the object have their values.
func (s *submission) isOpen(p problem) bool {
	quotesOne := p.isField && s.hasPlaceholderIn(p.message)
	return quotesOne || s.withoutPlaceholders != nil && !s.withoutPlaceholders.Has(p)
}

// leaveOpen records that the answer for a rule depends on placeholders.
func (s *submission) leaveOpen(rule string) {
	_, found := s.strip(s.Unstructured.Object)
	gap := reports.Gap{
		Key: "templates", Reason: "it is rejected where a template or SOPS fills in a value",
		Remedy: "Check the output of the tool that renders it.",
	}
	if slices.ContainsFunc(found, func(text string) bool { return strings.HasPrefix(text, "$") }) {
		gap = reports.Gap{
			Key: "variables", Reason: "it is rejected at a field with a variable that has no value",
			Remedy: "Set the variable with --var NAME=VALUE.",
		}
	}
	if rule == ruleObjects {
		s.isAnswered, s.unlessAnswered = false, gap
	} else {
		item := reports.Item{Kind: "pod", Name: s.ID().String(), Position: s.Position}
		s.omissions = append(s.omissions, omission{item, gap})
	}
}
