package preflight

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// This file installs what exists before the manifests are applied.

// initialState is the result of an installer: what the API server has before the manifests are
// applied. The later steps only read it.
type initialState struct {
	// existing are the objects of the cluster that the manifests need.
	existing []manifest.Object
	// createdNamespaces lists the namespaces that the installer created because objects use them
	// but no file defines them.
	createdNamespaces []string
	// definedKinds are the custom kinds that the API server serves.
	definedKinds sets.Set[schema.GroupKind]
	// replaced holds the existing objects that the manifests update.
	replaced map[manifest.ID]*storedObject
	// omissions lists the parts of the real cluster that could not be reproduced, such as an object
	// that failed to install.
	omissions []omission
}

// isLeftUnchanged reports whether an object is a CRD from a chart's crds/ directory that the
// cluster already has. Helm does not update such a CRD.
func (initial initialState) isLeftUnchanged(o manifest.Object) bool {
	kind, _ := definedKind(o)
	return source.IsInCRDs(o) && initial.definedKinds.Has(kind)
}

func (initial initialState) existsWithUID(o manifest.Object) bool {
	existing := initial.replaced[o.ID()]
	return existing != nil && existing.GetUID() == o.GetUID()
}

// isResized reports whether a claim asks for another size than the one that it replaces.
func (initial initialState) isResized(claim manifest.Object) bool {
	size := func(o manifest.Object) string {
		value, _, _ := unstructured.NestedFieldNoCopy(o.Object, "spec", "resources", "requests", "storage")
		return fmt.Sprint(value)
	}
	old := initial.replaced[claim.ID()]
	return old != nil && size(old.Object) != size(claim)
}

// installer stores what exists before the manifests are applied.
type installer struct {
	plan      *plan
	api       *api
	inventory *inventory
	redactor  secrets.Redactor

	// definedKinds are the kinds of the CRDs that it has stored so far.
	definedKinds sets.Set[schema.GroupKind]
}

func newInstaller(p *plan, api *api, inventory *inventory, redactor secrets.Redactor) *installer {
	return &installer{
		plan: p, api: api, inventory: inventory, redactor: redactor, definedKinds: sets.New[schema.GroupKind](),
	}
}

// run installs the cluster's existing objects and the old manifests. If it fails, it still returns
// the state so far, which the report needs.
func (in *installer) run(
	ctx context.Context, existing []manifest.Object, showProgress func(what string, done, total int),
) (initialState, error) {
	created, namespacesErr := in.installNamespaces(ctx, existing)
	omissions, userErr := in.authorizeUser(ctx)
	initial := initialState{
		existing: existing, createdNamespaces: created, definedKinds: in.definedKinds,
		replaced: map[manifest.ID]*storedObject{}, omissions: omissions,
	}
	if err := errors.Join(namespacesErr, userErr); err != nil {
		return initial, err
	}
	objects := slices.Concat(existing, in.plan.input.old)
	isOld, isApplied := sets.New(in.plan.input.old...), idsOf(in.plan.manifests)
	manifest.Sort(objects)
	// Install validating policy bindings and webhook configurations last, because an existing
	// object can be older than a policy that would deny it.
	objects = slices.Concat(without(objects, isValidating), only(objects, isValidating))
	var problems []error
	var quotas []*storedObject
	for i, o := range objects {
		showProgress("existing objects", i, len(objects))
		from := handwritten
		if isOld.Has(o) {
			from = oldManifest
		} else if o.GetUID() != "" {
			from = exported
		}
		stored, err := in.install(ctx, o, from)
		if ctx.Err() != nil {
			return initial, ctx.Err()
		}
		if err != nil {
			omissions, problem := in.notInstalled(ctx, o, from, err)
			initial.omissions = append(initial.omissions, omissions...)
			problems = append(problems, problem)
			continue
		}
		if from == oldManifest || isApplied.has(o) {
			in.chargeChildren(ctx, stored, stored.typed, 1)
		}
		if isApplied.has(o) || (from == oldManifest && o.IsReplaced) {
			initial.replaced[o.ID()] = stored
		}
		if _, isQuota := stored.typed.(*corev1.ResourceQuota); isQuota {
			quotas = append(quotas, stored)
		}
	}
	if err := errors.Join(problems...); err != nil {
		return initial, &reports.InputError{Err: err}
	}
	startBudgets(quotas, initial.replaced)
	return initial, nil
}

