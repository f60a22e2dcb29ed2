package capture

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/fakeapi/defaults"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/sample"
)

// Call is a review that was sent to a webhook, and its answer.
type Call struct {
	*exchange.Exchange
	Webhook *manifests.Webhook
	Variant Variant
	// Title describes the review, such as "CREATE deployments default/web (dry run)".
	Title string
	// Review is the AdmissionReview that was sent.
	Review map[string]any
	// Sample is the object for which the API server sent the review. It is nil for changed reviews.
	Sample *Sample
	// Base is the call to compare this one with: the call whose review was changed, or the CREATE
	// of the same object. It may be nil for a review from the API server.
	Base *Call
	// Repeats are the calls that sent the same review again.
	Repeats []*Call
	// WithBoth is the call that sent a failed CREATE or a denied DELETE again, with both object and
	// oldObject. It is nil for other calls.
	WithBoth *Call
	// OfNamespace is the call that sent a denied DELETE again, as the namespace controller does for a deleted
	// namespace. It is nil for other calls.
	OfNamespace *Call
	// Undeletable is true for a denied DELETE if the webhook also keeps other objects of the kind, to which
	// no other object refers.
	Undeletable bool
	// Writes are the requests with which the webhook changed objects on the API server during this
	// call.
	Writes []apiproxy.Request
	// AccessReviews are the SubjectAccessReviews that the webhook's process sent during this call.
	AccessReviews []*authorizationv1.SubjectAccessReviewSpec

	defaulter  defaults.Defaulter // set only if there is a Sample: see origin
	userObject map[string]any     // request.object before the patches of earlier webhooks
	patched    *patched           // nil until applyPatch is called
	// changesPatchedField is true for an UPDATE of a field that a webhook set in the CREATE.
	changesPatchedField bool
}

var apiServerVariants = []Variant{
	Create, Update, Delete, DeleteCollection, Subresource, CreateClusterScoped, CreateOtherVersion, Converted,
	CreateDenied, UpdateDenied,
}

// IsFromAPIServer reports whether the API server sent the review.
func (c *Call) IsFromAPIServer() bool {
	return c.Base == nil || slices.Contains(apiServerVariants, c.Variant)
}

// isCreate reports whether the API server sent the review for a CREATE request.
func (c *Call) isCreate() bool { return c.Variant == Create || c.Variant == CreateClusterScoped }

// isDecision reports whether the webhook denied the request, and not because of an error in the webhook.
func (c *Call) isDecision() bool {
	if !c.Denied() {
		return false
	}
	status := c.Answer.Response.Result
	return status == nil || status.Code < http.StatusInternalServerError
}

// hasFailed reports whether the webhook panicked or sent no usable answer.
func (c *Call) hasFailed() bool { return c.Fault != exchange.NoFault || c.Panicked() }

// notFound matches messages that say that an object does not exist.
var notFound = regexp.MustCompile(`not found|(not|n't) (exist|find)`)

// HasMissingReference reports whether the webhook denied the request because the object refers to
// another one that does not exist.
func (c *Call) HasMissingReference() bool { return c.Denied() && notFound.MatchString(c.Message()) }

// couldHaveExisted reports whether a call is for a denied variation of a sample that may be in the
// cluster anyway: it is older than the validation, or the object to which it refers was deleted.
func (c *Call) couldHaveExisted() bool {
	return c.Request()["operation"] == "CREATE" && c.Denied() &&
		(c.Variant == Varied || (c.Variant == Extended || c.Variant == EdgeCase) && c.HasMissingReference())
}

// deniesValue reports whether a validating webhook denied a variation of an author's custom
// resource, although it allows the same request for the sample.
func (c *Call) deniesValue() bool {
	return slices.Contains([]Variant{Varied, Extended, EdgeCase}, c.Variant) && !c.Webhook.Mutating &&
		c.Sample.Position != "" && !isBuiltin(c.Object()) &&
		c.Base.Allowed() && c.isDecision() && !c.HasMissingReference() && c.ObjectKey() == c.Base.ObjectKey()
}

