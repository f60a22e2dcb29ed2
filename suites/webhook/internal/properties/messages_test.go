package properties_test

import (
	"strings"

	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func messageBugs() []Bug {
	return []Bug{
		{Rule: "messages.secrets", Name: "repeats a password",
			Key: "validate.example.com value", Want: "data[password]",
			Rules: Rule("CREATE", "v1", "secrets"),
			Validate: func(r *Review) {
				if password, ok := r.Get("data", "password").(string); ok && !r.IsFixed {
					r.Response.Warnings = []string{"found " + password}
				}
			}},
		{Rule: "messages.denials", Name: "denies without a message",
			HasNoCase: true,
			Edit:      "spec.size: -1",
			Key:       "validate.example.com message", Want: "has no message",
			Validate: func(r *Review) {
				r.DenyIf(r.Get("spec", "size") == int64(-1), map[bool]string{true: "the size is negative"}[r.IsFixed])
			}},
		{Rule: "messages.secrets", Name: "repeats a password, or only a name that contains a value",
			Key: "validate.example.com value", Want: "data[word]",
			Rules: Rule("CREATE", "v1", "secrets"), IsIdleIfFixed: true,
			Admitted: "{apiVersion: v1, kind: Secret, metadata: {name: postgres-login}, " +
				"stringData: {user: postgres, word: postgres123}}",
			Validate: func(r *Review) {
				r.Response.Warnings = []string{r.Name + map[bool]string{false: " has postgres123"}[r.IsFixed]}
			}},
		{Rule: "messages.warnings", Name: "has a warning of two lines, or a long one",
			Key: "validate.example.com control", Want: "control characters",
			Validate: func(r *Review) {
				r.Response.Warnings = []string{strings.Repeat("x", 300) + map[bool]string{false: "\nx"}[r.IsFixed]}
			}},
		{Rule: "messages.warnings", Name: "has too many warnings", IsIdleIfFixed: true,
			Key: "validate.example.com total", Want: "drop warning 17",
			Validate: func(r *Review) {
				for i := range map[bool]int{false: 17, true: 16}[r.IsFixed] {
					r.Response.Warnings = append(r.Response.Warnings, strings.Repeat("x", 300+i))
				}
			}},
		{Rule: "messages.audit-annotations", Name: "has a key with a domain",
			Key: "validate.example.com key", Want: "example.com/result",
			Validate: func(r *Review) {
				r.Response.AuditAnnotations = map[string]string{map[bool]string{false: "example.com/"}[r.IsFixed] + "result": "fine"}
			}},
	}
}
