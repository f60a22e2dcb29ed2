package properties

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file checks the messages, warnings and audit annotations in responses.

func messageChecks() []*check.Check {
	const source = "k8s.io/api admission/v1 AdmissionResponse."
	newCheck := func(find func(*check.Result, *check.Call) []check.Diagnostic, rule reports.Rule) *check.Check {
		observe := func(_ *check.Pass, r *check.Result) check.Outcome {
			outcome := check.Join(check.Passed(r), check.Unanswered(r))
			for _, c := range r.Calls {
				for _, f := range find(r, c) {
					f.Result, f.Webhook = r, c.Webhook
					outcome = check.Join(outcome, check.Failed(f))
				}
			}
			return outcome
		}
		return &check.Check{Rule: rule, Scope: check.Inputs, Requests: sendRequests, Observe: observe}
	}
	denials := newCheck(denialProblems, reports.Rule{
		ID: "contract.messages.denials", Level: reports.LevelWarning,
		Statement: "A denial has a message, and its status code is not a server error (5xx).",
		Effect:    "Users do not learn why their request is denied, or clients send it again and again.",
		Fix: "Explain in response.status.message why you deny the request and what would be correct. Omit " +
			"response.status.code, or use one from 400 to 499. If the webhook really had an internal " +
			"error, fix that error.",
		Source: source + "status",
	})
	denials.Expect = isDeliberate
	return []*check.Check{
		newCheck(disclosedSecrets, reports.Rule{
			ID: "contract.messages.secrets", Level: reports.LevelWarning,
			Statement: "Messages, warnings and audit annotations do not contain the values of Secrets.",
			Effect:    "Passwords and keys from Secrets appear in logs and on terminals.",
			Fix:       "Name the key of a Secret, not its value.",
			Source:    source + "status",
		}),
		denials,
		newCheck(warningProblems, reports.Rule{
			ID: "contract.messages.warnings", Level: reports.LevelWarning,
			Statement: "API servers pass each warning on: it has no control characters, and those before it " +
				"fit into 4096 characters if each is cut at 256.",
			Effect: "Users do not see the warning.",
			Fix:    "Write each warning in one line. Combine many similar warnings into one.",
			Source: source + "warnings",
		}),
		newCheck(annotationProblems, reports.Rule{
			ID: "contract.messages.audit-annotations", Level: reports.LevelWarning,
			Statement: "Audit annotations have valid keys and short values.",
			Effect:    "The audit log does not contain what the webhook reports, or grows fast.",
			Fix: "Use at most 63 letters, digits, -, _ and . in a key: the API server adds the webhook's name " +
				"and a slash before it. Put a short text into the value, not an object.",
			Source: source + "auditAnnotations",
		}),
	}
}

func problem(id, format string, args ...any) check.Diagnostic {
	return check.Diagnostic{KeyPart: id, CausePart: id, Message: fmt.Sprintf(format, args...)}
}

func disclosedSecrets(r *check.Result, c *check.Call) []check.Diagnostic {
	if r.Sent["kind"] != "Secret" {
		return nil
	}
	texts := fmt.Sprint(c.Reason(), c.Response.Warnings, c.Response.AuditAnnotations)
	identity := fmt.Sprintln(c.Request.Namespace, c.Request.Name, edit.Get(r.Sent, "metadata", "generateName"))
	data, _ := r.Sent["data"].(object)
	for _, key := range slices.Sorted(maps.Keys(data)) {
		encoded, _ := data[key].(string)
		value, _ := base64.StdEncoding.DecodeString(encoded)
		const minBytes = 6 // a text may contain shorter values by coincidence
		isSecret := len(value) >= minBytes && !strings.Contains(identity, string(value))
		if isSecret && (strings.Contains(texts, string(value)) || strings.Contains(texts, encoded)) {
			return []check.Diagnostic{problem("value", "the response contains the value of data[%s]", key)}
		}
	}
	return nil
}

func denialProblems(r *check.Result, c *check.Call) []check.Diagnostic {
	switch status := c.Status(); {
	case c != r.Denial:
	case strings.TrimSpace(status.Message) == "":
		return []check.Diagnostic{
			problem("message", `the denial has no message: users see only "denied the request without explanation"`),
		}
	case c.HasServerError():
		f := problem("code", "the webhook denies the request with code %d", status.Code)
		f.Reason = status.Message
		return []check.Diagnostic{f}
	}
	return nil
}

// warningProblems finds the warnings that API servers drop. If all together are too long, they cut
// each one, and drop those after the limit; see k8s.io/apiserver/pkg/endpoints/filters.
func warningProblems(_ *check.Result, c *check.Call) []check.Diagnostic {
	const maxTotal, cutAt = 4096, 256 // characters
	var found []check.Diagnostic
	seen, total, totalIfCut := sets.New(""), 0, 0
	for i, warning := range c.Response.Warnings {
		switch {
		case seen.Has(warning):
		case strings.ContainsFunc(warning, unicode.IsControl):
			found = append(found,
				problem("control", "API servers drop the warning %q: it has control characters", warning))
		case total > maxTotal && totalIfCut >= maxTotal:
			return append(found,
				problem("total", "API servers drop warning %d: those before it have %d characters", i+1, total))
		default:
			seen.Insert(warning)
			total += utf8.RuneCountInString(warning)
			totalIfCut += min(utf8.RuneCountInString(warning), cutAt)
		}
	}
	return found
}

func annotationProblems(_ *check.Result, c *check.Call) []check.Diagnostic {
	var found []check.Diagnostic
	for _, key := range slices.Sorted(maps.Keys(c.Response.AuditAnnotations)) {
		if len(validation.IsQualifiedName(c.Webhook.Name+"/"+key)) > 0 {
			found = append(found, problem("key", "the API server ignores the audit annotation %q: invalid key", key))
		}
		if size := len(c.Response.AuditAnnotations[key]); size > 1024 {
			found = append(found, problem("size", "the audit annotation %q adds %d bytes to each audit event",
				key, size))
		}
	}
	return found
}
