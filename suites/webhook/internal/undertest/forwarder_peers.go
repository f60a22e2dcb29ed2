package undertest

import (
	"encoding/json"
	"net/http"

	admissionv1 "k8s.io/api/admission/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// peer returns where API servers reach the mutating webhook that comes first, or last. It records the
// object, and makes the changes of the step once.
func (f *forwarder) peer(isLast bool) clientConfig {
	return f.handle(func(w http.ResponseWriter, _ *http.Request, _ []byte, review *admissionv1.AdmissionReview,
		step *check.Result,
	) {
		var patch []Object
		f.update(step, func() {
			var object Object
			_ = utiljson.Unmarshal(review.Request.Object.Raw, &object) // the API server has encoded it
			seen, edits := &step.Sent, step.Before
			if isLast {
				seen, edits = &step.Mutated, step.After
			}
			if *seen == nil {
				object = edits.Apply(object)
				for _, e := range edits {
					patch = append(patch, Object{"op": "add", "path": "/" + e.Path[0], "value": object[e.Path[0]]})
				}
			}
			*seen = edit.Without(object, "metadata", "managedFields")
			if step.Verb == check.Create {
				*seen = asInCluster(*seen)
			}
		})
		allow(w, review, patch)
	})
}

// relabeler returns where API servers reach a conversion webhook that changes only apiVersion.
func (f *forwarder) relabeler() clientConfig {
	return f.handle(func(w http.ResponseWriter, _ *http.Request, body []byte, _ *admissionv1.AdmissionReview,
		_ *check.Result,
	) {
		relabel(w, body)
	})
}

// redirectConversions returns where API servers reach a mutating webhook for CRDs; see heldConversions.
func (f *forwarder) redirectConversions() clientConfig {
	return f.handle(func(w http.ResponseWriter, _ *http.Request, _ []byte, review *admissionv1.AdmissionReview,
		_ *check.Result,
	) {
		allow(w, review, f.conversions.patchFor(review.Request))
	})
}

// allow answers a review.
func allow(w http.ResponseWriter, review *admissionv1.AdmissionReview, patch []Object) {
	response := &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}
	if patch != nil {
		response.Patch, _ = json.Marshal(patch) // no error for decoded JSON
		response.PatchType = new(admissionv1.PatchTypeJSONPatch)
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(admissionv1.AdmissionReview{TypeMeta: review.TypeMeta, Response: response})
}

// relabel answers a ConversionReview as the strategy None would: it changes only apiVersion. API servers
// convert an object for admission before they validate it, so that nothing else shows whether it is valid.
func relabel(w http.ResponseWriter, body []byte) {
	var review Object
	_ = utiljson.Unmarshal(body, &review) // the API server has encoded it
	objects, _ := edit.Get(review, "request", "objects").([]any)
	for _, object := range objects {
		object.(Object)["apiVersion"] = edit.Get(review, "request", "desiredAPIVersion")
	}
	review["response"] = Object{
		"uid": edit.Get(review, "request", "uid"), "result": Object{"status": "Success"}, "convertedObjects": objects,
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(review)
}
