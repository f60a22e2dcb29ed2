package check

import "testing"

func TestMessagesOfOneBug(t *testing.T) {
	symptomFor := func(name, message string) symptom {
		r := &Result{Step: Creation(Object{"metadata": Object{"name": name}})}
		return symptomOf(Finding{Diagnostic: Diagnostic{Result: r, Reason: message}})
	}
	for _, test := range []struct {
		name, message, otherName, otherMessage string
		isSame                                 bool
	}{
		{"a", "a/a-svc is taken", "old-b", "old-b/old-b-svc is taken", true},
		{"store", "no store store", "b", "no store b", true},
		{"a", "12Gi at 2030-01-02T03:04:05Z", "a", "3Mi at 2031-01-02T03:04:06Z", true},
		{"a", "request abcdef12-abcd-4567-abcd-0123456789ab", "a", "request 12345678-1234-4567-beef-0123456789ab", true},
		{"a", "[no size, no tier]", "a", "[no tier, no size]", true},
		{"a", `final: {"spec":{"size":1}} map[team:red]`, "a", `final: {"tier":{}} null`, true},
		{"a", `Invalid value: "xyz": too long`, "a", `Invalid value: "abc": too long`, true},
		{"with-tls", "tls is final", "with-backend", "backend is final", false},
		{"tls", "spec.tls is final", "backend", "spec.backend is final", false},
		{"a", "ipv4Pool is final", "a", "ipv6Pool is final", false},
		{"a", `"size" is required`, "a", `"tier" is required`, false},
		{"a", `{"error": "no size"}`, "a", `{"error": "no tier"}`, false},
		{"a", "x{} too small, y{}", "a", "x{} too large, y{}", false},
		{"a", "", "a", "final", false},
	} {
		a, b := symptomFor(test.name, test.message), symptomFor(test.otherName, test.otherMessage)
		if got := a.matches(b); got != test.isSame || (!got && a.checksum() == b.checksum()) {
			t.Errorf("%q and %q: got the match %t and the checksums %d and %d, want the match %t",
				test.message, test.otherMessage, got, a.checksum(), b.checksum(), test.isSame)
		}
	}
}
