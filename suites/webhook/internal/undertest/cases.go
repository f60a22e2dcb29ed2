package undertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"reflect"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
)

// This file runs the author's cases.

// unobserved is a target whose administrator no webhook sees. The runner prepares and cleans up with it.
type unobserved struct {
	target.Target
	writes *writeTimes
}

func (t unobserved) RESTConfig() *rest.Config {
	config := t.writes.record(t.Target.RESTConfig())
	config.Impersonate = rest.ImpersonationConfig{UserName: setupUser().Username, Groups: setupUser().Groups}
	return config
}

// CaseResult is what has happened to a case.
type CaseResult struct {
	reports.Case
	// Namespace is the name of the namespace that the case has had.
	Namespace string
	// Requests are those of the steps, also those that read a stored object.
	Requests []*check.Result
	// Explanations has the answers of the webhooks for each step.
	Explanations []reports.Evidence
	// Gap says why a pass does not count. It has no reason if it does.
	Gap reports.Gap

	// writes are those of a case that has passed.
	writes []expectedWrite
}

// Last returns the last request. It is empty before the first one.
func (c CaseResult) Last() *check.Result {
	if len(c.Requests) == 0 {
		return &check.Result{}
	}
	return c.Requests[len(c.Requests)-1]
}

func (w *Webhook) runCaseOnce(ctx context.Context, c *format.LoadedCase) CaseResult {
	notRun := func(reason string) CaseResult {
		result := runner.Describe(c)
		result.Outcome, result.Cause, result.Reason = reports.NotRun, reports.CauseInterrupted, reason
		return CaseResult{Case: result}
	}
	if gap := w.Program.lacksServer(); gap.Reason != "" {
		return notRun(gap.Reason)
	}
	w.storage.arrange(ctx, check.Step{})
	run := &caseRun{webhook: w, resume: func() {}}
	result := run.run(ctx, c)
	if errors.Is(w.api.err, container.ErrLost) {
		return notRun(container.ErrLost.Error())
	}
	if other := run.otherWebhook; other != nil && result.Outcome == reports.Fail {
		gap := w.notServed(other)
		if !result.Last().HasReached() {
			return notRun(fmt.Sprintf("the case is for %s, but %s", other, gap.Reason))
		}
		result.Failures[0].Advice = fmt.Sprintf("the request may also need %s, but %s", other, gap.Reason)
	}
	if result.Outcome == reports.Pass {
		result.writes = run.writes
	}
	for _, r := range result.Requests {
		w.counts.requests++
		w.counts.countCalls(r)
		if result.Outcome == reports.Pass && (r.Broken != nil || r.FailsInConversion()) {
			r.Assessment = check.ExpectedByCase
			w.Registration.forwarder.record.add(r)
		}
	}
	return result
}

// caseRun is one run of a case. It implements runner.Tested.
type caseRun struct {
	webhook *Webhook
	result  CaseResult
	// created are the objects of the case, and originals are other objects before the case has written them.
	created, originals []Object
	writes             []expectedWrite
	// otherWebhook names the resource of the last step, but is not under test. It may be nil.
	otherWebhook *manifests.Webhook
	// resume ends the pause that Undo begins.
	resume func()
}

// expectedWrite is a creation or an update that a step of a case has made.
type expectedWrite struct {
	resource schema.GroupVersionResource
	check.CaseWrite
	// namespace is that of the object at that time. isInOwnNamespace means that its name was made for the case.
	namespace        Object
	isInOwnNamespace bool
}

// placesFor returns the namespaces that stand for that of a write. If its name has other labels by now, there is one
// with the name and one with the labels.
func (w *Webhook) placesFor(ctx context.Context, write expectedWrite) []check.Place {
	if write.namespace == nil {
		return []check.Place{{}}
	}
	contentOf := func(namespace Object, name string) Object {
		labels, _ := get(namespace, "metadata", "labels").(Object)
		content := newNamespace(name, edit.Without(labels, corev1.LabelMetadataName))
		return edit.With(content, get(namespace, "metadata", "annotations"), "metadata", "annotations")
	}
	name, otherName := nameOf(write.namespace), check.Namespace+"-case"
	withName := check.Place{Namespace: name, Setup: []Object{contentOf(write.namespace, name)}}
	withLabels := check.Place{Namespace: otherName, Setup: []Object{contentOf(write.namespace, otherName)}}
	stored, err := w.api.Read(ctx, write.namespace)
	switch {
	case write.isInOwnNamespace:
		return []check.Place{withLabels}
	case err != nil, slices.ContainsFunc(w.storage.state.setup, isSameAs(write.namespace)):
		return []check.Place{withName}
	case reflect.DeepEqual(contentOf(stored, name), withName.Setup[0]):
		return []check.Place{{Namespace: name}}
	}
	return []check.Place{{Namespace: name}, withLabels}
}

