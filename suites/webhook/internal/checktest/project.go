package checktest

import (
	"cmp"
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file defines a typical operator project that runs beside each faulty webhook. The checks
// make exceptions for what real operators do, and an exception could hide a bug. A faulty webhook
// on its own would never trigger those exceptions.
//
// A defaulter fills in a required field and omits zero values. A validator relies on another default, and reads the
// shelf to which a widget refers. A controller writes each widget. Widgets have two versions.

const (
	shelf = `{apiVersion: example.com/v1, kind: Shelf, metadata: {name: top}}`

	// projectFields is a merge patch for the schema of widgets.
	projectFields = `
properties:
  spec:
    required: [class]
    properties:
      class: {type: string, enum: [plain, fancy]}
      tier: {type: string}
      shelf: {type: string}
      isFragile: {type: boolean}`

	// projectManifests contains the Shelf CRD, the RBAC objects, and the project's correct
	// webhooks, whose configurations sort after those of the faulty webhook.
	projectManifests = `---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: shelves.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: shelves, kind: Shelf}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: widgets}
rules: [{apiGroups: [example.com], resources: ["*"], verbs: ["*"]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: widgets}
roleRef: {kind: ClusterRole, name: widgets}
subjects: [{kind: ServiceAccount, name: default, namespace: webhook}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: widgets, annotations: {cert-manager.io/inject-ca-from: webhook/webhook}}
webhooks:
- name: default.example.com
  clientConfig: {service: {name: webhook, namespace: webhook, path: /default}}
  rules: [{operations: [CREATE, UPDATE], apiGroups: [example.com], apiVersions: [v1], resources: [widgets]}]
  sideEffects: None
  admissionReviewVersions: [v1]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: widgets, annotations: {cert-manager.io/inject-ca-from: webhook/webhook}}
webhooks:
- name: check.example.com
  clientConfig: {service: {name: webhook, namespace: webhook, path: /check}}
  rules: [{operations: [CREATE, UPDATE], apiGroups: [example.com], apiVersions: [v1], resources: [widgets, shelves]}]
  sideEffects: None
  admissionReviewVersions: [v1]
`
)

// defaultWidget is the project's mutating webhook. It sets defaults and drops "" and false, but
// keeps 0, like a Go type with omitempty whose integers are pointers.
func defaultWidget(r *Review) {
	spec, _ := r.Get("spec").(object)
	for name, value := range spec {
		if value == "" || value == false {
			r.Object = edit.Without(r.Object, "spec", name)
		}
	}
	for name, value := range map[string]string{"class": "plain", "tier": "basic"} {
		if r.Get("spec", name) == nil {
			r.Set(value, "spec", name)
		}
	}
}

// checkWidget is the project's validating webhook. It checks only the fields that have changed.
func checkWidget(r *Review) {
	changed := func(name string) bool { return r.Old == nil || r.Get("spec", name) != edit.Get(r.Old, "spec", name) }
	if r.Kind.Kind != "Widget" || r.IsDeleting() {
		return
	}
	r.DenyIf(changed("tier") && !slices.Contains([]any{"basic", "premium"}, r.Get("spec", "tier")), "unknown tier")
	if name, _ := r.Get("spec", "shelf").(string); name != "" && changed("shelf") {
		path := "/apis/example.com/v1/namespaces/" + r.Namespace + "/shelves/" + url.PathEscape(name)
		r.DenyIf(r.Client.RESTClient().Get().AbsPath(path).Do(r.HTTP.Context()).Error() != nil, "unknown shelf")
	}
}

// controller writes an annotation into each new widget, once. It adds its finalizer, if it has one.
type controller struct {
	widgets   dynamic.NamespaceableResourceInterface
	finalizer string

	mu         sync.Mutex
	reconciled sets.Set[types.UID]
	// listedAt is the resource version of the last list that catchUp got, or "".
	listedAt string
}

func newController(config *rest.Config, finalizer string) *controller {
	widgets := schema.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "widgets"}
	return &controller{
		widgets: dynamic.NewForConfigOrDie(config).Resource(widgets), finalizer: finalizer,
		reconciled: sets.New[types.UID](),
	}
}

// start returns when the controller watches widgets. The caller must call run, which ends with ctx.
func (c *controller) start(ctx context.Context) (run func()) {
	watcher, err := c.widgets.Watch(ctx, metav1.ListOptions{})
	return func() {
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			if err == nil {
				for event := range watcher.ResultChan() {
					c.handle(ctx, event)
				}
			}
			watcher, err = c.widgets.Watch(ctx, metav1.ListOptions{}) // a change of the CRD ends a watch
		}, 10*time.Millisecond)
	}
}

func (c *controller) handle(ctx context.Context, event watch.Event) {
	if event.Type != watch.Added {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	widget := event.Object.(metav1.Object)
	order, err := resourceversion.CompareResourceVersion(widget.GetResourceVersion(), c.listedAt)
	if err != nil || order > 0 {
		c.reconcile(ctx, widget)
	}
}

// catchUp handles a list of all widgets, in place of the events that the watch has not delivered yet.
func (c *controller) catchUp(ctx context.Context, widgets metav1.PartialObjectMetadataList) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listedAt = widgets.ResourceVersion
	for _, widget := range widgets.Items {
		c.reconcile(ctx, &widget)
	}
}

func (c *controller) reconcile(ctx context.Context, widget metav1.Object) {
	if c.reconciled.Has(widget.GetUID()) {
		return
	}
	c.reconciled.Insert(widget.GetUID())
	// With the uid, a late patch cannot change the next widget of the same name.
	metadata := object{"uid": widget.GetUID(), "annotations": object{"reconciled": "yes"}}
	if c.finalizer != "" && len(widget.GetFinalizers()) == 0 {
		metadata["finalizers"] = []string{c.finalizer}
	}
	patch, _ := json.Marshal(object{"metadata": metadata}) // no error for plain data
	_, _ = c.widgets.Namespace(widget.GetNamespace()).Patch(ctx, widget.GetName(), types.MergePatchType, patch,
		metav1.PatchOptions{}) // the widget may be gone
}

// inProject adapts the samples of a Bug to the project: it puts a Shelf first, adds a Widget if
// there is none, and makes each Widget refer to the Shelf.
func inProject(t testing.TB, samples []manifest.Object) []manifest.Object {
	isWidget := func(o manifest.Object) bool { return o.GetKind() == "Widget" }
	if !slices.ContainsFunc(samples, isWidget) {
		samples = append(samples, parse(t, Widget)...)
	}
	for _, sample := range samples {
		if isWidget(sample) {
			sample.Object = edit.With(sample.Object, "top", "spec", "shelf")
		}
	}
	return append(parse(t, shelf), samples...)
}

// WithoutNotes returns the failures and the warnings.
func WithoutNotes(findings []check.Finding) []check.Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f check.Finding) bool {
		return cmp.Or(f.Level, f.Check.Level) == reports.LevelNote
	})
}
