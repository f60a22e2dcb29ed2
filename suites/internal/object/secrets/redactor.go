package secrets

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"maps"
	"reflect"
	"regexp"
	"regexp/syntax"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// mark replaces the value of a Secret in a text.
const mark = "[redacted]"

// A text can contain a short Secret value by coincidence. So values shorter than minAnywhere bytes
// are redacted only as whole words, and values shorter than minWord bytes not at all.
const minWord, minAnywhere = 3, 8

// minBeginning is the minimum length in bytes at which a mere prefix of a Secret value is redacted
// too. Messages often truncate long values.
const minBeginning = 64

// Redactor redacts the values of some Secrets in texts. The zero value knows none.
type Redactor struct {
	values []string // sorted
	groups []string // see Keeping
}

// NewRedactor returns a Redactor for the Secrets anywhere in decoded JSON. It finds their values as text, in
// quotes and in base64. It keeps the API groups of the CRDs among the objects; see
// [Redactor.Keeping].
func NewRedactor[T any](objects ...T) Redactor {
	var r Redactor
	add := func(path []string, value any) any {
		r.add(path[0], value)
		return nil
	}
	for _, object := range objects {
		eachSecret(object, false, func(secret map[string]any) any { return MapValues(nil, secret, add) })
		group, _ := edit.Get(object, "spec", "group").(string)
		if edit.Get(object, "kind") == "CustomResourceDefinition" {
			r = r.Keeping(group)
		}
	}
	slices.Sort(r.values)
	r.values = slices.Compact(r.values)
	return r
}

// Keeping returns a Redactor that does not redact inside the names of some API groups. The user name
// "postgres" in a Secret should not garble postgresql.example.com.
func (r Redactor) Keeping(groups ...string) Redactor {
	r.groups = sets.List(sets.New(r.groups...).Insert(groups...))
	return r
}

// isInGroup reports whether text[start:end] lies within the name of a group that r keeps.
func (r Redactor) isInGroup(text string, start, end int) bool {
	return slices.ContainsFunc(r.groups, func(group string) bool {
		from, to := max(end-len(group), 0), min(start+len(group), len(text))
		return len(group) >= end-start && strings.Contains(text[from:to], group)
	})
}

// add records a value to redact. field is the top-level field of the Secret that contains it, such
// as data. A list or a mapping is invalid there, but its contents are recorded too, because an
// error message may quote them.
func (r *Redactor) add(field string, value any) {
	switch value := value.(type) {
	case nil:
	case []any:
		for _, item := range value {
			r.add(field, item)
		}
	case map[string]any:
		for key, inner := range value {
			r.add(field, key)
			r.add(field, inner)
		}
	default:
		text := fmt.Sprint(value)
		r.addText(text)
		if decoded, err := base64.StdEncoding.DecodeString(text); err == nil && field == "data" {
			r.addText(string(decoded))
		} else {
			r.values = append(r.values, base64.StdEncoding.EncodeToString([]byte(text)))
		}
	}
}

// addText records a value to redact. It splits the value at line breaks and invalid UTF-8, which
// JSON and YAML encoders rewrite, and records each piece. It skips short pieces of binary data,
// because they are likely to occur in any text.
func (r *Redactor) addText(value string) {
	isBinary := !isText(value)
	if isBinary || !utf8.ValidString(value) {
		r.addQuoted(value)
		r.addQuoted(string([]rune(value))) // as after decoding JSON
	}
	for piece := range strings.Lines(strings.ToValidUTF8(value, "\n")) {
		piece = strings.TrimSpace(piece)
		if !isBinary || len(piece) >= minAnywhere {
			r.addQuoted(piece)
		}
	}
}

