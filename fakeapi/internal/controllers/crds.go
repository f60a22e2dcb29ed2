package controllers

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apiextensions-apiserver/pkg/apihelpers"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensionsclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset/typed/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/controller/finalizer"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/apiserver/pkg/util/webhook"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
)

// This file does the work of the controllers in k8s.io/apiextensions-apiserver/pkg/controller:
// status, establish, apiapproval and finalizer. The originals are not used because they need
// informers, so a response could not wait until they are done.

type crd = apiextensions.CustomResourceDefinition

// crdTasks returns the tasks that a change of a CRD causes. Other CRDs of its
// group may wait for names that it no longer uses.
func (b *Builtin) crdTasks(changed *crd) []task {
	tasks := []task{
		{controller: crdStatus, name: changed.Name}, {controller: autoRegistration, name: changed.Spec.Group},
	}
	if changed.DeletionTimestamp != nil {
		tasks = append(tasks, task{controller: crdFinalizer, name: changed.Name})
	}
	return append(tasks, b.waitingForNames(changed)...)
}

// waitingForNames returns the tasks of the other CRDs in a group whose names have a
// conflict.
func (b *Builtin) waitingForNames(changed *crd) []task {
	var tasks []task
	for _, other := range b.registry.CRDs(changed.Spec.Group) {
		if other.Name != changed.Name && apiextensions.IsCRDConditionFalse(other, apiextensions.NamesAccepted) &&
			!hasItsNames(other) {
			tasks = append(tasks, task{controller: crdStatus, name: other.Name})
		}
	}
	return tasks
}

func hasItsNames(d *crd) bool {
	return equality.Semantic.DeepEqual(d.Spec.Names, d.Status.AcceptedNames)
}

// syncCRD sets the accepted names and the conditions of a CRD, in one write. A kube-apiserver needs
// two or three. syncCRD never sets NonStructuralSchema, which only CRDs from before v1.22 can need.
func (b *Builtin) syncCRD(ctx context.Context, t task) error {
	stored, err := b.registry.CRD(t.name)
	if err != nil {
		return unlessGone(err)
	}
	d := withOwnStatus(stored)
	b.acceptNames(d)
	establish(d)
	checkApproval(d)
	// Write the status directly to the store if no webhook, policy or log can see the write. The
	// API handler would double the time that it takes to create a large CRD. The admission
	// metrics do not count a direct write.
	isReplaced := !equality.Semantic.DeepEqual(stored.Status, d.Status) && !b.isObserved(apiextensions.GroupName) &&
		b.registry.ReplaceCRDStatus(ctx, stored, d.Status)
	if !isReplaced {
		err = b.updateCRD(ctx, stored, d)
	}

	b.mu.Lock()
	delete(b.accepting, d.Name)
	b.mu.Unlock()
	if err != nil && !equality.Semantic.DeepEqual(stored.Status.AcceptedNames, d.Status.AcceptedNames) {
		for _, waiting := range b.waitingForNames(d) { // the names are free again
			b.start(ctx, waiting, false)
		}
	}
	return err
}

// withOwnStatus returns a copy of a CRD whose status and finalizers can be changed. It
// shares the spec, which can be large.
func withOwnStatus(stored *crd) *crd {
	d := *stored
	d.Finalizers, d.Status = slices.Clone(stored.Finalizers), *stored.Status.DeepCopy()
	return &d
}

// updateCRD writes the status and the finalizers of a CRD if they have changed.
func (b *Builtin) updateCRD(ctx context.Context, stored, d *crd) error {
	if equality.Semantic.DeepEqual(stored.Status, d.Status) && slices.Equal(stored.Finalizers, d.Finalizers) {
		return nil
	}
	var versioned apiextensionsv1.CustomResourceDefinition
	err := apiextensionsv1.Convert_apiextensions_CustomResourceDefinition_To_v1_CustomResourceDefinition(
		d, &versioned, nil)
	if err != nil {
		return err
	}
	client, err := apiextensionsclient.NewForConfigAndClient(b.asServer())
	if err != nil {
		return err
	}
	// Unlike UpdateStatus, this does not decode the response.
	return client.RESTClient().Put().Resource("customresourcedefinitions").Name(d.Name).SubResource("status").
		Body(&versioned).Do(ctx).Error()
}

