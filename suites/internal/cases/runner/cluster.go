package runner

import (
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

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file separates a wrong answer of an API server from one that the owner of a cluster has caused. Each reason
// must explain the failure itself. Otherwise, a rule for all objects would hide each fault of the server.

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
	if rule := RuleIn(cluster, r.rejection(err)); rule != "" {
		return reports.CauseClusterRule, rule + " denies a request"
	}
	hasOwnPolicy := slices.Contains(r.c.ClusterKinds, "MutatingAdmissionPolicy")
	if len(cluster.Mutating) > 0 && !hasOwnPolicy && strings.Contains(r.rejection(err), unknownKind) {
		return reports.CauseClusterRule, "one of the cluster's mutating policies lacks the schema of a kind"
	}
	if len(r.failures) == 0 || len(cluster.Mutating)+len(cluster.Validating) == 0 {
		return "", ""
	}
	return reports.CauseClusterRule, r.reasonFromProbes(ctx, cluster)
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

// namedRule matches the way in which API servers name a policy or a webhook.
var namedRule = regexp.MustCompile(`(?i)(policy|webhook) ['"]([^'"]+)['"]`)

// RuleIn returns the rule of the cluster's owner that an error or a warning names, or "".
func RuleIn(cluster reports.ClusterInfo, message string) string {
	match := namedRule.FindStringSubmatch(message)
	if match == nil || !slices.Contains(cluster.Validating, match[2]) && !slices.Contains(cluster.Mutating, match[2]) {
		return ""
	}
	return fmt.Sprintf("the cluster's %s %s", strings.ToLower(match[1]), match[2])
}

// reasonFromProbes creates the objects of the case again, in dry runs and without its configurations. It returns
// the change or the warning that explains the failures, or "".
func (r *run) reasonFromProbes(ctx context.Context, cluster reports.ClusterInfo) string {
	const maxNames = 3
	if r.removeConfigurations(ctx) != nil {
		return "" // the failure stays
	}
	for _, a := range r.creations {
		sent, got := r.probe(ctx, a)
		if got == nil {
			continue
		}
		if warning := r.explainingWarning(got.Warnings); warning != "" {
			return "the cluster warns also without the suite's configurations: " + r.withoutNames(warning)
		}
		changes := mutationsOf(sent, got)
		for _, change := range changes {
			if len(cluster.Mutating) > 0 && r.isExplainedBy(change) && !r.hasOtherValues(change, changes) {
				return fmt.Sprintf("one of the cluster's mutating rules (%s) changes %s",
					reports.Some(cluster.Mutating, maxNames), change.Path.Field())
			}
		}
	}
	return ""
}

// probe repeats a creation as a dry run, with another name if the object exists. got is nil if that fails.
func (r *run) probe(ctx context.Context, a *action) (sent edit.Object, got *client.Response) {
	decoded, _ := decodeJSON(a.request.Body) // we have encoded it
	sent, _ = decoded.(edit.Object)
	request := *a.request
	request.Path, _, _ = strings.Cut(request.Path, "?")
	request.Query = url.Values{"dryRun": {metav1.DryRunAll}}
	got, err := r.runner.doWhenKindIsKnown(ctx, &request)
	if err == nil && got.Code == http.StatusConflict {
		sent = edit.With(sent, r.vars.Case+"-probe", "metadata", "name")
		request.Body, _ = json.Marshal(sent) // no error for decoded JSON
		got, err = r.runner.doWhenKindIsKnown(ctx, &request)
	}
	if err != nil || !got.Succeeded() {
		return nil, nil
	}
	return sent, got
}

// explainingWarning returns one of the warnings that the failed step has got too, if only its warnings are wrong.
func (r *run) explainingWarning(warnings []string) string {
	isOther := func(f reports.Failure) bool { return !strings.HasPrefix(f.Path, "expect.warnings") }
	for _, warning := range warnings {
		if slices.Contains(r.lastStep().Warnings, warning) && !slices.ContainsFunc(r.failures, isOther) {
			return warning
		}
	}
	return ""
}

// mutationsOf returns what admission has changed in a new object. Defaults do not count: the server sets them
// earlier, so they are in managedFields.
func mutationsOf(sent edit.Object, got *client.Response) []edit.Change {
	result, _ := got.Object.(edit.Object)
	managed := fmt.Sprint(edit.Path{"metadata", "managedFields"}.Get(result))
	return slices.DeleteFunc(edit.Diff(nil, sent, result), func(c edit.Change) bool {
		isDefault := c.Old == nil && strings.Contains(managed, "f:"+c.Path[len(c.Path)-1]+":")
		isOfServer := c.Path[0] == "status" || c.Path[0] == "metadata" && len(c.Path) > 1 &&
			!slices.Contains([]string{"labels", "annotations", "finalizers"}, c.Path[1])
		return isDefault || isOfServer || c.New == nil
	})
}

// isExplainedBy reports whether the failures follow from a change. Either each of them has found the new value in
// the changed field, or one has found it after a patch below a field that only the change has added.
func (r *run) isExplainedBy(change edit.Change) bool {
	hasValue := func(f reports.Failure) bool { return hasLines(f.Actual, toYAML(change.New)) }
	isUnexplained := func(f reports.Failure) bool {
		return !hasValue(f) || !strings.Contains(f.Path+" "+f.Message, topField(change))
	}
	webhooks, _ := r.c.ResolveWebhooks(r.vars) // it has worked before
	isPatched := strings.Contains(fmt.Sprint(webhooks, r.c.Created), change.Path.Pointer()+"/")
	return !slices.ContainsFunc(r.failures, isUnexplained) || isPatched && slices.ContainsFunc(r.failures, hasValue)
}

// hasOtherValues reports whether a changed field, which the case expects to be absent, has more than
// what all changes have put there.
func (r *run) hasOtherValues(changed edit.Change, all []edit.Change) bool {
	added := ""
	for _, change := range all {
		added += toYAML(edit.With(edit.Object{}, change.New, change.Path.Field()...)) + "\n"
	}
	return slices.ContainsFunc(r.failures, func(f reports.Failure) bool {
		return f.Expected == "" && strings.HasSuffix(f.Path, topField(changed)) && !hasLines(added, f.Actual)
	})
}

// topField returns the beginning of the path of a change, such as metadata.labels.
func topField(change edit.Change) string {
	field := change.Path.OutsideLists()
	return field[:min(len(field), 2)].String()
}

// hasLines reports whether a text has each line of another one, with any indentation.
func hasLines(text, part string) bool {
	for line := range strings.Lines(part) {
		if !strings.Contains(text, strings.TrimLeft(strings.TrimSpace(line), "- ")) {
			return false
		}
	}
	return true
}

// objectInMessage matches the part of an error that names the object of the request.
var objectInMessage = regexp.MustCompile(`\S+ "[^"]*" is (forbidden|invalid): `)

// withoutNames returns a message in a form that is the same for all cases.
func (r *run) withoutNames(message string) string {
	for _, address := range r.vars.Webhooks {
		message = strings.ReplaceAll(message, address.URL, "${webhook}")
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
