package capture

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

// This file handles the objects in samples.setup, to which other samples may refer.

// createSetup creates the setup samples and the namespaces of all samples.
func createSetup(ctx context.Context, api *apiClient, in Input) error {
	if err := api.discover(); err != nil {
		return err
	}
	labels := selectedLabels(in.Manifests)
	if err := api.ensureNamespace(ctx, checkNamespace, labels); err != nil {
		return err
	}
	others := []string{plainNamespace, metav1.NamespaceSystem}
	for _, w := range in.Manifests.Workloads {
		others = append(others, w.Namespace)
	}
	for _, name := range others {
		if err := api.ensureNamespace(ctx, name, nil); err != nil {
			return err
		}
	}
	for _, s := range in.Samples {
		if s.Setup {
			if r, _ := api.findResource(s.Object.GroupVersionKind()); r.namespaced && s.Object.GetNamespace() == "" {
				s.Object.SetNamespace(checkNamespace) // with the other samples
			}
			if err := api.install(ctx, s.Object); err != nil {
				return &UsageError{fmt.Errorf("%s: the API server rejects the object: %w", s.Position, err)}
			}
			if err := api.setStatus(ctx, s.Object); err != nil {
				return &UsageError{fmt.Errorf("%s: the API server rejects the status: %w", s.Position, err)}
			}
			if s.Object.GetKind() == "Namespace" {
				if err := api.addLabels(ctx, s.Object); err != nil {
					return err
				}
			}
		}
	}
	for _, s := range in.Samples {
		resource, found := api.findResource(s.Object.GroupVersionKind())
		if found && resource.namespaced && s.Object.GetNamespace() != "" {
			if err := api.ensureNamespace(ctx, s.Object.GetNamespace(), labels); err != nil {
				return err
			}
		}
	}
	return nil
}

// selectedLabels returns labels with which a namespace matches the selectors of the webhooks.
func selectedLabels(set *manifests.Set) map[string]string {
	labels := map[string]string{}
	for _, h := range set.Webhooks {
		maps.Copy(labels, matchingLabels(h.NamespaceSelector))
	}
	return labels
}

// changeSetup sends reviews that the webhook allowed again: CREATEs in a new namespace and while an object in
// samples.setup differs in one field, updates that remove the last finalizer after these objects were deleted, and
// CREATEs then and immediately after these objects were created again. Users may create and delete objects in any
// order, or all at once. The objects are those of the samples.
func changeSetup(
	ctx context.Context, env *testEnv, in Input, objects []*unstructured.Unstructured, calls []*Call,
) ([]*Call, error) {
	sender := &sender{env: env, manifests: in.Manifests}
	var creates, namespaced []*Call // of the author's samples
	var generated []*Call           // an object that Gatehouse made, if the author has none in a namespace
	for _, c := range calls {
		if !c.isCreate() || !c.Allowed() {
			continue
		}
		isNamespaced := metadataOf(c.Object())["namespace"] != nil
		if c.Sample.Position != "" {
			creates = append(creates, c)
			if isNamespaced {
				namespaced = append(namespaced, c)
			}
		} else if isNamespaced && generated == nil {
			generated = []*Call{c}
		}
	}
	if len(namespaced) == 0 {
		namespaced = generated
	}
	sender.sendInNewNamespace(ctx, namespaced)
	var paths []string
	for _, s := range in.Samples {
		resource, _ := env.api.findResource(s.Object.GroupVersionKind())
		path := resource.path(cmp.Or(s.Object.GetNamespace(), metav1.NamespaceDefault), s.Object.GetName())
		isNamespace := s.Object.GetKind() == "Namespace"
		if !s.Setup || !slices.Contains(env.api.created, path) ||
			isNamespace && slices.ContainsFunc(in.Samples, func(other *Sample) bool {
				return other.Object.GetNamespace() == s.Object.GetName()
			}) {
			continue
		}
		paths = append(paths, path)
		if isNamespace {
			continue
		}
		if err := sender.varySetup(ctx, path, creates); err != nil {
			return nil, err
		}
	}
	if len(paths) == 0 {
		return sender.calls, nil
	}
	deleteObjects, err := createObjects(ctx, env.api, objects)
	if err != nil {
		return nil, err
	}
	for _, path := range paths {
		answer, err := env.api.delete(ctx, path)
		if err == nil {
			err = env.api.removeFinalizers(ctx, path, answer)
		}
		if err != nil {
			return nil, err
		}
	}
	waitForInformers(ctx)
	afterDeletion := change{title: "after the objects in samples.setup were deleted", edit: func(map[string]any) {}}
	for _, c := range calls {
		if c.Variant == FinalizerRemoval && c.Allowed() && c.Base.Sample != nil && c.Base.Sample.group() == usual {
			afterDeletion.variant = FinalizerRemoval
			sender.sendChange(ctx, c, afterDeletion).Base = c.Base
		}
	}
	if err := deleteObjects(); err != nil {
		return nil, err
	}
	for _, c := range creates {
		afterDeletion.variant = OtherSetup
		// Webhooks for tenants require that the tenant of a new namespace exists.
		isExempt := c.Resource() == corev1.Resource("pods") || c.Resource() == corev1.Resource("namespaces")
		if isBuiltin(c.Object()) && specOf(c.Object()) != nil && !isExempt {
			afterDeletion.variant = BuiltinFirst
		}
		sender.sendChange(ctx, c, afterDeletion)
	}
	related := slices.DeleteFunc(creates, func(c *Call) bool { return !refersToSetup(c, in.Samples) })
	sender.sendEarly(ctx, related, func() error { return createSetup(ctx, env.api, in) },
		change{variant: AfterSetup, title: "the objects in samples.setup", edit: func(map[string]any) {}})
	return sender.calls, nil
}

