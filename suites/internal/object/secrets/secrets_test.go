package secrets

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"math/rand/v2"
	"net/url"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

func TestBody(t *testing.T) {
	const (
		data    = `"data":{"a":"c2VzYW1l"}`
		applied = `"metadata":{"annotations":{"applied":"{\"kind\":\"Secret\",\"stringData\":{\"a\":\"sesame\"}}"}}`
		invalid = `Invalid value: \"map[a:sesame]\": not a string`
	)
	patch := base64.StdEncoding.EncodeToString([]byte(`[{"op":"add","path":"/stringData/a","value":"sesame"}]`))
	for name, tt := range map[string]struct {
		body     string
		isSecret bool
		keeps    string
	}{
		"a list":        {body: `{"kind":"SecretList","items":[{"metadata":{"name":"db"},` + data + `}]}`, keeps: `"db"`},
		"a review":      {body: `{"request":{"kind":{"kind":"Secret","version":"v1"},"object":{"kind":"Secret",` + data + `}}}`, keeps: `"v1"`},
		"an annotation": {body: `{"kind":"Secret",` + applied + `}`, keeps: "applied"},
		"a typo":        {body: `{"kind":"Secret","metadata":{},"stringdata":{"a":"sesame"}}`, keeps: "stringdata"},
		"a merge patch": {body: `{` + data + `}`, isSecret: true, keeps: `"a"`},
		"a JSON patch":  {body: `[{"op":"add","path":"/data/a","value":"c2VzYW1l"}]`, isSecret: true, keeps: "/data/a"},
		"a response":    {body: `{"response":{"uid":"u","patch":"` + patch + `"}}`, isSecret: true, keeps: `"u"`},
		"an error": {
			body: `{"kind":"Status","message":"patch: ` + invalid + `","details":{"causes":[` +
				`{"reason":"FieldValueInvalid","field":"patch","message":"` + invalid + `"}]}}`,
			isSecret: true, keeps: "patch: Invalid value: not a string",
		},
	} {
		got := Redactor{}.Body(tt.body, tt.isSecret)
		if regexp.MustCompile("c2VzYW1l|sesame|"+patch).MatchString(got) || !strings.Contains(got, tt.keeps) {
			t.Errorf("%s: got %s, want no value, but %s", name, got, tt.keeps)
		}
	}
}

