package source

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// describe returns a general description of an error message of kustomize. It does not quote the
// message, which could contain the value of a Secret.
func describe(text string) string {
	for _, known := range []struct{ pattern, message string }{
		{`kustomize crashed`, "kustomize crashed"},
		{`cycle detected`, "kustomizations include each other"},
		{`loading KV pairs|illegally repeats`, "a generator is invalid: want KEY=VALUE, and each key once"},
		{`already registered id|behavior must be merge|ID conflict`, "two objects have the same kind and name"},
		{`cannot merge or replace`, "a generator changes an object that does not exist"},
		{`no (matches for|resource matches)|unique target`, "the target of a patch matches no object"},
		{`unable to parse SM or JSON|must specify a target`, "a patch is invalid, or has no target"},
		{`operation does not apply|Unable to (remove|access)|test failed`, "a JSON patch does not fit its object"},
		{`missing (kind|metadata|Resource metadata)`, "an object lacks its kind or its name"},
		{`(invalid|unsupported) (map key|type)|cannot decode`, "a value that begins with { or ! needs quotes"},
		{`already (defined|set)`, "a key is repeated"},
		{`unknown field`, "a field is unknown"},
		{`cannot unmarshal|wrong node kind`, "a field has the wrong type"},
		{`replacement`, "a replacement does not fit its source or its target"},
	} {
		if regexp.MustCompile(known.pattern).MatchString(text) {
			return known.message
		}
	}
	return "the build fails"
}

// wrongPath matches kustomize's errors for a path of the wrong kind, such as a directory where a
// file is needed.
var wrongPath = regexp.MustCompile(`unable to find one of .* in directory '[^']*'|` +
	`'[^'\n]*'( must resolve to a file\W*$| cannot be absolute)|components: .*: file is not directory`)

// loadRestriction matches kustomize's error for a file outside the directory of its kustomization.
// That error has no Go type to test for.
var loadRestriction = regexp.MustCompile(`security; file '(.*?)' is not in or below`)

// restrictedFile returns the file that an error about kustomize's load restrictions names, or ""
// for any other error.
func restrictedFile(err error) string {
	if match := loadRestriction.FindStringSubmatch(fmt.Sprint(err)); match != nil {
		return match[1]
	}
	return ""
}

// unknownField matches the error for a field that a kustomization cannot have.
var unknownField = regexp.MustCompile(`invalid Kustomization: json: unknown field "(.*?)"`)

// explain returns the position, which may be zero, and the message for the error of a build.
// Kustomize's messages can quote the content of files. So explain returns the whole message only if
// all files of the build can be parsed, and none of them may contain a Secret.
func (f *buildFiles) explain(directory string, err error) (at manifest.Position, message string) {
	text, isPublic := err.Error(), true
	for _, file := range f.kustomizations {
		if strings.Contains(text, "'"+filepath.Dir(file)+"'") {
			at.File = file
		}
	}
	for _, pathError := range f.pathErrors {
		if strings.Contains(text, pathError.Error()) {
			return at, pathError.Error()
		}
	}
	if aboutPath := wrongPath.FindString(text); aboutPath != "" {
		return at, aboutPath
	}
	if match := unknownField.FindStringSubmatch(text); match != nil {
		at.File = f.kustomizations[len(f.kustomizations)-1]
		data, _ := f.sandbox.ReadFile(at.File) // the build has read it
		if before, _, isFound := strings.Cut(string(data), match[1]+":"); isFound {
			at.Line = strings.Count(before, "\n") + 1
		}
	}
	for _, file := range slices.Backward(f.read) {
		data, readErr := f.sandbox.ReadFile(file)
		var content inspection
		content.addText(string(data), 0)
		isBlamed := IsKustomization(file) || strings.Contains(text, filepath.Base(file)) // others may be only data
		if content.syntaxError != "" && aboutSyntax.MatchString(text) && isBlamed {
			return manifest.Position{File: file, Line: content.line}, content.syntaxError
		}
		isPublic = isPublic && readErr == nil && content.syntaxError == "" && !content.mayHaveSecret
	}
	if isPublic {
		return at, text
	}
	return at, fmt.Sprintf("%s (the message of kustomize could show a Secret; to see it, run: kustomize build %s)",
		describe(text), argument(directory))
}

