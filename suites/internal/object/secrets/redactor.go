package secrets

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// mark replaces the value of a Secret in a text.
const mark = "[redacted]"

// Redactor redacts credentials and the values of some Secrets in texts. The zero value knows no
// values, and does not look for credentials.
type Redactor struct {
	values []string // normalized and sorted
	// plainCredentials are the values that look like a word or a name, and are not those of a Secret.
	plainCredentials sets.Set[string]
	// heard are the phrases in which a webhook has said a value that OwnText keeps; see Hearing.
	heard sets.Set[string]
	// findsCredentials means that unknown values are redacted too, by their name or their look.
	findsCredentials bool
	// needsWholeValues means that the beginning of a value stays; see OnlyWhole.
	needsWholeValues bool

	groups []string // see Keeping
	// written are the fields that the user wrote outside of Secrets; see inField.
	written sets.Set[textField]
	// names are the names and the namespaces of the objects.
	names sets.Set[string]
}

// NewRedactor returns a Redactor for the Secrets and the credentials anywhere in decoded JSON. It
// finds their values as text, with escapes, in base64 and as a list of bytes. It keeps the API groups
// of the CRDs among the objects; see [Redactor.Keeping].
func NewRedactor[T any](objects ...T) Redactor {
	r := Redactor{written: sets.New[textField](), names: sets.New[string]()}
	var credentials []string
	add := func(path []string, value any) any {
		r.add(path[0], value)
		if text, isString := value.(string); isString {
			credentials = append(credentials, InText(text)...)
		}
		return nil
	}
	var public []any
	for _, object := range objects {
		rest := eachSecret(object, false, func(secret map[string]any) any { return MapValues(nil, secret, add) })
		name, _ := edit.Get(object, "metadata", "name").(string)
		namespace, _ := edit.Get(object, "metadata", "namespace").(string)
		r.names.Insert(name, namespace)
		group, _ := edit.Get(object, "spec", "group").(string)
		if edit.Get(object, "kind") == "CustomResourceDefinition" {
			r = r.Keeping(group)
		} else {
			public = append(public, rest)
		}
	}
	slices.Sort(r.values)
	r = r.WithCredentials(append(credentials, InObjects(public...)...)...)
	mapTexts("", public, unchanged, func(f textField) string {
		r.written.Insert(f)
		return f.text
	})
	return r
}

// Keeping returns a Redactor that does not redact inside the names of some API groups. The user name
// "postgres" in a Secret should not garble postgresql.example.com.
func (r Redactor) Keeping(groups ...string) Redactor {
	r.groups = sets.List(sets.New(r.groups...).Insert(groups...))
	return r
}

// With returns a Redactor that also redacts more values, which may be binary. It does not redact their
// pieces, because a keystore contains host names.
func (r Redactor) With(values ...[]byte) Redactor {
	r.values = slices.Clone(r.values)
	for _, value := range values {
		r.addWhole(string(value))
		r.addEncoded(value)
		r.addWrapped(value)
	}
	slices.Sort(r.values)
	r.values = slices.Compact(r.values)
	return r
}

// OnlyWhole returns a Redactor that does not redact the mere beginning of a value. Use it for values
// that the author of a text does not have: by printing guesses, a stranger could otherwise learn a
// value from the report, byte by byte.
func (r Redactor) OnlyWhole() Redactor {
	r.needsWholeValues = true
	return r
}

// isInGroup reports whether text[start:end] lies within the name of a group that r keeps.
func (r Redactor) isInGroup(text string, start, end int) bool {
	return slices.ContainsFunc(r.groups, func(group string) bool {
		from, to := max(end-len(group), 0), min(start+len(group), len(text))
		return len(group) >= end-start && strings.Contains(text[from:to], group)
	})
}

// Text redacts the Secret values in a text that a webhook or a policy wrote.
func (r Redactor) Text(text string) string { return r.replace(text, isNever) }

func isNever(string, int, int) bool { return false }

// ServerText redacts the Secret values in a message of the API server. Such a message can quote an
// object into which a value was copied, such as by kustomize. Unlike Text, it keeps a value that is
// a lowercase word within a longer name or a sentence: the user name "postgres" in a Secret should
// not garble the volume name "postgres-data".
func (r Redactor) ServerText(text string) string { return r.replace(text, isWordInPhrase) }

