package webhook

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
	kjson "sigs.k8s.io/json"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/contract"
)

// This file saves findings for gatehouse replay, and reads them again.

// The inputs in the bundle of a finding.
const (
	caseFile   = "case.yaml"
	reviewFile = "review.json"
)

// savedFinding is the content of caseFile.
type savedFinding struct {
	// Config is the path of gatehouse.yaml. The next fields are those of Options; their paths start at Dir.
	Config         string   `json:"config,omitempty"`
	Manifests      []string `json:"manifests,omitempty"`
	Tests          []string `json:"tests,omitempty"`
	Samples        []string `json:"samples,omitempty"`
	Program        []string `json:"program,omitempty"`
	ContainerPaths bool     `json:"containerPaths,omitempty"`
	Dir            string   `json:"dir,omitempty"`
	// FailedCase is the id of a case as an absolute path. For the finding of a rule, Case is set instead.
	FailedCase string `json:"case,omitempty"`
	check.Case `json:",inline"`
}

// maxSaved is the largest number of saved findings of a rule.
const maxSaved = 20

// save writes a bundle for each cause of confirmed failures and warnings that the baseline does not accept.
func (j *job) save(result *reports.Result) (err error) {
	root, counts, causes := j.Failures, map[string]int{}, sets.New[string]()
	for i, finding := range result.Findings {
		_, isConfirmed := j.confirmed[finding.Key]
		canReplay := isConfirmed || finding.Case != ""
		isRead := finding.Accepted == "" && finding.Level != reports.LevelNote &&
			(finding.Cause == "" || !causes.Has(finding.Rule+finding.Cause))
		if !j.SaveFindings || !canReplay || !isRead || counts[finding.Rule] == maxSaved {
			continue
		}
		if root == "" {
			if root, err = os.MkdirTemp("", "gatehouse-failures-*"); err != nil {
				return err
			}
		}
		counts[finding.Rule]++
		causes.Insert(finding.Rule + finding.Cause)
		result.Findings[i].Saved = reports.Saved{Root: root, Name: fmt.Sprint(finding.Rule, "/", counts[finding.Rule])}
		if c := result.Case(finding.Case); c != nil {
			c.Saved = result.Findings[i].Saved
		}
		inputs, inputErr := j.inputsOf(finding)
		err = errors.Join(err, inputErr, output.Save(*result, result.Findings[i], inputs))
	}
	return err
}

// inputsOf returns the case of a finding, and the review for curl or a unit test.
func (j *job) inputsOf(finding reports.Finding) (map[string][]byte, error) {
	saved := savedFinding{
		Manifests: j.Manifests, Tests: j.Tests, Samples: j.Samples, Program: j.Program, ContainerPaths: j.ContainerPaths,
	}
	dir, err := filepath.Abs(j.replayed.Dir)
	if err != nil {
		return nil, err
	}
	if len(slices.Concat(j.Manifests, j.Tests, j.Samples, j.Program)) > 0 {
		saved.Dir = dir
	}
	if j.ConfigFile != "" {
		saved.Config, _ = filepath.Abs(j.ConfigFile) // it has worked above
	}
	var deciding *check.Call
	if f, isConfirmed := j.confirmed[finding.Key]; isConfirmed {
		input := mapSecretValues(f.Input, j.referenceTo)
		saved.Case = check.Case{Rule: f.Check.ID, Origin: f.Origin.ID, Cause: f.Cause, Input: input}
		deciding = decidingCall(f)
	} else {
		saved.FailedCase, _ = filepath.Abs(finding.Case)
		deciding = j.results[finding.Case].Last().Deciding()
	}
	text, err := tree.Marshal(saved)
	inputs := map[string][]byte{caseFile: text}
	if deciding != nil {
		inputs[reviewFile] = []byte(deciding.Safe(deciding.Review))
	}
	return inputs, err
}

