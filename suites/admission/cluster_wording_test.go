package admission

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// documentedPhrases are the parts of messages that the documentation of Kubernetes shows.
var documentedPhrases = []string{
	"admission webhook", "denied the request", "ValidatingAdmissionPolicy", "with binding", "denied request",
	"failed expression", "Validation failed for", "is forbidden", "failed rule",
}

// rewording is a proxy that rewords errors and warnings: it writes the server's own words in capitals, changes
// their punctuation, and leaves out the details of failed calls. It keeps what clients have sent, what webhooks
// answer, and what is documented.
type rewording struct {
	mu sync.Mutex
	// texts are the arguments of keepText, and phrases their parts.
	texts, phrases sets.Set[string]
	// spans maps a word to the spans of the phrases that begin with it. Thousands of names share a few.
	spans map[string]sets.Set[span]
}

// span is the offset of the first word in a phrase, and the length of the phrase.
type span struct{ offset, length int }

var (
	word = regexp.MustCompile(`[\pL\d_]+`)
	// datum matches what is not prose, such as a URL, a field path or a uid.
	datum = regexp.MustCompile(`\S*([\d_/="]|\.\w)\S*`)
	// documentedForm matches the punctuation that the documentation shows, with the words around it.
	documentedForm = regexp.MustCompile(`admission webhook "[^"]*" denied the request:?|\S* is forbidden:|` +
		`Policy '[^']*' (with binding '[^']*':?)?|(denied request|failed expression|failed rule):`)
	// ofTransport matches what the HTTP client of Go says about a failed call.
	ofTransport = regexp.MustCompile(`Post "https://.*`)
	// separator splits a text at the string literals of CEL, at paths, and at the placeholders for names.
	separator = regexp.MustCompile(`['"/\n]|CASE|NAMESPACE`)
)

// keep adds the texts in decoded JSON.
func (r *rewording) keep(value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			r.keep(name)
			r.keep(field)
		}
	case []any:
		for _, item := range value {
			r.keep(item)
		}
	case string:
		r.keepText(value)
	}
}

func (r *rewording) keepText(text string) {
	if r.texts.Has(text) {
		return
	}
	r.texts.Insert(text)
	for _, part := range append(separator.Split(text, -1), strings.Split(text, "\n")...) {
		part = strings.TrimSpace(part)
		at := word.FindStringIndex(part)
		if at == nil {
			continue
		}
		first, fromFirst := part[at[0]:at[1]], part[at[0]:]
		if r.spans[first] == nil {
			r.spans[first] = sets.New[span]()
		}
		r.phrases.Insert(part, fromFirst)
		r.spans[first].Insert(span{at[0], len(part)}, span{0, len(fromFirst)})
	}
}

func (r *rewording) keepJSON(data []byte) {
	var value any
	if json.Unmarshal(data, &value) != nil {
		value = string(data)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.keep(value)
}

func (r *rewording) reword(text string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	text = ofTransport.ReplaceAllString(text, "no answer")
	out := []byte(text)
	restore := func(start, end int) { copy(out[start:], text[start:end]) }
	words := word.FindAllStringIndex(text, -1)
	for _, at := range words {
		if upper := strings.ToUpper(text[at[0]:at[1]]); len(upper) == at[1]-at[0] {
			copy(out[at[0]:], upper)
		}
	}
	for _, at := range datum.FindAllStringIndex(text, -1) {
		restore(at[0], at[1])
	}
	out = []byte(strings.NewReplacer(": ", "; ", ", ", "; ", `"`, "`", "'", "`").Replace(string(out)))
	for _, at := range documentedForm.FindAllStringIndex(text, -1) {
		restore(at[0], at[1])
	}
	for _, at := range words {
		for s := range r.spans[text[at[0]:at[1]]] {
			start := at[0] - s.offset
			if end := start + s.length; start >= 0 && end <= len(text) && r.phrases.Has(text[start:end]) {
				restore(start, end)
			}
		}
	}
	return string(out)
}

// rewordMessages rewords the message of a Status and those of its causes.
func (r *rewording) rewordMessages(value any) {
	items, _ := value.([]any)
	fields, _ := value.(map[string]any)
	if message, has := fields["message"].(string); has {
		fields["message"] = r.reword(message)
	}
	for _, inner := range slices.AppendSeq(items, maps.Values(fields)) {
		r.rewordMessages(inner)
	}
}

func (r *rewording) handle(w http.ResponseWriter, request *http.Request, next http.Handler) {
	if request.URL.Query().Has("watch") {
		next.ServeHTTP(w, request)
		return
	}
	sent, _ := io.ReadAll(request.Body) // the server reports a short body
	request.Body = io.NopCloser(bytes.NewReader(sent))
	r.keepJSON(sent)
	r.keepJSON([]byte(request.URL.Path + "/" + request.Header.Get("Impersonate-User")))
	for _, values := range request.URL.Query() {
		r.keepJSON([]byte(strings.Join(values, "/")))
	}
	response := httptest.NewRecorder()
	next.ServeHTTP(response, request)
	body := response.Body.Bytes()
	if response.Code == http.StatusCreated {
		r.keepJSON(body) // it may have a generated name
	}
	var status any
	if response.Code >= http.StatusBadRequest && json.Unmarshal(body, &status) == nil {
		r.rewordMessages(status)
		body, _ = json.Marshal(status) // no error for decoded JSON
	}
	maps.Copy(w.Header(), response.Header())
	w.Header().Del("Content-Length")
	w.Header().Del("Warning")
	warnings, _ := utilnet.ParseWarningHeaders(response.Header().Values("Warning"))
	for _, warning := range warnings {
		header, _ := utilnet.NewWarningHeader(warning.Code, warning.Agent, r.reword(warning.Text)) // it was valid
		w.Header().Add("Warning", header)
	}
	w.WriteHeader(response.Code)
	_, _ = w.Write(body) // the client may be gone
}

// newRewording returns a proxy that knows the responses of the webhooks in all cases.
func newRewording(t *testing.T) *rewording {
	set, err := format.Builtin()
	check(t, err)
	proxy := &rewording{texts: sets.New[string](), phrases: sets.New[string](), spans: map[string]sets.Set[span]{}}
	for _, phrase := range documentedPhrases {
		proxy.keep(phrase)
	}
	// Nothing else would tell this warning from those of the cluster's own webhooks.
	proxy.keep("tls: failed to find any PEM data in certificate input")
	for _, c := range set.Cases {
		webhooks, err := c.ResolveWebhooks(format.Vars{Case: "CASE", Namespace: "NAMESPACE"})
		check(t, err)
		responses, err := json.Marshal(webhooks)
		check(t, err)
		proxy.keepJSON(responses)
	}
	return proxy
}
