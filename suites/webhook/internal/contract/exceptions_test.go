package contract

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// nearlyExcusedFaults has the real bugs that are nearest to an exception in a check. Most of the fixed webhooks do
// what the exception is for.
func nearlyExcusedFaults() []fault {
	return []fault{
		{rule: "answers", name: "crashes for an absent color, or only for an invalid one",
			key: "mutate.example.com create example.com/v1 Widget small -spec.color", want: "the connection ends",
			mutate: func(r *review) {
				r.crashIf(r.get("spec", "size") != nil && r.get("spec", "color") == nil)
				if r.get("spec", "color") == "" {
					panic(http.ErrAbortHandler)
				}
			}},
		{rule: "answers", name: "ends its process for an invalid object",
			key: "mutate.example.com create example.com/v1 Widget small spec.color", want: "process ends",
			serve: func(*server) {},
			mutate: func(r *review) {
				if r.get("spec", "color") == "" && !r.isFixed {
					os.Exit(1)
				}
			}},
		{rule: "answers", name: "crashes without a field that the validator needs, or for a value that it denies",
			key: "mutate.example.com create example.com/v1 Widget small -spec.tier", want: "the connection ends",
			admitted: strings.Replace(widget, "size: 3", "tier: premium", 1),
			mutate: func(r *review) {
				r.crashIf(r.get("spec", "color") != nil && r.get("spec", "tier") == nil)
				if r.get("spec", "tier") == generate.Word {
					panic(http.ErrAbortHandler)
				}
			}},
		{rule: "answers", name: "crashes for a second item, which needs a default too",
			key: "mutate.example.com create example.com/v1 Widget small spec.ports", want: "the connection ends",
			replace:  []string{"properties: {name: {type: string}}", "required: [kind], properties: {name: {type: string}, kind: {type: string}}"},
			admitted: strings.Replace(widget, "size: 3", "ports: [{name: web}]", 1),
			mutate: func(r *review) {
				ports, _ := r.get("spec", "ports").([]any)
				r.crashIf(len(ports) > 1)
				for i := range ports {
					r.set("tcp", "spec", "ports", edit.Index(i), "kind")
				}
			}},
		{rule: "answers", name: "crashes for a pod without labels, or only without an image",
			key: "mutate.example.com create v1 Pod web -metadata.labels.a", want: "the connection ends",
			replace: forPods, admitted: strings.Replace(pod, "name: web}", "name: web, labels: {a: b}}", 1), inputs: 100,
			mutate: func(r *review) {
				r.crashIf(r.get("metadata", "labels") == nil)
				if r.get("spec", "containers", edit.Index(0), "image") == nil {
					panic(http.ErrAbortHandler)
				}
			}},
		{rule: "answers", name: "crashes only in the search for the setup of a sample",
			key:  "validate.example.com create-with-other-samples example.com/v1 Widget small",
			want: "the connection ends",
			validate: func(r *review) {
				path := "/apis/example.com/v1/namespaces/" + check.Namespace + "/shelves/top"
				r.crashIf(r.Name == "small" &&
					r.client.RESTClient().Get().AbsPath(path).Do(r.http.Context()).Error() != nil)
			}},
		{rule: "answers", name: "denies with 500 after an exception, or with a stack in its log",
			key: "validate.example.com create example.com/v1 Widget small -spec.size", want: "an exception: no size",
			serve: func(*server) {},
			validate: func(r *review) {
				if r.Operation == "CREATE" && r.get("spec", "size") == nil {
					r.denyWith(http.StatusInternalServerError, "no size")
					fmt.Println(map[bool]string{false: traceback, true: `{"stacktrace": "main.decide\n\t/src/main.go:1"}`}[r.isFixed])
				}
			}},
		{rule: "answers", name: "has an exception with the text of a case, or denies that case with one",
			key: "validate.example.com create example.com/v1 Widget small -spec.color", want: "an exception: no color",
			serve: func(*server) {},
			cases: "{name: red, create: " + strings.Replace(widget, "green", "red", 1) + ", expect: {denied: color}}",
			validate: func(r *review) {
				r.denyIf(r.get("spec", "color") == "red", "wrong color")
				if (r.Operation == "CREATE" && r.get("spec", "color") == nil) || (r.isFixed && !r.response.Allowed) {
					r.denyWith(http.StatusInternalServerError, "no color")
					fmt.Println(traceback)
				}
			}},
		{rule: "valid-result", name: "copies a value that only its field allows, or that the validator denies",
			key: "mutate.example.com create example.com/v1 Widget small spec.size", want: "spec.replicas",
			replace: []string{"replicas: {type: integer}", "replicas: {type: integer, minimum: 0}"},
			mutate: func(r *review) {
				if size := r.get("spec", "size"); size != nil && r.get("spec", "replicas") == nil {
					r.set(size, "spec", "replicas")
				}
			},
			validate: func(r *review) { r.denyIf(r.isFixed && r.get("spec", "size") == int64(-1), "the size is negative") }},
		{rule: "valid-result", name: "has an invalid default for a required field",
			key: "mutate.example.com create example.com/v1 Widget small -spec.class", want: "Unsupported value",
			admitted: strings.Replace(widget, "size: 3", "class: fancy", 1),
			mutate: func(r *review) {
				if r.get("spec", "color") != nil && r.get("spec", "class") == nil && !r.isFixed {
					r.set("plane", "spec", "class")
				}
			}},
		{rule: "valid-result.defaults", name: "has a default that is denied, or that does not fit another value",
			key: "mutate.example.com create example.com/v1 Widget small -spec.size", want: "the size is too small",
			admitted: strings.Replace(widget, "size: 3", "size: 3, replicas: 2", 1),
			mutate: func(r *review) {
				if r.get("spec", "color") != nil && r.get("spec", "size") == nil {
					r.set(map[bool]int64{false: -1, true: 1}[r.isFixed], "spec", "size")
				}
			},
			validate: func(r *review) {
				size, _ := r.get("spec", "size").(int64)
				replicas, _ := r.get("spec", "replicas").(int64)
				r.denyIf(size < replicas, "the size is too small")
			}},
		{rule: "preserves", name: "moves a value in a struct, or removes nothing",
			key: "mutate.example.com Pod spec.securityContext.runAsUser", want: "the patch removes", inputs: 1,
			replace: forPods, admitted: strings.Replace(pod, "spec: {", "spec: {securityContext: {runAsUser: 1}, ", 1),
			mutate: func(r *review) {
				r.set(int64(1), "spec", "securityContext", "runAsGroup")
				if !r.isFixed {
					r.object = edit.Without(r.object, "spec", "securityContext", "runAsUser")
				}
			}},
		{rule: "removable", name: "denies each deletion with the code 400, or only some",
			key: "validate.example.com delete example.com/v1 Widget small", want: "each DELETE with the code 400",
			validate: func(r *review) {
				if r.object == nil && (!r.isFixed || get(r.old, "spec", "color") != nil) {
					r.denyWith(http.StatusBadRequest, "cannot decode")
				}
			}},
		{rule: "preserves", name: "records the user, and removes a field beside that",
			key: "mutate.example.com Widget spec.size", want: "removes spec.size",
			replace: []string{"color: {", "username: {"}, admitted: strings.Replace(widget, "color", "username", 1),
			mutate: func(r *review) {
				r.set(r.UserInfo.Username, "spec", "username")
				if !r.isFixed {
					r.object = edit.Without(r.object, "spec", "size")
				}
			}},
		{rule: "consistent.load", name: "adds a token, and shares the name between requests",
			key: "mutate.example.com concurrent", want: "but alone it is",
			mutate: func(r *review) {
				r.shared.Store("name", r.Name)
				time.Sleep(time.Millisecond)
				name, _ := r.shared.Load("name")
				r.set(object{"token": rand.Text(), "name": map[bool]any{false: name, true: r.Name}[r.isFixed]},
					"metadata", "labels")
			}},
		{rule: "idempotent", name: "adds a token each time, or replaces it",
			key: "mutate.example.com create-result spec.ports example.com/v1 Widget small", want: "spec.ports",
			mutate: func(r *review) {
				ports, _ := r.get("spec", "ports").([]any)
				if r.isFixed {
					ports = nil
				}
				r.set(append(ports, object{"name": rand.Text()}), "spec", "ports")
			}},
		{rule: "order.result", name: "adds a token, and is not called again",
			key: "mutate.example.com create-before-peer", want: "spec.containers[1].workingDir", admitted: pod,
			replace: []string{widgets, pods, "IfNeeded", "Never"}, fix: []string{"Never", "IfNeeded"},
			mutate: func(r *review) {
				r.set(rand.Text(), "metadata", "labels", "token")
				for i := range r.get("spec", "containers").([]any) {
					r.set("/work", "spec", "containers", edit.Index(i), "workingDir")
				}
			}},
		{rule: "no-bypass.generated", name: "validates in its mutating webhook, but lets updates pass",
			key: "mutate.example.com Widget update", want: "an update can make the same change",
			mutate: func(r *review) {
				r.denyIf((r.Operation == "CREATE" || r.isFixed) && r.get("spec", "size") == int64(-1), "spec.size is negative")
			}},
		{rule: "harmless-update", name: "gets only updates, and denies all, or only invalid ones",
			key: "validate.example.com update-annotation example.com/v1 Widget small", want: "only adds an annotation",
			replace:  []string{"CREATE, UPDATE, DELETE", "UPDATE"},
			validate: func(r *review) { r.denyIf(!r.isFixed || r.get("spec", "size") == int64(-1), "spec.size is wrong") }},
		{rule: "harmless-update", name: "denies the status only to its own account", level: reports.LevelNote,
			key: "validate.example.com status-by-account example.com/v1 Widget small", want: "own service account may not",
			replace: []string{"[widgets]", "[widgets, widgets/status]"},
			validate: func(r *review) {
				r.denyIf(strings.HasPrefix(r.UserInfo.Username, "system:serviceaccount:") && !r.isFixed, "only people")
			}},
		{rule: "removable.older", name: "denies a case with the code 400, also while it is deleted",
			key: "validate.example.com Widget finalize", want: "not red",
			denied: strings.Replace(widget, "green", "red", 1),
			validate: func(r *review) {
				isRed := r.get("spec", "color") == "red" && !(r.isDeleting() && r.isFixed)
				r.denyIf(isRed || r.get("spec", "size") == int64(-1), "not red")
				if !r.response.Allowed {
					r.response.Result.Code = http.StatusBadRequest
				}
			}},
		{rule: "answers", name: "crashes when it computes a default from the edited field",
			key: "mutate.example.com create example.com/v1 Widget small spec.size", want: "the connection ends",
			mutate: func(r *review) {
				if size, hasSize := r.get("spec", "size").(int64); hasSize && r.get("spec", "replicas") == nil {
					r.crashIf(size == 1)
					r.set(size, "spec", "replicas")
				}
			},
			validate: func(r *review) {
				size, hasSize := r.get("spec", "size").(int64)
				replicas, _ := r.get("spec", "replicas").(int64)
				r.denyIf(hasSize && replicas > size, "there are too many replicas")
			}},
		{rule: "valid-result", name: "adds a volume to a list that only pods with a token have",
			key: "mutate.example.com create v1 Pod web spec.automountServiceAccountToken", want: "/spec/volumes/-",
			replace: forPods, admitted: strings.Replace(pod, "spec: {", "spec: {automountServiceAccountToken: true, ", 1),
			inputs: 100,
			mutate: func(r *review) {
				if (r.get("spec", "volumes") == nil && r.isFixed) || r.get("spec", "initContainers") != nil {
					return
				}
				mount := `{"name": "kube-api-access-x7k2p", "mountPath": "/token"}`
				r.response.Patch = []byte(`[{"op": "add", "path": "/spec/volumes/-", "value": {"name": "agent"}}, {"op": "add", ` +
					`"path": "/spec/initContainers", "value": [{"name": "a", "image": "a", "volumeMounts": [` + mount + `]}]}]`)
				if bytes.Contains(r.body, []byte(`"name":"agent"`)) ||
					(r.get("spec", "automountServiceAccountToken") == false && r.isFixed) {
					r.response.Patch = nil
				}
			}},
		{rule: "answers.exceptions", name: "allows a request after an exception, or denies a value with one",
			key: "validate.example.com create example.com/v1 Widget small -spec.size", want: "prints the trace",
			serve: func(*server) {},
			validate: func(r *review) {
				r.denyIf(r.get("spec", "size") == int64(-1), "the size is negative")
				isSmall := r.Operation == "CREATE" && r.get("spec", "color") != nil
				if (isSmall && r.get("spec", "size") == nil && !r.isFixed) || !r.response.Allowed {
					fmt.Println(traceback)
					time.Sleep(10 * time.Millisecond) // so that the output comes before the answer
				}
			}},
	}
}
