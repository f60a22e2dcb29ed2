package policy

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"

	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/common/types/traits"
	"google.golang.org/protobuf/types/known/structpb"
	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	serializerjson "k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apiserver/pkg/admission"
	celmutation "k8s.io/apiserver/pkg/cel/mutation"
	"k8s.io/apiserver/pkg/cel/mutation/dynamic"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/versions"
)

// applyJSONPatch applies a JSON patch, which is the value of an expression, to the object. If a
// test operation fails, it returns the object unchanged. If the patched object is not valid for its
// kind, it returns an API status error.
func applyJSONPatch(value ref.Val, version *versions.Version, o admission.ObjectInterfaces) (runtime.Object, error) {
	patch, err := toJSONPatch(value)
	if err != nil {
		return nil, err
	}
	original := version.VersionedObject.Object()
	document, err := version.ObjectJSON()
	if err != nil {
		return nil, fmt.Errorf("failed to create JSON patch: %w", err)
	}
	patched, err := patch.Apply(document)
	if errors.Is(err, jsonpatch.ErrTestFailed) {
		return original, nil
	}
	if err != nil {
		return nil, fmt.Errorf("JSON Patch: %w", err)
	}
	var into runtime.Object = &unstructured.Unstructured{}
	if _, ok := original.(*unstructured.Unstructured); !ok {
		if into, err = o.GetObjectCreater().New(version.VersionedKind); err != nil {
			return nil, apierrors.NewInternalError(err)
		}
	}
	strict := serializerjson.NewSerializerWithOptions(serializerjson.DefaultMetaFactory,
		o.GetObjectCreater(), o.GetObjectTyper(), serializerjson.SerializerOptions{Strict: true})
	decoded, _, err := strict.Decode(patched, nil, into)
	if err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	return decoded, nil
}

// toJSONPatch converts a CEL list of JSONPatch values to a patch.
func toJSONPatch(value ref.Val) (jsonpatch.Patch, error) {
	list, ok := value.(traits.Lister)
	if !ok {
		return nil, fmt.Errorf("type mismatch: JSONPatchType.expression should evaluate to array")
	}
	patch := jsonpatch.Patch{}
	for it := list.Iterator(); it.HasNext() == types.True; {
		operation, err := toOperation(it.Next())
		if err != nil {
			return nil, err
		}
		patch = append(patch, operation)
	}
	return patch, nil
}

// toOperation converts a JSONPatch value to an operation. As in the API server, a map with the keys
// op, path and from works too.
func toOperation(value ref.Val) (jsonpatch.Operation, error) {
	const mismatch = "type mismatch: JSONPatchType.expression should evaluate to array of JSONPatch"
	native, err := value.ConvertToNative(reflect.TypeFor[*celmutation.JSONPatchVal]())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", mismatch, err)
	}
	fields, ok := native.(*celmutation.JSONPatchVal)
	if !ok {
		return nil, fmt.Errorf("%s, got element of %T", mismatch, native)
	}
	operation := jsonpatch.Operation{"op": quote(fields.Op), "path": quote(fields.Path)}
	if fields.From != "" {
		operation["from"] = quote(fields.From)
	}
	if fields.Val != nil {
		if operation["value"], err = toJSON(fields.Val); err != nil {
			return nil, err
		}
	}
	return operation, nil
}

// quote uses the escapes of Go, as the API server does. So a patch fails if its path has a control
// character that JSON escapes in another way.
func quote(text string) *json.RawMessage { return new(json.RawMessage(strconv.Quote(text))) }

// toJSON converts a scalar, list, map or Object value of CEL to JSON.
func toJSON(value ref.Val) (*json.RawMessage, error) {
	const notJSON = "JSONPath valueExpression evaluated to a type that could not marshal to JSON"
	if object, ok := value.(*dynamic.ObjectVal); ok {
		if err := object.CheckTypeNamesMatchFieldPathNames(); err != nil {
			return nil, typeMismatch(err)
		}
	}
	native, err := value.ConvertToNative(reflect.TypeFor[*structpb.Value]())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", notJSON, err)
	}
	text, err := json.Marshal(native)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", notJSON, err)
	}
	return new(json.RawMessage(text)), nil
}
