package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file collects the evidence on a case that has not passed, while its objects still exist. A denial or
// a warning is that of the cluster's owner only if the API lists the rule, or if it recurs in a control request:
// the same request without the configurations of the case.

// findOwner describes the rule of the cluster's owner that has caused the failures or the error of a case. It
// returns "" if it finds no evidence. It may delete the configurations of the case.
func (r *run) findOwner(ctx context.Context, err error) string {
	if denied, isDenied := errors.AsType[*cluster.UndeletableError](err); isDenied && len(r.failures) == 0 {
		return denied.Error()
	}
	if !r.isAmongOthers() || errors.Is(err, ErrCannotWait) {
		return ""
	}
	rejection := r.rejection(err)
	if rule := cmp.Or(r.runner.listedRule(ctx, rejection), r.listedLimit(ctx, rejection)); rule != "" {
		return rule + " denies a request"
	}
	// Webhooks do not get the requests for configurations, so the server itself has answered.
	if r.last == nil || r.last.got == nil || r.last.action.resource.Group == admissionregistrationv1.GroupName {
		return ""
	}
	if r.mayBeDenialOfOwner(ctx, r.last.got) {
		return r.recurringDenial(ctx, r.last.got)
	}
	if err == nil && len(r.last.got.Warnings) > 0 {
		return r.recurringWarning(ctx, *r.last)
	}
	return ""
}

// isAmongOthers reports whether a built-in case runs on an existing cluster, where the owner's
// rules can disturb it.
func (r *run) isAmongOthers() bool {
	return r.runner.target.IsExistingCluster() && r.c.Origin == format.OriginBuiltin
}

// isOfUserTable reports whether the case tests a user's webhook, policy or CRD, and not the API server.
func (r *run) isOfUserTable() bool { return r.c.Origin == format.OriginUserTable }

// mayBeDenialOfOwner reports whether a rule that the suite has not created can have caused a
// response.
func (r *run) mayBeDenialOfOwner(ctx context.Context, got *client.Response) bool {
	if strings.Contains(got.Problem(), cluster.UnknownKind) {
		return len(r.runner.listNames(ctx, "mutatingadmissionpolicies", r.runner.ofOthers())) > 0
	}
	_, name := cluster.RuleIn(got.Problem())
	return !got.Succeeded() && name != "" && !r.runner.isOwnRule(ctx, name)
}

// recurringDenial describes a denial if the control request gets it too.
func (r *run) recurringDenial(ctx context.Context, denied *client.Response) string {
	control, err := r.sendControl(ctx)
	if err != nil || control == nil || control.Code != denied.Code || control.Problem() != denied.Problem() {
		return ""
	}
	return "the cluster denies a request even without the suite's configurations: " + r.withoutNames(denied.Problem())
}

// recurringWarning describes the warnings that the control request gets too, if they are all that is wrong.
func (r *run) recurringWarning(ctx context.Context, last lastRequest) string {
	before, _ := compare.Answer(last.expect, last.got, r.runner.Strictness) // the step has reported any error
	if len(before) != len(r.failures) {
		return ""
	}
	control, err := r.sendControl(ctx)
	if err != nil || control == nil {
		return ""
	}
	isRecurring := func(warning string) bool {
		_, name := cluster.RuleIn(warning)
		return slices.Contains(control.Warnings, warning) && !r.runner.isOwnRule(ctx, name)
	}
	i := slices.IndexFunc(last.got.Warnings, isRecurring)
	after, _ := compare.Answer(last.expect, withoutWarnings(last.got, isRecurring), r.runner.Strictness)
	if i < 0 || len(after) > 0 {
		return ""
	}
	return "the cluster warns even without the suite's configurations: " + r.withoutNames(last.got.Warnings[i])
}

// controlAbortion sends the control request if the server has aborted the last request of a fixture.
func (r *run) controlAbortion(ctx context.Context, err error) Control {
	if r.last == nil || r.last.got != nil || !cluster.IsAborted(err) || r.isOfUserTable() || len(r.configurations()) == 0 {
		return ControlNotSent
	}
	switch control, err := r.sendControl(ctx); {
	case control != nil && !cluster.IsUnavailable(control.Code):
		return ControlAnswered
	case cluster.IsAborted(err):
		return ControlFailed
	}
	return ControlNotSent
}

