package webhook_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// crdOf returns a CRD in the group net.example.com with the versions v1beta1 and v1.
func crdOf(kind, scope string) string {
	return fmt.Sprintf(`---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[2]ss.net.example.com}
spec:
  group: net.example.com
  scope: %[3]s
  names: {kind: %[1]s, plural: %[2]ss}
  versions:
  - {name: v1beta1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
  - {name: v1, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
`, kind, strings.ToLower(kind), scope)
}

// checkKinds checks a webhook with some fields in its webhook rule. It allows only the sample, a Route
// in v1beta1. Its match condition excludes each Gateway, and its scope each Mesh.
func checkKinds(t *testing.T, fields string) reports.Report {
	t.Helper()
	return project{
		webhook: configuration{
			Rules:  "{operations: [CREATE, UPDATE], scope: Namespaced, " + fields + "}",
			Fields: `matchConditions: [{name: kind, expression: "request.kind.kind in ['Route', 'Tunnel']"}]`,
		},
		more: crdOf("Route", "Namespaced") + crdOf("Tunnel", "Namespaced") + crdOf("Gateway", "Namespaced") +
			crdOf("Mesh", "Cluster"),
		samples: "{apiVersion: net.example.com/v1beta1, kind: Route, metadata: {name: good}}",
		review: func(r request) admission.Response {
			return admission.ValidationResponse(r.Name == "good", "unknown host")
		},
		only: "samples.admitted|no-bypass.generated", inputs: 1,
	}.check(t)
}

// rowsOf returns the kinds that have their own row in the terminal.
func rowsOf(report reports.Report) (rows []string) {
	for _, k := range report.Kinds {
		if !k.Wildcard {
			rows = append(rows, k.Kind+" "+k.Version)
		}
	}
	return rows
}

func TestWildcardInANamedGroupIsLikeItsKinds(t *testing.T) {
	t.Parallel()
	const anyVersion = `apiGroups: [net.example.com], apiVersions: ["*"], resources: `
	wantGaps := []string{
		"gap kind net.example.com/v1 Tunnel", "gap resource gateways.net.example.com of colors.example.com (validating)",
	}
	wantRows := []string{"Gateway v1", "Route v1", "Route v1beta1", "Tunnel v1", "Tunnel v1beta1"}
	for _, fields := range []string{
		anyVersion + "[routes, tunnels, gateways]", anyVersion + `["*"]`,
		`apiGroups: [net.example.com], apiVersions: [v1, v1beta1], resources: ["*"]`,
	} {
		report := checkKinds(t, fields)
		if diff := cmp.Diff(wantGaps, slices.Sorted(slices.Values(gapKeys(report)))); diff != "" {
			t.Errorf("%s: gaps (-want +got):\n%s", fields, diff)
		}
		if diff := cmp.Diff(wantRows, rowsOf(report)); diff != "" {
			t.Errorf("%s: rows (-want +got):\n%s", fields, diff)
		}
	}
}

func TestSampleIsConvertedToEachListedVersion(t *testing.T) {
	t.Parallel()
	report := checkKinds(t, "apiGroups: [net.example.com], apiVersions: [v1, v1beta1], resources: [routes]")
	wantMatches(t, text(report), map[string]int{"without an allowed": 0, `^Route v1 +0 +[1-9]`: 1, `^Route v1beta1 +1 +[1-9]`: 1})
}

func TestWildcardForAllGroupsIsOneRow(t *testing.T) {
	t.Parallel()
	report := checkKinds(t, `apiGroups: ["*"], apiVersions: ["*"], resources: ["*"]`)
	if rowsOf(report) != nil || gapKeys(report) != nil {
		t.Errorf("got the rows %q and the gaps %q, want none", rowsOf(report), gapKeys(report))
	}
}
