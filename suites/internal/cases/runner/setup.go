package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

// This file creates the manifests and the setup of a case.

// setUp creates the case's objects and waits until they are in effect. It creates policies and
// other manifests that affect admission last, so that they do not affect the setup.
func (r *run) setUp(ctx context.Context) error {
	r.part = "setup"
	objects, err := r.c.ResolveSetup(r.vars)
	if err != nil {
		return err
	}
	type entry struct {
		part     string
		object   format.Object
		manifest *manifest.Object // nil if the object is in the fixture
	}
	var entries, configurations []entry
	for _, m := range r.c.Manifests {
		e := entry{m.Position.String(), m.Object, m}
		if m.IsAdmissionConfiguration() {
			configurations = append(configurations, e)
		} else {
			entries = append(entries, e)
		}
	}
	for i, object := range objects {
		entries = append(entries, entry{part: fmt.Sprintf("setup[%d]", i), object: object})
	}
	if r.isOfUserTable() {
		if err := cmp.Or(r.addDefaultObjects(ctx, r.usedNamespaces()...), r.labelNamespaces(ctx)); err != nil {
			return err
		}
	}
	for _, e := range append(entries, configurations...) {
		r.part = e.part
		if err := r.create(ctx, e.object, e.manifest); err != nil || len(r.failures) > 0 {
			return err
		}
		if e.object["kind"] != "Namespace" {
			continue
		}
		if err := r.labelNamespaces(ctx); err != nil {
			return err
		}
	}
	r.part = "setup"
	return r.waitForEffects(ctx)
}

// Install creates manifests that several cases use, and waits until they are in effect. It returns
// the paths of the objects, for Remove. The error has a *manifest.InvalidError for each manifest that
// the API server rejects.
func Install(ctx context.Context, s *Runner, manifests []*manifest.Object) (paths []string, _ error) {
	r := newRun(s, &format.LoadedCase{Origin: format.OriginUserTable})
	var rejected []error
	for _, m := range manifests {
		r.part, r.failures = m.Position.String(), nil
		if err := r.create(ctx, m.Object, m); err != nil {
			return r.left.paths, err
		}
		if len(r.failures) > 0 {
			rejected = append(rejected, Rejection(m, r.failures[0]))
		}
	}
	return r.left.paths, errors.Join(append(rejected, r.waitForEffects(ctx))...)
}

// Rejection returns the error for a manifest that has caused a failure.
func Rejection(m *manifest.Object, f reports.Failure) *manifest.InvalidError {
	problem := errors.New(strings.TrimSuffix(f.Message+"; "+f.Advice, "; "))
	return &manifest.InvalidError{Position: m.Position, Object: m.GetKind() + " " + m.GetName(), Err: problem}
}

// create creates an object of the setup, which must succeed. For manifests, unknown fields are
// errors, as with kubectl.
func (r *run) create(ctx context.Context, object format.Object, m *manifest.Object) error {
	r.last = nil
	step := format.Step{Create: object}
	if m != nil {
		step.Options = format.Object{"fieldValidation": metav1.FieldValidationStrict}
	}
	a, err := prepare(ctx, r.runner.client, step, r.vars.Namespace)
	if err != nil {
		return r.failUnlessServed(err)
	}
	got, err := r.send(ctx, a)
	r.last = &lastRequest{action: a, got: got}
	if err == nil {
		err = r.checkEnvironment(ctx, format.Expect{}, got)
	}
	if err != nil {
		return err
	}
	switch {
	case !got.Succeeded():
		r.fail(Rejected(m, got))
	case m != nil && m.IsCRD():
		reason, err := r.effects.whyNeverServed(ctx, a.objectPath(got))
		if reason != "" {
			r.fail(reports.Failure{Message: "the CRD is not served: " + reason})
		}
		return err
	case r.isOfUserTable() && (m == nil || !m.IsAdmissionConfiguration()):
		return r.writeStatus(ctx, a, object)
	}
	return nil
}

// writeStatus writes the status that an object has in the table. API servers ignore it in a create.
func (r *run) writeStatus(ctx context.Context, created *action, object format.Object) error {
	if status, _ := object["status"].(map[string]any); len(status) == 0 || !created.resource.Has("status") {
		return nil
	}
	step := format.Step{Patch: object, Subresource: "status", Merge: format.Object{"status": object["status"]}}
	a, err := prepare(ctx, r.runner.client, step, r.vars.Namespace)
	if err != nil {
		return err
	}
	got, err := r.send(ctx, a)
	if err == nil && !got.Succeeded() {
		r.fail(Rejected(nil, got))
	}
	return err
}

// Rejected returns the failure for an object that was not created. m is its manifest, or nil.
func Rejected(m *manifest.Object, got *client.Response) reports.Failure {
	failure := reports.Failure{
		Message: fmt.Sprintf("the object was rejected with code %d%s: %s", got.Code, faultPosition(m, got), got.Problem()),
	}
	if m != nil && !m.IsAdmissionConfiguration() && !m.IsCRD() {
		failure.Advice = "if a case should send this object, name its file there, as in {create: FILE}; all other " +
			"manifests are created before each case"
	}
	return failure
}

var keyInPath = regexp.MustCompile(`\[([^]"]*[^]"0-9][^]"]*)\]`)

// faultPosition returns the position of the field in the manifest that the server rejected, or ""
// if it is unknown.
func faultPosition(m *manifest.Object, got *client.Response) string {
	status, _ := got.Object.(map[string]any)
	causes, _, _ := unstructured.NestedSlice(status, "details", "causes")
	if m == nil || len(causes) == 0 {
		return ""
	}
	cause, _ := causes[0].(map[string]any)
	field, _ := cause["field"].(string)
	if field == "" {
		return ""
	}
	// The server writes map keys without quotes, but our paths need them.
	// If all versions of a custom resource have the same schema, the server
	// reports it as spec.validation.
	field = keyInPath.ReplaceAllString(field, `["$1"]`)
	field = strings.Replace(field, "spec.validation.", "spec.versions[0].schema.", 1)
	return ", at " + format.PositionOf(m, field).String()
}
