package lint_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
)

// A program can fill in a missing caBundle only with a role for that very configuration.
func TestRoleThatCanSetTheCABundle(t *testing.T) {
	const group, validating = "admissionregistration.k8s.io", "validatingwebhookconfigurations"
	manifests := strings.NewReplacer("RULE", anyRule, "FIELDS", "", "cert-manager.io/inject-ca-from", "a").Replace(base)
	for _, test := range []struct {
		verb, group, resource, names string
		findings                     int
	}{
		{"update", group, validating, "", 0},
		{"patch", group, validating, "other, test", 0},
		{"*", "*", "*", "", 0},
		{"get", group, validating, "", 1},
		{"*", "shop.example.com", "*", "", 1},
		{"update", group, "validatingadmissionpolicies", "", 1},
		{"update", group, "mutatingwebhookconfigurations", "", 1},
		{"update", group, validating, "other", 1},
	} {
		role := fmt.Sprintf(`---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: a},
 rules: [{verbs: [%q], apiGroups: [%q], resources: [%q], resourceNames: [%s]}]}`,
			test.verb, test.group, test.resource, test.names)
		if got := lint.Check(parse(t, manifests+role), time.Now()); len(got) != test.findings {
			t.Errorf("%+v: got %+v", test, got)
		}
	}
}
