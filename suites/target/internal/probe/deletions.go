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

// inertObjects returns the objects of inert.yaml. Their names are unique if name is.
func inertObjects(name string) (objects []*unstructured.Unstructured, _ error) {
	if err := yaml.Unmarshal([]byte(strings.ReplaceAll(inertYAML, "NAME", name)), &objects); err != nil {
		return nil, fmt.Errorf("inert.yaml: %w", err)
	}
	for _, object := range objects {
		object.SetName(cmp.Or(object.GetName(), name))
	}
	return objects, nil
}

// TryDeletions creates and deletes an object of each kind. The run has no webhook or policy yet, so each
// denial is the cluster's own. It returns an error if the run cannot delete namespaces.
func (p *Prober) TryDeletions(ctx context.Context, kinds sets.Set[string], namespaceLabels labels.Set) error {
	s := p.sentinels
	s.namespaceLabels = namespaceLabels
	name := "gatehouse-inert-" + s.labels[cluster.RunLabel]
	namespace := s.namespace()
	namespace.SetName(name)
	p.tryDeletion(ctx, namespace)
	if err := cluster.CheckDeletable(s.undeletable, namespace.GetKind()); err != nil {
		return fmt.Errorf("each case needs a namespace, but %w: exempt the label %s from it, and remove the empty "+
			"namespace %s with gatehouse conformance cleanup", err, cluster.RunLabel, name)
	}
	objects, err := inertObjects(name)
	for _, object := range objects {
		if kinds.Has(object.GetKind()) {
			object.SetLabels(s.labels)
			p.tryDeletion(ctx, object)
		}
	}
	return err
}

// Undeletable returns the objects that TryDeletions has left.
func (p *Prober) Undeletable() []reports.Undeletable { return p.sentinels.undeletable }

// tryDeletion adds an object to Undeletable if a webhook or a policy denies its deletion. The cases show why
// a kind cannot be created, and the end of the run reports other errors of the deletion.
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
	isFailedCall := func(err error) bool { return namesRule(err) && apierrors.IsInternalError(err) }
	err := remove()
	if isFailedCall(err) { // the webhook may be back in a moment
		p.monitor.Report(reports.Resent, fmt.Sprintf("DELETE %s: %v", path, err))
		err = retry.OnError(wait.Backoff{Duration: time.Second, Steps: 4}, isFailedCall, remove)
	}
	if kind, name := cluster.RuleIn(fmt.Sprint(err)); name != "" {
		s.undeletable = append(s.undeletable, reports.Undeletable{
			Kind: object.GetKind(), Rule: kind + " " + name, Path: path,
		})
	}
}
