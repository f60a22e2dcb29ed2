package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/transport"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// This file applies the manifests, and sends what controllers would create for them.

// submission is a manifest with the results of its requests.
type submission struct {
	manifest.Object
	// typed is the stored object if its kind matters for quotas.
	typed runtime.Object
	// charges are what the object uses of quotas, and then what its children use.
	charges []charge
	// chargeID differs from the ID of the object if that has a generated name.
	chargeID manifest.ID

	findings []finding
	// isAnswered means that the API server has answered for the object, or that it is known what it would
	// answer. Otherwise, the object has the gap unlessAnswered.
	isAnswered     bool
	unlessAnswered reports.Gap
	// hasSentPods means that the API server has answered for the pods of a workload. hasUnknownPods means that
	// an operator creates them.
	hasSentPods, hasUnknownPods bool
	// omissions are what else could deny the object or its children.
	omissions      []omission
	calledWebhooks []string
	// skippedMutation names a mutating webhook that was not called for the object or its children.
	skippedMutation string
	// isUnconverted means that the object replaces one that was stored without its conversion webhook.
	isUnconverted bool
	// withoutPlaceholders has the problems of a rejected object without the fields that have placeholders. It is
	// nil if there are no such fields.
	withoutPlaceholders sets.Set[problem]
	// isUnknown means that the kind has no definition.
	isUnknown bool
	// isStored means that the API server has the object, and isDenied that it has denied it or a child.
	isStored, isDenied bool

	// decisions are kept for Options.Explain, json and pod for Options.WriteDir.
	decisions []decision.Record
	json      []byte
	pod       *corev1.Pod
}

// omission is an item that is not checked, and the reason.
type omission struct {
	item reports.Item
	gap  reports.Gap
}

func newSubmission(o manifest.Object) *submission {
	return &submission{Object: o, unlessAnswered: reports.Gap{Key: "run", Reason: "the run has ended early"}}
}

func (s *submission) omit(kind reports.ItemKind, name, reason, remedy string) {
	item, gap := reports.Item{Kind: kind, Name: name}, reports.Gap{Reason: reason, Remedy: remedy}
	s.omissions = append(s.omissions, omission{item, gap})
}

// admitManifests applies the manifests. It returns an error only if the check cannot continue.
func (c *checker) admitManifests(ctx context.Context) error {
	submissions := map[manifest.Object]*submission{}
	for _, s := range c.submissions {
		submissions[s.Object] = s
	}
	ordered := c.inOrder()
	prune := sync.OnceValue(func() error { return c.prune(ctx) })
	last := map[manifest.ID]manifest.Object{}
	for i, o := range ordered {
		c.showProgress("objects", i, len(ordered))
		if c.phaseOf(o) >= phaseMain {
			if err := prune(); err != nil {
				return err
			}
		}
		s := submissions[o]
		_, _ = c.loader.Locate(ctx, o) // it corrects the namespace; admit gets the same error
		if other, isRepeated := last[o.ID()]; isRepeated && o.GetName() != "" && !o.IsHook() && !other.IsHook() {
			c.repeat(ctx, s, other)
		}
		last[o.ID()] = o
		if err := cmp.Or(c.admit(ctx, s), ctx.Err()); err != nil {
			return fmt.Errorf("%s: %s: %w", place(o), o.ID(), err)
		}
	}
	return prune()
}

// repeat prepares for an object that has the name of an earlier one. Different files often have alternatives, which
// nobody applies together.
func (c *checker) repeat(ctx context.Context, s *submission, earlier manifest.Object) {
	switch {
	case s.File == earlier.File:
		s.warn(ruleUnique, "", "the manifests also have it at %s, so this one is an update", place(earlier))
		return
	case filepath.Dir(s.File) == filepath.Dir(earlier.File):
		s.warn(ruleUnique, "", "the same directory also has it at %s: it is checked as a replacement, but "+
			"kubectl apply would send an update", place(earlier))
	default:
		s.findings = append(s.findings, finding{
			rule: ruleUnique, level: reports.LevelNote, message: "it replaces the object at " + place(earlier),
		})
	}
	if c.replaced[s.ID()] != nil && !s.HoldsObjects() || decideDifferently(earlier, s.Object) {
		s.omit(kindCondition, s.ID().String(), "several files have it, so their objects may meet the wrong one",
			"Name their directories, and add --each.")
	}
	if !s.HoldsObjects() {
		_, _ = c.loader.Delete(ctx, earlier) // it may not exist
	}
}

