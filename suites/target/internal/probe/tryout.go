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

// This file tries what the cases need of an existing cluster, so that they do not blame the API server for
// the network or for the rules of the owner.

// The time that a cluster gets to react to a write, and that between two attempts.
const setupTimeout, setupInterval = 30 * time.Second, 100 * time.Millisecond

// Tryout is the result of TryCluster.
type Tryout struct {
	reports.ClusterInfo
	// HasInTreePlugins means that the default admission plugins change pods.
	HasInTreePlugins bool
}

// TryCluster tries a namespace with some labels, and a pod. It must not run at the same time as a wait.
func (p *Prober) TryCluster(ctx context.Context, client kubernetes.Interface, required labels.Set) (Tryout, error) {
	s := p.sentinels
	mutating, err := ruleNames(ctx, s, mutatingPolicies, mutatingWebhooks)
	if err != nil {
		return Tryout{}, err
	}
	s.namespaceLabels = required
	if err := s.createNamespace(ctx); apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || namesRule(err) {
		return Tryout{}, fmt.Errorf("the cluster does not admit the namespaces of the run (%w): add the labels that "+
			"its rules require with --namespace-label KEY=VALUE, or exempt the label %s from them",
			err, cluster.RunLabel)
	} else if err != nil {
		return Tryout{}, fmt.Errorf("each case needs a namespace: %w", err)
	}
	found, err := tryPods(ctx, s, client)
	if err != nil {
		return Tryout{}, fmt.Errorf("try a pod: %w", err)
	}
	found.Mutating, found.NamespaceLabels, found.Undeletable = mutating, s.namespaceLabels, s.undeletable
	return found, nil
}

// namesRule reports whether a webhook or a policy has caused an error.
func namesRule(err error) bool {
	_, name := cluster.RuleIn(fmt.Sprint(err))
	return name != ""
}

// smallResources returns those that the pods of cases have. Quotas and policies often require some.
func smallResources() corev1.ResourceRequirements {
	return corev1.ResourceRequirements{Limits: corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("64Mi"),
	}}
}

// ruleNames returns the names of the policies and the webhooks that belong to no run.
func ruleNames(ctx context.Context, s *sentinels, resources ...schema.GroupVersionResource) ([]string, error) {
	names := sets.New[string]()
	for _, resource := range resources {
		// Before a kind has v1, a cluster can enable another version.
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
	if hasServiceAccount(ctx, metav1.NamespacePublic) { // a controller creates them, and pods need them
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
	case isOfPodSecurity(err.Error()) || namesRule(err):
		found.PodDenial = err.Error()
	case errors.As(err, new(*apierrors.StatusError)): // the cases show a missing kind, or a fault of the server
	default:
		return found, err
	}
	return found, nil
}

// await waits for a condition, but at most setupTimeout. The next request shows whether it is true.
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

// labelAsPrivileged turns Pod Security off for the namespaces of the run. It reports false if the cluster denies
// that, or if the user has chosen a level.
func labelAsPrivileged(ctx context.Context, s *sentinels) bool {
	const level = string(podsecurity.LevelPrivileged)
	privileged := labels.Set{podsecurity.EnforceLevelLabel: level, podsecurity.WarnLevelLabel: level}
	before := s.namespaceLabels
	if labels.Conflicts(before, privileged) {
		return false
	}
	s.namespaceLabels = labels.Merge(before, privileged)
	other := s.namespace() // a rule may deny the label only in a new namespace
	other.SetName(s.name + "-new")
	_, err := s.client.Resource(namespaces).Create(ctx, other, dryRun)
	if err != nil || s.store(ctx, namespaces, s.namespace()) != nil {
		s.namespaceLabels = before
		return false
	}
	return true
}
