// Package api_test records the Go API of the stable packages in api.txt. After a change that you
// intend, run hack/go test ./hack/api -update, and describe incompatible changes in docs/upgrading.md.
package api_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const module = "github.com/gatehouse-dev/gatehouse/"

var update = flag.Bool("update", false, "write api.txt")

// stable lists the packages that the changelog calls stable.
var stable = []string{"fakeapi", "suites/matchers"}

var mayChange = regexp.MustCompile(`The API of this package may change`)

// listed is a package, as go list describes it.
type listed struct {
	ImportPath, Name, Dir, Doc, Export string
	GoFiles, XTestGoFiles              []string
}

func (p listed) isImportable() bool {
	return strings.HasPrefix(p.ImportPath, module) && p.Name != "main" && len(p.GoFiles) > 0 &&
		!strings.Contains(p.ImportPath+"/", "/internal/")
}

func TestAPI(t *testing.T) {
	packages := list(t)
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(packages[slices.IndexFunc(packages, func(p listed) bool { return p.ImportPath == path })].Export)
	})
	var lines []string
	for _, p := range packages {
		if !p.isImportable() {
			continue
		}
		if p.Doc == "" || !anyMatches(t, p.Dir, p.XTestGoFiles, runningExample) {
			t.Errorf("%s needs a package comment, and an Example with an Output comment", p.ImportPath)
		}
		path := strings.TrimPrefix(p.ImportPath, module)
		isStable := slices.Contains(stable, path)
		if isStable == anyMatches(t, p.Dir, p.GoFiles, mayChange) {
			t.Errorf("%s must either be stable, or say %q", path, mayChange)
		}
		checked, err := compiled.Import(p.ImportPath)
		if err != nil {
			t.Fatal(err)
		}
		for _, declaration := range declarations(checked) {
			if strings.Contains(declaration, "/internal/") {
				t.Errorf("%s names an internal type: %s", p.ImportPath, declaration)
			}
			if isStable {
				lines = append(lines, path+": "+declaration+"\n")
			}
		}
	}
	slices.Sort(lines)
	got := strings.Join(lines, "")
	if *update {
		if err := os.WriteFile("api.txt", []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile("api.txt")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("the API has changed; if you intend this, run hack/go test ./hack/api -update (-before +now):\n%s",
			diff)
	}
}

// list compiles the packages of the module, and returns them with their dependencies.
func list(t *testing.T) []listed {
	command := exec.CommandContext(t.Context(), "go", "list", "-deps", "-export",
		"-json=ImportPath,Name,Dir,Doc,Export,GoFiles,XTestGoFiles", module+"...")
	command.Stderr = os.Stderr
	output, err := command.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	var packages []listed
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var p listed
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
	return packages
}

var runningExample = regexp.MustCompile(`(?s)\nfunc Example.*// Output:`)

// anyMatches reports whether the content of one of some files matches a pattern.
func anyMatches(t *testing.T, dir string, files []string, pattern *regexp.Regexp) bool {
	return slices.ContainsFunc(files, func(name string) bool {
		source, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return pattern.Match(source)
	})
}

// declarations returns a line for each exported name of a package, with its fields and methods.
func declarations(p *types.Package) []string {
	qualifier := func(other *types.Package) string {
		switch path := other.Path(); {
		case other == p:
			return ""
		case strings.Contains(path, "/internal/"), regexp.MustCompile(`^v\d`).MatchString(other.Name()):
			return path
		}
		return other.Name()
	}
	var lines []string
	for _, name := range p.Scope().Names() {
		object := p.Scope().Lookup(name)
		if !object.Exported() {
			continue
		}
		named, isNamed := object.Type().(*types.Named)
		if _, isType := object.(*types.TypeName); !isType || !isNamed {
			lines = append(lines, types.ObjectString(object, qualifier))
			continue
		}
		switch underlying := named.Underlying().(type) {
		case *types.Struct:
			lines = append(lines, "type "+name+" struct")
			for field := range underlying.Fields() {
				if field.Exported() {
					lines = append(lines, fmt.Sprintf("field %s.%s %s", name, field.Name(),
						types.TypeString(field.Type(), qualifier)))
				}
			}
		case *types.Interface:
			lines = append(lines, "type "+name+" interface")
			for method := range underlying.Methods() {
				lines = append(lines, types.ObjectString(method, qualifier))
			}
		default:
			lines = append(lines, types.ObjectString(object, qualifier))
		}
		for method := range named.Methods() {
			if method.Exported() {
				lines = append(lines, types.ObjectString(method, qualifier))
			}
		}
	}
	return lines
}