// inOrder returns the manifests in the order in which they are applied.
func (c *checker) inOrder() []manifest.Object {
	ordered := slices.Clone(c.manifests)
	manifest.Sort(ordered, slices.Concat(c.existing, c.old)...)
	// Webhooks apply to all other objects, as they do from the second installation on.
	afterDefinitions := len(filter(ordered, manifest.Object.HoldsObjects, true))
	webhooks, others := filter(ordered, isWebhookConfiguration, true), filter(ordered, isWebhookConfiguration, false)
	return c.inHelmOrder(slices.Insert(others, afterDefinitions, webhooks...))
}

// methodOf returns how an object is applied.
func (c *checker) methodOf(o manifest.Object) manifest.Method {
	isServerSide := isFromHelm(o) || c.hasFlux || o.HasSyncOption("ServerSideApply=true")
	switch {
	case c.Apply == ServerSide || c.Apply == "" && isServerSide:
		return manifest.ServerSide
	case isFromHelm(o) || o.HasSyncOption("Replace=true"):
		return manifest.ThreeWay
	}
	return manifest.ClientSide
}

// asUser returns the answer to the last write that a function sends as the user who applies the manifests.
func (c *checker) asUser(send func() (manifest.Result, error)) (result manifest.Result, a answer) {
	user := transport.ImpersonationConfig{UserName: cmp.Or(c.User, defaultUser), Groups: c.Groups}
	a = c.as(user, func() (_ []string, err error) {
		result, err = send()
		return result.Warnings, err
	})
	return result, a
}

func (c *checker) admit(ctx context.Context, s *submission) error {
	defer c.begin(s.Object)()
	if err := c.storeQuotas(ctx, s.GetNamespace(), false); err != nil {
		return err
	}
	if c.isLeftUnchanged(s.Object) {
		s.isAnswered = true
		s.findings = append(s.findings, finding{rule: ruleAssumptions, message: "Helm does not upgrade what is in crds/"})
		return nil
	}
	if c.evaluateVersion(s) {
		return nil
	}
	c.checkHelm(s)
	if s.GetName() == "" && s.GetGenerateName() != "" && s.GetAnnotations()["argocd.argoproj.io/hook"] == "" {
		s.warn(ruleWarnings, "metadata.generateName", "metadata.generateName: kubectl create accepts it, but an "+
			"object needs a name to be applied")
	}
	if c.assumed[s.ID()] != "" { // the real object replaces the one that a hook has needed
		_, _ = c.loader.Delete(ctx, s.Object)
	}
	delete(c.assumed, s.ID())
	delete(c.absent, s.ID())
	var pod corev1.Pod
	if s.GetKind() == "Pod" { // the API server reports invalid fields
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(s.Unstructured.Object, &pod)
	}
	var stored manifest.Result
	a := c.sendPod(ctx, s, ruleObjects, "it is", &pod, func() (a answer) {
		stored, a = c.asUser(func() (manifest.Result, error) { return c.load(ctx, s.Object, c.methodOf(s.Object)) })
		return a
	})
	s.isUnknown = errors.Is(a.err, manifest.ErrNoDefinition)
	if s.isUnknown {
		c.evaluateUnknown(s)
		return nil
	}
	if errors.Is(a.err, manifest.ErrNotServed) && c.isOnlyInCluster(s.GroupVersionKind()) {
		s.unlessAnswered = reports.Gap{
			Key: "version " + s.GetAPIVersion(), Reason: "the cluster serves this version, but the server of the check does not",
		}
		return nil
	}
	if err := a.environmentError(); err != nil {
		return err
	}
	kind := s.GroupVersionKind()
	s.isAnswered, s.hasUnknownPods = true, c.withPods.Has(kind)
	c.findOmissions(s)
	if a.err != nil && len(denials(a.record)) == 0 {
		s.withoutPlaceholders = c.sendWithoutPlaceholders(ctx, s)
	}
	if !c.evaluate(s, ruleObjects, "it is", a) {
		c.ensureNamespace(ctx, s.Object)
		return nil
	}
	s.isStored = true
	if c.WriteDir != "" {
		s.json = stored.JSON
	}
	if err := c.register(ctx, s, stored); err != nil {
		return err
	}
	if q, ok := s.typed.(*corev1.ResourceQuota); ok {
		c.budgetOf(q.Namespace).setQuota(q, nil)
	}
	if s.IsHook() && kind.Kind == "Job" {
		return c.admitHookPods(ctx, s)
	}
	return c.admitChildren(ctx, s, s.typed, 1)
}

