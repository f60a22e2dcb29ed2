package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/samples"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/scaffold"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// InitOptions say for what Init writes tables.
type InitOptions struct {
	// Dir is the directory with the manifests, which may be in subdirectories.
	Dir string
	// To is the directory for the tables. The default is the subdirectory tests of Dir.
	To string
	// CRDs selects the CustomResourceDefinitions instead of the policies.
	CRDs bool
	// Sandbox, if not nil, reads the files. Without it, links can lead anywhere.
	Sandbox *source.Sandbox
	// Log gets a line for each table that is written, each sample that is rejected, and each file or manifest
	// that is skipped. It may be nil.
	Log func(line string)
}

// ErrInvalid means that Init has found a manifest that cannot be read, that the API server rejects, or a
// binding with a misspelled policy.
var ErrInvalid = errors.New("some manifests are invalid")

// Init writes a table for each policy or CRD that has none. The table has a case for each sample, a case
// that is allowed for each kind, and a case for each validation and match condition for which a generated
// request makes it false, beside the nearest allowed request.
// The samples are the objects in Dir, and in a directory samples beside it or beside its
// parent, as in config/samples.
//
// Init never replaces a file or writes through a link below Dir, and writes the same for the same manifests. If
// it has found no table and could write none, it returns a *reports.InputError. If a manifest is invalid, it
// writes the other tables and returns ErrInvalid.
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
	options := scaffold.Options{Dir: o.tableDir(), Manifests: all, Limit: DefaultInputs, Schemas: &undertest.Schemas{}}
	candidates, tested := underTest(all, o.CRDs), 0
	for _, m := range candidates {
		path := filepath.Join(options.Dir, tableName(m, candidates))
		if table := existingTable(m, path, candidates, files.Tables); table != "" {
			logf("skipped %s: it has the table %s", m.GetName(), table)
			tested++
			continue
		}
		if link := linkBelow([]string{o.Dir, o.To}, path); link != "" {
			logf("skipped %s: its table would be written through the link %s", m.GetName(), link)
			continue
		}
		if i := slices.IndexFunc(all, func(b *manifest.Object) bool { return rules.MayMean(b, m, all) }); i >= 0 {
			logf("skipped %s: %s: %s", m.GetName(), all[i].Position, describeOrphan(all[i], all))
			invalid = append(invalid, &manifest.InvalidError{Position: all[i].Position})
			continue
		}
		end := o.Sandbox.Begin(m.Position.String())
		table, err := scaffold.New(ctx, m, options)
		end()
		rejected, _ := manifest.Extract[*manifest.InvalidError](err)
		switch {
		case len(rejected) > 0:
			logf("skipped %s: %v", m.GetName(), err)
			invalid = append(invalid, rejected...)
			continue
		case errors.As(err, new(*reports.InputError)):
			logf("skipped %s (%s): %v", m.GetName(), m.Position, err)
			continue
		case err == nil && table.Text == "":
			logf("skipped %s (%s): %s", m.GetName(), m.Position, strings.Join(table.Unanswered, "; "))
			continue
		case err == nil:
			err = casetext.CreateFile(path, table.Text)
		}
		if err != nil {
			return fmt.Errorf("write a table for %s: %w", m.GetName(), err)
		}
		logf("wrote %s", path)
		for _, line := range slices.Concat(table.Rejected, table.Unanswered) {
			logf("  %s", line)
		}
		tested++
	}
	switch {
	case len(invalid) > 0:
		return ErrInvalid
	case len(candidates) == 0:
		return &reports.InputError{Err: fmt.Errorf("%s: found no %s", o.Dir, testedKinds(o.CRDs))}
	case tested == 0:
		return &reports.InputError{Err: fmt.Errorf("%s: could not write any table", o.Dir)}
	}
	return nil
}

// isPatch reports whether a manifest is the patch of a kustomization for a CRD.
func isPatch(m *manifest.Object) bool {
	return m.IsCRD() && len(rules.CRDOf(m).Spec.Versions) == 0
}

// dirs returns the directories to read.
func (o InitOptions) dirs() []string {
	if dir := samples.Dir(o.Sandbox, o.Dir); dir != "" {
		return []string{o.Dir, dir}
	}
	return []string{o.Dir}
}

// tableDir returns the directory for the tables. It is not that of the manifests, because kubectl apply
// rejects tables.
func (o InitOptions) tableDir() string {
	dir := o.Dir
	if info, err := o.Sandbox.Stat(dir); err == nil && !info.IsDir() {
		dir = filepath.Dir(dir)
	}
	return cmp.Or(o.To, filepath.Join(dir, "tests"))
}

// TestPaths returns the paths with which Test finds the manifests and the tables of Init.
func (o InitOptions) TestPaths() []string {
	if inside, err := filepath.Rel(o.Dir, o.tableDir()); err == nil && filepath.IsLocal(inside) {
		return []string{o.Dir}
	}
	return []string{o.Dir, o.tableDir()}
}

// tableName returns the name of the file with the table for a manifest. Several manifests can have one name.
func tableName(m *manifest.Object, candidates []*manifest.Object) string {
	name, number := filepath.Base(m.GetName()), 1
	for _, earlier := range candidates[:slices.Index(candidates, m)] {
		if earlier.GetName() == m.GetName() {
			number++
		}
	}
	if number > 1 {
		name = fmt.Sprint(name, "_", number)
	}
	return name + ".yaml"
}

// existingTable returns path if it exists, or a table beside a manifest that is alone in its directory, or "".
func existingTable(m *manifest.Object, path string, candidates []*manifest.Object, tables []string) string {
	if _, err := os.Lstat(path); err == nil {
		return path
	}
	dir := filepath.Dir(m.Position.File)
	isNeighbor := func(other *manifest.Object) bool { return other != m && filepath.Dir(other.Position.File) == dir }
	i := slices.IndexFunc(tables, func(table string) bool { return filepath.Dir(table) == dir })
	if i < 0 || slices.ContainsFunc(candidates, isNeighbor) {
		return ""
	}
	return tables[i]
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

// testedKinds names the kinds for which Init writes tables.
func testedKinds(testsCRDs bool) string {
	if testsCRDs {
		return "CustomResourceDefinition"
	}
	return "ValidatingAdmissionPolicy or MutatingAdmissionPolicy"
}
