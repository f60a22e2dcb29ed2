package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/transport"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// This file applies the manifests.

// submission is a manifest with the results of its requests.
type submission struct {
	manifest.Object
	// typed is the stored object if its kind matters for quotas.
	typed runtime.Object
	// charges are what the object uses of quotas, and then what its children use.
	charges []charge
	// chargeID differs from the ID of the object if that has a generated name.
	chargeID manifest.ID

	state state
	// gap says why the state is unchecked or undefined.
	gap      reports.Gap
	findings []finding
	// omissions are what else could deny the object or its children.
	omissions      []omission
	calledWebhooks []string
	// skippedMutation names a mutating webhook that was not called for the object or its children.
	skippedMutation string
	// isUnconverted means that the object replaces one that was stored without its conversion webhook.
	isUnconverted bool

	// decisions are kept for Options.Explain, json and pod for Options.WriteDir.
	decisions []decision.Record
	json      []byte
	pod       *corev1.Pod
}

// state says how far a submission has come. It is zero if the answer of the cluster is unknown. Each
// state from answered on includes the one before it.
type state int

const (
	// undefined means that the answer is unknown because the kind has no CRD.
	undefined state = iota + 1
	// answered means that the API server has answered for the object, or that it is known what it would answer.
	answered
	// admitted means that the API server has the object.
	admitted
	// podsAnswered means that the API server has also answered for the pods of the workload.
	podsAnswered
)

// omission is an item that is not checked, and the reason.
type omission struct {
	item reports.Item
	gap  reports.Gap
}

func newSubmission(o manifest.Object) *submission {
	return &submission{Object: o, gap: reports.Gap{Key: "run", Reason: "the run has ended early"}}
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
		if other, isKnown := last[o.ID()]; isKnown && isConflict(other, o) {
			s.warn(ruleUnique, "", "the manifests also have it at %s, so this one is an update", place(other))
		}
		last[o.ID()] = o
		if err := cmp.Or(c.admit(ctx, s), ctx.Err()); err != nil {
			return fmt.Errorf("%s: %s: %w", place(o), o.ID(), err)
		}
	}
	return prune()
}

// isConflict reports whether it is a mistake that two objects have one name. Different inputs often share an
// object, such as their namespace.
func isConflict(a, b manifest.Object) bool {
	isCopy := a.File != b.File && reflect.DeepEqual(a.Object, b.Object)
	return a.GetName() != "" && !a.IsReplaced && !b.IsReplaced && !isCopy
}

// inOrder returns the manifests in the order in which they are applied.
func (c *checker) inOrder() []manifest.Object {
	ordered := slices.Clone(c.manifests)
	manifest.Sort(ordered, slices.Concat(c.existing, c.old)...)
	// Webhooks apply to all other objects, as they do from the second installation on.
	afterCRDs := len(only(ordered, manifest.Object.HoldsObjects))
	webhooks := only(ordered, manifest.Object.IsWebhookConfiguration)
	others := without(ordered, manifest.Object.IsWebhookConfiguration)
	return c.inHelmOrder(slices.Insert(others, afterCRDs, webhooks...))
}

