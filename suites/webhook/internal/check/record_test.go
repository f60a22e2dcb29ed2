package check_test

import (
	"context"
	"net/http"
	"slices"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// badPatcher is a mutating webhook whose patches the API server always rejects. It records the
// failed requests.
type badPatcher struct {
	fake
	mutating *installation.Webhook
	recorded []*check.Result
}

func (b *badPatcher) Send(ctx context.Context, step check.Step) *check.Result {
	r := b.fake.Send(ctx, step)
	if step.Without == check.AllWebhooks || step.Without == check.MutatingWebhooks {
		return r
	}
	r.Code, r.Message = http.StatusUnprocessableEntity, "spec.size: Required value"
	r.Calls[0].Webhook = b.mutating
	r.Calls[0].Response.Patch = []byte(`[{"op": "remove", "path": "/spec/size"}]`)
	b.recorded = append(b.recorded, r)
	return r
}

func (b *badPatcher) TakeRecordedCalls() []*check.Result {
	recorded := b.recorded
	b.recorded = nil
	return recorded
}

// TestNoteDoesNotHideARecordedFailure has a rejected patch that is a note for a generated sample
// and a failure for the user's sample. No check sees the requests when they are sent.
func TestNoteDoesNotHideARecordedFailure(t *testing.T) {
	observer := &check.Check{Scope: check.Samples, Requests: func(*check.Pass) {}}
	observer.Observe = func(_ *check.Pass, r *check.Result) check.Outcome {
		if r.IsFromSchema() {
			return check.Failed(check.Finding{Result: r, KeyPart: "generated", Level: reports.LevelNote})
		}
		return check.Failed(check.Finding{Result: r, KeyPart: "written"})
	}
	sender := &check.Check{Scope: check.Samples, Run: func(p *check.Pass) check.Outcome {
		for range 30 { // more than a run keeps for one failure
			p.DoUnobserved(check.Creation(p.Sample.Object))
		}
		return check.Passed()
	}}
	generated := &check.Sample{Source: check.FromSchema, Object: edit.With(sample().Object, "Tape", "kind")}
	tested := &badPatcher{mutating: &installation.Webhook{Mutating: true}}
	o := check.Options{Checks: []*check.Check{observer, sender}, Samples: []*check.Sample{generated, sample()}}
	summaries, _, err := check.Run(t.Context(), tested, o)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range summaries[0].Findings {
		got = append(got, f.KeyPart)
	}
	slices.Sort(got)
	if want := []string{"generated", "written"}; !slices.Equal(got, want) {
		t.Errorf("got findings for the samples %q, want %q", got, want)
	}
}
