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
			return check.Failed(check.Diagnostic{Result: r, KeyPart: "generated", Level: reports.LevelNote})
		}
		return check.Failed(check.Diagnostic{Result: r, KeyPart: "written"})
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

// badControl is a badPatcher whose patch is rejected only if the conversions are skipped.
type badControl struct{ badPatcher }

func (b *badControl) Send(ctx context.Context, step check.Step) *check.Result {
	if step.Without != check.OtherVersions {
		return b.fake.Send(ctx, step)
	}
	return b.badPatcher.Send(ctx, step)
}

func TestControlOfABatchIsRepeatedAsAControl(t *testing.T) {
	observer := &check.Check{Scope: check.Samples, Requests: func(*check.Pass) {}}
	observer.Observe = func(_ *check.Pass, r *check.Result) check.Outcome {
		if r.Rejected() {
			return check.Failedf(r, "it is rejected")
		}
		return check.Passed(r)
	}
	sender := &check.Check{Scope: check.Inputs, Run: func(p *check.Pass) check.Outcome {
		if p.IsBatch {
			p.Control(check.Creation(p.Object()), check.OtherVersions)
		}
		return check.Passed()
	}}
	s := sample()
	batch := check.Input{Sample: s, IsBatch: true, Edits: edit.Edits{
		{Op: edit.Set, Path: edit.Path{"spec", "a"}, Value: "a"}, {Op: edit.Set, Path: edit.Path{"spec", "b"}, Value: "b"},
	}}
	tested := &badControl{badPatcher{mutating: &installation.Webhook{Mutating: true}}}
	summaries, _, err := check.Run(t.Context(), tested, check.Options{
		Checks: []*check.Check{observer, sender}, Samples: []*check.Sample{s}, ExtraInputs: []check.Input{batch},
	})
	if err != nil {
		t.Fatal(err)
	}
	if got := summaries[0]; len(got.Findings) != 1 || len(got.Unconfirmed) > 0 {
		t.Errorf("got %d findings and %d unconfirmed ones, want one finding", len(got.Findings), len(got.Unconfirmed))
	}
}
