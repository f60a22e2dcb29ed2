package cases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

// caseRun is one run of a case. It implements runner.Tested.
type caseRun struct {
	runner *Runner
	pace   pace
	result Result
	own    ownWrites
	// created are the objects that the case created. originals are copies of existing objects from
	// before the case changed them. Undo needs both.
	created, originals []Object
	writes             []expectedWrite
	// isAnswerEnough means that the current step would also accept a denial.
	isAnswerEnough bool
	// otherWebhook is a webhook in the manifests that matches the resource of the last step, but
	// that the program does not serve. It may explain a failure, and is nil if there is none.
	otherWebhook *installation.Webhook
	// resume turns the webhooks on again after Undo.
	resume func()
	// release ends the hold of HoldWrites.
	release func()
}

func (c *caseRun) run(ctx context.Context, loaded *format.LoadedCase) Result {
	c.runner.tables.Tested = c
	c.runner.tables.OnLeftovers = func(_ string, paths []string) { c.result.Namespace = path.Base(paths[len(paths)-1]) }
	c.result.ID = loaded.ID
	namespace, _ := loaded.ResolveNamespace(format.Vars{}) // Run reports the error
	c.own.history = history(fmt.Sprintln(namespace))
	c.result.Case = c.runner.tables.Run(ctx, loaded)
	c.release()
	c.resume()
	c.noteCleanup()
	for i := range c.result.Failures {
		if f := &c.result.Failures[i]; f.Path == "expect" {
			f.Expected, f.Actual = "", "" // the message already says why the request failed
		}
	}
	c.result.Redactor = c.Redactor()
	return c.result
}

func (c *caseRun) Redactor() secrets.Redactor { return c.runner.project.Redactor() }

// StoreRaw implements runner.Tested.
func (c *caseRun) StoreRaw(
	ctx context.Context, caseName string, r client.Resource, object format.Object, store func() error,
) error {
	path := r.Path(edit.NamespaceOf(object), edit.NameOf(object), "")
	c.remember(ctx, path)
	write := c.beginWrite(caseName, client.Request{Path: path, Body: fmt.Append(nil, object)})
	hasSucceeded := c.runner.api.BeginWrite(path)
	if err := store(); err != nil {
		return err
	}
	hasSucceeded()
	c.noteWrite(path, write)
	c.created = append(c.created, object)
	return nil
}

// HoldWrites implements runner.Tested.
func (c *caseRun) HoldWrites(path string) {
	c.release()
	var limit func()
	limit, c.release = c.runner.program.HoldWrites(apiproxy.Request{Path: path}.Object())
	limit()
}

func (c *caseRun) AwaitKind(ctx context.Context, object format.Object) {
	c.runner.program.AwaitKind(ctx, object)
}

func (c *caseRun) OtherCRDCreators(ctx context.Context) []string {
	return c.runner.program.OtherCRDCreators(ctx)
}

