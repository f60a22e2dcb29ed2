package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// Sample is an object from which inputs are made.
type Sample struct {
	Object Object `json:"object"`
	Source Source `json:"source"`
	// Position is where the author has written the object. It is zero for a generated one.
	Position tree.Position `json:"position,omitzero"`
	// Message is a part of the error for a denied sample, or a regular expression for a part.
	Message string `json:"message,omitempty"`
	// User creates the object. The default is samples.user.
	User *User `json:"user,omitempty"`

	workload *Sample // for a WorkloadPod
}

// UnmarshalJSON decodes a sample. Integers in its object become int64, as everywhere.
func (s *Sample) UnmarshalJSON(data []byte) error {
	type plain Sample // without this method
	return utiljson.Unmarshal(data, (*plain)(s))
}

// Source says where a sample comes from.
type Source string

// The sources of samples.
const (
	Admitted    Source = "admitted"     // samples.admitted
	Denied      Source = "denied"       // samples.denied
	Builtin     Source = "builtin"      // a plain object of a built-in kind
	FromSchema  Source = "schema"       // the smallest object of a custom resource, which may be invalid
	WorkloadPod Source = "workload-pod" // a pod of a workload in samples.admitted
	OwnPod      Source = "own-pod"      // a pod of a workload in the manifests
	Similar     Source = "similar"      // like an admitted sample, so it is not varied
	SystemPod   Source = "system-pod"   // a plain pod in kube-system
)

// String returns the version, the kind and the name of the sample.
func (s *Sample) String() string {
	name := cmp.Or(nameOf(s.Object), fmt.Sprint(get(s.Object, "metadata", "generateName"), "*"))
	return fmt.Sprint(s.Object["apiVersion"], " ", s.Object["kind"], " ", name)
}

// Namespace is the namespace of the samples that have none. It matches the selectors of the webhooks.
const Namespace = "gatehouse-check"

// Steps may impersonate this user, and members of this group.
const (
	PlainUser       = "jane@example.com"
	controllerGroup = "gatehouse:controllers"
)

// administrator returns the default user of samples.
func administrator() User { return User{"kubernetes-admin", []string{"system:masters"}} }

// ServiceAccount returns the user of a service account, with access to the resources of the samples.
func ServiceAccount(namespace, name string) *User {
	groups := append(serviceaccount.MakeGroupNames(namespace), controllerGroup)
	return &User{serviceaccount.MakeUsername(namespace, name), groups}
}

// Matches reports whether the rules of a webhook name a resource or one of its subresources, with one
// of the operations. It only saves requests: the API server decides which webhooks it calls.
func (e *Env) Matches(r *Resource, subresource string, operations ...admissionregistrationv1.OperationType) bool {
	resource := r.GroupVersion().WithResource(strings.TrimSuffix(r.Resource+"/"+subresource, "/"))
	return slices.ContainsFunc(e.Manifests.Webhooks, func(h *manifests.Webhook) bool {
		return h.MatchesResource(resource, operations...)
	})
}

// Converter returns the conversion webhook of a resource, or nil.
func (e *Env) Converter(r *Resource) *manifests.Webhook {
	for _, h := range e.Manifests.Conversions {
		if h.Configuration == r.GroupResource().String() {
			return h
		}
	}
	return nil
}

// NewNamespace returns a namespace that matches the selectors of the webhooks.
func (e *Env) NewNamespace(name string) Object {
	labels := Object{}
	for _, h := range e.Manifests.Webhooks {
		maps.Copy(labels, RequiredLabels(h.NamespaceSelector))
	}
	return newNamespace(name, labels)
}

// RequiredLabels returns labels with which an object matches a selector.
func RequiredLabels(selector *metav1.LabelSelector) Object {
	labels := Object{}
	if selector == nil {
		return labels
	}
	for key, value := range selector.MatchLabels {
		labels[key] = value
	}
	for _, requirement := range selector.MatchExpressions {
		if requirement.Operator == metav1.LabelSelectorOpIn || requirement.Operator == metav1.LabelSelectorOpExists {
			labels[requirement.Key] = append(slices.Clone(requirement.Values), "true")[0]
		}
	}
	return labels
}

