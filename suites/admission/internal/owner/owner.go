// Package owner keeps the webhooks, policies and quotas that an existing cluster has of its own from failing a case.
// A denial or a warning is theirs only if the API lists the rule, or if it recurs in a control request: the same
// request without the configurations of the case.
package owner

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Rules are the webhooks, policies and quotas of one cluster. They are safe for concurrent use.
type Rules struct {
	client     *client.Client
	run        string
	info       reports.ClusterInfo
	strictness format.Strictness
	ofRun      sync.Map // has the names of all webhooks, policies and bindings of cases
}

// New returns the rules of the cluster on which a runner runs the cases of the run with this id.
func New(r *runner.Runner, run string, info reports.ClusterInfo) *Rules {
	return &Rules{client: r.Client(), run: run, info: info, strictness: r.Strictness}
}

// For returns the Owner of a case. A case that a user has added may be about these rules, so they excuse nothing there.
func (r *Rules) For(c *format.LoadedCase) runner.Owner {
	if c.Origin != format.OriginBuiltin {
		return addedCase{rules: r}
	}
	return builtinCase{Rules: r, c: c, vocabulary: sync.OnceValue(func() vocabulary { return newVocabulary(c) })}
}

// Remember implements runner.Owner.
func (r *Rules) Remember(configuration any) {
	for _, name := range namesIn(configuration) {
		r.ofRun.Store(name, true)
	}
}

type addedCase struct {
	runner.NoOwner
	rules *Rules
}

func (a addedCase) Remember(configuration any) { a.rules.Remember(configuration) }

type builtinCase struct {
	*Rules
	c          *format.LoadedCase
	vocabulary func() vocabulary
}

func (b builtinCase) Denial() string {
	if b.info.PodDenial != "" && slices.Contains(b.c.WorkloadResources, corev1.Resource("pods")) {
		return "the cluster denies pods: " + b.info.PodDenial
	}
	return ""
}

// FindRule implements runner.Owner.
func (r *Rules) FindRule(ctx context.Context, e runner.Evidence) string {
	if rule := cmp.Or(r.listedRule(ctx, e.Rejection), r.listedLimit(ctx, e)); rule != "" {
		return rule + " denies a request"
	}
	switch {
	case e.Got == nil, e.Resource.Group == admissionregistrationv1.GroupName: // no webhook gets such a request
		return ""
	case r.mayBeDenialOfOwner(ctx, e.Got):
		return recurringDenial(ctx, e)
	case e.Err == nil && len(e.Got.Warnings) > 0:
		return r.recurringWarning(ctx, e)
	}
	return ""
}

// mayBeDenialOfOwner reports whether a rule that the suite has not created can have caused a
// response.
func (r *Rules) mayBeDenialOfOwner(ctx context.Context, got *client.Response) bool {
	if strings.Contains(got.Problem(), cluster.UnknownKind) {
		return len(r.listNames(ctx, "mutatingadmissionpolicies", r.ofOthers())) > 0
	}
	_, name := cluster.RuleIn(got.Problem())
	return !got.Succeeded() && name != "" && !r.isOwnRule(ctx, name)
}

// recurringDenial describes a denial if the control request gets it too.
func recurringDenial(ctx context.Context, e runner.Evidence) string {
	denied := e.Got
	control, err := e.SendControl(ctx)
	if err != nil || control == nil || control.Code != denied.Code || control.Problem() != denied.Problem() {
		return ""
	}
	return "the cluster denies a request even without the suite's configurations: " +
		runner.WithoutNames(denied.Problem(), e.Vars)
}

