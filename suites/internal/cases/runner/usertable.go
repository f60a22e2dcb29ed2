package runner

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"regexp"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// UserTables runs the cases with which a user tests a webhook, a policy or a CRD. It makes their
// requests look as if kubectl sent them to a real cluster: namespaces have their default objects,
// and pods have a service account token volume, which is hidden from expectations.
type UserTables struct {
	*Runner
	// User is impersonated for the requests whose step names no user. Give it permissions with
	// GrantAll.
	User *client.User
	// Tested is set if the cases test a user's webhooks. Their requests then go through it, and the
	// cases must run one at a time.
	Tested Tested

	// prepared has the names for the next runs of some cases, by their ids. Their namespaces exist.
	prepared map[string]string
}

// Prepare creates the namespaces for the next runs of some cases, so that a webhook's cache gets them all
// at once. It leaves out those with labels or annotations, which could change the result of another case.
// It returns their number.
func (t *UserTables) Prepare(ctx context.Context, all []*format.LoadedCase) int {
	t.prepared = map[string]string{}
	for _, c := range all {
		vars := newRun(t.Runner, c).vars
		settings, err := c.ResolveNamespace(vars)
		isPlain := err == nil && len(settings.Labels)+len(settings.Annotations) == 0
		// After an error, the case tries again, and reports it.
		if isPlain && t.createNamespace(ctx, vars.Namespace, settings) == nil {
			t.prepared[c.ID] = vars.Case
		}
	}
	return len(t.prepared)
}

// Run runs one case on the server and deletes its objects, even if the case failed or ctx was
// canceled. The outcome is reports.Error if the suite or the environment failed. If the case found
// a mismatch before that, the outcome is reports.Fail, and the last failure is the error.
func (t *UserTables) Run(ctx context.Context, c *format.LoadedCase) reports.Case {
	result, canRun := t.begin(ctx, c, "")
	if !canRun {
		return result
	}
	u := t.newCase(c)
	defer u.run.close()
	err := u.run.execute(ctx)
	if err != nil {
		err = explainError(ctx, err, t.CheckAlive(ctx))
	}
	if t.Tested == nil && (err != nil || len(u.run.journal.failures) > 0) {
		u.run.journal.addDecisions(t.target)
	}
	if !isLost(err) {
		err = cluster.JoinErrors(err, u.cleanUp(context.WithoutCancel(ctx)))
	}
	u.run.addTo(&result, err)
	return result
}

// Install creates manifests that several cases use, and waits until they are in effect. It returns
// the paths of the objects, for Remove. The error has a *manifest.InvalidError for each manifest that
// the API server rejects.
func (t *UserTables) Install(ctx context.Context, manifests []*manifest.Object) (paths []string, _ error) {
	r := t.newCase(&format.LoadedCase{Origin: format.OriginUserTable}).run
	var rejected []error
	for _, m := range manifests {
		r.journal.part, r.journal.failures = m.Position.String(), nil
		if err := r.create(ctx, m.Object, m); err != nil {
			return r.left.paths, err
		}
		if len(r.journal.failures) > 0 {
			rejected = append(rejected, Rejection(m, r.journal.failures[0]))
		}
	}
	return r.left.paths, errors.Join(append(rejected, r.waitForEffects(ctx))...)
}

// userCase implements the dialect interface for the cases in a user's table. It serves one run of
// one case.
type userCase struct {
	tables *UserTables
	run    *run
	// namespace has the labels and the annotations of the case's namespace.
	namespace format.Namespace
	// undoLabels maps the API path of each namespace that labelNamespaces changed to the patch that
	// restores its labels and annotations.
	undoLabels map[string]*client.Request
	// responses holds the responses of the webhooks under test to the last request.
	responses Responses
}

func (t *UserTables) newCase(c *format.LoadedCase) *userCase {
	name, isPrepared := t.prepared[c.ID]
	delete(t.prepared, c.ID)
	u := &userCase{
		tables: t, run: newNamedRun(t.Runner, c, cmp.Or(name, uniqueName(c.ID))), undoLabels: map[string]*client.Request{},
	}
	u.run.dialect, u.run.hasNamespace = u, isPrepared
	if t.Tested != nil {
		u.run.journal.redactor = t.Tested.Redactor
	}
	return u
}