// chartGenerator is the kind of the built-in plugin that starts Helm.
const chartGenerator = "HelmChartInflationGenerator"

// isAboutChartGenerator reports whether a build failed because it uses a
// HelmChartInflationGenerator. The error has no Go type, so its text must name that kind, and a
// file of the build must contain it. Such a file alone proves nothing: it may be data for a
// ConfigMap.
func (f *buildFiles) isAboutChartGenerator(err error) bool {
	return strings.Contains(err.Error(), chartGenerator) && slices.ContainsFunc(f.read, func(file string) bool {
		data, _ := f.sandbox.ReadFile(file) // the build has read it
		var content inspection
		content.addText(string(data), 0)
		return content.hasChartGenerator
	})
}

// aboutSyntax matches kustomize's errors for invalid YAML.
var aboutSyntax = regexp.MustCompile(`\byaml: |unable to parse`)

// inspection holds the results of scanning one file of a build, including the inline YAML of its
// patches and generators.
type inspection struct {
	mayHaveSecret     bool
	hasChartGenerator bool
	// syntaxError describes the first syntax error, which is at line.
	syntaxError string
	line        int
}

// addText scans YAML: a whole file, or inline YAML within it. linesBefore is the number of lines in
// the file before the text.
func (in *inspection) addText(text string, linesBefore int) {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for in.syntaxError == "" {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			line, problem := manifest.DescribeSyntax(text, err)
			in.line, in.syntaxError = linesBefore+line, problem
			return
		}
		root := document.Content[0]
		in.mayHaveSecret = in.mayHaveSecret || mayHoldValues(root)
		in.addNode(root, "", linesBefore)
	}
}

// inlineFields are the fields of kustomize whose values or items can be YAML in a string.
var inlineFields = []string{
	"patch", "patches", "patchesStrategicMerge", "paths", "jsonOp", "generators", "transformers", "validators",
	"resources", "components", "bases",
}

// addNode inspects the value of a field, or one of its items.
func (in *inspection) addNode(n *yaml.Node, field string, linesBefore int) {
	n = cmp.Or(n.Alias, n)
	in.mayHaveSecret = in.mayHaveSecret || pointsToSecret.MatchString(field+": "+n.Value)
	in.hasChartGenerator = in.hasChartGenerator || (field == "kind" && n.Value == chartGenerator)
	if isInline(n.Value) && slices.Contains(inlineFields, field) {
		if n.Style != yaml.LiteralStyle { // its text begins in the same line
			linesBefore--
		}
		in.addText(n.Value, linesBefore+n.Line)
	}
	for i, inner := range n.Content {
		if n.Kind == yaml.SequenceNode {
			in.addNode(inner, field, linesBefore)
		} else if i%2 == 1 {
			in.addNode(inner, n.Content[i-1].Value, linesBefore)
		}
	}
}

// pointsToSecret matches a "FIELD: VALUE" pair that suggests that a file contains a Secret, a
// secretGenerator, or a patch for a Secret.
var pointsToSecret = regexp.MustCompile(
	`(?i)^(kind: Secret(List|Generator)?$|secretGenerator|stringData|path: /?(string)?data\b)`)

// mayHoldValues reports whether a YAML document may contain the values of a Secret: it is plain
// text, such as an env file, or it has the field data or literals and is not for a ConfigMap.
func mayHoldValues(root *yaml.Node) bool {
	isForConfigMap, hasData := false, false
	for i := 1; i < len(root.Content); i += 2 {
		key, value := root.Content[i-1].Value, root.Content[i].Value
		isForConfigMap = isForConfigMap || (key == "kind" && strings.HasPrefix(value, "ConfigMap"))
		hasData = hasData || key == "data" || key == "literals"
	}
	return root.Value != "" || (hasData && !isForConfigMap)
}