func TestRedactValues(t *testing.T) {
	h := NewRedactor(map[string]any{"kind": "Secret", "data": map[string]any{"a": "cG9zdGdyZXM=", "b": "/w=="},
		"stringData": map[string]any{"pin": int64(8374), "short": "no", "lines": "first \"line\"\nsecond line"}})
	for text, want := range map[string]string{
		"user postgres, cG9zdGdyZXM=":   "user [redacted], [redacted]",
		"pin 8374, port 18374":          "pin [redacted], port 18374",
		"no way":                        "no way",
		`"first \"line\"\nsecond line"`: `"[redacted]\n[redacted]"`,
	} {
		if got := h.Text(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
	// The API server quotes only the object of the request.
	cause := metav1.StatusCause{Type: metav1.CauseTypeFieldValueNotFound, Message: `Not found: "postgres-data"`}
	status := metav1.Status{Message: cause.Message, Details: &metav1.StatusDetails{Causes: []metav1.StatusCause{cause}}}
	if got := h.Status(status, false).Message; got != cause.Message {
		t.Errorf("the message about a pod is %s", got)
	}
}

func TestCopyInRecord(t *testing.T) {
	r := NewRedactor(map[string]any{"kind": "Secret", "stringData": map[string]any{"a": "postgres", "b": "Sesame12"}})
	for text, want := range map[string]string{
		`"postgres", "a:postgres@b"`:    `"[redacted]", "a:[redacted]@b"`,
		`"postgres-data", "a-Sesame12"`: `"postgres-data", "a-[redacted]"`,
	} {
		got := r.Record(decision.Record{Failure: text, Steps: []decision.Step{{Plugin: "PodSecurity", Reason: text}}})
		if got.Failure != want || got.Steps[0].Reason != want {
			t.Errorf("got %s and %s, want %s", got.Failure, got.Steps[0].Reason, want)
		}
	}
}

func TestCopyInAnnotation(t *testing.T) {
	const body = `{"kind":"Secret","metadata":{"annotations":{"copy":"sesame","other":"text"}},"stringData":{"a":"sesame"}}`
	redactor := NewRedactor(map[string]any{"kind": "Secret", "stringData": map[string]any{"a": "sesame"}})
	if got := redactor.Body(body, true); strings.Contains(got, "sesame") || !strings.Contains(got, `"other":"text"`) {
		t.Errorf("got %s", got)
	}
}

func TestValuesThatAreNotUTF8(t *testing.T) {
	const binary, latin1, short = "\x00\x9c\":\"\xff\x02\xfelong-piece\xf0", "open\xe9sesame", "ab\xe9cd"
	data := map[string]any{}
	for _, value := range []string{binary, latin1, short} {
		data[fmt.Sprint("key", len(data))] = base64.StdEncoding.EncodeToString([]byte(value))
	}
	r := NewRedactor(map[string]any{"kind": "Secret", "data": data})
	for text, want := range map[string]string{
		`{"kind":"ConfigMap"}`:           `{"kind":"ConfigMap"}`,
		"a long-piece":                   "a [redacted]",
		binary + " " + latin1:            "[redacted] [redacted]",
		"open\u00e9sesame":               "[redacted]\u00e9[redacted]",
		short + " ab\ufffdcd":            "[redacted] [redacted]",
		`"ab\xe9cd", in JSON ab\ufffdcd`: `"[redacted]", in JSON [redacted]`,
	} {
		if got := r.Text(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestNameOfAnAPIGroupStays(t *testing.T) {
	type object = map[string]any
	r := NewRedactor(
		object{"kind": "Secret", "stringData": object{"user": "postgres", "password": "example.com/sesame"}},
		object{"kind": "CustomResourceDefinition", "spec": object{"group": "postgresql.example.com"}})
	for text, want := range map[string]string{
		"Backup.postgresql.example.com/v1": "Backup.postgresql.example.com/v1",
		"postgres postgresql.example.com":  "[redacted] postgresql.example.com",
		"postgresql.example.compostgres":   "postgresql.example.com[redacted]",
		"postgresql.example.org":           "[redacted]ql.example.org",
		"postgresql.example.com/sesame":    "postgresql.[redacted]",
	} {
		if got := r.Text(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func redactorOf(value string, others ...map[string]any) Redactor {
	return NewRedactor(append(others, map[string]any{"kind": "Secret", "stringData": map[string]any{"a": value}})...)
}

// TestFormsOfOtherPrograms has literal texts, because they must not depend on the version of Go.
func TestFormsOfOtherPrograms(t *testing.T) {
	r := redactorOf(`a'b"c\d ä/🔑<z`)
	for name, text := range map[string]string{
		"repr":          `a\'b"c\\d ä/🔑<z`,
		"repr of bytes": `a\'b"c\\d \xc3\xa4/\xf0\x9f\x94\x91<z`,
		"ascii":         `a\'b"c\\d \xe4/\U0001f511<z`,
		"json.dumps":    `a'b\"c\\d \u00e4/\ud83d\udd11<z`,
		"html.escape":   `a&#x27;b&quot;c\d ä/🔑&lt;z`,
		"PHP":           `a'b\"c\\d \u00e4\/\ud83d\udd11<z`,
		".NET":          `a\u0027b\u0022c\\d \u00E4/\uD83D\uDD11\u003Cz`,
		"protobuf":      `a\'b\"c\\d \303\244/\360\237\224\221<z`,
		"folded YAML":   "a''b\"c\\d\n    ä/🔑<z",
		"a shell":       `a'"'"'b"c\d ä/🔑<z`,
		"Go's bytes":    "[97 39 98 34 99 92 100 32 195 164 47 240 159 148 145 60 122]",
		"Rust's bytes":  "[97, 39, 98, 34, 99, 92, 100, 32, 195, 164, 47, 240, 159, 148, 145, 60, 122]",
		"cut":           `a'b\"c...`,
	} {
		if got := r.Text("got " + text + "!"); got != "got [redacted]!" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// TestRandomValues quotes random values up to three times, and also puts the result into base64.
func TestRandomValues(t *testing.T) {
	inJSON := func(text string) string {
		data, _ := json.Marshal(text)
		return string(data)
	}
	nesting := []func(string) string{unchanged, inJSON, strconv.Quote, strconv.QuoteToASCII}
	parts := strings.Split("\\|\"|'| |\t|n|u0041|x|%|41|+|&|lt;|<|~|1|/|ä|🔑|\u2028|...", "|")
	random := rand.New(rand.NewPCG(1, 1))
	for range 3000 {
		value := "HEAD"
		for range random.IntN(10) {
			value += parts[random.IntN(len(parts))]
		}
		value += "TAIL"
		r, quoted := redactorOf(value), value
		for range 3 {
			quoted = nesting[random.IntN(len(nesting))](quoted)
		}
		for _, text := range []string{quoted, url.QueryEscape(value), html.EscapeString(value)} {
			if got := r.Text(text); strings.Contains(got, "HEAD") || strings.Contains(got, "TAIL") {
				t.Fatalf("%q: got %s", value, got)
			}
		}
		encoded := base64.StdEncoding.EncodeToString([]byte("user:"[random.IntN(3):] + quoted))
		if got := r.Text("/v1/"[random.IntN(4):] + encoded); got != mark {
			t.Fatalf("%q in base64: got %s", value, got)
		}
	}
}

func TestObjectStaysReadable(t *testing.T) {
	type object = map[string]any
	for _, value := range []string{"postgres", "my-app", "5432"} {
		written := object{"app": value, "image": value + ":16", "args": []any{"exec " + value}, value: true}
		if got := redactorOf(value, written).Object(written, nil); !reflect.DeepEqual(got, written) {
			t.Errorf("got %v", got)
		}
	}
	r := redactorOf("postgres", object{"app": "postgres"})
	for injected, want := range map[string]string{
		"postgres":                "[redacted]",
		"--password postgres":     "--password [redacted]",
		"db://a:postgres@b":       "db://a:[redacted]@b",
		"https://a/postgres.json": "https://a/[redacted].json",
		"postgres-exporter":       "postgres-exporter",
	} {
		if got := r.Object(object{"value": injected}, nil)["value"]; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// TestOnlyNamesOfObjectsStay has a value that kustomize has copied into an object.
func TestOnlyNamesOfObjectsStay(t *testing.T) {
	type object = map[string]any
	const value = "shop-db-1"
	pod := func(name, variable, content string) object {
		return object{"metadata": object{"name": name}, "env": object{"name": variable, "value": content}}
	}
	for _, c := range []struct{ written, want object }{
		{pod(value, "A", value), pod(value, "A", mark)},
		{pod("a", value, value), pod("a", mark, mark)},
	} {
		if got := redactorOf(value, c.written).Object(c.written, nil); !reflect.DeepEqual(got, c.want) {
			t.Errorf("got %v, want %v", got, c.want)
		}
	}
}

func TestValueThatHasAnotherInBase64(t *testing.T) {
	const config = `{"auth":"YWRtaW46c2VzYW1l","password":"sesame"}`
	r := redactorOf(config, map[string]any{"kind": "Secret", "stringData": map[string]any{"user": "admin"}})
	if got := r.Text(config); got != mark {
		t.Errorf("got %s", got)
	}
}

// TestAmbiguousEscapes would not end if the search followed each combination of meanings.
func TestAmbiguousEscapes(t *testing.T) {
	for _, sequence := range []string{"+", "%20", `\n`} {
		text := strings.Repeat(sequence, 100)
		if got := redactorOf(strings.Repeat(sequence+" ", 15) + "end").Text(text); got != text {
			t.Errorf("got %s", got)
		}
	}
}

func TestWithBinaryValue(t *testing.T) {
	store := []byte(strings.Repeat("\x82\tlocalhost\x82\x00\x01", 20))
	r, encoded := Redactor{}.With(store), base64.StdEncoding.EncodeToString(store)
	for text, want := range map[string]string{
		string(store): mark,
		encoded:       mark,
		encoded[76:152] + "\n" + encoded[152:228]: mark + "\n" + mark,
		"listening on localhost":                  "listening on localhost",
	} {
		if got := r.Text(text); got != want {
			t.Errorf("got %q for %q, want %q", got, text, want)
		}
	}
}

func TestAllCoversNewFieldsAndChangesNothingShared(t *testing.T) {
	type name string
	type added struct {
		Key      string   `redact:"-"`
		Command  []string `redact:"arguments"`
		Named    name
		Pointer  *[2]string
		Map      map[string][]string
		Anything any
	}
	newValue := func(text string) added {
		return added{
			Key: "madeUp8Qw2", Command: []string{"--token", text}, Named: name(text), Pointer: &[2]string{"a", text},
			Map: map[string][]string{"a": {text}}, Anything: []any{text, 1, nil},
		}
	}
	got := newValue("madeUp8Qw2")
	shared := got
	ForCommand(nil, "madeUp8Qw2").All(&got)
	if !reflect.DeepEqual(got, newValue("[redacted]")) || !reflect.DeepEqual(shared, newValue("madeUp8Qw2")) {
		t.Errorf("got %+v, and the shared values %+v", got, shared)
	}
}

func TestSentenceRedactsOnlyWhatTheWebhookHasSaid(t *testing.T) {
	r := NewRedactor(map[string]any{"kind": "Secret", "stringData": map[string]any{"a": "swordfish", "b": "webhook"}})
	const own = "the webhook denies the object: "
	for said, want := range map[string]string{
		"swordfish is wrong":          "[redacted] is wrong",
		"swordfish":                   "[redacted]",
		`the webhook has "swordfish"`: `the [redacted] has "[redacted]"`,
		"login c2hvcDpzd29yZGZpc2g=":  "login [redacted]", // shop:swordfish
	} {
		if got := r.Hearing(said).Sentence(own + said + "; more"); got != own+want+"; more" {
			t.Errorf("got %q, want %q", got, own+want)
		}
		if got := r.Sentence(own + said); got != own+said {
			t.Errorf("the first redactor has changed: got %q", got)
		}
	}
	for i := range 1100 {
		r = r.Hearing(fmt.Sprint("swordfish ", i))
	}
	if got := r.Sentence("swordfish 1099"); got != "[redacted] 1099" || r.heard.Len() > 1001 {
		t.Errorf("got %q, and %d phrases", got, r.heard.Len())
	}
}

func TestAllKeepsTheNamesOfObjects(t *testing.T) {
	r := NewRedactor(
		map[string]any{"kind": "Secret", "stringData": map[string]any{"host": "shop-db-1", "key": "madeUp8Qw2"}},
		map[string]any{"kind": "Service", "metadata": map[string]any{"name": "shop-db-1"}})
	text := "name: shop-db-1, key: madeUp8Qw2"
	r.All(&text)
	if text != "name: shop-db-1, key: [redacted]" {
		t.Errorf("got %q", text)
	}
}
