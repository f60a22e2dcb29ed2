package contract

import (
	"strings"
)

func messageFaults() []fault {
	return []fault{
		{rule: "messages.secrets", name: "repeats a password",
			key: "validate.example.com value", want: "data[password]",
			replace: []string{widgets, strings.Replace(pods, "pods", "secrets", 1)},
			validate: func(r *review) {
				if password, ok := r.get("data", "password").(string); ok && !r.isFixed {
					r.response.Warnings = []string{"found " + password}
				}
			}},
		{rule: "messages.denials", name: "denies without a message",
			key: "validate.example.com message", want: "has no message",
			validate: func(r *review) {
				r.denyIf(r.get("spec", "size") == int64(-1), map[bool]string{true: "the size is negative"}[r.isFixed])
			}},
		{rule: "messages.warnings", name: "has a long warning",
			key: "validate.example.com length", want: "has 257 characters",
			validate: func(r *review) {
				r.response.Warnings = []string{strings.Repeat("x", map[bool]int{false: 257, true: 256}[r.isFixed])}
			}},
		{rule: "messages.audit-annotations", name: "has a key with a domain",
			key: "validate.example.com key", want: "example.com/result",
			validate: func(r *review) {
				r.response.AuditAnnotations = map[string]string{map[bool]string{false: "example.com/"}[r.isFixed] + "result": "fine"}
			}},
	}
}
