package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file separates a wrong answer of an API server from one that the owner of a cluster has caused. Evidence
// must explain each mismatch: a denial, a change (cluster_changes.go) or a write (cluster_writes.go).
// Otherwise, a rule for all objects would hide each fault of the server.

// whyPrevented returns how the setup of an existing cluster has caused the failures or the error of a case. The
// reason is empty if it has not. It may delete the policies and the webhook configurations of the case.
func (r *run) whyPrevented(ctx context.Context, err error) (reports.NotRunCause, string) {
	if !r.runner.target.IsExistingCluster() || errors.Is(err, errCannotWait) {
		return "", ""
	}
	missing, isMissing := errors.AsType[*client.NotServedError](err)
	if isMissing && len(r.failures) == 0 && isBuiltInGroup(missing.Group) {
		return reports.CauseKind, missing.Error()
	}
	cluster := r.runner.target.Info().Cluster
	if rule := cmp.Or(r.runner.foreignRule(ctx, r.rejection(err)), r.foreignLimit(ctx, r.rejection(err))); rule != "" {
		return reports.CauseClusterRule, rule + " denies a request"
	}
	hasOwnPolicy := slices.Contains(r.c.ClusterKinds, "MutatingAdmissionPolicy")
	if len(cluster.Mutating) > 0 && !hasOwnPolicy && strings.Contains(r.rejection(err), unknownKind) {
		return reports.CauseClusterRule, "one of the cluster's mutating policies lacks the schema of a kind"
	}
	if r.last == nil || len(r.failures) == 0 || err != nil {
		return "", ""
	}
	failures, write := r.withoutForeignWrites(ctx, r.failures)
	if len(failures) == 0 {
		return reports.CauseClusterRule, write
	}
	if others, change := r.withoutForeignChanges(ctx); len(pathsOf(failures).Intersection(pathsOf(others))) == 0 {
		return reports.CauseClusterRule, change
	}
	return "", ""
}

// unknownKind is a part of the error of a mutating policy that lacks the schema of a kind. The error
// does not name the policy.
const unknownKind = "There can be a delay between when CustomResourceDefinitions are created"

// doWhenKindIsKnown sends a request. It repeats it while a mutating policy of the cluster's owner may
// lack the schema of a new kind, which kube-apiserver looks for every five seconds.
func (s *Runner) doWhenKindIsKnown(ctx context.Context, request *client.Request) (*client.Response, error) {
	deadline := time.Now().Add(eventuallyTimeout)
	for {
		got, err := s.client.Do(ctx, request)
		isEarly := err == nil && got.Code == http.StatusServiceUnavailable &&
			strings.Contains(got.Problem(), unknownKind)
		if !isEarly || len(s.target.Info().Cluster.Mutating) == 0 || time.Now().After(deadline) {
			return got, err
		}
		time.Sleep(eventuallyInterval) // the next request ends if ctx is done
	}
}

func isBuiltInGroup(group string) bool {
	return scheme.Scheme.IsGroupRegistered(group) || group == customResourceDefinitions.Group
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

// ownDomain ends the names of the webhooks that belong to no case.
const ownDomain = ".settle.gatehouse.dev"

// These match the ways in which API servers name who has rejected a request or warns about it. A Status has no
// field for that.
var (
	namedRule = regexp.MustCompile(
		`(?:admission|calling) (webhook) "([^"]+)"|([pP]olicy) ['"]([^'"]+)['"] (?:with binding|denied)`)
	namedQuota   = regexp.MustCompile(`quota: ([a-z0-9.-]+)`)
	ofLimitRange = regexp.MustCompile(`per (Container|Pod|PersistentVolumeClaim) is`)
)

// RuleIn returns the kind and the name of the webhook or the policy that an error or a warning names, or "".
func RuleIn(message string) (kind, name string) {
	match := namedRule.FindStringSubmatch(message)
	if match == nil {
		return "", ""
	}
	return strings.ToLower(match[1] + match[3]), match[2] + match[4]
}

// foreignRule describes the webhook or the policy that a message names. It returns "" if that belongs to the run.
func (s *Runner) foreignRule(ctx context.Context, message string) string {
	kind, name := RuleIn(message)
	if _, isOwn := s.ownRules.Load(name); isOwn || name == "" || strings.HasSuffix(name, ownDomain) {
		return ""
	}
	served, _ := s.client.Discover(ctx, admissionregistrationv1.SchemeGroupVersion) // the cases need it too
	// For the probes, and for the cases of other processes.
	for _, resource := range served {
		path := resource.Path("", "", "") + "?labelSelector=" + RunLabel + "=" + s.target.Labels()[RunLabel]
		if slices.Contains(namesIn(s.list(ctx, path)...), name) {
			return ""
		}
	}
	return fmt.Sprintf("the cluster's %s %s", kind, name)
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

// foreignLimit describes the quota or the LimitRange that has rejected a request. It returns "" if that
// belongs to the case.
func (r *run) foreignLimit(ctx context.Context, message string) string {
	created := func(resource string) (names []string) {
		for _, a := range r.creations {
			if a.resource.Resource == resource {
				names = append(names, a.name)
			}
		}
		return names
	}
	if match := namedQuota.FindStringSubmatch(message); match != nil &&
		!slices.Contains(created("resourcequotas"), match[1]) {
		return "the cluster's quota " + r.withoutNames(match[1])
	}
	if !ofLimitRange.MatchString(message) {
		return ""
	}
	for _, name := range namesIn(r.runner.list(ctx, "/api/v1/namespaces/"+r.vars.Namespace+"/limitranges")...) {
		if !slices.Contains(created("limitranges"), name) {
			return "the cluster's LimitRange " + r.withoutNames(name)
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

// setCause sets the cause of a fixture that has ended in an error, or whose request was rejected unexpectedly.
func (r *run) setCause(first *reports.Failure, err error) {
	isUnexpected := first.Path == "" || first.Path == "expect"
	if isUnexpected && first.Cause == "" && !r.c.LikeKubectl && !r.secretParts.Has(r.part) {
		first.Cause = r.withoutNames(r.rejection(err))
	}
}
