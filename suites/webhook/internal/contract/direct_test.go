package contract

import (
	"bytes"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func directFaults() []fault {
	return []fault{
		{rule: "consistent.load", name: "shares the uid between requests",
			key: "validate.example.com concurrent", want: "the uid of another review",
			validate: func(r *review) {
				r.shared.Store("uid", r.UID)
				time.Sleep(time.Millisecond)
				if uid, _ := r.shared.Load("uid"); !r.isFixed {
					r.response.UID = uid.(types.UID)
				}
			}},
		{rule: "consistent.load", name: "shares the name between requests",
			key: "mutate.example.com concurrent", want: "but alone it is",
			mutate: func(r *review) {
				r.shared.Store("name", r.Name)
				time.Sleep(time.Millisecond)
				name, _ := r.shared.Load("name")
				r.set(map[bool]any{false: name, true: r.Name}[r.isFixed], "metadata", "labels", "name")
			}},
		{rule: "preserves.unknown-fields", name: "removes unknown fields",
			key: "mutate.example.com unknown-fields", want: "a field that the webhook does not know",
			replace: []string{widgets, widgets + ", " + pods}, admitted: widget + "\n---\n" + pod,
			mutate: func(r *review) {
				if r.get("gatehouseUnknown") != nil && (!r.isFixed || r.Kind.Kind == "Widget") {
					r.object = edit.Without(r.object, "gatehouseUnknown")
				}
			}},
		{rule: "preserves.unknown-fields", name: "decodes the review strictly, or only its own kind",
			key: "validate.example.com unknown-fields", want: "unknown field",
			validate: func(r *review) {
				isInReview := bytes.Contains(r.body, []byte("gatehouseUnknown"))
				r.denyIf(r.get("gatehouseUnknown") != nil || (isInReview && !r.isFixed), "unknown field")
			}},
		{rule: "time.half-timeout", name: "handles one request at a time",
			key: "validate.example.com concurrent", want: "more than half of the timeout of 1s",
			replace: []string{"sideEffects:", "timeoutSeconds: 1\n  sideEffects:"}, fix: []string{"timeoutSeconds: 1", "timeoutSeconds: 30"},
			validate: func(r *review) {
				lock, _ := r.shared.LoadOrStore("lock", &sync.Mutex{})
				lock.(*sync.Mutex).Lock()
				defer lock.(*sync.Mutex).Unlock()
				time.Sleep(10 * time.Millisecond)
			}},
		{rule: "endpoint.large-objects", name: "reads at most 1 MiB",
			key: "validate.example.com large", want: "does not accept a review of 3 MiB",
			validate: func(r *review) { r.crashIf(len(r.body) > 1<<20) }},
	}
}
