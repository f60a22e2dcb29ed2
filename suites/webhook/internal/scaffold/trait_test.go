package scaffold

import (
	"encoding/json"
	"slices"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// denial returns a finding for a message about an object with some values.
func denial(message string, values ...string) finding {
	c := &check.Call{Webhook: &installation.Webhook{}, Request: &admissionv1.AdmissionRequest{}}
	c.Request.Object.Raw, _ = json.Marshal(object{"spec": values}) // no error for strings
	return finding{trait: messageOf(denies, c, message)}
}

func TestDistinctDenials(t *testing.T) {
	for name, test := range map[string]struct {
		all  []finding
		want []int
	}{
		"other numbers": {[]finding{denial("replicas: 0 must be > 0"), denial("replicas: -1 must be > 0")}, []int{0}},
		"other sides":   {[]finding{denial("replicas must be > 0"), denial("replicas must be < 9")}, []int{0, 1}},
		"other names":   {[]finding{denial(`"web-a" is too big`, "web-a"), denial(`"db" is too big`, "db")}, []int{0}},
		"other keys":    {[]finding{denial(`no label "team"`, "web"), denial(`no label "owner"`, "web")}, []int{0, 1}},
		"other orders":  {[]finding{denial("unknown: red, blue"), denial("unknown: blue, red")}, []int{0}},
		"a value that the message always has": {
			[]finding{denial("use core or edge", "core"), denial("use core or edge", "other")}, []int{0},
		},
		"joined messages":          {[]finding{denial("[no a, bad b]"), denial("no a"), denial("bad b")}, []int{1, 2}},
		"a rule that comes joined": {[]finding{denial("[no a, bad b]"), denial("no a")}, []int{0, 1}},
	} {
		var got []int
		for _, f := range distinct(test.all) {
			got = append(got, slices.IndexFunc(test.all, func(other finding) bool { return other.text == f.text }))
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got the denials %v, want %v", name, got, test.want)
		}
	}
}

func TestLongTableIsShortened(t *testing.T) {
	ofKind := func(kind string, count int) []*request {
		e := example{Input: check.Input{Sample: &check.Sample{Object: object{"kind": kind}}}}
		return slices.Repeat([]*request{{example: e}}, count)
	}
	kept, remarks := shortened(slices.Concat(ofKind("Pod", maxCases+2), ofKind("Job", 1)))
	if len(kept) != maxCases+1 || !slices.Equal(remarks, []string{"left out 2 cases for Pod, to keep the table short"}) {
		t.Errorf("got %d cases, and the remarks %q", len(kept), remarks)
	}
}