// isRefusal reports whether the webhook denied a sample that it must deny. Many webhooks do this with code 400.
func (c *Call) isRefusal() bool { return c.Sample != nil && c.Sample.MustBeDenied && c.isDecision() }

// StoresObject reports whether the API server sent the review for a request that stores an object.
func (c *Call) StoresObject() bool {
	return slices.Contains(
		[]Variant{Create, CreateClusterScoped, CreateOtherVersion, LongNames, Update, OlderObject, Extended,
			OtherForm, OwnPod}, c.Variant)
}

// Variation returns the part of the title that says how the object differs from the sample, such
// as "without spec.replicas".
func (c *Call) Variation() string {
	_, difference, _ := strings.Cut(c.Title, " (")
	return strings.TrimSuffix(difference, ")")
}

// Request returns the request of the review.
func (c *Call) Request() map[string]any { return requestOf(c.Review) }

// Object returns request.object, or nil if it is null.
func (c *Call) Object() map[string]any { return objectOf(c.Review) }

// Resource returns the resource of the request.
func (c *Call) Resource() schema.GroupResource { return resourceOf(c.Review) }

// ObjectKey identifies the object of the request, independent of its version.
func (c *Call) ObjectKey() string { return objectKey(c.Review) }

// patched is an object after the patch in an answer.
type patched struct {
	object  map[string]any
	changed bool  // the patch changed the object
	err     error // why the patch cannot be applied, or nil
	// removedField returns the result of findRemovedField.
	removedField func() string
}

// applyPatch applies the patch in the answer to the object of the request. It does this only once, because many rules
// need the result.
func (c *Call) applyPatch() *patched {
	if c.patched != nil {
		return c.patched
	}
	object, err := c.patch(c.Object())
	c.origin().defaulter.Default(object)
	_, syntaxError := exchange.Operations(c.Answer.Response.Patch)
	c.patched = &patched{
		object: object, changed: err == nil && !EqualObjects(c.Object(), object), err: cmp.Or(syntaxError, err),
		removedField: sync.OnceValue(c.findRemovedField),
	}
	return c.patched
}

func (c *Call) hasPatch() bool {
	return c.HasResponse() && c.Object() != nil && len(c.Answer.Response.Patch) > 0
}

// PatchedObject returns the object of the request after the patch in the answer and defaulting. It
// returns nil if there is no object or the patch is invalid. The caller must not change the object.
func (c *Call) PatchedObject() map[string]any {
	if c.hasPatch() {
		return c.applyPatch().object
	}
	if !c.HasResponse() {
		return nil
	}
	return c.Object()
}

// PatchError returns why the patch in the answer cannot be applied to the object, or nil.
func (c *Call) PatchError() error { return c.applyPatch().err }

// ChangesObject reports whether the patch in the answer changes the object.
func (c *Call) ChangesObject() bool { return c.hasPatch() && c.applyPatch().changed }

// RemovedField returns the path of a field that the patch removes and no default restores, or "".
func (c *Call) RemovedField() string {
	if !c.ChangesObject() {
		return ""
	}
	return c.applyPatch().removedField()
}

func (c *Call) findRemovedField() string {
	withoutDefaults, _ := c.patch(c.Object()) // ChangesObject has applied the patch without an error
	path := MissingField(c.Object(), withoutDefaults)
	valueIn := func(object map[string]any) string {
		value, _, _ := unstructured.NestedFieldNoCopy(object, strings.Split(path, ".")...)
		return string(encodeJSON(value))
	}
	if valueIn(c.Object()) != valueIn(c.PatchedObject()) {
		return path
	}
	return MissingField(c.Object(), c.PatchedObject())
}