// ReadSamples reads the files of samples into Written.
func (e *Env) ReadSamples(sandbox *manifest.Sandbox) error {
	var errs []error
	read := func(path string, source Source, message string) {
		objects, err := sandbox.Read(nil, e.Config.Resolve(path))
		if err == nil && len(objects) == 0 {
			err = fmt.Errorf("%s: samples: %s has no objects", e.Config.Path, path)
		}
		errs = append(errs, err)
		for _, o := range objects {
			e.Written = append(e.Written, &Sample{
				Object: o.Object, Source: source, Position: o.Position, Message: message,
			})
		}
	}
	for _, path := range e.Config.Samples.Setup {
		read(path, "", "")
	}
	for _, path := range e.Config.Samples.Admitted {
		read(path, Admitted, "")
	}
	for _, denied := range e.Config.Samples.Denied {
		read(denied.File, Denied, denied.Message)
	}
	return errors.Join(errs...)
}

// prepareSamples creates the objects in samples.setup, adds generated samples, and creates the
// namespaces and the permissions that the samples need.
func (e *Env) prepareSamples(ctx context.Context) error {
	if err := errors.Join(e.discover(ctx, e.Manifests.CRDs), e.install(ctx, e.NewNamespace(Namespace))); err != nil {
		return err
	}
	var samples []*Sample
	for _, s := range e.Written {
		if e.ResourceOf(s.Object) == nil { // samples.setup may have its definition
			if err := errors.Join(e.waitUntilInEffect(ctx), e.discover(ctx, e.Manifests.CRDs)); err != nil {
				return err
			}
		}
		if e.ResourceOf(s.Object) == nil {
			return &reports.InputError{Err: fmt.Errorf("%s: the API server does not serve the kind %v of %v: "+
				"add its CustomResourceDefinition to the manifests", s.Position, s.Object["kind"], s.Object["apiVersion"])}
		}
		s.Object = e.inNamespace(s.Object, Namespace)
		if s.Source != "" {
			if err := e.decode(ctx, s.Object); err != nil && s.Source == Admitted {
				return e.rejection(s.Object, s.Position, err)
			}
			samples = append(samples, s)
		} else if err := e.installSetup(ctx, s.Object); err != nil {
			return e.rejection(s.Object, s.Position, err)
		}
	}
	e.Samples, e.state.setup = slices.Concat(samples, e.generatedSamples(samples), e.pods(ctx, samples)), e.Setup
	for _, s := range e.Samples {
		name, _ := get(s.Object, "metadata", "namespace").(string)
		namespace := e.NewNamespace(name)
		if s.Source == OwnPod {
			namespace = newNamespace(name, nil)
		}
		if name != "" {
			_ = e.install(ctx, namespace) // the API server then rejects the sample, and a check reports that
		}
	}
	return e.authorizeUsers(ctx)
}

// inNamespace returns an object with a namespace, if its kind needs one.
func (e *Env) inNamespace(object Object, fallback string) Object {
	if !e.ResourceOf(object).IsNamespaced {
		return generate.Without(object, "metadata", "namespace")
	}
	namespace, _ := get(object, "metadata", "namespace").(string)
	return generate.With(object, cmp.Or(namespace, fallback), "metadata", "namespace")
}

// installSetup creates an object of samples.setup. Steps can remove it, unless others depend on it.
func (e *Env) installSetup(ctx context.Context, object Object) error {
	path := e.ResourceOf(object).path(object)
	if e.prepare(ctx, http.MethodGet, path, nil).err == nil { // users may add labels to objects of the manifests
		return e.prepare(ctx, http.MethodPatch, path, object).err
	}
	isInside := func(s *Sample) bool { return get(s.Object, "metadata", "namespace") == nameOf(object) }
	if kind := object["kind"]; kind != "CustomResourceDefinition" && nameOf(object) != "" &&
		(kind != "Namespace" || !slices.ContainsFunc(e.Written, isInside)) {
		e.Setup = append(e.Setup, object)
	}
	return e.install(ctx, object)
}

