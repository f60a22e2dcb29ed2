package secrets

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp/syntax"
	"slices"
	"sort"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

// hidden replaces a value in a text.
const hidden = "[hidden]"

// A text can contain a short value by chance. So values below minAnywhere bytes count only as whole
// words, and those below minWord bytes not at all.
const minWord, minAnywhere = 3, 8

// minBeginning is the length from which the beginning of a value counts too. Messages cut long values.
const minBeginning = 64

// Hider hides the values of some Secrets in what webhooks and policies write. The zero value knows none.
type Hider struct {
	values []string // sorted
}

// NewHider returns a Hider for the Secrets anywhere in decoded JSON. It finds their values as text, in
// quotes and in base64.
func NewHider[T any](objects ...T) Hider {
	var h Hider
	add := func(path []string, value any) any {
		h.add(path[0], value)
		return nil
	}
	for _, object := range objects {
		eachSecret(object, false, func(secret map[string]any) any { return MapValues(nil, secret, add) })
	}
	slices.Sort(h.values)
	h.values = slices.Compact(h.values)
	return h
}

// add adds a value below a field at the top of a Secret. A list or a mapping is a mistake, which an error
// may quote.
func (h *Hider) add(field string, value any) {
	switch value := value.(type) {
	case nil:
	case []any:
		for _, item := range value {
			h.add(field, item)
		}
	case map[string]any:
		for key, inner := range value {
			h.add(field, key)
			h.add(field, inner)
		}
	default:
		text := fmt.Sprint(value)
		h.addText(text)
		if decoded, err := base64.StdEncoding.DecodeString(text); err == nil && field == "data" {
			h.addText(string(decoded))
		} else {
			h.values = append(h.values, base64.StdEncoding.EncodeToString([]byte(text)))
		}
	}
}

// addText adds each line of a text, because JSON and YAML change line breaks.
func (h *Hider) addText(text string) {
	for line := range strings.Lines(strings.ToValidUTF8(text, "\n")) {
		line = strings.TrimSpace(line)
		h.values = append(h.values, line)
		inJSON, _ := json.Marshal(line) // no error for a string
		for _, quoted := range []string{string(inJSON), strconv.Quote(line)} {
			if escaped := quoted[1 : len(quoted)-1]; escaped != line {
				h.values = append(h.values, escaped)
			}
		}
	}
}

// Hide returns a text of a webhook or a policy without the values.
func (h Hider) Hide(text string) string {
	if h.values == nil {
		return text
	}
	var safe strings.Builder
	for start := 0; start < len(text); {
		if end := h.endOfValue(text, start); end > start {
			safe.WriteString(hidden)
			start = end
		} else {
			safe.WriteByte(text[start])
			start++
		}
	}
	return safe.String()
}

// endOfValue returns the end of the longest value that begins at an offset of a text, or else that offset.
func (h Hider) endOfValue(text string, start int) int {
	end, candidates := start, h.values
	for length := 1; start+length <= len(text); length++ {
		candidates = withByteAt(candidates, length-1, text[start+length-1])
		if len(candidates) == 0 {
			break
		}
		isWhole := len(candidates[0]) == length
		isWord := length >= minWord && !splitsWord(text, start) && !splitsWord(text, start+length)
		if length >= minBeginning || isWhole && (length >= minAnywhere || isWord) {
			end = start + length
		}
	}
	return end
}

// withByteAt returns the sorted texts that have a byte at an offset. All must be equal before this offset.
func withByteAt(texts []string, offset int, b byte) []string {
	from := sort.Search(len(texts), func(i int) bool { return len(texts[i]) > offset && texts[i][offset] >= b })
	texts = texts[from:]
	return texts[:sort.Search(len(texts), func(i int) bool { return texts[i][offset] > b })]
}

// splitsWord reports whether an offset of a text is between two characters of a word.
func splitsWord(text string, offset int) bool {
	return offset > 0 && offset < len(text) &&
		syntax.IsWordChar(rune(text[offset-1])) && syntax.IsWordChar(rune(text[offset]))
}

// HideIn returns a copy of decoded JSON that a webhook or a policy has written, without the values.
func (h Hider) HideIn(value any) any {
	switch value := value.(type) {
	case string:
		return h.Hide(value)
	case []any:
		items := make([]any, len(value))
		for i, item := range value {
			items[i] = h.HideIn(item)
		}
		return items
	case map[string]any:
		fields := make(map[string]any, len(value))
		for name, field := range value {
			fields[name] = h.HideIn(field)
		}
		return fields
	}
	return value
}

// HideAnnotations returns a copy of a Secret without the values that a webhook or a policy has copied to its
// annotations. It returns other objects as they are.
func (h Hider) HideAnnotations(object map[string]any) map[string]any {
	metadata, _ := object["metadata"].(map[string]any)
	if !Is(object) || metadata["annotations"] == nil {
		return object
	}
	object, metadata = maps.Clone(object), maps.Clone(metadata)
	object["metadata"], metadata["annotations"] = metadata, h.HideIn(metadata["annotations"])
	return object
}