// methodOf returns how an object is applied.
func (c *checker) methodOf(o manifest.Object) manifest.Method {
	switch {
	case c.Apply == ServerSide || (c.Apply == "" && isFromHelm(o)):
		return manifest.ServerSide
	case isFromHelm(o):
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

// admit applies an object, and then sends what its controller would create.
func (c *checker) admit(ctx context.Context, s *submission) error {
	defer c.begin(s.Object)()
	if c.skipsRequest(s) {
		return nil
	}
	if err := c.storeQuotas(ctx, s.GetNamespace(), currentUsage); err != nil {
		return err
	}
	stored, a := c.apply(ctx, s)
	if err := a.environmentError(); err != nil || c.isInconclusive(s, a) {
		return err
	}
	s.state = answered
	c.checkAsClient(s)
	c.findOmissions(s)
	if !c.evaluate(s, ruleObjects, "it is", a) {
		c.continueWithout(ctx, s.Object)
		return nil
	}
	s.state = admitted
	return c.followAdmitted(ctx, s, stored)
}

// skipsRequest decides on an object that is not sent, and reports whether it is one.
func (c *checker) skipsRequest(s *submission) bool {
	switch {
	case c.isLeftUnchanged(s.Object):
		s.state = answered
		s.warn(ruleAssumptions, "", "Helm does not upgrade what is in crds/")
		return true
	case c.needsRejectedKind(s.Object):
		s.gap = reports.Gap{Key: "rejected-crds", Reason: "it needs a CRD that is rejected", Remedy: "Correct the CRD."}
		return true
	}
	return c.evaluateVersion(s)
}

// needsRejectedKind reports whether the CRD of an object is rejected, or for a binding that of its params.
func (c *checker) needsRejectedKind(o manifest.Object) bool {
	if c.rejectedKinds.Len() > 0 && strings.HasSuffix(o.GetKind(), "AdmissionPolicyBinding") {
		for kind, bindings := range manifest.ParamsOf(c.manifests) {
			if c.rejectedKinds.Has(kind) && slices.Contains(bindings, o) {
				return true
			}
		}
	}
	return c.rejectedKinds.Has(o.ID().GroupKind)
}

// apply sends an object as the user.
func (c *checker) apply(ctx context.Context, s *submission) (stored manifest.Result, _ answer) {
	if c.assumed[s.ID()] != "" { // the real object replaces the one that a hook has needed
		_, _ = c.loader.Delete(ctx, s.Object)
	}
	delete(c.assumed, s.ID())
	delete(c.absent, s.ID())
	var pod corev1.Pod
	if s.GetKind() == "Pod" { // the API server reports invalid fields
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(s.Unstructured.Object, &pod)
	}
	last := c.sendPod(ctx, s, ruleObjects, "it is", &pod, func() (a answer) {
		stored, a = c.asUser(func() (manifest.Result, error) { return c.load(ctx, s.Object, c.methodOf(s.Object)) })
		return a
	})
	return stored, last
}

// isInconclusive reports whether the cluster may answer differently for an object. It then decides on the object.
func (c *checker) isInconclusive(s *submission, a answer) bool {
	switch {
	case errors.Is(a.err, manifest.ErrNoCRD):
		c.evaluateUnknown(s)
	case errors.Is(a.err, manifest.ErrNotServed) && c.isOnlyInCluster(s.GroupVersionKind()):
		s.gap = reports.Gap{
			Key: "version " + s.GetAPIVersion(), Reason: "the cluster serves this version, but the server of the check does not",
		}
	case a.err != nil && c.encrypted.Has(s.Object) && strings.Contains(fmt.Sprint(s.Unstructured.Object), ciphertext):
		s.gap = reports.Gap{
			Key: "sops", Reason: "it is rejected, but SOPS has encrypted some of its values",
			Remedy: "Check the output of sops decrypt.",
		}
	default:
		return false
	}
	return true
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

// continueWithout keeps a rejected object from causing more findings.
func (c *checker) continueWithout(ctx context.Context, o manifest.Object) {
	if kind, isCRD := definedKind(o); isCRD {
		c.rejectedKinds.Insert(kind)
	}
	c.ensureNamespace(ctx, o)
}

// followAdmitted does what the controllers do with a stored object.
func (c *checker) followAdmitted(ctx context.Context, s *submission, stored manifest.Result) error {
	if c.WriteDir != "" {
		s.json = stored.JSON
	}
	if err := c.register(ctx, s, stored); err != nil {
		return err
	}
	if q, isQuota := s.typed.(*corev1.ResourceQuota); isQuota {
		c.budgetOf(q.Namespace).setQuota(q, nil)
	}
	if s.IsReplaced && s.GetKind() == "Job" {
		return c.admitHookPods(ctx, s)
	}
	return c.admitChildren(ctx, s, s.typed, 1)
}

// evaluateUnknown decides on an object whose kind has no CRD: it fails if the cluster is known to
// lack one, and else it is a gap.
func (c *checker) evaluateUnknown(s *submission) {
	kind := s.GroupVersionKind()
	if _, isKnown := c.isLacking[kind.Group]; !isKnown {
		c.isLacking[kind.Group] = c.lacksGroup(kind.Group)
	}
	if c.isLacking[kind.Group] {
		s.state = answered
		s.deny(ruleCRDs, "", "the cluster does not serve the group %s, and no manifest defines %s", kind.Group,
			kind.Kind)
		return
	}
	s.state = undefined
	s.gap = reports.Gap{
		Key: "kind " + kind.GroupKind().String(), Reason: "the kind has no CRD",
		Remedy: "Add its CustomResourceDefinition to the manifests or to --cluster.",
	}
}

// evaluateVersion decides on an object whose version the cluster of a snapshot does not serve, unless a
// CRD may add it. It reports whether it has.
func (c *checker) evaluateVersion(s *submission) bool {
	kind := s.GroupVersionKind()
	served := c.snapshot.versionsOf(kind.Group)
	defines := func(o manifest.Object) bool {
		defined, isCRD := definedKind(o)
		return isCRD && defined.Group == kind.Group
	}
	isOnlyOurs := served == nil && scheme.Scheme.Recognizes(kind) && len(c.snapshot.APIVersions) > 0
	if (served == nil && !isOnlyOurs) || slices.Contains(served, s.GetAPIVersion()) ||
		slices.ContainsFunc(slices.Concat(c.cluster, c.old, c.manifests), defines) ||
		(!c.snapshot.hasAllCRDs() && !scheme.Scheme.Recognizes(kind)) {
		return false
	}
	s.state = answered
	s.deny(ruleObjects, "apiVersion", "the cluster does not serve %s: of this group, it serves %s", s.GetAPIVersion(),
		cmp.Or(strings.Join(served, ", "), "no version"))
	return true
}

// lacksGroup reports whether the snapshot proves that the cluster will not serve an API group.
func (c *checker) lacksGroup(group string) bool {
	if !c.snapshot.hasAllCRDs() || c.snapshot.versionsOf(group) != nil || !c.isComplete {
		return false
	}
	mayDefine := func(o manifest.Object) bool {
		defined, _, _ := unstructured.NestedString(o.Object, "spec", "group")
		return defined == group || installsManifests(o.ID().GroupKind)
	}
	return !slices.ContainsFunc(slices.Concat(c.cluster, c.old, c.manifests), mayDefine)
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
	return slices.Contains([]string{
		"HelmRelease.helm.toolkit.fluxcd.io", "Kustomization.kustomize.toolkit.fluxcd.io", "HelmChart.helm.cattle.io",
		"Application.argoproj.io", "ApplicationSet.argoproj.io", "Subscription.operators.coreos.com",
	}, kind.String())
}

// isResized reports whether a claim asks for another size than the one that it replaces.
func (c *checker) isResized(s *submission) bool {
	size := func(s *submission) any {
		value, _, _ := unstructured.NestedFieldNoCopy(s.Unstructured.Object, "spec", "resources", "requests", "storage")
		return fmt.Sprint(value)
	}
	return c.replaced[s.ID()] != nil && size(c.replaced[s.ID()]) != size(s)
}
