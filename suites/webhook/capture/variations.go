package capture

import (
	"context"
	"net/http"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

// This file makes requests for objects that differ from a sample in one place.

// maxVariations limits the number of variations of a sample.
const maxVariations = 40

// vary makes CREATE and UPDATE requests for variations of the object, as dry runs. It ignores those that
// the API server considers invalid.
func (s *sampleRequests) vary(ctx context.Context, path string) error {
	answer, err := s.requester.api.do(ctx, http.MethodGet, path, nil)
	if err != nil || answer.err() != nil {
		return err
	}
	if err := s.sendVariations(ctx, path, Varied, sample.Variations(answer.object, maxVariations)); err != nil {
		return err
	}
	extensions := sample.Extensions(answer.object, s.requester.definitions, maxVariations)
	if err := s.sendVariations(ctx, path, Extended, extensions); err != nil {
		return err
	}
	if err := s.sendVariations(ctx, path, OtherForm, sample.Forms(answer.object)); err != nil {
		return err
	}
	if err := s.sendVariations(ctx, path, Scaled, sample.Scaled(answer.object, s.requester.definitions)); err != nil {
		return err
	}
	if err := s.sendVariations(ctx, path, EdgeCase, s.edgeCases(answer.object)); err != nil {
		return err
	}
	renamed := answer.object.DeepCopy()
	renamed.SetName(renamed.GetName() + ".v2")
	if err := s.createVaried(ctx, Varied, []sample.Variation{
		{Title: "with a dot in the name", Object: renamed}}); err != nil {
		return err
	}
	if err := s.createVaried(ctx, OtherMetadata, sample.MetadataValues(answer.object, maxVariations/2)); err != nil {
		return err
	}
	unnamed := answer.object.DeepCopy()
	unnamed.SetGenerateName(unnamed.GetName() + "-")
	unnamed.SetName("")
	if err := s.createVaried(ctx, GenerateName, []sample.Variation{
		{Title: "generateName instead of a name", Object: unnamed}}); err != nil {
		return err
	}
	if err := s.rewriteQuantities(ctx, path, answer.object); err != nil {
		return err
	}
	return s.varyStatus(ctx, path, answer.object)
}

// The limits for the edge cases of all samples together: their number, and the time for the answers.
const (
	maxEdgeCases    = 100
	maxEdgeCaseTime = 5 * time.Second
)

// variationKey identifies the same variation in all samples of a resource.
type variationKey struct {
	resource schema.GroupVersionResource
	title    string
}

// edgeCases returns edge cases of an author's sample that were not sent yet for its resource. Each
// custom resource in samples.admitted gets the same number.
func (s *sampleRequests) edgeCases(object *unstructured.Unstructured) []sample.Variation {
	samples := slices.DeleteFunc(slices.Clone(s.requester.samples), func(other *Sample) bool {
		return other.Position == "" || other.Setup || other.MustBeDenied || isBuiltin(other.Object.Object)
	})
	if !slices.Contains(samples, s.sample) {
		return nil
	}
	cases := slices.DeleteFunc(sample.EdgeCases(object, s.requester.definitions), func(v sample.Variation) bool {
		return s.requester.varied[variationKey{s.resource.GroupVersionResource, v.Title}]
	})
	return cases[:min(len(cases), maxEdgeCases/len(samples))]
}

func (s *sampleRequests) sendVariations(
	ctx context.Context, path string, variant Variant, variations []sample.Variation,
) error {
	for _, v := range variations {
		s.requester.varied[variationKey{s.resource.GroupVersionResource, v.Title}] = true
		if err := s.sendVariation(ctx, path, variant, v); err != nil {
			return err
		}
	}
	return nil
}

// sendVariation makes a CREATE and an UPDATE request for a variation of the object at path.
func (s *sampleRequests) sendVariation(ctx context.Context, path string, variant Variant, v sample.Variation) error {
	if isPod(s.resource) {
		sample.AddServiceAccount(v.Object)
	}
	created := v.Object.DeepCopy()
	created.SetResourceVersion("")
	created.SetUID("")
	if err := s.dryRun(ctx, http.MethodPost, s.resource.path(s.namespace, ""), created, variant, v.Title); err != nil {
		return err
	}
	return s.dryRun(ctx, http.MethodPut, path, v.Object, variant, v.Title)
}

// dryRun makes a request that stores nothing, and collects its reviews if the object is valid.
func (s *sampleRequests) dryRun(
	ctx context.Context, method, path string, object *unstructured.Unstructured, variant Variant, title string,
) error {
	answer, err := s.requester.api.do(ctx, method, path+"?dryRun=All", object)
	if err != nil {
		return err
	}
	// The name is checked last, so an object whose name exists is valid.
	if err := answer.err(); err != nil && !apierrors.IsAlreadyExists(err) {
		return s.discardReviews(ctx)
	}
	return s.requester.collectVaried(ctx, s.sample, variant, title)
}

// writing precedes the title of a status variation in the title of the request that writes it.
const writing = "writing the status: "

// varyStatus writes variations of the sample's status, or of one that fits the schema. After each,
// it makes an UPDATE request that only adds an annotation.
func (s *sampleRequests) varyStatus(ctx context.Context, path string, object *unstructured.Unstructured) error {
	var variations []sample.Variation
	withStatus := object.DeepCopy()
	if s.sample.Object.Object["status"] == nil {
		status := sample.Status(object, s.requester.definitions)
		if status == nil {
			return nil
		}
		withStatus.Object["status"] = status
		variations = []sample.Variation{{Title: "with a status that fits the schema", Object: withStatus}}
	}
	variations = append(variations, sample.StatusVariations(withStatus, maxVariations/4)...)
	statusPath, subresource := path, s.resource.GroupVersionResource
	subresource.Resource += "/status"
	if slices.ContainsFunc(s.requester.api.resources, func(r apiResource) bool {
		return r.GroupVersionResource == subresource
	}) {
		statusPath += "/status"
	}
	for _, v := range variations { // first, while the object has its original status
		if err := s.dryRun(ctx, http.MethodPut, statusPath, v.Object, StatusWrite, writing+v.Title); err != nil {
			return err
		}
	}
	store := func(object *unstructured.Unstructured, version string) (apiResponse, error) {
		object.SetResourceVersion(version)
		answer, err := s.requester.api.do(ctx, http.MethodPut, statusPath, object)
		if err != nil {
			return answer, err
		}
		return answer, s.discardReviews(ctx)
	}
	version := object.GetResourceVersion()
	for _, v := range variations {
		answer, err := store(v.Object, version)
		if err != nil {
			return err
		}
		if answer.err() != nil {
			continue
		}
		version = answer.object.GetResourceVersion()
		setAnnotation(answer.object)
		if err := s.dryRun(ctx, http.MethodPut, path, answer.object, OtherStatus, v.Title); err != nil {
			return err
		}
	}
	_, err := store(object.DeepCopy(), version)
	return err
}

// createVaried makes CREATE requests, as dry runs, for variations of the object.
func (s *sampleRequests) createVaried(ctx context.Context, variant Variant, variations []sample.Variation) error {
	for _, v := range variations {
		v.Object.SetResourceVersion("")
		v.Object.SetUID("")
		err := s.dryRun(ctx, http.MethodPost, s.resource.path(s.namespace, ""), v.Object, variant, v.Title)
		if err != nil {
			return err
		}
	}
	return nil
}

// rewriteQuantities makes an UPDATE request, as a dry run, that only writes the quantities of a custom resource
// in another way. API servers store those of other kinds in a canonical form.
func (s *sampleRequests) rewriteQuantities(ctx context.Context, path string, object *unstructured.Unstructured) error {
	rewritten := sample.RewriteQuantities(object)
	if rewritten == nil || isBuiltin(object.Object) {
		return nil
	}
	return s.dryRun(ctx, http.MethodPut, path, rewritten, OtherQuantities, "with quantities such as 64.0Mi for 64Mi")
}