// provenance says where an existing object comes from.
type provenance int

const (
	// handwritten is an object that somebody has written to describe the cluster.
	handwritten provenance = iota
	// exported is an object that was read from a real cluster, and so is known to be valid. It is
	// recognized by its uid.
	exported
	// oldManifest is an object of Options.From.
	oldManifest
)

// notInstalled handles an existing object that could not be installed. For a handwritten object it
// returns an error, because the user can correct the file. For any other object it returns a gap.
func (in *installer) notInstalled(
	ctx context.Context, o manifest.Object, from provenance, err error,
) ([]omission, error) {
	if errors.Is(err, manifest.ErrNoCRD) { // each new manifest of this kind reports the missing CRD
		return nil, nil
	}
	if from == handwritten {
		return nil, fmt.Errorf("%s: %s: %s", place(o), o.ID(), in.messageOf(o, err))
	}
	in.inventory.ensureNamespace(ctx, in.api, o)
	return []omission{{
		reports.Item{Kind: kindCondition, Name: o.ID().String(), Position: o.Position},
		reports.Gap{Reason: "Gatehouse cannot copy this object from --cluster or --from into its API server: " +
			in.messageOf(o, err)},
	}}, nil
}

// messageOf returns the error for an object without the values of Secrets.
func (in *installer) messageOf(o manifest.Object, err error) string {
	if failure, isStatus := errors.AsType[*apierrors.StatusError](err); isStatus {
		return in.redactor.Status(failure.ErrStatus, secrets.Is(o.Object)).Message
	}
	return in.redactor.Text(err.Error())
}

func only(objects []manifest.Object, test func(manifest.Object) bool) []manifest.Object {
	return without(objects, func(o manifest.Object) bool { return !test(o) })
}

func without(objects []manifest.Object, test func(manifest.Object) bool) []manifest.Object {
	return slices.DeleteFunc(slices.Clone(objects), test)
}

func isValidating(o manifest.Object) bool {
	return o.GetKind() == "ValidatingAdmissionPolicyBinding" || o.IsWebhookConfiguration()
}

// installNamespaces creates the namespaces that no file contains, and the objects that controllers
// create in every namespace. It returns the names of the new namespaces.
func (in *installer) installNamespaces(ctx context.Context, existing []manifest.Object) ([]string, error) {
	all := slices.Concat(in.plan.manifests, existing, in.plan.input.old)
	objects, used := manifest.MissingNamespaces(all), sets.New[string]()
	for _, o := range all {
		if o.GetNamespace() != "" && !used.Has(o.GetNamespace()) {
			used.Insert(o.GetNamespace())
			objects = append(objects,
				newObject(coreID("ServiceAccount", o.GetNamespace(), "default"), nil),
				newObject(coreID("ConfigMap", o.GetNamespace(), "kube-root-ca.crt"), nil))
		}
	}
	var created []string
	for _, o := range objects {
		if o.GetKind() == "Namespace" {
			created = append(created, o.GetName())
		} else {
			resource := corev1.Resource(strings.ToLower(o.GetKind()) + "s")
			budget := in.inventory.budgetOf(o.GetNamespace())
			budget.setCharges(o.ID(), newCharge(in.api.evaluators, resource, nil, 1))
		}
		in.api.loader.SetExisting(o.ID())
		if err := in.api.store(ctx, o); err != nil {
			return created, &reports.InputError{Err: fmt.Errorf("create %s: %w", o.ID(), err)}
		}
	}
	return created, nil
}

