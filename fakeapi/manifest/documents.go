package manifest

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	yamlnode "go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/kustomize/api/konfig"
	"sigs.k8s.io/yaml"
)

// Parse returns the objects in the content of a file. It uses the name of the file only for
// positions.
func Parse(file string, data []byte) ([]Object, error) {
	content := parser{}.parse(file, data)
	return content.objects, content.err
}

// parser says how to read a file. The zero value is that of Parse.
type parser struct {
	// mayBeForeign allows the documents of other tools.
	mayBeForeign bool
	// isLenient allows repeated keys, as kubectl does, and skips templates.
	isLenient bool
	// omitsSchemas and variables are those of SurveyOptions.
	omitsSchemas bool
	variables    map[string]string
	// hasMoreVariables means that the cluster has further values, so that defaults may not apply.
	hasMoreVariables bool
}

// parsed is the content of a file.
type parsed struct {
	objects  []Object
	foreign  []Position
	repeated []Repetition
	err      error
}

func (p parser) parse(file string, data []byte) (content parsed) {
	documents := split(string(data))
	if p.omitsSchemas {
		omitSchemas(documents)
	}
	if err := p.substitute(documents); err != nil {
		return parsed{err: fmt.Errorf("%s: %w", file, err)}
	}
	if err := prepare(file, documents); err != nil {
		return parsed{err: err}
	}
	var problems []error
	for _, d := range documents {
		found, err := d.objects(p)
		at := d.object(nil)
		invalid := d.Invalid(fmt.Errorf("document %d: %w", at.Document, err))
		switch {
		case err == nil:
			content.objects, content.repeated = append(content.objects, found...), append(content.repeated, d.repeated...)
		case errors.Is(err, errForeign):
			content.foreign = append(content.foreign, at.Position)
		case p.isLenient && errors.Is(err, errTemplate):
			return parsed{err: &SkippedError{
				Path: file, Reason: "the file is a template",
				Remedy: "Set its variables with --var, or check the output of the tool that renders it.",
			}}
		case errors.Is(err, errTemplate): // the other documents have the same problem
			return parsed{err: invalid}
		default:
			problems = append(problems, invalid)
		}
	}
	content.err = errors.Join(problems...)
	return content
}

var (
	errTemplate = errors.New(`if this is the template of a chart, use the output of "helm template" instead`)
	errForeign  = errors.New("the document belongs to another tool")
)

// Objects returns the object of the document, or the items of a List. Its error has no position.
func (d *Document) Objects() ([]Object, error) { return d.objects(parser{}) }

func (d *Document) objects(p parser) ([]Object, error) {
	content, err := d.decode(p.isLenient)
	if err != nil {
		return nil, d.explain(d.syntaxError(err), p)
	}
	fields, _ := content.(map[string]any)
	object := d.object(fields)
	_, isText := content.(string) // no tool has such files, so it is the rest of something else
	err = checkKind(d.file, object.Unstructured)
	switch {
	case err != nil && p.mayBeForeign && !resemblesObject(content) && !isText:
		return nil, errForeign
	case err != nil:
		return nil, err
	case !object.IsList() || !strings.HasSuffix(object.GetKind(), "List"):
		if p.mayBeForeign && isConfigurationFile(object) {
			return nil, errForeign
		}
		return []Object{object}, nil
	}
	items := fields["items"].([]any)
	var objects []Object
	for i, line := range d.itemLines(len(items)) {
		fields, _ := items[i].(map[string]any)
		item := d.object(fields)
		item.Line, item.item = line, i+1
		if err := checkKind(d.file, item.Unstructured); err != nil {
			return nil, fmt.Errorf("the item at line %d: %w", line, err)
		}
		objects = append(objects, item)
	}
	return objects, nil
}

// syntaxError is the error for a document that is not YAML.
type syntaxError struct {
	line    int // in the file
	message string
}

func (e *syntaxError) Error() string { return e.message }

func (d *Document) syntaxError(err error) error {
	line, message := DescribeSyntax(d.Text, err)
	return &syntaxError{max(d.Line+line-1, d.firstContent), message}
}

// Invalid adds the position to an error of Objects.
func (d *Document) Invalid(err error) *InvalidError {
	at := Position{File: d.file, Line: d.firstContent}
	if syntax, ok := errors.AsType[*syntaxError](err); ok {
		at.Line = syntax.line
	}
	return &InvalidError{Position: at, Err: err}
}

// explain returns the error for a document that cannot be decoded.
func (d *Document) explain(err error, p parser) error {
	isTemplate := d.template == "" && isTemplate(d.Text)
	hasType := strings.Contains(d.Text, "apiVersion") || strings.Contains(d.Text, "kind")
	switch {
	case p.mayBeForeign && !hasType && filepath.Ext(d.file) == ".json": // many tools allow comments
		return errForeign
	case isTemplate:
		return fmt.Errorf("%w; %w", err, errTemplate)
	}
	return err
}