// readSaved reads the finding that Replay names, if any, and takes over the options of its run.
func (j *job) readSaved() error {
	if j.Replay == "" {
		return nil
	}
	saved, err := readCase(j.Replay)
	if err != nil {
		return err
	}
	if len(j.Manifests) == 0 && j.ConfigFile == "" {
		j.ConfigFile, j.Manifests, j.Tests, j.Samples = saved.Config, saved.Manifests, saved.Tests, saved.Samples
		j.Program, j.ContainerPaths = saved.Program, saved.ContainerPaths
	} else {
		saved.Dir = ""
	}
	j.replayed = *saved
	return nil
}

// selectSaved selects the case or the checks of the saved finding.
func (j *job) selectSaved() error {
	saved := &j.replayed
	if saved.FailedCase != "" {
		for _, c := range j.webhook.Tables.Cases {
			if path, _ := filepath.Abs(c.ID); path == saved.FailedCase {
				j.cases = append(j.cases, c)
				return nil
			}
		}
		return fmt.Errorf("%s: the tables no longer have the case %s", j.Replay, saved.FailedCase)
	}
	saved.Input = mapSecretValues(saved.Input, j.valueOf)
	j.run.Replay = &saved.Case
	for _, c := range contract.Checks(j.webhook) {
		if c.ID == saved.Rule {
			j.selected = append(j.selected, c)
		}
		if c.ID == saved.Rule || c.ID == saved.Origin {
			j.run.Checks = append(j.run.Checks, c)
		}
	}
	return nil
}

// secretValue is a value in one of the author's Secrets. A saved case has only the reference.
type secretValue struct {
	reference string
	value     any
}

func (j *job) secretValues() (values []secretValue) {
	for i, object := range j.webhook.Objects() {
		if !secrets.Is(object) {
			continue
		}
		secrets.MapValues(nil, object, func(path []string, value any) any {
			reference := fmt.Sprintf("[the value of %s in object %d]", edit.Path(path), i+1)
			values = append(values, secretValue{reference, value})
			if text, isText := value.(string); isText && path[0] == "stringData" { // as it is stored
				encoded := base64.StdEncoding.EncodeToString([]byte(text))
				values = append(values, secretValue{reference + " in base64", encoded})
			}
			return nil
		})
	}
	slices.SortFunc(values, func(a, b secretValue) int { return cmp.Compare(a.reference, b.reference) })
	return values
}

// referenceTo returns the reference for a value in one of the author's Secrets. It keeps generated values.
func (j *job) referenceTo(value any) any {
	for _, known := range j.secretValues() {
		if reflect.DeepEqual(known.value, value) {
			return known.reference
		}
	}
	return value
}

// valueOf is the inverse of referenceTo.
func (j *job) valueOf(reference any) any {
	for _, known := range j.secretValues() {
		if reference == known.reference {
			return known.value
		}
	}
	return reference
}

// mapSecretValues returns a copy of an input with other values in its Secrets.
func mapSecretValues(in check.Input, replace func(value any) any) check.Input {
	if in.Sample == nil {
		return in
	}
	atPath := func(_ []string, value any) any { return replace(value) }
	in.Sample, in.Edits = new(*in.Sample), slices.Clone(in.Edits)
	in.Sample.Setup = slices.Clone(in.Sample.Setup)
	for i, object := range in.Sample.Setup {
		if secrets.Is(object) {
			in.Sample.Setup[i] = secrets.MapValues(nil, object, atPath).(check.Object)
		}
	}
	if !secrets.Is(in.Sample.Object) {
		return in
	}
	in.Sample.Object = secrets.MapValues(nil, in.Sample.Object, atPath).(check.Object)
	for i, e := range in.Edits {
		in.Edits[i].Value = secrets.MapValues(e.Path, e.Value, atPath)
	}
	return in
}

// readCase reads the case in the bundle of a finding.
func readCase(dir string) (*savedFinding, error) {
	path := filepath.Join(dir, caseFile)
	data, err := manifest.ReadFile(path)
	if err != nil {
		return nil, err
	}
	root, problems := tree.Parse(path, data)
	if err := problems.Err(); err != nil {
		return nil, err
	}
	saved := &savedFinding{}
	data, _ = json.Marshal(root.Any()) // no error for decoded JSON
	mistakes, err := kjson.UnmarshalStrict(data, saved)
	if err := errors.Join(append(mistakes, err)...); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if saved.FailedCase != "" {
		return saved, nil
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
