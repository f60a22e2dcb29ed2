package casetext

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file writes the cases that need more than a setup and one request.

// keptFinalizer keeps a deleted object until a step updates it, even if a controller removes its own
// finalizers first.
const keptFinalizer = "example.com/keep"

// Regression is like Case, but also writes the steps that give the old object its state: one that
// stores it without the mutating webhooks if c.StoresRaw is set, and one that deletes it.
func (c Context) Regression(name string, step check.Step, expect any) string {
	if step.IsDeleting && !slices.Contains(check.FinalizersOf(step.Old), check.MadeUpFinalizer) {
		step.Old, step.Body = withFinalizer(step.Old), withFinalizer(step.Body)
	}
	request := c.request(step)
	if request == nil {
		return ""
	}
	if step.Mode == check.DryRun {
		request = append(request, Field{"dryRun", true})
	}
	var steps [][]Field
	if step.IsDeleting {
		steps = append(steps, []Field{{"delete", c.identity(step.Old)}})
	}
	return c.withSteps(name, step.Old, append(steps, append(request, Field{"expect", expect})))
}

// RoundTrip returns a case that writes a stored object in another version without changing it, and then
// reads it in its own.
func (c Context) RoundTrip(name string, old object, apiVersion string, expect any) string {
	return c.withSteps(name, old, [][]Field{
		{{"patch", edit.With(c.identity(old), apiVersion, "apiVersion")}, {"merge", object{}}},
		{{"get", c.identity(old)}, {"expect", expect}},
	})
}

// withSteps returns a case that stores old, unless that is nil, and then has some steps.
func (c Context) withSteps(name string, old object, steps [][]Field) string {
	environment := c.Fields()
	switch {
	case old == nil:
	case c.StoresRaw:
		steps = slices.Insert(steps, 0, []Field{{"raw", c.written(old)}})
	default:
		environment = c.Fields(old)
	}
	requests := steps[0]
	if len(steps) > 1 {
		requests = []Field{{"steps", steps}}
	}
	return c.Item(slices.Concat([]Field{{"name", name}}, environment, requests)...)
}

func withFinalizer(o object) object {
	finalizers, _ := edit.Get(o, "metadata", "finalizers").([]any)
	return edit.With(o, append(slices.Clone(finalizers), keptFinalizer), "metadata", "finalizers")
}
