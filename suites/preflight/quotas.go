package preflight

import (
	"maps"
	"slices"
	"sort"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	quota "k8s.io/apiserver/pkg/quota/v1"
	"k8s.io/apiserver/pkg/quota/v1/generic"
	"k8s.io/kubernetes/pkg/quota/v1/evaluator/core"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// This file does the work of the quota controller: it adds up what objects use. The API server compares
// each request with the status that results.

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

// usageIn returns what the objects use of a quota. The API server has checked that they can be evaluated.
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
	// charges are those for each manifest: first for its object, then for what controllers create for it.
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
