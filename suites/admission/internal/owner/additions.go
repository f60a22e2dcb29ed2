package owner

import (
	"context"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// A cluster's own webhooks and policies may add labels, annotations and warnings to any request. On
// an existing cluster, a built-in case therefore checks only the labels, annotations and warnings
// that it can cause itself. This file removes all others before the comparison. The transcript
// keeps them.

// vocabulary holds all YAML keys and values of a case, one on each line, normalized by asWords. If
// the key of a label or an annotation does not occur in it, the cluster must have added that key.
type vocabulary string

func newVocabulary(c *format.LoadedCase) vocabulary {
	var lines []string
	for _, text := range slices.AppendSeq(c.Texts(), maps.Keys(format.Vars{}.CaseLabels())) {
		lines = append(lines, asWords(text))
	}
	return vocabulary(strings.Join(lines, "\n"))
}

// has reports whether the words of a text occur in the fixture, in this order.
func (v vocabulary) has(text string) bool { return strings.Contains(string(v), asWords(text)) }

// betweenWords matches the separators between words: anything but letters and digits, and also
// "~1", the escaped slash in a JSON pointer.
var betweenWords = regexp.MustCompile(`(~1|[^\pL\pN])+`)

// asWords returns the words of a text, with a space before and after each one: "example.com/team"
// becomes " example com team ".
func asWords(text string) string { return betweenWords.ReplaceAllString(" "+text+" ", " ") }

func (b builtinCase) WithoutWarnings(ctx context.Context, e runner.Evidence) *client.Response {
	return withoutWarnings(e.Got, func(warning string) bool { return b.isWarningOfOwner(ctx, e, warning) })
}

// WithoutKeys returns a value without the labels and annotations whose keys do not occur in the case.
func (b builtinCase) WithoutKeys(value any, vars format.Vars) any {
	switch value := value.(type) {
	case []any:
		items := make([]any, len(value))
		for i, item := range value {
			items[i] = b.WithoutKeys(item, vars)
		}
		return items
	case edit.Object:
		fields := maps.Clone(value)
		for name, field := range value {
			fields[name] = b.WithoutKeys(field, vars)
		}
		if metadata, hasMetadata := fields["metadata"].(edit.Object); hasMetadata {
			b.deleteForeignKeys(metadata, vars.Case, "labels")
			b.deleteForeignKeys(metadata, vars.Case, "annotations")
		}
		return fields
	}
	return value
}

func (b builtinCase) deleteForeignKeys(metadata edit.Object, caseName, field string) {
	entries, _ := metadata[field].(edit.Object)
	if len(entries) == 0 {
		return
	}
	maps.DeleteFunc(entries, func(key string, _ any) bool {
		return !b.vocabulary().has(strings.ReplaceAll(key, caseName, "${case}"))
	})
	if len(entries) == 0 {
		delete(metadata, field)
	}
}

// isWarningOfOwner reports whether the cluster's own webhooks or policies can have caused a
// warning. It is false for any warning that the case itself can cause.
func (b builtinCase) isWarningOfOwner(ctx context.Context, e runner.Evidence, warning string) bool {
	if b.mayCause(e, warning) {
		return false
	}
	if _, name := cluster.WebhookOrPolicyIn(warning); name != "" {
		return b.listedWebhookOrPolicy(ctx, warning) != ""
	}
	return len(b.listNames(ctx, "webhookconfigurations", "!"+cluster.RunLabel)) > 0
}

// aboutField matches an API server's warning about a field, such as `spec.foo: deprecated` or
// `unknown field "spec.foo"`. It captures the name of the field, foo.
var aboutField = regexp.MustCompile(`^(?:\S*\.|\w+ field "(?:[^"]*\.)?)(\w+)`)

// mayCause reports whether a warning may be about a request of the case, or come from its webhooks or policies.
func (b builtinCase) mayCause(e runner.Evidence, warning string) bool {
	for _, pattern := range e.Expect.Warnings {
		matches := func(text string, s format.Strictness) bool {
			failures, _ := compare.Warnings([]string{pattern}, []string{text}, s) // the step reports an error
			return len(failures) == 0
		}
		isOnlyWording := matches("", format.Contract)
		if matches(warning, format.Exact) || (matches(warning, format.Contract) && !isOnlyWording) {
			return true
		}
	}
	if (e.Expect.Warned != "" && strings.Contains(warning, e.Expect.Warned)) || b.vocabulary().has(warning) {
		return true
	}
	if field := aboutField.FindStringSubmatch(warning); field != nil && b.vocabulary().has(field[1]) {
		return true
	}
	names, messages := namesAndMessages(e.Sent)
	// Remove the namespace first. Its name contains the name of the case, so it could be mistaken
	// for the name of one of the case's webhooks or policies.
	words := asWords(strings.ReplaceAll(warning, e.Vars.Namespace, ""))
	return slices.ContainsFunc(names, func(name string) bool { return strings.Contains(words, asWords(name)) }) ||
		slices.ContainsFunc(append(messages, warningsOfWebhooks(e.Transcript)...), func(own string) bool {
			return isVersionOf(warning, own)
		})
}

// namesAndMessages returns the names of the webhook configurations, webhooks, policies and bindings
// that a case sent, and the messages in the policies' spec.validations.
func namesAndMessages(sent []format.Object) (names, messages []string) {
	for _, o := range sent {
		if o.Unstructured().GroupVersionKind().Group != admissionregistrationv1.GroupName {
			continue
		}
		object := edit.Object(o)
		names = append(names, namesIn(object)...)
		validations, _ := edit.Path{"spec", "validations"}.Get(object).([]any)
		for _, validation := range validations {
			if message, hasMessage := (edit.Path{"message"}).Get(validation).(string); hasMessage {
				messages = append(messages, message)
			}
		}
	}
	return names, messages
}

// warningsOfWebhooks returns the warnings with which the webhooks of the case have answered so far.
func warningsOfWebhooks(transcript []reports.Step) (warnings []string) {
	for _, step := range transcript {
		for _, call := range step.Calls {
			var review admissionv1.AdmissionReview
			if json.Unmarshal([]byte(call.Response), &review) == nil && review.Response != nil {
				warnings = append(warnings, review.Response.Warnings...)
			}
		}
	}
	return warnings
}

// isVersionOf reports whether warning could be the text original after a server truncated it, or
// added a prefix or a suffix. It ignores punctuation.
func isVersionOf(warning, original string) bool {
	warning, original = asWords(warning), asWords(original)
	if strings.Contains(original, strings.TrimSpace(warning)) {
		return true
	}
	return original != " " && (strings.HasPrefix(warning, original) || strings.HasSuffix(warning, original))
}

// withoutWarnings returns a copy of a response without some warnings and their headers.
func withoutWarnings(got *client.Response, isRemoved func(warning string) bool) *client.Response {
	rest := *got
	rest.Warnings = slices.DeleteFunc(slices.Clone(got.Warnings), isRemoved)
	if len(rest.Warnings) == len(got.Warnings) {
		return &rest
	}
	headers, _ := got.Headers["warning"].([]any)
	headers = slices.DeleteFunc(slices.Clone(headers), func(header any) bool {
		text, _ := header.(string)
		parsed, _ := utilnet.ParseWarningHeaders([]string{text}) // an invalid header stays
		return len(parsed) == 1 && !slices.Contains(rest.Warnings, parsed[0].Text)
	})
	rest.Headers = maps.Clone(got.Headers)
	rest.Headers["warning"] = headers
	if len(headers) == 0 {
		delete(rest.Headers, "warning")
	}
	return &rest
}