func (u *userCase) beforeSetup(ctx context.Context, namespace format.Namespace) error {
	u.namespace = namespace
	if name := namespace.Labels[corev1.LabelMetadataName]; name != "" && name != u.run.vars.Namespace {
		u.run.journal.leaveOut("the label %s, which API servers set: for the namespace %s, set metadata.namespace "+
			"in the objects", corev1.LabelMetadataName, name)
	}
	if !u.run.hasNamespace {
		u.noteNamespaceWrite()
	}
	return cmp.Or(u.addDefaultObjects(ctx, usedNamespaces(u.run.c, u.run.vars)...), u.labelNamespaces(ctx))
}

func (u *userCase) beforeSetupOf(ctx context.Context, object format.Object) {
	if u.tables.Tested != nil {
		u.tables.Tested.AwaitKind(ctx, object)
	}
}

func (u *userCase) afterSetupOf(ctx context.Context, created *action, m *manifest.Object) error {
	if m != nil && m.IsAdmissionConfiguration() {
		return nil
	}
	if err := u.writeStatus(ctx, created); err != nil || created.object["kind"] != "Namespace" {
		return err
	}
	return u.labelNamespaces(ctx)
}

// writeStatus writes the status that an object has in the table. API servers ignore it in a create.
func (u *userCase) writeStatus(ctx context.Context, created *action) error {
	status, _ := created.object["status"].(map[string]any)
	if len(status) == 0 || !created.resource.Has("status") {
		return nil
	}
	step := format.Step{Patch: created.object, Subresource: "status", Merge: format.Object{"status": status}}
	a, err := prepare(ctx, u.tables.client, step, u.run.vars.Namespace)
	if err != nil {
		return err
	}
	got, err := u.run.send(ctx, a)
	if err == nil && !got.Succeeded() {
		u.run.journal.fail(Rejected(nil, got))
	}
	return err
}

func (u *userCase) prepare(ctx context.Context, step format.Step) (*action, error) {
	if err := cmp.Or(u.labelNamespaces(ctx), u.run.effects.wait(ctx)); err != nil {
		return nil, err
	}
	if u.tables.Tested != nil {
		if step.Create != nil && step.Subresource == "" {
			u.tables.Tested.AwaitKind(ctx, step.Create)
		}
		changed := u.changedBy(ctx, step)
		u.tables.Tested.WaitForCaches(ctx, changed, step.Expect)
		if step.Update != nil && step.Update.Unstructured().GetResourceVersion() == "" {
			u.tables.Tested.HoldWrites(changed)
		}
	}
	if err := adaptLikeKubectl(ctx, u.tables.client, &step, u.run.vars.Namespace); err != nil {
		return nil, err
	}
	a, err := prepare(ctx, u.tables.client, step, u.run.vars.Namespace)
	if err == nil && u.hasNamespaceSettings() && !a.resource.IsNamespaced {
		u.run.journal.leaveOut("the field namespace, because %s are cluster-scoped", a.resource.Resource)
	}
	return a, err
}

// changedBy returns the API path of the existing object that a step is about, or "".
func (u *userCase) changedBy(ctx context.Context, step format.Step) string {
	a, err := prepare(ctx, u.tables.client, step, u.run.vars.Namespace)
	if err != nil || (step.Create != nil && step.Subresource == "") { // prepare reports the error later
		return ""
	}
	return a.objectPath(nil)
}

func (u *userCase) storeRaw(ctx context.Context, r client.Resource, object format.Object, store func() error) error {
	if u.tables.Tested == nil {
		return store()
	}
	return u.tables.Tested.StoreRaw(ctx, u.run.vars.Case, r, object, store)
}

