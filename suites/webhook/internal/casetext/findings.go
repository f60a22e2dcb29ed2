package casetext

import (
	"cmp"
	"path"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Writer writes the requests of findings as cases for the user's tables.
type Writer struct {
	Redactor secrets.Redactor
	// User sends the requests that name no user. Controller is the service account of the program.
	User, Controller *check.User
	// ResourceOf returns the resource of an object, or nil if the API server does not serve its kind.
	ResourceOf func(object) *check.Resource
	// Mutates reports whether a mutating webhook names a resource.
	Mutates func(*check.Resource) bool
	// NamespaceFor returns the Namespace with a name, as it is during the steps for a sample.
	NamespaceFor func(sample *check.Sample, name string) object
}

// AcceptingCase returns a case that repeats the request of a finding and expects its current outcome.
// Authors can add it to a table to declare that the behavior is deliberate.
func (w Writer) AcceptingCase(f check.Finding) string {
	context, step := w.caseContext(f)
	step.User = f.Input.Sample.User
	expect := "allowed"
	if f.Result.Denied() {
		expect = "denied"
	} else if !f.Result.HasReached() {
		expect = "skipped"
	}
	return context.Case(new(List).NewName(step.ID+" "+f.Field+" is "+expect), step, expect)
}

// RegressionCase returns a case that fails for the bug of a finding, and passes after its fix. It
// returns "" if no case can do that, such as one whose request needs a simulated webhook.
func (w Writer) RegressionCase(f check.Finding) string {
	r := f.Result
	if f.Check.Expect == nil || r == nil || f.IsSporadic() || w.ResourceOf(r.Subject()) == nil {
		return ""
	}
	isStaged := len(r.Before)+len(r.After)+len(r.WithoutOperations) > 0 || r.Without != 0 || r.IsDirect
	expect := f.Check.Expect(f)
	if isStaged || expect == nil {
		return ""
	}
	if e, _ := expect.(format.Expect); !slices.Equal(w.Redactor.Texts(e.Assert), e.Assert) {
		return ""
	}
	text := w.regression(f, expect)
	if text != "" && slices.ContainsFunc(append([]object{r.Body, r.Old}, r.Setup...), w.hasSecretValues) {
		return "# Secret values are redacted. If the bug depends on one, the case fails only with that value.\n" + text
	}
	return text
}

func (w Writer) hasSecretValues(o object) bool {
	return !reflect.DeepEqual(w.Redactor.Object(o, nil), o)
}

// regression returns a case for the request of a finding, or "" if a case cannot send it.
func (w Writer) regression(f check.Finding, expect any) string {
	r := f.Result
	context, step := w.caseContext(f)
	resource := w.ResourceOf(step.Subject())
	context.StoresRaw = step.Verb != check.Get && (step.IsOlder || (resource.CRD != nil && w.Mutates(resource)))
	name := new(List).NewName(strings.TrimPrefix(f.Check.ID, "contract."), resource.Kind, step.ID, f.Field)
	step.Version = path.Join(resource.Group, cmp.Or(f.Version, step.Version))
	if step.Verb == check.Get && f.Change.Path != nil {
		return context.RoundTrip(name, step.Old, step.Version, expect)
	}
	if r.Circumstance == check.FromProgram {
		step.User, step.Subresource = w.Controller, r.Calls[0].Request.SubResource
	}
	if u := step.User; u != nil && slices.Contains(u.Groups, check.ControllerGroup) {
		step.User = &check.User{Username: u.Username} // a case grants permissions itself
	}
	return context.Regression(name, step, expect)
}

// caseContext returns the redacted request of a finding, and what a case needs to send it.
func (w Writer) caseContext(f check.Finding) (Context, check.Step) {
	step, redactor := f.Result.Step, w.Redactor
	object := step.Subject()
	name, _ := edit.Get(object, "metadata", "namespace").(string)
	namespace := w.NamespaceFor(&check.Sample{Namespaces: step.Namespaces}, name)
	namespace = edit.Without(namespace, "metadata", "labels", corev1.LabelMetadataName)
	if !strings.HasPrefix(name, check.Namespace) { // the user has chosen it, so the case names it
		namespace = edit.Without(namespace, "metadata", "name")
	}
	context := Context{Namespace: namespace, Resource: w.ResourceOf(object).Resource}
	for _, object := range step.Setup {
		context.Setup = append(context.Setup, redactor.Object(check.AsWritten(object), nil))
	}
	step.Body = redactor.Object(workloads.WithoutToken(step.Body), step.Old)
	step.Old = redactor.Object(workloads.WithoutToken(step.Old), nil)
	if step.Old != nil {
		step.Old = check.AsWritten(step.Old)
	}
	if reflect.DeepEqual(step.User, w.User) {
		step.User = nil
	}
	return context, step
}
