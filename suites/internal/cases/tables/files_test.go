package tables

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func TestNamesOfCases(t *testing.T) {
	for names, want := range map[string]string{
		`"a--b", "Plain-1"`:            "t/a--b ; t/Plain-1 ; ",
		`"denies a size > 3 (v2.1)"`:   "t/denies-a-size-3-v2-1 denies a size > 3 (v2.1); ",
		`"größe_zu klein"`:             "t/größe-zu-klein größe_zu klein; ",
		`"keeps ${HOME} and $${PATH}"`: "t/keeps-HOME-and-PATH keeps ${HOME} and $${PATH}; ",
		`"size > 3", "size < 3"`:       `t.yaml:3:10: name: "size < 3" and the name "size > 3" at line 2 both give the id "size-3"`,
		`"a/b"`:                        `want one line with a letter or a digit, and without "/"`,
		`"a\nb"`:                       "want one line",
		`"?"`:                          "want one line",
	} {
		table := "cases:\n"
		for name := range strings.SplitSeq(names, ", ") {
			table += "- {name: " + name + ", create: a.yaml, expect: allowed}\n"
		}
		writeTree(t, map[string]string{"t.yaml": table, "a.yaml": configMap("a")})
		loaded, err := Load(Options{}, "t.yaml")
		got := fmt.Sprint(err)
		if err == nil {
			got = ""
			for _, c := range loaded.Cases {
				got += c.ID + " " + c.Title + "; "
			}
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", names, got, want)
		}
	}
}

// TestStatusOfASavedObject checks that the status is stored with a setup, but not sent in a creation.
func TestStatusOfASavedObject(t *testing.T) {
	writeTree(t, map[string]string{
		"pod.yaml": `{apiVersion: v1, kind: Pod, metadata: {name: a, resourceVersion: "1"}, status: {phase: Running}}`,
		"t.yaml": `cases:
- {name: created, create: pod.yaml, merge: {metadata: {uid: kept}}}
- {name: stored, setup: [pod.yaml], update: pod.yaml, subresource: status}`,
	})
	loaded, err := Load(Options{}, "t.yaml")
	if err != nil {
		t.Fatal(err)
	}
	created, stored := loaded.Cases[0].KnownSteps()[0], loaded.Cases[1]
	isStored := stored.Created[0]["status"] != nil && stored.KnownSteps()[0].Update["status"] != nil
	if created.Create["status"] != nil || !isStored {
		t.Errorf("got the creation %v, the setup %v and the steps %v", created.Create, stored.Created, stored.KnownSteps())
	}
}

func TestBrokenTableInUTF16(t *testing.T) {
	table, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String("cases:\n- create: a\n b: [\n")
	writeTree(t, map[string]string{"t.yaml": table})
	_, err := Load(Options{}, ".")
	if got := fmt.Sprint(err); !strings.HasPrefix(got, "t.yaml:3:2: YAML syntax") {
		t.Errorf("got the error %s", got)
	}
}

func TestReviewBesideAPolicyHidesNoManifest(t *testing.T) {
	writeTree(t, map[string]string{
		"policy.yaml": policyManifest + "\n---\n{kind: AdmissionReview, request: {object: {apiVersion: v1, kind: Pod}}}",
		"t.yaml":      "cases: [{name: a, create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}]",
	})
	loaded, err := Load(Options{Bind: true}, ".")
	if err != nil {
		t.Fatal(err)
	}
	if got := loaded.Manifests; len(got) != 3 || !got[0].IsPolicy() {
		t.Errorf("got the manifests %v, want the policy and its two objects", got)
	}
}
