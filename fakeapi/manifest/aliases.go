package manifest

import (
	"bytes"
	"fmt"
	"regexp"

	"go.yaml.in/yaml/v3"
)

// AliasError describes an alias that cannot be expanded.
type AliasError struct {
	// Line and Column are the position of the alias, counted from 1.
	Line, Column int
	Message      string
}

func (e *AliasError) Error() string { return fmt.Sprintf("%d:%d: %s", e.Line, e.Column, e.Message) }

// Aliases adds up the sizes of the values that the YAML aliases of one file stand for. A few nested
// aliases can stand for billions of values. YAML libraries limit at most the number of these values,
// not their size. The zero value is ready to use.
type Aliases struct {
	// InStrings also counts the aliases in strings that contain YAML, such as the patches of a
	// kustomization.
	InStrings bool

	size int
	open map[*yaml.Node]bool // the anchored nodes that are being read through an alias
}

// CheckYAML returns an error if the aliases of a file stand for more than MaxExpansion bytes.
func CheckYAML(file string, data []byte) error {
	if err := new(Aliases).AddText(data); err != nil {
		return fmt.Errorf("%s:%w", file, err)
	}
	return nil
}

var anchor = regexp.MustCompile(`&[\w\x00-]`) // \x00 is for UTF-16

// AddText calls Add for each document of a text. It ignores syntax errors, which the caller finds when
// it decodes the text.
func (a *Aliases) AddText(data []byte) *AliasError {
	if !bytes.Contains(data, []byte("*")) || !anchor.Match(data) {
		return nil // most files need not be parsed twice
	}
	for decoder := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var document yaml.Node
		if decoder.Decode(&document) != nil {
			return nil
		}
		if err := a.Add(&document); err != nil {
			return err
		}
	}
}

// Add adds the expanded size of each alias in n to the total. It returns an error if the total
// exceeds MaxExpansion, or if an anchored value contains an alias of itself.
func (a *Aliases) Add(n *yaml.Node) *AliasError { return a.add(n, nil) }

// add implements Add. outer is the outermost alias that led to n, or nil. Only nodes that are
// reached through an alias count toward the total.
func (a *Aliases) add(n, outer *yaml.Node) *AliasError {
	if outer != nil {
		if a.size += ValueSize + len(n.Value); a.size > MaxExpansion {
			return &AliasError{outer.Line, outer.Column, fmt.Sprintf("alias *%s: the aliases of this file expand to "+
				"more than %d MiB: use fewer aliases, or smaller values", outer.Value, MaxExpansion>>20)}
		}
	}
	switch {
	case n.Kind == yaml.AliasNode && a.open[n.Alias]:
		return &AliasError{n.Line, n.Column, "alias *" + n.Value + " is used inside the value that it stands for"}
	case n.Kind == yaml.AliasNode:
		if a.open == nil {
			a.open = map[*yaml.Node]bool{}
		}
		a.open[n.Alias] = true
		defer delete(a.open, n.Alias)
		if outer == nil {
			outer = n
		}
		return a.add(n.Alias, outer)
	case n.Kind == yaml.ScalarNode && a.InStrings:
		inner := Aliases{size: a.size}
		if err := inner.AddText([]byte(n.Value)); err != nil {
			return &AliasError{n.Line, n.Column, err.Message}
		}
		a.size = inner.size
	}
	for _, child := range n.Content {
		if err := a.add(child, outer); err != nil {
			return err
		}
	}
	return nil
}
