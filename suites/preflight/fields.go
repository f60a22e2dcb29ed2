package preflight

import (
	"encoding/json"
	"fmt"
	"go/token"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// This file finds the field of a finding, and the file in which it is written.

// locate returns the place to change for a finding, and what was generated from it.
func (j *job) locate(o manifest.Object, f finding) (at manifest.Position, generated string) {
	at = o.Position
	if path := fieldOf(o, f); path != nil || source.Kustomization(o) != "" {
		at = source.Locate(o, path...)
	}
	switch {
	case o.Origin == nil || o.Origin.File() == at.File:
		return at, ""
	case isFromHelm(o) && (at.IsGenerated() || j.directoryOf(chartOf(o)) != ""):
		return j.locateTemplate(o, at)
	}
	return at, o.Origin.File()
}

// locateTemplate is like locate for the output of Helm. A template in an archive has the position of the chart.
func (j *job) locateTemplate(o manifest.Object, rendered manifest.Position) (at manifest.Position, generated string) {
	generated = manifest.Position{File: rendered.File, Line: rendered.Line}.String()
	template, dir := source.Template(o), j.directoryOf(chartOf(o))
	if dir == "" {
		return manifest.Position{File: template}, generated
	}
	file := filepath.Join(dir, strings.TrimPrefix(template, chartOf(o)))
	if _, err := j.Sandbox.Stat(file); err != nil {
		return manifest.Position{File: filepath.Join(dir, "Chart.yaml")}, template + ", " + generated
	}
	return manifest.Position{File: file}, generated
}

// directoryOf returns the directory of the only chart with a name, or "". Options.Charts come first.
func (j *job) directoryOf(chart string) string {
	if j.charts == nil {
		var nearby []string
		for _, pattern := range []string{"Chart.yaml", "*/Chart.yaml", "*/*/Chart.yaml"} {
			files, _ := filepath.Glob(pattern) // the pattern is valid
			for _, file := range files {
				nearby = append(nearby, filepath.Dir(file))
			}
		}
		j.charts = j.byChartName(nearby)
		maps.Copy(j.charts, j.byChartName(j.Charts))
	}
	if len(j.charts[chart]) != 1 {
		return ""
	}
	return j.charts[chart][0]
}

func (j *job) byChartName(directories []string) map[string][]string {
	byName := map[string][]string{}
	for _, dir := range directories {
		if name, err := j.chartName(dir); err == nil {
			byName[name] = append(byName[name], dir)
		}
	}
	return byName
}

// chartName returns the name of the chart in a directory.
func (o Options) chartName(dir string) (string, error) {
	file := filepath.Join(dir, "Chart.yaml")
	data, err := o.Sandbox.ReadFile(file)
	if err == nil {
		err = manifest.CheckYAML(file, data)
	}
	var chart struct{ Name string }
	if err == nil && yaml.Unmarshal(data, &chart) != nil {
		err = fmt.Errorf("%s is not valid YAML", file)
	}
	return chart.Name, err
}

var (
	// fieldPath matches a path as API servers write it in their messages, or a name in quotes.
	fieldPath = regexp.MustCompile(`"\w+"|\.\w+:|\w+(\.[\w-]+|\[[^\]]*\])+`)
	pathStep  = regexp.MustCompile(`[\w-]+|\[[^\]]*\]`)
	// itemKey matches a key by which server-side apply names an item, such as name="web".
	itemKey = regexp.MustCompile(`(\w+)="?([^",\]]*)`)
)

// fieldOf returns the path of the field in an object that a finding is about, or nil. Only an error without
// causes, such as that of a decoder, needs a search in its message.
func fieldOf(o manifest.Object, f finding) (longest []string) {
	texts := []string{f.field}
	if f.field == "" {
		texts = fieldPath.FindAllString(f.message, -1)
	}
	var start []string // the errors for pods name the fields of the template
	if f.rule == rulePods {
		start, _ = workloads.TemplatePath(o.ID().GroupKind)
	}
	for _, text := range texts {
		steps := pathStep.FindAllString(text, -1)
		path := follow(o.Object, slices.Concat(start, steps))
		if len(path) <= len(start) {
			path = follow(o.Object, steps)
		}
		if len(path) > len(longest) {
			longest = path
		}
	}
	return longest
}

// follow returns the part of a path that a value has. In the errors of a decoder, the path lacks the indexes of
// lists, and has the names of Go types.
func follow(value any, steps []string) []string {
	if len(steps) == 0 {
		return nil
	}
	if items, isList := value.([]any); isList {
		return followItems(items, steps)
	}
	fields, _ := value.(map[string]any)
	name := strings.Trim(steps[0], "[]")
	if inner, exists := fields[name]; exists {
		return append([]string{name}, follow(inner, steps[1:])...)
	}
	if token.IsExported(name) {
		return follow(value, steps[1:])
	}
	return nil
}

// followItems is like follow for a list. Without an index or a key, it takes the first item that has the field.
func followItems(items []any, steps []string) []string {
	name := strings.Trim(steps[0], "[]")
	for i, item := range items {
		index := strconv.Itoa(i)
		if name == index || hasKeys(item, name) {
			return append([]string{index}, follow(item, steps[1:])...)
		}
		if rest := follow(item, steps); name == steps[0] && rest != nil {
			return append([]string{index}, rest...)
		}
	}
	return nil
}

// hasKeys reports whether an item has the first of the keys in a text.
func hasKeys(item any, text string) bool {
	key := itemKey.FindStringSubmatch(text)
	return key != nil && fmt.Sprint(edit.Path{key[1]}.Get(item)) == key[2]
}

// describeProblem returns the message of a problem with a field, without a long value. For an update, it says what
// changes in the field instead.
func (c *checker) describeProblem(s *submission, rule string, p problem) string {
	const maxValue, maxChanges = 100, 3
	message, _, _ := strings.Cut(p.message, "\n") // a diff may follow
	var value json.RawMessage
	_, rest, _ := strings.Cut(message, ": ")
	_ = json.NewDecoder(strings.NewReader(rest)).Decode(&value) // not each message has a value
	detail, hasValue := strings.CutPrefix(rest, string(value)+": ")
	changes := c.changesIn(s, p)
	if rule != ruleObjects {
		changes = nil
	}
	if hasValue && (len(value) > maxValue || changes != nil) {
		message = detail
	}
	if changes == nil {
		return message
	}
	return message + " (" + reports.Some(changes, maxChanges) + ")"
}

// changesIn describes how the field of a problem differs from that in the old manifest.
func (c *checker) changesIn(s *submission, p problem) (changes []string) {
	old := c.replaced[s.ID()]
	if old == nil || old.GetUID() != "" || secrets.Is(old.Unstructured.Object) { // an API server has added defaults
		return nil
	}
	var others []string
	for _, change := range c.redactor.Diff(nil, old.Unstructured.Object, s.Unstructured.Object) {
		inside, isInside := strings.CutPrefix(change.Path.String()+".", p.cause)
		if !isInside || !strings.ContainsAny(inside[:min(1, len(inside))], ".[") {
			continue
		}
		// Some messages list the fields that may change.
		if name := pathStep.FindString(inside); name != "" && strings.Contains(p.message, "'"+name+"'") {
			others = append(others, change.String())
		} else {
			changes = append(changes, change.String())
		}
	}
	if changes == nil {
		return others
	}
	return changes
}