// isConfigurationFile reports whether a document with apiVersion and kind is not meant for an API server, such as
// a kubeconfig or the file of kind or Skaffold.
func isConfigurationFile(o Object) bool {
	kind := o.GroupVersionKind()
	has := func(field string) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(o.Object)), func(name string) bool {
			return strings.EqualFold(name, field)
		})
	}
	cannotBeDefined := !strings.Contains(kind.Group, ".") && !scheme.Scheme.IsGroupRegistered(kind.Group)
	return !has("spec") && (!has("metadata") || cannotBeDefined) && !isBuiltInKind(kind.Kind)
}

// resemblesObject reports whether a document that lacks apiVersion or kind is meant to be an object.
func resemblesObject(content any) bool {
	if items, isList := content.([]any); isList {
		return slices.ContainsFunc(items, resemblesObject)
	}
	fields, _ := content.(map[string]any)
	hasType := false
	for name := range fields {
		hasType = hasType || strings.EqualFold(name, "apiVersion") || strings.EqualFold(name, "kind")
	}
	return hasType && fields["metadata"] != nil
}

func (d *Document) object(fields map[string]any) Object {
	return Object{
		Unstructured: &unstructured.Unstructured{Object: fields}, Position: Position{File: d.file, Line: d.firstContent},
		Document: d.number, Template: d.template, source: d,
	}
}

// checkKind returns an error unless an object has an apiVersion and a kind.
func checkKind(file string, object *unstructured.Unstructured) error {
	switch {
	case object.GetAPIVersion() != "" && object.GetKind() != "":
		return nil
	case isKustomization(file):
		const instead = "load the output of \"kustomize build %s\" or \"kubectl kustomize\" instead"
		return fmt.Errorf("this is a kustomization, not an object: "+instead, argument(filepath.Dir(file)))
	case filepath.Base(file) == "Chart.yaml":
		return fmt.Errorf("this is a Helm chart: use the output of \"helm template %s\" instead",
			argument(filepath.Dir(file)))
	case object.GetAPIVersion() == "":
		return errors.New("not a Kubernetes object: it has no apiVersion")
	}
	return errors.New("not a Kubernetes object: it has no kind")
}

// isKustomization reports whether a file has the name of a kustomization. In these files,
// apiVersion and kind are optional.
func isKustomization(file string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), filepath.Base(file))
}

// Document is a part of a YAML file between "---" lines, for files that can contain other things than
// Kubernetes objects.
type Document struct {
	// Text is the content.
	Text string
	// Line is the number of the first line of Text in the file, from 1.
	Line int

	file   string
	number int
	// firstContent is the number of the first line that is neither blank nor a comment, or 0.
	firstContent int
	// template is the path in Helm's comment "# Source:" before the content.
	template string
	node     func() (*yamlnode.Node, error)
	// whole is the text with its schemas if Text lacks them.
	whole string
	// repeated are the keys that decode has found a second time.
	repeated []Repetition
}

// Split returns the documents of a file that have content. It uses the name of the file only for
// positions. It returns an error if the aliases of the file stand for too much; see CheckYAML.
func Split(file string, data []byte) ([]*Document, error) {
	documents := split(string(data))
	if err := prepare(file, documents); err != nil {
		return nil, err
	}
	return documents, nil
}

// prepare checks the aliases in the documents of a file, and makes them ready to be decoded.
func prepare(file string, documents []*Document) error {
	var aliases Aliases
	for _, d := range documents {
		if err := aliases.addText([]byte(d.Text)); err != nil {
			err.Line += d.Line - 1
			return fmt.Errorf("%s:%w", file, err)
		}
		d.file, d.node = file, sync.OnceValues(func() (*yamlnode.Node, error) {
			var root yamlnode.Node
			if err := yamlnode.Unmarshal([]byte(d.Text), &root); err != nil || len(root.Content) == 0 {
				return &root, err
			}
			return root.Content[0], nil
		})
	}
	return nil
}

// Node returns the syntax tree of the document. Its lines, and that of an error, count from the start of Text.
func (d *Document) Node() (*yamlnode.Node, error) { return d.node() }

// Locate is like Object.Locate, for a path in the document.
func (d *Document) Locate(path ...any) Position {
	at, err := d.node()
	if err != nil {
		return Position{File: d.file, Line: d.firstContent}
	}
	parent := at
	for _, step := range path {
		next := child(at, step)
		if next == nil {
			break
		}
		parent, at = at, next
	}
	isBlock := at.Kind == yamlnode.MappingNode && at.Style&yamlnode.FlowStyle == 0
	if i := slices.Index(parent.Content, at); i > 0 && isBlock && parent.Kind == yamlnode.MappingNode {
		at = parent.Content[i-1] // its own position is that of its first field
	}
	if at.Kind == yamlnode.ScalarNode && at.Style&(yamlnode.LiteralStyle|yamlnode.FoldedStyle) != 0 {
		return Position{File: d.file, Line: d.Line + at.Line}
	}
	return Position{File: d.file, Line: d.Line + at.Line - 1, Column: at.Column}
}