// HasSameResult reports whether two calls for the same object have the same decision and, if they are allowed, the same
// patched object, apart from the order of items with names or keys.
func (c *Call) HasSameResult(other *Call) bool {
	if !c.Allowed() || !other.Allowed() {
		return c.Allowed() == other.Allowed()
	}
	return bytes.Equal(c.Answer.Response.Patch, other.Answer.Response.Patch) ||
		EqualExceptOrder(c.PatchedObject(), other.PatchedObject())
}

// Difference returns the fields in which the second object differs from the first one, as a merge patch in JSON.
func Difference(before, after map[string]any) string {
	patch, err := jsonpatch.CreateMergePatch(encodeJSON(before), encodeJSON(after))
	if err != nil {
		return err.Error() // such as for null instead of an object
	}
	return string(patch)
}

// isRepeatable reports whether the webhook answered the same review in the same way each time.
func (c *Call) isRepeatable() bool {
	return !slices.ContainsFunc(c.Repeats, func(again *Call) bool { return !again.HasSameResult(c) })
}

// EqualObjects reports whether two objects are equal in JSON.
func EqualObjects(a, b map[string]any) bool { return bytes.Equal(encodeJSON(a), encodeJSON(b)) }

// MissingField returns the path of a field that the first object has and the second does not have, or "". It
// ignores lists, fields without a value, which encoders may omit, and fields whose values are elsewhere now.
func MissingField(before, after map[string]any) string {
	return missingField(before, after, func(value any) bool {
		return hasMoved(value, string(encodeJSON(before)), string(encodeJSON(after)))
	})
}

// hasMoved reports whether the JSON of an object still contains all parts of a value as often as before.
func hasMoved(value any, before, after string) bool {
	var parts []any
	switch value := value.(type) {
	case map[string]any:
		parts = slices.Collect(maps.Values(value))
	case []any:
		parts = value
	}
	if len(parts) > 0 {
		return !slices.ContainsFunc(parts, func(part any) bool { return !hasMoved(part, before, after) })
	}
	text := string(encodeJSON(value))
	return strings.Count(after, text) >= strings.Count(before, text)
}

func missingField(before, after map[string]any, isIgnored func(value any) bool) string {
	for _, name := range slices.Sorted(maps.Keys(before)) {
		fields, isMap := before[name].(map[string]any)
		other, _ := after[name].(map[string]any)
		switch {
		case isMap && len(fields) > 0 && after[name] != nil:
			if path := missingField(fields, other, isIgnored); path != "" {
				return name + "." + path
			}
		case after[name] == nil && !slices.Contains([]string{"null", "{}", "[]", `""`, "0", "false"},
			string(encodeJSON(before[name]))) && !isIgnored(before[name]):
			return name
		}
	}
	return ""
}

// ReplacedZero returns the path of a field that is false in the first object and true in the second one, or of a
// number of replicas that is 0 in the first object and not in the second one. It returns "" if there is none.
func ReplacedZero(before, after map[string]any) string {
	for _, name := range slices.Sorted(maps.Keys(before)) {
		fields, isMap := before[name].(map[string]any)
		other, _ := after[name].(map[string]any)
		switch {
		case isMap && other != nil:
			if path := ReplacedZero(fields, other); path != "" {
				return name + "." + path
			}
		case sample.IsZero(name, before[name]) && after[name] != nil && !sample.IsZero(name, after[name]):
			return name
		}
	}
	return ""
}

// EqualExceptOrder reports whether two objects are equal, apart from the order of items with names or keys.
func EqualExceptOrder(a, b map[string]any) bool { return EqualObjects(sortItems(a), sortItems(b)) }

