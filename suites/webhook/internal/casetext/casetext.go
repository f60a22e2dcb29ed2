// Package casetext formats requests as YAML cases that users can put into their tables. Start
// reading at [Context.Case].
package casetext

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

type object = edit.Object

// Field is a field of a table or of a case.
type Field struct {
	Name  string
	Value any
}

// Context holds the information, besides the request itself, that is needed to write a request as a
// case.
type Context struct {
	// Namespace is the Namespace in which the request was made. Each case runs in a new namespace,
	// so the text has only its labels and annotations, and ${namespace} in place of its name.
	Namespace object
	// Setup are objects that a case must create.
	Setup []object
	// FileOf, if not nil, returns the file reference that a table can use in place of an object,
	// such as "pods.yaml#web", or "" if there is none.
	FileOf func(object) string
	// Base is the sample from which the created object was derived, or nil. If Base is in a file,
	// the case names that file and adds a merge patch.
	Base object
	// Resource is the resource of a request whose body has another kind, such as pods for an Eviction.
	Resource string
	// StoresRaw means that the old object of a request must not pass the mutating webhooks, as a setup
	// does.
	StoresRaw bool
}

// Fields returns the "namespace" and "setup" fields of a case, and omits those that would be empty.
// The objects in more are appended to the setup.
func (c Context) Fields(more ...object) []Field {
	var fields []Field
	settings := object{}
	for _, name := range []string{"labels", "annotations"} {
		if entries, _ := (edit.Path{"metadata", name}).Get(c.Namespace).(object); len(entries) > 0 {
			settings[name] = entries
		}
	}
	if len(settings) > 0 {
		fields = append(fields, Field{"namespace", settings})
	}
	var setup []any
	for _, list := range [][]object{c.Setup, more} {
		for _, o := range list {
			setup = append(setup, c.written(o))
		}
	}
	if setup != nil {
		fields = append(fields, Field{"setup", setup})
	}
	return fields
}

// written returns the form of an object in a case: a file reference if there is one, or else the
// object itself.
func (c Context) written(o object) any {
	if c.FileOf != nil && c.FileOf(o) != "" {
		return c.FileOf(o)
	}
	return c.local(o)
}

// local removes metadata.namespace from an object that is in c.Namespace, so that a case creates it
// in the case's own namespace.
func (c Context) local(o object) object {
	if (edit.Path{"metadata", "namespace"}).Get(o) == c.name() {
		return edit.Without(o, "metadata", "namespace")
	}
	return o
}

func (c Context) name() string {
	name, _ := edit.Path{"metadata", "name"}.Get(c.Namespace).(string)
	return name
}

// Case returns the YAML of a case that sends the request of a step, or "" if a table cannot express
// that request. It omits the "expect" field if expect is nil.
func (c Context) Case(name string, step check.Step, expect any) string {
	request := c.request(step)
	if request == nil || step.IsDeleting {
		return ""
	}
	if expect != nil {
		request = append(request, Field{"expect", expect})
	}
	environment := c.Fields()
	if step.Old != nil {
		environment = c.Fields(step.Old)
	}
	return c.Item(slices.Concat([]Field{{"name", name}}, environment, request)...)
}

// Item formats fields as one item of a YAML list.
func (c Context) Item(fields ...Field) string {
	return string(tree.EncodeShort(&tree.Node{Kind: tree.List, Items: []*tree.Node{c.node(fields)}}))
}

