package webhook

import (
	"encoding/json"
	"fmt"
	"net/http"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	admissionv1 "k8s.io/api/admission/v1"
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	serializerjson "k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apiserver/pkg/admission"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/versions"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// decodePatch returns the operations of the patch in a response, or nil if it has no patch. A patch
// that is not a JSON patch is a failed call. Invalid operations are detected only when the patch is
// applied.
func (h *webhook) decodePatch(response *checkedResponse) (jsonpatch.Patch, error) {
	if len(response.patch) == 0 {
		return nil, nil
	}
	patch, err := jsonpatch.DecodePatch(response.patch)
	if err != nil {
		return nil, h.callErrorf(http.StatusServiceUnavailable,
			"received undecodable patch in webhook response: %w", err)
	}
	return patch, nil
}

// applyPatch returns the patched object with defaults set, and whether the patch changed the
// object. failurePolicy applies only to an unknown patch type. All other errors reject the request,
// because the webhook did answer but its intention is unknown.
func (h *webhook) applyPatch(
	objects *versions.Version, patch jsonpatch.Patch, patchType admissionv1.PatchType,
	interfaces admission.ObjectInterfaces,
) (patched runtime.Object, changed bool, err error) {
	before := objects.VersionedObject.Object()
	if before == nil {
		return nil, false, apierrors.NewInternalError(fmt.Errorf(
			"admission webhook %q attempted to modify the object, which is not supported for this operation", h.name,
		))
	}
	if patchType != admissionv1.PatchTypeJSONPatch {
		return nil, false, h.callErrorf(http.StatusBadRequest, "unsupported patch type %q", patchType)
	}
	encoded, err := objects.ObjectJSON()
	if err != nil {
		return nil, false, apierrors.NewInternalError(err)
	}
	encoded, err = manifest.ApplyPatch(patch, encoded)
	if err != nil {
		return nil, false, apierrors.NewInternalError(err)
	}
	after, err := decodePatched(before, objects, encoded, interfaces)
	if err != nil {
		return nil, false, apierrors.NewInternalError(err)
	}
	// As in kube-apiserver, the first patch of a request that writes managedFields always counts as
	// a change: the time of the new entry is more precise than its JSON form.
	changed = !apiequality.Semantic.DeepEqual(before, after)
	interfaces.GetObjectDefaulter().Default(after)
	return after, changed, nil
}

// decodePatched decodes a patched object. The object has the kind of before unless the patch
// changed the kind.
func decodePatched(
	before runtime.Object, objects *versions.Version, encoded []byte, interfaces admission.ObjectInterfaces,
) (runtime.Object, error) {
	var into runtime.Object = &unstructured.Unstructured{}
	if _, ok := before.(*unstructured.Unstructured); !ok {
		var err error
		if into, err = interfaces.GetObjectCreater().New(objects.VersionedKind); err != nil {
			return nil, err
		}
	}
	decoder := serializerjson.NewSerializerWithOptions(serializerjson.DefaultMetaFactory,
		interfaces.GetObjectCreater(), interfaces.GetObjectTyper(), serializerjson.SerializerOptions{})
	decoded, _, err := decoder.Decode(encoded, nil, into)
	if err != nil {
		return nil, err
	}
	return decoded, nil
}

// describePatch describes each operation that can change the object, in the format of
// decision.Step.Changes.
func describePatch(patch jsonpatch.Patch) []string {
	var lines []string
	for _, operation := range patch {
		kind := operation.Kind()
		if kind == "test" {
			continue
		}
		path, _ := operation.Path()
		line := kind + " " + path
		if from, err := operation.From(); err == nil {
			line += " from " + from
		}
		if value := operation["value"]; value != nil {
			line += " " + compactJSON(*value)
		}
		lines = append(lines, line)
	}
	return lines
}

func compactJSON(value json.RawMessage) string {
	encoded, err := json.Marshal(value)
	if err != nil {
		return string(value)
	}
	return string(encoded)
}