// OwnText redacts the Secret values in a text of Gatehouse or of the user, such as a title or a
// table. It keeps each value that is a short lowercase name or number, such as "my-app" or "5432",
// because such a text is likely to have it for its own reasons.
func (r Redactor) OwnText(text string) string { return r.replace(text, isPlainName) }

// Key is like ServerText for a part of a baseline key. It keeps the credentials that look like a
// word or a name, because a key must not depend on the variables of a job.
func (r Redactor) Key(text string) string {
	return r.replace(text, func(text string, start, end int) bool {
		return isWordInPhrase(text, start, end) || r.plainCredentials.Has(text[start:end])
	})
}

var (
	plainName = regexp.MustCompile(`^([-a-z.]{1,15}|[0-9.]{1,5})$`)
	// nameOrPath matches names, images and paths, but no URLs.
	nameOrPath      = regexp.MustCompile(`^[a-z0-9/][-a-z0-9./]*(:\w[-\w./:]*)?$`)
	plainWord       = regexp.MustCompile(`^[a-z]{1,15}$`)
	phraseCharacter = regexp.MustCompile(`[-a-z. ]`)
	// nameBefore and nameAfter match the neighbors of a word in a longer name or in a path.
	nameBefore = regexp.MustCompile(`[a-z]$|\w[-_./]$`)
	nameAfter  = regexp.MustCompile(`^([a-z]|[-_./]\w)`)
)

// isPlainName reports whether text[start:end] is a short lowercase name or number.
func isPlainName(text string, start, end int) bool { return plainName.MatchString(text[start:end]) }

// isCredentialInName reports whether text[start:end] is a plain word in a longer name or in a path,
// and only by chance a credential. The password "test" should not garble test/webhook.py.
func (r Redactor) isCredentialInName(text string, start, end int) bool {
	if word := text[start:end]; !r.plainCredentials.Has(word) || !plainWord.MatchString(word) {
		return false
	}
	isBefore := nameBefore.MatchString(text[max(0, start-2):start]) && !endsInEscape(text[:start])
	return isBefore || nameAfter.MatchString(text[end:min(end+2, len(text))])
}

// isWordInPhrase reports whether text[start:end] is a plain word in a longer name or in a sentence.
func isWordInPhrase(text string, start, end int) bool {
	before, after := text[max(0, start-1):start], text[end:min(end+1, len(text))]
	return plainWord.MatchString(text[start:end]) && phraseCharacter.MatchString(before+after)
}

// replace replaces each part of a text that findAll returns by "[redacted]".
func (r Redactor) replace(text string, isCoincidence func(text string, start, end int) bool) string {
	return replaceSpans(text, r.findAll(text, isCoincidence), func(string) string { return mark })
}

func (r Redactor) findsNothing() bool { return r.values == nil && !r.findsCredentials }

// findAll returns where a text has credentials, and Secret values for which isCoincidence returns
// false. That includes all of a text in base64 that contains one, such as a logged patch.
func (r Redactor) findAll(text string, isCoincidence func(text string, start, end int) bool) []span {
	if r.findsNothing() {
		return nil
	}
	spans := r.find(text, isCoincidence)
	hasValue := func(decoded string) bool { return len(r.find(decoded, isCoincidence)) > 0 }
	for _, s := range findBase64(text) {
		if slices.ContainsFunc(decodings(text[s.start:s.end]), hasValue) {
			spans = append(spans, s)
		}
	}
	return spans
}

// replaceSpans replaces some parts of a text by the results of replace. Parts that overlap count as one.
func replaceSpans(text string, spans []span, replace func(part string) string) string {
	slices.SortFunc(spans, func(a, b span) int { return a.start - b.start })
	var joined []span
	for _, s := range spans {
		if last := len(joined) - 1; last >= 0 && s.start < joined[last].end {
			joined[last].end = max(joined[last].end, s.end)
		} else {
			joined = append(joined, s)
		}
	}
	var replaced strings.Builder
	end := 0
	for _, s := range joined {
		replaced.WriteString(text[end:s.start] + replace(text[s.start:s.end]))
		end = s.end
	}
	return replaced.String() + text[end:]
}

// span is the part text[start:end] of a text.
type span struct{ start, end int }