func (c *caseRun) Send(ctx context.Context, request runner.Request) (*client.Response, runner.Responses) {
	r := &check.Result{IsWrittenByUser: !request.IsSetup && !c.runner.runsDrafts}
	r.Body = Object{"kind": request.Resource.Kind} // errors about a Secret are redacted
	if request.IsSetup {
		r.Without = check.ValidatingWebhooks
		if c.runner.project.Mutates(&check.Resource{Served: request.Resource}) {
			c.waitForOthers(ctx, objectID{}, nil) // the first step waits for the cleanup of earlier cases
		}
	}
	cleanUp := func(*client.Response) {}
	if request.Method == http.MethodPost && subresourceOf(request) == "" {
		defer c.runner.api.RemoveDefault(ctx, request.Object)()
		cleanUp = c.runner.api.GuardCreation(ctx, identityOf(request))
	}
	createsSetup := request.IsSetup && request.Method == http.MethodPost
	// A controller that still works on an earlier case can bring back an object of that case.
	mayBeLeft := createsSetup && request.IsForeign && slices.Contains(c.runner.cleanedUp, request.Object)
	exists := request.Stores && request.IsForeign && !mayBeLeft && c.remember(ctx, request.Object)
	if exists && createsSetup {
		// The setup can change an object of the manifests, such as the labels of a namespace.
		request.Method, request.Path = http.MethodPatch, request.Object
		request.ContentType = string(types.MergePatchType)
	}
	var old Object
	if request.Method == http.MethodPut || request.Method == http.MethodPatch {
		old = c.runner.api.Do(ctx, http.MethodGet, request.Path, nil).Fields()
	}
	write := c.beginWrite(request.Case, request.Request)
	got := c.runner.sender.SendForCase(ctx, r, &request.Request)
	if mayBeLeft && got.Code == http.StatusConflict {
		left := c.runner.api.Do(ctx, http.MethodGet, request.Object, nil)
		if left.Succeeded() && c.runner.program.Remove(ctx, left.Fields()) == nil {
			r = &check.Result{Step: r.Step}
			got = c.runner.sender.SendForCase(ctx, r, &request.Request)
		}
	}
	c.release()
	cleanUp(got)
	c.result.sent = append(c.result.sent, r)
	if request.Stores && got.Succeeded() {
		c.noteWrite(cmp.Or(request.Object, request.Path), write)
	}
	if request.Stores && got.Code == http.StatusCreated && edit.Get(r.Object, "metadata", "resourceVersion") != nil {
		c.created = append(c.created, r.Object)
		if request.Resource.Group == admissionregistrationv1.GroupName {
			c.runner.registration.AddOfCase(r.Object)
		}
	}
	responses := c.runner.responsesTo(r, got.AuditID)
	if !request.IsSetup {
		c.result.Requests = append(c.result.Requests, r)
		c.addWrite(ctx, request, *r, old)
		c.otherWebhook = c.runner.project.OtherWebhookFor(&check.Resource{Served: request.Resource})
	}
	if !request.IsSetup && (request.Method != http.MethodGet || r.HasReached()) {
		explanation := reports.Evidence{Title: c.result.ID + " " + request.Part, Text: responses.Explanation}
		c.result.Explanations = append(c.result.Explanations, explanation)
	}
	return got, responses
}

// identityOf returns an object that has only the kind, the namespace and the name of a request.
func identityOf(request runner.Request) Object {
	info := apiproxy.Request{Path: request.Object}.Info()
	return Object{
		"apiVersion": request.Resource.GroupVersion().String(), "kind": request.Resource.Kind,
		"metadata": Object{"namespace": info.Namespace, "name": info.Name},
	}
}

func subresourceOf(request runner.Request) string {
	return apiproxy.Request{Method: request.Method, Path: request.Path}.Info().Subresource
}

// remember keeps the object at a path for Undo, and reports whether it exists.
func (c *caseRun) remember(ctx context.Context, path string) bool {
	original := c.runner.api.Do(ctx, http.MethodGet, path, nil)
	if original.Succeeded() {
		c.originals = append(c.originals, original.Fields())
	}
	return original.Succeeded()
}

// Undo removes the objects that the case created, and restores those that it changed. Until resume is
// called, no webhook can block the deletion of the case's namespace.
func (c *caseRun) Undo(ctx context.Context) (err error) {
	c.release()
	isUnknown := func(object Object) bool { return c.runner.api.ResourceOf(object) == nil } // deleted with its CRD
	hasSideEffects := slices.ContainsFunc(c.runner.project.Manifests.Webhooks, (*installation.Webhook).HasSideEffects)
	for _, object := range slices.Backward(slices.DeleteFunc(c.created, isUnknown)) {
		if hasSideEffects { // let the webhook see the deletion, so that it can undo its side effects
			c.runner.sender.DeleteAsUser(ctx, object)
		}
		err = errors.Join(err, c.runner.program.Remove(ctx, object))
		if !slices.ContainsFunc(c.originals, edit.IsSameAs(object)) {
			c.runner.cleanedUp = append(c.runner.cleanedUp, c.runner.api.PathOf(object))
		}
	}
	c.resume = c.runner.forwarder.ExemptOthers()
	for _, original := range slices.Backward(slices.DeleteFunc(c.originals, isUnknown)) {
		err = errors.Join(err, c.runner.api.Restore(ctx, check.AsWritten(original)))
	}
	return err
}
