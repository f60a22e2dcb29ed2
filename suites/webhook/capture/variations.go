package capture

import (
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

// This file makes requests for objects that differ from a sample in one place.

// maxVariations limits the number of variations of a sample.
const maxVariations = 40

// vary makes CREATE and UPDATE requests for variations of the object, as dry runs. It ignores those that
// the API server considers invalid.
func (s *sampleRequests) vary(ctx context.Context, path string, object *unstructured.Unstructured) error {
	definitions := s.requester.definitions
	renamed, unnamed := object.DeepCopy(), object.DeepCopy()
	renamed.SetName(object.GetName() + ".v2")
	unnamed.SetGenerateName(object.GetName() + "-")
	unnamed.SetName("")
	runs := slices.Concat(
		s.createsAndUpdates(path, Varied, sample.Variations(object, maxVariations)),
		s.createsAndUpdates(path, Extended, sample.Extensions(object, definitions, maxVariations)),
		s.createsAndUpdates(path, OtherForm, sample.Forms(object)),
		s.createsAndUpdates(path, Scaled, sample.Scaled(object, definitions)),
		s.createsAndUpdates(path, EdgeCase, s.edgeCases(object)),
		s.creates(Varied, sample.Variation{Title: "with a dot in the name", Object: renamed}),
		s.creates(OtherMetadata, sample.MetadataValues(object, maxVariations/2)...),
		s.creates(GenerateName, sample.Variation{Title: "generateName instead of a name", Object: unnamed}))
	// API servers store the quantities of built-in kinds in a canonical form.
	if rewritten := sample.RewriteQuantities(object); rewritten != nil && !isBuiltin(object.Object) {
		runs = append(runs, newUpdate(path, OtherQuantities,
			sample.Variation{Title: "with quantities such as 64.0Mi for 64Mi", Object: rewritten}))
	}
	return s.sendDryRuns(ctx, runs...)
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

// creates returns a CREATE request for each variation.
func (s *sampleRequests) creates(variant Variant, variations ...sample.Variation) []*dryRun {
	var runs []*dryRun
	for _, v := range variations {
		runs = append(runs, newCreate(s.resource.path(s.namespace, ""), variant, v))
	}
	return runs
}

// createsAndUpdates returns a CREATE and an UPDATE request for each variation of the object at path.
func (s *sampleRequests) createsAndUpdates(path string, variant Variant, variations []sample.Variation) []*dryRun {
	var runs []*dryRun
	for _, v := range variations {
		s.requester.varied[variationKey{s.resource.GroupVersionResource, v.Title}] = true
		if isPod(s.resource) {
			sample.AddServiceAccount(v.Object)
		}
		runs = append(runs, newCreate(s.resource.path(s.namespace, ""), variant, v), newUpdate(path, variant, v))
	}
	return runs
}

// ofObject precedes the title of a variation if both objects of an UPDATE have the variation.
const ofObject = "of an object "

// varyStatus writes variations of the sample's status, or of one that fits the schema, in dry runs.
// For each valid status, it copies the reviews of the UPDATE that only adds an annotation. It stores
// no status, because one that the webhook denies could crash a controller in the same process.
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
	var writes []*dryRun
	for _, v := range variations {
		writes = append(writes, newUpdate(statusPath, StatusWrite, v))
	}
	updates := slices.DeleteFunc(slices.Clone(s.requester.result.reviews), func(r matchedReview) bool {
		request := requestOf(r.review)
		isUpdate := r.variant == Update || r.variant == Converted && request["operation"] == "UPDATE"
		return r.sample != s.sample || !isUpdate ||
			!haveSameFields(object.GroupVersionKind(), kindOf(request, "kind"), s.requester.definitions)
	})
	if err := s.sendDryRuns(ctx, writes...); err != nil {
		return err
	}
	for _, write := range writes {
		if write.result == nil {
			continue
		}
		for _, r := range updates {
			r.variant, r.title, r.review = OtherStatus, r.title+" ("+ofObject+write.Title+")", copyReview(r.review)
			for _, field := range []string{"object", "oldObject"} {
				object := requestOf(r.review)[field].(map[string]any)
				if object["status"] = write.result.Object["status"]; object["status"] == nil {
					delete(object, "status")
				}
			}
			s.requester.result.reviews = append(s.requester.result.reviews, r)
		}
	}
	return nil
}