// sendControl deletes the configurations of the case, and sends its last request again. It returns no response
// if the server has still called a webhook of the case.
func (r *run) sendControl(ctx context.Context) (*client.Response, error) {
	defer func(part string) { r.part = part }(r.part)
	r.part = "control"
	if err := r.removeConfigurations(ctx); err != nil {
		return nil, err
	}
	if err := r.discardCalls(ctx); err != nil {
		return nil, err
	}
	got, err := r.send(ctx, r.last.action)
	if err != nil {
		return nil, err
	}
	if calls, _, err := r.drain(ctx, nil); err != nil || len(calls) > 0 {
		return nil, err
	}
	return got, nil
}

// removeConfigurations deletes the configurations of the case, and waits for the effect.
func (r *run) removeConfigurations(ctx context.Context) error {
	if err := r.runner.Remove(ctx, r.configurations()); err != nil || len(r.configurations()) == 0 {
		return err
	}
	patient, stop := r.runner.WithLongWaits()
	defer stop()
	return patient.WaitForConfigurations(ctx)
}

// configurations returns the paths of the webhook configurations, the policies and the bindings of the case.
func (r *run) configurations() []string {
	return slices.DeleteFunc(r.left.all(), func(path string) bool {
		return !strings.HasPrefix(path, "/apis/"+admissionregistrationv1.GroupName+"/")
	})
}

// doWhenKindIsKnown sends a request. It repeats it while a mutating policy of the cluster's owner may
// lack the schema of a new kind, which kube-apiserver looks for every five seconds.
func (s *Runner) doWhenKindIsKnown(ctx context.Context, request *client.Request) (*client.Response, error) {
	deadline := time.Now().Add(eventuallyTimeout)
	for {
		got, err := s.client.Do(cluster.SendOnce(ctx), request)
		isEarly := err == nil && got.Code == http.StatusServiceUnavailable &&
			strings.Contains(got.Problem(), cluster.UnknownKind)
		if !isEarly || len(s.target.Info().Cluster.Mutating) == 0 || time.Now().After(deadline) {
			return got, err
		}
		time.Sleep(eventuallyInterval) // the next request ends if ctx is done
	}
}

// rejection returns the message with which the server has rejected the request of the failed part, or else the
// error in which the case has ended, or "".
func (r *run) rejection(err error) string {
	if len(r.failures) == 0 && err != nil {
		return err.Error()
	}
	var status metav1.Status
	if step := r.lastStep(); step.Code >= http.StatusBadRequest {
		_ = json.Unmarshal([]byte(step.Answer), &status) // another answer has no message
	}
	return status.Message
}

// lastStep returns the request of the running part, or the zero value.
func (r *run) lastStep() reports.Step {
	if n := len(r.transcript); n > 0 && r.transcript[n-1].Step == r.part {
		return r.transcript[n-1]
	}
	return reports.Step{}
}

// ownDomain is the suffix in the names of the webhooks that the suite creates for its probes.
const ownDomain = ".settle.gatehouse.dev"

// These match the ways in which API servers name who has rejected a request or warns about it. A Status has no
// field for that.
var (
	namedQuota   = regexp.MustCompile(`quota: ([a-z0-9.-]+)`)
	ofLimitRange = regexp.MustCompile(`per (Container|Pod|PersistentVolumeClaim) is`)
)

// listedRule describes the webhook or the policy that a message names, if the API lists it and it is not of
// this run. Otherwise, it returns "".
func (s *Runner) listedRule(ctx context.Context, message string) string {
	kind, name := cluster.RuleIn(message)
	if name == "" || s.isOwnRule(ctx, name) || !slices.Contains(s.listNames(ctx, "", s.ofOthers()), name) {
		return ""
	}
	return fmt.Sprintf("the cluster's %s %s", kind, name)
}

