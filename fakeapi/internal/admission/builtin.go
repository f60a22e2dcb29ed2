package admission

import (
	"context"
	"reflect"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/warning"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/record"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/webhook"
)

// Plugin is an enabled admission plugin.
type Plugin struct {
	// Name is the name of the plugin in the flags of a kube-apiserver.
	Name string
	// Interface is the plugin, from Kubernetes' own code. It is nil for NamespaceLifecycle and for the
	// plugins for webhooks and policies, which the packages below this one implement.
	admission.Interface
	// Credentials, if not nil, authenticate the API server to webhooks. Only the two webhook
	// plugins use them.
	Credentials webhook.Credentials
}

// builtin runs a plugin of Kubernetes. It reports a step if the plugin changed or rejected the
// object, or sent warnings.
type builtin struct{ Plugin }

// Admit runs the mutating phase of the plugin.
func (b builtin) Admit(
	ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces, report func(...decision.Step),
) error {
	return b.run(ctx, report, func(ctx context.Context) ([]string, error) {
		if !record.Wanted(ctx) {
			return nil, b.Interface.(admission.MutationInterface).Admit(ctx, a, o)
		}
		keeping := &keepingOriginal{Attributes: a}
		if err := b.Interface.(admission.MutationInterface).Admit(ctx, keeping, o); err != nil {
			return nil, err
		}
		if keeping.original == nil {
			return nil, nil
		}
		return describeChanges(keeping.original, a, o), nil
	})
}

// keepingOriginal saves a copy of the object when a plugin first calls GetObject, so that the
// plugin's changes can be described. Most requests need no copy, because a plugin does not read
// objects of kinds that it ignores.
type keepingOriginal struct {
	admission.Attributes
	original runtime.Object
}

// GetObject implements admission.Attributes.
func (k *keepingOriginal) GetObject() runtime.Object {
	object := k.Attributes.GetObject()
	if k.original == nil && object != nil {
		k.original = object.DeepCopyObject()
	}
	return object
}

// Validate runs the validating phase of the plugin.
func (b builtin) Validate(
	ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces, report func(...decision.Step),
) error {
	return b.run(ctx, report, func(ctx context.Context) ([]string, error) {
		return nil, b.Interface.(admission.ValidationInterface).Validate(ctx, a, o)
	})
}

// run calls phase, which runs the plugin's Admit or Validate and returns the changes to the object.
// It reports a step if there is an error, a change or a warning.
func (b builtin) run(
	ctx context.Context, report func(...decision.Step), phase func(context.Context) (changes []string, err error),
) error {
	sent := &sentWarnings{request: ctx}
	changes, err := phase(warning.WithWarningRecorder(ctx, sent))
	step := decision.Step{Plugin: b.Name, Outcome: decision.Allowed, Changes: changes, Warnings: sent.texts}
	if err != nil {
		step.Outcome, step.Reason = decision.Denied, err.Error()
	}
	if err != nil || len(changes) > 0 || len(sent.texts) > 0 {
		report(step)
	}
	return err
}

// sentWarnings collects the warnings of a plugin and adds them to the response.
type sentWarnings struct {
	request context.Context
	texts   []string
}

// AddWarning implements warning.Recorder.
func (w *sentWarnings) AddWarning(agent, text string) {
	w.texts = append(w.texts, text)
	warning.AddWarning(w.request, agent, text)
}

// describeChanges describes how the object of the request differs from the one before, in the format
// of decision.Step.Changes.
func describeChanges(before runtime.Object, a admission.Attributes, o admission.ObjectInterfaces) []string {
	if reflect.DeepEqual(before, a.GetObject()) { // much faster than the semantic comparison in record.Changes
		return nil
	}
	version := a.GetKind().GroupVersion()
	from, err := o.GetObjectConvertor().ConvertToVersion(before, version)
	if err != nil {
		return []string{err.Error()}
	}
	to, err := o.GetObjectConvertor().ConvertToVersion(a.GetObject(), version)
	if err != nil {
		return []string{err.Error()}
	}
	return record.Changes(from, to)
}
