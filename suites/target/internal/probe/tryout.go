package probe

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	podsecurity "k8s.io/pod-security-admission/api"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// This file tests whether an existing cluster admits the namespaces and pods that cases need.
// Otherwise a case would blame the API server for a denial by the cluster's own webhooks and
// policies.

// setupTimeout is how long a cluster may take to react to a write before the first case, and
// setupInterval is the pause between two checks.
const setupTimeout, setupInterval = 30 * time.Second, 100 * time.Millisecond

// Tryout is the result of TryCluster.
type Tryout struct {
	reports.ClusterInfo
	// HasInTreePlugins means that the default admission plugins change pods.
	HasInTreePlugins bool
}

// TryCluster finds out whether the cluster admits a namespace with the required labels, and a pod
// in that namespace. It must not run at the same time as WaitUntilEffective.
func (p *Prober) TryCluster(ctx context.Context, client kubernetes.Interface, required labels.Set) (Tryout, error) {
	s := p.sentinels
	mutating, err := ownAdmissionNames(ctx, s, mutatingPolicies, mutatingWebhooks)
	if err != nil {
		return Tryout{}, err
	}
	s.namespaceLabels = required
	err = s.createNamespace(ctx)
	if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || isFromAdmission(err) {
		return Tryout{}, fmt.Errorf("the cluster does not admit the namespaces of the run (%w): add the labels that "+
			"its webhooks and policies require with --namespace-label KEY=VALUE, or exempt the label %s from them",
			err, cluster.RunLabel)
	} else if err != nil {
		return Tryout{}, fmt.Errorf("each case needs a namespace: %w", err)
	}
	found, err := tryPods(ctx, s, client)
	if err != nil {
		return Tryout{}, fmt.Errorf("check whether the cluster admits pods: %w", err)
	}
	found.Mutating, found.NamespaceLabels, found.Undeletable = mutating, s.namespaceLabels, s.undeletable
	return found, nil
}

// isFromAdmission reports whether an error names a webhook or a policy as its cause.
func isFromAdmission(err error) bool {
	_, name := cluster.WebhookOrPolicyIn(fmt.Sprint(err))
	return name != ""
}

// smallResources returns the resource limits that the pods in cases use. Quotas and policies often
// deny a pod without limits.
func smallResources() corev1.ResourceRequirements {
	return corev1.ResourceRequirements{Limits: corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("64Mi"),
	}}
}

// ownAdmissionNames returns the names of the cluster's own webhooks and policies among the given
// resources. It leaves out those that a Gatehouse run created.
func ownAdmissionNames(ctx context.Context, s *sentinels, resources ...schema.GroupVersionResource) ([]string, error) {
	names := sets.New[string]()
	for _, resource := range resources {
		// Use any served version: an older cluster may serve the kind only as alpha or beta.
		served, err := s.mapper.ResourceFor(resource.GroupResource().WithVersion(""))
		if meta.IsNoMatchError(err) {
			continue
		} else if err != nil {
			return nil, fmt.Errorf("find %s: %w", resource.Resource, err)
		}
		list, err := s.client.Resource(served).List(ctx, metav1.ListOptions{LabelSelector: "!" + cluster.RunLabel})
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", resource.Resource, err)
		}
		for _, item := range list.Items {
			if cluster.HasRunLabel(&item) {
				continue
			}
			if strings.HasSuffix(item.GetKind(), "Policy") {
				names.Insert(item.GetName())
			}
			webhooks, _ := item.Object["webhooks"].([]any)
			for _, webhook := range webhooks {
				fields, _ := webhook.(map[string]any)
				names.Insert(fmt.Sprint(fields["name"]))
			}
		}
	}
	return sets.List(names), nil
}

// tryPods finds out whether the cases can create pods, and whether the default plugins change them.
func tryPods(ctx context.Context, s *sentinels, client kubernetes.Interface) (found Tryout, _ error) {
	hasServiceAccount := func(ctx context.Context, namespace string) bool {
		_, err := client.CoreV1().ServiceAccounts(namespace).Get(ctx, "default", metav1.GetOptions{})
		return err == nil
	}
	if hasServiceAccount(ctx, metav1.NamespacePublic) { // so a controller creates the default service accounts
		await(ctx, func(ctx context.Context) bool { return hasServiceAccount(ctx, s.name) })
	}
	if hasPodSecurity(ctx, s, client) && labelAsPrivileged(ctx, s) {
		await(ctx, func(ctx context.Context) bool { return !hasPodSecurity(ctx, s, client) })
	}
	var pod corev1.Pod
	err := sendPod(ctx, s, client, corev1.PodSpec{}).Into(&pod)
	switch {
	case err == nil && pod.Spec.Priority != nil:
		found.HasInTreePlugins = true
	case err == nil:
	case isOfPodSecurity(err.Error()) || isFromAdmission(err):
		found.PodDenial = err.Error()
	case errors.As(err, new(*apierrors.StatusError)): // Pod is not served, or a server bug: cases will report it
	default:
		return found, err
	}
	return found, nil
}

// await polls isTrue for at most setupTimeout. It returns no error on a timeout, because callers
// see the outcome in the response to a request.
func await(ctx context.Context, isTrue func(context.Context) bool) {
	_ = wait.PollUntilContextTimeout(ctx, setupInterval, setupTimeout, true, func(ctx context.Context) (bool, error) {
		return isTrue(ctx), nil
	})
}

// sendPod creates a pod in a dry run.
func sendPod(ctx context.Context, s *sentinels, client kubernetes.Interface, spec corev1.PodSpec) rest.Result {
	spec.Containers = []corev1.Container{{Name: "none", Image: "none", Resources: smallResources()}}
	return client.CoreV1().RESTClient().Post().Namespace(s.name).Resource(pods.Resource).
		Param("dryRun", metav1.DryRunAll).WarningHandler(rest.NoWarnings{}).
		Body(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "probe"}, Spec: spec}).Do(ctx)
}

// hasPodSecurity reports whether Pod Security denies a pod that only the level privileged allows, or warns about it.
func hasPodSecurity(ctx context.Context, s *sentinels, client kubernetes.Interface) bool {
	response := sendPod(ctx, s, client, corev1.PodSpec{HostPID: true})
	return isOfPodSecurity(fmt.Sprint(response.Error(), response.Warnings()))
}

func isOfPodSecurity(message string) bool { return strings.Contains(message, `PodSecurity "`) }

// labelAsPrivileged turns Pod Security off for the namespaces of the run. It returns false if the
// cluster denies the labels, or if the user chose another level with --namespace-label.
func labelAsPrivileged(ctx context.Context, s *sentinels) bool {
	const level = string(podsecurity.LevelPrivileged)
	privileged := labels.Set{podsecurity.EnforceLevelLabel: level, podsecurity.WarnLevelLabel: level}
	before := s.namespaceLabels
	if labels.Conflicts(before, privileged) {
		return false
	}
	s.namespaceLabels = labels.Merge(before, privileged)
	other := s.namespace(s.name + "-new") // a webhook or a policy may deny the label on CREATE, but not on UPDATE
	_, err := s.client.Resource(namespaces).Create(ctx, other, dryRun)
	if err != nil || s.store(ctx, namespaces, s.namespace(s.name)) != nil {
		s.namespaceLabels = before
		return false
	}
	return true
}
