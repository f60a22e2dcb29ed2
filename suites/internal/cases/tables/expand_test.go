package tables

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

func configMap(name string) string {
	return "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: " + name + "}\n"
}

// TestDirectoryLosesNoObject generates pairs of tables that use the files of a directory in all ways.
func TestDirectoryLosesNoObject(t *testing.T) {
	paths := map[string]string{"a": "a.yaml", "b": "two.yaml#b", "c": "two.yaml#c", "d": "deep/d.yaml"}
	objects := slices.Sorted(maps.Keys(paths))
	uses := []struct {
		form      string
		isOwnCase bool
	}{
		{form: "{create: PATH, expect: {denied: own}}", isOwnCase: true},
		{form: "{name: NAME, create: PATH}", isOwnCase: true},
		{form: "{name: NAME, steps: [{create: PATH, expect: allowed}]}", isOwnCase: true},
		{form: "{name: NAME, steps: [{create: PATH}, {delete: PATH}]}"},
		{form: "{create: PATH, user: {name: admin}}"},
		{form: "{name: NAME, namespace: {labels: {a: b}}, steps: [{create: PATH, expect: allowed}]}"},
		{form: "{update: PATH}"},
		{form: "{create: PATH, merge: {data: {x: z}}}"},
		{form: "{name: NAME, steps: [{create: PATH, merge: {data: {x: z}}, expect: allowed}]}"},
		{form: "{name: NAME, setup: [PATH], delete: PATH}"},
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		files := map[string]string{
			"denied/a.yaml": configMap("a"), "denied/deep/d.yaml": configMap("d"),
			"denied/two.yaml": configMap("b") + "---\n" + configMap("c"),
		}
		var want []string
		unsent := sets.New(objects...)
		for _, table := range []string{"first", "second"} {
			var entries []string
			hasDirectory := random.IntN(3) == 0
			if hasDirectory {
				entries = append(entries, "{create: denied/, expect: denied}", "{create: denied/, user: {name: root}}")
			}
			for _, name := range objects {
				use := uses[random.IntN(len(uses))]
				entry := strings.NewReplacer("PATH", "denied/"+paths[name], "NAME", name).Replace(use.form)
				entries = slices.Insert(entries, random.IntN(len(entries)+1), entry)
				if hasDirectory && !use.isOwnCase {
					want = append(want, table+" "+name)
				}
				if hasDirectory || use.isOwnCase {
					unsent.Delete(name)
				}
			}
			files[table+".yaml"] = "cases:\n- " + strings.Join(entries, "\n- ") + "\n"
		}
		for name := range unsent {
			want = append(want, "denied "+name)
		}
		slices.Sort(want)
		writeTree(t, files)
		if got, err := deniedByDirectories(); err != nil || !slices.Equal(got, want) {
			t.Fatalf("got %q and %v, want %q for\n%s%s", got, err, want, files["first.yaml"], files["second.yaml"])
		}
	}
}

func TestNamespaceOfATableReplacesOnlyTheSameExpectation(t *testing.T) {
	for expect, want := range map[string]string{"allowed": "denied a", "denied": "test a"} {
		writeTree(t, map[string]string{
			"denied/a.yaml": configMap("a"),
			"test.yaml":     "{namespace: {labels: {a: b}}, cases: [{create: denied/, expect: " + expect + "}]}",
		})
		if got, err := deniedByDirectories(); err != nil || !slices.Equal(got, []string{want}) {
			t.Errorf("expect: %s: got %q and %v, want %q", expect, got, err, want)
		}
	}
}

// deniedByDirectories returns the table and the object of each case with "expect: denied", sorted.
func deniedByDirectories() (all []string, err error) {
	loaded, err := Load(Options{}, ".")
	if err != nil {
		return nil, err
	}
	for _, c := range loaded.Cases {
		step, err := c.ResolveStep(0, format.Vars{})
		if err != nil {
			return nil, err
		}
		if step.Expect.Denied != nil && *step.Expect.Denied == "" && step.Create["data"] == nil {
			table, _, _ := strings.Cut(c.ID, "/")
			all = append(all, fmt.Sprint(table, " ", step.Create.Unstructured().GetName()))
		}
	}
	slices.Sort(all)
	return all, nil
}
