package undertest

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
)

// prepareSamples collects the author's samples, those of the cases and generated ones. It creates the namespaces
// and the permissions that they need.
func (w *Webhook) prepareSamples(ctx context.Context) error {
	w.arrange(ctx, check.Step{})
	shared, err := w.placeWritten(ctx)
	if err != nil {
		return err
	}
	written := slices.DeleteFunc(slices.Clone(w.Written), func(s *check.Sample) bool { return s.Source == "" })
	for _, s := range written {
		s.Setup = shared
	}
	groups := [][]*check.Sample{written}
	for _, set := range samples.Groups(w.Tables.Tables) {
		groups = append(groups, w.seedsOf(ctx, set))
	}
	w.samples = slices.Concat(groups...)
	if err := w.authorizeUsers(ctx); err != nil {
		return err
	}
	w.chooseSeeds(ctx, groups)
	for _, s := range slices.Concat(w.generatedSamples(w.samples), w.pods(ctx, w.samples)) {
		var known []Object
		if s.Source == check.OwnPod {
			known = []Object{newNamespace(namespaceOf(s.Object), nil)}
		}
		w.installNamespace(ctx, s.Object, known)
		s.Setup = shared
		if s.Workload != nil {
			s.Setup = s.Workload.Setup
		}
		w.samples = append(w.samples, s)
	}
	if err := w.authorizeUsers(ctx); err != nil {
		return err
	}
	w.moveDeniedSamples(ctx)
	return nil
}

// chooseSeeds completes the setups in each group of samples, and chooses those of the cases that get variations.
func (w *Webhook) chooseSeeds(ctx context.Context, groups [][]*check.Sample) {
	seen := sets.New[string]()
	for _, group := range groups {
		results := w.resolve(ctx, group)
		for _, s := range group {
			if r := results[s]; r != nil && r.Allowed() && w.mayReach(r) && !seen.HasAll(traits(r)...) {
				s.Source = check.Admitted
				seen.Insert(traits(r)...)
			}
		}
	}
}

// mayReach reports whether a webhook has got a created object, or waits for other requests about it.
func (w *Webhook) mayReach(created *check.Result) bool {
	return created.HasReached() || !w.Matches(w.ResourceOf(created.Body), "", "CREATE")
}

// moveDeniedSamples moves a generated custom resource to the webhook's own namespace if it is allowed only there.
func (w *Webhook) moveDeniedSamples(ctx context.Context) {
	for _, s := range w.samples {
		if s.Source != check.FromSchema || get(s.Object, "metadata", "namespace") != check.Namespace {
			continue
		}
		moved := edit.With(s.Object, w.Manifests.Namespace, "metadata", "namespace")
		if w.Send(ctx, check.Step{Body: s.Object, Setup: s.Setup, Mode: check.DryRun}).Denied() &&
			w.Send(ctx, check.Step{Body: moved, Setup: s.Setup, Mode: check.DryRun}).Allowed() {
			s.Object = moved
		}
	}
}

// generatedSamples returns a sample of each kind that a webhook needs and that has none.
func (w *Webhook) generatedSamples(written []*check.Sample) (generated []*check.Sample) {
	for _, plain := range w.plainSamples() {
		r := w.ResourceOf(plain.Object)
		if r == nil {
			continue
		}
		for _, h := range w.Manifests.AllWebhooks() {
			selection := selection{h}
			isNeeded := selection.Names(r) || r.IsConvertedBy(h)
			if isNeeded && !w.hasSampleFor(selection, r, slices.Concat(written, generated)) {
				generated = append(generated, w.selectedForm(selection, plain))
			}
		}
	}
	return generated
}

// plainSamples returns an object of each common built-in kind, and of each version of each CRD.
func (w *Webhook) plainSamples() (samples []*check.Sample) {
	for _, object := range generate.Builtin() {
		samples = append(samples, &check.Sample{Object: object.Object, Source: check.Builtin})
	}
	for _, crd := range w.Manifests.CRDs {
		for _, version := range generate.ServedVersions(crd) {
			object := generate.Custom(crd, version).Object
			samples = append(samples, &check.Sample{Object: object, Source: check.FromSchema})
		}
	}
	return samples
}

// hasSampleFor reports whether a sample of a resource has the namespace and the labels that a selection
// asks for. Only samples that get variations count.
func (w *Webhook) hasSampleFor(selection selection, r *check.Resource, samples []*check.Sample) bool {
	namespace, labels := selection.namespace(), sets.KeySet(selection.labels(r))
	return slices.ContainsFunc(samples, func(s *check.Sample) bool {
		if !s.IsVaried() || w.ResourceOf(s.Object) != r {
			return false
		}
		isInNamespace := !r.IsNamespaced || namespace == check.Namespace || namespace == namespaceOf(s.Object)
		ownLabels, _ := get(s.Object, "metadata", "labels").(Object)
		return isInNamespace && sets.KeySet(ownLabels).IsSuperset(labels)
	})
}

