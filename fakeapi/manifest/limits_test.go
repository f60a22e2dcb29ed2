package manifest_test

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

func TestReadAll(t *testing.T) {
	if data, err := manifest.ReadAll(strings.NewReader("abc"), 3); string(data) != "abc" || err != nil {
		t.Errorf("at the limit: got %q, %v", data, err)
	}
	if data, err := manifest.ReadAll(strings.NewReader("abcd"), 3); data != nil || err != manifest.TooLargeError(3) {
		t.Errorf("above the limit: got %q, %v", data, err)
	}
}

func TestCheckYAML(t *testing.T) {
	megabytes := func(n int) string {
		return "a: &a " + strings.Repeat("x", 1<<20) + "\nb:\n" + strings.Repeat("- *a\n", n)
	}
	nested := "a0: &a0 []\n"
	for i := range 40 {
		nested += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	inUTF16 := []byte{0xfe, 0xff}
	for _, unit := range utf16.Encode([]rune(nested)) {
		inUTF16 = append(inUTF16, 0, byte(unit))
	}
	const tooLarge = ": the aliases of this file expand to more than 32 MiB: use fewer aliases, or smaller values"
	for name, test := range map[string]struct{ text, want string }{
		"below the limit":   {megabytes(31), "<nil>"},
		"a long string":     {megabytes(32), "f.yaml:34:3: alias *a" + tooLarge},
		"several documents": {megabytes(16) + "---\n" + megabytes(16), "f.yaml:37:3: alias *a" + tooLarge},
		"nested aliases":    {nested, "f.yaml:16:18: alias *a14" + tooLarge},
		"UTF-16":            {string(inUTF16), "f.yaml:16:18: alias *a14" + tooLarge},
		"a cycle":           {"a: &a [*a]", "f.yaml:1:8: alias *a is used inside the value that it stands for"},
		"a string":          {fmt.Sprintf("a: %q", nested), "<nil>"},
		"a syntax error":    {"a: &a [*a", "<nil>"},
	} {
		if got := fmt.Sprint(manifest.CheckYAML("f.yaml", []byte(test.text))); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestLimitOfDepth(t *testing.T) {
	const tooDeep = "the values are nested too deeply: want at most 200 levels"
	for _, start := range []string{`{"apiVersion": "v1", "kind": "A", "a": `, "{apiVersion: v1, kind: A, a: "} {
		for _, depth := range []int{manifest.MaxDepth, manifest.MaxDepth + 1, 20_000} {
			_, err := manifest.Parse("f", []byte(start+strings.Repeat("[", depth-1)+strings.Repeat("]", depth-1)+"}"))
			if strings.Contains(fmt.Sprint(err), tooDeep) != (depth > manifest.MaxDepth) {
				t.Errorf("%d levels: got the error %v", depth, err)
			}
		}
	}
}

// hugeFile fails if it is read.
type hugeFile struct {
	fs.File
	fs.FileInfo
}

func (f hugeFile) Stat() (fs.FileInfo, error) { return f, nil }
func (hugeFile) Size() int64                  { return manifest.MaxFile + 1 }
func (hugeFile) Close() error                 { return nil }
func (hugeFile) Read([]byte) (int, error)     { return 0, fs.ErrInvalid }

func TestLargeFileIsNotRead(t *testing.T) {
	_, err := manifest.ReadAndClose("f", hugeFile{})
	if want := "read f: the content is larger than the limit of 256 MiB"; fmt.Sprint(err) != want {
		t.Errorf("got the error %v, want %s", err, want)
	}
}