// expectedLike implements check.Surroundings.ExpectedLike.
func (w *Webhook) expectedLike(ctx context.Context, step check.Step) (writes []check.CaseWrite) {
	resource, user := cmp.Or(w.api.ResourceOf(step.Old), w.api.ResourceOf(step.Body)), cmp.Or(step.User, w.api.user)
	for _, write := range w.cases.writes() {
		isSameRequest := write.resource == resource.GroupVersionResource && write.Subresource == step.Subresource &&
			write.Verb == step.Verb
		isSameUser := write.User.Username == user.Username &&
			sets.New(write.User.Groups...).Equal(sets.New(user.Groups...))
		if isSameRequest && isSameUser {
			write.Places = w.placesFor(ctx, write)
			writes = append(writes, write.CaseWrite)
		}
	}
	return writes
}

func (c *caseRun) run(ctx context.Context, loaded *format.LoadedCase) CaseResult {
	c.webhook.runner.Tested = c
	c.webhook.runner.OnLeftovers = func(_ string, paths []string) { c.result.Namespace = path.Base(paths[len(paths)-1]) }
	c.result.ID = loaded.ID
	c.result.Case = c.webhook.runner.Run(ctx, loaded)
	c.resume()
	for i := range c.result.Failures {
		if f := &c.result.Failures[i]; f.Path == "expect" {
			f.Actual = "" // the message already says why the request failed
		}
	}
	return c.result
}

func (c *caseRun) Redactor() secrets.Redactor { return c.webhook.Redactor }

// WaitForCaches also follows the program, which may have changed its webhooks because of the setup.
func (c *caseRun) WaitForCaches(ctx context.Context) {
	c.webhook.Program.waitForCaches(ctx)
	r := c.webhook.Registration
	_, err := r.follow(ctx, r.stored.adopt)
	c.webhook.api.err = cmp.Or(c.webhook.api.err, err)
}

func (c *caseRun) Send(ctx context.Context, request runner.Request) (*client.Response, runner.Answers) {
	r := &check.Result{}
	r.Body = Object{"kind": request.Resource.Kind} // errors about a Secret are redacted
	if request.IsSetup {
		r.Without = check.ValidatingWebhooks
		mutates := func(s selection) bool { return s.Mutating && s.Names(&check.Resource{Served: request.Resource}) }
		if slices.ContainsFunc(c.webhook.selections(), mutates) {
			c.webhook.Program.waitForCaches(ctx)
		}
	}
	if request.Method == http.MethodPost && subresourceOf(request) == "" {
		c.webhook.api.removeDefault(ctx, request.Object)
		defer c.webhook.api.restoreDefault(ctx, request.Object)
	}
	createsSetup := request.IsSetup && request.Method == http.MethodPost
	// A controller that still works on an earlier case can bring back an object of that case.
	mayBeLeft := createsSetup && request.IsForeign && slices.Contains(c.webhook.cleanedUp, request.Object)
	exists := request.Stores && request.IsForeign && !mayBeLeft && c.remember(ctx, request.Object)
	if exists && createsSetup {
		// The setup can change an object of the manifests, such as the labels of a namespace.
		request.Method, request.Path = http.MethodPatch, request.Object
		request.ContentType = string(types.MergePatchType)
	}
	var old Object
	if request.Method == http.MethodPut || request.Method == http.MethodPatch {
		old = c.webhook.api.prepare(ctx, http.MethodGet, request.Path, nil).Fields()
	}
	got := c.webhook.sender.exchangeForCase(ctx, r, &request.Request)
	if mayBeLeft && got.Code == http.StatusConflict {
		left := c.webhook.api.prepare(ctx, http.MethodGet, request.Object, nil)
		if left.Succeeded() && c.webhook.api.remove(ctx, left.Fields()) == nil {
			r = &check.Result{Step: r.Step}
			got = c.webhook.sender.exchangeForCase(ctx, r, &request.Request)
		}
	}
	if request.Stores && got.Code == http.StatusCreated && get(r.Object, "metadata", "resourceVersion") != nil {
		c.created = append(c.created, r.Object)
		if request.Resource.Group == admissionregistrationv1.GroupName {
			c.webhook.Registration.objects.addOfCase(r.Object)
		}
	}
	answers := c.webhook.answersTo(r, got.AuditID)
	if !request.IsSetup {
		c.result.Requests = append(c.result.Requests, r)
		c.addWrite(ctx, request, *r, old)
		c.otherWebhook = c.webhook.otherWebhookFor(&check.Resource{Served: request.Resource})
	}
	if !request.IsSetup && (request.Method != http.MethodGet || r.HasReached()) {
		explanation := reports.Evidence{Title: c.result.ID + " " + request.Part, Text: answers.Explanation}
		c.result.Explanations = append(c.result.Explanations, explanation)
	}
	return got, answers
}

