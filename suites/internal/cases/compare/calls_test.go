package compare

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

// called returns a call of a webhook with this request.
func called(t *testing.T, webhook, request string) Call {
	t.Helper()
	return Call{Webhook: webhook, Review: map[string]any{"request": parse(t, request)}, Headers: map[string]any{},
		URL: "https://" + webhook}
}

func calledInOrder(t *testing.T, webhooks ...string) []Call {
	t.Helper()
	calls := make([]Call, len(webhooks))
	for i, webhook := range webhooks {
		calls[i] = called(t, webhook, `{uid: u, kind: {kind: Pod}}`)
	}
	return calls
}

func one(c format.Call) format.CallGroup { return format.CallGroup{c} }

func by(name string) format.Call { return format.Call{Hook: name} }

func optional(name string) format.Call { return format.Call{Hook: name, Optional: true} }

func inOrder(names ...string) format.Calls {
	var calls format.Calls
	for _, name := range names {
		calls = append(calls, one(by(name)))
	}
	return calls
}

func TestCallsInOrder(t *testing.T) {
	anyOrder := func(calls ...format.Call) format.Calls { return format.Calls{calls} }
	for name, test := range map[string]struct {
		expected format.Calls
		calls    []string
		ok       bool
	}{
		"no calls":                   {nil, nil, true},
		"an unexpected call":         {nil, []string{"a"}, false},
		"a missing call":             {inOrder("a"), nil, false},
		"in order":                   {inOrder("a", "b", "a"), []string{"a", "b", "a"}, true},
		"in another order":           {inOrder("a", "b"), []string{"b", "a"}, false},
		"one too many":               {inOrder("a"), []string{"a", "a"}, false},
		"another server":             {inOrder("a"), []string{"b"}, false},
		"a group in its order":       {anyOrder(by("a"), by("b")), []string{"a", "b"}, true},
		"a group in another order":   {anyOrder(by("a"), by("b")), []string{"b", "a"}, true},
		"a group with one missing":   {anyOrder(by("a"), by("b")), []string{"b"}, false},
		"a group with one twice":     {anyOrder(by("a"), by("b")), []string{"a", "a"}, false},
		"groups do not mix":          {format.Calls{{by("a"), by("b")}, {by("c")}}, []string{"a", "c", "b"}, false},
		"groups one after the other": {format.Calls{{by("a"), by("b")}, {by("c")}}, []string{"b", "a", "c"}, true},
		"twice": {format.Calls{one(by("a")), one(by("a")), one(by("b"))},
			[]string{"a", "a", "b"}, true},
		"twice, once": {format.Calls{one(by("a")), one(by("a")), one(by("b"))},
			[]string{"a", "b"}, false},
		"a received optional call": {format.Calls{one(optional("a")), one(by("b"))}, []string{"a", "b"}, true},
		"a missing optional call":  {format.Calls{one(optional("a")), one(by("b"))}, []string{"b"}, true},
		"required calls have priority over optional ones": {format.Calls{one(optional("a")), one(by("a"))},
			[]string{"a"}, true},
		"only a missing optional call":    {format.Calls{one(optional("a"))}, nil, true},
		"an optional call received twice": {format.Calls{one(optional("a"))}, []string{"a", "a"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			failures, err := Calls(test.expected, calledInOrder(t, test.calls...))
			if err != nil {
				t.Fatal(err)
			}
			if ok := len(failures) == 0; ok != test.ok {
				t.Errorf("as expected: %v, want %v; failures: %+v", ok, test.ok, failures)
			}
		})
	}
}