// admitHookPods sends the pods of a Job that is a hook. They end before the next step, and those of an early
// hook run before the other pods exist.
func (c *checker) admitHookPods(ctx context.Context, s *submission) error {
	defer c.budgetOf(s.GetNamespace()).setCharges(s.chargeID, s.charges[0])
	when := s.GetAnnotations()["helm.sh/hook"] + s.GetAnnotations()["argocd.argoproj.io/hook"]
	if strings.Contains(when, "post-") || strings.Contains(when, "PostSync") {
		return c.admitChildren(ctx, s, s.typed, 1)
	}
	return c.admitChildren(ctx, s, s.typed, 0)
}

// findOmissions adds what the cluster would ask about an object, but the check cannot.
func (c *checker) findOmissions(s *submission) {
	kind := s.GroupVersionKind()
	if version, ok := c.converted[kind.GroupKind()]; ok && version != kind.Version {
		s.omit(reports.KindWebhook, kind.GroupKind().String()+" (conversion)", "it is not called", callWebhook)
		s.isUnconverted = c.replaced[s.ID()] != nil
	}
	if kind.Kind == "PersistentVolumeClaim" && len(c.Cluster) == 0 && c.isResized(s) {
		s.omit(kindCondition, "allowVolumeExpansion", "a claim changes its size, but the storage classes are unknown",
			"Describe the cluster with --cluster.")
	}
}

// evaluateUnknown decides on an object whose kind has no definition: it fails if the cluster is known to
// lack one, and else it is a gap.
func (c *checker) evaluateUnknown(s *submission) {
	kind := s.GroupVersionKind()
	if _, isKnown := c.isLacking[kind.Group]; !isKnown {
		c.isLacking[kind.Group] = c.lacksGroup(kind.Group)
	}
	if c.isLacking[kind.Group] {
		s.isAnswered = true
		s.deny(ruleDefinitions, "", "the cluster does not serve the group %s, and no manifest defines %s", kind.Group,
			kind.Kind)
		return
	}
	s.unlessAnswered = reports.Gap{
		Key: "kind " + kind.GroupKind().String(), Reason: "the kind has no definition",
		Remedy: "Add its CustomResourceDefinition to the manifests or to --cluster.",
	}
}

// evaluateVersion decides on an object whose version the cluster of a snapshot does not serve, unless a
// definition may add it. It reports whether it has.
func (c *checker) evaluateVersion(s *submission) bool {
	kind := s.GroupVersionKind()
	served := c.snapshot.versionsOf(kind.Group)
	defines := func(o manifest.Object) bool {
		defined, isDefinition := definedKind(o)
		return isDefinition && defined.Group == kind.Group
	}
	isOnlyOurs := served == nil && scheme.Scheme.Recognizes(kind) && len(c.snapshot.APIVersions) > 0
	if served == nil && !isOnlyOurs || slices.Contains(served, s.GetAPIVersion()) ||
		slices.ContainsFunc(slices.Concat(c.cluster, c.old, c.all), defines) ||
		!c.snapshot.hasAllDefinitions() && !scheme.Scheme.Recognizes(kind) {
		return false
	}
	s.isAnswered = true
	s.deny(ruleObjects, "apiVersion", "the cluster does not serve %s: of this group, it serves %s", s.GetAPIVersion(),
		cmp.Or(strings.Join(served, ", "), "no version"))
	return true
}

