package policy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/tables"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/scaffold"
)

// InitOptions say for what Init writes tables.
type InitOptions struct {
	// Dir is the directory with the manifests, which may be in subdirectories.
	Dir string
	// Definitions selects the CustomResourceDefinitions instead of the policies. Their cases begin with the
	// objects in Dir, and in a directory samples beside it or beside its parent, as in config/samples.
	Definitions bool
	// Sandbox, if not nil, reads the files. Without it, links can lead anywhere.
	Sandbox *manifest.Sandbox
	// Log gets a line for each table that is written, and for each file or manifest that is skipped. It may
	// be nil.
	Log func(line string)
}

// ErrInvalid means that Init has found a manifest that cannot be read, or that the API server rejects.
var ErrInvalid = errors.New("some manifests are invalid")

// Init writes a table beside each policy or definition that has none. The table has a case that is allowed
// for each kind, and a case for each validation for which a generated object is denied. Init never
// replaces a file or writes through a link below Dir, and writes the same for the same manifests. If it
// has found no table and could write none, it returns a *reports.InputError. If a manifest is
// invalid, it writes the other tables and returns ErrInvalid.
func Init(ctx context.Context, o InitOptions) error {
	logf := func(format string, args ...any) {
		if o.Log != nil {
			o.Log(fmt.Sprintf(format, args...))
		}
	}
	files, err := tables.Scan(o.Sandbox, o.dirs()...)
	if err != nil {
		return &reports.InputError{Err: err}
	}
	if len(files.Foreign) > 0 {
		logf("%s", tables.Describe(files.Foreign))
	}
	for _, skipped := range files.Skipped {
		logf("skipped %v", skipped)
	}
	for _, problem := range files.Problems {
		logf("%v", problem)
	}
	invalid, _ := manifest.Extract[*manifest.InvalidError](errors.Join(files.Problems...))
	all := slices.DeleteFunc(files.Manifests, isPatch)
	var schemas check.Schemas
	candidates, tested := underTest(all, o.Definitions), 0
	for _, m := range candidates {
		path, isAlone := tablePath(m, candidates)
		beside := func(table string) bool { return isAlone && filepath.Dir(table) == filepath.Dir(path) }
		if _, err := os.Lstat(path); err == nil || slices.ContainsFunc(files.Tables, beside) {
			logf("skipped %s: it has a table in %s", m.Name(), filepath.Dir(path))
			tested++
			continue
		}
		if link := linkBelow(o.dirs(), path); link != "" {
			logf("skipped %s: its table would be written through the link %s", m.Name(), link)
			continue
		}
		text, err := scaffold.Table(ctx, m, all, &schemas)
		if rejected, _ := manifest.Extract[*manifest.InvalidError](err); len(rejected) > 0 {
			logf("skipped %s: %v", m.Name(), err)
			invalid = append(invalid, rejected...)
			continue
		}
		if errors.Is(err, scaffold.ErrNoCase) || errors.As(err, new(*reports.InputError)) {
			logf("skipped %s (%s): %v", m.Name(), m.Position, err)
			continue
		}
		if err == nil {
			err = createFile(path, text)
		}
		if err != nil {
			return fmt.Errorf("write a table for %s: %w", m.Name(), err)
		}
		logf("wrote %s", path)
		tested++
	}
	switch {
	case len(invalid) > 0:
		return ErrInvalid
	case len(candidates) == 0:
		return &reports.InputError{Err: fmt.Errorf("%s: found no %s", o.Dir, testedKinds(o.Definitions))}
	case tested == 0:
		return &reports.InputError{Err: fmt.Errorf("%s: could not write any table", o.Dir)}
	}
	return nil
}

// isPatch reports whether a manifest is the patch of a kustomization for a definition.
func isPatch(m *format.Manifest) bool {
	return m.IsDefinition() && len(rules.DefinitionOf(m).Spec.Versions) == 0
}

// dirs returns the directories to read.
func (o InitOptions) dirs() []string {
	dirs := []string{o.Dir}
	for _, samples := range []string{filepath.Join(o.Dir, "..", "samples"),
		filepath.Join(o.Dir, "..", "..", "samples")} {
		if info, err := o.Sandbox.Stat(samples); o.Definitions && err == nil && info.IsDir() {
			return append(dirs, samples)
		}
	}
	return dirs
}

// tablePath returns the path of the table for a manifest, and reports whether its directory has no other one.
func tablePath(m *format.Manifest, candidates []*format.Manifest) (path string, isAlone bool) {
	dir := filepath.Dir(m.Position.File)
	if slices.ContainsFunc(candidates, func(other *format.Manifest) bool {
		return other != m && filepath.Dir(other.Position.File) == dir
	}) {
		return filepath.Join(dir, "test-"+filepath.Base(m.Name())+".yaml"), false
	}
	return filepath.Join(dir, "test.yaml"), true
}

// linkBelow returns a link on the way from one of the directories to a path in it, or "".
func linkBelow(dirs []string, path string) string {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if slices.ContainsFunc(dirs, func(dir string) bool { return filepath.Clean(dir) == path }) {
			break
		}
		if _, err := os.Readlink(path); err == nil {
			return path
		}
	}
	return ""
}

// createFile writes a new file, or none if there is an error.
func createFile(path, text string) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, fs.FileMode(0o644))
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	if err := errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// testedKinds names the kinds for which Init writes tables.
func testedKinds(isDefinitions bool) string {
	if isDefinitions {
		return "CustomResourceDefinition"
	}
	return "ValidatingAdmissionPolicy or MutatingAdmissionPolicy"
}
