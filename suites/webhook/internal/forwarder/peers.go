package forwarder

import (
	"encoding/json"
	"net/http"

	admissionv1 "k8s.io/api/admission/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// FirstPeer returns the clientConfig of a mutating helper webhook that runs before the webhooks
// under test. It applies the edits in Step.Before, as another webhook in a cluster might, and
// records the resulting object in Result.Sent.
func (s *Server) FirstPeer() clientConfig {
	return s.peer(func(step *check.Result) (*Object, edit.Edits) { return &step.Sent, step.Before })
}

// LastPeer is like FirstPeer for a helper webhook that runs after the mutating webhooks under test.
// It applies Step.After, and records the object in Result.Mutated.
func (s *Server) LastPeer() clientConfig {
	return s.peer(func(step *check.Result) (*Object, edit.Edits) { return &step.Mutated, step.After })
}

// peer serves a mutating helper webhook. fieldsOf returns where to record the object for the
// current step, and which edits to apply. A reinvocation records the object again, but does not
// repeat the edits.
func (s *Server) peer(fieldsOf func(step *check.Result) (seen *Object, edits edit.Edits)) clientConfig {
	return s.handle(func(w http.ResponseWriter, _ *http.Request, _ []byte, review *admissionv1.AdmissionReview,
		step *check.Result,
	) {
		var patch []Object
		s.update(step, func() {
			var object Object
			_ = utiljson.Unmarshal(review.Request.Object.Raw, &object) // the API server has encoded it
			seen, edits := fieldsOf(step)
			if *seen == nil {
				object = edits.Apply(object)
				for _, e := range edits {
					patch = append(patch, Object{"op": "add", "path": "/" + e.Path[0], "value": object[e.Path[0]]})
				}
			}
			*seen = edit.Without(object, "metadata", "managedFields")
			if step.Verb == check.Create {
				*seen = check.AsInCluster(*seen)
			}
		})
		allow(w, review, patch)
	})
}

// Relabeler returns the clientConfig of a conversion webhook that changes only apiVersion.
func (s *Server) Relabeler() clientConfig {
	return s.handle(func(w http.ResponseWriter, _ *http.Request, body []byte, _ *admissionv1.AdmissionReview,
		_ *check.Result,
	) {
		relabel(w, body)
	})
}

// Mutator returns the clientConfig of a webhook that allows each request, with the JSON patch that
// patchFor returns. The patch may be nil.
func (s *Server) Mutator(patchFor func(*admissionv1.AdmissionRequest) []Object) clientConfig {
	return s.handle(func(w http.ResponseWriter, _ *http.Request, _ []byte, review *admissionv1.AdmissionReview,
		_ *check.Result,
	) {
		allow(w, review, patchFor(review.Request))
	})
}

// allow writes a response that allows the request of a review, with an optional JSON patch.
func allow(w http.ResponseWriter, review *admissionv1.AdmissionReview, patch []Object) {
	response := &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}
	if patch != nil {
		response.Patch, _ = json.Marshal(patch) // no error for decoded JSON
		response.PatchType = new(admissionv1.PatchTypeJSONPatch)
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(admissionv1.AdmissionReview{TypeMeta: review.TypeMeta, Response: response})
}

// relabel answers a ConversionReview as the strategy None would: it changes only apiVersion. API
// servers convert an object for admission before they validate it. So if the real conversion fails,
// only this substitute can show whether the object is valid.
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
