package properties_test

import (
	"strings"

	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func messageBugs() []Bug {
	return []Bug{
		{Rule: "messages.secrets", Name: "repeats a password",
			Key: "validate.example.com value", Want: "data[password]",
			Replace: []string{Widgets, strings.Replace(Pods, "pods", "secrets", 1)},
			Validate: func(r *Review) {
				if password, ok := r.Get("data", "password").(string); ok && !r.IsFixed {
					r.Response.Warnings = []string{"found " + password}
				}
			}},
		{Rule: "messages.denials", Name: "denies without a message",
			Edit: "spec.size: -1",
			Key:  "validate.example.com message", Want: "has no message",
			Validate: func(r *Review) {
				r.DenyIf(r.Get("spec", "size") == int64(-1), map[bool]string{true: "the size is negative"}[r.IsFixed])
			}},
		{Rule: "messages.warnings", Name: "has a long warning",
			Key: "validate.example.com length", Want: "has 257 characters",
			Validate: func(r *Review) {
				r.Response.Warnings = []string{strings.Repeat("x", map[bool]int{false: 257, true: 256}[r.IsFixed])}
			}},
		{Rule: "messages.audit-annotations", Name: "has a key with a domain",
			Key: "validate.example.com key", Want: "example.com/result",
			Validate: func(r *Review) {
				r.Response.AuditAnnotations = map[string]string{map[bool]string{false: "example.com/"}[r.IsFixed] + "result": "fine"}
			}},
	}
}
