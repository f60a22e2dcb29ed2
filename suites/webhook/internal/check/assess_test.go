package check_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// fragile is a mutating webhook that always crashes. Its schema requires spec.size, and its
// validating webhook denies the size 0.
type fragile struct{ fake }

func (f *fragile) Send(_ context.Context, step check.Step) *check.Result {
	r, sent := &check.Result{Step: step, Code: http.StatusOK}, edit.Merged(step.Old, step.Body)
	switch size := (edit.Path{"spec", "size"}).Get(sent); {
	case step.Without != check.AllWebhooks && step.Without != check.MutatingWebhooks:
		r.Code, r.Broken = http.StatusInternalServerError, &check.Call{Webhook: &installation.Webhook{Mutating: true}}
	case size == nil:
		r.Code = http.StatusUnprocessableEntity
	case size == int64(0) && step.Without == check.MutatingWebhooks:
		r.Code, r.Denial = http.StatusForbidden, &check.Call{}
	}
	return r
}

// TestSentObjectIsAssessed has checks that send other objects than their input.
func TestSentObjectIsAssessed(t *testing.T) {
	disk := sample().Object
	resizing := func(size int64) check.Step {
		return check.Update("resize", "", disk, edit.With(disk, size, "spec", "size"))
	}
	for name, test := range map[string]struct {
		step check.Step
		want check.Assessment
	}{
		"the sample":                {check.Creation(disk), check.Wrong},
		"without an optional field": {check.Creation(edit.Without(disk, "spec", "zone")), check.Wrong},
		"without a required field":  {check.Creation(edit.Without(disk, "spec", "size")), check.InvalidInput},
		"with a denied value":       {check.Creation(edit.With(disk, int64(0), "spec", "size")), check.InvalidInput},
		"another kind":              {check.Creation(edit.With(disk, "Tape", "kind")), check.Wrong},
		"another kind, invalid":     {check.Creation(check.Object{"kind": "Tape"}), check.InvalidInput},
		"an allowed update":         {resizing(2), check.Wrong},
		"a denied update":           {resizing(0), check.InvalidInput},
	} {
		var got check.Assessment
		c := &check.Check{Scope: check.Samples, Run: func(p *check.Pass) check.Outcome {
			got = p.Assess(p.Do(test.step))
			return check.Passed()
		}}
		run(t, &fragile{}, check.Options{Checks: []*check.Check{c}})
		if got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}
