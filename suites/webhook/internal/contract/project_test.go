package contract_test

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"

	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func TestProjectWithoutABug(t *testing.T) {
	SkipIfShort(t, "it runs all checks")
	t.Parallel()
	for _, correct := range []Bug{{Name: "an idle mutator", Mutate: func(*Review) {}}, untidyOperator()} {
		t.Run(correct.Name, func(t *testing.T) {
			correct.Inputs = 100
			for _, summary := range correct.RunChecks(t, Options{IsFixed: true, IsWhole: true, Checks: AllChecks}) {
				if problems := WithoutNotes(slices.Concat(summary.Findings, summary.Unconfirmed)); len(problems) > 0 {
					t.Errorf("%s: %s", summary.Check.ID, Describe(problems))
				}
				if gap := summary.Gap(); gap.Reason != "" {
					t.Errorf("%s: %s", summary.Check.ID, gap.Reason)
				}
			}
		})
	}
}

// untidyOperator adds to the project what published operators have. Nothing of it is a bug.
func untidyOperator() Bug {
	const frameSchema = `
properties:
  spec:
    properties:
      frame:
        type: object
        required: [material, width, parts]
        properties:
          material: {type: string, enum: [wood, steel]}
          width: {type: integer}
          height: {type: integer}
          parts:
            type: array
            items:
              type: object
              required: [side]
              properties: {name: {type: string}, side: {type: string, enum: [left, right]}}`
	const frame = "{spec: {frame: {material: wood, width: 2, parts: [{side: left}, {name: handle, side: right}]}}}"
	return Bug{
		Name: "an untidy operator", Schema: frameSchema,
		Admitted: With(Widget, frame),
		Mutate:   defaultFrame, Validate: func(r *Review) { r.Log("validated " + r.Name) },
		Serve: func(s *Server) { go reconcileLate(s) }, // ends with the process
	}
}

// frame has no omitempty, so its patches have null and "" for absent fields.
type frame struct {
	Material string `json:"material"`
	Width    *int64 `json:"width"`
	Height   *int64 `json:"height"`
	Parts    []struct {
		Name string `json:"name"`
		Side string `json:"side"`
	} `json:"parts"`
}

// defaultFrame relies on the schema: it panics if a required field is absent.
func defaultFrame(r *Review) {
	defer func() {
		if problem := recover(); problem != nil {
			r.Log(fmt.Sprintf("%v\n%s", problem, debug.Stack()))
			r.DenyWith(http.StatusInternalServerError, "internal error")
		}
	}()
	var f frame
	fields, _ := r.Get("spec", "frame").(object)
	if fields == nil || runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &f) != nil {
		return
	}
	if f.Height == nil {
		f.Height = new(*f.Width)
	}
	for i, part := range f.Parts {
		f.Parts[i].Name = cmp.Or(part.Name, fmt.Sprint("part-", i))
	}
	fields, _ = runtime.DefaultUnstructuredConverter.ToUnstructured(&f) // no error for this type
	r.Set(fields, "spec", "frame")
}

// reconcileLate annotates each new widget and records an Event, but only after a while.
func reconcileLate(s *Server) {
	ctx, resource := context.Background(), schema.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "widgets"}
	widgets := dynamic.NewForConfigOrDie(s.Config).Resource(resource)
	watcher, err := widgets.Watch(ctx, metav1.ListOptions{})
	Must(err)
	for event := range watcher.ResultChan() {
		if event.Type != watch.Added {
			continue
		}
		widget := event.Object.(*unstructured.Unstructured)
		reconcile := func() {
			patch := []byte(`{"metadata": {"annotations": {"assembled": "yes"}}}`)
			_, _ = widgets.Namespace(widget.GetNamespace()).Patch(ctx, widget.GetName(), types.MergePatchType, patch,
				metav1.PatchOptions{}) // the widget may be gone
			recordEvent(s)
		}
		s.AfterFunc(150*time.Millisecond, func() { go reconcile() })
	}
}