// recurringWarning describes the warnings that the control request gets too, if they are all that is wrong.
func (r *Rules) recurringWarning(ctx context.Context, e runner.Evidence) string {
	before, _ := compare.Response(e.Expect, e.Got, r.strictness) // the step has reported any error
	if len(before) != len(e.Failures) {
		return ""
	}
	control, err := e.SendControl(ctx)
	if err != nil || control == nil {
		return ""
	}
	isRecurring := func(warning string) bool {
		_, name := cluster.RuleIn(warning)
		return slices.Contains(control.Warnings, warning) && !r.isOwnRule(ctx, name)
	}
	i := slices.IndexFunc(e.Got.Warnings, isRecurring)
	after, _ := compare.Response(e.Expect, withoutWarnings(e.Got, isRecurring), r.strictness)
	if i < 0 || len(after) > 0 {
		return ""
	}
	return "the cluster warns even without the suite's configurations: " +
		runner.WithoutNames(e.Got.Warnings[i], e.Vars)
}

// These match the errors of quotas and LimitRanges.
var (
	namedQuota   = regexp.MustCompile(`quota: ([a-z0-9.-]+)`)
	ofLimitRange = regexp.MustCompile(`per (Container|Pod|PersistentVolumeClaim) is`)
)

// listedRule describes the webhook or the policy that a message names, if the API lists it and it is not of
// this run. Otherwise, it returns "".
func (r *Rules) listedRule(ctx context.Context, message string) string {
	kind, name := cluster.RuleIn(message)
	if name == "" || r.isOwnRule(ctx, name) || !slices.Contains(r.listNames(ctx, "", r.ofOthers()), name) {
		return ""
	}
	return fmt.Sprintf("the cluster's %s %s", kind, name)
}

// isOwnRule reports whether a name is that of a webhook or a policy of this run. A server may put a prefix, such
// as the name of the configuration, before it.
func (r *Rules) isOwnRule(ctx context.Context, name string) bool {
	if name == "" {
		return false
	}
	name = name[strings.LastIndexAny(name, "/: ")+1:]
	if _, isOwn := r.ofRun.Load(name); isOwn || strings.HasSuffix(name, runner.OwnDomain) {
		return true
	}
	// For the probes, and for the cases of other processes.
	return slices.Contains(r.listNames(ctx, "", cluster.RunLabel+"="+r.run), name)
}

// ofOthers returns the label selector for the objects that are not of this run.
func (r *Rules) ofOthers() string {
	return cluster.RunLabel + "!=" + r.run
}

// listNames returns the names in the configurations that match a label selector, and whose resource ends in
// a suffix.
func (r *Rules) listNames(ctx context.Context, suffix, selector string) (names []string) {
	served, _ := r.client.Discover(ctx, admissionregistrationv1.SchemeGroupVersion) // an error excuses no case
	for _, resource := range served {
		if strings.HasSuffix(resource.Resource, suffix) {
			path := resource.Path("", "", "") + "?labelSelector=" + url.QueryEscape(selector)
			names = append(names, namesIn(r.list(ctx, path)...)...)
		}
	}
	return names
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
func (r *Rules) list(ctx context.Context, path string) []any {
	items, _ := r.client.Send(ctx, &client.Request{Method: http.MethodGet, Path: path}).Fields()["items"].([]any)
	return items
}

// listedLimit describes the quota or the LimitRange that has rejected a request, if the API lists it and
// the case has not created it. Otherwise, it returns "".
func (r *Rules) listedLimit(ctx context.Context, e runner.Evidence) string {
	ofOwner := func(resource, kind string) []string {
		listed := namesIn(r.list(ctx, "/api/v1/namespaces/"+e.Vars.Namespace+"/"+resource)...)
		return slices.DeleteFunc(listed, func(name string) bool {
			return slices.ContainsFunc(e.Sent, func(o format.Object) bool {
				return o["kind"] == kind && o.Unstructured().GetName() == name
			})
		})
	}
	if match := namedQuota.FindStringSubmatch(e.Rejection); match != nil {
		if slices.Contains(ofOwner("resourcequotas", "ResourceQuota"), match[1]) {
			return "the cluster's quota " + runner.WithoutNames(match[1], e.Vars)
		}
	} else if ofLimitRange.MatchString(e.Rejection) {
		if names := ofOwner("limitranges", "LimitRange"); len(names) > 0 {
			return "the cluster's LimitRange " + runner.WithoutNames(names[0], e.Vars)
		}
	}
	return ""
}
