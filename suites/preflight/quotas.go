package preflight

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	quota "k8s.io/apiserver/pkg/quota/v1"
	"k8s.io/apiserver/pkg/quota/v1/generic"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
	"k8s.io/kubernetes/pkg/quota/v1/evaluator/core"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// This file does the work of the quota controller: it adds up the resources that objects use, and
// writes the sum to the status of each ResourceQuota. The API server checks requests against that
// status. Objects count in the order in which they are applied, so the last ones exceed a quota.

// charge is the quota usage of count identical objects, such as the pods of a Deployment.
type charge struct {
	evaluator quota.Evaluator
	object    runtime.Object
	count     int
}

// newEvaluators returns the quota evaluators for the kinds that use more of a quota than an object
// count, such as pods, which use CPU and memory.
func newEvaluators() (quota.Registry, error) {
	evaluators, err := core.NewEvaluators(nil, nil, func(resource schema.GroupVersionResource) bool {
		return resource.Group == corev1.GroupName // the evaluator for ResourceClaims would need informers
	})
	return generic.NewRegistry(evaluators), err
}

func newCharge(evaluators quota.Registry, resource schema.GroupResource, object runtime.Object, count int) charge {
	evaluator := evaluators.Get(resource)
	if evaluator == nil {
		evaluator, object = generic.NewObjectCountEvaluator(resource, nil, ""), nil
	}
	return charge{evaluator, object, count}
}

func (c charge) times(count int) charge { return charge{c.evaluator, c.object, count} }

func (c charge) isForPods() bool { return c.evaluator.GroupResource() == corev1.Resource("pods") }

// usageIn returns how much of a quota the objects use. It ignores the evaluator's errors, because
// the API server has already validated the objects.
func (c charge) usageIn(q *corev1.ResourceQuota) corev1.ResourceList {
	if matches, _ := c.evaluator.Matches(q, c.object); !matches {
		return nil
	}
	each, _ := c.evaluator.Usage(c.object)
	usage := corev1.ResourceList{}
	for name, amount := range quota.Mask(each, quota.ResourceNames(q.Status.Hard)) {
		amount = amount.DeepCopy()
		amount.Mul(int64(c.count))
		usage[name] = amount
	}
	return usage
}

// budget holds the quotas of a namespace, and what the objects in it use.
type budget struct {
	quotas map[string]*corev1.ResourceQuota
	// unknown holds, by quota name, the part of the cluster's reported usage that no object in
	// charges accounts for.
	unknown map[string]corev1.ResourceList
	// charges holds the quota usage of each manifest: first of the object itself, then of the
	// objects that controllers create for it.
	charges map[manifest.ID][]charge
	// isStored means that the API server has the current status of the quotas.
	isStored bool
}

func newBudget() *budget {
	return &budget{
		quotas: map[string]*corev1.ResourceQuota{}, unknown: map[string]corev1.ResourceList{},
		charges: map[manifest.ID][]charge{},
	}
}

// setQuota adds or replaces a quota, and computes its status. reported is status.used from the real
// cluster, or nil. It is assumed to include the charges recorded so far, which are therefore not
// counted twice.
func (b *budget) setQuota(q *corev1.ResourceQuota, reported corev1.ResourceList) {
	q.Status = corev1.ResourceQuotaStatus{Hard: q.Spec.Hard, Used: zeros(q.Spec.Hard)}
	for _, charges := range b.charges {
		for _, c := range charges {
			q.Status.Used = quota.Add(q.Status.Used, c.usageIn(q))
		}
	}
	if reported != nil {
		b.unknown[q.Name] = quota.SubtractWithNonNegativeResult(reported, q.Status.Used)
	}
	q.Status.Used = quota.Add(q.Status.Used, quota.Mask(b.unknown[q.Name], quota.ResourceNames(q.Spec.Hard)))
	b.quotas[q.Name], b.isStored = q, false
}

func zeros(limits corev1.ResourceList) corev1.ResourceList { return quota.Subtract(limits, limits) }

// setCharges replaces the charges for a manifest.
func (b *budget) setCharges(id manifest.ID, charges ...charge) {
	for _, q := range b.quotas {
		before := q.Status.Used
		for _, c := range b.charges[id] {
			q.Status.Used = quota.Subtract(q.Status.Used, c.usageIn(q))
		}
		for _, c := range charges {
			q.Status.Used = quota.Add(q.Status.Used, c.usageIn(q))
		}
		b.isStored = b.isStored && quota.Equals(before, q.Status.Used)
	}
	b.charges[id] = charges
}

