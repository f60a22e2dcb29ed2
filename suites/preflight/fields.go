package preflight

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// This file finds the field of a finding, and the file in which it is written.

// locate returns the place to change for a finding, and what was generated from it.
func (j *job) locate(o manifest.Object, f finding) (at manifest.Position, source string) {
	var start []any
	if template, _ := workloads.TemplatePath(o.ID().GroupKind); f.rule == rulePods {
		for _, name := range template {
			start = append(start, name)
		}
	}
	path := fieldIn(cmp.Or(f.field, f.message), o.Object, start)
	at = o.Position
	if path != nil || o.Kustomization != "" {
		at = o.Origin(path...)
	}
	if isFromHelm(o) && (at.IsGenerated() || j.chartsOf(o) != nil) {
		return j.locateTemplate(o, at)
	}
	if at.File == o.Kustomization {
		return at, ""
	}
	return at, cmp.Or(o.Template, o.Kustomization)
}

// locateTemplate is like locate for the output of Helm. A template in an archive has the position of the chart.
func (j *job) locateTemplate(o manifest.Object, rendered manifest.Position) (at manifest.Position, source string) {
	source = manifest.Position{File: rendered.File, Line: rendered.Line}.String()
	directories := j.chartsOf(o)
	for _, dir := range directories {
		file := filepath.Join(dir, strings.TrimPrefix(o.Template, chartOf(o)))
		if _, err := j.Sandbox.Stat(file); err == nil {
			return manifest.Position{File: file}, source
		}
	}
	if directories == nil {
		return manifest.Position{File: o.Template}, source
	}
	return manifest.Position{File: filepath.Join(directories[0], "Chart.yaml")}, o.Template + ", " + source
}

// chartsOf returns the directories of the charts with the name of that whose output has an object.
func (j *job) chartsOf(o manifest.Object) []string {
	if j.charts != nil {
		return j.charts[chartOf(o)]
	}
	j.charts = map[string][]string{}
	directories := slices.Clone(j.Charts)
	for _, pattern := range []string{"Chart.yaml", "*/Chart.yaml", "*/*/Chart.yaml"} {
		files, _ := filepath.Glob(pattern) // the pattern is valid
		for _, file := range files {
			directories = append(directories, filepath.Dir(file))
		}
	}
	for _, dir := range directories {
		if name, err := j.chartName(dir); err == nil {
			j.charts[name] = append(j.charts[name], dir)
		}
	}
	return j.charts[chartOf(o)]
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
	fieldPath = regexp.MustCompile(`^\w+$|"\w+"|\.\w+:|\w+(\.[\w-]+|\[[^\]]*\])+`)
	pathStep  = regexp.MustCompile(`[\w-]+|\[[^\]]*\]`)
	// itemKey matches a key by which server-side apply names an item, such as name="web".
	itemKey = regexp.MustCompile(`(\w+)="?([^",\]]*)`)
)

// fieldIn returns the longest path in a message that an object has, or nil. Paths begin at the top of the object, or
// at start.
func fieldIn(message string, object map[string]any, start []any) (longest []any) {
	for _, text := range fieldPath.FindAllString(message, -1) {
		steps := pathStep.FindAllString(text, -1)
		if unicode.IsUpper(rune(text[0])) { // the decoder begins with the name of a Go type
			steps = steps[1:]
		}
		for _, from := range [][]any{start, nil} {
			var value any = object
			for _, name := range from {
				value = generate.Path{name.(string)}.Get(value)
			}
			if path := follow(value, steps); len(path) > 0 && len(from)+len(path) > len(longest) {
				longest = slices.Concat(from, path)
			}
		}
	}
	return longest
}

// follow returns the part of a path that a value has. The path may lack the indexes of lists, and may have the
// names of embedded Go types.
func follow(value any, steps []string) []any {
	if len(steps) == 0 {
		return nil
	}
	name := strings.Trim(steps[0], "[]")
	switch value := value.(type) {
	case map[string]any:
		if inner, exists := value[name]; exists {
			return append([]any{name}, follow(inner, steps[1:])...)
		}
		if name != "" && unicode.IsUpper(rune(name[0])) {
			return follow(value, steps[1:])
		}
	case []any:
		for i, item := range value {
			if name == strconv.Itoa(i) || hasKeys(item, name) {
				return append([]any{i}, follow(item, steps[1:])...)
			}
			if rest := follow(item, steps); name == steps[0] && rest != nil {
				return append([]any{i}, rest...)
			}
		}
	}
	return nil
}

// hasKeys reports whether an item has the first of the keys in a text.
func hasKeys(item any, text string) bool {
	key := itemKey.FindStringSubmatch(text)
	return key != nil && fmt.Sprint(generate.Path{key[1]}.Get(item)) == key[2]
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
	for _, change := range generate.Diff(nil, old.Unstructured.Object, s.Unstructured.Object) {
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
