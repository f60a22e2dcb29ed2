package properties_test

import (
	"bytes"
	"crypto/rand"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// nearlyWaivedBugs has the real bugs that are nearest to an exception in a check. Most of the fixed webhooks do
// what the exception is for.
func nearlyWaivedBugs() []Bug {
	return []Bug{
		{Rule: "answers", Name: "crashes for an absent color, or only for an invalid one",
			Edit: "-spec.color",
			Key:  "mutate.example.com create example.com/v1 Widget -spec.color", Want: "the connection ends",
			Mutate: func(r *Review) {
				r.CrashIf(r.Get("spec", "size") != nil && r.Get("spec", "color") == nil)
				if r.Get("spec", "color") == "" {
					panic(http.ErrAbortHandler)
				}
			}},
		{Rule: "answers", Name: "ends its process for an invalid object",
			Edit: `spec.color: ""`,
			Key:  "mutate.example.com create example.com/v1 Widget spec.color", Want: "process ends",
			Serve: func(*Server) {},
			Mutate: func(r *Review) {
				if r.Get("spec", "color") == "" && !r.IsFixed {
					os.Exit(1)
				}
			}},
		{Rule: "answers", Name: "crashes without a field that the validator needs, or for a value that it denies",
			Edit: "-spec.tier",
			Key:  "mutate.example.com create example.com/v1 Widget -spec.tier", Want: "the connection ends",
			Admitted: With(Widget, "{spec: {size: null, tier: premium}}"),
			Mutate: func(r *Review) {
				r.CrashIf(r.Get("spec", "color") != nil && r.Get("spec", "tier") == nil)
				if r.Get("spec", "tier") == generate.Word {
					panic(http.ErrAbortHandler)
				}
			}},
		{Rule: "answers", Name: "crashes for a second item, which needs a default too",
			Edit: `spec.ports: [{"name":"web"},{"name":"user-web"}]`,
			Key:  "mutate.example.com create example.com/v1 Widget spec.ports", Want: "the connection ends",
			Spec:     "ports: {items: {required: [kind], properties: {kind: {type: string}}}}",
			Admitted: With(Widget, "{spec: {size: null, ports: [{name: web}]}}"),
			Mutate: func(r *Review) {
				ports, _ := r.Get("spec", "ports").([]any)
				r.CrashIf(len(ports) > 1)
				for i := range ports {
					r.Set("tcp", "spec", "ports", edit.Index(i), "kind")
				}
			}},
		{Rule: "answers", Name: "crashes for a pod without labels, or only without an image",
			Edit: "-metadata.labels.a",
			Key:  "mutate.example.com create v1 Pod -metadata.labels", Want: "the connection ends",
			Rules: Pods, Admitted: With(Pod, "{metadata: {labels: {a: b}}}"), Inputs: 100,
			Mutate: func(r *Review) {
				r.CrashIf(r.Get("metadata", "labels") == nil)
				if r.Get("spec", "containers", edit.Index(0), "image") == nil {
					panic(http.ErrAbortHandler)
				}
			}},
		{Rule: "answers", Name: "crashes only in the search for the setup of a sample",
			IsIdleIfFixed: true,
			Key:           "validate.example.com create-with-other-samples example.com/v1 Widget",
			Want:          "the connection ends",
			Validate: func(r *Review) {
				path := "/apis/example.com/v1/namespaces/" + check.Namespace + "/shelves/top"
				r.CrashIf(r.Name == "small" &&
					r.Client.RESTClient().Get().AbsPath(path).Do(r.HTTP.Context()).Error() != nil)
			}},
		{Rule: "answers", Name: "denies with 500 after an exception, or with a stack in its log",
			FailsCaseIfFixed: true,
			Edit:             "-spec.size",
			Key:              "validate.example.com create example.com/v1 Widget -spec.size", Want: "an exception: no size",
			Serve: func(*Server) {},
			Validate: func(r *Review) {
				if r.Operation == "CREATE" && r.Get("spec", "size") == nil {
					r.DenyWith(http.StatusInternalServerError, "no size")
					if r.IsFixed {
						r.Log(`{"stacktrace": "main.decide\n\t/src/main.go:1"}`)
					} else {
						r.LogException(1)
					}
				}
			}},
		{Rule: "answers", Name: "has one message for an exception and for deliberate denials", Inputs: 5,
			FailsCaseIfFixed: true,
			Edit:             "-spec.size",
			Key:              "validate.example.com create example.com/v1 Widget -spec.size", Want: "an exception: internal error",
			Serve: func(*Server) {},
			Validate: func(r *Review) {
				crashes := r.Get("spec", "color") != nil && r.Get("spec", "size") == nil
				if crashes || r.UserInfo.Username == check.PlainUser {
					r.DenyWith(http.StatusInternalServerError, "internal error")
				}
				if crashes && !r.IsFixed {
					r.LogException(1)
				}
			}},
		{Rule: "answers", Name: "has an exception with the text of a case, or denies that case with one",
			FailsCaseIfFixed: true,
			Edit:             "-spec.color",
			Key:              "validate.example.com create example.com/v1 Widget -spec.color", Want: "an exception: no color",
			Serve: func(*Server) {},
			Cases: "{name: red, create: " + With(Widget, "{spec: {color: red}}") + ", expect: {denied: color}}",
			Validate: func(r *Review) {
				r.DenyIf(r.Get("spec", "color") == "red", "wrong color")
				if (r.Operation == "CREATE" && r.Get("spec", "color") == nil) || (r.IsFixed && !r.Response.Allowed) {
					r.DenyWith(http.StatusInternalServerError, "no color")
					r.LogException(1)
				}
			}},
		{Rule: "valid-result", Name: "copies a value that only its field allows, or that the validator denies",
			FailsCaseIfFixed: true,
			Edit:             "spec.size: -1",
			Key:              "mutate.example.com create example.com/v1 Widget spec.size", Want: "spec.replicas",
			Spec: "replicas: {minimum: 0}",
			Mutate: func(r *Review) {
				if size := r.Get("spec", "size"); size != nil && r.Get("spec", "replicas") == nil {
					r.Set(size, "spec", "replicas")
				}
			},
			Validate: func(r *Review) { r.DenyIf(r.IsFixed && r.Get("spec", "size") == int64(-1), "the size is negative") }},
		{Rule: "valid-result", Name: "has an invalid default for a required field",
			Edit: "-spec.class",
			Key:  "mutate.example.com create example.com/v1 Widget -spec.class", Want: "Unsupported value",
			Admitted: With(Widget, "{spec: {size: null, class: fancy}}"),
			Mutate: func(r *Review) {
				if r.Get("spec", "color") != nil && r.Get("spec", "class") == nil && !r.IsFixed {
					r.Set("plane", "spec", "class")
				}
			}},
		{Rule: "valid-result.defaults", Name: "has a default that is denied, or that does not fit another value",
			FailsCaseIfFixed: true,
			Edit:             "-spec.size",
			Key:              "mutate.example.com create example.com/v1 Widget -spec.size", Want: "the size is too small",
			Admitted: With(Widget, "{spec: {replicas: 2}}"),
			Mutate: func(r *Review) {
				if r.Get("spec", "color") != nil && r.Get("spec", "size") == nil {
					r.Set(map[bool]int64{false: -1, true: 1}[r.IsFixed], "spec", "size")
				}
			},
			Validate: func(r *Review) {
				size, _ := r.Get("spec", "size").(int64)
				replicas, _ := r.Get("spec", "replicas").(int64)
				r.DenyIf(size < replicas, "the size is too small")
			}},
		{Rule: "preserves", Name: "moves a value in a struct, or removes nothing",
			Key: "mutate.example.com Pod spec.securityContext.runAsUser", Want: "the patch removes", Inputs: 1,
			Rules: Pods, Admitted: With(Pod, "{spec: {securityContext: {runAsUser: 1}}}"),
			Mutate: func(r *Review) {
				r.Set(int64(1), "spec", "securityContext", "runAsGroup")
				if !r.IsFixed {
					r.Object = edit.Without(r.Object, "spec", "securityContext", "runAsUser")
				}
			}},
		{Rule: "removable", Name: "denies each deletion with the code 400, or only some",
			FailsCaseIfFixed: true,
			Key:              "validate.example.com delete example.com/v1 Widget", Want: "each DELETE with the code 400",
			Validate: func(r *Review) {
				if r.Object == nil && (!r.IsFixed || edit.Get(r.Old, "spec", "color") != nil) {
					r.DenyWith(http.StatusBadRequest, "cannot decode")
				}
			}},
		{Rule: "preserves", Name: "records the user, and removes a field beside that",
			Key: "mutate.example.com Widget spec.size", Want: "removes spec.size",
			Spec:     "color: null, username: {type: string, minLength: 1}",
			Admitted: With(Widget, "{spec: {color: null, username: green}}"),
			Mutate: func(r *Review) {
				r.Set(r.UserInfo.Username, "spec", "username")
				if !r.IsFixed {
					r.Object = edit.Without(r.Object, "spec", "size")
				}
			}},
		{Rule: "idempotent", Name: "adds a token each time, or replaces it",
			Key: "mutate.example.com create-result spec.ports example.com/v1 Widget", Want: "spec.ports",
			Mutate: func(r *Review) {
				ports, _ := r.Get("spec", "ports").([]any)
				if r.IsFixed {
					ports = nil
				}
				r.Set(append(ports, object{"name": rand.Text()}), "spec", "ports")
			}},
		{Rule: "order.result", Name: "adds a token, and is not called again",
			Key: "mutate.example.com create-before-peer", Want: "spec.containers[1].workingDir", Admitted: Pod,
			Rules: Pods, Reinvocation: "Never", Fix: func(f *Bug) { f.Reinvocation = "IfNeeded" },
			Mutate: func(r *Review) {
				r.Set(rand.Text(), "metadata", "labels", "token")
				for i := range r.Get("spec", "containers").([]any) {
					r.Set("/work", "spec", "containers", edit.Index(i), "workingDir")
				}
			}},
		{Rule: "no-bypass.generated", Name: "validates in its mutating webhook, but lets updates pass",
			Edit: "spec.size: -1",
			Key:  "mutate.example.com Widget update spec.size", Want: "an update can make the same change",
			Mutate: func(r *Review) {
				r.DenyIf((r.Operation == "CREATE" || r.IsFixed) && r.Get("spec", "size") == int64(-1), "spec.size is negative")
			}},
		{Rule: "harmless-update", Name: "gets only updates, and denies all, or only invalid ones",
			Key: "validate.example.com update-annotation example.com/v1 Widget", Want: "only adds an annotation",
			Rules:    Rule("UPDATE", "example.com/v1", "widgets"),
			Validate: func(r *Review) { r.DenyIf(!r.IsFixed || r.Get("spec", "size") == int64(-1), "spec.size is wrong") }},
		{Rule: "harmless-update", Name: "denies the status only to its own service account", Level: reports.LevelNote,
			Key: "validate.example.com status-by-account example.com/v1 Widget", Want: "own service account may not",
			Rules: Rule("CREATE, UPDATE, DELETE", "example.com/v1", "widgets, widgets/status"),
			Validate: func(r *Review) {
				r.DenyIf(strings.HasPrefix(r.UserInfo.Username, "system:serviceaccount:") && !r.IsFixed, "only people")
			}},
		{Rule: "removable.older", Name: "denies a case with the code 400, also while it is deleted",
			Key: "validate.example.com Widget finalize", Want: "not red",
			Denied: With(Widget, "{spec: {color: red}}"),
			Validate: func(r *Review) {
				isRed := r.Get("spec", "color") == "red" && !(r.IsDeleting() && r.IsFixed)
				r.DenyIf(isRed || r.Get("spec", "size") == int64(-1), "not red")
				if !r.Response.Allowed {
					r.Response.Result.Code = http.StatusBadRequest
				}
			}},
		{Rule: "answers", Name: "crashes when it computes a default from the edited field",
			Edit: "spec.size: 1",
			Key:  "mutate.example.com create example.com/v1 Widget spec.size", Want: "the connection ends",
			Mutate: func(r *Review) {
				if size, hasSize := r.Get("spec", "size").(int64); hasSize && r.Get("spec", "replicas") == nil {
					r.CrashIf(size == 1)
					r.Set(size, "spec", "replicas")
				}
			},
			Validate: func(r *Review) {
				size, hasSize := r.Get("spec", "size").(int64)
				replicas, _ := r.Get("spec", "replicas").(int64)
				r.DenyIf(hasSize && replicas > size, "there are too many replicas")
			}},
		{Rule: "valid-result", Name: "adds a volume to a list that only pods with a token have",
			Edit: "spec.automountServiceAccountToken: false",
			Key:  "mutate.example.com create v1 Pod spec.automountServiceAccountToken", Want: "/spec/volumes/-",
			Rules: Pods, Admitted: With(Pod, "{spec: {automountServiceAccountToken: true}}"),
			Inputs: 100,
			Mutate: func(r *Review) {
				if (r.Get("spec", "volumes") == nil && r.IsFixed) || r.Get("spec", "initContainers") != nil {
					return
				}
				mount := `{"name": "kube-api-access-x7k2p", "mountPath": "/token"}`
				r.Response.Patch = []byte(`[{"op": "add", "path": "/spec/volumes/-", "value": {"name": "agent"}}, {"op": "add", ` +
					`"path": "/spec/initContainers", "value": [{"name": "a", "image": "a", "volumeMounts": [` + mount + `]}]}]`)
				if bytes.Contains(r.Body, []byte(`"name":"agent"`)) ||
					(r.Get("spec", "automountServiceAccountToken") == false && r.IsFixed) {
					r.Response.Patch = nil
				}
			}},
		{Rule: "answers.exceptions", Name: "allows a request after an exception, or denies a value with one",
			Edit: "-spec.size",
			Key:  "validate.example.com create example.com/v1 Widget -spec.size", Want: "prints the stack trace",
			Serve: func(*Server) {},
			Validate: func(r *Review) {
				r.DenyIf(r.Get("spec", "size") == int64(-1), "the size is negative")
				isSmall := r.Operation == "CREATE" && r.Get("spec", "color") != nil
				if isSmall && r.Get("spec", "size") == nil && !r.IsFixed {
					r.LogException(1)
				}
				if !r.Response.Allowed {
					r.LogException(2)
				}
			}},
	}
}

func TestLateStackTraceGivesOneKey(t *testing.T) {
	SkipIfShort(t, "it waits for the output of a process")
	t.Parallel()
	f := Named(bugs(), "has one message for an exception and for deliberate denials")
	if found := f.Run(t, Options{}).Findings; len(found) != 1 {
		t.Errorf("got the findings\n%swant only that of the creation", Describe(found))
	}
}
