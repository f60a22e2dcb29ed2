package probe

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

//go:embed inert.yaml
var inertYAML string

// InertObjects returns the objects in inert.yaml, which have no effect on a cluster. Their names
// are derived from name.
func InertObjects(name string) (objects []*unstructured.Unstructured, _ error) {
	if err := yaml.Unmarshal([]byte(strings.ReplaceAll(inertYAML, "NAME", name)), &objects); err != nil {
		return nil, fmt.Errorf("inert.yaml: %w", err)
	}
	for _, object := range objects {
		object.SetName(cmp.Or(object.GetName(), name))
	}
	return objects, nil
}

// TryDeletions creates and deletes an object of each kind, to find the kinds that the run could not
// clean up. The run has not created a webhook or a policy yet, so any denial comes from the
// cluster's own webhooks and policies. It returns an error if the run cannot delete namespaces.
func (p *Prober) TryDeletions(ctx context.Context, kinds sets.Set[string], namespaceLabels labels.Set) error {
	s := p.sentinels
	s.namespaceLabels = namespaceLabels
	name := "gatehouse-inert-" + s.labels[cluster.RunLabel]
	namespace := s.namespace(name)
	p.tryDeletion(ctx, namespace)
	if err := cluster.CheckDeletable(s.undeletable, namespace.GetKind()); err != nil {
		return fmt.Errorf("each case needs a namespace, but %w: exempt namespaces with the label %s from it, "+
			"and remove the empty namespace %s with gatehouse conformance cleanup", err, cluster.RunLabel, name)
	}
	objects, err := InertObjects(name)
	for _, object := range objects {
		if kinds.Has(object.GetKind()) {
			object.SetLabels(s.labels)
			p.tryDeletion(ctx, object)
		}
	}
	return err
}

// Undeletable returns the objects that TryDeletions created but was not allowed to delete.
func (p *Prober) Undeletable() []reports.Undeletable { return p.sentinels.undeletable }

// tryDeletion creates and deletes an object, and adds it to Undeletable if a webhook or a policy
// denies the deletion. It ignores other errors: the cases report a kind that cannot be created, and
// the final cleanup reports an object that is left.
func (p *Prober) tryDeletion(ctx context.Context, object *unstructured.Unstructured) {
	s := p.sentinels
	ctx, cancel := context.WithTimeout(ctx, client.Timeout)
	defer cancel()
	resource, _ := meta.UnsafeGuessKindToResource(object.GroupVersionKind())
	if _, err := s.client.Resource(resource).Create(ctx, object, metav1.CreateOptions{}); err != nil {
		return
	}
	path := client.Resource{GroupVersionResource: resource}.Path("", object.GetName(), "")
	remove := func() error { return s.client.Resource(resource).Delete(ctx, object.GetName(), metav1.DeleteOptions{}) }
	isFailedCall := func(err error) bool { return isFromAdmission(err) && apierrors.IsInternalError(err) }
	err := remove()
	if isFailedCall(err) { // the webhook may be back in a moment
		p.monitor.Report(reports.Resent, fmt.Sprintf("DELETE %s: %v", path, err))
		err = retry.OnError(wait.Backoff{Duration: time.Second, Steps: 4}, isFailedCall, remove)
	}
	if kind, name := cluster.WebhookOrPolicyIn(fmt.Sprint(err)); name != "" {
		s.undeletable = append(s.undeletable, reports.Undeletable{
			Kind: object.GetKind(), Rule: kind + " " + name, Path: path,
		})
	}
}
