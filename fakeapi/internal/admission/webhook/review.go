package webhook

import (
	"encoding/json"
	"errors"

	admissionv1 "k8s.io/api/admission/v1"
	admissionv1beta1 "k8s.io/api/admission/v1beta1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/admission"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/cel"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/match"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/versions"
)

// review is an encoded AdmissionReview.
type review struct {
	uid types.UID
	// version is the version of the AdmissionReview: v1 or v1beta1.
	version string
	body    []byte
}

// reviewVersion returns the first of the webhook's admissionReviewVersions that the server
// supports.
func (h *webhook) reviewVersion() (string, error) {
	for _, version := range h.reviewVersions {
		if version == admissionv1.SchemeGroupVersion.Version ||
			version == admissionv1beta1.SchemeGroupVersion.Version {
			return version, nil
		}
	}
	return "", errors.New("webhook does not accept known AdmissionReview versions (v1, v1beta1)")
}

// newReview creates the review of the objects in the version that the webhook's rule names. The Go
// type is that of v1; the requests of v1beta1 have the same fields.
func newReview(
	uid types.UID, version string, attributes admission.Attributes, objects *versions.Version, outcome match.Outcome,
) (review, error) {
	object, err := objects.ObjectJSON()
	if err != nil {
		return review{}, err
	}
	oldObject, err := objects.OldObjectJSON()
	if err != nil {
		return review{}, err
	}
	request := cel.NewRequest(attributes, outcome.Kind, outcome.Resource)
	request.UID, request.Object.Raw, request.OldObject.Raw = uid, object, oldObject
	body, err := json.Marshal(&admissionv1.AdmissionReview{
		TypeMeta: metav1.TypeMeta{
			APIVersion: admissionv1.GroupName + "/" + version,
			Kind:       "AdmissionReview",
		},
		Request: request,
	})
	if err != nil {
		return review{}, err
	}
	return review{uid: uid, version: version, body: append(body, '\n')}, nil
}
