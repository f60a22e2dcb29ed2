package preflight

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// This file sends what controllers would create for the manifests.

// admitHookPods sends the pods of a Job that is a hook. They end before the next step, and those of an early
// hook run before the other pods exist.
func (c *checker) admitHookPods(ctx context.Context, s *submission) error {
	defer c.budgetOf(s.GetNamespace()).setCharges(s.chargeID, s.charges[0])
	if strings.Contains(s.GetAnnotations()["helm.sh/hook"], "post-") {
		return c.admitChildren(ctx, s, s.typed, 1)
	}
	return c.admitChildren(ctx, s, s.typed, 0)
}

// admitChildren sends one of each kind of child, and charges quotas for all of them.
func (c *checker) admitChildren(ctx context.Context, s *submission, parent runtime.Object, parents int) error {
	for _, child := range workloads.Children(ctx, parent) {
		count, what := parents*child.Count, "its "+child.Noun
		used := currentUsage
		if count == 0 {
			used = noUsage
		}
		if err := c.storeQuotas(ctx, s.GetNamespace(), used); err != nil {
			return err
		}
		var created workloads.Object
		send := func() (a answer) {
			created, a = c.create(ctx, child)
			return a
		}
		pod, _ := child.Object.(*corev1.Pod)
		a := c.sendPod(ctx, s, rulePods, what, cmp.Or(pod, &corev1.Pod{}), send)
		if err := a.environmentError(); err != nil {
			return err
		}
		if pod != nil {
			s.state = podsAnswered
		}
		if !c.evaluate(s, rulePods, what, a) {
			continue
		}
		if pod != nil && c.WriteDir != "" {
			s.pod = created.(*corev1.Pod)
		}
		all := newCharge(c.evaluators, child.Resource.GroupResource(), created, count)
		fitting, _ := c.budgetOf(s.GetNamespace()).room(all)
		c.charge(s, all.times(fitting))
		if fitting < count { // let the API server say why
			if err := c.storeQuotas(ctx, s.GetNamespace(), currentUsage); err != nil {
				return err
			}
			c.evaluate(s, rulePods, fmt.Sprintf("%d of its %d %s", count-fitting, count, child.Noun), send())
		}
		if err := c.admitChildren(ctx, s, created, count); err != nil {
			return err
		}
	}
	return nil
}

// usage says what the status of a quota counts.
type usage int

const (
	currentUsage usage = iota
	// noUsage is for an object that is not needed yet, such as the pod of a suspended Job.
	noUsage
)

// storeQuotas writes the status of the quotas of a namespace.
func (c *checker) storeQuotas(ctx context.Context, namespace string, used usage) error {
	b := c.budgetOf(namespace)
	if b.isStored && used == currentUsage {
		return nil
	}
	for _, q := range b.quotas {
		status := *q
		status.ResourceVersion = ""
		if used == noUsage {
			status.Status.Used = zeros(q.Spec.Hard)
		}
		if err := c.store(ctx, status); err != nil {
			return fmt.Errorf("write the status of the quota %s: %w", q.Name, err)
		}
	}
	b.isStored = used == currentUsage
	return nil
}

// reference is an object that must exist before a pod is admitted.
type reference struct {
	manifest.ID
	resource string
	// fields make an object that fits the pod.
	fields map[string]any
}

// referencesOf returns the references of a pod, by the admission plugin that looks them up.
func referencesOf(pod *corev1.Pod, namespace string) map[string]reference {
	spec := &pod.Spec
	account := cmp.Or(spec.ServiceAccountName, spec.DeprecatedServiceAccount)
	return map[string]reference{
		"ServiceAccount": {coreID("ServiceAccount", namespace, account), "serviceaccounts", nil},
		"Priority": {clusterID("scheduling.k8s.io", "PriorityClass", spec.PriorityClassName), "priorityclasses",
			map[string]any{"value": ptr.Deref(spec.Priority, 0), "preemptionPolicy": spec.PreemptionPolicy}},
		"RuntimeClass": {clusterID("node.k8s.io", "RuntimeClass", ptr.Deref(spec.RuntimeClassName, "")),
			"runtimeclasses", nil},
	}
}

// sendPod calls send, which may send the pod. If the pod needs objects that do not exist, it reports and
// creates them and tries again, so that they do not hide other problems.
func (c *checker) sendPod(
	ctx context.Context, s *submission, rule, what string, pod *corev1.Pod, send func() answer,
) answer {
	references, a := referencesOf(pod, s.GetNamespace()), send()
	for a.err != nil {
		denied := denials(a.record)
		if len(denied) == 0 {
			break
		}
		ref := references[denied[0].Plugin]
		if ref.Name == "" || !c.isMissing(ctx, ref) || c.store(ctx, newObject(ref.ID, ref.fields)) != nil {
			break
		}
		c.assumed[ref.ID] = reasonOf(denied[0])
		a = send()
	}
	for _, plugin := range slices.Sorted(maps.Keys(references)) {
		switch reason, ref := c.assumed[references[plugin].ID], references[plugin]; {
		case reason == "":
		case c.absent[ref.ID] != "":
			s.deny(rule, ref.String(), "%s denied, because the %s does not exist: %s", what, ref, c.absent[ref.ID])
		case len(c.Cluster) == 0:
			s.warn(ruleReferences, ref.String(), "%s denied unless the cluster has the %s: %s", what, ref, reason)
		default:
			s.deny(rule, ref.String(), "%s denied, because the %s does not exist: %s", what, ref, reason)
		}
	}
	return a
}

func (c *checker) isMissing(ctx context.Context, ref reference) bool {
	resource := client.Resource{
		GroupVersionResource: ref.WithVersion("v1").GroupVersion().WithResource(ref.resource), IsNamespaced: true,
	}
	response, err := c.client.Do(ctx,
		&client.Request{Method: http.MethodGet, Path: resource.Path(ref.Namespace, ref.Name, "")})
	return err == nil && response.Code == http.StatusNotFound
}

// checkRollingUpdates warns of workloads whose quotas have no room for the additional pods of an update.
func (c *checker) checkRollingUpdates() {
	for _, s := range c.submissions {
		b, old := c.budgetOf(s.GetNamespace()), c.replaced[s.ID()]
		if s.state != podsAnswered || s.isDenied() || len(b.quotas) == 0 {
			continue
		}
		surge, hash := workloads.Surge(s.typed)
		states := [][]charge{s.charges} // the update must fit at its end, and at its start
		if old != nil {
			if _, oldHash := workloads.Surge(old.typed); oldHash == hash {
				continue
			}
			states = [][]charge{old.charges, s.charges}
		}
		var limiting string
		for _, charges := range states {
			if surge > 0 {
				b.setCharges(s.chargeID, charges...)
				_, name := b.room(s.charges[slices.IndexFunc(s.charges, charge.isForPods)].times(surge))
				limiting = cmp.Or(limiting, name)
			}
		}
		if limiting != "" {
			id := coreID("ResourceQuota", s.GetNamespace(), limiting)
			s.warn(ruleRollingUpdate, limiting, "a rolling update adds %s, for which %s has no room",
				reports.Count(surge, "pod"), c.describe(id))
		}
	}
}
