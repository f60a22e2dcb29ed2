package program

import (
	"context"
	"net/http"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

// This file removes objects with what the program's controllers have made for them. It stands in
// for the garbage collector of a cluster, which envtest lacks, and for which no request could wait.
// No webhook gets the deletion of a dependent. Nothing removes the finalizers that the propagation
// policies Foreground and Orphan add, so such a deletion in a case never finishes.

// maxDepth limits the levels of dependents, because a controller may create an object again and again.
const maxDepth = 10

// Remove deletes an object, and waits until it and its dependents are gone. The program gets a moment
// to run its finalizers; those that remain are removed.
func (p *Program) Remove(ctx context.Context, object Object) error {
	defer p.CatchUp(ctx)
	return p.finalize(ctx, object)
}

// Discard is like Remove, but does not wait for the dependents that the program is still creating. The
// next CatchUp deletes those.
func (p *Program) Discard(ctx context.Context, object Object) error {
	err := p.finalize(ctx, object)
	for range maxDepth {
		if !p.collectGarbage(ctx) {
			break
		}
	}
	return err
}

func (p *Program) finalize(ctx context.Context, object Object) error {
	return p.api.RemoveAfter(ctx, object, func() { p.waitUntilQuiet(ctx) })
}

// collectGarbage deletes the objects of the program whose owners are all gone. It reports whether there
// were any.
func (p *Program) collectGarbage(ctx context.Context) (hasDeleted bool) {
	uids := map[string]string{} // of the owners, by their paths
	for _, dependent := range p.proxy.Dependents() {
		exists := func(owner metav1.OwnerReference) bool { return p.ownerExists(ctx, dependent, owner, uids) }
		if slices.ContainsFunc(dependent.Owners, exists) {
			continue
		}
		response := p.api.Do(ctx, http.MethodGet, dependent.Path, nil) // a case may have changed it
		if !response.Succeeded() && response.Code != http.StatusNotFound {
			continue
		}
		stored := response.Fields()
		dependent.Owners = (&unstructured.Unstructured{Object: stored}).GetOwnerReferences()
		p.proxy.UpdateDependent(dependent)
		isGarbage := len(dependent.Owners) > 0 && !slices.ContainsFunc(dependent.Owners, exists)
		if isGarbage && p.api.ResourceOf(stored) != nil {
			p.proxy.UpdateDependent(apiproxy.Dependent{Path: dependent.Path})
			p.api.Fail(p.finalize(ctx, stored))
			hasDeleted = true
		}
	}
	return hasDeleted
}

// ownerExists reports whether a cluster would have the owner of a dependent. That includes an owner
// that this API server has never had, such as the program's pod. uids caches the stored owners.
func (p *Program) ownerExists(
	ctx context.Context, dependent apiproxy.Dependent, owner metav1.OwnerReference, uids map[string]string,
) bool {
	resource := p.api.ResourceOfOwner(owner)
	if resource == nil {
		return true
	}
	namespace := apiproxy.Request{Path: dependent.Path}.Info().Namespace
	path := resource.ObjectPath(Object{"metadata": Object{"namespace": namespace, "name": owner.Name}})
	if !p.proxy.HasSeenDeletion(path) {
		return true
	}
	if _, isKnown := uids[path]; !isKnown {
		response := p.api.Do(ctx, http.MethodGet, path, nil)
		if !response.Succeeded() && response.Code != http.StatusNotFound {
			return true
		}
		uids[path] = edit.UIDOf(response.Fields())
	}
	return uids[path] == string(owner.UID)
}