// authorizeUser binds the user to cluster-admin, unless Options.User is set and the role bindings
// in Options.Cluster define its permissions.
func (in *installer) authorizeUser(ctx context.Context) ([]omission, error) {
	if in.plan.hasPermissionsOfUser() {
		return nil, nil
	}
	var omissions []omission
	if user := in.plan.options.User; user != "" {
		omissions = append(omissions, omission{
			reports.Item{Kind: kindCondition, Name: "permissions"},
			reports.Gap{Reason: "--cluster has no role bindings, so Gatehouse gives " + user + " all permissions"},
		})
	}
	binding := newObject(clusterID(rbacv1.GroupName, "ClusterRoleBinding", defaultUser), map[string]any{
		"roleRef":  rbacv1.RoleRef{Kind: "ClusterRole", Name: "cluster-admin"},
		"subjects": []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: in.plan.user().UserName}},
	})
	return omissions, in.api.store(ctx, binding)
}

// install stores an existing object, even if admission denies it.
func (in *installer) install(ctx context.Context, o manifest.Object, from provenance) (*storedObject, error) {
	defer in.plan.options.begin(o)()
	result, err := in.storeExisting(ctx, o, from)
	if err != nil {
		return nil, err
	}
	if from != oldManifest {
		in.api.loader.SetExisting(o.ID())
	}
	if kind, isCRD := definedKind(o); isCRD {
		in.definedKinds.Insert(kind)
	}
	stored, err := in.inventory.register(ctx, in.api, o, result)
	if err != nil {
		return nil, err
	}
	if claim, isClaim := stored.typed.(*corev1.PersistentVolumeClaim); isClaim && from != exported {
		return stored, in.api.bind(ctx, claim)
	}
	return stored, nil
}

// storeExisting stores an object that already exists in the cluster. It applies the object if
// possible, and bypasses validation and admission if the object was exported, or may be older than
// the policy or CRD schema that rejects it.
func (in *installer) storeExisting(ctx context.Context, o manifest.Object, from provenance) (manifest.Result, error) {
	if from == exported { // it is valid, and validating a CRD is slow
		return in.api.storeUnchecked(ctx, o)
	}
	if from == oldManifest && in.plan.methodOf(o) == manifest.ServerSide {
		// If this fails, an older tool may have applied the object client-side, so try that next.
		if result, err := in.api.load(ctx, o, manifest.ServerSide); err == nil {
			return result, nil
		}
	}
	result, err := in.api.load(ctx, o, manifest.ThreeWay)
	// A custom resource can be invalid because its CRD changed later. An invalid object of a
	// built-in kind cannot have been installed.
	mayBeOlderThanSchema := from == oldManifest && in.definedKinds.Has(o.ID().GroupKind)
	if apierrors.IsForbidden(err) || (err != nil && mayBeOlderThanSchema) {
		return in.api.storeUnchecked(ctx, o)
	}
	return result, err
}

// chargeChildren adds the quota usage of the objects that controllers created for an existing
// workload, such as its pods.
func (in *installer) chargeChildren(ctx context.Context, o *storedObject, parent runtime.Object, parents int) {
	for _, child := range workloads.Children(ctx, parent) {
		object, _ := in.api.create(ctx, child) // existing pods count even if new ones are denied
		o.addCharge(newCharge(in.api.evaluators, child.Resource.GroupResource(), object, parents*child.Count))
		in.chargeChildren(ctx, o, object, parents*child.Count)
	}
}

// startBudgets puts the existing quotas into effect. They start from the usage in their status,
// less the pods that the manifests replace.
func startBudgets(quotas []*storedObject, replaced map[manifest.ID]*storedObject) {
	for _, o := range quotas {
		var reported corev1.ResourceQuota
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Unstructured.Object, &reported) // it is valid
		o.budget.setQuota(o.typed.(*corev1.ResourceQuota), reported.Status.Used)
	}
	for _, o := range replaced {
		o.releaseChildren()
	}
}
