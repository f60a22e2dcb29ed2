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

// Effects knows what a program writes during reviews, and can undo it. Controllers in the same process write
// at any time, so it leaves out what is also written between reviews. It is safe for concurrent use.
type Effects struct {
	program     *Program
	isReviewing func() bool

	mu sync.Mutex
	// changes has the first write of each object since the last Undo, by the path of the object.
	changes map[string]change
	// suspects has the first dry run with each kind of write.
	suspects map[writeKind]Suspect
	// hasReviewed is false until the first review. A write at the start does not show that the program repeats it.
	hasReviewed bool
	// These objects and kinds of writes have been seen between reviews.
	routinePaths sets.Set[string]
	routineKinds sets.Set[writeKind]
}

// change is a write that can be undone.
type change struct {
	before     Object // nil if the object is new
	isDeletion bool
}

// writeKind is a write without the name of its object, which may be generated.
type writeKind struct{ resource, namespace string }

func kindOf(write apiproxy.Request) writeKind {
	if write.Info().Subresource == "status" { // a controller writes it wherever its objects are
		return writeKind{resource: write.Resource()}
	}
	return writeKind{write.Resource(), write.Info().Namespace}
}

// Suspect is a dry run during which the program has written.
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

// beforeWrite keeps the object that the program is about to change.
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

// Inspect keeps a request if it is the first dry run with some kind of write.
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

// Suspects returns the first dry run with each kind of write that has occurred only during reviews, the oldest first.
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

// Undo reverts the writes during reviews, so that a webhook which writes only what is missing writes again.
// Some of them may be those of a controller after all, so redo brings them back.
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

// put gives the objects at some paths other contents, or removes them for nil. It ignores errors: a write that is
// not undone does not recur, which is a note.
func (e *Effects) put(ctx context.Context, objects map[string]Object) {
	api, lastWrite := e.program.api, e.program.lastCachedWrite()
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
	if e.program.lastCachedWrite().After(lastWrite) {
		e.program.WaitForCaches(ctx)
	}
}
