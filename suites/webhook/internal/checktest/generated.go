package checktest

import (
	"context"
	"encoding/json"
	"net/http"
	"reflect"
	"slices"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// ExpectGenerated checks that the generators produce the bug's Edit when they are limited to the
// given number of inputs. It needs no API server.
func (f Bug) ExpectGenerated(t *testing.T, inputs int) {
	t.Helper()
	_, sample := f.samples(t)
	want, isMade := f.edit(t, sample.Object), false
	makesEdit := func(e edit.Edit) bool { // a batch has other edits too
		return reflect.DeepEqual(edit.Edits{e}.Apply(sample.Object), edit.Edits{want}.Apply(sample.Object))
	}
	look := &check.Check{Scope: check.Inputs, Run: func(p *check.Pass) check.Outcome {
		isMade = isMade || slices.ContainsFunc(p.Edits, makesEdit)
		return check.Passed()
	}}
	tested := &withoutServer{mutate: f.Mutate, sample: sample.Object, resource: &check.Resource{}}
	tested.resource.IsNamespaced, tested.resource.Version = true, "v1"
	if sample.Object["kind"] == "Widget" {
		tested.resource.CRD = f.manifests(t, false).CRDs[0]
	}
	o := check.Options{
		Checks: []*check.Check{look}, Samples: []*check.Sample{sample}, Inputs: inputs, OmitsStatistics: true,
	}
	if _, _, err := check.Run(t.Context(), tested, o); err != nil || !isMade {
		t.Errorf("%s %s: none of %d variations has the edit %s (%v)", f.Rule, f.Name, inputs, f.Edit, err)
	}
}

// withoutServer is a fake check.UnderTest that allows every request. It provides only what the
// generators read: the schema of a widget, and the changes that the mutating webhook makes to the
// sample.
type withoutServer struct {
	check.UnderTest // the generators call no other method
	mutate          func(*Review)
	sample          object
	resource        *check.Resource
}

func (w *withoutServer) ResourceOf(object) *check.Resource  { return w.resource }
func (w *withoutServer) TakeRecordedCalls() []*check.Result { return nil }
func (w *withoutServer) SkipReason(check.Need) reports.Gap  { return reports.Gap{} }
func (w *withoutServer) Err() error                         { return nil }
func (w *withoutServer) Count(*check.Result, check.Input)   {}

func (w *withoutServer) Environment() check.Environment {
	return check.Environment{GetsOnlyPodsOf: func(*check.Resource) bool { return false }}
}

func (w *withoutServer) LateStackTraces(context.Context) []*check.Result { return nil }

func (w *withoutServer) Matches(*check.Resource, string, ...admissionregistrationv1.OperationType) bool {
	return true
}

func (w *withoutServer) SchemaOf(object) *edit.Schema {
	if defined := w.resource.DefinedVersion().Schema; defined != nil {
		return defined.OpenAPIV3Schema
	}
	return &edit.Schema{}
}

func (w *withoutServer) Send(_ context.Context, step check.Step) *check.Result {
	request := &admissionv1.AdmissionRequest{Operation: admissionv1.Create}
	r := &Review{Server: &Server{IsFixed: true}, AdmissionRequest: request, Object: runtime.DeepCopyJSON(step.Body)}
	call := &check.Call{Webhook: &installation.Webhook{Mutating: true}, Request: request}
	if w.mutate != nil && reflect.DeepEqual(step.Body, w.sample) {
		w.mutate(r)
		request.Object.Raw, _ = json.Marshal(step.Body) // no error for decoded JSON
		call.Response.Allowed, call.Response.Patch = true, r.patch()
	}
	return &check.Result{
		Step: step, Code: http.StatusCreated, Calls: []*check.Call{call},
		Sent: step.Body, Mutated: r.Object, Object: r.Object,
	}
}
