package capture

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

// sampleRequests makes the requests for one sample: CREATE, UPDATE, subresources, DELETE. If the
// API server rejects a request, the error is recorded, not returned.
type sampleRequests struct {
	requester *requester
	sample    *Sample
	resource  apiResource
	namespace string
}

// useSample makes all requests for one sample, if the rules of a webhook match its resource.
func (r *requester) useSample(ctx context.Context, s *Sample) error {
	resource, found := r.api.findResource(s.Object.GroupVersionKind())
	if !found {
		if s.Position != "" {
			return notServedError(s)
		}
		return nil
	}
	subresources := r.matchedSubresources(resource)
	if !r.matchesResource(resource) && len(subresources) == 0 {
		return nil
	}
	object, namespace := newObject(s, resource)
	r.addMatchingLabels(object)
	requests := &sampleRequests{requester: r, sample: s, resource: resource, namespace: namespace}
	defer r.api.impersonate(r.user)()
	return requests.makeAll(ctx, object, subresources)
}

func notServedError(s *Sample) error {
	return &UsageError{fmt.Errorf("%s: the API server does not serve %s", s.Position, s.Object.GroupVersionKind())}
}

// newObject returns a copy of a sample's object with a name, and the namespace in which to create
// it.
func newObject(s *Sample, resource apiResource) (*unstructured.Unstructured, string) {
	object := s.Object.DeepCopy()
	if object.GetName() == "" && object.GetGenerateName() == "" {
		name := "gatehouse-" + resource.Resource
		if s.FromSchema { // an object of another version may still exist
			name += "-" + resource.Version
		}
		object.SetName(name)
	}
	if isPod(resource) {
		sample.AddServiceAccount(object)
	}
	namespace := object.GetNamespace()
	if resource.namespaced && namespace == "" {
		namespace = checkNamespace
	}
	return object, namespace
}

// isPod reports whether a resource is that of pods.
func isPod(r apiResource) bool { return r.GroupResource() == schema.GroupResource{Resource: "pods"} }