// addQuoted records a text to redact, along with its escaped forms in a JSON string, a Go string,
// HTML and the path of a JSON patch.
func (r *Redactor) addQuoted(text string) {
	r.values = append(r.values, text, strings.ReplaceAll(strings.ReplaceAll(text, "~", "~0"), "/", "~1"))
	r.values = append(r.values, html.EscapeString(text))
	inJSON, _ := json.Marshal(text) // no error for a string
	for _, quoted := range []string{string(inJSON), edit.Unescape(string(inJSON)), strconv.Quote(text)} {
		if escaped := quoted[1 : len(quoted)-1]; escaped != text {
			r.values = append(r.values, escaped)
		}
	}
}

// isText reports whether a value looks like text rather than binary data: it has no control
// characters except white space, and at least three quarters of it are valid UTF-8. That tolerance
// is for passwords in Latin-1.
func isText(value string) bool {
	isControl := func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }
	return !strings.ContainsFunc(value, isControl) && 4*len(strings.ToValidUTF8(value, "")) >= 3*len(value)
}

// Text redacts the Secret values in a text that a webhook or a policy wrote.
func (r Redactor) Text(text string) string {
	return r.replace(text, func(string, int, int) bool { return false })
}

// ServerText redacts the Secret values in a message of the API server. Such a message can quote an
// object into which a value was copied, such as by kustomize. Unlike Text, it keeps a value that is
// a lowercase word within a longer name or a sentence: the user name "postgres" in a Secret should
// not garble the volume name "postgres-data".
func (r Redactor) ServerText(text string) string { return r.replace(text, isWordInPhrase) }

var (
	plainWord       = regexp.MustCompile(`^[a-z]{1,15}$`)
	phraseCharacter = regexp.MustCompile(`[-a-z. ]`)
)

// isWordInPhrase reports whether text[start:end] is a plain word in a longer name or in a sentence.
func isWordInPhrase(text string, start, end int) bool {
	before, after := text[max(0, start-1):start], text[end:min(end+1, len(text))]
	return plainWord.MatchString(text[start:end]) && phraseCharacter.MatchString(before+after)
}

// replace replaces each Secret value in a text by "[redacted]", except where isCoincidence returns
// true.
func (r Redactor) replace(text string, isCoincidence func(text string, start, end int) bool) string {
	if r.values == nil {
		return text
	}
	var redacted strings.Builder
	for start := 0; start < len(text); {
		end := r.endOfValue(text, start)
		if end > start && !isCoincidence(text, start, end) && !r.isInGroup(text, start, end) {
			redacted.WriteString(mark)
			start = end
		} else {
			redacted.WriteByte(text[start])
			start++
		}
	}
	return redacted.String()
}

// endOfValue returns the offset after the longest Secret value that begins at text[start]. It
// returns start if no value begins there.
func (r Redactor) endOfValue(text string, start int) int {
	end, candidates := start, r.values
	for length := 1; start+length <= len(text); length++ {
		candidates = withByteAt(candidates, length-1, text[start+length-1])
		if len(candidates) == 0 {
			break
		}
		isWhole := len(candidates[0]) == length
		isWord := length >= minWord && !splitsWord(text, start) && !splitsWord(text, start+length)
		if length >= minBeginning || (isWhole && (length >= minAnywhere || isWord)) {
			end = start + length
		}
	}
	return end
}

// withByteAt returns the texts whose byte at offset is b. It uses binary search, so the texts must
// be sorted, and be equal before that offset.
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

// inValue returns a copy of decoded JSON with the Secret values redacted in all strings. It does
// not redact map keys, because callers need them to find the fields of an AdmissionReview.
func (r Redactor) inValue(value any) any { return mapTexts(value, unchanged, r.Text) }

func unchanged(text string) string { return text }

// mapTexts returns a copy of decoded JSON with mapKey applied to each map key, and mapString to
// each string.
func mapTexts(value any, mapKey, mapString func(string) string) any {
	switch value := value.(type) {
	case string:
		return mapString(value)
	case []any:
		items := make([]any, len(value))
		for i, item := range value {
			items[i] = mapTexts(item, mapKey, mapString)
		}
		return items
	case map[string]any:
		fields := make(map[string]any, len(value))
		for name, field := range value {
			fields[mapKey(name)] = mapTexts(field, mapKey, mapString)
		}
		return fields
	}
	return value
}

