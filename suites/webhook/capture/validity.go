package capture

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

// This file asks the API server whether it accepts objects, in dry runs.

// findInvalidPatches returns the patches that turn a valid object into one that the API server
// rejects. It tries the objects in dry runs.
func findInvalidPatches(
	ctx context.Context, api *apiClient, set *manifests.Set, calls []*Call,
) ([]InvalidPatch, error) {
	var invalid []InvalidPatch
	for _, c := range calls {
		if !c.StoresObject() && !slices.Contains([]Variant{CreateDenied, Varied, OwnOutput, OtherUser}, c.Variant) ||
			!c.Webhook.Mutating || !c.Allowed() || !c.ChangesObject() {
			continue
		}
		patched := &unstructured.Unstructured{Object: c.PatchedObject()}
		if _, found := api.findResource(patched.GroupVersionKind()); !found {
			invalid = append(invalid, InvalidPatch{c, fmt.Sprintf(
				"the patch changes the kind to %s, which the API server does not serve", patched.GroupVersionKind())})
			continue
		}
		// API servers remove null from the requests of clients, but not from patched objects.
		if path := addedNull(sample.SchemaOf(patched, set.CRDs), c.Object(), patched.Object); path != "" {
			invalid = append(invalid, InvalidPatch{c, "the patch sets " + path + " to null, which the schema does not allow"})
			continue
		}
		if c.Variant == Varied {
			continue // without the patch, another field could be missing in the object
		}
		problem, err := validateCall(ctx, api, c, patched.Object)
		if err != nil {
			return nil, err
		}
		if problem == "" || c.Variant == Extended && strings.Contains(problem, "Required value") {
			continue // the added field may be incomplete
		}
		if c.Variant == OtherUser && strings.Contains(problem, "metadata.ownerReferences") {
			continue // no other controller may make such pods
		}
		originalProblem, err := validateCall(ctx, api, c, c.Object())
		if err != nil {
			return nil, err
		}
		if originalProblem == "" {
			invalid = append(invalid, InvalidPatch{c, problem})
		}
	}
	return invalid, nil
}

// findRemovedFields returns the patches that remove a required field after an object in
// samples.setup was changed. It ignores other invalid patches, which may copy a generated value.
func findRemovedFields(ctx context.Context, api *apiClient, calls []*Call) ([]InvalidPatch, error) {
	var invalid []InvalidPatch
	for _, c := range calls {
		if c.Variant != OtherSetup || !c.Allowed() || !c.ChangesObject() || c.HasSameResult(c.Base) ||
			!bytes.Contains(c.Answer.Response.Patch, []byte(`"remove"`)) {
			continue
		}
		problem, err := validateCall(ctx, api, c, c.PatchedObject())
		if err != nil {
			return nil, err
		}
		if strings.Contains(problem, "Required value") {
			invalid = append(invalid, InvalidPatch{c, problem})
		}
	}
	return invalid, nil
}

// addedNull returns the path of a field that is null only in the patched object although its schema does not allow
// that and has no default, or "". It ignores new fields in which users must set something.
func addedNull(schema *apiextensionsv1.JSONSchemaProps, before, patched map[string]any) string {
	if schema == nil {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(patched)) {
		property, isKnown := schema.Properties[name]
		_, isOld := before[name]
		if patched[name] == nil && isKnown && !isOld && !property.Nullable && property.Default == nil {
			return name
		}
		if !isOld && len(property.Required) > 0 {
			continue
		}
		old, _ := before[name].(map[string]any)
		fields, _ := patched[name].(map[string]any)
		if path := addedNull(&property, old, fields); path != "" {
			return name + "." + path
		}
	}
	return ""
}

// findBypasses returns the calls for objects that the webhook denies, but that users can make from an object that it
// allows, because no validating webhook sees or denies the update.
func findBypasses(ctx context.Context, api *apiClient, set *manifests.Set, calls []*Call) ([]*Call, error) {
	var found []*Call
	for _, c := range calls {
		if c.Variant == MadeInvalid && c.Allowed() && !slices.ContainsFunc(calls, func(other *Call) bool {
			return other.Title == c.Title && other.Denied()
		}) {
			oldObject, _ := c.Request()["oldObject"].(map[string]any)
			problem, isStored, err := validateUpdate(ctx, api, namespaceOf(c.Review), oldObject, c.Object())
			if err != nil {
				return nil, err
			}
			if isStored && problem == "" {
				found = append(found, c)
			}
		}
		var allowed map[string]any
		switch {
		case c.Webhook.Mutating || isValidated(set, c, admissionregistrationv1.Update):
		case c.Variant == CreateDenied && c.isRefusal():
			allowed = allowedObject(calls, c)
		case c.deniesValue():
			allowed = c.Base.Object()
		}
		if allowed == nil {
			continue
		}
		changed := deepCopy(c.Object())
		metadataOf(changed)["name"] = metadataOf(allowed)["name"]
		problem, isStored, err := validateUpdate(ctx, api, namespaceOf(c.Review), allowed, changed)
		if err != nil {
			return nil, err
		}
		if isStored && problem == "" {
			found = append(found, c)
		}
	}
	return found, nil
}

