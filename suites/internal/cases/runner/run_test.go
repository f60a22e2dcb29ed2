package runner

import (
	"context"
	"errors"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

func TestRun(t *testing.T) {
	const configMap = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {x: y}}"
	const node = "{apiVersion: v1, kind: Node, metadata: {name: '${case}-node', labels: '${caseLabels}'}}"
	for name, test := range map[string]struct {
		file    string
		prepare func(*apiServer, *fakeTarget)
		outcome reports.Outcome
		at      []string // the step, path and line of each failure
		message string   // part of the first failure's message
		steps   []string // the steps in the transcript
		waited  []string
	}{
		"a case that passes": {
			file: `
setup:
- ` + node + `
steps:
- create: ` + configMap + `
  id: first
  expect: {code: 201, object: {data: {x: "y"}}, assert: [object.metadata.name == 'a'], stored: {data: {x: "y"}}}
- get: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}
  expect: {object: {metadata: {uid: "${steps.first.object.metadata.uid}"}}}
- delete: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}
  expect: {stored: false}
- get: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}
  expect: {error: {code: 404, reason: NotFound, details: {name: a, kind: configmaps}}}
`,
			outcome: reports.Pass,
		},
		"a response that is aborted without a deadline": {
			file:    "steps:\n- create: " + configMap,
			prepare: abortFirstCreate,
			outcome: reports.Error, at: []string{"steps[0]  3"}, message: "EOF", steps: []string{"steps[0]"},
		},
		"a response that is aborted at the deadline of the request": {
			file: `
steps:
- http: {method: POST, path: "/api/v1/namespaces/${namespace}/configmaps?timeout=1ns", headers: {Content-Type: application/json}, body: ` + configMap + `}
  expect: {code: 201}
- delete: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}
`,
			prepare: abortFirstCreate,
			outcome: reports.Pass,
		},
		"a response that is aborted before the deadline of the request": {
			file:    `steps: [{http: {method: POST, path: "/api/v1/namespaces/${namespace}/configmaps?timeout=1h"}}]`,
			prepare: abortFirstCreate,
			outcome: reports.Error, at: []string{"steps[0]  2"}, message: "EOF", steps: []string{"steps[0]"},
		},
		"a step that is not as expected ends the case": {
			file: `
steps:
- create: ` + configMap + `
- create: {apiVersion: v1, kind: Secret, metadata: {name: a}, data: {x: "y"}}
  expect:
    object: {data: {x: z}}
    stored: false
- delete: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}
`,
			outcome: reports.Fail, at: []string{"steps[1] expect.object.data.x 6", "steps[1] expect.stored 7"},
			message: "has the wrong value",
			steps:   []string{"steps[0]", "steps[1]"},
		},
		"a setup that is rejected": {
			file: `
setup:
- ` + node + `
- ` + configMap + `
steps:
- get: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}
`,
			prepare: func(s *apiServer, _ *fakeTarget) { s.reject = "configmaps" },
			outcome: reports.Fail, at: []string{"setup[1]  4"}, message: "the object was rejected with code 403: no",
			steps: []string{"setup[0]", "setup[1]"},
		},
		"a namespace that is rejected": {
			file:    "steps: [{create: " + configMap + "}]",
			prepare: func(s *apiServer, _ *fakeTarget) { s.reject = "namespaces" },
			outcome: reports.Error, at: []string{"namespace  4"},
			message: "create the case's namespace: POST /api/v1/namespaces: code 403: no",
		},
		"a kind that is not served": {
			file:    "steps: [{create: {apiVersion: v1, kind: Thing, metadata: {name: '${case}'}}}]",
			outcome: reports.Error, at: []string{"steps[0]  2"}, message: "v1 Thing is not served",
		},
		"a server that dies": {
			file:    "steps: [{create: " + configMap + "}]",
			prepare: func(s *apiServer, _ *fakeTarget) { s.dieAt = "configmaps" },
			outcome: reports.Error, at: []string{"steps[0]  2"}, message: "the API server no longer answers",
			steps: []string{"steps[0]"},
		},
		"a target whose wait fails": {
			file:    "steps: [{create: " + webhookConfiguration + "}]",
			prepare: func(_ *apiServer, t *fakeTarget) { t.waitErr = errors.New("too slow") },
			outcome: reports.Error, at: []string{"steps[0]  2"},
			message: "cannot find out when changes take effect: too slow",
			steps:   []string{"steps[0]"},
			waited:  []string{"validatingwebhookconfigurations.admissionregistration.k8s.io"},
		},
		"a need that the target does not meet": {
			file: "needs: [controllers]\nsteps: [{create: " + configMap + "}]", outcome: reports.NotRun,
			message: "controllers: the target cannot run kube-controller-manager",
		},
		"a later version": {
			file: "since: \"1.40\"\nsteps: [{create: " + configMap + "}]", outcome: reports.NotRun,
			message: "applies to Kubernetes 1.40 and later, but the target is v1.37.4",
		},
		"a step with a need that the target does not meet": {
			file: `
steps:
- {get: {apiVersion: v1, kind: Namespace, metadata: {name: "${namespace}"}}}
- {needs: [controllers], create: ` + configMap + `}
`,
			outcome: reports.Pass, message: "steps[1]: controllers: the target cannot run kube-controller-manager",
		},
		"waits for writes that take effect late": {
			file: `
setup:
- ` + configMap + `
- {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: "${case}"}, spec: {paramKind: {apiVersion: v1, kind: ConfigMap}, matchConstraints: {resourceRules: [], namespaceSelector: "${thisNamespace}"}}}
steps:
- create: {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: "${case}", labels: "${caseLabels}"}}
- create: {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: "${case}", labels: "${caseLabels}"}}
- update: ` + configMap + `
- update: ` + configMap + `
  dryRun: true
- create: {apiVersion: v1, kind: Secret, metadata: {name: a}}
`,
			outcome: reports.Pass,
			waited: []string{
				"configmaps validatingadmissionpolicies.admissionregistration.k8s.io",
				"clusterrolebindings.rbac.authorization.k8s.io clusterroles.rbac.authorization.k8s.io roles.rbac.authorization.k8s.io",
				"configmaps",
			},
		},
		"waits for params whose kind is created after the policy": {
			file: `
setup:
- {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: "${case}"}, spec: {paramKind: {apiVersion: "${case}.example.com/v1", kind: Limit}, matchConstraints: {resourceRules: [], namespaceSelector: "${thisNamespace}"}}}
steps:
- create: ` + configMap + `
- create: {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: "limits.${case}.example.com"}, spec: {group: "${case}.example.com", names: {plural: limits, kind: Limit}, versions: [{name: v1, served: true}]}}
- create: {apiVersion: v1, kind: Secret, metadata: {name: a}}
`,
			outcome: reports.Pass,
			waited: []string{
				"validatingadmissionpolicies.admissionregistration.k8s.io",
				"limits.${case}.example.com",
			},
		},
		"users get their permissions": {
			file: `
steps:
- get: {apiVersion: v1, kind: Namespace, metadata: {name: "${namespace}"}}
  user: {name: "${case}-user", groups: [devs], extra: {example.com/a: [b]}}
  expect: {assert: ["headers['seen-user'][0].endsWith('-user') && headers['seen-group'][0] == 'devs'"]}
- get: {apiVersion: v1, kind: Namespace, metadata: {name: "${namespace}"}}
  user: {name: "${case}-user", groups: [others]}
- get: {apiVersion: v1, kind: Namespace, metadata: {name: "${namespace}"}}
  user: {name: "${case}-user", allow: [{verbs: [get], apiGroups: [""], resources: [namespaces]}]}
- get: {apiVersion: v1, kind: Namespace, metadata: {name: "${namespace}"}}
  user: {name: '${case}-nobody', allow: []}
- get: {apiVersion: v1, kind: Namespace, metadata: {name: "${namespace}"}}
  user: {name: "${case}-root", groups: ["system:masters"]}
`,
			outcome: reports.Pass,
			waited: []string{
				"clusterrolebindings.rbac.authorization.k8s.io clusterroles.rbac.authorization.k8s.io",
				"clusterrolebindings.rbac.authorization.k8s.io clusterroles.rbac.authorization.k8s.io",
			},
		},
		"eventually": {
			file: `
steps:
- http: {path: /counter}
  eventually: true
  expect: {assert: [object.count >= 3]}
`,
			outcome: reports.Pass,
		},
		"audit annotations": {
			file: `
steps:
- create: ` + configMap + `
  expect: {auditAnnotations: {a: "1", b: null}}
- create: {apiVersion: v1, kind: Secret, metadata: {name: a}}
  expect: {auditAnnotations: {a: "2"}}
`,
			outcome: reports.Fail, at: []string{"steps[1] expect.auditAnnotations.a 6"}, message: "is 1",
			steps: []string{"steps[0]", "steps[1]"},
		},
		"an object written to the store": {
			file: `
steps:
- raw: ` + configMap + `
- get: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}
  expect: {object: {data: {x: "y"}}}
`,
			outcome: reports.Pass,
		},
	} {
		t.Run(name, func(t *testing.T) {
			server, apiTarget := newAPIServer(t)
			if test.prepare != nil {
				test.prepare(server, apiTarget)
			}
			s, err := New(apiTarget, nil)
			if err != nil {
				t.Fatal(err)
			}
			result := runFixture(t.Context(), s, caseOf(t, test.file))
			checkResult(t, result, test.outcome, test.at, test.message)
			var steps []string
			for _, step := range result.Transcript {
				steps = append(steps, step.Step)
				isSecret := strings.Contains(step.Request, "/secrets") // the decision could show its values
				if step.Code != 0 && !isSecret && step.Decision != "decided on "+step.AuditID {
					t.Errorf("%s: decision %q on %s", step.Step, step.Decision, step.AuditID)
				}
			}
			if diff := cmp.Diff(test.steps, steps); diff != "" {
				t.Errorf("transcript (-want +got):\n%s", diff)
			}
			for i, resources := range apiTarget.waited { // the name of a group may contain the case's name
				apiTarget.waited[i] = regexp.MustCompile(`\bone-[a-z0-9]{6}`).ReplaceAllLiteralString(resources,
					"${case}")
			}
			if diff := cmp.Diff(test.waited, apiTarget.waited); diff != "" {
				t.Errorf("waited for (-want +got):\n%s", diff)
			}
			if left := server.left(); len(left) > 0 && server.dieAt == "" {
				t.Errorf("left over: %v", left)
			}
		})
	}
}