// generatedSamples returns a sample of each kind that a webhook needs and samples.admitted lacks.
func (e *Env) generatedSamples(written []*Sample) []*Sample {
	var candidates, samples []*Sample
	for _, object := range generate.Builtin() {
		candidates = append(candidates, &Sample{Object: object.Object, Source: Builtin})
	}
	for _, definition := range e.Manifests.CRDs {
		for _, version := range generate.ServedVersions(definition) {
			object := generate.Custom(definition, version).Object
			candidates = append(candidates, &Sample{Object: object, Source: FromSchema})
		}
	}
	for _, candidate := range candidates {
		r := e.ResourceOf(candidate.Object)
		for _, h := range e.Manifests.AllWebhooks() {
			if r == nil || !names(h, r) && h != e.Converter(r) {
				continue
			}
			object := generate.With(candidate.Object, "gatehouse-"+r.Resource+"-"+r.Version, "metadata", "name")
			object = e.inNamespace(object, Namespace)
			labels := selectedLabels(h, r)
			for key, value := range labels {
				object = generate.With(object, value, "metadata", "labels", key)
			}
			if !slices.ContainsFunc(slices.Concat(written, samples), func(s *Sample) bool {
				own, _ := get(s.Object, "metadata", "labels").(Object)
				return s.Source != Denied && e.ResourceOf(s.Object) == r &&
					!slices.ContainsFunc(slices.Collect(maps.Keys(labels)), func(key string) bool {
						return own[key] == nil
					})
			}) {
				samples = append(samples, &Sample{Object: object, Source: candidate.Source})
			}
		}
	}
	return samples
}

// selectedLabels returns the labels with which an object of a resource matches the selectors of a webhook.
func selectedLabels(h *manifests.Webhook, r *Resource) Object {
	labels := RequiredLabels(h.ObjectSelector)
	if r.Resource == "namespaces" {
		maps.Copy(labels, RequiredLabels(h.NamespaceSelector))
	}
	return labels
}

// NewSample returns a plain object of a resource, with the labels that the selectors ask for.
func (e *Env) NewSample(r *Resource, name string) Object {
	object := Object{"apiVersion": r.GroupVersion().String(), "kind": r.Kind}
	builtin := generate.Builtin()
	if i := slices.IndexFunc(builtin, func(o *unstructured.Unstructured) bool {
		return e.ResourceOf(o.Object) == r
	}); i >= 0 {
		object = builtin[i].Object
	} else {
		object = generate.MinimalObject(r.GroupVersion().String(), r.Kind, e.SchemaOf(object))
	}
	for _, h := range e.Manifests.Webhooks {
		for key, value := range selectedLabels(h, r) {
			if names(h, r) {
				object = generate.With(object, value, "metadata", "labels", key)
			}
		}
	}
	return generate.With(object, name, "metadata", "name")
}

// Names reports whether any rule names a resource or one of its subresources.
func (e *Env) Names(r *Resource) bool {
	return slices.ContainsFunc(e.Manifests.Webhooks, func(h *manifests.Webhook) bool { return names(h, r) })
}

// names reports whether the rules of a webhook name a resource or one of its subresources.
func names(h *manifests.Webhook, r *Resource) bool {
	return h.MatchesResource(r.GroupVersionResource) ||
		slices.ContainsFunc(r.Subresources, func(subresource string) bool {
			return h.MatchesResource(r.GroupVersion().WithResource(r.Resource + "/" + subresource))
		})
}

// pods returns the pods that controllers create for the workloads in the manifests and in
// samples.admitted, and one in kube-system. It returns nil if no webhook is for pods.
func (e *Env) pods(ctx context.Context, written []*Sample) []*Sample {
	system := Object{
		"apiVersion": "v1", "kind": "Pod",
		"metadata": Object{"namespace": metav1.NamespaceSystem, "generateName": "gatehouse-system-"},
		"spec":     Object{"containers": []any{Object{"name": "main", "image": "registry.k8s.io/kube-proxy:v1"}}},
	}
	if !e.Matches(e.ResourceOf(system), "", admissionregistrationv1.Create) {
		return nil
	}
	pods := []*Sample{
		{Object: system, Source: SystemPod, User: ServiceAccount(metav1.NamespaceSystem, "replicaset-controller")},
	}
	for _, w := range e.Manifests.Workloads {
		workload := generate.With(w.Object.Object, w.Namespace, "metadata", "namespace")
		pod, err := e.podOf(ctx, workload)
		if w.Kind == "Pod" {
			pod = &Sample{Object: workload}
		}
		if err != nil {
			rejected, other := manifest.Extract[*manifest.InvalidError](e.rejection(workload, w.Object.Position, err))
			e.Rejected, e.err = append(e.Rejected, rejected...), cmp.Or(e.err, other)
		} else if pod != nil {
			pod.Source, pod.Position = OwnPod, w.Object.Position
			pods = append(pods, pod)
		}
	}
	for _, s := range written {
		if s.Source != Admitted {
			continue
		}
		if pod, _ := e.podOf(ctx, s.Object); pod != nil { // a check reports a sample that is rejected
			pod.Source, pod.Position, pod.workload = WorkloadPod, s.Position, s
			pods = append(pods, pod)
		}
	}
	return pods
}

