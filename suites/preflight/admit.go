package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/transport"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// This file applies the manifests, and sends what controllers would create for them.

// subject is a manifest with the results of its requests.
type subject struct {
	manifest.Object
	// typed is the stored object if its kind matters for quotas.
	typed runtime.Object
	// charges are what the object uses of quotas, and then what its children use.
	charges []charge
	// chargeID differs from the ID of the object if that has a generated name.
	chargeID manifest.ID

	findings []finding
	// gaps say what was not checked for the object, such as "webhook example.com".
	gaps []string
	// skippedMutation names a webhook that might have changed the object or its children.
	skippedMutation string
	// isUnknown means that the kind has no definition.
	isUnknown bool
	// isStored means that the API server has the object, and isDenied that it has denied it or a child.
	isStored, isDenied bool

	// decisions are kept for Options.Explain, json and pod for Options.WriteDir.
	decisions []decision.Record
	json      []byte
	pod       *corev1.Pod
}

// admitManifests applies the manifests. It returns an error only if the check cannot continue.
func (c *checker) admitManifests(ctx context.Context) error {
	subjects := map[manifest.Object]*subject{}
	for _, o := range c.manifests {
		subjects[o] = &subject{Object: o}
		c.subjects = append(c.subjects, subjects[o])
	}
	ordered := slices.Clone(c.manifests)
	manifest.Sort(ordered, slices.Concat(c.cluster, c.old)...)
	// Webhooks apply to all other objects, as they do from the second installation on.
	at := len(filter(ordered, isDefinition, true))
	ordered = slices.Insert(filter(ordered, isWebhookConfiguration, false), at,
		filter(ordered, isWebhookConfiguration, true)...)
	last := map[manifest.ID]manifest.Object{}
	for i, o := range ordered {
		c.showProgress("objects", i, len(ordered))
		s := subjects[o]
		if err := cmp.Or(c.admit(ctx, s), ctx.Err()); err != nil {
			return fmt.Errorf("%s: %s: %w", place(o), o.ID(), err)
		}
		if other, ok := last[o.ID()]; ok && o.GetName() != "" && !o.IsHook() && !other.IsHook() {
			s.warn(ruleUnique, "", "the manifests also have it at %s, so this one is an update", place(other))
		}
		last[o.ID()] = o
	}
	return nil
}

func isDefinition(o manifest.Object) bool {
	return o.GetKind() == "Namespace" || o.GetKind() == "CustomResourceDefinition"
}

func (c *checker) admit(ctx context.Context, s *subject) error {
	if err := c.storeQuotas(ctx, s.GetNamespace(), false); err != nil {
		return err
	}
	var pod corev1.Pod
	if s.GetKind() == "Pod" { // the API server reports invalid fields
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(s.Unstructured.Object, &pod)
	}
	var stored manifest.Result
	user := transport.ImpersonationConfig{UserName: cmp.Or(c.User, defaultUser), Groups: c.Groups}
	a := c.sendPod(ctx, s, ruleObjects, "it is", &pod, func() answer {
		return c.as(user, func() (_ []string, err error) {
			stored, err = c.loader.Load(ctx, s.Object)
			return stored.Warnings, err
		})
	})
	kind := s.GroupVersionKind()
	if s.isUnknown = errors.Is(a.err, manifest.ErrNoDefinition); s.isUnknown {
		s.gaps = append(s.gaps, "kind "+kind.Kind)
		return nil
	}
	if version, ok := c.converted[kind.GroupKind()]; ok && version != kind.Version {
		s.gaps = append(s.gaps, "conversion webhook of "+kind.Kind)
		if c.replaced[s.ID()] != nil { // the old object was stored without conversion
			s.skippedMutation = "for conversion"
		}
	}
	if kind.Kind == "PersistentVolumeClaim" && len(c.Cluster) == 0 && c.isResized(s) {
		s.gaps = append(s.gaps, "whether storage classes allow expansion")
	}
	if !c.evaluate(s, ruleObjects, "it is", a) {
		if _, exists := c.stored[s.ID()]; kind.Kind == "Namespace" && !exists { // so that its objects are checked
			_ = c.store(ctx, newObject(coreID("Namespace", "", s.GetName()), nil)) // fails without a name
		}
		return nil
	}
	if s.isStored = true; c.WriteDir != "" {
		s.json = stored.JSON
	}
	if err := c.register(ctx, s, stored); err != nil {
		return err
	}
	if q, ok := s.typed.(*corev1.ResourceQuota); ok {
		c.budgetOf(q.Namespace).setQuota(q, nil)
	}
	if !s.IsHook() || kind.Kind != "Job" {
		return c.admitChildren(ctx, s, s.typed, 1)
	}
	// The pods of a hook end before the next step, and an early hook runs before the other pods exist.
	defer c.budgetOf(s.GetNamespace()).setCharges(s.chargeID, s.charges[0])
	when := s.GetAnnotations()["helm.sh/hook"] + s.GetAnnotations()["argocd.argoproj.io/hook"]
	if strings.Contains(when, "post-") || strings.Contains(when, "PostSync") {
		return c.admitChildren(ctx, s, s.typed, 1)
	}
	return c.admitChildren(ctx, s, s.typed, 0)
}

