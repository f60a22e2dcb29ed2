package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// pruner deletes the objects that are in the old manifests but not in the new ones. Helm and
// kubectl prune after they apply. The pruner runs before, because pods that are created after the
// upgrade must be admitted without these objects. A pruner has no state of its own.
type pruner struct {
	plan        *plan
	api         *api
	inventory   *inventory
	missing     *missingReferences
	interpreter *interpreter
}

// run deletes the objects in the reverse order of their creation. It returns a submission for each
// deletion that it tried, even if it also returns an error.
func (p *pruner) run(ctx context.Context) (deletions []*submission, _ error) {
	objects := only(p.plan.dropped(), p.plan.isPruned)
	manifest.Sort(objects)
	for _, o := range slices.Backward(objects) {
		s := newSubmission(o)
		deletions = append(deletions, s)
		if err := cmp.Or(p.admitDeletion(ctx, s), ctx.Err()); err != nil {
			return deletions, fmt.Errorf("%s: delete %s: %w", place(o), o.ID(), err)
		}
	}
	return deletions, nil
}

func (p *pruner) admitDeletion(ctx context.Context, s *submission) error {
	defer p.plan.options.begin(s.Object)()
	_, a := p.api.as(p.plan.user(), func() (manifest.Result, error) { return p.api.loader.Delete(ctx, s.Object) })
	isUnknown := errors.Is(a.err, manifest.ErrNoCRD) || errors.Is(a.err, manifest.ErrNotServed)
	if isUnknown || (apierrors.IsNotFound(a.err) && len(denials(a.record)) == 0) {
		s.setGap(reports.Gap{Reason: "Gatehouse cannot copy this object from --from into its API server to delete it"})
		return nil
	}
	if err := a.environmentError(); err != nil {
		return err
	}
	s.reach(answered)
	a.warnings = nil // warnings about a deleted object are of no use
	if !p.interpreter.evaluate(s, ruleObjects, "its deletion is", a) {
		return nil
	}
	id := s.ID()
	if id == coreID("ServiceAccount", id.Namespace, "default") { // a controller creates it again
		return p.api.store(ctx, newObject(id, nil))
	}
	p.inventory.remove(id)
	p.missing.setAbsent(id, "only the old manifests have it, so --prune deletes it")
	return nil
}