func setCondition(
	d *crd, kind apiextensions.CustomResourceDefinitionConditionType, isTrue bool, reason, message string,
) {
	status := apiextensions.ConditionFalse
	if isTrue {
		status = apiextensions.ConditionTrue
	}
	apiextensions.SetCRDCondition(d, apiextensions.CustomResourceDefinitionCondition{
		Type: kind, Status: status, Reason: reason, Message: message,
	})
}

// acceptNames accepts the names of a CRD that are not in use in its group, and adds them to
// b.accepting.
func (b *Builtin) acceptNames(d *crd) {
	if hasItsNames(d) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	resources, kinds := sets.New[string](), sets.New[string]()
	for _, other := range b.registry.CRDs(d.Spec.Group) {
		for _, used := range []apiextensions.CustomResourceDefinitionNames{
			other.Status.AcceptedNames, b.accepting[other.Name],
		} {
			resources.Insert(used.Plural, used.Singular).Insert(used.ShortNames...)
			kinds.Insert(used.Kind, used.ListKind)
		}
	}
	wanted, accepted := d.Spec.Names, &d.Status.AcceptedNames
	reason, message := "NoConflicts", "no conflicts found"
	isAccepted := true
	// areFree reports whether each name is unused or already belongs to this CRD. If not, it
	// records the conflict.
	areFree := func(conflict string, used sets.Set[string], has []string, names ...string) bool {
		var conflicts []error
		for _, name := range names {
			if used.Has(name) && !slices.Contains(has, name) {
				conflicts = append(conflicts, fmt.Errorf("%q is already in use", name))
			}
		}
		if len(conflicts) > 0 {
			isAccepted, reason, message = false, conflict, utilerrors.NewAggregate(conflicts).Error()
		}
		return len(conflicts) == 0
	}
	accept := func(conflict string, used sets.Set[string], into *string, name string) {
		if areFree(conflict, used, []string{*into}, name) {
			*into = name
		}
	}
	accept("PluralConflict", resources, &accepted.Plural, wanted.Plural)
	accept("SingularConflict", resources, &accepted.Singular, wanted.Singular)
	if areFree("ShortNamesConflict", resources, accepted.ShortNames, wanted.ShortNames...) {
		accepted.ShortNames = wanted.ShortNames
	}
	accept("KindConflict", kinds, &accepted.Kind, wanted.Kind)
	accept("ListKindConflict", kinds, &accepted.ListKind, wanted.ListKind)
	accepted.Categories = wanted.Categories
	b.accepting[d.Name] = *accepted

	setCondition(d, apiextensions.NamesAccepted, isAccepted, reason, message)
	if apiextensions.FindCRDCondition(d, apiextensions.Established) == nil {
		setCondition(d, apiextensions.Established, false, "NotAccepted", "not all names are accepted")
	}
}

// establish sets the condition Established if the names are accepted. Once the condition is true,
// it stays true.
func establish(d *crd) {
	if !apiextensions.IsCRDConditionTrue(d, apiextensions.NamesAccepted) ||
		apiextensions.IsCRDConditionTrue(d, apiextensions.Established) {
		return
	}
	if c := d.Spec.Conversion; c != nil && c.WebhookClientConfig != nil &&
		len(webhook.ValidateCABundle(nil, c.WebhookClientConfig.CABundle)) > 0 {
		setCondition(d, apiextensions.Established, false, "InvalidCABundle",
			"The conversion webhook CABundle is invalid")
		return
	}
	setCondition(d, apiextensions.Established, true, "InitialNamesAccepted", "the initial names have been accepted")
}