// Field returns the text of a field at the top of the document, and reports whether it has this field. The
// text of a list or a mapping is "".
func (d *Document) Field(name string) (text string, found bool) {
	if root, err := d.node(); err == nil && child(root, name) != nil {
		return child(root, name).Value, true
	}
	return "", false
}

// child returns the value of a field of a mapping or an item of a sequence, or nil if it does not
// exist.
func child(n *yamlnode.Node, step any) *yamlnode.Node {
	if n.Kind == yamlnode.AliasNode {
		n = n.Alias
	}
	switch step := step.(type) {
	case int:
		if n.Kind == yamlnode.SequenceNode && step < len(n.Content) {
			return n.Content[step]
		}
	case string:
		for i := 0; n.Kind == yamlnode.MappingNode && i+1 < len(n.Content); i += 2 {
			if n.Content[i].Value == step {
				return n.Content[i+1]
			}
		}
	}
	return nil
}

// itemLines returns the first lines of the items of a List. If the items are not a block sequence, it
// returns the line of the document for each of them.
func (d *Document) itemLines(items int) []int {
	var lines []int
	dash, number := "", d.Line
	for line := range strings.Lines(d.Text) {
		if rest := strings.TrimLeft(line, " "); dash == "" && strings.HasPrefix(rest, "- ") {
			dash = line[:len(line)-len(rest)] + "- "
		}
		if dash != "" && strings.HasPrefix(line, dash) {
			lines = append(lines, number)
		}
		number++
	}
	if len(lines) != items {
		return slices.Repeat([]int{d.firstContent}, items)
	}
	return lines
}

// decode returns the content of the document. Integers remain integers. A key may replace a merged one. If
// allowsRepeated is true, it may also replace an earlier one.
func (d *Document) decode(allowsRepeated bool) (any, error) {
	var content any
	mistakes, err := kjson.UnmarshalStrict([]byte(d.Text), &content)
	if err == nil && len(mistakes) == 0 {
		return content, nil // this is much faster than the parser for YAML
	}
	encoded, err := yaml.YAMLToJSONStrict([]byte(d.Text))
	if err != nil {
		convert := yaml.YAMLToJSON
		if root, nodeErr := d.node(); nodeErr == nil {
			d.repeated = d.repetitionsIn(root)
		}
		if len(d.repeated) > 0 && !allowsRepeated {
			convert = yaml.YAMLToJSONStrict
		}
		encoded, err = convert([]byte(d.Text))
	}
	if err == nil {
		err = kjson.UnmarshalCaseSensitivePreserveInts(encoded, &content)
	}
	return content, err
}

// Repetition is a key that a mapping already has. Its value replaces the earlier one.
type Repetition struct {
	Position
	Key string
}

func (d *Document) repetitionsIn(n *yamlnode.Node) (found []Repetition) {
	keys := map[string]bool{}
	for i, inner := range n.Content {
		if n.Kind == yamlnode.MappingNode && i%2 == 0 && inner.Kind == yamlnode.ScalarNode && inner.Tag != "!!merge" {
			if keys[inner.Value] {
				found = append(found, Repetition{Position{File: d.file, Line: d.Line + inner.Line - 1}, inner.Value})
			}
			keys[inner.Value] = true
		}
		found = append(found, d.repetitionsIn(inner)...)
	}
	return found
}

// split splits a file at its "---" lines. It leaves out documents without content.
func split(data string) []*Document {
	var (
		documents []*Document
		current   = &Document{Line: 1}
		lines     []string
	)
	finish := func(next int) {
		if current.firstContent > 0 {
			current.number = len(documents) + 1
			current.Text = strings.Join(lines, "\n") + "\n"
			documents = append(documents, current)
		}
		following := &Document{Line: next}
		if isInCRDs(current.template) { // Helm names such a file only once
			following.template = current.template
		}
		current, lines = following, nil
	}
	for i, line := range strings.Split(data, "\n") {
		number := i + 1
		if rest, separator := strings.CutPrefix(line, "---"); separator &&
			(rest == "" || strings.ContainsAny(rest[:1], " \t\r#")) {
			finish(number)
			line = "   " + rest // a document can begin on the line of the separator
		}
		if trimmed := strings.TrimSpace(line); current.firstContent == 0 && trimmed != "" &&
			!strings.HasPrefix(trimmed, "#") && !strings.HasPrefix(trimmed, "%") {
			current.firstContent = number
		}
		if template, ok := strings.CutPrefix(line, "# Source: "); ok && current.firstContent == 0 {
			current.template = strings.TrimSpace(template)
		}
		lines = append(lines, line)
	}
	finish(0)
	return documents
}