func TestCallsContent(t *testing.T) {
	expect := func(webhook string, request format.Object, asserts ...string) format.Call {
		return format.Call{Hook: webhook, Request: request, Assert: asserts}
	}
	create, update := `{operation: CREATE, object: {metadata: {name: x}}}`,
		`{operation: UPDATE, object: {metadata: {name: x}}, oldObject: {metadata: {name: x}}}`
	for name, test := range map[string]struct {
		expected format.Calls
		calls    [][2]string // webhook and request
		want     []string
	}{
		"request is a subset": {format.Calls{one(expect("a", format.Object{"operation": "CREATE"}))},
			[][2]string{{"a", create}}, nil},
		"request differs": {
			format.Calls{one(expect("a", format.Object{"operation": "DELETE", "object": nil}))},
			[][2]string{{"a", create}},
			[]string{"expect.calls[0].request.object", "expect.calls[0].request.operation"},
		},
		"second call differs": {
			format.Calls{one(by("a")), one(expect("b", format.Object{"operation": "CREATE"}))},
			[][2]string{{"a", create}, {"b", update}},
			[]string{"expect.calls[1].request.operation"},
		},
		"calls of a group differ in content": {
			format.Calls{{expect("a", format.Object{"operation": "UPDATE"}),
				expect("a", format.Object{"operation": "CREATE"})}},
			[][2]string{{"a", create}, {"a", update}}, nil,
		},
		"a call of a group that does not match": {
			format.Calls{{expect("a", format.Object{"operation": "UPDATE"}),
				expect("b", format.Object{"operation": "UPDATE"})}},
			[][2]string{{"b", create}, {"a", update}}, []string{"expect.calls[0][1].request.operation"},
		},
		"an optional call by content": {
			format.Calls{{format.Call{Hook: "a", Optional: true},
				expect("a", format.Object{"operation": "CREATE"})}},
			[][2]string{{"a", create}}, nil,
		},
		"a received optional call must match": {
			format.Calls{one(format.Call{Hook: "a", Optional: true,
				Request: format.Object{"operation": "UPDATE"}})},
			[][2]string{{"a", create}}, []string{"expect.calls[0].request.operation"},
		},
		"finds the matching split": {
			format.Calls{one(format.Call{Hook: "a", Optional: true,
				Request: format.Object{"operation": "UPDATE"}}),
				one(expect("a", format.Object{"operation": "CREATE"})), one(optional("a"))},
			[][2]string{{"a", create}, {"a", update}}, nil,
		},
		"asserts are true": {
			format.Calls{one(by("a")),
				one(expect("b", nil, "object.metadata.name == 'x'", "oldObject.metadata.name == 'x'",
					"request.operation == 'UPDATE'",
					"review.request == request", "calls.size() == 2 && calls[0].request.operation == 'CREATE'",
					"url == 'https://b'"))},
			[][2]string{{"a", create}, {"b", update}}, nil,
		},
		"an assert is false": {
			format.Calls{one(expect("a", nil, "true", "request.operation == 'UPDATE'"))}, [][2]string{{"a", create}},
			[]string{"expect.calls[0].assert[1]"},
		},
		"an assert on a missing field is false": {
			format.Calls{one(expect("a", nil, "request.missing == 'UPDATE'"))}, [][2]string{{"a", create}},
			[]string{"expect.calls[0].assert[0]"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var calls []Call
			for _, c := range test.calls {
				calls = append(calls, called(t, c[0], c[1]))
			}
			failures, err := Calls(test.expected, calls)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, paths(failures)); diff != "" {
				t.Errorf("paths of the differences (-want +got):\n%s", diff)
			}
		})
	}
}

func TestCallsReportReceivedCalls(t *testing.T) {
	failures, err := Calls(format.Calls{one(by("a")), {by("b"), optional("c")}}, calledInOrder(t, "b", "a"))
	if err != nil || len(failures) != 1 {
		t.Fatalf("failures %+v, error %v; want one failure", failures, err)
	}
	const want = "the webhook calls are wrong: expected [a, [b, c?]], got [b, a]"
	if got := failures[0].Message; got != want {
		t.Errorf("message %q, want %q", got, want)
	}
}

func TestCallsExplainOmittedList(t *testing.T) {
	failures, err := Calls(nil, calledInOrder(t, "a"))
	const want = "no webhook should have been called, because the step lists no calls: expected [], got [a]"
	if err != nil || len(failures) != 1 || failures[0].Message != want {
		t.Errorf("got %v, %v, want the message %q", failures, err, want)
	}
}

func TestCallsRejectInvalidAssert(t *testing.T) {
	_, err := Calls(format.Calls{one(format.Call{Hook: "a", Assert: []string{"request."}})},
		calledInOrder(t, "a"))
	if err == nil {
		t.Error("no error for an assert that cannot be compiled")
	}
}

func TestLastAttempts(t *testing.T) {
	const (
		created = `{operation: CREATE, object: {metadata: {name: x}}, oldObject: null}`
		old1    = `{operation: UPDATE, oldObject: {metadata: {uid: one, resourceVersion: "1"}}}`
		old2    = `{operation: UPDATE, oldObject: {metadata: {uid: one, resourceVersion: "2"}}}`
		other   = `{operation: DELETE, oldObject: {metadata: {uid: two, resourceVersion: "1"}}}`
	)
	for name, test := range map[string]struct{ calls, want [][2]string }{
		"nothing": {nil, nil},
		"creations stay": {[][2]string{{"a", created}, {"a", created}},
			[][2]string{{"a", created}, {"a", created}}},
		"one attempt stays": {[][2]string{{"a", old1}, {"b", old1}}, [][2]string{{"a", old1}, {"b", old1}}},
		"a repeated attempt": {[][2]string{{"a", old1}, {"a", old2}, {"b", old2}},
			[][2]string{{"a", old2}, {"b", old2}}},
		"objects of a collection stay": {[][2]string{{"a", old1}, {"a", other}},
			[][2]string{{"a", old1}, {"a", other}}},
		"one object of them was repeated": {[][2]string{{"a", old1}, {"a", other}, {"a", old2}},
			[][2]string{{"a", other}, {"a", old2}}},
	} {
		t.Run(name, func(t *testing.T) {
			build := func(list [][2]string) []Call {
				calls := []Call{}
				for _, c := range list {
					calls = append(calls, called(t, c[0], c[1]))
				}
				return calls
			}
			got := LastAttempts(build(test.calls))
			if diff := cmp.Diff(build(test.want), got, cmp.AllowUnexported(Call{})); diff != "" {
				t.Errorf("calls that count (-want +got):\n%s", diff)
			}
		})
	}
}

func TestWithoutRepetitions(t *testing.T) {
	calls := append(slices.Repeat([]any{"a"}, 254), "b", "b", slices.Repeat([]any{"c"}, 4))
	if got, want := inline(withoutRepetitions(calls)), "[a (254 times), b, b, [c (4 times)]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
