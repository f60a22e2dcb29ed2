package casetext

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	jsonyaml "sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file changes single places in the text of a table. It copies all other lines, because an encoder
// would drop comments and empty lines.

// Document is the text of a table, in which each line ends with a newline.
//
// A generated case with a message has a checksum of its content in a comment. If that still fits, no
// person has changed the case.
type Document string

const checksumPrefix = "# init: "

// Entry is a case of a Document.
type Entry struct {
	// Name is "" for a case without a name.
	Name string
	// Checksum is the comment for the current content of the case.
	Checksum string
	// MessageField is the field of expect that has the text of a denial or of a warning, or "". Message
	// is that text.
	MessageField, Message string

	index int
	node  *yaml.Node
}

// parse returns the root of the document and its list of cases.
func (d Document) parse() (root, cases *yaml.Node, _ error) {
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(d), &document); err != nil {
		return nil, nil, err
	}
	if !document.IsZero() {
		root = document.Content[0]
	}
	cases = fieldOf(root, "cases")
	if cases == nil || cases.Kind != yaml.SequenceNode {
		return nil, nil, errors.New("the table has no list of cases")
	}
	return root, cases, nil
}

// fieldOf returns the value of a field in a mapping, or nil.
func fieldOf(mapping *yaml.Node, name string) *yaml.Node {
	for i := 0; mapping != nil && mapping.Kind == yaml.MappingNode && i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == name {
			return mapping.Content[i+1]
		}
	}
	return nil
}

// content returns the value of the document, or nil if it is invalid.
func (d Document) content() (value object) {
	_ = jsonyaml.Unmarshal([]byte(d), &value) // nil after an error
	return value
}

// Entries returns the cases. An invalid document has no cases.
func (d Document) Entries() (entries []Entry) {
	_, cases, err := d.parse()
	if err != nil {
		return nil
	}
	content := d.content()
	for i, node := range cases.Content {
		value, _ := edit.Get(content, "cases", edit.Index(i)).(object)
		data, _ := json.Marshal(value) // no error for what was JSON
		entry := Entry{Checksum: fmt.Sprintf(checksumPrefix+"%.4x", sha256.Sum256(data)), index: i, node: node}
		entry.Name, _ = value["name"].(string)
		for _, field := range []string{"denied", "warned"} {
			if message, _ := edit.Get(value, "expect", field).(string); message != "" {
				entry.MessageField, entry.Message = field, message
			}
		}
		entries = append(entries, entry)
	}
	return entries
}

// IsGenerated reports whether a case still has the content that Gatehouse has written.
func (d Document) IsGenerated(e Entry) bool { return strings.Contains(string(d), e.Checksum) }

// WithChecksums adds its checksum to each case with a message.
func (d Document) WithChecksums() Document {
	lines := strings.Split(string(d), "\n")
	for _, e := range d.Entries() {
		if e.Message != "" && !d.IsGenerated(e) {
			lines[e.node.Line-1] += " " + e.Checksum
		}
	}
	if marked := Document(strings.Join(lines, "\n")); reflect.DeepEqual(marked.content(), d.content()) {
		return marked
	}
	return d // a line ends inside a text
}

// WithMessage replaces the message of a generated case, and its checksum. It returns false if that would
// change anything else, as it would for a message with an anchor.
func (d Document) WithMessage(e Entry, message string) (_ Document, isReplaced bool) {
	e = d.Entries()[e.index] // an earlier change may have moved it
	old := fieldOf(fieldOf(e.node, "expect"), e.MessageField)
	if old == nil {
		return d, false
	}
	scalar := &yaml.Node{Kind: yaml.ScalarNode, Style: yaml.SingleQuotedStyle, Value: message}
	if strings.Contains(message, "\n") {
		scalar.Style = yaml.DoubleQuotedStyle
	}
	if old.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 { // its comment is inside the text that goes
		scalar.LineComment = old.LineComment
	}
	quoted, _ := yaml.Marshal(scalar) // no error for a string
	want := edit.With(d.content(), message, "cases", edit.Index(e.index), "expect", e.MessageField)
	// The parser knows only where a value begins. It ends at the first place that gives the right result.
	start, limit := d.offsetOf(old), len(d)
	if all := d.Entries(); e.index+1 < len(all) {
		limit = d.offsetOf(all[e.index+1].node)
	}
	for end := start + 1; end < limit; end++ {
		isComment := strings.HasPrefix(string(d[end:]), " #") || strings.HasPrefix(string(d[end:]), "\t#")
		if !isComment && !strings.ContainsRune("\n,}", rune(d[end])) {
			continue
		}
		changed := d[:start] + Document(strings.TrimSpace(string(quoted))) + d[end:]
		if reflect.DeepEqual(changed.content(), want) {
			return Document(strings.Replace(string(changed), e.Checksum, changed.Entries()[e.index].Checksum, 1)), true
		}
	}
	return d, false
}

// offsetOf returns the number of bytes before a node.
func (d Document) offsetOf(n *yaml.Node) int {
	lines := slices.Collect(strings.Lines(string(d)))
	line := []rune(lines[n.Line-1])
	return len(strings.Join(lines[:n.Line-1], "")) + len(string(line[:min(n.Column-1, len(line))]))
}

// WithCases appends cases, which are the text of a list that is not indented.
func (d Document) WithCases(text string) (Document, error) {
	root, cases, err := d.parse()
	if err != nil {
		return d, err
	}
	lines := slices.Collect(strings.Lines(string(d)))
	end := len(lines)
	if next := slices.Index(root.Content, cases) + 1; next < len(root.Content) {
		end = root.Content[next].Line - 1
		for end > 0 && strings.HasPrefix(lines[end-1], "#") { // the comment of the next field
			end--
		}
	}
	var added []string
	for line := range strings.Lines(text) {
		added = append(added, strings.Repeat(" ", cases.Column-1)+line)
	}
	longer := Document(strings.Join(slices.Insert(lines, end, added...), ""))
	if len(longer.Entries()) != len(cases.Content)+len(Document("cases:\n"+text).Entries()) {
		return d, errors.New("cannot add a case: write the list of cases last, and begin each case with a dash")
	}
	return longer, nil
}