func TestPanicIsAnErrorOfTheCase(t *testing.T) {
	_, apiTarget := newAPIServer(t)
	s, err := New(apiTarget, nil)
	if err != nil {
		t.Fatal(err)
	}
	s.OnResponse = func(string, reports.Step) { panic("a bug") }
	c := caseOf(t, "steps: [{create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}]")
	got := Observe(t.Context(), s, c, NoOwner{})
	checkResult(t, got.Case, reports.Error, []string{"steps[0]  2"}, "please report it: a bug")
	if !got.IsLast {
		t.Error("the case may run again, which could hide a mismatch")
	}
}

func TestStaticOrderEndsWithTheCase(t *testing.T) {
	const failing = "{get: {apiVersion: v1, kind: ConfigMap, metadata: {name: missing}}}"
	for restart, want := range map[string][]format.StaticOrder{
		"{restart: true}":                          {""},
		"{restart: true, staticOrder: StaticLast}": {"StaticLast", ""},
	} {
		_, apiTarget := newAPIServer(t)
		s, err := New(apiTarget, nil)
		if err != nil {
			t.Fatal(err)
		}
		runFixture(t.Context(), s, caseOf(t, "serial: true\nsteps: ["+restart+", "+failing+"]"))
		if !slices.Equal(apiTarget.restarts, want) {
			t.Errorf("%s: got restarts with the orders %q, want %q", restart, apiTarget.restarts, want)
		}
	}
}

