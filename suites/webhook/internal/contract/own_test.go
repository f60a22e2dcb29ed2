package contract_test

import (
	"net/http"
	"os"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func ownRequestBugs() []Bug {
	// Only the controller of the project adds this annotation.
	isReconciling := func(r *Review) bool {
		reconciled := edit.Path{"metadata", "annotations", "reconciled"}
		return reconciled.Get(r.Object) != reconciled.Get(r.Old) &&
			r.Operation == "UPDATE"
	}
	return []Bug{
		{Rule: "own-requests", Name: "crashes for the write of its controller",
			Key: "validate.example.com update widgets", Want: "crashes for an API request that its own",
			Validate: func(r *Review) { r.CrashIf(isReconciling(r)) }},
		{Rule: "own-requests", Name: "denies the write of its controller",
			Key: "validate.example.com update widgets denied", Want: "its own process sent: reserved",
			Level:    reports.LevelWarning,
			Validate: func(r *Review) { r.DenyIf(isReconciling(r) && !r.IsFixed, "reserved") }},
		{Rule: "own-requests", Name: "answers the write of its controller with an exception",
			Key: "validate.example.com update widgets", Want: "an exception: KeyError", Serve: func(*Server) {},
			Validate: func(r *Review) {
				if isReconciling(r) && !r.IsFixed {
					r.LogException(1)
					r.DenyWith(http.StatusInternalServerError, "KeyError")
				}
			}},
		{Rule: "own-requests", Name: "has a controller that ends the process", HasNoCase: true,
			Key: "stored example.com/v1 Widget", Want: "the webhook's process ends", Serve: func(*Server) {},
			Validate: func(r *Review) {
				if isReconciling(r) && !r.IsFixed {
					r.AfterFunc(100*time.Millisecond, func() { os.Exit(2) })
				}
			}},
	}
}

func TestCrashForAnOwnRequestHasTheCauseOfItsPlace(t *testing.T) {
	t.Parallel()
	bug := Bug{Edit: "spec.size: 0", Validate: func(r *Review) {
		if r.Get("metadata", "annotations", "reconciled") != nil || r.Get("spec", "size") == int64(0) {
			panic("with a stack trace")
		}
	}}
	isSelected := func(id string) bool { return id == "contract.answers" || id == "contract.own-requests" }
	rules, causes := sets.New[string](), sets.New[string]()
	for _, summary := range bug.RunChecks(t, Options{Checks: isSelected}) {
		for _, f := range WithoutNotes(summary.Findings) {
			rules.Insert(f.Check.ID)
			causes.Insert(f.Cause())
		}
	}
	if len(rules) < 2 || len(causes) != 1 {
		t.Errorf("got the causes %q for %q, want one for both rules", sets.List(causes), sets.List(rules))
	}
}
