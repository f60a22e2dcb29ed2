package edit

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/util/yaml"
)

func parse[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func TestApply(t *testing.T) {
	const original = `{a: {b: 1}, list: [x, {z: 2}]}`
	for _, test := range []struct{ edit, title, want string }{
		{`{op: remove, path: [a, b]}`, "without a.b", `{a: {}, list: [x, {z: 2}]}`},
		{`{op: remove, path: [list, 0]}`, "without list[0]", `{a: {b: 1}, list: [{z: 2}]}`},
		{`{op: remove, path: [c, d]}`, "without c.d", original},
		{`{op: set, path: [c, d/e], value: 3}`, "with c[d/e]: 3", `{a: {b: 1}, c: {d/e: 3}, list: [x, {z: 2}]}`},
		{`{op: set, path: [list, 1, z]}`, "with list[1].z: null", `{a: {b: 1}, list: [x, {z: null}]}`},
		{`{op: set, path: [list, 2, z], value: 3}`, "with list[2].z: 3", original},
		{`{op: set, path: [c, "80"], value: 3}`, "with c.80: 3", `{a: {b: 1}, c: {"80": 3}, list: [x, {z: 2}]}`},
		{`{op: set, path: [c, 80], value: 3}`, "with c[80]: 3", original},
		{`{op: set, path: [a, 0], value: 3}`, "with a[0]: 3", original},
		{`{op: remove, path: [list, "0"]}`, "without list.0", original},
		{`{op: append, path: [a, c], value: v}`, `with "v" in a.c`, `{a: {b: 1, c: [v]}, list: [x, {z: 2}]}`},
		{`{op: prepend, path: [list], value: v}`, `with "v" in list`, `{a: {b: 1}, list: [v, x, {z: 2}]}`},
	} {
		object, edits := parse[Object](t, original), Edits{parse[Edit](t, test.edit)}
		if diff := cmp.Diff(parse[Object](t, test.want), edits.Apply(object)); diff != "" ||
			edits.String() != test.title {
			t.Errorf("%s: got the title %q and (-want +got):\n%s", test.edit, edits, diff)
		}
		if diff := cmp.Diff(parse[Object](t, original), object); diff != "" {
			t.Errorf("%s changes its argument:\n%s", test.edit, diff)
		}
	}
}

func TestDiff(t *testing.T) {
	schema := parse[*Schema](t, `properties: {set: {x-kubernetes-list-type: set},
  ports: {x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [port, protocol]},
  memory: {oneOf: [{type: string}, {type: number}]}}`)
	for _, test := range []struct{ from, to, want string }{
		{`{ports: [{port: 1}, {port: 2}], set: [1, 2]}`, `{ports: [{port: 2}, {port: 1}], set: [2, 1]}`, "[]"},
		{`{args: [rm, x]}`, `{args: [x, rm]}`, `[args changes from ["rm","x"] to ["x","rm"]]`},
		{`{memory: 64Mi, b: 1h}`, `{memory: 64.0Mi, b: 1h0m0s}`, "[]"},
		{`{c: "2027-01-31T13:00:00+01:00"}`, `{c: "2027-01-31T12:00:00Z"}`, "[]"},
		{`{version: "1.10"}`, `{version: "1.1"}`, `[version changes from "1.10" to "1.1"]`},
		{`{a: [{name: x, v: 1}]}`, `{a: [{name: w}, {name: x, v: 2}]}`, `[a[0].v changes from 1 to 2 a gets an item: {"name":"w"}]`},
		{`{a: [{name: x}]}`, `{a: [{name: z}]}`, `[a[0] is removed: {"name":"x"} a gets an item: {"name":"z"}]`},
		{`{a: [{v: 1}]}`, `{a: [{v: 2}, {name: x, v: 1}]}`, `[a[0].name is added: "x" a gets an item: {"v":2}]`},
		{`{a: [{name: "", v: 1}]}`, `{a: [{name: x, v: 1}]}`, `[a[0].name changes from "" to "x"]`},
		{`{a: [{v: 1}]}`, `{a: [{name: x, v: 2}]}`, `[a[0] is removed: {"v":1} a gets an item: {"name":"x","v":2}]`},
		{`{ports: [{port: 1}]}`, `{ports: [{port: 1, protocol: TCP}]}`, `[ports[0].protocol is added: "TCP"]`},
		{`{a: [{p: /}]}`, `{a: [{name: x, p: /b}]}`, `[a[0] is removed: {"p":"/"} a gets an item: {"name":"x","p":"/b"}]`},
		{`{a: [{p: b, v: 1}]}`, `{a: [{name: x, p: /B, v: 1}]}`, `[a[0].name is added: "x" a[0].p changes from "b" to "/B"]`},
		{`{a: [{}, {v: 1}]}`, `{a: [{name: x, v: 1}, {name: z}]}`, `[a[0].name is added: "z" a[1].name is added: "x"]`},
		{`{a: [p, q], b: false}`, `{a: [r]}`, `[a[0] changes from "p" to "r" a[1] is removed: "q" b is removed: false]`},
	} {
		got := fmt.Sprint(Diff(schema, parse[Object](t, test.from), parse[Object](t, test.to)))
		if got != test.want {
			t.Errorf("from %s to %s: got %s, want %s", test.from, test.to, got, test.want)
		}
	}
}

func TestMergePatch(t *testing.T) {
	got := MergePatch(parse[Object](t, `{a: {b: 1, c: 2}, d: [1], e: 1}`), parse[Object](t, `{a: {b: 1, f: 3}, d: [2], e: 1}`))
	if diff := cmp.Diff(parse[Object](t, `{a: {c: null, f: 3}, d: [2]}`), got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	from, to := Object{"size": int64(math.MaxInt64 - 1)}, Object{"size": int64(math.MaxInt64)}
	if diff := cmp.Diff(to, Merged(from, MergePatch(from, to))); diff != "" {
		t.Errorf("a large integer (-want +got):\n%s", diff)
	}
}

// TestLaws checks that the saved edits and the merge patch between two objects make one into the other.
func TestLaws(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		from, to := randomObject(random, 3), randomObject(random, 3)
		saved, err := json.Marshal(Between(from, to))
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(to, parse[Edits](t, string(saved)).Apply(from)); diff != "" {
			t.Fatalf("the edits %s of %v (-want +got):\n%s", saved, from, diff)
		}
		if diff := cmp.Diff(to, Merged(from, MergePatch(from, to))); diff != "" {
			t.Fatalf("the merge patch of %v (-want +got):\n%s", from, diff)
		}
	}
}

func randomObject(random *rand.Rand, depth int) Object {
	object := Object{}
	for _, key := range []string{"a", "0", "[0]"} {
		values := []any{"text", true, int64(0), int64(math.MaxInt64), 1.5, []any{}}
		if depth > 0 {
			inner := randomObject(random, depth-1)
			values = append(values, inner, inner, []any{inner}, []any{inner, "text"})
		}
		if random.IntN(4) > 0 {
			object[key] = values[random.IntN(len(values))]
		}
	}
	return object
}

func TestInvalidPaths(t *testing.T) {
	for _, text := range []string{`[-1]`, `[1.5]`, `[[0]]`, `"a.b"`} {
		if err := json.Unmarshal([]byte(text), new(Path)); err == nil {
			t.Errorf("%s is a path", text)
		}
	}
}

func TestShrink(t *testing.T) {
	const original = `{kind: A, metadata: {name: a, labels: {b: c}}, spec: {ports: [{id: 1}, {id: 2, tls: keep}], z: 1}}`
	for needed, want := range map[string]string{
		"":     `{kind: A, metadata: {name: a}}`,
		"keep": `{kind: A, metadata: {name: a}, spec: {ports: [{tls: keep}]}}`,
		"b:c":  `{kind: A, metadata: {name: a, labels: {b: c}}}`,
	} {
		got := Shrink(parse[Object](t, original), func(smaller Object, _ Path) bool {
			return strings.Contains(fmt.Sprint(smaller), needed)
		})
		if diff := cmp.Diff(parse[Object](t, want), got); diff != "" {
			t.Errorf("with %q (-want +got):\n%s", needed, diff)
		}
	}
}

func TestPointer(t *testing.T) {
	if got, want := (Path{"a", Index(1), "b/c"}).Pointer(), "/a/1/b~1c"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestShortenedChangeShowsFirstDifference(t *testing.T) {
	for length := range 200 {
		common := strings.Repeat("x", length)
		got := Change{Old: common + "OLD" + common, New: common + "NEW" + common}.String()
		if !strings.Contains(got, "OLD") || !strings.Contains(got, "NEW") || len(got) > 170 {
			t.Fatalf("got %q, want a short text with OLD and NEW", got)
		}
	}
}

func TestSortAdded(t *testing.T) {
	const from = "{list: [{name: w, args: [z]}, {name: x}]}"
	for to, want := range map[string]string{
		"{list: [{name: x}, {name: w}]}":                      "{list: [{name: x}, {name: w}]}",
		"{list: [{name: b}, {name: x}, {name: a}]}":           "{list: [{name: a}, {name: x}, {name: b}]}",
		"{list: [{name: w, args: [z, b, a]}]}":                "{list: [{name: w, args: [z, a, b]}]}",
		"{list: [{name: w, args: [z, z, a]}]}":                "{list: [{name: w, args: [z, a, z]}]}",
		"{list: [{id: 1, name: b}, {id: 2, name: a}]}":        "{list: [{id: 2, name: a}, {id: 1, name: b}]}",
		"{new: {list: [{values: [d, c]}, {values: [e, a]}]}}": "{new: {list: [{values: [a, e]}, {values: [c, d]}]}}",
	} {
		input := parse[Object](t, to)
		if got := SortAdded(parse[Object](t, from), input); !cmp.Equal(got, parse[Object](t, want)) {
			t.Errorf("%s: got %v, want %s", to, got, want)
		}
		if !cmp.Equal(input, parse[Object](t, to)) {
			t.Errorf("%s: the argument has changed", to)
		}
	}
}

func TestIsSameAs(t *testing.T) {
	object := func(apiVersion, kind, namespace, name string) Object {
		return Object{"apiVersion": apiVersion, "kind": kind, "metadata": Object{"namespace": namespace, "name": name}}
	}
	isSame := IsSameAs(object("example.com/v1", "Service", "", "a"))
	if !isSame(object("example.com/v2", "Service", "default", "a")) {
		t.Error("another version in the default namespace is not the same object")
	}
	for _, other := range []Object{
		nil, object("v1", "Service", "", "a"), object("example.com/v1", "Route", "", "a"),
		object("example.com/v1", "Service", "shop", "a"), object("example.com/v1", "Service", "", "b"),
	} {
		if isSame(other) {
			t.Errorf("%v is the same object", other)
		}
	}
}
