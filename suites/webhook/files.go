package webhook

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/baseline"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
)

// This file reads and writes saved findings and baselines.

// The files in the directory of a saved finding.
const (
	caseFile   = "case.yaml"
	reviewFile = "review.json"
)

// FindCases returns the directories of the saved findings in dir, or dir itself if it is one.
func FindCases(dir string) ([]string, error) {
	var found []string
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Name() == caseFile && entry.Type().IsRegular() &&
			strings.HasPrefix(readFile(path), caseComment) {
			found = append(found, filepath.Dir(path))
		}
		return err
	})
	return found, err
}

// RemoveCases removes the saved findings in dir, and the directories that become empty.
func RemoveCases(dir string) error {
	found, err := FindCases(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, saved := range found {
		err = errors.Join(err, os.RemoveAll(saved))
		_ = os.Remove(filepath.Dir(saved)) // only if it is empty
	}
	return err
}

func readFile(path string) string {
	data, _ := manifest.ReadFile(path)
	return string(data)
}

const caseComment = "# A finding of gatehouse webhook. gatehouse replay DIR runs it again.\n"

// save writes a case and a review for each finding that the results show, and adds their directories to
// the results.
func (j *job) save(outcomes []check.Outcome, results []reports.Result, hider secrets.Hider) (err error) {
	if !j.SaveFindings || !slices.ContainsFunc(outcomes, func(o check.Outcome) bool { return len(o.Findings) > 0 }) {
		return nil
	}
	root := j.Failures
	if root == "" {
		if root, err = os.MkdirTemp("", "gatehouse-failures-*"); err != nil {
			return err
		}
	}
	config, err := filepath.Abs(j.env.Config.Path)
	errs := []error{err}
	write := func(path, text string) {
		hider.Hide(&text)
		errs = append(errs, writeFile(root, path, strings.ReplaceAll(text, "[hidden]", "aGlkZGVu"))) // valid base64
	}
	for _, o := range outcomes {
		at := slices.IndexFunc(results, func(r reports.Result) bool { return r.ID == resultID(o.Check.ID) })
		for i, f := range o.Findings[:min(len(o.Findings), maxFindings)] {
			dir := filepath.Join(root, o.Check.ID, strconv.Itoa(i+1))
			text, err := yaml.Marshal(check.Case{
				Config: config, Rule: f.Check.ID, Origin: f.Origin.ID, Cause: f.Cause, Input: f.Input,
			})
			errs = append(errs, err)
			write(filepath.Join(dir, caseFile), caseComment+string(text))
			if results[at].Failures[i].Case = dir; decidingCall(f) != nil {
				write(filepath.Join(dir, reviewFile), string(decidingCall(f).Review))
				results[at].Failures[i].Review = filepath.Join(dir, reviewFile)
			}
		}
	}
	return errors.Join(errs...)
}

// writeFile writes a file below root. It follows no link there, and replaces root if that is one.
func writeFile(root, path, text string) error {
	parent := filepath.Dir(filepath.Clean(root))
	name, err := filepath.Rel(parent, path)
	if err != nil {
		return err
	}
	return reports.WriteBelow(parent, filepath.ToSlash(name), 0o644, func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
}

// readCase reads the saved finding in a directory.
func readCase(dir string) (*check.Case, error) {
	path := filepath.Join(dir, caseFile)
	data, err := manifest.ReadFile(path)
	if err != nil {
		return nil, err
	}
	saved := &check.Case{}
	if err := errors.Join(manifest.CheckYAML(path, data), yaml.UnmarshalStrict(data, saved)); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for _, id := range []string{saved.Rule, saved.Origin} {
		if !slices.Contains(RuleIDs(), id) {
			return nil, fmt.Errorf("%s: %q is no rule: gatehouse behaviors --area %s lists them", path, id, Area)
		}
	}
	needsInput := func(c *check.Check) bool { return c.ID == saved.Origin && c.Scope != check.Once }
	if s := saved.Input.Sample; (s == nil || s.Object == nil) && slices.ContainsFunc(checks(), needsInput) {
		return nil, fmt.Errorf("%s: input.sample.object is missing: %s needs an object", path, saved.Origin)
	}
	return saved, nil
}

// updateBaseline adds a note for each known finding that no longer occurs. If the baseline is to be
// written, it removes these, and adds the new findings, which then are known.
func (j *job) updateBaseline(outcomes []check.Outcome, notes []string) ([]string, error) {
	found, complete := sets.New[string](), sets.New[string]()
	for i, o := range outcomes {
		for _, f := range slices.Concat(o.Findings, o.Known) {
			found.Insert(f.Keys...)
		}
		if o.NotChecked == "" && (o.Check.Scope != check.Inputs || j.run.Inputs >= DefaultInputs) {
			complete.Insert(o.Check.ID)
		}
		if j.WriteBaseline {
			outcomes[i].Findings, outcomes[i].Known = nil, slices.Concat(o.Known, o.Findings)
		}
	}
	keys, gone := baseline.Update(j.run.Baseline, found, func(key string) bool {
		rule, _, _ := strings.Cut(key, " ")
		return complete.Has(strings.TrimSuffix(rule, ":"))
	})
	if notes = append(notes, gone...); !j.WriteBaseline {
		return notes, nil
	}
	note, err := baseline.Write(j.Baseline, "gatehouse webhook", keys)
	return append(notes, note), err
}