// lacksGroup reports whether the snapshot proves that the cluster will not serve an API group.
func (c *checker) lacksGroup(group string) bool {
	if !c.snapshot.hasAllDefinitions() || c.snapshot.versionsOf(group) != nil || len(c.survey.Skipped) > 0 {
		return false
	}
	mayDefine := func(o manifest.Object) bool {
		defined, _, _ := unstructured.NestedString(o.Object, "spec", "group")
		return defined == group || installsManifests(o.ID().GroupKind)
	}
	return len(c.survey.Invalid) == 0 && !slices.ContainsFunc(slices.Concat(c.cluster, c.old, c.all), mayDefine)
}

// isOnlyInCluster reports whether the cluster serves the version of a built-in kind, which is off in the check.
func (c *checker) isOnlyInCluster(kind schema.GroupVersionKind) bool {
	isStable := !strings.Contains(kind.Version, "alpha") && !strings.Contains(kind.Version, "beta")
	return !isStable && scheme.Scheme.Recognizes(kind) &&
		slices.Contains(c.snapshot.APIVersions, kind.GroupVersion().String())
}

// installsManifests reports whether an object of a kind stands for a chart or for other manifests, which a
// controller fetches and applies.
func installsManifests(kind schema.GroupKind) bool {
	return renderCommand(kind) != "" ||
		slices.Contains([]string{"Kustomization.kustomize.toolkit.fluxcd.io", "Subscription.operators.coreos.com"},
			kind.String())
}

// renderCommand returns the command that prints the manifests for which an object of a kind stands, or "".
func renderCommand(kind schema.GroupKind) string {
	switch kind.String() {
	case "HelmRelease.helm.toolkit.fluxcd.io":
		return "flux-local build helmreleases NAME -n NAMESPACE --path DIR"
	case "HelmChart.helm.cattle.io":
		return "helm template NAME CHART --include-crds"
	case "Application.argoproj.io", "ApplicationSet.argoproj.io":
		return "argocd app manifests NAME"
	}
	return ""
}

// isResized reports whether a claim asks for another size than the one that it replaces.
func (c *checker) isResized(s *submission) bool {
	size := func(s *submission) any {
		value, _, _ := unstructured.NestedFieldNoCopy(s.Unstructured.Object, "spec", "resources", "requests", "storage")
		return fmt.Sprint(value)
	}
	return c.replaced[s.ID()] != nil && size(c.replaced[s.ID()]) != size(s)
}

// admitChildren sends one of each kind of child, and charges quotas for all of them.
func (c *checker) admitChildren(ctx context.Context, s *submission, parent runtime.Object, parents int) error {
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
		a := c.sendPod(ctx, s, rulePods, what, cmp.Or(pod, &corev1.Pod{}), send)
		if err := a.environmentError(); err != nil {
			return err
		}
		s.hasSentPods = s.hasSentPods || pod != nil
		if !c.evaluate(s, rulePods, what, a) {
			continue
		}
		if pod != nil && c.WriteDir != "" {
			s.pod = admitted.(*corev1.Pod)
		}
		all := newCharge(c.evaluators, child.Resource.GroupResource(), admitted, count)
		fitting, _ := c.budgetOf(s.GetNamespace()).room(all)
		c.charge(s, all.times(fitting))
		if fitting < count { // let the API server say why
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
		status.ResourceVersion = ""
		if isEmpty {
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
		case s.hasPlaceholderIn(ref.Name):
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
				reports.Count(surge, "pod"), c.describe(id))
		}
	}
}
