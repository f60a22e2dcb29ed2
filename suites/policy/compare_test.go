package policy_test

import (
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
)

// compare compares two sides, and checks that the text has the wanted parts, and that there is a difference or
// a gap or a note for each one.
func compare(t *testing.T, o policy.CompareOptions, want ...string) {
	t.Helper()
	o.Bind, o.Inputs = true, 40
	report, err := policy.Compare(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	got := strings.Join(strings.Fields(text(report)), " ")
	if len(report.Findings)+len(report.Gaps) != len(want) ||
		(report.ExitStatus == 1) != strings.Contains(got, "FAIL ") ||
		slices.ContainsFunc(want, func(part string) bool { return !strings.Contains(got, part) }) {
		t.Errorf("want the differences %q, got:\n%s", want, text(report))
	}
}

func TestCompare(t *testing.T) {
	t.Parallel()
	size := func(rule string) string {
		return crd + "            properties: {size: {type: integer, " + rule + "}}"
	}
	pair := func(schema, rule string) string {
		return crd + "            properties: {a: {" + schema + "}, b: {" + schema + "}}\n" +
			"            required: [a, b]\n            x-kubernetes-validations: [{rule: '" + rule + "'}]"
	}
	for name, tt := range map[string]struct {
		manifest, sample string
		want             []string
	}{
		"the same in other words": {
			manifest: size(`x-kubernetes-validations: [{rule: <<self <= 9|||self < 10>>}]`),
			want:     []string{"NOTE compare.no-effect old: disks.example.com spec.size rule[0]", "(and 1 more"},
		},
		"a constraint as a rule": {
			manifest: size(`<<maximum: 9|||x-kubernetes-validations: [{rule: self < 10}]>>`),
			want:     []string{"NOTE compare.no-effect", "NOT CHECKED constraint"},
		},
		"a constraint that no request violates": {
			manifest: crd + "            properties: {a: {type: string<<|||, pattern: '.*'>>}}",
			want:     []string{"NOT CHECKED constraint CustomResourceDefinition disks.example.com v1.properties.spec"},
		},
		"a constraint deep inside": {
			manifest: crd + `            properties:
              a: {type: object, properties: {b: {type: array, items: {type: object, properties: {c: {type: object,
                properties: {d: {type: object, properties: {e: {type: string, maxLength: <<30|||31>>}}}}}}}}}}`,
			want: []string{"spec.a.b[0].c.d.e: Too long"},
		},
		"a version that looks like a number": {
			manifest: crd + `            properties: {version: {type: string, default: "<<1.10|||1.1>>"}}`,
			want:     []string{`old: spec.version: "1.10" new: spec.version: "1.1"`},
		},
		"the order of arguments": {
			manifest: crd + `            properties: {args: {type: array, items: {type: string}, default: [<<rm, x|||x, rm>>]}}`,
			want:     []string{`old: spec.args: ["rm","x"]`},
		},
		"a rule for objects with a status": {
			manifest: afterStatus,
			want:     []string{"UPDATE of this Disk is rejected by the old rules"},
		},
		"a rule that also holds for new objects": {
			manifest: size(`x-kubernetes-validations: [{rule: "self == 7 || type(oldSelf) == int"<<|||, optionalOldSelf: true>>}]`),
			want:     []string{"CREATE of this Disk is allowed by the old rules"},
		},
		"all instead of exists": {
			manifest: validating + forPods + `  validations: [{expression: "object.spec.containers.<<exists|||all>>(c, c.image.startsWith('ok/'))"}]`,
			want:     []string{"CREATE of this Pod is allowed by the old rules"},
		},
		"a character in a pattern": {
			manifest: crd + `            properties: {a: {type: string, pattern: '^[a-z]([a-z<<|||.>>]*[a-z])?$'}}`,
			want:     []string{"CREATE of this Disk is rejected by the old rules"},
		},
		"a length in a pattern": {
			manifest: crd + `            properties: {a: {type: string, pattern: '^[a-z]{1,<<63|||40>>}$'}}`,
			want:     []string{"{a: " + strings.Repeat("a", 41) + "}"},
		},
		"init containers": {
			manifest: validating + forPods + `  validations:
  - expression: >-
      (object.spec.containers<< + object.spec.?initContainers.orValue([]) + object.spec.?ephemeralContainers.orValue([])|||>>).all(c,
      !c.?securityContext.?privileged.orValue(false))`,
			want: []string{"initContainers:"},
		},
		"a part that never decides": {
			manifest: size(`x-kubernetes-validations: [{rule: "self < 10<<||| || self * self == 1369>>"}]`),
			want:     []string{"this part has never decided a request: self * self == 1369", "NOTE compare.no-effect old"},
		},
		"an audit": {
			manifest: validating + forConfigMaps + `  validations: [{expression: "has(object.data)<<||| || has(object.binaryData)>>"}]
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: p},
  spec: {policyName: p, validationActions: [Audit]}}`,
			want: []string{"is recorded as a violation only by the old rules"},
		},
		"a rule for one user": {
			manifest: validating + forConfigMaps + `  matchConditions: [{name: a, expression: "'agents' in request.userInfo.groups"}]
  validations: [{expression: "object.metadata.name != '<<a|||b>>'"}]`,
			want: []string{"rejected by the old rules", "rejected by the new ones"},
		},
		"an expression that is always true": {
			manifest: validating + forConfigMaps + `  validations: [{expression: "<<true|||object.kind.lowerAscii() != ''>>"}]`,
			want:     []string{"expressions: old: p validations[0], new: p validations[0]", "was not both true and false"},
		},
		"a limit": {
			manifest: size(`x-kubernetes-validations: [{rule: self < <<10|||11>>}]`),
			want:     []string{"manifest.yaml:19: CREATE of this Disk is rejected by the old rules and allowed by the new ones"},
		},
		"an update": {
			manifest: size(`<<|||x-kubernetes-validations: [{rule: self >= oldSelf}]>>`), sample: disk("size: 5"),
			want: []string{"UPDATE of this Disk is allowed by the old rules and rejected by the new ones"},
		},
		"an immutable text whose case can change": {
			manifest: pair("type: string", "self.a<<|||.lowerAscii()>> == oldSelf.a<<|||.lowerAscii()>>"),
			want:     []string{"UPDATE of this Disk is rejected by the old rules"},
		},
		"an immutable list whose items can change": {
			manifest: pair("type: array, items: {type: string}", "<<self.a == oldSelf.a|||size(self.a) == size(oldSelf.a)>>"),
			want:     []string{"UPDATE of this Disk is rejected by the old rules"},
		},
		"an immutable map whose values can change": {
			manifest: pair("type: object, additionalProperties: {type: integer}",
				"<<self.a == oldSelf.a|||size(self.a) == size(oldSelf.a)>>"),
			want: []string{"UPDATE of this Disk is rejected by the old rules"},
		},
		"two lists that need only the same size": {
			manifest: pair("type: array, items: {type: string}", "<<self.a == self.b|||size(self.a) == size(self.b)>>"),
			want:     []string{"CREATE of this Disk is rejected by the old rules"},
		},
		"a default": {
			manifest: size(`default: <<1|||2>>`),
			want:     []string{"gives another object old: spec.size: 1 new: spec.size: 2"},
		},
		"two defaults": {
			manifest: crd + "            properties: {a: {type: integer, default: <<1|||2>>}, b: {type: integer<<|||, default: 3>>}}",
			want:     []string{"new: spec.a: 2", "old: spec.b is absent"},
		},
		"a subresource": {
			manifest: size("") + "\n    subresources: {<<|||status: {}>>}",
			want:     []string{"NOT CHECKED constraint CustomResourceDefinition disks.example.com subresources.v1.status"},
		},
		"a warning": {
			manifest: validating + forConfigMaps + `  validations: [{expression: "has(object.data)", message: empty}]
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: p},
  spec: {policyName: p, validationActions: [<<Audit|||Warn>>]}}`,
			want: []string{"gets more warnings from the new rules"},
		},
		"the name of a variable": {
			manifest: validating + forConfigMaps + `  variables: [{name: <<a|||b>>, expression: "object.spec.absent"}]
  validations: [{expression: "true"}]`,
			want: []string{"old: p variables[0]", "new: p variables[0]"},
		},
		"a webhook": {
			manifest: size("") + `<<|||
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: w}}>>`,
			want: []string{"NOT CHECKED webhook new: w"},
		},
		"a deletion": {
			manifest: validating + `    - {apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [services]}
  validations: [{expression: "<<true|||!has(oldObject.metadata.labels)>>"}]`,
			want: []string{"DELETE of this Service is allowed by the old rules"},
		},
		"a value of a selector": {
			manifest: validating + forConfigMaps + `    namespaceSelector:
      matchExpressions: [{key: env, operator: In, values: [prod<<, staging|||>>]}]
  validations: [{expression: "false"}]`,
			want: []string{"namespace: {labels: {env: staging}}"},
		},
		"a selector of objects": {
			manifest: validating + forConfigMaps + `    objectSelector: {<<matchExpressions: [{key: skip, operator: DoesNotExist}]|||>>}
  validations: [{expression: "false"}]`,
			want: []string{"labels: {skip: other}"},
		},
		"a length": {
			manifest: validating + forConfigMaps + `  validations: [{expression: "size(object.metadata.name) < <<21|||20>>"}]`,
			want:     []string{"name: sampleaaaaaaaaaaaaaa}"},
		},
		"a selector": {
			manifest: validating + forConfigMaps + `    namespaceSelector: {matchLabels: {<<env|||stage>>: production}}
  validations: [{expression: "!has(object.data) || !('secret' in object.data)"}]`,
			sample: configMap("a: b, c: d, secret: e"),
			want: []string{
				"new: allowed the request as a case: - name: difference namespace: {labels: {env: production}} create: {apiVersion: v1, data: {secret: e},",
				"namespace: {labels: {stage: production}} create: {apiVersion: v1, data: {secret: e},",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := writeFiles(t, map[string]string{
				"old/manifest.yaml": version(tt.manifest, false), "new/manifest.yaml": version(tt.manifest, true),
				"dump.yaml": tt.sample,
			})
			compare(t, policy.CompareOptions{Old: filepath.Join(dir, "old"), New: filepath.Join(dir, "new"),
				Samples: []string{filepath.Join(dir, "dump.yaml")}}, tt.want...)
		})
	}
}

// TestCompareWebhook compares a webhook that denies sizes above 10 with validation rules.
func TestCompareWebhook(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		var object struct{ Spec struct{ Size int } }
		if json.NewDecoder(r.Body).Decode(&review) != nil || json.Unmarshal(review.Request.Object.Raw, &object) != nil {
			http.Error(w, "want a review of a Disk", http.StatusBadRequest)
			return
		}
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: object.Spec.Size <= 10,
			Result: &metav1.Status{Message: fmt.Sprintf("the size %d is too large", object.Spec.Size)}}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(review)
	}))
	defer server.Close()
	rule := crd + "            properties: {size: {type: integer, x-kubernetes-validations: [{rule: self <= <<20|||10>>}]}}"
	dir := writeFiles(t, map[string]string{
		"gatehouse.yaml": "{manifests: [webhook.yaml], ca: ca.crt, url: '" + server.URL + "'}",
		"ca.crt":         string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
		"webhook.yaml": `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: disks}
webhooks:
- name: disks.example.com
  rules: [{apiGroups: [example.com], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [disks]}]
  clientConfig: {url: "https://example.com/"}
  admissionReviewVersions: [v1]
  sideEffects: None`,
		"wrong/crd.yaml": version(rule, false), "right/crd.yaml": version(rule, true),
	})
	old := "webhook:" + filepath.Join(dir, "gatehouse.yaml")
	compare(t, policy.CompareOptions{Old: old, New: filepath.Join(dir, "wrong")},
		"old: the size 20 is too large new: allowed")
	compare(t, policy.CompareOptions{Old: old, New: filepath.Join(dir, "right")}, "NOTE compare.no-effect")
}