// inAnnotations returns a copy of a Secret without the values that a webhook or a policy has copied to its
// annotations. It returns other objects as they are.
func (r Redactor) inAnnotations(object map[string]any) map[string]any {
	metadata, _ := object["metadata"].(map[string]any)
	if !Is(object) || metadata["annotations"] == nil {
		return object
	}
	object, metadata = maps.Clone(object), maps.Clone(metadata)
	object["metadata"], metadata["annotations"] = metadata, r.inValue(metadata["annotations"])
	return object
}

// Object redacts the body of a request if the request is for a Secret. The body may be a patch,
// which has no kind, so the caller also passes the object that the request is for.
func (r Redactor) Object(body, object map[string]any) map[string]any {
	return r.inAnnotations(OmitIn(body, object))
}

// Field redacts the Secret values in value, which is the content of the field at path in object.
func (r Redactor) Field(object map[string]any, path edit.Path, value any) any {
	if Is(object) {
		value = OmitAt(path, value)
	}
	return mapTexts(value, r.Text, r.Text)
}

// Diff is like edit.Diff, but the descriptions of the changes have no values of Secrets.
func (r Redactor) Diff(schema *edit.Schema, from, to map[string]any) []edit.Change {
	changes := edit.Diff(schema, from, to)
	if from == nil {
		from = to
	}
	redact := func(c edit.Change) edit.Change {
		return edit.Change{Path: r.Texts(c.Path), Old: r.Field(from, c.Path, c.Old), New: r.Field(from, c.Path, c.New)}
	}
	for i := range changes {
		changes[i].Redact = redact
	}
	return changes
}

