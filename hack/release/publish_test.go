package release

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"
)

// TestPublishedModule publishes this checkout as a module version, and uses it from a module outside the
// repository that has no replace directives. This can fail although the repository builds: see
// fakeapi/internal/registry/staging.go. The test does not compile the packages again, because the other
// module selects the same files and the same versions.
func TestPublishedModule(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it builds a module of its own")
	}
	t.Parallel()
	output, err := exec.CommandContext(t.Context(), "go", "env", "GOMODCACHE", "GOPROXY", "GONOSUMDB",
		"GOFLAGS").Output()
	if err != nil {
		t.Fatalf("go env: %v", err)
	}
	settings := strings.Split(string(output), "\n")
	cache, proxies, unchecked, flags := settings[0], settings[1], settings[2], settings[3]

	// The go command does not download a version again that is in the module cache. So each run
	// publishes its own version, and removes it from the cache.
	gatehouse := module.Version{
		Path:    "github.com/gatehouse-dev/gatehouse",
		Version: fmt.Sprintf("v0.0.0-test.%d", time.Now().UnixNano()),
	}
	t.Cleanup(func() {
		cached, _ := filepath.Glob(filepath.Join(cache, "cache/download", gatehouse.Path, "@v",
			gatehouse.Version+".*"))
		for _, path := range append(cached, filepath.Join(cache, gatehouse.String())) {
			if err := os.RemoveAll(path); err != nil {
				t.Error(err)
			}
		}
	})
	proxy, directory := t.TempDir(), t.TempDir()
	publish(t, gatehouse, proxy)

	// The example of fakeapi starts a server and creates a pod.
	example, err := os.ReadFile("../../fakeapi/example_test.go")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(directory, "example_test.go"), example, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"go mod init example.com/user",
		"go get " + gatehouse.String(),
		"go mod tidy",
		"go list -deps -test .", // fails if a package or an embedded file is missing
		"go list -m all",
		"go mod vendor",
	} {
		arguments := strings.Fields(line)
		command := exec.CommandContext(t.Context(), arguments[0], arguments[1:]...)
		command.Dir = directory
		command.Env = append(os.Environ(),
			"CGO_ENABLED=0", // as in the Makefile, so that compiled packages are reused
			"GOPROXY=file://"+proxy+","+proxies,
			"GONOSUMDB="+gatehouse.Path+","+unchecked,
			"GOFLAGS="+flags+" -modcacherw", // without it, RemoveAll cannot delete the version
		)
		start := time.Now()
		output, err := command.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", line, err, output)
		}
		t.Logf("%s: %v", line, time.Since(start).Round(time.Millisecond))
	}
}

// publish writes a version of this module to a directory that GOPROXY can name. The version contains
// the files of this checkout that git tracks or would add.
func publish(t *testing.T, version module.Version, proxy string) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	command.Dir = "../.."
	output, err := command.Output()
	if err != nil {
		t.Fatalf("git ls-files: %v", err)
	}
	var files []zip.File
	for path := range strings.SplitSeq(strings.TrimSuffix(string(output), "\x00"), "\x00") {
		if _, err := os.Lstat(filepath.Join("../..", path)); err == nil { // git also lists deleted files
			files = append(files, checkoutFile(path))
		}
	}
	var archive strings.Builder
	if err := zip.Create(&archive, version, files); err != nil {
		t.Fatalf("create the module's zip file: %v", err)
	}
	requirements, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	directory := filepath.Join(proxy, version.Path, "@v")
	if err := os.MkdirAll(directory, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		"list":                    version.Version,
		version.Version + ".info": fmt.Sprintf(`{"Version": %q}`, version.Version),
		version.Version + ".mod":  string(requirements),
		version.Version + ".zip":  archive.String(),
	} {
		if err := os.WriteFile(filepath.Join(directory, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// checkoutFile is the path of a file, relative to the root of the repository.
type checkoutFile string

func (f checkoutFile) Path() string                 { return string(f) }
func (f checkoutFile) Lstat() (os.FileInfo, error)  { return os.Lstat("../../" + string(f)) }
func (f checkoutFile) Open() (io.ReadCloser, error) { return os.Open("../../" + string(f)) }
