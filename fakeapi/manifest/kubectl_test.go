package manifest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/cli-runtime/pkg/resource"
)

// apiVersionSchema is the part of kubectl's validation that needs no server.
type apiVersionSchema struct{}

func (apiVersionSchema) ValidateBytes(data []byte) error {
	var object unstructured.Unstructured
	if utiljson.Unmarshal(data, &object.Object) != nil || object.GroupVersionKind().Version == "" {
		return errors.New("apiVersion not set")
	}
	return nil
}

func readAsKubectl(path string) (objects []map[string]any, _ error) {
	infos, err := resource.NewLocalBuilder().Unstructured().Schema(apiVersionSchema{}).Flatten().
		FilenameParam(false, &resource.FilenameOptions{Filenames: []string{path}}).Do().Infos()
	for _, info := range infos {
		objects = append(objects, info.Object.(*unstructured.Unstructured).Object)
	}
	return objects, err
}

// FuzzParse compares Parse with the reader of kubectl. A file is made of three parts, so that the seeds combine.
func FuzzParse(f *testing.F) {
	const block, inJSON = "apiVersion: v1\nkind: A\n", `{"apiVersion": "v1", "kind": "A", "a": 1.0, "a": 2.0}`
	documents := []string{
		"", "# a", "null", "text", block, inJSON, "{apiVersion: v1, kind: A}", "\ufeff" + block, "\ufeff" + inJSON,
		"  apiVersion: v1\n  kind: A", strings.ReplaceAll(block+"a: |+\n  b\n\n", "\n", "\r\n"), "%YAML 1.1",
		block + "a: &a {b: yes}\nc: {<<: *a, b: 010}\nc: {<<: [*a]}", block + "metadata: {labels: {a: 1}}",
		"apiVersion: v1\nkind: AList\nitems: [{a: b}, " + inJSON + "]", block + "items:",
		block + "items: [1]", block + "items: [{items: []}]", "[" + inJSON + "]", inJSON + inJSON,
	}
	separators := []string{
		"", "\n", "\n---\n", "\r\n---\r\n", "\n--- # a\n", "\n---\n---#a\n", "\n--- ", "\n----\n", "\n...\n", "\n...\n---\n",
	}
	for _, document := range documents {
		for _, separator := range separators {
			f.Add(document, separator, block)
			f.Add(inJSON, separator, document)
		}
	}
	for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
		encoded, _ := unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(block + "---\n" + block)
		f.Add(encoded, "", "")
	}
	path := filepath.Join(f.TempDir(), "file.yaml")
	f.Fuzz(func(t *testing.T, first, separator, second string) {
		data := []byte(first + separator + second)
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		objects, err := Parse(path, data)
		isDropped := strings.Contains(fmt.Sprint(err), droppedText) || strings.Contains(fmt.Sprint(err), droppedObject)
		if errors.As(err, new(*AliasError)) || errors.As(err, new(*TooDeepError)) || isDropped {
			return // see Parse
		}
		want, wantErr := readAsKubectl(path)
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("%q: got the error %v, but kubectl has %v", data, err, wantErr)
		}
		var got []map[string]any
		for _, o := range objects {
			got = append(got, o.Object)
		}
		if diff := cmp.Diff(want, got); err == nil && diff != "" {
			t.Errorf("%q (-kubectl +Parse):\n%s", data, diff)
		}
	})
}