// Status redacts the Secret values in an error of the API server. isSecret says whether the request
// is for a Secret. The server's own validation errors quote only the field that they name, so they
// are redacted with ServerText. Any other message may come from a webhook or a policy, and is
// redacted with the stricter Text.
func (r Redactor) Status(status metav1.Status, isSecret bool) metav1.Status {
	status = *status.DeepCopy()
	isValidation := false
	for i, cause := range cmp.Or(status.Details, &metav1.StatusDetails{}).Causes {
		redacted := cause.Message
		if cause.Type == "" {
			redacted = r.Text(redacted)
		} else if isSecret {
			redacted = r.ServerText(withoutValue(cause))
		} else {
			redacted = r.ServerText(redacted)
		}
		isValidation = isValidation || cause.Type != ""
		status.Message = strings.ReplaceAll(status.Message, cause.Message, redacted)
		status.Details.Causes[i].Message = redacted
		key, isInData := strings.CutPrefix(strings.TrimSuffix(cause.Field, "]"), "data[")
		if isInData && mayHaveValue(key) && (isSecret || r.Text(key) != key) {
			const redactedField = "data" + mark
			status.Message = strings.ReplaceAll(status.Message, cause.Field, redactedField)
			status.Details.Causes[i].Field = redactedField
		}
	}
	if !isValidation {
		status.Message = r.Text(status.Message)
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
		(strings.HasPrefix(cause.Field, "metadata.") && !strings.HasPrefix(cause.Field, "metadata.annotations"))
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

// Body redacts the Secret values in the body of a request, a response or an AdmissionReview.
// isSecret says whether the request is for a Secret.
func (r Redactor) Body(body string, isSecret bool) string {
	if body == "" || (!isSecret && r.values == nil && !strings.Contains(body, `"Secret`)) {
		return body
	}
	var value any
	if utiljson.Unmarshal([]byte(body), &value) != nil {
		return r.Text(body)
	}
	redacted := eachSecret(Omit(value), false, func(secret map[string]any) any { return r.inAnnotations(secret) })
	var status metav1.Status
	switch fields, _ := redacted.(map[string]any); {
	case fields["kind"] == "Status" && utiljson.Unmarshal([]byte(body), &status) == nil:
		if redactedStatus := r.Status(status, isSecret); !reflect.DeepEqual(redactedStatus, status) {
			redacted = redactedStatus
		}
	case fields["response"] != nil:
		fields["response"] = r.response(fields["response"], isSecret)
	case isSecret && fields == nil:
		redacted = r.patch(redacted, true)
	case isSecret && fields["kind"] == nil:
		redacted = OmitAt(nil, redacted)
	case !isSecret: // the object may have a copy of a value
		redacted = r.inValue(redacted)
	}
	if reflect.DeepEqual(redacted, value) {
		return body
	}
	data, _ := json.Marshal(redacted) // no error for decoded JSON
	return string(data)
}

// response redacts the Secret values in the response of an AdmissionReview, including its
// base64-encoded patch.
func (r Redactor) response(response any, isSecret bool) any {
	original, _ := response.(map[string]any)
	fields, _ := r.inValue(response).(map[string]any)
	encoded, _ := original["patch"].(string)
	if encoded == "" {
		return r.inValue(response)
	}
	var patch any
	data, _ := base64.StdEncoding.DecodeString(encoded) // anything else is not JSON either
	if utiljson.Unmarshal(data, &patch) == nil {
		data, _ = json.Marshal(r.patch(patch, isSecret)) // no error for decoded JSON
		fields["patch"] = base64.StdEncoding.EncodeToString(data)
	} else if isSecret {
		fields["patch"] = Omitted
	}
	return fields
}

// patch redacts the Secret values in a decoded JSON patch.
func (r Redactor) patch(patch any, isSecret bool) any {
	patch = r.inValue(patch)
	operations, _ := patch.([]any)
	for _, item := range operations {
		operation, _ := item.(map[string]any)
		pointer, _ := operation["path"].(string)
		if isSecret && operation["value"] != nil {
			operation["value"] = OmitAt(strings.Split(pointer, "/")[1:], operation["value"])
		}
		if operation["value"] != nil {
			operation["value"] = mapTexts(operation["value"], r.Text, unchanged)
		}
	}
	return patch
}

// Record redacts the Secret values in the record of an admission decision. If the request is for a
// Secret, it also drops the changes that webhooks and policies made and the values of CEL
// subexpressions, because they show parts of the object.
func (r Redactor) Record(record decision.Record) decision.Record {
	isSecret := record.Request.Kind.Kind == "Secret"
	record.Error, record.Steps = r.Text(record.Error), slices.Clone(record.Steps)
	if isSecret {
		record.Failure = r.Text(record.Failure)
	} else {
		record.Failure = r.ServerText(record.Failure)
	}
	for i, step := range record.Steps {
		if step.Configuration == "" { // Kubernetes' own plugins quote only the object
			record.Steps[i].Reason = r.ServerText(step.Reason)
			record.Steps[i].Changes, record.Steps[i].Warnings = r.Texts(step.Changes), r.Texts(step.Warnings)
			continue
		}
		if isSecret && len(step.Changes) > 0 {
			step.Changes = []string{mark}
		}
		step.Reason = r.Text(step.Reason)
		step.Changes, step.Warnings = r.Texts(step.Changes), r.Texts(step.Warnings)
		step.Evaluations = slices.Clone(step.Evaluations)
		for j, e := range step.Evaluations {
			e.Error, e.Parts = r.Text(e.Error), slices.Clone(e.Parts)
			if isSecret {
				e.Parts = nil
			}
			for k, part := range e.Parts {
				e.Parts[k].Filled, e.Parts[k].Value = r.Text(part.Filled), r.Text(part.Value)
			}
			step.Evaluations[j] = e
		}
		record.Steps[i] = step
	}
	return record
}

// Texts is like Text for several texts.
func (r Redactor) Texts(texts []string) []string {
	texts = slices.Clone(texts)
	for i, text := range texts {
		texts[i] = r.Text(text)
	}
	return texts
}
