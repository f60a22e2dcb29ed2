package contract

import (
	"encoding/json"
	"fmt"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

func listCheck(w *undertest.Webhook) *check.Check {
	return &check.Check{
		Rule: reports.Rule{
			ID: "contract.round-trip.lists", Level: reports.LevelWarning,
			Statement: "The conversion webhook converts a review with several objects.",
			Effect: "List requests fail if the API server sends several objects in one review, " +
				"which the API allows.",
			Fix:    "Convert each item of request.objects, and keep their order.",
			Source: properties.Versioning,
		},
		Scope: check.Samples, Run: on(w, convertsLists),
	}
}

// convertsLists sends a review with two objects directly, because today's API servers send them one by one.
func convertsLists(p *pass) check.Outcome {
	return properties.InOtherVersions(p.Pass, func(r *check.Result) check.Outcome {
		if !r.Allowed() || len(r.Calls) == 0 {
			return check.NotCheckedf("the rule needs a converted sample, but the webhook did not convert it")
		}
		var review, response object
		_ = utiljson.Unmarshal(r.Calls[0].Review, &review) // the API server has encoded it
		first, _ := edit.Get(review, "request", "objects", edit.Index(0)).(object)
		both := []any{first, edit.With(first, "second", "metadata", "name")}
		body, _ := json.Marshal(edit.With(review, both, "request", "objects")) // no error for decoded JSON
		sent := p.webhook.Forwarder.Post(p.Context(), r.Calls[0], body)
		_ = utiljson.Unmarshal(sent.Body, &response) // an invalid response fails the test below
		if edit.Get(response, "response", "convertedObjects", edit.Index(1), "metadata", "name") == "second" {
			return check.Passed()
		}
		step := directStep{"two-objects", "review with two objects"}
		return failedCall(p, r, sent, step,
			"Gatehouse sent two objects in one ConversionReview, but the response lacks the second")
	})
}

func storageCheck(w *undertest.Webhook) *check.Check {
	return &check.Check{
		Rule: reports.Rule{
			ID: "contract.round-trip.storage", Level: reports.LevelWarning,
			Statement: "If a CRD has no conversion webhook, its storage version has the fields of each sample.",
			Effect:    "Objects that users write in this version lose values when they are stored.",
			Fix: "Set spec.conversion in the CRD. In a kubebuilder project, turn on the patch for it in " +
				"config/crd/kustomization.yaml.",
			Source: properties.Versioning,
		},
		Applies: hasUnconvertedVersions, Run: on(w, survivesStorage),
	}
}

// hasUnconvertedVersions reports whether a CRD has several versions, but no conversion webhook.
func hasUnconvertedVersions(manifests *installation.Installation, _ *installation.Webhook) bool {
	return slices.ContainsFunc(manifests.CRDs, func(crd *apiextensionsv1.CustomResourceDefinition) bool {
		return len(crd.Spec.Versions) > 1 && (crd.Spec.Conversion == nil || crd.Spec.Conversion.Webhook == nil)
	})
}

// survivesStorage checks that a custom resource without a conversion webhook loses no fields in its
// storage version. It stores and reads back each object that the user provided, even if no webhook
// matches it.
func survivesStorage(p *pass) check.Outcome {
	isRejected := func(s samples.Written) bool { return s.Rejection != nil } // reported separately
	written := slices.DeleteFunc(slices.Clone(p.webhook.Samples().Written), isRejected)
	for _, s := range p.Samples {
		if s.IsFromCase && s.Source != check.Denied {
			written = append(written, samples.Written{Sample: s, Role: samples.Usable})
		}
	}
	return check.Each(written, func(s samples.Written) check.Outcome {
		resource := p.ResourceOf(s.Object)
		if resource.CRD == nil || resource.HasConversionWebhook() || resource.DefinedVersion().Storage {
			return check.NotApplicable("the sample needs no conversion, or its CRD has a conversion webhook")
		}
		admitted := s.Object
		if s.Role == samples.Usable { // it may need its defaults
			admitted = p.Do(s.Creation()).Stored()
		}
		if admitted == nil {
			return check.NotApplicable("the object is not stored, which its case or the rule for samples reports")
		}
		read := p.Convert(admitted, resource.Version)
		if !read.Allowed() {
			return properties.NotStored(read)
		}
		lost := slices.DeleteFunc(p.Diff(admitted, read.Object), func(c edit.Change) bool {
			return !c.IsRemoval() || edit.IsZero(c.Old) || c.Path[0] == "metadata" || c.Path[0] == "status"
		})
		return check.Join(check.Passed(), check.Each(lost, func(c edit.Change) check.Outcome {
			field := c.Path.Field().String()
			name := resource.CRD.Name
			return check.FailedAt(s.Position, check.Diagnostic{
				Result: read, Field: field, Version: resource.Version,
				KeyPart: fmt.Sprint(name, " ", resource.Version, " ", field), CausePart: name,
				Message: fmt.Sprintf("the CRD %s has no conversion, so %s is lost when %s is stored", name, c.Path, s),
			})
		}))
	})
}