// isOwnRule reports whether a name is that of a webhook or a policy of this run. A server may put a prefix, such
// as the name of the configuration, before it.
func (s *Runner) isOwnRule(ctx context.Context, name string) bool {
	if name == "" {
		return false
	}
	name = name[strings.LastIndexAny(name, "/: ")+1:]
	if _, isOwn := s.ownRules.Load(name); isOwn || strings.HasSuffix(name, ownDomain) {
		return true
	}
	// For the probes, and for the cases of other processes.
	return slices.Contains(s.listNames(ctx, "", cluster.RunLabel+"="+s.target.Labels()[cluster.RunLabel]), name)
}

// ofOthers returns the label selector for the objects that are not of this run.
func (s *Runner) ofOthers() string {
	return cluster.RunLabel + "!=" + s.target.Labels()[cluster.RunLabel]
}

// listNames returns the names in the configurations that match a label selector, and whose resource ends in
// a suffix.
func (s *Runner) listNames(ctx context.Context, suffix, selector string) (names []string) {
	served, _ := s.client.Discover(ctx, admissionregistrationv1.SchemeGroupVersion) // an error excuses no case
	for _, resource := range served {
		if strings.HasSuffix(resource.Resource, suffix) {
			path := resource.Path("", "", "") + "?labelSelector=" + url.QueryEscape(selector)
			names = append(names, namesIn(s.list(ctx, path)...)...)
		}
	}
	return names
}

// addOwnRules remembers the names in a configuration that a case has sent.
func (s *Runner) addOwnRules(a *action, got *client.Response) {
	if a.resource.Group == admissionregistrationv1.GroupName && a.request.Method != http.MethodGet {
		for _, name := range namesIn(got.Object) {
			s.ownRules.Store(name, true)
		}
	}
}

// namesIn returns the names of objects and of their webhooks.
func namesIn(objects ...any) (names []string) {
	for _, object := range objects {
		webhooks, _ := edit.Path{"webhooks"}.Get(object).([]any)
		for _, named := range append([]any{edit.Path{"metadata"}.Get(object)}, webhooks...) {
			names = append(names, fmt.Sprint(edit.Path{"name"}.Get(named)))
		}
	}
	return names
}

// list returns the items at a path, or none if that fails.
func (s *Runner) list(ctx context.Context, path string) []any {
	items, _ := s.client.Send(ctx, &client.Request{Method: http.MethodGet, Path: path}).Fields()["items"].([]any)
	return items
}

// listedLimit describes the quota or the LimitRange that has rejected a request, if the API lists it and
// the case has not created it. Otherwise, it returns "".
func (r *run) listedLimit(ctx context.Context, message string) string {
	ofOwner := func(resource string) []string {
		listed := namesIn(r.runner.list(ctx, "/api/v1/namespaces/"+r.vars.Namespace+"/"+resource)...)
		return slices.DeleteFunc(listed, func(name string) bool {
			return slices.ContainsFunc(r.creations, func(a *action) bool {
				return a.resource.Resource == resource && a.name == name
			})
		})
	}
	if match := namedQuota.FindStringSubmatch(message); match != nil {
		if slices.Contains(ofOwner("resourcequotas"), match[1]) {
			return "the cluster's quota " + r.withoutNames(match[1])
		}
	} else if ofLimitRange.MatchString(message) {
		if names := ofOwner("limitranges"); len(names) > 0 {
			return "the cluster's LimitRange " + r.withoutNames(names[0])
		}
	}
	return ""
}

// objectInMessage matches the part of an error that names the object of the request.
var objectInMessage = regexp.MustCompile(`\S+ "[^"]*" is (forbidden|invalid): `)

// withoutNames returns a message in a form that is the same for all cases.
func (r *run) withoutNames(message string) string {
	for _, address := range r.vars.Webhooks {
		message = strings.ReplaceAll(message, cmp.Or(address.URL, address.Path), "${webhook}")
	}
	return strings.ReplaceAll(objectInMessage.ReplaceAllString(message, ""), r.vars.Case, "${case}")
}
