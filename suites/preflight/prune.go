package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// This file deletes the objects that only the old manifests have. Tools do that after they have applied the new
// ones. The check does it before, because each later pod meets the cluster without these objects.

// dropped returns the objects that only the old manifests have, except those that Helm keeps.
func (c *checker) dropped() (objects []manifest.Object) {
	isListed := idsOf(c.manifests)
	for _, o := range c.old {
		if !isListed.has(o) && !isKeptByHelm(o) && o.GetName() != "" {
			objects = append(objects, o)
			maps.Copy(isListed, idsOf([]manifest.Object{o}))
		}
	}
	return objects
}

func (c *checker) isPruned(o manifest.Object) bool { return c.Prune || isFromHelm(o) }

// staying returns the names of the objects that only Options.Prune would delete.
func (c *checker) staying() (names []string) {
	for _, o := range without(c.dropped(), c.isPruned) {
		names = append(names, o.ID().String())
	}
	return names
}

// prune deletes objects, in the opposite order of their creation.
func (c *checker) prune(ctx context.Context) error {
	objects := only(c.dropped(), c.isPruned)
	manifest.Sort(objects)
	for _, o := range slices.Backward(objects) {
		s := newSubmission(o)
		c.deletions = append(c.deletions, s)
		if err := cmp.Or(c.admitDeletion(ctx, s), ctx.Err()); err != nil {
			return fmt.Errorf("%s: delete %s: %w", place(o), o.ID(), err)
		}
	}
	return nil
}

func (c *checker) admitDeletion(ctx context.Context, s *submission) error {
	defer c.begin(s.Object)()
	_, a := c.asUser(func() (manifest.Result, error) { return c.loader.Delete(ctx, s.Object) })
	isUnknown := errors.Is(a.err, manifest.ErrNoCRD) || errors.Is(a.err, manifest.ErrNotServed)
	if isUnknown || (apierrors.IsNotFound(a.err) && len(denials(a.record)) == 0) {
		s.gap = reports.Gap{Reason: "the old object could not be installed"}
		return nil
	}
	if err := a.environmentError(); err != nil {
		return err
	}
	s.state = answered
	a.warnings = nil // nobody corrects an object that is gone
	if !c.evaluate(s, ruleObjects, "its deletion is", a) {
		return nil
	}
	id, budget := s.ID(), c.budgetOf(s.GetNamespace())
	if id == coreID("ServiceAccount", id.Namespace, "default") { // a controller creates it again
		return c.store(ctx, newObject(id, nil))
	}
	delete(c.stored, id)
	c.absent[id] = "only the old manifests have it"
	c.limitRanges[id.Namespace] = slices.DeleteFunc(c.limitRanges[id.Namespace], func(other manifest.ID) bool {
		return other == id
	})
	budget.setCharges(id)
	if id == coreID("ResourceQuota", id.Namespace, id.Name) {
		delete(budget.quotas, id.Name)
	}
	return nil
}
