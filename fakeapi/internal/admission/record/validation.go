package record

import (
	"context"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

// ValidationPlugin is the value of Step.Plugin for the validation of custom resources. This is not
// an admission plugin: the server validates objects between the mutating and the validating phase.
const ValidationPlugin = "CustomResourceDefinition"

// Validation evaluates the validation rules of a custom resource.
type Validation interface {
	// CRD returns the name of the CustomResourceDefinition.
	CRD() string
	// Evaluate evaluates the validation rules of one version of the CRD for an object. old is nil
	// unless the request is an update.
	Evaluate(ctx context.Context, version string, object, old map[string]any) []decision.Evaluation
	// UncountedSize returns the memory size of the Validation in bytes on the first call, and 0 on
	// later calls. The logs of many requests share one Validation, and it must be counted only
	// once.
	UncountedSize() int
}

// validated is a custom resource that the server validated after the mutating phase.
type validated struct {
	object, old runtime.Object
	valid       bool // the validating phase began, so the object is valid
	attempt     int
	size        int // of both objects; measured early, because a handler can still change them after a timeout
}

// blocked is part of the error message if Kubernetes skipped the CRD validation rules because the
// object has other errors.
const blocked = "some validation rules were not checked"

// errorsIn joins the field errors of a status into one message. It omits the remark that CRD
// validation rules were not checked.
func errorsIn(status *metav1.Status) string {
	if status.Details == nil {
		return status.Message
	}
	var found []string
	for _, cause := range status.Details.Causes {
		if !strings.Contains(cause.Message, blocked) {
			found = append(found, strings.TrimPrefix(cause.Field+": "+cause.Message, "<nil>: "))
		}
	}
	return strings.Join(found, "; ")
}

// addTo adds the validation of the custom resource to a decision record, as a step. It adds nothing
// if the server did not validate the object, or if the object is valid and no CRD validation rule
// applies. status is the status of the response, or nil.
func (v validated) addTo(record *decision.Record, rules Validation, status *metav1.Status) {
	object, isCustom := v.object.(*unstructured.Unstructured)
	isInvalid := !v.valid && record.Allowed && status != nil && status.Reason == metav1.StatusReasonInvalid
	if !isCustom || (!v.valid && !isInvalid) {
		return
	}
	step := decision.Step{Attempt: v.attempt, Phase: decision.Validating, Plugin: ValidationPlugin,
		Configuration: rules.CRD(), Outcome: decision.Allowed, Reason: "the object is valid"}
	if isInvalid {
		step.Outcome, step.Reason = decision.Denied, errorsIn(status)
	}
	if !isInvalid || !strings.Contains(status.Message, blocked) {
		var before map[string]any
		if old, ok := v.old.(*unstructured.Unstructured); ok && old != nil {
			before = old.Object
		}
		step.Evaluations = rules.Evaluate(context.Background(), record.Request.Kind.Version, object.Object, before)
	}
	if len(step.Evaluations) == 0 && !isInvalid {
		return
	}
	at := slices.IndexFunc(record.Steps, func(s decision.Step) bool {
		return s.Attempt == v.attempt && s.Phase == decision.Validating
	})
	if at < 0 {
		at = len(record.Steps)
	}
	record.Steps = slices.Insert(record.Steps, at, step)
}