// isValidated reports whether the rules of a validating webhook match an operation on the resource
// of a call.
func isValidated(set *manifests.Set, c *Call, operation admissionregistrationv1.OperationType) bool {
	version, _, _ := unstructured.NestedString(c.Request(), "resource", "version")
	return slices.ContainsFunc(set.Webhooks, func(h *manifests.Webhook) bool {
		return !h.Mutating && h.MatchesResource(c.Resource().WithVersion(version), operation)
	})
}

// isValid reports whether the API server accepts an object as a new one.
func (s *sender) isValid(ctx context.Context, object map[string]any) bool {
	problem, err := validate(ctx, s.env.api, (&unstructured.Unstructured{Object: object}).GetNamespace(), object)
	return err == nil && problem == ""
}

// validateCall returns why the API server rejects the request of a call with the given object, or "".
func validateCall(ctx context.Context, api *apiClient, c *Call, object map[string]any) (string, error) {
	namespace := namespaceOf(c.Review)
	if oldObject, isUpdate := c.Request()["oldObject"].(map[string]any); isUpdate {
		problem, _, err := validateUpdate(ctx, api, namespace, oldObject, object)
		return problem, err
	}
	return validate(ctx, api, namespace, object)
}

// validateUpdate returns why the API server does not accept an update, or "". isStored is false if it does not accept
// the old object.
func validateUpdate(
	ctx context.Context, api *apiClient, namespace string, oldObject, object map[string]any,
) (problem string, isStored bool, err error) {
	changed := &unstructured.Unstructured{Object: deepCopy(object)}
	stored := &unstructured.Unstructured{Object: deepCopy(oldObject)}
	stored.SetFinalizers(nil)
	resource, _ := api.findResource(stored.GroupVersionKind())
	clearServerFields(stored)
	answer, err := api.do(ctx, http.MethodPost, resource.path(namespace, ""), stored)
	if err != nil || answer.err() != nil {
		return "", false, err
	}
	path := resource.path(namespace, answer.object.GetName())
	api.addCreated(path)
	changed.SetUID(answer.object.GetUID())
	changed.SetResourceVersion(answer.object.GetResourceVersion())
	changed.SetCreationTimestamp(answer.object.GetCreationTimestamp())
	changed.SetManagedFields(nil)
	keepSelector(changed)
	updated, err := api.do(ctx, http.MethodPut, path+"?dryRun=All", changed)
	if err != nil {
		return "", false, err
	}
	_, err = api.delete(ctx, path)
	return updated.invalid(), true, err
}

// validate returns why the API server does not accept a new object, or "". It asks once for each
// object, because the reviews of a variation usually have the same one.
func validate(ctx context.Context, api *apiClient, namespace string, content map[string]any) (string, error) {
	object := &unstructured.Unstructured{Object: deepCopy(content)}
	clearServerFields(object)
	delete(metadataOf(object.Object), "creationTimestamp")
	delete(metadataOf(object.Object), "generation")
	key := sha256.Sum256(append(encodeJSON(object.Object), namespace...))
	if problem, isKnown := api.problems[key]; isKnown {
		return problem, nil
	}
	resource, _ := api.findResource(object.GroupVersionKind())
	answer, err := api.dryRunCreate(ctx, resource, namespace, object)
	if err != nil {
		return "", err
	}
	api.problems[key] = answer.invalid()
	return api.problems[key], nil
}

// clearServerFields removes the fields that a client must not set in a new object.
func clearServerFields(object *unstructured.Unstructured) {
	object.SetManagedFields(nil)
	object.SetResourceVersion("")
	object.SetUID("")
	keepSelector(object)
}

// keepSelector lets API servers accept a Job with a selector, which they generate otherwise.
func keepSelector(object *unstructured.Unstructured) {
	if spec := specOf(object.Object); object.GetKind() == "Job" && spec["selector"] != nil {
		spec["manualSelector"] = true
	}
}