// remove drops the charges for a deleted object. If the object is a quota, it drops that too.
func (b *budget) remove(id manifest.ID) {
	b.setCharges(id)
	if id == coreID("ResourceQuota", id.Namespace, id.Name) {
		delete(b.quotas, id.Name)
	}
}

// countFitting returns how many of the objects in a charge fit into the quotas. If not all do, it
// also returns the name of the quota that is too small.
func (b *budget) countFitting(c charge) (count int, limiting string) {
	count = c.count
	for _, name := range slices.Sorted(maps.Keys(b.quotas)) {
		q := b.quotas[name]
		fitting := sort.Search(count, func(i int) bool {
			usage := quota.RemoveZeros(c.times(i + 1).usageIn(q))
			total := quota.Mask(quota.Add(q.Status.Used, usage), quota.ResourceNames(usage))
			fits, _ := quota.LessThanOrEqual(total, q.Status.Hard)
			return !fits
		})
		if fitting < count {
			count, limiting = fitting, name
		}
	}
	return count, limiting
}

// usage selects what budget.store writes to status.used of the quotas.
type usage int

const (
	currentUsage usage = iota
	// noUsage writes zeros, so that an object only has to fit into the empty quota. It is for
	// objects that do not run together with the others, such as the pod of a suspended Job.
	noUsage
	// unknownUsage writes only budget.unknown. It is for a hook that runs before the other manifests.
	unknownUsage
)

// store writes the status of the quotas.
func (b *budget) store(ctx context.Context, api *api, used usage) error {
	if b.isStored && used == currentUsage {
		return nil
	}
	for _, q := range b.quotas {
		status := *q
		status.ResourceVersion = ""
		switch used {
		case noUsage:
			status.Status.Used = zeros(q.Spec.Hard)
		case unknownUsage:
			status.Status.Used = quota.Add(zeros(q.Spec.Hard), b.unknown[q.Name])
		}
		if err := api.store(ctx, status); err != nil {
			return fmt.Errorf("write the status of the quota %s: %w", q.Name, err)
		}
	}
	b.isStored = used == currentUsage
	return nil
}

// markOutdated records that the status of the quotas on the API server may differ from the budget,
// so that the next call of store writes it.
func (b *budget) markOutdated() { b.isStored = false }

// storedObject is an object on the API server, with its quota usage.
type storedObject struct {
	manifest.Object
	// typed is the stored object as a Go type, with defaults. It is nil unless isCharged is true
	// for the kind.
	typed runtime.Object
	// budget is the budget of the object's namespace.
	budget *budget
	// charges holds the quota usage of the object itself, followed by the usage of its children.
	charges []charge
	// chargeID is the object's key in budget.charges. It is the object's ID, with a number appended
	// if the object has only a generateName.
	chargeID manifest.ID
}

// newStoredObject decodes an object that the API server has stored, and charges a budget for it. A
// CRD has no charges.
func newStoredObject(
	o manifest.Object, result manifest.Result, b *budget, evaluators quota.Registry,
) (stored *storedObject, err error) {
	stored = &storedObject{Object: o, budget: b}
	if o.GetKind() == "CustomResourceDefinition" {
		return stored, nil
	}
	if kind := o.GroupVersionKind(); isCharged(kind.GroupKind()) {
		withDefaults := legacyscheme.Codecs.UniversalDecoder(kind.GroupVersion())
		if stored.typed, err = runtime.Decode(withDefaults, result.JSON); err != nil {
			return nil, err
		}
	}
	stored.chargeID = o.ID()
	if o.GetName() == "" {
		stored.chargeID.Name += strconv.Itoa(len(b.charges))
	}
	stored.addCharge(newCharge(evaluators, result.Resource.GroupResource(), stored.typed, 1))
	return stored, nil
}

// isCharged reports whether quota accounting needs the fields of a kind's objects, and not only
// their number.
func isCharged(kind schema.GroupKind) bool {
	return workloads.Is(kind) ||
		slices.Contains([]string{"Service", "PersistentVolumeClaim", "ResourceQuota"}, kind.String())
}

func (o *storedObject) addCharge(added charge) {
	o.charges = append(o.charges, added)
	o.budget.setCharges(o.chargeID, o.charges...)
}

// releaseChildren removes the quota usage of the object's children, such as its pods, from the
// budget. The object itself still counts.
func (o *storedObject) releaseChildren() {
	o.budget.setCharges(o.chargeID, o.charges[:min(1, len(o.charges))]...)
}
