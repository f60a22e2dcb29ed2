package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// applier applies the manifests as the user. It keeps the facts about earlier manifests that affect
// later ones, such as which CRDs were rejected.
type applier struct {
	plan        *plan
	initial     initialState
	api         *api
	inventory   *inventory
	missing     *missingReferences
	interpreter *interpreter

	// last maps an ID to the latest manifest with that ID, to find duplicates.
	last map[manifest.ID]manifest.Object
	// rejectedKinds are those whose CRD the API server has rejected.
	rejectedKinds sets.Set[schema.GroupKind]
	// isLacking caches the results of plan.lacksGroup, by API group.
	isLacking map[string]bool
}

func newApplier(
	p *plan, initial initialState, api *api, inventory *inventory,
	missing *missingReferences, interpreter *interpreter,
) *applier {
	return &applier{
		plan: p, initial: initial, api: api, inventory: inventory, missing: missing, interpreter: interpreter,
		last:          map[manifest.ID]manifest.Object{},
		rejectedKinds: sets.New[schema.GroupKind](),
		isLacking:     map[string]bool{},
	}
}

// admit applies an object, and then sends what its controller would create.
func (ap *applier) admit(ctx context.Context, s *submission) error {
	_, _ = ap.api.loader.Locate(ctx, s.Object) // it corrects the namespace; apply gets the same error
	ap.checkUnique(s)
	defer ap.plan.options.begin(s.Object)()
	if ap.skipsRequest(s) {
		return nil
	}
	if err := ap.inventory.budgetOf(s.GetNamespace()).store(ctx, ap.api, currentUsage); err != nil {
		return err
	}
	result, a := ap.apply(ctx, s)
	if err := a.environmentError(); err != nil || ap.isInconclusive(s, a) {
		return err
	}
	s.reach(answered)
	checkAsClient(s, ap.plan, ap.initial, ap.inventory)
	ap.findOmissions(s)
	if !ap.interpreter.evaluate(s, ruleObjects, "it is", a) {
		ap.continueWithout(ctx, s.Object)
		return nil
	}
	return ap.followAdmitted(ctx, s, result)
}

// checkUnique warns if an earlier manifest has the same ID.
func (ap *applier) checkUnique(s *submission) {
	if other, isKnown := ap.last[s.ID()]; isKnown && isConflict(other, s.Object) {
		s.warn(ruleUnique, "", "the same object is also at %s, so this manifest updates it", place(other))
	}
	ap.last[s.ID()] = s.Object
}

// isConflict reports whether two manifests with the same ID deserve a warning. Identical copies in
// different files do not, because inputs often share an object, such as their namespace.
func isConflict(a, b manifest.Object) bool {
	isCopy := a.File != b.File && reflect.DeepEqual(a.Object, b.Object)
	return a.GetName() != "" && !a.IsReplaced && !b.IsReplaced && !isCopy
}

// skipsRequest reports whether an object must not be sent, for example because its CRD was
// rejected. If so, it records the finding or the gap in s.
func (ap *applier) skipsRequest(s *submission) bool {
	switch {
	case ap.initial.isLeftUnchanged(s.Object):
		s.reach(answered)
		s.warn(ruleAssumptions, "", "Helm does not upgrade existing CRDs from crds/, so Gatehouse skips this CRD")
		return true
	case ap.needsRejectedKind(s.Object):
		s.setGap(reports.Gap{
			Key: "rejected-crds", Reason: "the API server rejected the CRD of this kind", Fix: "Correct the CRD.",
		})
		return true
	case ap.plan.lacksVersion(s.Object):
		served := ap.plan.input.snapshot.versionsOf(s.GroupVersionKind().Group)
		s.reach(answered)
		s.deny(ruleObjects, "apiVersion", "the cluster does not serve %s: of this group, it serves %s",
			s.GetAPIVersion(), cmp.Or(strings.Join(served, ", "), "no version"))
		return true
	}
	return false
}

// needsRejectedKind reports whether an object depends on a CRD that the API server rejected: the
// CRD of its own kind or, for a policy binding, the CRD of the params.
func (ap *applier) needsRejectedKind(o manifest.Object) bool {
	if ap.rejectedKinds.Len() > 0 && strings.HasSuffix(o.GetKind(), "AdmissionPolicyBinding") {
		for kind, bindings := range manifest.ParamsOf(ap.plan.manifests) {
			if ap.rejectedKinds.Has(kind) && slices.Contains(bindings, o) {
				return true
			}
		}
	}
	return ap.rejectedKinds.Has(o.ID().GroupKind)
}

