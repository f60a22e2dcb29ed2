package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
)

// Leftover is an object that a run has created and not deleted.
type Leftover struct {
	// Run is the id of the run; see RunLabel.
	Run string
	// Path is the object's path in the API, such as /api/v1/namespaces/demo.
	Path string

	name         string
	isDefinition bool
}

// FindLeftovers returns the objects with the label of the run with this id, or of any run if id is
// "", in order of deletion. It omits namespaces that the server is already deleting, and custom
// resources that are deleted with their definition. It reads only metadata.
func FindLeftovers(ctx context.Context, config *rest.Config, id string) ([]Leftover, error) {
	l, err := newLister(ctx, config)
	if err != nil {
		return nil, err
	}
	var found []Leftover
	definitions := sets.New[string]() // of all runs
	for _, r := range l.resources {
		if definitions.Has(r.GroupResource().String()) { // its conversion webhook may no longer run
			continue
		}
		objects, err := l.list(ctx, r, metav1.NamespaceAll, RunLabel)
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			left := Leftover{Run: o.Labels[RunLabel], Path: r.path(o.Namespace, o.Name, ""), name: o.Name,
				isDefinition: r.GroupResource() == customResourceDefinitions}
			if left.isDefinition {
				definitions.Insert(o.Name)
			}
			if (id == "" || left.Run == id) && (o.DeletionTimestamp == nil || !isNamespace(left.Path)) {
				found = append(found, left)
			}
		}
	}
	slices.SortStableFunc(found, func(a, b Leftover) int { return deletionRank(a.Path) - deletionRank(b.Path) })
	return found, nil
}

// RemoveLeftovers deletes objects that FindLeftovers has returned. It also removes what would block
// the deletion of their namespaces: finalizers, and conversion webhooks that no longer run. The
// error names the objects that it could not delete.
func RemoveLeftovers(ctx context.Context, config *rest.Config, leftovers []Leftover) error {
	c, err := newClient(config)
	if err != nil {
		return err
	}
	l, err := newLister(ctx, config)
	if err != nil {
		return err
	}
	var paths []string
	var errs []error
	for _, left := range leftovers {
		switch {
		case left.isDefinition: // if the server rejects the patch, it will reject the deletion too
			_, err = c.do(ctx, mergePatch(left.Path, `{"spec":{"conversion":{"strategy":"None","webhook":null}}}`))
			errs = append(errs, err)
		case isNamespace(left.Path):
			blocking, err := l.withFinalizers(ctx, left.name)
			paths, errs = append(paths, blocking...), append(errs, err)
		}
		paths = append(paths, left.Path)
	}
	slices.SortStableFunc(paths, func(a, b string) int { return deletionRank(a) - deletionRank(b) })
	return errors.Join(append(errs, c.removeAll(ctx, paths))...)
}

// lister lists the metadata of objects.
type lister struct {
	client    metadata.Interface
	resources []resource // those that can be listed and deleted, the built-in ones first
}

func newLister(ctx context.Context, config *rest.Config) (*lister, error) {
	config = rest.CopyConfig(config)
	config.QPS, config.Timeout, config.WarningHandler = -1, requestTimeout, rest.NoWarnings{}
	client, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("create a client: %w", err)
	}
	discoveryClient, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("create a client: %w", err)
	}
	lists, err := discoveryClient.ServerPreferredResourcesWithContext(ctx)
	if err != nil && !discovery.IsGroupDiscoveryFailedError(err) { // an extension server may be down
		return nil, fmt.Errorf("discover the resources: %w", err)
	}
	var builtIn, others []resource
	for _, list := range discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"list", "delete"}}, lists) {
		gv, err := schema.ParseGroupVersion(list.GroupVersion)
		if err != nil {
			return nil, fmt.Errorf("discover the resources: %w", err)
		}
		for _, r := range list.APIResources {
			if found := (resource{gv.WithResource(r.Name), r.Namespaced}); found.isBuiltIn() {
				builtIn = append(builtIn, found)
			} else {
				others = append(others, found)
			}
		}
	}
	return &lister{client: client, resources: append(builtIn, others...)}, nil
}

func (r resource) isBuiltIn() bool {
	return scheme.Scheme.IsGroupRegistered(r.Group) || r.GroupResource() == customResourceDefinitions
}

// withFinalizers returns the paths of the objects in a namespace that have finalizers.
func (l *lister) withFinalizers(ctx context.Context, namespace string) ([]string, error) {
	var paths []string
	for _, r := range l.resources {
		if !r.namespaced {
			continue
		}
		objects, err := l.list(ctx, r, namespace, "")
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			if len(o.Finalizers) > 0 {
				paths = append(paths, r.path(namespace, o.Name, ""))
			}
		}
	}
	return paths, nil
}

// list returns the objects that match a label selector. It ignores errors of resources that are not
// built in, because a broken extension of the cluster must not stop the cleanup.
func (l *lister) list(ctx context.Context, r resource, namespace, selector string) (
	[]metav1.PartialObjectMetadata, error) {
	list, err := l.client.Resource(r.GroupVersionResource).Namespace(namespace).
		List(ctx, metav1.ListOptions{LabelSelector: selector})
	switch {
	case err == nil:
		return list.Items, nil
	case r.isBuiltIn():
		return nil, fmt.Errorf("list %s: %w", r.GroupResource(), err)
	}
	return nil, nil
}