// addWrite keeps the result of a step if it is an allowed creation, or an allowed update of an old object.
func (c *caseRun) addWrite(ctx context.Context, request runner.Request, r check.Result, old Object) {
	if !r.Allowed() || request.Method == http.MethodGet || request.Method == http.MethodDelete {
		return
	}
	r.Step = check.Step{Verb: check.Create, Subresource: subresourceOf(request), Old: old, User: new(*request.User)}
	if old != nil {
		r.Verb = check.Patch
	}
	r.User.Username = strings.ReplaceAll(r.User.Username, request.Case, samples.CaseName)
	write := expectedWrite{resource: request.Resource.GroupVersionResource, CaseWrite: check.CaseWrite{Result: &r}}
	write.Whole = r.Object
	if r.Subresource != "" {
		write.Whole = c.webhook.api.prepare(ctx, http.MethodGet, request.Object, nil).Fields()
	}
	if name, _ := get(write.Whole, "metadata", "namespace").(string); name != "" {
		write.namespace, _ = c.webhook.api.Read(ctx, newNamespace(name, nil)) // without it, the case settles nothing
		write.isInOwnNamespace = strings.Contains(name, request.Case)
	}
	c.writes = append(c.writes, write)
}

func subresourceOf(request runner.Request) string {
	return apiproxy.Request{Method: request.Method, Path: request.Path}.Info().Subresource
}

// remember keeps the object at a path for Undo, and reports whether it exists.
func (c *caseRun) remember(ctx context.Context, path string) bool {
	original := c.webhook.api.prepare(ctx, http.MethodGet, path, nil)
	if original.Succeeded() {
		c.originals = append(c.originals, original.Fields())
	}
	return original.Succeeded()
}

// Undo leaves the webhooks paused, so that they cannot keep the namespace of the case.
func (c *caseRun) Undo(ctx context.Context) (err error) {
	isUnknown := func(object Object) bool { return c.webhook.api.ResourceOf(object) == nil } // it ends with its CRD
	for _, object := range slices.Backward(slices.DeleteFunc(c.created, isUnknown)) {
		if slices.ContainsFunc(c.webhook.Manifests.Webhooks, (*manifests.Webhook).HasSideEffects) { // it may undo them
			c.webhook.sender.deleteAsUser(ctx, object)
		}
		err = errors.Join(err, c.webhook.api.remove(ctx, object))
		if !slices.ContainsFunc(c.originals, isSameAs(object)) {
			c.webhook.cleanedUp = append(c.webhook.cleanedUp, objectPath(c.webhook.api.ResourceOf(object), object))
		}
	}
	c.resume = c.webhook.Registration.Pause()
	for _, original := range slices.Backward(slices.DeleteFunc(c.originals, isUnknown)) {
		err = errors.Join(err, c.webhook.api.restore(ctx, check.AsWritten(original)))
	}
	return err
}

