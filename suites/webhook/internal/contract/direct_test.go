package contract_test

import (
	"bytes"
	"crypto/rand"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func directBugs() []Bug {
	return []Bug{
		{Rule: "consistent.load", Name: "shares the uid between requests",
			Key: "validate.example.com concurrent", Want: "the uid of another review",
			Validate: func(r *Review) {
				r.Shared.Store("uid", r.UID)
				time.Sleep(time.Millisecond)
				if uid, _ := r.Shared.Load("uid"); !r.IsFixed {
					r.Response.UID = uid.(types.UID)
				}
			}},
		{Rule: "consistent.load", Name: "shares the name between requests",
			Key: "mutate.example.com concurrent", Want: "but without load it is",
			Mutate: func(r *Review) {
				r.Shared.Store("name", r.Name)
				time.Sleep(time.Millisecond)
				name, _ := r.Shared.Load("name")
				r.Set(map[bool]any{false: name, true: r.Name}[r.IsFixed], "metadata", "labels", "name")
			}},
		{Rule: "consistent.load", Name: "adds a token, and shares the name between requests",
			Key: "mutate.example.com concurrent", Want: "but without load it is",
			Mutate: func(r *Review) {
				r.Shared.Store("name", r.Name)
				time.Sleep(time.Millisecond)
				name, _ := r.Shared.Load("name")
				r.Set(object{"token": rand.Text(), "name": map[bool]any{false: name, true: r.Name}[r.IsFixed]},
					"metadata", "labels")
			}},
		{Rule: "preserves.unknown-fields", Name: "removes unknown fields",
			Level: reports.LevelNote,
			Key:   "mutate.example.com dropped-field", Want: "removes an unknown field",
			Replace: []string{Widgets, Widgets + ", " + Pods}, Admitted: Widget + "\n---\n" + Pod,
			Mutate: func(r *Review) {
				if r.Get("gatehouseUnknown") != nil && (!r.IsFixed || r.Kind.Kind == "Widget") {
					r.Object = edit.Without(r.Object, "gatehouseUnknown")
				}
			}},
		{Rule: "preserves.unknown-fields", Name: "decodes the review strictly, or only its own kind",
			Key: "validate.example.com unknown-fields", Want: "unknown field",
			Validate: func(r *Review) {
				isInReview := bytes.Contains(r.Body, []byte("gatehouseUnknown"))
				r.DenyIf(r.Get("gatehouseUnknown") != nil || (isInReview && !r.IsFixed), "unknown field")
			}},
		{Rule: "time.half-timeout", Name: "handles one request at a time",
			Key: "validate.example.com concurrent", Want: "more than half of the timeout of 1s",
			Replace: []string{"sideEffects:", "timeoutSeconds: 1\n  sideEffects:"}, Fix: []string{"timeoutSeconds: 1", "timeoutSeconds: 30"},
			Validate: func(r *Review) {
				lock, _ := r.Shared.LoadOrStore("lock", &sync.Mutex{})
				lock.(*sync.Mutex).Lock()
				defer lock.(*sync.Mutex).Unlock()
				time.Sleep(10 * time.Millisecond)
			}},
		{Rule: "endpoint.large-objects", Name: "reads less than 3 MiB, or exactly that much",
			Key: "validate.example.com large", Want: "does not accept a review of 3 MiB",
			Validate: func(r *Review) {
				r.CrashIf(len(r.Body) == 3<<20)
				r.DenyIf(len(r.Body) > 3<<20, "the body is too large")
			}},
	}
}
