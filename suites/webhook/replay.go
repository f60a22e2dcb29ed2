package webhook

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	kjson "sigs.k8s.io/json"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// This file saves findings for gatehouse replay, and reads them again.

// The inputs in the bundle of a finding.
const (
	caseFile   = "case.yaml"
	reviewFile = "review.json"
)

// savedCase is the content of caseFile.
type savedCase struct {
	// Config is the path of gatehouse.yaml. The next fields are those of Options; their paths start at Dir.
	Config         string   `json:"config,omitempty"`
	Manifests      []string `json:"manifests,omitempty"`
	Samples        []string `json:"samples,omitempty"`
	Program        []string `json:"program,omitempty"`
	ContainerPaths bool     `json:"containerPaths,omitempty"`
	Dir            string   `json:"dir,omitempty"`
	check.Case     `json:",inline"`
}

// maxSaved is the largest number of saved findings of a rule.
const maxSaved = 20

// save writes a bundle for each confirmed failure and warning that the baseline does not accept.
func (j *job) save(result *reports.Result) (err error) {
	root, counts := j.Failures, map[string]int{}
	for i, finding := range result.Findings {
		f, isConfirmed := j.cases[finding.Key]
		isRead := finding.Accepted == "" && finding.Level != reports.LevelNote
		if !j.SaveFindings || !isConfirmed || !isRead || counts[finding.Rule] == maxSaved {
			continue
		}
		if root == "" {
			if root, err = os.MkdirTemp("", "gatehouse-failures-*"); err != nil {
				return err
			}
		}
		counts[finding.Rule]++
		result.Findings[i].Saved = reports.Saved{Root: root, Name: fmt.Sprint(finding.Rule, "/", counts[finding.Rule])}
		inputs, inputErr := j.inputsOf(f)
		err = errors.Join(err, inputErr, output.Save(*result, result.Findings[i], inputs))
	}
	return err
}

// inputsOf returns the case of a finding, and the review for curl or a unit test.
func (j *job) inputsOf(f check.Finding) (map[string][]byte, error) {
	saved := savedCase{Manifests: j.Manifests, Samples: j.Samples, Program: j.Program, ContainerPaths: j.ContainerPaths}
	dir, err := filepath.Abs(j.dir)
	if err != nil {
		return nil, err
	}
	if j.Manifests != nil || j.Samples != nil || j.Program != nil {
		saved.Dir = dir
	}
	if j.ConfigFile != "" {
		saved.Config, _ = filepath.Abs(j.ConfigFile) // it has worked above
	}
	input := mapSecretValues(f.Input, func(value any) any {
		for _, known := range j.secretValues() {
			if reflect.DeepEqual(known.value, value) {
				return known.reference
			}
		}
		return value // it is generated
	})
	saved.Case = check.Case{Rule: f.Check.ID, Origin: f.Origin.ID, Cause: f.Cause, Input: input}
	text, err := tree.Marshal(saved)
	inputs := map[string][]byte{caseFile: text}
	if c := decidingCall(f); c != nil {
		inputs[reviewFile] = []byte(c.Safe(c.Review))
	}
	return inputs, err
}

// secretValue is a value in one of the author's Secrets. A saved case has only the reference.
type secretValue struct {
	reference string
	value     any
}

func (j *job) secretValues() (values []secretValue) {
	for i, s := range j.webhook.Written {
		if !secrets.Is(s.Object) {
			continue
		}
		secrets.MapValues(nil, s.Object, func(path []string, value any) any {
			reference := fmt.Sprintf("[the value of %s in sample %d]", edit.Path(path), i+1)
			values = append(values, secretValue{reference, value})
			return nil
		})
	}
	slices.SortFunc(values, func(a, b secretValue) int { return cmp.Compare(a.reference, b.reference) })
	return values
}

// restoreSecrets replaces the references in the replayed case by their values.
func (j *job) restoreSecrets() {
	j.run.Replay.Input = mapSecretValues(j.run.Replay.Input, func(value any) any {
		for _, known := range j.secretValues() {
			if value == known.reference {
				return known.value
			}
		}
		return value
	})
}

// mapSecretValues returns a copy of an input with other values, if it is a Secret.
func mapSecretValues(in check.Input, replace func(value any) any) check.Input {
	if in.Sample == nil || !secrets.Is(in.Sample.Object) {
		return in
	}
	atPath := func(_ []string, value any) any { return replace(value) }
	in.Sample, in.Edits = new(*in.Sample), slices.Clone(in.Edits)
	in.Sample.Object = secrets.MapValues(nil, in.Sample.Object, atPath).(check.Object)
	for i, e := range in.Edits {
		in.Edits[i].Value = secrets.MapValues(e.Path, e.Value, atPath)
	}
	return in
}

// readCase reads the case in the bundle of a finding.
func readCase(dir string) (*savedCase, error) {
	path := filepath.Join(dir, caseFile)
	data, err := manifest.ReadFile(path)
	if err != nil {
		return nil, err
	}
	root, problems := tree.Parse(path, data)
	if err := problems.Err(); err != nil {
		return nil, err
	}
	saved := &savedCase{}
	data, _ = json.Marshal(root.Any()) // no error for decoded JSON
	mistakes, err := kjson.UnmarshalStrict(data, saved)
	if err := errors.Join(append(mistakes, err)...); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for _, id := range []string{saved.Rule, saved.Origin} {
		if !isRule(id) {
			return nil, fmt.Errorf("%s: unknown rule %q: %s", path, id, listRules)
		}
	}
	needsInput := func(c *check.Check) bool { return c.ID == saved.Origin && c.Scope != check.Once }
	if s := saved.Input.Sample; (s == nil || s.Object == nil) && slices.ContainsFunc(checks(), needsInput) {
		return nil, fmt.Errorf("%s: input.sample.object is missing: %s needs an object", path, saved.Origin)
	}
	return saved, nil
}