// restore takes back the changes of an object, or its deletion.
func (a *api) restore(ctx context.Context, original Object) error {
	resource := a.ResourceOf(original)
	current, err := a.Read(ctx, original)
	if err == nil && get(current, "metadata", "deletionTimestamp") == nil {
		path, patch := objectPath(resource, original), edit.MergePatch(check.AsWritten(current), original)
		err = a.prepare(ctx, http.MethodPatch, path, patch).Err()
		if _, hasOtherStatus := patch["status"]; hasOtherStatus && resource.Has("status") {
			err = errors.Join(err, a.prepare(ctx, http.MethodPatch, path+"/status", patch).Err())
		}
		if err == nil {
			return nil
		}
	}
	return errors.Join(a.remove(ctx, original), a.install(ctx, original)) // no update takes some changes back
}

// answersTo describes the calls of a request.
func (w *Webhook) answersTo(r *check.Result, auditID string) runner.Answers {
	answers := runner.Answers{IsCalled: map[string]bool{}}
	var lines []string
	for i, h := range w.Manifests.AllWebhooks() {
		var texts []string
		for _, c := range r.Calls {
			if c.Webhook == h {
				texts = append(texts, describeCall(r, c))
			}
		}
		if !h.IsConversion {
			answers.IsCalled[h.Name] = answers.IsCalled[h.Name] || r.Called(h)
		}
		text := cmp.Or(strings.Join(slices.Compact(texts), "; called again: "), "not called"+w.whySkipped(i, auditID))
		lines = append(lines, titleOf(h)+": "+text)
	}
	answers.Explanation = strings.Join(lines, "\n")
	for _, c := range r.Calls {
		if r.Denied() && c.Denies() {
			answers.Denials = append(answers.Denials, *cmp.Or(c.Response.Result, &metav1.Status{}))
		}
		answers.Warnings = append(answers.Warnings, c.Response.Warnings...)
		if h := c.Webhook; !h.IsConversion && c.Took > h.Timeout() { // the check has registered a longer one
			answers.Problem = fmt.Sprintf("the webhook %s does not answer within its timeout of %s", h, h.Timeout())
		}
	}
	switch {
	case r.Broken != nil:
		answers.Problem = fmt.Sprintf("the webhook %s gives no valid answer: %s", r.Broken.Webhook, r.Problem)
	case r.FailsInConversion():
		answers.Problem = "a conversion fails: " + r.Reason()
	}
	return answers
}

func titleOf(h *manifests.Webhook) string {
	if h.IsConversion {
		return "conversion webhook of " + h.Configuration
	}
	return fmt.Sprintf("webhook %s (configuration %s)", h.Name, h.Configuration)
}

// describeCall returns the answer of a call, with its changes and its warnings.
func describeCall(r *check.Result, c *check.Call) string {
	var changes []string
	for _, change := range c.Changes() {
		changes = append(changes, change.String())
	}
	text := "allowed"
	switch {
	case c == r.Broken:
		text = "failed: " + r.Problem
	case c.Problem() != "" || c.Crash != "":
		text = "failed: " + cmp.Or(c.Problem(), c.Crash)
	case c.Webhook.IsConversion && r.FailsInConversion():
		text = "failed"
	case c.Webhook.IsConversion:
		text = "converted"
	case c.Denies():
		text = "denied: " + c.Status().Message
	case changes != nil:
		text = "changed: " + strings.Join(changes, ", ")
	}
	for _, warning := range c.Warnings() {
		text += "; warning: " + warning
	}
	return strings.Join(strings.Fields(text), " ")
}

// whySkipped returns a colon and the reason why the API server has not called the webhook with an index, or ""
// if it does not record that.
func (w *Webhook) whySkipped(index int, auditID string) string {
	recorder, records := w.api.target.(runner.DecisionRecorder)
	if !records {
		return ""
	}
	for _, record := range recorder.Decisions(auditID) {
		for _, step := range record.Steps {
			if step.Configuration == ownPrefix+forwardedName(index) && step.Outcome == decision.Skipped {
				return ": " + w.Redactor.Text(step.Reason)
			}
		}
	}
	return ""
}
