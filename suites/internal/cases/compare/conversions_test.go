package compare

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

func TestConversions(t *testing.T) {
	const (
		toV1 = `{uid: r1, desiredAPIVersion: g/v1, objects: [{apiVersion: g/v2, metadata: {name: x}}]}`
		toV2 = `{uid: r2, desiredAPIVersion: g/v2, objects: [{apiVersion: g/v1, metadata: {name: x}}, {apiVersion: g/v1, metadata: {name: y}}]}`
	)
	expect := func(webhook string, request format.Object, asserts ...string) format.Conversion {
		return format.Conversion{Hook: webhook, Request: request, Assert: asserts}
	}
	for name, test := range map[string]struct {
		expected []format.Conversion
		calls    [][2]string // webhook and request
		want     []string
	}{
		"unexpected calls are ignored": {nil, [][2]string{{"a", toV1}, {"b", toV2}}, nil},
		"one among others": {[]format.Conversion{expect("a", format.Object{"desiredAPIVersion": "g/v2"})},
			[][2]string{{"a", toV1}, {"a", toV2}, {"a", toV1}}, nil},
		"in another order": {
			[]format.Conversion{expect("a", format.Object{"desiredAPIVersion": "g/v2"}),
				expect("a", format.Object{"desiredAPIVersion": "g/v1"})},
			[][2]string{{"a", toV1}, {"a", toV2}}, nil,
		},
		"a missing call": {[]format.Conversion{expect("a", nil)}, nil, []string{"expect.conversions[0]"}},
		"another server": {[]format.Conversion{expect("a", nil)}, [][2]string{{"b", toV1}},
			[]string{"expect.conversions[0]"}},
		"reports the most similar call": {
			[]format.Conversion{expect("a", nil), expect("a",
				format.Object{"uid": "r2", "desiredAPIVersion": "g/v3"})},
			[][2]string{{"a", toV1}, {"a", toV2}}, []string{"expect.conversions[1].request.desiredAPIVersion"},
		},
		"asserts are true": {
			[]format.Conversion{expect("a", nil, "objects.size() == 2",
				"objects.all(o, o.apiVersion != request.desiredAPIVersion)", "review.request.uid == 'r2'",
				"url == 'https://a'")},
			[][2]string{{"a", toV1}, {"a", toV2}}, nil,
		},
		"an assert is false": {
			[]format.Conversion{expect("a", nil, "objects.size() > 0", "objects.size() == 3")},
			[][2]string{{"a", toV1}},
			[]string{"expect.conversions[0].assert[1]"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var calls []Call
			for _, c := range test.calls {
				calls = append(calls, called(t, c[0], c[1]))
			}
			failures, err := Conversions(test.expected, calls)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, paths(failures)); diff != "" {
				t.Errorf("paths of the differences (-want +got):\n%s", diff)
			}
		})
	}
}

func TestConversionsRejectInvalidAssert(t *testing.T) {
	_, err := Conversions([]format.Conversion{{Hook: "a", Assert: []string{"object == 1"}}},
		calledInOrder(t, "a"))
	if err == nil || !strings.Contains(err.Error(), "expect.conversions[0].assert[0]") {
		t.Errorf("error %v, want one about the assert", err)
	}
}