// podOf returns the first pod of a workload. It returns nil for other objects.
func (e *Env) podOf(ctx context.Context, workload Object) (*Sample, error) {
	r := e.ResourceOf(workload)
	if r == nil || r.Kind == "Pod" || !workloads.Is(schema.GroupKind{Group: r.Group, Kind: r.Kind}) {
		return nil, nil
	}
	// The API server adds the defaults. The workload's own namespace may not exist yet, or have it already.
	const namespace = metav1.NamespacePublic
	answer := e.prepare(ctx, http.MethodPost, r.Path(namespace, "", "")+"?dryRun=All",
		generate.With(AsWritten(workload), namespace, "metadata", "namespace"))
	if answer.err != nil {
		return nil, answer.err
	}
	pod, controller, err := workloads.Pod(ctx, answer.object)
	if err != nil {
		return nil, err
	}
	pod.Namespace = namespaceOf(workload)
	pod.OwnerReferences = nil                                             // the owner does not exist
	object, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(pod) // no error for this type
	// The names of real pods have a hash, which changes with the template. Keys must not.
	object = generate.Without(generate.Without(object, "status"), "metadata", "name")
	object = generate.With(object, nameOf(workload)+"-", "metadata", "generateName")
	return &Sample{Object: object, User: ServiceAccount(metav1.NamespaceSystem, controller)}, nil
}

// authorizeUsers lets the users of steps read and write the resources of the samples. It grants nothing
// else, because webhooks may ask what a user can do.
func (e *Env) authorizeUsers(ctx context.Context) error {
	e.user = administrator()
	if user := e.Config.Samples.User; user != nil {
		e.user = User{user.Username, user.Groups}
	}
	var rules []any
	for _, s := range e.Samples {
		r := e.ResourceOf(s.Object)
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
	return errors.Join(
		e.install(ctx, Object{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole",
			"metadata": Object{"name": role}, "rules": rules}),
		e.install(ctx, newBinding(role, Object{"kind": "User", "name": e.user.Name},
			Object{"kind": "User", "name": PlainUser}, Object{"kind": "Group", "name": controllerGroup})))
}

func newBinding(role string, subjects ...Object) Object {
	return Object{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding",
		"metadata": Object{"name": "gatehouse:" + role}, "roleRef": Object{"kind": "ClusterRole", "name": role},
		"subjects": subjects}
}

// Variations returns at most limit inputs for the sample of the pass: those with the values of denied
// samples, with values where the webhooks add something, and from the schema.
func (p *Pass) Variations(limit int) []Input {
	s := p.Sample
	var inputs []Input
	add := func(all []generate.Edits, isFromDenied bool) {
		for _, edits := range all {
			inputs = append(inputs, Input{s, edits, isFromDenied})
		}
	}
	if s.Source != Admitted && s.Source != Builtin && s.Source != FromSchema {
		return nil
	}
	r := p.ResourceOf(s.Object)
	for _, other := range p.Samples {
		if other.Source == Denied && p.ResourceOf(other.Object) == r {
			add(generate.ValuesOf(s.Object, other.Object), true)
		}
	}
	limit += min(len(inputs), limit) // they should not displace the others
	if base := p.Base(); base.Allowed() && base.Sent != nil {
		add(generate.InMutatedFields(base.Sent, base.Mutated), false)
	}
	if r.IsNamespaced {
		move := generate.Edit{Op: generate.Set, Path: generate.Path{"metadata", "namespace"}, Value: "default"}
		add([]generate.Edits{{move}}, false)
	}
	vary := p.Vary
	if vary == nil {
		vary = generate.Variations
	}
	add(vary(s.Object, p.SchemaOf(s.Object)), false)
	seesStatus := p.Converter(r) != nil || p.Matches(r, "status") || r.Definition != nil && p.Matches(r, "", "UPDATE", "DELETE")
	seen := map[string]bool{fmt.Sprint(s.Object): true}
	inputs = slices.DeleteFunc(inputs, func(in Input) bool {
		if len(seen) > limit || in.Edits.Touch("status") && !seesStatus {
			return true
		}
		text := fmt.Sprint(in.Object())
		defer func() { seen[text] = true }()
		return seen[text]
	})
	return inputs
}
