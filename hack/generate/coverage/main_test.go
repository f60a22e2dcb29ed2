package main

import (
	"os"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/hack/internal/apireference"
)

func TestDocumentationIsCovered(t *testing.T) {
	c, err := builtinCoverage()
	if err != nil {
		t.Fatal(err)
	}
	for _, problem := range c.problems {
		t.Error(problem)
	}
	want, err := render(c)
	if err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile("../../../docs/reference/coverage.md")
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Error("docs/reference/coverage.md is out of date: run hack/go generate ./fixtures")
	}
}

func TestProbableDefectIsOptional(t *testing.T) {
	set, err := format.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	defects := set.BehaviorList.Reasons[0]
	if !strings.HasPrefix(defects.Title, "Probable defects") {
		t.Fatalf("got the first reason %q, want the probable defects", defects.Title)
	}
	for _, o := range defects.Omissions {
		for _, id := range o.See {
			for _, c := range set.CasesCovering(id) {
				if !c.IsOptional() {
					t.Errorf("%s requires the probable defect %s: want only behaviors of the level may", c.ID, id)
				}
			}
		}
	}
}

func TestProblems(t *testing.T) {
	const api, url = "k8s.io/api admission/v1 ", "https://example.com/"
	docs := documents{
		Pages: []page{{Name: "page", URL: url, Sections: []string{"cited", "omitted", "forgotten"}}},
	}
	entries := []apireference.Entry{{Name: "T"}, {Name: "T.cited"}, {Name: "T.observed"}, {Name: "T.untested"}}
	set := &format.Set{
		BehaviorList: &model.BehaviorList{Behaviors: []model.Behavior{
			{ID: "tested", Kind: model.Documented, Sources: []string{api + "T.cited", url + "#cited", "RFC 6902"}},
			{ID: "typos", Kind: model.Documented, Sources: []string{api + "T.typo", url}},
			{ID: "observed", Kind: model.Observed, Sources: []string{api + "T.observed"}},
			{ID: "untested", Kind: model.Documented, Sources: []string{api + "T.untested"}},
		}},
		Cases: []*format.LoadedCase{{ID: "area/table/case", Behaviors: []string{"tested", "typos", "observed"}}},
	}
	set.BehaviorList.Reasons = []model.Reason{{Title: "Advice", Omissions: []model.Omission{
		{Places: []string{"page#omitted", "page#typo"}, See: []string{"tested", "removed"}},
	}}}
	want := []string{
		`unknown source "` + api + `T.typo"`,
		`unknown source "` + url + `"`,
		"untested has no case",
		`unknown place "page#typo"`,
		`"removed" is not a behavior`,
		"T.observed is not covered",
		"T.untested is not covered",
		"page#forgotten is not covered",
	}
	got := newCoverage(docs, entries, set).problems
	if len(got) != len(want) {
		t.Fatalf("got the problems %q, want %q", got, want)
	}
	for i := range want {
		if !strings.Contains(got[i], want[i]) {
			t.Errorf("got %q, want %q in it", got[i], want[i])
		}
	}
}