// isResized reports whether a claim asks for another size than the one that it replaces.
func (c *checker) isResized(s *subject) bool {
	size := func(s *subject) any {
		value, _, _ := unstructured.NestedFieldNoCopy(s.Unstructured.Object, "spec", "resources", "requests", "storage")
		return fmt.Sprint(value)
	}
	return c.replaced[s.ID()] != nil && size(c.replaced[s.ID()]) != size(s)
}

// admitChildren sends one of each kind of child, and charges quotas for all of them.
func (c *checker) admitChildren(ctx context.Context, s *subject, parent runtime.Object, parents int) error {
	for _, child := range workloads.Children(ctx, parent) {
		count, what := parents*child.Count, "its "+child.Noun
		if err := c.storeQuotas(ctx, s.GetNamespace(), count == 0); err != nil {
			return err
		}
		var admitted workloads.Object
		send := func() (a answer) {
			admitted, a = c.create(ctx, child)
			return a
		}
		pod, _ := child.Object.(*corev1.Pod)
		if !c.evaluate(s, rulePods, what, c.sendPod(ctx, s, rulePods, what, cmp.Or(pod, &corev1.Pod{}), send)) {
			continue
		}
		if pod != nil && c.WriteDir != "" {
			s.pod = admitted.(*corev1.Pod)
		}
		all := newCharge(c.evaluators, child.Resource.GroupResource(), admitted, count)
		fitting, _ := c.budgetOf(s.GetNamespace()).room(all)
		if c.charge(s, all.times(fitting)); fitting < count { // let the API server say why
			if err := c.storeQuotas(ctx, s.GetNamespace(), false); err != nil {
				return err
			}
			c.evaluate(s, rulePods, fmt.Sprintf("%d of its %d %s", count-fitting, count, child.Noun), send())
		}
		if err := c.admitChildren(ctx, s, admitted, count); err != nil {
			return err
		}
	}
	return nil
}

// storeQuotas writes the status of the quotas of a namespace. An object that is not needed yet, such as the
// pod of a suspended Job, is compared with empty quotas.
func (c *checker) storeQuotas(ctx context.Context, namespace string, isEmpty bool) error {
	b := c.budgetOf(namespace)
	if b.isStored && !isEmpty {
		return nil
	}
	for _, q := range b.quotas {
		status := *q
		if status.ResourceVersion = ""; isEmpty {
			status.Status.Used = zeros(q.Spec.Hard)
		}
		if err := c.store(ctx, status); err != nil {
			return fmt.Errorf("write the status of the quota %s: %w", q.Name, err)
		}
	}
	b.isStored = !isEmpty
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
	ctx context.Context, s *subject, rule, what string, pod *corev1.Pod, send func() answer,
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
		c.assumed[ref.ID], a = reasonOf(denied[0]), send()
	}
	for _, plugin := range slices.Sorted(maps.Keys(references)) {
		switch reason, ref := c.assumed[references[plugin].ID], references[plugin]; {
		case reason == "":
		case len(c.Cluster) == 0:
			s.warn(rule, ref.String(), "%s denied unless the cluster has the %s: %s", what, ref, reason)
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
	response, err := c.client.Do(ctx, &client.Request{Method: http.MethodGet, Path: resource.Path(ref.Namespace, ref.Name, "")})
	return err == nil && response.Code == http.StatusNotFound
}

// checkRollingUpdates warns of workloads whose quotas have no room for the additional pods of an update.
func (c *checker) checkRollingUpdates() {
	for _, s := range c.subjects {
		b, old := c.budgetOf(s.GetNamespace()), c.replaced[s.ID()]
		if s.isDenied || len(b.quotas) == 0 {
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
				count(surge, "pod"), c.describe(id))
		}
	}
}
