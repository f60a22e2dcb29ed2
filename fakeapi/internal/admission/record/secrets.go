package record

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

const redacted = "[redacted]"

// WithoutSecrets redacts the values of changes and CEL expressions in the record of a request for a
// Secret. It returns other records unchanged.
func WithoutSecrets(r decision.Record) decision.Record {
	if r.Request.Resource.GroupResource() != corev1.Resource("secrets") {
		return r
	}
	r.Steps = slices.Clone(r.Steps)
	for i, step := range r.Steps {
		r.Steps[i].Changes, r.Steps[i].Evaluations = nil, nil
		for _, change := range step.Changes {
			words := strings.SplitN(change, " ", 3) // the operation, the path and the value
			if len(words) == 3 && !strings.HasPrefix(words[1], "/metadata/labels") && change != unknownChange {
				change = words[0] + " " + words[1] + " " + redacted
			}
			r.Steps[i].Changes = append(r.Steps[i].Changes, change)
		}
		for _, e := range step.Evaluations {
			r.Steps[i].Evaluations = append(r.Steps[i].Evaluations, WithoutValues(e))
		}
	}
	return r
}

// WithoutValues returns a copy of an evaluation in which the values of all subexpressions are
// redacted, except true and false.
func WithoutValues(e decision.Evaluation) decision.Evaluation {
	e.Parts = slices.Clone(e.Parts)
	for i := range e.Parts {
		part := &e.Parts[i]
		part.Filled = ""
		if part.Value != "true" && part.Value != "false" {
			part.Value = redacted
		}
	}
	return e
}
