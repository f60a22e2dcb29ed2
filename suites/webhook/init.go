package webhook

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// NewConfig returns the content of a first gatehouse.yaml for the project in a directory, and what the
// user has to do before a check. It names the manifests, the program and the samples; the manifests say the rest.
// Its error is a *reports.InputError.
func NewConfig(dir string) (text, next string, err error) {
	exists := func(path string) bool {
		_, err := os.Stat(filepath.Join(dir, path))
		return err == nil
	}
	program, next := "./webhook", "set run.command to the webhook's program"
	found := "config/default"
	if exists("config/default/kustomization.yaml") { // the layout of kubebuilder
		program, next = "bin/manager, --leader-elect=false", "build bin/manager" // it would read the namespace of a pod
	} else if found, err = findManifests(dir); err != nil {
		return "", "", &reports.InputError{Err: err}
	}
	text = string(tree.EncodeShort(tree.FromAny(map[string]any{"manifests": []string{found}})))
	if found == "" {
		text = `manifests: ["-"] # such as: helm template NAME CHART -n NAMESPACE --include-crds | gatehouse webhook` + "\n"
	}
	text += "run:\n  # The arguments, the variables, the files and the ports are those of the workload in the manifests.\n"
	text += fmt.Sprintf("  command: [%s]\n", program)
	text += "  # containerPaths: true # if the program has paths of its container compiled in\n"
	samples, err := samplesLine(dir)
	if err != nil {
		return "", "", &reports.InputError{Err: err}
	}
	return text + samples, next, nil
}

// findManifests returns the path of the manifests of a webhook in a directory, or "". It prefers a file that has
// both a webhook configuration and a workload to the directory of a file with only the first.
func findManifests(dir string) (string, error) {
	var complete, partial []string
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && path != dir && (strings.HasPrefix(entry.Name(), ".") ||
			slices.Contains([]string{"vendor", "node_modules", "testdata", "templates"}, entry.Name())):
			return fs.SkipDir
		case !entry.Type().IsRegular() || !slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(path)):
			return nil
		}
		objects, _ := source.Read(path) // other YAML files have no objects
		set, err := manifests.New(objects)
		relative, _ := filepath.Rel(dir, path) // no error, because dir contains path
		switch {
		case err != nil || len(set.AllWebhooks()) == 0:
		case set.ServerWorkload() != nil || filepath.Dir(relative) == ".":
			complete = append(complete, filepath.ToSlash(relative))
		default:
			partial = append(partial, filepath.ToSlash(filepath.Dir(relative)))
		}
		return nil
	})
	shortestFirst := func(a, b string) int { return len(a) - len(b) } // others are often variants
	slices.SortStableFunc(complete, shortestFirst)
	slices.SortStableFunc(partial, shortestFirst)
	return slices.Concat(complete, partial, []string{""})[0], err
}

// samplesLine returns the field samples for a project.
func samplesLine(dir string) (string, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "config", "samples", "*.yaml"))
	if err != nil || len(paths) == 0 {
		return "# samples: {admitted: [good.yaml], denied: [{file: bad.yaml, message: must not}]}\n", err
	}
	const line = "samples: {admitted: [config/samples]}\n"
	for _, path := range paths {
		sample, err := manifest.ReadFile(path)
		if err != nil {
			return "", err
		}
		if strings.Contains(string(sample), "TODO(user)") { // kubebuilder writes this into an empty sample
			return "# Add this when the samples have values: " + line, nil
		}
	}
	return line, nil
}
