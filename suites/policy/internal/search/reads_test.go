package search

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
)

func readsIn(text string, field ...string) map[string]*read {
	x := rules.Expression{Text: text, Field: field}
	x.Path = "spec.validations[0].expression"
	if field != nil {
		x.Kind = reports.CRD
	}
	variables := []rules.Expression{
		{Variable: "all", Text: "object.a + object.b"}, {Variable: "loop", Text: "variables.loop"},
	}
	byPath := map[string]*read{}
	for _, r := range readsOf(x, variables) {
		byPath[r.path.String()] = r
	}
	return byPath
}

func TestFieldsThatAreRead(t *testing.T) {
	for text, want := range map[string]string{
		"has(object.a.b)":                           "object.a object.a.b",
		"object.?a.orValue(1) > 0":                  "object.a",
		"object['80'] == object.a[80]":              "object.80 object.a object.a.*",
		"object.max__dash__size > 1":                "object.max-size",
		"object.a.filter(x, x.b).all(y, y.c)":       "object.a object.a.* object.a.*.b object.a.*.c",
		"variables.all.all(x, x.c)":                 "object.a object.a.* object.a.*.c object.b object.b.* object.b.*.c",
		"request.userInfo.username == request.name": "object.metadata.name user user.username",
		"variables.loop":                            "",
		"object.a ==":                               "",
	} {
		if got := strings.Join(slices.Sorted(maps.Keys(readsIn(text))), " "); got != want {
			t.Errorf("%s reads %q, want %q", text, got, want)
		}
	}
}

func TestValuesOfReads(t *testing.T) {
	for text, want := range map[string][]any{
		"object.a <= 5":                  {int64(4), int64(5), int64(6)},
		"object.a in ['red', 'green']":   {"red", "green"},
		"['red'].all(x, x != object.a)":  {"red"},
		"(true ? object.a : '') == 'on'": {"on"},
	} {
		if got := readsIn(text)["object.a"]; !got.isUsed || !sets.New(got.values...).HasAll(want...) {
			t.Errorf("%s: got %+v, want a used field with the values %v", text, got, want)
		}
	}
}

func TestUseOfReads(t *testing.T) {
	if readsIn("has(object.a)")["object.a"].isUsed {
		t.Error("has uses the value")
	}
	if got := readsIn("size(object.a) < 3")["object.a"].sizes; !sets.New(got...).HasAll(2, 3) {
		t.Errorf("got the sizes %v, want those around the limit", got)
	}
	for text, want := range map[string]bool{"object.a.all(x, x > 0)": false, "object.a.all(x, x in object.b)": true} {
		if got := readsIn(text)["object.a"].isInLoops; got != want {
			t.Errorf("%s: isInLoops is %t", text, got)
		}
	}
	want := []peer{{edit.Path{"oldObject", "spec", "size"}, "_>=_"}}
	got := readsIn("self.size >= oldSelf.size", "spec")["object.spec.size"].peers
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(peer{})); diff != "" {
		t.Errorf("the peers (-want +got):\n%s", diff)
	}
}

func TestParseField(t *testing.T) {
	a := &attempt{request: object{newObject: object{"byPort": object{}, "ports": []any{}}}}
	for field, want := range map[string]edit.Path{
		"ports[80].name":  {newObject, "ports", edit.Index(80), "name"},
		"byPort[80].name": {newObject, "byPort", "80", "name"},
		"byPort[a.b/c]":   {newObject, "byPort", "a.b/c"},
	} {
		if got := a.parseField(field); !slices.Equal(got, want) {
			t.Errorf("%s: got %s, want %s", field, got, want)
		}
	}
}