// selectedForm returns a plain sample with a name, and with the namespace and the labels of a selection.
func (w *Webhook) selectedForm(selection selection, plain *check.Sample) *check.Sample {
	r := w.ResourceOf(plain.Object)
	object := edit.With(plain.Object, "gatehouse-"+r.Resource+"-"+r.Version, "metadata", "name")
	object = w.inNamespace(object, selection.namespace())
	for key, value := range selection.labels(r) {
		object = edit.With(object, value, "metadata", "labels", key)
	}
	return &check.Sample{Object: object, Source: plain.Source}
}

// pods returns the pods that controllers create for the workloads in the manifests and in
// the samples. It returns nil if no webhook is for pods.
func (w *Webhook) pods(ctx context.Context, written []*check.Sample) []*check.Sample {
	if !w.Matches(w.ResourceOf(Object{"apiVersion": "v1", "kind": "Pod"}), "", admissionregistrationv1.Create) {
		return nil
	}
	var pods []*check.Sample
	for _, own := range w.Manifests.Workloads {
		workload := edit.With(own.Object.Object, own.Namespace, "metadata", "namespace")
		pod, _ := w.podOf(ctx, workload) // Rejected has the error
		if own.Kind == "Pod" {
			pod = &check.Sample{Object: edit.With(workload, own.Name+"-copy", "metadata", "name")}
		}
		if pod != nil {
			pod.Source, pod.Position = check.OwnPod, own.Object.Position
			pods = append(pods, pod)
		}
	}
	for _, s := range written {
		if s.Source != check.Admitted {
			continue
		}
		if pod, _ := w.podOf(ctx, s.Object); pod != nil { // a check reports a sample that is rejected
			pod.Source, pod.Position, pod.Workload = check.WorkloadPod, s.Position, s
			pod.IsFromCase = s.IsFromCase
			pods = append(pods, pod)
		}
	}
	return pods
}

// podOf returns the first pod of a workload. It returns nil for other objects.
func (w *Webhook) podOf(ctx context.Context, workload Object) (*check.Sample, error) {
	r := w.ResourceOf(workload)
	if r == nil || r.Kind == "Pod" || !workloads.Is(schema.GroupKind{Group: r.Group, Kind: r.Kind}) {
		return nil, nil
	}
	// The API server adds the defaults. The workload's own namespace may not exist yet, or have it already.
	const namespace = metav1.NamespacePublic
	answer := w.prepare(ctx, http.MethodPost, r.Path(namespace, "", "")+"?dryRun=All",
		edit.With(check.AsWritten(workload), namespace, "metadata", "namespace"))
	if answer.Err() != nil {
		return nil, answer.Err()
	}
	pod, controller, err := workloads.Pod(ctx, answer.Fields())
	if err != nil {
		return nil, err
	}
	pod.Namespace = namespaceOf(workload)
	pod.OwnerReferences = nil                                             // the owner does not exist
	object, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(pod) // no error for this type
	// The names of real pods have a hash, which changes with the template. Keys must not.
	object = edit.Without(edit.Without(object, "status"), "metadata", "name")
	object = edit.With(object, nameOf(workload)+"-", "metadata", "generateName")
	return &check.Sample{Object: object, User: check.ServiceAccount(metav1.NamespaceSystem, controller)}, nil
}

// authorizeUsers lets the users of steps read and write the resources of the samples. It grants nothing
// else, because webhooks may ask what a user can do.
func (w *Webhook) authorizeUsers(ctx context.Context) error {
	var rules []any
	subjects := []Object{{"kind": "User", "name": check.PlainUser}, {"kind": "Group", "name": check.ControllerGroup}}
	for _, s := range w.samples {
		if s.User != nil {
			subjects = append(subjects, Object{"kind": "User", "name": s.User.Username})
		}
		r := w.ResourceOf(s.Object)
		resources := []string{r.Resource}
		for _, subresource := range r.Subresources {
			resources = append(resources, r.Resource+"/"+subresource)
		}
		rule := Object{"apiGroups": []string{r.Group}, "resources": resources, "verbs": []string{"*"}}
		if !slices.ContainsFunc(rules, func(other any) bool { return reflect.DeepEqual(rule, other) }) {
			rules = append(rules, rule)
		}
	}
	const role = "gatehouse-samples"
	granted := Object{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole",
		"metadata": Object{"name": role}, "rules": rules}
	return errors.Join(
		w.install(ctx, granted),
		w.prepare(ctx, http.MethodPatch, objectPath(w.ResourceOf(granted), granted), granted).Err(),
		w.install(ctx, newBinding(role, subjects...)),
		w.waitUntilInEffect(ctx))
}

func newBinding(role string, subjects ...Object) Object {
	return Object{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding",
		"metadata": Object{"name": "gatehouse:" + role}, "roleRef": Object{"kind": "ClusterRole", "name": role},
		"subjects": subjects}
}