// checkApproval sets the condition KubernetesAPIApprovalPolicyConformant of a CRD in a protected
// group such as *.k8s.io.
func checkApproval(d *crd) {
	if !apihelpers.IsProtectedCommunityGroup(d.Spec.Group) {
		return
	}
	state, message := apihelpers.GetAPIApprovalState(d.Annotations)
	reason := map[apihelpers.APIApprovalState]string{
		apihelpers.APIApproved: "ApprovedAnnotation", apihelpers.APIApprovalBypassed: "UnapprovedAnnotation",
		apihelpers.APIApprovalMissing: "MissingAnnotation", apihelpers.APIApprovalInvalid: "InvalidAnnotation",
	}[state]
	setCondition(d, apiextensions.KubernetesAPIApprovalPolicyConformant, state == apihelpers.APIApproved,
		reason, message)
}

// finalizeCRD deletes the custom resources of a terminating CRD, and then removes its
// finalizer. It runs again after each of its writes, and when a custom resource is gone.
func (b *Builtin) finalizeCRD(ctx context.Context, t task) error {
	stored, err := b.registry.CRD(t.name)
	if err != nil || stored.DeletionTimestamp == nil ||
		!apiextensions.CRDHasFinalizer(stored, apiextensions.CustomResourceCleanupFinalizer) {
		return unlessGone(err)
	}
	d := withOwnStatus(stored)
	const inProgress, failed = "InstanceDeletionInProgress", "InstanceDeletionFailed"
	setCondition(d, apiextensions.Terminating, true, inProgress, "CustomResource deletion is in progress")
	// Write the condition Terminating first. No custom resource is deleted unless admission allows
	// this write.
	if old := apiextensions.FindCRDCondition(stored, apiextensions.Terminating); old == nil ||
		(old.Reason != inProgress && old.Reason != failed) {
		return b.updateCRD(ctx, stored, d)
	}
	switch {
	case finalizer.OverlappingBuiltInResources()[schema.ParseGroupResource(d.Name)]:
		setCondition(d, apiextensions.Terminating, false, "OverlappingBuiltInResource",
			"instances overlap with built-in resources in storage")
	case !apiextensions.IsCRDConditionTrue(d, apiextensions.Established):
		setCondition(d, apiextensions.Terminating, false, "NeverEstablished", "resource was never established")
	default:
		remaining, err := b.deleteInstances(ctx, d.Name)
		if err != nil {
			setCondition(d, apiextensions.Terminating, true, failed, err.Error())
		}
		if err != nil || remaining > 0 {
			return errors.Join(err, b.updateCRD(ctx, stored, d))
		}
		setCondition(d, apiextensions.Terminating, false, "InstanceDeletionCompleted", "removed all instances")
	}
	apiextensions.CRDRemoveFinalizer(d, apiextensions.CustomResourceCleanupFinalizer)
	return b.updateCRD(ctx, stored, d)
}

// deleteInstances deletes the custom resources of a CRD, and returns the number of those
// that remain. As in a cluster, admission does not see these deletions.
func (b *Builtin) deleteInstances(ctx context.Context, name string) (remaining int, err error) {
	isOfCRD := func(w registry.Write) bool { return w.Resource.String() == name }
	if err := b.registry.WaitForWrites(ctx, isOfCRD); err != nil {
		return 0, err
	}
	instances, err := b.registry.Instances(name)
	if err != nil {
		return 0, fmt.Errorf("could not list instances: unable to find a custom resource client for %s: %w", name, err)
	}
	all, err := instances.List(ctx, nil)
	if err != nil {
		return 0, fmt.Errorf("could not list instances: %w", err)
	}
	namespaces := sets.New[string]()
	for _, item := range all.(*unstructured.UnstructuredList).Items {
		namespaces.Insert(item.GetNamespace())
	}
	var failures []error
	for _, namespace := range sets.List(namespaces) {
		ctx := request.WithNamespace(ctx, namespace)
		_, err := instances.DeleteCollection(ctx, rest.ValidateAllObjectFunc, nil, nil)
		failures = append(failures, err)
	}
	if err := utilerrors.NewAggregate(failures); err != nil {
		return 0, fmt.Errorf("could not issue all deletes: %w", err)
	}
	if all, err = instances.List(ctx, nil); err != nil {
		return 0, fmt.Errorf("could not confirm zero CustomResources remaining: %w", err)
	}
	return len(all.(*unstructured.UnstructuredList).Items), nil
}
