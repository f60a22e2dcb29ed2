package manifest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

func TestObjectsInsideADocument(t *testing.T) {
	object := func(name string) string {
		return `{"apiVersion": "v1", "kind": "Pod",` + "\n" + `"metadata": {"name": "` + name + `"}}`
	}
	review := func(request string) string {
		return `{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview",` + "\n" + `"request": {` + request + `}}`
	}
	both := "[\n" + object("a") + ",\n" + object("b") + "]"
	for text, want := range map[string]string{
		`{"apiVersion": "v1", "kind": "List", "items": ` + both + "}": "Pod a 2 3; Pod b 4 5; ",
		both: "Pod a 2 3; Pod b 4 5; ",
		"- apiVersion: v1\n  kind: Pod\n  metadata: {name: a}": "Pod a 1 3; ",
		"[" + object("a") + ",\n{}]":                           "f:3: document 1: not a Kubernetes object: it has no apiVersion",
		"[" + object("a") + ",\n1]":                            "f:3: document 1: an element of the array is not a mapping: want only objects",
		`[{"op": "add", "path": "/a"}]`:                        "f:1: document 1: not a Kubernetes object: it has no apiVersion",

		review(`"object": ` + object("a")):                                                          "Pod a 2 3; ",
		review(`"object": null, "oldObject": ` + object("a")):                                       "Pod a 2 3; ",
		"[" + review(`"object": `+object("a")) + "]":                                                "Pod a 2 3; ",
		review(`"object": {}, "oldObject": ` + object("a")):                                         "Pod a 2 3; ",
		`{"apiVersion": "v1", "kind": "List", "items": [` + review(`"object": `+object("a")) + "]}": "Pod a 2 3; ",
		review(`"subResource": "scale", "object": {}`):                                              "AdmissionReview  1 1; ",
		`{"request": {"kind": {"group": "apps", "version": "v1", "kind": "Deployment"}, ` +
			`"namespace": "n", "name": "a", "object": {}}}`: "Deployment n/a 1 1; ",
	} {
		file := manifest.Parser{ReadsArrays: true, OpensReviews: true}.Parse("f", []byte(text))
		var got strings.Builder
		for _, o := range file.Objects {
			fmt.Fprintf(&got, "%s %d %d; ", o.ID(), o.Line, o.Locate("metadata", "name").Line)
		}
		if file.Err != nil {
			got.WriteString(file.Err.Error())
		}
		if got.String() != want {
			t.Errorf("%s: got %q, want %q", text, &got, want)
		}
	}
}