// sendInNewNamespace sends CREATEs for a namespace that users have just created.
func (s *sender) sendInNewNamespace(ctx context.Context, creates []*Call) {
	const name = "gatehouse-new"
	s.sendEarly(ctx, creates, func() error { return s.env.api.ensureNamespace(ctx, name, selectedLabels(s.manifests)) },
		change{variant: InNewNamespace, title: "its namespace", edit: func(review map[string]any) {
			requestOf(review)["namespace"], metadataOf(objectOf(review))["namespace"] = name, name
		}})
}

// sendEarly creates objects, and sends CREATEs before the informers of the webhook see these objects. It sends those
// again afterwards that the webhook does not answer as before.
func (s *sender) sendEarly(ctx context.Context, calls []*Call, create func() error, change change) {
	const maxDelay = 50 * time.Millisecond // some webhooks wait a moment for their informers
	release := s.env.proxy.HoldEvents()
	defer release()
	if create() != nil {
		return // the API server may still be deleting an object, such as a CustomResourceDefinition
	}
	after := change.title
	var different []*Call
	for _, c := range calls {
		if !c.isRepeatable() {
			continue
		}
		timer := time.AfterFunc(maxDelay, release)
		change.title = "immediately after " + after
		early := s.sendChange(ctx, c, change)
		if !early.HasSameResult(c) {
			different = append(different, early)
		}
		if !timer.Stop() {
			break
		}
	}
	if len(different) == 0 {
		return
	}
	release()
	waitForInformers(ctx)
	for _, early := range different {
		change.title = "a moment after " + after
		early.Repeats = []*Call{s.sendChange(ctx, early.Base, change)}
	}
}

// refersToSetup reports whether the object of a call contains the name of an object in samples.setup. Users create the
// others long before, such as a policy for many objects.
func refersToSetup(c *Call, samples []*Sample) bool {
	object := encodeJSON(c.Object())
	return slices.ContainsFunc(samples, func(s *Sample) bool {
		return s.Setup && s.Object.GetKind() != "Namespace" && bytes.Contains(object, encodeJSON(s.Object.GetName()))
	})
}

// varySetup sends CREATEs again while the object at path lacks one of its fields, or has another one.
func (s *sender) varySetup(ctx context.Context, path string, creates []*Call) error {
	answer, err := s.env.api.do(ctx, http.MethodGet, path, nil)
	if err != nil || answer.err() != nil {
		return err
	}
	original := answer.object
	variations := append(sample.Variations(original, maxVariations/4),
		sample.Extensions(original, s.manifests.CRDs, maxVariations/4)...)
	for _, v := range variations {
		if s.env.omits() {
			continue
		}
		answer, err := s.env.api.replace(ctx, path, "", v.Object)
		if err != nil {
			return err
		}
		if answer.err() != nil {
			continue
		}
		waitForInformers(ctx)
		for _, c := range creates {
			s.sendChange(ctx, c, change{
				variant: OtherSetup, edit: func(map[string]any) {},
				title: fmt.Sprintf("with %s %s %s", original.GetKind(), original.GetName(), v.Title),
			})
		}
	}
	_, err = s.env.api.replace(ctx, path, "", original)
	return err
}

// waitForInformers gives the informers of the webhook time to see changes.
func waitForInformers(ctx context.Context) {
	select {
	case <-time.After(50 * time.Millisecond):
	case <-ctx.Done():
	}
}
