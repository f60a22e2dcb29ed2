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

// This file does the work of the quota controller: it adds up what objects use. The API server
// compares each request with the status that results.

// charge is what a number of equal objects use.
type charge struct {
	evaluator quota.Evaluator
	object    runtime.Object
	count     int
}

// newEvaluators returns the evaluators for the kinds that have more in a quota than their number.
func newEvaluators() (quota.Registry, error) {
	evaluators, err := core.NewEvaluators(nil, nil, func(resource schema.GroupVersionResource) bool {
		return resource.Group == corev1.GroupName // that for the devices of ResourceClaims needs informers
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

// usageIn returns what the objects use of a quota. The API server has checked that they can be
// evaluated.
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
	// unknown is what objects use that are not in the input, for each quota.
	unknown map[string]corev1.ResourceList
	// charges are those for each manifest: first for its object, then for what controllers create
	// for it.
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

// setQuota adds or replaces a quota. It includes the charges so far, so these are not added to the
// usage that a cluster has reported.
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

// room returns how many objects of a charge fit into the quotas. If not all do, it also returns the
// name of the quota that is too small.
func (b *budget) room(c charge) (count int, limiting string) {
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

// usage says what the status of a quota counts.
type usage int

const (
	currentUsage usage = iota
	// noUsage is for an object that is not needed yet, such as the pod of a suspended Job.
	noUsage
)

// store writes the status of the quotas.
func (b *budget) store(ctx context.Context, api *api, used usage) error {
	if b.isStored && used == currentUsage {
		return nil
	}
	for _, q := range b.quotas {
		status := *q
		status.ResourceVersion = ""
		if used == noUsage {
			status.Status.Used = zeros(q.Spec.Hard)
		}
		if err := api.store(ctx, status); err != nil {
			return fmt.Errorf("write the status of the quota %s: %w", q.Name, err)
		}
	}
	b.isStored = used == currentUsage
	return nil
}

// markOutdated records that the status on the API server may differ from the current one.
func (b *budget) markOutdated() { b.isStored = false }

// storedObject is an object on the API server, with what it uses of quotas.
type storedObject struct {
	manifest.Object
	// typed is the content on the server if the kind matters for quotas.
	typed runtime.Object
	// budget is that of its namespace.
	budget *budget
	// charges are what the object uses of quotas, and then what its children use.
	charges []charge
	// chargeID differs from the ID of the object if that has a generated name.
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

// isCharged reports whether the content of a kind matters for quotas.
func isCharged(kind schema.GroupKind) bool {
	return workloads.Is(kind) ||
		slices.Contains([]string{"Service", "PersistentVolumeClaim", "ResourceQuota"}, kind.String())
}

func (o *storedObject) addCharge(added charge) {
	o.charges = append(o.charges, added)
	o.budget.setCharges(o.chargeID, o.charges...)
}

// releaseChildren leaves only the charge for the object itself in the budget.
func (o *storedObject) releaseChildren() {
	o.budget.setCharges(o.chargeID, o.charges[:min(1, len(o.charges))]...)
}