// TestCompareRevision compares a directory with its last commit. Only a sample shows the difference.
func TestCompareRevision(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("the test needs git")
	}
	rule := crd + `            properties:
              code: {type: string, maxLength: 9, x-kubernetes-validations: [{rule: "<<true|||self + self != 'abcabc'>>"}]}`
	t.Chdir(writeFiles(t, map[string]string{
		"config/crd/disks.yaml": version(rule, false), "config/samples/disk.yaml": disk("code: abc"),
	}))
	for _, args := range []string{"init", "add .", "-c user.name=a -c user.email=a@example.com commit -m first"} {
		if output, err := exec.Command("git", strings.Fields(args)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v\n%s", args, err, output)
		}
	}
	if err := os.WriteFile("config/crd/disks.yaml", []byte(version(rule, true)), 0o600); err != nil {
		t.Fatal(err)
	}
	compare(t, policy.CompareOptions{Old: "git:HEAD:config/crd", New: "config/crd"},
		"spec: {code: abc}")
	for side, want := range map[string]string{
		"git:HEAD": "want git:REF:PATH", "git:HEAD:other": "no such path", "git:--help:config": "git:--help:config: ",
	} {
		_, err := policy.Compare(t.Context(), policy.CompareOptions{Old: side, New: "config/crd"})
		if !errors.As(err, new(*reports.InputError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error of the input with %q", side, err, want)
		}
	}
}
