package match

import (
	"context"
	"iter"
	"slices"
	"weak"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/utils/lru"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/lookup"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/record"
)

// Index is an immutable list of webhooks or policies. It remembers which of them can match each
// type of request, so that those for other namespaces and resources cost nothing. It is safe for
// concurrent use.
type Index[T any] struct {
	items    []T
	canApply func(T, RequestType) bool
	cache    *lru.Cache // maps a cacheKey to candidates
}

// RequestType identifies all requests with the same operation, resource and namespace.
type RequestType struct {
	requestKey
	resources []schema.GroupVersionResource // the requested resource and its equivalents
}

// requestKey holds the inputs that decide which items of an Index can match: the request without
// the object's name, and the current Namespace object.
type requestKey struct {
	request   request
	namespace *corev1.Namespace // see storedNamespace
}

// cacheKey is a requestKey with a weak pointer, so that the cache does not keep old Namespace
// objects in memory.
type cacheKey struct {
	request   request
	namespace weak.Pointer[corev1.Namespace]
}

// candidates are the items that can match a type of request.
type candidates struct {
	positions []int
	// equivalents are the equivalent resources for which positions is valid. They change if a custom
	// resource gets another version.
	equivalents []schema.GroupVersionResource
}

// NewIndex returns an index of items. canApply reports whether an item can have an effect on
// requests of a type.
func NewIndex[T any](items []T, canApply func(T, RequestType) bool) *Index[T] {
	const maxRequestTypes = 1024
	return &Index[T]{items: items, canApply: canApply, cache: lru.New(maxRequestTypes)}
}

// Items returns all items. The caller must not change the slice.
func (x *Index[T]) Items() []T { return x.items }

// Candidates yields the items in order, with their positions. It may omit items that cannot apply
// to the request. It omits none if the request has a detailed decision record (see record.Wanted),
// because the record says why each item was skipped.
func (x *Index[T]) Candidates(
	ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces, namespaces lookup.Namespaces,
) iter.Seq2[int, T] {
	if record.Wanted(ctx) || len(x.items) <= 1 { // a lookup costs as much as matching one item
		return slices.All(x.items)
	}
	return func(yield func(int, T) bool) {
		key := requestKey{newRequest(a), storedNamespace(ctx, a, namespaces)}
		key.request.name = ""
		resources := (&equivalents{attributes: a, interfaces: o}).resources()
		for remaining := x.positions(key, resources); len(remaining) > 0; {
			i := remaining[0]
			if !yield(i, x.items[i]) {
				return
			}
			remaining = remaining[1:]
			// The labels of the namespace can change while a webhook is called.
			if current := storedNamespace(ctx, a, namespaces); current != key.namespace {
				key.namespace = current
				remaining = x.positions(key, resources)
				next, _ := slices.BinarySearch(remaining, i+1)
				remaining = remaining[next:]
			}
		}
	}
}

// positions returns the positions of the items that can match a type of request.
func (x *Index[T]) positions(key requestKey, equivalents []schema.GroupVersionResource) []int {
	weakKey := cacheKey{key.request, weak.Make(key.namespace)}
	if cached, found := x.cache.Get(weakKey); found && slices.Equal(cached.(candidates).equivalents, equivalents) {
		return cached.(candidates).positions
	}
	resources := append([]schema.GroupVersionResource{key.request.resource}, equivalents...)
	var positions []int
	for i, item := range x.items {
		if x.canApply(item, RequestType{key, resources}) {
			positions = append(positions, i)
		}
	}
	x.cache.Add(weakKey, candidates{positions, equivalents})
	return positions
}

// CanMatch reports whether Match can return a match or an error for a type of request.
func (c *Criteria) CanMatch(t RequestType) bool {
	s := &c.namespaceSelector
	if t.namespace != nil && s.err == nil && !s.selector.Matches(labels.Set(t.namespace.Labels)) {
		return false
	}
	return slices.ContainsFunc(t.resources, func(resource schema.GroupVersionResource) bool {
		matches := func(u rule) bool { return u.matchesExceptName(t.request, resource) }
		// Entries of excludeResourceRules count too: Match returns an error if one matches an
		// equivalent resource whose kind is unknown.
		return slices.ContainsFunc(c.rules, matches) || slices.ContainsFunc(c.excludes, matches)
	})
}

// CanFail reports whether Match may return an error for a type of request.
func (c *Criteria) CanFail(t RequestType) bool {
	lacksNamespace := t.request.namespace != "" && t.namespace == nil
	// Match fails if the kind of an equivalent resource is unknown.
	hasEquivalents := slices.ContainsFunc(t.resources, func(resource schema.GroupVersionResource) bool {
		return resource != t.request.resource
	})
	return c.namespaceSelector.err != nil || c.objectSelector.err != nil || lacksNamespace || hasEquivalents
}

// storedNamespace returns the namespace of a request for a namespaced object, or nil.
func storedNamespace(ctx context.Context, a admission.Attributes, namespaces lookup.Namespaces) *corev1.Namespace {
	if a.GetNamespace() == "" || a.GetResource().Resource == "namespaces" {
		return nil
	}
	namespace, _ := namespaces.Namespace(ctx, a.GetNamespace()) // Match reports the error
	return namespace
}