func TestErrorsOfWaits(t *testing.T) {
	for waitErr, want := range map[error]error{cluster.ErrNoEffect: cluster.ErrNoEffect, io.EOF: ErrCannotWait} {
		_, apiTarget := newAPIServer(t)
		apiTarget.waitErr = waitErr
		s, err := New(apiTarget, nil)
		if err != nil {
			t.Fatal(err)
		}
		got := Observe(t.Context(), s, caseOf(t, "steps: [{create: "+webhookConfiguration+"}]"), NoOwner{})
		if !strings.Contains(got.Failures[0].Message, want.Error()) {
			t.Errorf("%v: got %v, want %v", waitErr, got.Failures, want)
		}
	}
}

// abortFirstCreate makes the server abort its response to the first request that creates a ConfigMap.
func abortFirstCreate(server *apiServer, _ *fakeTarget) {
	var once sync.Once
	server.at = func(line string) {
		if strings.HasPrefix(line, "POST ") && strings.HasSuffix(line, "/configmaps") {
			once.Do(func() { panic(http.ErrAbortHandler) })
		}
	}
}

const webhookConfiguration = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: "${case}"}, webhooks: []}`

func checkResult(t *testing.T, result reports.Case, outcome reports.Outcome, at []string, message string) {
	t.Helper()
	if result.Outcome != outcome {
		t.Fatalf("outcome %s, want %s; %+v", result.Outcome, outcome, result.Failures)
	}
	var places []string
	for _, f := range result.Failures {
		places = append(places, strings.Join([]string{f.Step, f.Path, itoa(f.Line)}, " "))
	}
	if diff := cmp.Diff(at, places); diff != "" {
		t.Errorf("failures (-want +got):\n%s", diff)
	}
	got := result.Reason + strings.Join(result.LeftOut, "")
	if len(result.Failures) > 0 {
		got = result.Failures[0].Message
	}
	if !strings.Contains(got, message) {
		t.Errorf("message %q, want it to contain %q", got, message)
	}
}

// TestSerialCaseWaitsForDeletions checks that the configurations of earlier cases are no longer in
// effect when a serial case starts.
func TestSerialCaseWaitsForDeletions(t *testing.T) {
	server, apiTarget := newAPIServer(t)
	s, err := New(apiTarget, nil)
	if err != nil {
		t.Fatal(err)
	}
	c := caseOf(t, "steps: [{create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}]")
	c.Serial, apiTarget.waitErr = true, errors.New("still in effect")
	server.at = func(line string) {
		if strings.HasPrefix(line, "POST ") {
			t.Errorf("got %s before the wait ended", line)
		}
	}
	runFixture(t.Context(), s, c)
	want := []string{"validatingadmissionpolicies.admissionregistration.k8s.io " +
		"validatingwebhookconfigurations.admissionregistration.k8s.io"}
	if diff := cmp.Diff(want, apiTarget.waited); diff != "" {
		t.Errorf("waited for (-want +got):\n%s", diff)
	}
}

func TestRunInterrupted(t *testing.T) {
	server, apiTarget := newAPIServer(t)
	s, err := New(apiTarget, nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	server.at = func(line string) {
		if strings.HasPrefix(line, "POST /api/v1/nodes") {
			cancel(errors.New("enough"))
		}
	}
	result := runFixture(ctx, s, caseOf(t, `