// adaptLikeKubectl changes a step as kubectl does: unknown fields are errors, a deletion does not wait
// for the dependents, and an update without a resourceVersion gets that of the stored object.
func adaptLikeKubectl(ctx context.Context, c *client.Client, step *format.Step, namespace string) error {
	options := format.Object{}
	switch {
	case step.Create != nil, step.Update != nil, step.Patch != nil:
		options["fieldValidation"] = metav1.FieldValidationStrict
	case (step.Delete != nil || step.DeleteCollection != nil) && step.Options["orphanDependents"] == nil:
		options["propagationPolicy"] = string(metav1.DeletePropagationBackground)
	}
	maps.Copy(options, step.Options)
	step.Options = options
	object := step.Update.Unstructured()
	if step.Update == nil || object.GetResourceVersion() != "" {
		return nil
	}
	update, err := prepare(ctx, c, *step, namespace)
	if err != nil {
		return err
	}
	path := update.resource.Path(update.namespace, update.name, "")
	stored, err := c.Do(ctx, &client.Request{Method: http.MethodGet, Path: path})
	if err != nil || !stored.Succeeded() {
		return err // without a stored object, the update fails
	}
	object = object.DeepCopy()
	object.SetResourceVersion(stored.Field("metadata", "resourceVersion"))
	step.Update = object.Object
	return nil
}

func (u *userCase) notServed(ctx context.Context, missing *client.NotServedError) (reports.Failure, bool) {
	const maxNames = 5
	failure := reports.Failure{
		Message: missing.Error(),
		Fix:     "correct the apiVersion or the kind, or add the CustomResourceDefinition to the manifests",
	}
	if missing.Parents != nil {
		failure.Fix = "add the field resource to the step, with one of " + reports.Some(missing.Parents, maxNames)
	}
	if u.tables.Tested == nil || missing.Parents != nil {
		return failure, true
	}
	if others := u.tables.Tested.OtherCRDCreators(ctx); len(others) > 0 {
		failure.Fix += "; these workloads may create CRDs, but Gatehouse did not start them: " +
			reports.Some(others, maxNames) +
			"; the chart may have a value that makes the webhook server create the CRDs"
	}
	return failure, true
}

func (u *userCase) afterCreate(ctx context.Context, path string, got *client.Response) error {
	u.run.left.addExpected(path) // delete it before its namespace: the next case may need the same node port
	if !cluster.IsNamespace(path) {
		return nil
	}
	return u.addDefaultObjects(ctx, got.Field("metadata", "name"))
}

func (u *userCase) checkEnvironment(context.Context, format.Expect, *client.Response) error {
	return nil
}

func (u *userCase) assertedIn(value any) any { return value }

func (u *userCase) check(
	_ context.Context, step format.Step, got *client.Response,
) (_ *client.Response, failures []reports.Failure, err error) {
	if step.Connect != nil && step.Expect.Error == nil {
		got = withoutConnectionError(got)
	}
	if u.tables.Tested == nil {
		failures, err = u.run.checkResponse(step.Expect, got)
		return got, failures, err
	}
	failures, err = u.responses.check(step.Expect, got, u.tables.Strictness)
	return got, append(failures, u.responses.checkSkipped(step.Expect.Skipped)...), err
}

// nothingRuns matches the errors of a connect request, such as pods/exec, that passed admission but
// found no node or running container. Only the message identifies them, because denials can have
// the same codes and reasons.
var nothingRuns = regexp.MustCompile(`^(pod \S+ does not have a host assigned$|no preferred addresses found;|` +
	`address not allowed$|no endpoints available for service |error trying to reach service: )`)

// withoutConnectionError turns the response to a connect request into a success if the request
// passed admission and failed only because no node or container runs.
func withoutConnectionError(got *client.Response) *client.Response {
	if got.Succeeded() || !nothingRuns.MatchString(got.Problem()) {
		return got
	}
	allowed := *got
	allowed.Code, allowed.Object, allowed.Body = http.StatusOK, nil, nil
	return &allowed
}

// cleanUp deletes the objects of the case, and reverts its other changes.
func (u *userCase) cleanUp(ctx context.Context) (err error) {
	defer recoverAs(&err)
	if u.tables.Tested != nil {
		err = u.tables.Tested.Undo(ctx)
	}
	err = cluster.JoinErrors(err, u.run.cleanUp(ctx))
	return cluster.JoinErrors(err, u.restoreNamespaces(ctx))
}
