package preflight

import (
	"fmt"
	"go/token"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// This file finds the field of a finding, and the file in which it is written.

// locator finds the file and line that a finding is about. It caches the directories of charts.
type locator struct {
	options Options
	// charts maps the name of a chart to the directories that contain such a chart. It is nil until
	// first use.
	charts map[string][]string
}

// locate returns the position that the user must edit to fix a finding. If a tool generated the
// object, generated names a related place, such as the kustomization or the line in Helm's output.
func (l *locator) locate(o manifest.Object, f finding) (at manifest.Position, generated string) {
	at = o.Position
	if path := fieldOf(o, f); path != nil || source.Kustomization(o) != "" {
		at = source.Locate(o, path...)
	}
	switch {
	case o.Origin == nil || o.Origin.File() == at.File:
		return at, ""
	case isFromHelm(o) && (at.IsGenerated() || l.directoryOf(chartOf(o)) != ""):
		return l.locateTemplate(o, at)
	}
	return at, o.Origin.File()
}

// locateTemplate is like locate for the output of Helm. If the template is not a file on disk, as
// in a packaged subchart, it returns the position of Chart.yaml.
func (l *locator) locateTemplate(
	o manifest.Object, rendered manifest.Position,
) (at manifest.Position, generated string) {
	generated = manifest.Position{File: rendered.File, Line: rendered.Line}.String()
	template, dir := source.Template(o), l.directoryOf(chartOf(o))
	if dir == "" {
		return manifest.Position{File: template}, generated
	}
	file := filepath.Join(dir, strings.TrimPrefix(template, chartOf(o)))
	if _, err := l.options.Sandbox.Stat(file); err != nil {
		return manifest.Position{File: filepath.Join(dir, "Chart.yaml")}, template + ", " + generated
	}
	return manifest.Position{File: file}, generated
}

// directoryOf returns the directory of the chart with this name, or "" if there is not exactly one.
// Options.Charts takes precedence over charts near the working directory.
func (l *locator) directoryOf(chart string) string {
	if l.charts == nil {
		var nearby []string
		for _, pattern := range []string{"Chart.yaml", "*/Chart.yaml", "*/*/Chart.yaml"} {
			files, _ := filepath.Glob(pattern) // the pattern is valid
			for _, file := range files {
				nearby = append(nearby, filepath.Dir(file))
			}
		}
		l.charts = l.byChartName(nearby)
		maps.Copy(l.charts, l.byChartName(l.options.Charts))
	}
	if len(l.charts[chart]) != 1 {
		return ""
	}
	return l.charts[chart][0]
}

func (l *locator) byChartName(directories []string) map[string][]string {
	byName := map[string][]string{}
	for _, dir := range directories {
		if name, err := l.options.chartName(dir); err == nil {
			byName[name] = append(byName[name], dir)
		}
	}
	return byName
}

var (
	// fieldPath matches a path as API servers write it in their messages, or a name in quotes.
	fieldPath = regexp.MustCompile(`"\w+"|\.\w+:|\w+(\.[\w-]+|\[[^\]]*\])+`)
	// itemKey matches a key by which server-side apply names an item, such as name="web".
	itemKey = regexp.MustCompile(`(\w+)="?([^",\]]*)`)
)

// fieldOf returns the path of the field that a finding is about, or nil. If f.field is empty, as
// for a decoding error, it searches the message for the longest path that exists in the object.
func fieldOf(o manifest.Object, f finding) (longest []string) {
	texts := []string{f.field}
	if f.field == "" {
		texts = fieldPath.FindAllString(f.message, -1)
	}
	var start []string // paths in the errors for a pod are relative to the pod template
	if f.rule == rulePods {
		start, _ = workloads.TemplatePath(o.ID().GroupKind)
	}
	for _, text := range texts {
		steps := manifest.SplitField(strings.Trim(text, `":`))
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

// follow returns the longest prefix of a path that exists in value. It also accepts the paths in
// JSON decoding errors, which omit list indexes and include the names of Go types.
func follow(value any, steps []string) []string {
	if len(steps) == 0 {
		return nil
	}
	if items, isList := value.([]any); isList {
		return followItems(items, steps)
	}
	fields, _ := value.(map[string]any)
	name := steps[0]
	if inner, exists := fields[name]; exists {
		return append([]string{name}, follow(inner, steps[1:])...)
	}
	if token.IsExported(name) {
		return follow(value, steps[1:])
	}
	return nil
}

// followItems is like follow for a list. Without an index or a key, it takes the first item that
// has the field.
func followItems(items []any, steps []string) []string {
	name := steps[0]
	for i, item := range items {
		index := strconv.Itoa(i)
		if name == index || hasKeys(item, name) {
			return append([]string{index}, follow(item, steps[1:])...)
		}
		if rest := follow(item, steps); rest != nil {
			return append([]string{index}, rest...)
		}
	}
	return nil
}

// hasKeys reports whether a list item matches the first key in text, which identifies an item as
// server-side apply does, such as containerPort=80,protocol="TCP".
func hasKeys(item any, text string) bool {
	key := itemKey.FindStringSubmatch(text)
	return key != nil && fmt.Sprint(edit.Path{key[1]}.Get(item)) == key[2]
}