steps:
- create: {apiVersion: v1, kind: Node, metadata: {name: "${case}", labels: "${caseLabels}"}}
- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}
`))
	at := "steps[0]  3"
	if len(result.Failures) == 1 && result.Failures[0].Step == "steps[1]" {
		at = "steps[1]  4" // the response arrived before the client noticed the cancellation
	}
	checkResult(t, result, reports.Error, []string{at}, "interrupted (enough)")
	if left := server.left(); len(left) > 0 {
		t.Errorf("left over: %v", left)
	}
}

func TestRunWithFailedCleanup(t *testing.T) {
	for _, test := range []struct {
		name, expect string
		outcome      reports.Outcome
		messages     []string
	}{
		{name: "the case passes otherwise", expect: "{code: 201}", outcome: reports.Error,
			messages: []string{"was not deleted"}},
		{name: "the case found a mismatch", expect: "{code: 200}", outcome: reports.Fail,
			messages: []string{"code", "was not deleted"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			server, apiTarget := newAPIServer(t)
			s, err := New(apiTarget, nil)
			if err != nil {
				t.Fatal(err)
			}
			server.at = func(line string) {
				if strings.HasPrefix(line, "DELETE /api/v1/nodes") {
					server.die()
				}
			}
			result := runFixture(t.Context(), s, caseOf(t, `
steps:
- create: {apiVersion: v1, kind: Node, metadata: {name: "${case}", labels: "${caseLabels}"}}
  expect: `+test.expect+`
`))
			if result.Outcome != test.outcome || len(result.Failures) != len(test.messages) {
				t.Fatalf("outcome %s, %+v; want %s with %d failures", result.Outcome, result.Failures, test.outcome,
					len(test.messages))
			}
			for i, message := range test.messages {
				if !strings.Contains(result.Failures[i].Message, message) {
					t.Errorf("failure %d is %q, want one about %q", i, result.Failures[i].Message, message)
				}
			}
		})
	}
}

func TestDeadError(t *testing.T) {
	server, apiTarget := newAPIServer(t)
	s, err := New(apiTarget, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.CheckAlive(t.Context()); err != nil {
		t.Errorf("a server that serves: %v", err)
	}
	server.die()
	var dead *cluster.DeadError
	if err := s.CheckAlive(t.Context()); !errors.As(err, &dead) || dead.Log != "last line" {
		t.Errorf("a server that died: %v, want a *DeadError with the log", err)
	}
}

func TestNewRejectsInvalidVersions(t *testing.T) {
	_, apiTarget := newAPIServer(t)
	apiTarget.version = "unknown"
	if _, err := New(apiTarget, nil); err == nil {
		t.Error("no error")
	}
}

func TestEveryNeedHasDescription(t *testing.T) {
	for _, need := range format.Needs() {
		if abilities[need] == "" {
			t.Errorf("%s has no description", need)
		}
	}
}
