package samples

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file decides which objects of the cases get variations. Varying all of them would take too
// long, so one stands for those that are similar to it. The author's samples are always varied, and
// stand for no case.

// byContent returns samples in an order that depends neither on their positions nor, unless they are
// otherwise equal, on their names. Whatever takes the first of them is then independent of both.
func byContent(samples []*check.Sample) []*check.Sample {
	keys := map[*check.Sample]string{}
	for _, s := range samples {
		unnamed := edit.Without(edit.Without(s.Object, "metadata", "name"), "metadata", "generateName")
		keys[s] = fmt.Sprint(unnamed, s.User, s)
	}
	return slices.SortedStableFunc(slices.Values(samples), func(a, b *check.Sample) int {
		return cmp.Compare(keys[a], keys[b])
	})
}

// chooseSeeds completes the setup of each sample, and gives variations to the first of each set of
// similar objects that the cases have, if they are allowed.
func (s *Sampler) chooseSeeds(ctx context.Context, groups []group) {
	seen := sets.New[string]()
	for i, g := range groups {
		results := s.resolve(ctx, g.samples)
		for _, sample := range byContent(g.samples) {
			r := results[sample]
			if !sample.IsFromCase || r == nil || !r.Allowed() {
				continue
			}
			sample.Source = check.Similar
			switch likeness := s.likeness(r, g, i); {
			case !s.mayReach(r):
			case !seen.Has(likeness):
				sample.Source = check.Admitted
				seen.Insert(likeness)
			case sample.Case != "" && s.project.Names(s.api.ResourceOf(r.Body)):
				s.similar.Insert(sample.Case)
			}
		}
	}
}

// choosePods is like chooseSeeds, for the pods of the cases' workloads. Similar workloads can have
// pods that get different patches.
func (s *Sampler) choosePods(ctx context.Context, groups []group) {
	seen := sets.New[string]()
	for _, pod := range s.usable {
		if pod.Workload == nil || !pod.IsFromCase {
			continue
		}
		r := s.sender.Send(ctx, pod.Creation().InMode(check.DryRun))
		i := slices.IndexFunc(groups, func(g group) bool { return slices.Contains(g.samples, pod.Workload) })
		switch likeness := s.likeness(r, groups[i], i); {
		case !r.Allowed(): // a check reports that
		case !seen.Has(likeness):
			seen.Insert(likeness)
		default:
			pod.Source = check.Similar
			if pod.Workload.Case != "" {
				s.similar.Insert(pod.Workload.Case)
			}
		}
	}
}

// likeness returns a string that is equal for the creations of similar objects: they have the same
// traits, the same user, and the same value in each enum and boolean. g is the group of the object,
// and index is its position among the groups.
func (s *Sampler) likeness(r *check.Result, g group, index int) string {
	all, schema := sets.New(traits(r)...), s.api.SchemaOf(r.Body)
	for _, path := range edit.Leaves(r.Body) {
		value := path.Get(r.Body)
		if _, isBoolean := value.(bool); isBoolean || len(edit.SchemaAt(schema, path).Enum) > 0 {
			all.Insert(fmt.Sprint(path.Field(), value))
		}
	}
	if g.mayHavePolicyFor(r.Body["kind"]) { // only this setup can show a bypass
		all.Insert(fmt.Sprint("group ", index))
	}
	return fmt.Sprint(r.User, sets.List(all))
}

// mayReach reports whether variations of a created object can reach a webhook: either the CREATE
// reached one, or the webhooks match only other requests for the resource, such as UPDATE.
func (s *Sampler) mayReach(created *check.Result) bool {
	return created.HasReached() || !s.project.Matches(s.api.ResourceOf(created.Body), "", "CREATE")
}
