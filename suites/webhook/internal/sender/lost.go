package sender

import (
	"context"
	"net/http"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file handles a stored object that is gone before its step. Such a request reaches no webhook,
// so a rule would seem not to apply. An API server deletes by name when an update removes the last
// finalizer, so a slow update of the previous object can remove the next one. A controller may delete
// the object too.

// repeatIfObjectIsLost stores the object of a step again and repeats the step, if the object was gone.
func (s *Sender) repeatIfObjectIsLost(ctx context.Context, r *check.Result) *check.Result {
	const maxRepetitions = 3
	for i := 0; s.hasLostObject(ctx, r); i++ {
		s.storage.state.isChanged = true
		if i == maxRepetitions {
			return &check.Result{Step: r.Step, Gap: reports.Gap{
				Key:    "lost " + groupKindOf(r.Old),
				Reason: "an object that Gatehouse has stored is gone before it can be updated or deleted",
				Fix:    "If a controller deletes such objects on purpose, accept the gap in a baseline.",
			}}
		}
		r = s.sendOnce(ctx, r.Step)
	}
	return r
}

func (s *Sender) hasLostObject(ctx context.Context, r *check.Result) bool {
	switch {
	case r.Old == nil, r.Verb == check.Get, r.Denied(), r.Broken != nil:
		return false
	case r.Verb == check.Apply:
		return r.Code == http.StatusCreated
	case r.Verb == check.DeleteCollection:
		return r.Allowed() && !r.HasReached() && edit.IsZero(r.Object["items"])
	}
	return r.Code == http.StatusNotFound &&
		s.api.Do(ctx, http.MethodGet, s.api.PathOf(r.Old), nil).Code == http.StatusNotFound
}
