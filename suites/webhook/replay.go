package webhook

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
)

// This file saves findings for gatehouse replay, and reads them again.

// The inputs in the bundle of a finding.
const (
	caseFile   = "case.yaml"
	reviewFile = "review.json"
)

// maxSaved is the largest number of saved findings of a rule.
const maxSaved = 20

// save writes a bundle for each confirmed failure and warning that the baseline does not accept.
func (j *job) save(result *reports.Result) (err error) {
	root, counts := j.Failures, map[string]int{}
	for i, finding := range result.Findings {
		f, isConfirmed := j.cases[finding.Key]
		if !j.SaveFindings || !isConfirmed || finding.Accepted != "" || counts[finding.Rule] == maxSaved {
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
	config, err := filepath.Abs(j.webhook.Config.Path)
	if err != nil {
		return nil, err
	}
	input := mapSecretValues(f.Input, func(value any) any {
		for _, known := range j.secretValues() {
			if reflect.DeepEqual(known.value, value) {
				return known.reference
			}
		}
		return value // it is generated
	})
	text, err := yaml.Marshal(check.Case{Config: config, Rule: f.Check.ID, Origin: f.Origin.ID, Cause: f.Cause,
		Input: input})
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
			reference := fmt.Sprintf("[the value of %s in sample %d]", generate.Path(path), i+1)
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
	for i, edit := range in.Edits {
		in.Edits[i].Value = secrets.MapValues(edit.Path, edit.Value, atPath)
	}
	return in
}

// readCase reads the case in the bundle of a finding.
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