// find is like findAll, but it does not decode base64.
func (r Redactor) find(text string, isCoincidence func(text string, start, end int) bool) (spans []span) {
	if r.findsCredentials {
		spans = findCredentials(text)
	}
	isKept := func(start, end int) bool {
		return isCoincidence(text, start, end) || r.isInGroup(text, start, end) || r.isCredentialInName(text, start, end)
	}
	for start := 0; start < len(text) && len(r.values) > 0; {
		switch end := r.endOfValue(text, start); {
		case strings.HasPrefix(text[start:], mark): // a text can be redacted twice
			start += len(mark)
		case end > 0 && !isKept(start, end):
			spans = append(spans, span{start, end})
			start = end
		default:
			start++
		}
	}
	return spans
}

// inValue returns a copy of decoded JSON that a webhook or a policy wrote, without the Secret values.
func (r Redactor) inValue(value any) any {
	return mapTexts("", value, r.OwnText, r.inWritten)
}

// inWritten redacts a string that a webhook or a policy wrote.
func (r Redactor) inWritten(f textField) string {
	if r.findsCredentials && f.isCredential() {
		return mark
	}
	return r.Text(f.text)
}

// inObject returns a copy of decoded JSON without the Secret values that were copied into it. Unlike
// inValue, it is for objects that the user wrote for the most part.
func (r Redactor) inObject(value any) any { return mapTexts("", value, r.OwnText, r.inField) }

// inField redacts a string of an object. The user name "postgres" in a Secret must not make the
// object unreadable, so such a word stays where the user wrote it, and inside a longer name.
func (r Redactor) inField(f textField) string {
	switch {
	case r.names.Has(f.text) && (f.name == "name" || f.name == "namespace"): // keys of findings have them too
		return f.text
	case r.findsCredentials && f.isCredential():
		return mark
	case r.written.Has(f):
		return r.OwnText(f.text)
	case nameOrPath.MatchString(f.text):
		return r.ServerText(f.text)
	}
	return r.Text(f.text)
}

// Object redacts the body of a request: the values of a Secret, and their copies in any object. The
// body may be a patch, which has no kind, so the caller also passes the object that the request is
// for.
func (r Redactor) Object(body, object map[string]any) map[string]any {
	if body == nil {
		return nil
	}
	return r.inObject(OmitIn(body, object)).(map[string]any)
}

// Field redacts the Secret values in value, which is the content of the field at path in object.
func (r Redactor) Field(object map[string]any, path edit.Path, value any) any {
	if Is(object) {
		value = OmitAt(path, value)
	}
	name := ""
	if len(path) > 0 && !Is(object) {
		name = path[len(path)-1]
	}
	return mapTexts(name, value, r.Text, r.inWritten)
}

// inPatched is like inValue for a value that a patch writes. The webhook has also chosen its keys.
func (r Redactor) inPatched(value any) any {
	return mapTexts("", value, r.Text, r.inWritten)
}

// Change redacts a change of an object. Call it before Change.String, which cuts the values.
func (r Redactor) Change(object map[string]any, c edit.Change) edit.Change {
	return edit.Change{Path: r.Texts(c.Path), Old: r.Field(object, c.Path, c.Old), New: r.Field(object, c.Path, c.New)}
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
	if isValidation { // a webhook's denial can have such causes too, and a path can have a copied key
		status.Message = r.OwnText(status.Message)
	} else {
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
	if body == "" || (!isSecret && r.findsNothing() && !strings.Contains(body, `"Secret`)) {
		return body
	}
	var value any
	if utiljson.Unmarshal([]byte(body), &value) != nil {
		return r.Text(body)
	}
	redacted := Omit(value)
	var status metav1.Status
	switch fields, _ := redacted.(map[string]any); {
	case fields["kind"] == "Status" && utiljson.Unmarshal([]byte(body), &status) == nil:
		if redactedStatus := r.Status(status, isSecret); !reflect.DeepEqual(redactedStatus, status) {
			redacted, _ = runtime.DefaultUnstructuredConverter.ToUnstructured(&redactedStatus) // no error for a Status
		}
		// A webhook can fill any field of a Status.
		redacted = mapTexts("", redacted, r.OwnText, func(f textField) string { return r.ServerText(f.text) })
	case fields["response"] != nil:
		review := r.inObject(edit.Without(fields, "response")).(map[string]any) // many webhooks repeat the request
		review["response"] = r.response(fields["response"], isSecret)
		redacted = review
	case isSecret && fields == nil:
		redacted = r.patch(redacted, true)
	case isSecret && fields["kind"] == nil:
		redacted = r.inObject(OmitAt(nil, redacted))
	default:
		redacted = r.inObject(redacted)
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
			operation["value"] = r.inPatched(operation["value"])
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
