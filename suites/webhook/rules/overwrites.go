package rules

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

// This file finds patches that remove or replace what users and other webhooks have set.

// removedField returns a message if the patch removes the field that was added to the object.
func removedField(c *capture.Call) string {
	if !c.Webhook.Mutating {
		return ""
	}
	path := c.RemovedField()
	if path == "" || isIdentity(path) || strings.HasSuffix(path, sample.UnknownField) || movesField(c.Base, path) ||
		savesSpec(c) {
		return ""
	}
	return "the patch removes " + path + ", which the user has set"
}

// isIdentity reports whether a field describes the user who made the object. Webhooks may set such
// fields, as API servers do for a CertificateSigningRequest.
func isIdentity(path string) bool {
	return slices.Contains([]string{"username", "uid", "groups", "extra"}, path[strings.LastIndex(path, ".")+1:])
}

// savesSpec reports whether a patch copies the user's spec to an annotation. Then the webhook
// replaces fields on purpose, for example to run a pod in another cluster, and nothing is lost.
func savesSpec(c *capture.Call) bool {
	sent, patched := unstructured.Unstructured{Object: c.Object()}, unstructured.Unstructured{Object: c.PatchedObject()}
	spec, _ := c.Object()["spec"].(map[string]any)
	for key, text := range patched.GetAnnotations() {
		var saved struct {
			Spec map[string]any `json:"spec"`
		}
		if spec != nil && text != sent.GetAnnotations()[key] && yaml.Unmarshal([]byte(text), &saved) == nil &&
			capture.EqualObjects(saved.Spec, spec) {
			return true
		}
	}
	return false
}

// movesField reports whether a webhook moves the value of a field to another one, such as the successor of a deprecated
// field.
func movesField(c *capture.Call, path string) bool {
	before, after := c.Object(), c.PatchedObject()
	has := func(object map[string]any) bool {
		_, found, _ := unstructured.NestedFieldNoCopy(object, strings.Split(path, ".")...)
		return found
	}
	return after != nil && has(before) && !has(after) && capture.MissingField(before, after) == ""
}

// replacedZero returns a message if the patch replaces false or 0 with another value.
func replacedZero(c *capture.Call) string {
	patched := c.PatchedObject()
	if patched == nil {
		return ""
	}
	path := capture.ReplacedZero(c.Object(), patched)
	if path == "" {
		return ""
	}
	return "the patch replaces the value of " + path + " with a default, although the user has set it to false or 0"
}

// keepsDefaults checks that patches do not add 0, false or "" to fields that have another default. Programs do that
// if they encode an object with all its fields.
func keepsDefaults(e *capture.Evidence) Result {
	r := Result{}
	for _, c := range e.Calls {
		if !c.Webhook.Mutating || !c.StoresObject() && c.Variant != capture.Varied {
			continue
		}
		patched := c.PatchedObject()
		schema := sample.SchemaOf(&unstructured.Unstructured{Object: patched}, e.Manifests.CRDs)
		if schema == nil {
			continue
		}
		r.Checked++
		if fields := hiddenDefaults(schema, c.Object(), patched); len(fields) > 0 {
			r.addCall(c, "the patch sets "+strings.Join(fields, " and ")+", which the user has not set, so that the default in "+
				"the schema has no effect")
		}
	}
	return r
}

// hiddenDefaults returns the paths and the values of the fields that have a default and get 0, false or "" instead. It
// ignores new fields in which users must set something.
func hiddenDefaults(schema *apiextensionsv1.JSONSchemaProps, before, after map[string]any) []string {
	var found []string
	for _, name := range slices.Sorted(maps.Keys(after)) {
		property := schema.Properties[name]
		if before[name] == nil && property.Default != nil {
			value := fmt.Sprint(after[name])
			isZero := slices.Contains([]string{"", "0", "false"}, value)
			if isZero && strings.Trim(string(property.Default.Raw), `"`) != value {
				found = append(found, fmt.Sprintf("%s to %q", name, value))
			}
		}
		old, isOld := before[name].(map[string]any)
		if fields, ok := after[name].(map[string]any); ok && (isOld || len(property.Required) == 0) {
			for _, path := range hiddenDefaults(&property, old, fields) {
				found = append(found, name+"."+path)
			}
		}
	}
	return found
}

// removedPeerField returns a message if the patch removes something that another webhook added.
func removedPeerField(c *capture.Call) string {
	patched := c.PatchedObject()
	if patched == nil {
		return ""
	}
	missing := capture.MissingPeerMetadata(patched)
	if !savesSpec(c) {
		missing = append(missing, capture.MissingPeerItems(patched)...)
	}
	if len(missing) == 0 {
		return ""
	}
	return "the patch removes or replaces fields of a user or of another webhook: " + strings.Join(missing, ", ")
}

// removedUserItem returns a message if the patch removes the item that sample.UserItems added.
func removedUserItem(c *capture.Call) string {
	_, path, _ := strings.Cut(c.Variation(), " in ")
	if !c.Allowed() || !c.ChangesObject() || isIdentity(path) || savesSpec(c) ||
		strings.Contains(strings.ToLower(fmt.Sprint(c.PatchedObject()["spec"])), sample.UserItem) {
		return ""
	}
	return "the patch removes an item that the user added to " + path
}

// replacedVariable returns a message if the patch replaces the user's value of a variable.
func replacedVariable(c *capture.Call) string {
	if patched := c.PatchedObject(); patched != nil {
		if name := capture.ReplacedVariable(c.Object(), patched); name != "" {
			return "the user has set the environment variable " + name + ", but the patch replaces it or adds it again"
		}
	}
	return ""
}

// misplacedDefaults checks the defaults of the custom resources in the manifests. Webhooks for other
// kinds may enforce a value.
func misplacedDefaults(e *capture.Evidence) Result {
	return eachCall("", func(c *capture.Call) bool {
		return c.Variant == capture.Varied && isDefined(e.Manifests, c.Resource())
	}, misplacedDefault)(e)
}

// misplacedDefault returns a message if the patch leaves an absent string field empty, and replaces
// the value of a field next to it instead.
func misplacedDefault(c *capture.Call) string {
	absent, isAbsent := strings.CutPrefix(c.Variation(), "without ")
	if !isAbsent || !strings.HasPrefix(absent, "spec.") || !c.Allowed() || !c.ChangesObject() {
		return ""
	}
	dot := strings.LastIndex(absent, ".")
	parent, name := absent[:dot], absent[dot+1:]
	fieldsOf := func(object map[string]any) map[string]any {
		value, _, _ := unstructured.NestedFieldNoCopy(object, strings.Split(parent, ".")...)
		fields, _ := value.(map[string]any)
		return fields
	}
	sent, patched, base := fieldsOf(c.Object()), fieldsOf(c.PatchedObject()), fieldsOf(c.Base.PatchedObject())
	if _, isString := base[name].(string); !isString || patched[name] != nil {
		return ""
	}
	userFields := fieldsOf(c.Sample.Object.Object) // without the defaults of the API server
	for _, other := range slices.Sorted(maps.Keys(userFields)) {
		before, _ := sent[other].(string)
		after, _ := patched[other].(string)
		// A webhook may complete a value, such as an image without a tag.
		if base[other] == before && after != "" && !strings.Contains(after, before) {
			return fmt.Sprintf("if %s is absent, the patch replaces the user's value of %s.%s with %q",
				absent, parent, other, after)
		}
	}
	return ""
}
