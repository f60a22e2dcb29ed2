package program

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

// Effects records the side effects of a webhook, which are the program's API writes during reviews,
// and can undo them. Controllers in the same process write at any time, so it ignores the writes
// that also occur between reviews. It is safe for concurrent use.
type Effects struct {
	program     *Program
	isReviewing func() bool

	mu sync.Mutex
	// changes has the first write of each object since the last Undo, by the path of the object.
	changes map[string]change
	// suspects holds, for each kind of write, the first dry-run request during which it occurred.
	suspects map[writeKind]Suspect
	// hasReviewed is false until the first review. Earlier writes do not count as routine, because
	// the program may make them only once, at startup.
	hasReviewed bool
	// routinePaths and routineKinds are the objects and the kinds of writes that were seen between
	// reviews. They are attributed to controllers, not to the webhook.
	routinePaths sets.Set[string]
	routineKinds sets.Set[writeKind]
}

// change is a write that can be undone.
type change struct {
	before     Object // nil if the object is new
	isDeletion bool
}

// writeKind groups writes by resource and namespace. It omits the name of the object, which may be
// generated.
type writeKind struct{ resource, namespace string }

func kindOf(write apiproxy.Request) writeKind {
	if write.Info().Subresource == "status" { // controllers write a status in any namespace
		return writeKind{resource: write.Resource()}
	}
	return writeKind{write.Resource(), write.Info().Namespace}
}

// Suspect is a dry-run request during which the program wrote to the API server, which may be a
// side effect of the webhook.
type Suspect struct {
	*check.Result
	Write apiproxy.Request
}

func newEffects(program *Program, isReviewing func() bool) *Effects {
	return &Effects{
		program: program, isReviewing: isReviewing, changes: map[string]change{}, suspects: map[writeKind]Suspect{},
		routinePaths: sets.New[string](), routineKinds: sets.New[writeKind](),
	}
}

// beforeWrite saves the object that the program is about to change during a review, for Undo. A
// write between reviews is recorded as routine instead.
func (e *Effects) beforeWrite(ctx context.Context, write apiproxy.Request) {
	isPrompted, info := e.isReviewing(), write.Info()
	e.mu.Lock()
	if !isPrompted && e.hasReviewed {
		e.routineKinds.Insert(kindOf(write))
		e.routinePaths.Insert(write.Path)
	}
	isRoutine := e.routinePaths.Has(write.Path)
	e.mu.Unlock()
	if !isPrompted || isRoutine || info.Name == "" || info.Subresource != "" {
		return
	}
	before := e.program.api.Do(ctx, http.MethodGet, write.Path, nil)
	if before.Succeeded() || before.Code == http.StatusNotFound {
		e.add(write.Path, change{before: before.Fields(), isDeletion: write.Method == http.MethodDelete})
	}
}

// afterCreation notes that the program has created an object.
func (e *Effects) afterCreation(path string) {
	if e.isReviewing() {
		e.add(path, change{})
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.hasReviewed {
		e.routinePaths.Insert(path)
	}
}

// add keeps a change, unless there is an earlier one of the same object.
func (e *Effects) add(path string, c change) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if first, isKnown := e.changes[path]; !isKnown || (first.before != nil && !isSameObject(first.before, c.before)) {
		e.changes[path] = c
	}
}

func isSameObject(a, b Object) bool {
	return edit.Get(a, "metadata", "uid") == edit.Get(b, "metadata", "uid")
}

// Inspect records a dry-run request as a Suspect if the program wrote to the API server during it.
// It keeps only the first request for each resource and namespace.
func (e *Effects) Inspect(r *check.Result) {
	isDryRun := func(c *check.Call) bool { return c.Request != nil && c.Request.DryRun != nil && *c.Request.DryRun }
	e.mu.Lock()
	defer e.mu.Unlock()
	e.hasReviewed = e.hasReviewed || len(r.Calls) > 0
	if !slices.ContainsFunc(r.Calls, isDryRun) {
		return
	}
	for _, write := range r.APIRequests {
		if write.IsWrite() && e.suspects[kindOf(write)].Result == nil {
			e.suspects[kindOf(write)] = Suspect{r, write}
		}
	}
}

// Suspects returns the recorded dry runs during which the program wrote, oldest first. It omits the
// kinds of writes that also occurred between reviews, because a controller probably made them.
func (e *Effects) Suspects() (suspects []Suspect) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for kind, s := range e.suspects {
		if !e.routineKinds.Has(kind) {
			suspects = append(suspects, s)
		}
	}
	slices.SortFunc(suspects, func(a, b Suspect) int { return a.Write.ReceivedAt.Compare(b.Write.ReceivedAt) })
	return suspects
}

// Undo reverts the writes that the program made during reviews. Without that, a side effect such as
// "create a Secret unless it exists" could not be reproduced. A controller may have made some of
// the writes after all, so redo applies them again.
func (e *Effects) Undo(ctx context.Context) (redo func()) {
	e.mu.Lock()
	changes := e.changes
	e.changes = map[string]change{}
	maps.DeleteFunc(changes, func(path string, _ change) bool { return e.routinePaths.Has(path) })
	e.mu.Unlock()

	before, after := map[string]Object{}, map[string]Object{}
	for path, c := range changes {
		current := e.program.api.Do(ctx, http.MethodGet, path, nil).Fields()
		if c.before == nil || c.isDeletion || isSameObject(c.before, current) { // or a step has removed it
			before[path], after[path] = c.before, current
		}
	}
	e.put(ctx, before)
	return func() {
		for path := range after {
			current := e.program.api.Do(ctx, http.MethodGet, path, nil).Fields()
			if before[path] != nil && current == nil {
				delete(after, path)
			}
			e.add(path, changes[path])
		}
		e.put(ctx, after)
	}
}

// put stores each object at its URL path, or deletes the stored object if the value is nil. It
// ignores errors: at worst, a side effect cannot be reproduced, and is reported as a note.
func (e *Effects) put(ctx context.Context, objects map[string]Object) {
	api, lastWrite := e.program.api, e.program.LastCachedWrite()
	for _, path := range slices.Sorted(maps.Keys(objects)) {
		wanted, current := objects[path], api.Do(ctx, http.MethodGet, path, nil).Fields()
		switch group := (apiproxy.Request{Path: path}).GroupResource().Group; {
		case group == admissionregistrationv1.GroupName, group == apiextensionsv1.GroupName: // the run needs them
		case wanted != nil && current != nil:
			api.Do(ctx, http.MethodPatch, path, edit.MergePatch(check.AsWritten(current), check.AsWritten(wanted)))
		case wanted != nil:
			api.Create(ctx, check.AsWritten(wanted))
		case api.ResourceOf(current) != nil:
			_ = api.Remove(ctx, current)
		}
	}
	if e.program.LastCachedWrite().After(lastWrite) {
		e.program.WaitForCaches(ctx)
	}
}