func (s *sampleRequests) makeAll(
	ctx context.Context, object *unstructured.Unstructured, subresources []apiResource,
) error {
	create, update := Create, Update
	if s.sample.MustBeDenied {
		create, update = CreateDenied, UpdateDenied
	}
	first := len(s.requester.result.reviews)
	answer, err := s.send(ctx, create, http.MethodPost, s.resource.path(s.namespace, ""), object)
	if err != nil {
		return err
	}
	if apierrors.IsInvalid(answer.err()) && !s.sample.MustBeDenied {
		if patched := s.patch(ctx, s.requester.result.reviews[first:]); patched != nil {
			object = patched
			if answer, err = s.createPatched(ctx, object); err != nil {
				return err
			}
		}
	}
	if err := answer.err(); err != nil {
		s.requester.result.invalid[s.sample.Position] = true
		if !s.sample.MustBeDenied {
			s.recordFailure("%s: the API server rejects the object: %v", s.resource.Resource, err)
		}
		return nil
	}
	if !s.sample.MustBeDenied {
		s.requester.created[s.sample.Object.GroupVersionKind()] = true
	}
	name := answer.object.GetName()
	path := s.resource.path(s.namespace, name)
	s.requester.api.addCreated(path)
	stored := answer.object.DeepCopy()
	delete(stored.Object, "status")
	objects := s.requester.result.objects
	objects[s.sample.group()] = append(objects[s.sample.group()], stored)
	if status := s.sample.Object.Object["status"]; status != nil {
		stored.Object["status"] = status
		if err := s.requester.api.setStatus(ctx, stored); err != nil {
			s.recordFailure("%s: the API server rejects the status: %v", s.resource.Resource, err)
			delete(stored.Object, "status")
		}
		if err := s.discardReviews(ctx); err != nil {
			return err
		}
	}
	if err := s.update(ctx, update, path); err != nil {
		return err
	}
	updated, err := s.requester.api.do(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	isVaried := !s.sample.MustBeDenied && updated.err() == nil
	if isVaried {
		if err := s.vary(ctx, path, updated.object); err != nil {
			return err
		}
		if err := s.createElsewhere(ctx, object); err != nil {
			return err
		}
		problems, err := s.requester.api.resend(ctx, path, "?dryRun=All", object)
		if err != nil {
			return err
		}
		s.requester.result.resendErrors[s.sample.Position] = problems
		if err := s.discardReviews(ctx); err != nil {
			return err
		}
	}
	for _, subresource := range subresources {
		if s.sample.MustBeDenied && subresource.subresource() != "status" {
			continue
		}
		if err := s.useSubresource(ctx, subresource, name); err != nil {
			return err
		}
	}
	if isVaried { // after the subresources, because the plain update of the status is the base
		if err := s.varyStatus(ctx, path, updated.object); err != nil {
			return err
		}
	}
	return s.delete(ctx, name)
}

// patch returns the object of the reviews as the mutating webhooks change it, or nil if they do not.
func (s *sampleRequests) patch(ctx context.Context, reviews []matchedReview) *unstructured.Unstructured {
	var patched map[string]any
	for _, r := range reviews {
		if !r.webhook.Mutating || kindOf(requestOf(r.review), "kind") != s.sample.Object.GroupVersionKind() {
			continue
		}
		review := deepCopy(r.review)
		if patched != nil {
			requestOf(review)["object"] = patched
		}
		if c := s.requester.post(ctx, r.webhook, review); c.Allowed() && c.ChangesObject() {
			patched = c.PatchedObject()
		}
	}
	if patched == nil {
		return nil
	}
	return &unstructured.Unstructured{Object: patched}
}

// createPatched creates an object that is only valid with the changes of the mutating webhooks. These have already got
// their reviews.
func (s *sampleRequests) createPatched(ctx context.Context, object *unstructured.Unstructured) (apiResponse, error) {
	result := &s.requester.result
	first := len(result.reviews)
	answer, err := s.send(ctx, Create, http.MethodPost, s.resource.path(s.namespace, ""), object)
	isMutating := func(r matchedReview) bool { return r.webhook.Mutating }
	result.reviews = append(result.reviews[:first], slices.DeleteFunc(result.reviews[first:], isMutating)...)
	s.sample.IsPatched = err == nil && answer.err() == nil
	return answer, err
}

// createElsewhere makes a CREATE request for a pod or workload of the author, as a dry run, in a namespace
// without labels. It makes none if the object may need others in its namespace.
func (s *sampleRequests) createElsewhere(ctx context.Context, object *unstructured.Unstructured) error {
	hasPod := podSpecOf(object.Object) != nil && isBuiltin(object.Object)
	if s.sample.Position == "" || !hasPod ||
		slices.ContainsFunc(s.requester.samples, func(other *Sample) bool {
			return other.Setup && other.Object.GetNamespace() == s.namespace
		}) {
		return nil
	}
	object = object.DeepCopy()
	object.SetNamespace(plainNamespace)
	return s.sendDryRuns(ctx, newCreate(s.resource.path(plainNamespace, ""), OtherNamespace,
		sample.Variation{Title: "in a namespace without labels", Object: object}))
}

// send sends a request and collects the reviews.
func (s *sampleRequests) send(ctx context.Context, v Variant, method, path string, body any) (apiResponse, error) {
	answer, err := s.requester.api.do(ctx, method, path, body)
	if err != nil {
		return answer, err
	}
	return answer, s.requester.collectReviews(ctx, s.sample, v)
}

// setAnnotation makes a change that does not concern webhooks.
func setAnnotation(object *unstructured.Unstructured) {
	annotations := object.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations["gatehouse.example.com/changed"] = object.GetResourceVersion()
	object.SetAnnotations(annotations)
}

// maxAttempts limits how often an update is sent if it conflicts with those of a controller.
const maxAttempts = 5

// update adds an annotation to the object. It retries if a controller changes the object too.
func (s *sampleRequests) update(ctx context.Context, v Variant, path string) error {
	for i := range maxAttempts {
		answer, err := s.requester.api.do(ctx, http.MethodGet, path, nil)
		if err != nil || answer.err() != nil {
			return err
		}
		setAnnotation(answer.object)
		answer, err = s.requester.api.do(ctx, http.MethodPut, path, answer.object)
		if err != nil {
			return err
		}
		if apierrors.IsConflict(answer.err()) && i < maxAttempts-1 {
			if err := s.discardReviews(ctx); err != nil {
				return err
			}
			continue
		}
		if answer.err() != nil {
			s.recordFailure("UPDATE %s: %v", s.resource.Resource, answer.err())
		}
		return s.requester.collectReviews(ctx, s.sample, v)
	}
	return nil
}

// delete deletes the object: first in a dry run, together with all objects of its kind in the namespace, and then
// alone.
func (s *sampleRequests) delete(ctx context.Context, name string) error {
	first := len(s.requester.result.reviews)
	query := url.Values{"dryRun": {"All"}, "fieldSelector": {"metadata.name=" + name}}
	answer, err := s.requester.api.do(ctx, http.MethodDelete, s.resource.path(s.namespace, "")+"?"+query.Encode(), nil)
	if err != nil {
		return err
	}
	calls, err := s.requester.servers.Drain(ctx)
	if err != nil {
		return err
	}
	if answer.err() == nil { // not all kinds have this request
		s.requester.addVaried(calls, s.sample, DeleteCollection, "deletecollection, as for a deleted namespace")
	}
	path := s.resource.path(s.namespace, name)
	if answer, err = s.requester.api.delete(ctx, path); err != nil {
		return err
	}
	if answer.err() != nil {
		s.recordFailure("DELETE %s: %v", s.resource.Resource, answer.err())
	}
	if err := s.requester.collectReviews(ctx, s.sample, Delete); err != nil {
		return err
	}
	slices.Reverse(s.requester.result.reviews[first:]) // the other reviews are compared with that of the one object
	if err := s.requester.api.removeFinalizers(ctx, path, answer); err != nil {
		return err
	}
	return s.discardReviews(ctx)
}

func (s *sampleRequests) discardReviews(ctx context.Context) error {
	_, err := s.requester.servers.Drain(ctx)
	return err
}

// recordFailure records that a request failed.
func (s *sampleRequests) recordFailure(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if s.sample.Position != "" {
		text = s.sample.Position + ": " + text
	}
	s.requester.result.failed = append(s.requester.result.failed, text)
}
