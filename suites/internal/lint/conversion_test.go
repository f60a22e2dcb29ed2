package lint_test

import (
	"strings"
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
)

const (
	injection = ", annotations: {cert-manager.io/inject-ca-from: ns/webhook}"
	converted = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com` + injection + `}
spec:
  versions: [{name: v1}, {name: v2}]
  conversion: {strategy: Webhook, webhook: {clientConfig: {service: {namespace: ns, name: webhook}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: webhook, namespace: ns}, spec: {ports: [{port: 443}]}}
---
{apiVersion: cert-manager.io/v1, kind: Certificate, metadata: {name: webhook, namespace: ns}, spec: {dnsNames: [webhook.ns.svc]}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: webhook}
rules: [{apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], verbs: [get]}]
`
)

func TestCheckConversion(t *testing.T) {
	for name, test := range map[string]struct {
		replacements []string
		want         string // the rules
	}{
		"correct":                   {},
		"another Service":           {[]string{"ns, name: webhook", "ns, name: other", injection, "", "get", "patch"}, "service-exists"},
		"another port":              {[]string{"443", "80"}, "service-reachable"},
		"another name":              {[]string{"webhook.ns.svc", "other.ns.svc"}, "certificate-names"},
		"no caBundle":               {[]string{injection, ""}, "ca-bundle"},
		"a role for CRDs":           {[]string{injection, "", "get", "update"}, ""},
		"a role for another CRD":    {[]string{injection, "", "[get]", "[update], resourceNames: [a.example.com]"}, "ca-bundle"},
		"a role for their status":   {[]string{injection, "", "get", "update", "definitions]", "definitions/status]"}, "ca-bundle"},
		"a role for other webhooks": {[]string{injection, "", "get", "update", "[apiextensions", "[admissionregistration"}, "ca-bundle"},
	} {
		set := parse(t, strings.NewReplacer(test.replacements...).Replace(converted))
		var rules []string
		for _, f := range lint.CheckConversion(set, set.Conversions[0], time.Now()) {
			rules = append(rules, strings.TrimPrefix(f.Rule, "contract.registration."))
		}
		if got := strings.Join(rules, " "); got != test.want {
			t.Errorf("%s: got findings for %q, want %q", name, got, test.want)
		}
		if others := lint.Check(set, time.Now()); len(others) > 0 {
			t.Errorf("%s: Check, which preflight uses, returns %v", name, others)
		}
	}
}