// apply sends an object as the user.
func (ap *applier) apply(ctx context.Context, s *submission) (result manifest.Result, _ response) {
	ap.missing.forget(ctx, s.Object)
	var pod corev1.Pod
	if s.GetKind() == "Pod" { // the API server reports invalid fields
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(s.Unstructured.Object, &pod)
	}
	last := ap.missing.sendPod(ctx, s, ruleObjects, "it is", &pod, func() (a response) {
		result, a = ap.api.as(ap.plan.user(), func() (manifest.Result, error) {
			return ap.api.load(ctx, s.Object, ap.plan.methodOf(s.Object))
		})
		return a
	})
	return result, last
}

// isInconclusive reports whether the real cluster might not return the error in a response, for
// example because it has a CRD that the input lacks. If so, it records a gap or a finding in s.
func (ap *applier) isInconclusive(s *submission, a response) bool {
	switch {
	case errors.Is(a.err, manifest.ErrNoCRD):
		ap.evaluateUnknown(s)
	case errors.Is(a.err, manifest.ErrNotServed) && ap.plan.isOnlyInCluster(s.GroupVersionKind()):
		s.setGap(reports.Gap{
			Key:    "version " + s.GetAPIVersion(),
			Reason: "the cluster serves this apiVersion, but Gatehouse's fake API server does not",
		})
	case a.err != nil && ap.plan.input.encrypted.Has(s.Object) &&
		strings.Contains(fmt.Sprint(s.Unstructured.Object), ciphertext):
		s.setGap(reports.Gap{
			Key: "sops", Reason: "the object is rejected, possibly only because SOPS encrypted some of its values",
			Fix: "Run gatehouse preflight on the output of sops decrypt.",
		})
	default:
		return false
	}
	return true
}

// findOmissions records the checks that a real cluster would make for an object, but that preflight
// cannot: calling a conversion webhook, and whether a storage class allows resizing.
func (ap *applier) findOmissions(s *submission) {
	kind := s.GroupVersionKind()
	if version, ok := ap.inventory.converted[kind.GroupKind()]; ok && version != kind.Version {
		s.omitConversion(ap.initial.replaced[s.ID()])
	}
	if kind.Kind == "PersistentVolumeClaim" && !ap.plan.describesCluster() && ap.initial.isResized(s.Object) {
		s.omit(kindCondition, "allowVolumeExpansion", "a volume claim is resized, but the storage classes are unknown",
			"Describe the cluster with --cluster.")
	}
}

// continueWithout keeps a rejected CRD or namespace from causing a failure for each object that
// depends on it.
func (ap *applier) continueWithout(ctx context.Context, o manifest.Object) {
	if kind, isCRD := definedKind(o); isCRD {
		ap.rejectedKinds.Insert(kind)
	}
	ap.inventory.ensureNamespace(ctx, ap.api, o)
}

// followAdmitted records an admitted object, and does what controllers would do next: it updates
// the quota usage, and sends the children of a workload.
func (ap *applier) followAdmitted(ctx context.Context, s *submission, result manifest.Result) error {
	stored, err := ap.inventory.register(ctx, ap.api, s.Object, result)
	if err != nil {
		return err
	}
	s.setAdmitted(stored)
	isWritten := ap.plan.options.WriteDir != ""
	if isWritten {
		s.keepJSON(result.JSON)
	}
	if q, isQuota := stored.typed.(*corev1.ResourceQuota); isQuota {
		ap.inventory.budgetOf(q.Namespace).setQuota(q, nil)
	}
	controllers := controllers{
		api: ap.api, missing: ap.missing, interpreter: ap.interpreter, keepsPods: isWritten, baseUsage: noUsage,
	}
	if s.IsReplaced && s.GetKind() == "Job" {
		return controllers.admitHookPods(ctx, s, ap.plan.release.command())
	}
	return controllers.admitChildren(ctx, s, stored.typed, 1)
}

// evaluateUnknown handles an object whose kind has no CRD. It records a failure if the snapshot
// proves that the cluster lacks the API group too, and otherwise a gap.
func (ap *applier) evaluateUnknown(s *submission) {
	kind := s.GroupVersionKind()
	if _, isKnown := ap.isLacking[kind.Group]; !isKnown {
		ap.isLacking[kind.Group] = ap.plan.lacksGroup(kind.Group)
	}
	if ap.isLacking[kind.Group] {
		s.reach(answered)
		s.deny(ruleCRDs, "", "the cluster does not serve the group %s, and no manifest defines %s", kind.Group,
			kind.Kind)
		return
	}
	s.reach(undefined)
	s.setGap(reports.Gap{
		Key: "kind " + kind.GroupKind().String(), Reason: "Gatehouse found no CRD for this kind",
		Fix: "Add its CustomResourceDefinition to the manifests or to --cluster.",
	})
}
