package contract

import (
	"crypto/rand"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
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
		{rule: "valid-result", name: "fills in a zero and an invalid label, or only the zero",
			key: "mutate.example.com create example.com/v1 Widget small spec.lid", want: "metadata.labels",
			replace: []string{"{weight: {type: integer}}", "{weight: {type: integer, minimum: 1}}"},
			mutate: func(r *review) {
				if r.Operation == "CREATE" && r.get("spec", "lid") != nil && r.get("spec", "lid", "weight") == nil {
					r.set(int64(0), "spec", "lid", "weight")
					r.set(map[bool]string{false: "a lid", true: "lid"}[r.isFixed], "metadata", "labels", "has")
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
	}
}