// request returns the fields of a step that describe its request, or nil.
func (c Context) request(step check.Step) (fields []Field) {
	switch {
	case step.Verb == check.Create:
		fields = c.creation(step.Body)
	case step.Verb == check.Delete:
		fields = []Field{{"delete", c.identity(step.Old)}}
	case step.Verb == check.DeleteCollection:
		all := format.Collection{APIVersion: fmt.Sprint(step.Old["apiVersion"]), Kind: fmt.Sprint(step.Old["kind"])}
		all.FieldSelector = "metadata.name=" + edit.NameOf(step.Old)
		fields = []Field{{"deletecollection", all}}
		if namespace := edit.Get(c.local(step.Old), "metadata", "namespace"); namespace != nil {
			fields = append(fields, Field{"namespace", namespace})
		}
	case step.Verb == check.Get:
		fields = []Field{{"get", edit.With(c.identity(step.Old), step.Version, "apiVersion")}}
	case step.Verb == check.Patch:
		fields = []Field{{"patch", c.identity(step.Old)}, {"merge", step.Body}}
	case step.Verb == check.Apply:
		fields = []Field{
			{"patch", c.identity(step.Old)}, {"apply", c.local(step.Body)}, {"fieldManager", "kubectl"},
			{"options", object{"force": true}},
		}
	case step.Verb == check.Post && step.Body != nil:
		fields = []Field{{"create", step.Body}, {"resource", c.Resource}}
	case step.Verb == check.Put:
		fields = []Field{{"update", step.Body}}
	default:
		return nil
	}
	if step.Subresource != "" {
		fields = append(fields, Field{"subresource", step.Subresource})
	}
	if u := step.User; u != nil {
		user := format.User{Name: u.Username, UID: u.UID, Groups: u.Groups, Extra: u.Extra}
		fields = append(fields, Field{"user", user})
	}
	return fields
}

// creation returns the fields of a step that creates an object. If possible, they name the file of
// c.Base and a merge patch instead of the whole object.
func (c Context) creation(o object) []Field {
	if file, hasFile := c.written(c.Base).(string); hasFile && c.FileOf(o) == "" {
		if patch := edit.MergePatch(c.Base, o); reflect.DeepEqual(edit.Merged(c.Base, patch), o) { // o has no null
			return []Field{{"create", file}, {"merge", patch}}
		}
	}
	return []Field{{"create", c.written(o)}}
}

// identity returns the fields by which a step names an object.
func (c Context) identity(o object) object {
	metadata, _ := c.local(o)["metadata"].(object)
	identity := object{"apiVersion": o["apiVersion"], "kind": o["kind"], "metadata": object{"name": metadata["name"]}}
	if namespace := metadata["namespace"]; namespace != nil {
		identity = edit.With(identity, namespace, "metadata", "namespace")
	}
	return identity
}

// Format returns fields as YAML. It is empty without fields.
func (c Context) Format(fields ...Field) string {
	if len(fields) == 0 {
		return ""
	}
	return string(tree.EncodeShort(c.node(fields)))
}

// node returns a YAML mapping with the fields. It replaces the name of the namespace with
// ${namespace}, and escapes each literal "${".
func (c Context) node(fields []Field) *tree.Node {
	mapping := &tree.Node{Kind: tree.Map}
	for _, field := range fields {
		value, _ := tree.FromValue(field.Value) // no error for plain data
		if steps, isSteps := field.Value.([][]Field); isSteps {
			for i, step := range steps {
				value.Items[i] = c.node(step)
			}
		} else if field.Name != "name" { // the name of a case cannot contain ${...}
			replaceIn(value, c.replacer())
		}
		mapping = mapping.With(field.Name, value)
	}
	return mapping
}

// Text returns a text as a case must write it.
func (c Context) Text(text string) string { return c.replacer().Replace(text) }

func (c Context) replacer() *strings.Replacer {
	references := []string{"${", "$${"}
	if c.name() != "" {
		references = append(references, c.name(), "${namespace}")
	}
	return strings.NewReplacer(references...)
}

// replaceIn changes all strings and keys in a node.
func replaceIn(n *tree.Node, replacer *strings.Replacer) {
	if n.Kind == tree.String {
		n.Value = replacer.Replace(n.Text)
	}
	for _, item := range n.Items {
		replaceIn(item, replacer)
	}
	for i, field := range n.Fields {
		n.Fields[i].Key = replacer.Replace(field.Key)
		replaceIn(field.Value, replacer)
	}
}