// Status returns the error of an API server without values. isSecret says whether the request is about a
// Secret. The API server itself quotes only fields of the request, and says which. Any other message may
// come from a webhook or a policy.
func (h Hider) Status(status metav1.Status, isSecret bool) metav1.Status {
	status = *status.DeepCopy()
	isValidation := false
	for i, cause := range cmp.Or(status.Details, &metav1.StatusDetails{}).Causes {
		safe := cause.Message
		if cause.Type == "" {
			safe = h.Hide(safe)
		} else if isSecret {
			safe = withoutValue(cause)
		}
		isValidation = isValidation || cause.Type != ""
		status.Message = strings.ReplaceAll(status.Message, cause.Message, safe)
		status.Details.Causes[i].Message = safe
		key, isInData := strings.CutPrefix(strings.TrimSuffix(cause.Field, "]"), "data[")
		if isSecret && isInData && mayHaveValue(key) {
			const safeField = "data" + hidden
			status.Message = strings.ReplaceAll(status.Message, cause.Field, safeField)
			status.Details.Causes[i].Field = safeField
		}
	}
	if !isValidation {
		status.Message = h.Hide(status.Message)
	}
	return status
}

// withoutValue returns the message of a field.Error about a Secret, "TYPE: VALUE: DETAIL", without VALUE.
func withoutValue(cause metav1.StatusCause) string {
	kind := field.ErrorType(cause.Type)
	quotesValue := slices.Contains([]field.ErrorType{
		field.ErrorTypeInvalid, field.ErrorTypeTypeInvalid, field.ErrorTypeNotSupported, field.ErrorTypeNotFound,
		field.ErrorTypeDuplicate,
	}, kind)
	isPublic := cause.Field == "type" ||
		strings.HasPrefix(cause.Field, "metadata.") && !strings.HasPrefix(cause.Field, "metadata.annotations")
	if !quotesValue || isPublic {
		return cause.Message
	}
	rest := strings.TrimPrefix(cause.Message, kind.String()+": ")
	if value, err := strconv.QuotedPrefix(rest); err == nil {
		return kind.String() + rest[len(value):]
	}
	decoder := json.NewDecoder(strings.NewReader(rest))
	if decoder.Decode(new(any)) != nil {
		return kind.String()
	}
	return kind.String() + rest[decoder.InputOffset():]
}

// Body returns the body of a request, a response or a review without values. isSecret says whether the
// request is about a Secret.
func (h Hider) Body(body string, isSecret bool) string {
	if body == "" || !isSecret && h.values == nil && !strings.Contains(body, `"Secret`) {
		return body
	}
	var value any
	if utiljson.Unmarshal([]byte(body), &value) != nil {
		return h.Hide(body)
	}
	safe := eachSecret(Omit(value), false, func(secret map[string]any) any { return h.HideAnnotations(secret) })
	var status metav1.Status
	switch fields, _ := safe.(map[string]any); {
	case fields["kind"] == "Status" && utiljson.Unmarshal([]byte(body), &status) == nil:
		if safeStatus := h.Status(status, isSecret); !reflect.DeepEqual(safeStatus, status) {
			safe = safeStatus
		}
	case fields["response"] != nil:
		fields["response"] = h.response(fields["response"], isSecret)
	case isSecret && fields == nil:
		safe = h.patch(safe, true)
	case isSecret && fields["kind"] == nil:
		safe = OmitAt(nil, safe)
	}
	if reflect.DeepEqual(safe, value) {
		return body
	}
	data, _ := json.Marshal(safe) // no error for decoded JSON
	return string(data)
}

// response returns the response in an AdmissionReview without values.
func (h Hider) response(response any, isSecret bool) any {
	original, _ := response.(map[string]any)
	fields, _ := h.HideIn(response).(map[string]any)
	encoded, _ := original["patch"].(string)
	if encoded == "" {
		return h.HideIn(response)
	}
	var patch any
	data, _ := base64.StdEncoding.DecodeString(encoded) // anything else is not JSON either
	if utiljson.Unmarshal(data, &patch) == nil {
		data, _ = json.Marshal(h.patch(patch, isSecret)) // no error for decoded JSON
		fields["patch"] = base64.StdEncoding.EncodeToString(data)
	} else if isSecret {
		fields["patch"] = Omitted
	}
	return fields
}

// patch returns a JSON patch without values.
func (h Hider) patch(patch any, isSecret bool) any {
	patch = h.HideIn(patch)
	operations, _ := patch.([]any)
	for _, item := range operations {
		operation, _ := item.(map[string]any)
		pointer, _ := operation["path"].(string)
		if isSecret && operation["value"] != nil {
			operation["value"] = OmitAt(strings.Split(pointer, "/")[1:], operation["value"])
		}
	}
	return patch
}

// Record returns a decision without values. For a Secret, it has no changes and no evaluations, which show
// parts of the object.
func (h Hider) Record(record decision.Record) decision.Record {
	isSecret := record.Request.Kind.Kind == "Secret"
	record.Error, record.Steps = h.Hide(record.Error), slices.Clone(record.Steps)
	if isSecret { // the API server quotes only the object of the request
		record.Failure = h.Hide(record.Failure)
	}
	for i, step := range record.Steps {
		if step.Configuration == "" { // Kubernetes' own plugins read no values
			continue
		}
		if isSecret {
			step.Changes, step.Evaluations = nil, nil
		}
		step.Reason = h.Hide(step.Reason)
		step.Changes, step.Warnings = h.HideEach(step.Changes), h.HideEach(step.Warnings)
		step.Evaluations = slices.Clone(step.Evaluations)
		for j, e := range step.Evaluations {
			e.Error, e.Parts = h.Hide(e.Error), slices.Clone(e.Parts)
			for k, part := range e.Parts {
				e.Parts[k].Filled, e.Parts[k].Value = h.Hide(part.Filled), h.Hide(part.Value)
			}
			step.Evaluations[j] = e
		}
		record.Steps[i] = step
	}
	return record
}

// HideEach is like Hide for several texts.
func (h Hider) HideEach(texts []string) []string {
	texts = slices.Clone(texts)
	for i, text := range texts {
		texts[i] = h.Hide(text)
	}
	return texts
}
