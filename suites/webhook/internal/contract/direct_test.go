package contract_test

import (
	"bytes"
	"crypto/rand"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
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
			Key: "mutate.example.com concurrent", Want: "without load: metadata.labels.name changes from",
			Mutate: func(r *Review) {
				r.Shared.Store("name", r.Name)
				time.Sleep(time.Millisecond)
				name, _ := r.Shared.Load("name")
				r.Set(map[bool]any{false: name, true: r.Name}[r.IsFixed], "metadata", "labels", "name")
			}},
		{Rule: "consistent.load", Name: "adds a token, and shares the name between requests",
			Key: "mutate.example.com concurrent", Want: "without load: metadata.labels.name changes from",
			Mutate: func(r *Review) {
				r.Shared.Store("name", r.Name)
				time.Sleep(time.Millisecond)
				name, _ := r.Shared.Load("name")
				r.Set(object{"token": rand.Text(), "name": map[bool]any{false: name, true: r.Name}[r.IsFixed]},
					"metadata", "labels")
			}},
		{Rule: "consistent.load", Name: "adds items in any order, and one of another review",
			Key: "mutate.example.com concurrent", Want: "without load: spec.ports",
			Mutate: addsPorts(func(r *Review) []any {
				r.Shared.Store("name", r.Name)
				time.Sleep(time.Millisecond)
				name, _ := r.Shared.Load("name")
				return []any{object{"name": map[bool]any{false: name, true: r.Name}[r.IsFixed]}}
			})},
		{Rule: "consistent.load", Name: "adds a token and items in any order, and loses one",
			Key: "mutate.example.com concurrent", Want: "without load: spec.ports[2] is removed",
			Mutate: addsPorts(func(r *Review) []any {
				r.Set(rand.Text(), "metadata", "labels", "token")
				if countReviews(r, "losing")%50 == 25 && !r.IsFixed {
					return nil
				}
				return []any{object{"name": "own"}}
			})},
		{Rule: "preserves.unknown-fields", Name: "removes unknown fields",
			Level: reports.LevelNote,
			Key:   "mutate.example.com dropped-field", Want: "removes an unknown field",
			Rules: Widgets + ", " + Pods, Admitted: Widget + "\n---\n" + Pod,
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
			Fields: "timeoutSeconds: 1", Fix: func(f *Bug) { f.Fields = "timeoutSeconds: 30" },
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

// TestJoinedStringMayVary has a webhook that joins a string from a Go map, which has another order
// only now and then.
func TestJoinedStringMayVary(t *testing.T) {
	t.Parallel()
	isSelected := func(id string) bool {
		return slices.Contains([]string{"contract.consistent.load", "contract.idempotent", "contract.order.result"}, id)
	}
	// Each marks reviews that a rule compares with others, and sends only once at first.
	for name, isUnusual := range map[string]func(*Review) bool{
		"under load":      func(*Review) bool { return false },
		"its own result":  func(r *Review) bool { return r.Get("metadata", "annotations", "defaults") != nil },
		"after the other": func(r *Review) bool { return r.Get("metadata", "labels") != nil },
	} {
		f := Bug{Bare: "the defaulter would reinvoke it", Reinvocation: "Never"}
		f.Mutate = func(r *Review) {
			text := "cpu,memory"
			isFirstOfItsKind := isUnusual(r) && countReviews(r, "unusual") == 1
			if countReviews(r, "all")%30 == 0 || isFirstOfItsKind {
				text = "memory,cpu"
			}
			r.Set(text, "metadata", "annotations", "defaults")
		}
		t.Run(name, func(t *testing.T) { f.ExpectFixed(t, Options{Checks: isSelected}) })
	}
}

// addsPorts returns a webhook that sets spec.ports to two fixed items and some more. As with a Go map,
// the order is only now and then another one.
func addsPorts(more func(*Review) []any) func(*Review) {
	return func(r *Review) {
		ports := append([]any{object{"name": "a"}, object{"name": "b"}}, more(r)...)
		if countReviews(r, "ordering")%20 == 10 {
			slices.Reverse(ports)
		}
		r.Set(ports, "spec", "ports")
	}
}

// countReviews increments a counter for the name of the object, and returns it.
func countReviews(r *Review, counter string) int64 {
	count, _ := r.Shared.LoadOrStore(counter+r.Name, &atomic.Int64{})
	return count.(*atomic.Int64).Add(1)
}
