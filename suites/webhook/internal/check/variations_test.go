package check_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func structOf(fields map[string]edit.Schema) edit.Schema {
	return edit.Schema{Type: "object", Properties: fields}
}

// randomStruct returns a value that has all fields of its schema.
func randomStruct(r *rand.Rand, depth int) (check.Object, edit.Schema) {
	value, fields := check.Object{}, map[string]edit.Schema{}
	for i := range 4 + r.IntN(4) {
		switch name := fmt.Sprint("field", i); r.IntN(2 + depth) {
		case 0:
			value[name], fields[name] = int64(3), edit.Schema{Type: "integer"}
		case 1:
			value[name], fields[name] = "text", edit.Schema{Type: "string"}
		default:
			value[name], fields[name] = randomStruct(r, depth-1)
		}
	}
	return value, structOf(fields)
}

// plannedChanges returns the variations of the first sample that change a field that it has.
func plannedChanges(t *testing.T, schema edit.Schema, inputs int, samples ...*check.Sample) sets.Set[string] {
	changes := sets.New[string]()
	collect := &check.Check{Scope: check.Inputs, Run: func(p *check.Pass) check.Outcome {
		if p.Sample == samples[0] && p.Edits.Touch("spec") && p.Edits[0].Path.Get(p.Sample.Object) != nil {
			changes.Insert(p.Edits.String())
		}
		return check.Passed()
	}}
	o := check.Options{Checks: []*check.Check{collect}, Samples: samples, Inputs: inputs, OmitsStatistics: true}
	if _, _, err := check.Run(t.Context(), &fake{schema: schema}, o); err != nil || len(changes) == 0 {
		t.Fatalf("got %d variations and the error %v", len(changes), err)
	}
	return changes
}

// TestNoChangeIsDisplaced tests the laws in the reference for samples with more variations than the limit.
func TestNoChangeIsDisplaced(t *testing.T) {
	condition := structOf(map[string]edit.Schema{"type": {Type: "string"}, "status": {Type: "string"}})
	status := structOf(map[string]edit.Schema{
		"conditions": {Type: "array", Items: &apiextensionsv1.JSONSchemaPropsOrArray{Schema: &condition}},
	})
	for seed := range uint64(10) {
		r := rand.New(rand.NewPCG(seed, 0))
		spec, specSchema := randomStruct(r, 2)
		from := func(source check.Source) *check.Sample {
			return &check.Sample{Source: source, Object: edit.With(sample().Object, spec, "spec")}
		}
		schema, inputs := structOf(map[string]edit.Schema{"spec": specSchema}), 30+r.IntN(70)
		larger := *schema.DeepCopy()
		_, larger.Properties["spec"].Properties["added"] = randomStruct(r, 2)
		larger.Properties["status"] = status
		renamed := from(check.Admitted)
		renamed.Object = edit.With(renamed.Object, "other", "metadata", "name")

		want := plannedChanges(t, schema, inputs, from(check.Admitted))
		for change, got := range map[string]sets.Set[string]{
			"new fields":     plannedChanges(t, larger, inputs, from(check.Admitted)),
			"more inputs":    plannedChanges(t, schema, inputs+1+r.IntN(5), from(check.Admitted)),
			"another name":   plannedChanges(t, schema, inputs, renamed),
			"another sample": plannedChanges(t, schema, inputs, from(check.Admitted), sample()),
			"a workload": plannedChanges(t, schema, inputs,
				from(check.WorkloadPod), from(check.Builtin), from(check.FromSchema)),
		} {
			if lost := want.Difference(got); len(lost) > 0 {
				t.Errorf("seed %d: with %s, %d variations are gone, such as %s",
					seed, change, len(lost), sets.List(lost)[0])
			}
		}
	}
}
