// Package owner keeps an existing cluster's own webhooks, policies and quotas from failing a
// conformance case. The owner is whoever runs the cluster and installed them.
//
// A denial or a warning is attributed to the owner only with evidence: either the API lists the
// object that caused it, or it recurs in a control request, which is the same request after the
// case's webhook configurations and policies were deleted.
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
	"k8s.io/apimachinery/pkg/labels"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Detector recognizes the effects of one cluster's own webhooks, policies and quotas. It is safe
// for concurrent use.
type Detector struct {
	client     *client.Client
	run        string
	info       reports.ClusterInfo
	strictness format.Strictness
	ofRun      sync.Map // the names of the webhooks, policies and bindings that this process's cases wrote
}

// New returns a Detector for the cluster that r runs cases on. run is the id of the run, the value
// of cluster.RunLabel.
func New(r *runner.Runner, run string, info reports.ClusterInfo) *Detector {
	return &Detector{client: r.Client(), run: run, info: info, strictness: r.Strictness}
}

// For returns the runner.Owner for a case. Nothing is waived for a case that the user added with
// --fixtures, because such a case may deliberately test the cluster's own webhooks and policies.
func (r *Detector) For(c *format.LoadedCase) runner.Owner {
	if c.Origin != format.OriginBuiltin {
		return addedCase{detector: r}
	}
	return builtinCase{Detector: r, c: c, vocabulary: sync.OnceValue(func() vocabulary { return newVocabulary(c) })}
}

// Remember implements runner.Owner.
func (r *Detector) Remember(configuration any) {
	for _, name := range namesIn(configuration) {
		r.ofRun.Store(name, true)
	}
}

type addedCase struct {
	runner.NoOwner
	detector *Detector
}

func (a addedCase) Remember(configuration any) { a.detector.Remember(configuration) }

type builtinCase struct {
	*Detector
	c          *format.LoadedCase
	vocabulary func() vocabulary
}

func (b builtinCase) SkipReason() string {
	if b.info.PodDenial != "" && slices.Contains(b.c.WorkloadResources, corev1.Resource("pods")) {
		return "the cluster denies pods: " + b.info.PodDenial
	}
	return ""
}

// FindInterference implements runner.Owner.
func (r *Detector) FindInterference(ctx context.Context, e runner.Evidence) string {
	if denier := cmp.Or(r.listedWebhookOrPolicy(ctx, e.Rejection), r.listedLimit(ctx, e)); denier != "" {
		return denier + " denies a request"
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

// mayBeDenialOfOwner reports whether a response can be a rejection by a webhook or policy that the
// suite did not create.
func (r *Detector) mayBeDenialOfOwner(ctx context.Context, got *client.Response) bool {
	if strings.Contains(got.Problem(), cluster.UnknownKind) {
		return len(r.listNames(ctx, "mutatingadmissionpolicies", r.ofOthers())) > 0
	}
	_, name := cluster.WebhookOrPolicyIn(got.Problem())
	return !got.Succeeded() && name != "" && !r.isOfRun(ctx, name)
}

// recurringDenial sends the denied request again without the case's configurations. If it gets the
// same denial, the cluster caused it, and recurringDenial returns a description. Otherwise, it
// returns "".
func recurringDenial(ctx context.Context, e runner.Evidence) string {
	denied := e.Got
	control, err := e.SendControl(ctx)
	if err != nil || control == nil || control.Code != denied.Code || control.Problem() != denied.Problem() {
		return ""
	}
	return "the cluster denies a request even without the suite's configurations: " +
		runner.WithoutNames(denied.Problem(), e.Vars)
}

// recurringWarning sends the last request again without the case's configurations. If the step
// failed only because of warnings that this request gets too, it describes the first of them.
// Otherwise, it returns "".
func (r *Detector) recurringWarning(ctx context.Context, e runner.Evidence) string {
	before, _ := compare.Response(e.Expect, e.Got, r.strictness) // the step has reported any error
	if len(before) != len(e.Failures) {
		return ""
	}
	control, err := e.SendControl(ctx)
	if err != nil || control == nil {
		return ""
	}
	isRecurring := func(warning string) bool {
		_, name := cluster.WebhookOrPolicyIn(warning)
		return slices.Contains(control.Warnings, warning) && !r.isOfRun(ctx, name)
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

// listedWebhookOrPolicy describes the webhook or policy that a message names, if it exists in the
// cluster and this run did not create it. Otherwise, it returns "".
func (r *Detector) listedWebhookOrPolicy(ctx context.Context, message string) string {
	kind, name := cluster.WebhookOrPolicyIn(message)
	if name == "" || r.isOfRun(ctx, name) || !slices.Contains(r.listNames(ctx, "", r.ofOthers()), name) {
		return ""
	}
	return fmt.Sprintf("the cluster's %s %s", kind, name)
}

// isOfRun reports whether this run created a webhook or policy with this name. It ignores any
// prefix that the server added to the name, such as the name of the configuration.
func (r *Detector) isOfRun(ctx context.Context, name string) bool {
	if name == "" {
		return false
	}
	name = name[strings.LastIndexAny(name, "/: ")+1:]
	if _, isOwn := r.ofRun.Load(name); isOwn || strings.HasSuffix(name, runner.OwnDomain) {
		return true
	}
	// ofRun knows only the cases of this process. Ask the server for the run's other webhooks and
	// policies: those of probes and of other Ginkgo processes.
	return slices.Contains(r.listNames(ctx, "", cluster.RunLabel+"="+r.run), name)
}

// ofOthers returns the label selector for the objects that this run did not create.
func (r *Detector) ofOthers() string {
	return cluster.RunLabel + "!=" + r.run
}

// listNames returns the names of the admissionregistration.k8s.io objects that match a label
// selector, and the names of their webhooks. It lists only the resources that end in suffix, such
// as "webhookconfigurations".
func (r *Detector) listNames(ctx context.Context, suffix, selector string) (names []string) {
	served, _ := r.client.Discover(ctx, admissionregistrationv1.SchemeGroupVersion) // on error, waive nothing
	for _, resource := range served {
		if strings.HasSuffix(resource.Resource, suffix) {
			path := resource.Path("", "", "") + "?labelSelector=" + url.QueryEscape(selector)
			names = append(names, namesIn(selected(r.list(ctx, path), selector)...)...)
		}
	}
	return names
}

// selected returns the objects that match a label selector, which the server may have ignored.
func selected(objects []any, selector string) []any {
	parsed, err := labels.Parse(selector)
	return slices.DeleteFunc(objects, func(object any) bool {
		fields, _ := object.(map[string]any)
		return err != nil || !parsed.Matches(labels.Set(format.Object(fields).Unstructured().GetLabels()))
	})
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

// list returns the items of the collection at an API path, or nil if the request fails.
func (r *Detector) list(ctx context.Context, path string) []any {
	items, _ := r.client.Send(ctx, &client.Request{Method: http.MethodGet, Path: path}).Fields()["items"].([]any)
	return items
}

// listedLimit describes the quota or the LimitRange that has rejected a request, if the API lists it and
// the case has not created it. Otherwise, it returns "".
func (r *Detector) listedLimit(ctx context.Context, e runner.Evidence) string {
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