func sortItems(object map[string]any) map[string]any {
	sorted := maps.Clone(object)
	for name, value := range object {
		if fields, ok := value.(map[string]any); ok {
			sorted[name] = sortItems(fields)
		}
		list, _ := value.([]any)
		nameOf := func(item any) string {
			fields, _ := item.(map[string]any)
			if fields["name"] == nil {
				return fmt.Sprint(fields["key"]) // of a volume with a Secret
			}
			return fmt.Sprint(fields["name"])
		}
		if len(list) > 0 && nameOf(list[0]) != "<nil>" {
			list = slices.Clone(list)
			for i, item := range list {
				if fields, ok := item.(map[string]any); ok {
					list[i] = sortItems(fields)
				}
			}
			slices.SortStableFunc(list, func(a, b any) int { return strings.Compare(nameOf(a), nameOf(b)) })
			sorted[name] = list
		}
	}
	return sorted
}

// IsRejected reports whether the webhook rejected the malformed request: with a status from 400 to
// 499, with a review that denies the request, or with status 501 for an unsupported method. For an
// oversized body, a closed connection is enough: the server may close it before the body was sent,
// and the answer is lost then.
func (c *MalformedCall) IsRejected() bool {
	if c.Kind == OversizedBody && c.Fault == exchange.ConnectionClosed {
		return true
	}
	if c.Fault != exchange.NoFault {
		return false
	}
	if c.Code >= http.StatusBadRequest && c.Code < http.StatusInternalServerError ||
		c.Kind == WrongMethod && c.Code == http.StatusNotImplemented {
		return true
	}
	x := *c.Exchange
	return c.Code == http.StatusOK && x.ParseReview() && x.Denied()
}

// typicalCall returns an answered review from the API server, preferably an allowed CREATE. It
// returns nil if the webhook answered none.
func typicalCall(calls []*Call, h *manifests.Webhook) *Call {
	var found *Call
	for _, c := range calls {
		if c.Webhook != h || !c.IsFromAPIServer() || c.Fault != exchange.NoFault {
			continue
		}
		if c.isCreate() && c.Allowed() {
			return c
		}
		if found == nil {
			found = c
		}
	}
	return found
}

func requestOf(review map[string]any) map[string]any {
	request, _ := review["request"].(map[string]any)
	return request
}

func objectOf(review map[string]any) map[string]any {
	object, _ := requestOf(review)["object"].(map[string]any)
	return object
}

func resourceOf(review map[string]any) schema.GroupResource {
	group, _, _ := unstructured.NestedString(review, "request", "resource", "group")
	resource, _, _ := unstructured.NestedString(review, "request", "resource", "resource")
	return schema.GroupResource{Group: group, Resource: resource}
}

func namespaceOf(review map[string]any) string {
	namespace, _ := requestOf(review)["namespace"].(string)
	return namespace
}

func objectKey(review map[string]any) string {
	name, _ := requestOf(review)["name"].(string)
	return resourceOf(review).String() + "/" + namespaceOf(review) + "/" + name
}

// metadataOf returns the metadata of an object, and adds it if it is missing.
func metadataOf(object map[string]any) map[string]any {
	metadata, ok := object["metadata"].(map[string]any)
	if !ok {
		metadata = map[string]any{}
		object["metadata"] = metadata
	}
	return metadata
}

// copyReview returns a copy of a review with a new uid.
func copyReview(review map[string]any) map[string]any {
	copied := deepCopy(review)
	requestOf(copied)["uid"] = exchange.NewUID()
	return copied
}

// deepCopy copies decoded JSON. Unlike runtime.DeepCopyJSON, it also accepts numbers of type int.
func deepCopy(object map[string]any) map[string]any {
	copied := maps.Clone(object)
	for name, value := range object {
		copied[name] = copyValue(value)
	}
	return copied
}

func copyValue(value any) any {
	switch value := value.(type) {
	case map[string]any:
		return deepCopy(value)
	case []any:
		copied := slices.Clone(value)
		for i, item := range value {
			copied[i] = copyValue(item)
		}
		return copied
	case int:
		return int64(value)
	}
	return value
}

// encodeJSON encodes decoded JSON, which cannot fail.
func encodeJSON(object any) []byte {
	data, err := json.Marshal(object)
	if err != nil {
		panic(fmt.Sprintf("capture: encode JSON: %v", err))
	}
	return data
}
