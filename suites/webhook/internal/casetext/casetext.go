// Package casetext writes requests as YAML cases for the user's tables: those of init, and those that
// are saved with findings. Start reading at [Writer.Case].
package casetext

import (
	"cmp"
	"errors"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

type object = edit.Object

// Writer writes cases. They name the user's files, with a merge for what differs, and contain no
// credential.
type Writer struct {
	Redactor secrets.Redactor
	// User sends the requests that name no user. Controller is the service account of the program.
	User, Controller *check.User
	// ResourceOf returns the resource of an object, or nil if the API server does not serve its kind.
	ResourceOf func(object) *check.Resource
	// Mutates reports whether a mutating webhook names a resource.
	Mutates func(*check.Resource) bool
	// NamespaceFor returns the Namespace with a name, as it is during the steps for a sample.
	NamespaceFor func(sample *check.Sample, name string) object
	// AsSample returns the sample from which an object in a setup was created, or else that object.
	AsSample func(object) object
	// Files returns the objects that a case can name.
	Files func() []File
	// TableNamespace is the Namespace whose labels the table gives to all its cases, or nil.
	TableNamespace object
}

// Request is what a case sends and expects.
type Request struct {
	check.Step
	Name string
	// Sample is the sample from which the object of the step was made.
	Sample *check.Sample
	// Expect is the field expect, or nil.
	Expect any
	// StoresRaw means that the old object does not pass the mutating webhooks, as it would in a setup.
	StoresRaw bool
	// IsRoundTrip means that the old object is written back in Version before it is read in its own.
	IsRoundTrip bool
}

// The reasons for which a request has no case.
var (
	errCredential = errors.New("the case would copy a Secret or a credential")
	errNoName     = errors.New("the object has metadata.generateName")
)

// Case returns the YAML of a case, as an item of a list.
func (w Writer) Case(r Request) (string, error) {
	if r.Old != nil && edit.NameOf(r.Old) == "" {
		return "", errNoName
	}
	c := &caseWriter{Writer: w, Request: r, namespace: check.Namespace}
	if name := namespaceOf(r.Subject()); strings.HasPrefix(name, check.Namespace) {
		c.namespace = name
	}
	fields := slices.Concat([]field{{"name", r.Name}}, c.namespaceField(), c.setupField())
	if steps := c.steps(); len(steps) == 1 {
		fields = append(fields, steps[0]...)
	} else {
		fields = append(fields, field{"steps", steps})
	}
	if c.hasCredential {
		return "", errCredential
	}
	item := nodeOf(fields, replacerFor(c.namespace))
	return string(tree.EncodeShort(&tree.Node{Kind: tree.List, Items: []*tree.Node{item}})), nil
}

// TableFields returns the YAML of the fields that a table has before its cases.
func (w Writer) TableFields() string {
	settings := settingsOf(w.TableNamespace)
	if len(settings) == 0 {
		return ""
	}
	return string(tree.EncodeShort(nodeOf([]field{{"namespace", settings}}, replacerFor(check.Namespace))))
}

// field is a field of a table, a case or a step.
type field struct {
	name  string
	value any
}

// caseWriter is the state of Writer.Case.
type caseWriter struct {
	Writer
	Request
	// namespace is the one that Gatehouse has chosen for the request. Each case runs in a new one, so
	// the text has ${namespace} in its place.
	namespace string
	// hasCredential means that a value in the text is a credential.
	hasCredential bool
}

// settingsOf returns the labels and the annotations of a Namespace, except the label for its name.
func settingsOf(namespace object) object {
	settings := object{}
	namespace = edit.Without(namespace, "metadata", "labels", corev1.LabelMetadataName)
	for _, name := range []string{"labels", "annotations"} {
		if entries, _ := edit.Get(namespace, "metadata", name).(object); len(entries) > 0 {
			settings[name] = entries
		}
	}
	return settings
}

func (c *caseWriter) namespaceNamed(name string) object {
	return c.NamespaceFor(&check.Sample{Namespaces: c.Namespaces}, name)
}

// namespaceField returns the settings for the namespace of the request, unless the table has them.
func (c *caseWriter) namespaceField() []field {
	settings := settingsOf(c.namespaceNamed(cmp.Or(namespaceOf(c.Subject()), c.namespace)))
	if len(settings) == 0 || reflect.DeepEqual(settings, settingsOf(c.TableNamespace)) {
		return nil
	}
	return []field{{"namespace", settings}}
}

// setupField returns the objects that must exist before the first step.
func (c *caseWriter) setupField() []field {
	var setup []any
	for _, o := range slices.Concat(c.otherNamespaces(), c.Setup) {
		setup = append(setup, c.whole(check.AsWritten(c.AsSample(o))))
	}
	if c.Old != nil && !c.StoresRaw {
		setup = append(setup, c.whole(c.Old))
	}
	if setup == nil {
		return nil
	}
	return []field{{"setup", setup}}
}

// otherNamespaces returns the further namespaces with labels or annotations that any field of the
// objects names. The runner of tables creates the plain ones.
func (c *caseWriter) otherNamespaces() (namespaces []object) {
	objects := append([]object{c.Old, c.Body}, c.Setup...)
	known := sets.New("", c.namespace, namespaceOf(c.Subject()))
	for _, o := range objects {
		if o["kind"] == "Namespace" {
			known.Insert(edit.NameOf(o))
		}
	}
	for _, o := range objects {
		for _, path := range edit.Leaves(o) {
			name, _ := path.Get(o).(string)
			if namespace := c.namespaceNamed(name); !known.Has(name) && len(settingsOf(namespace)) > 0 {
				namespaces = append(namespaces, edit.Without(namespace, "metadata", "labels", corev1.LabelMetadataName))
			}
			known.Insert(name)
		}
	}
	return namespaces
}

// nodeOf returns a YAML mapping with the fields. A value can be a list of steps.
func nodeOf(fields []field, replacer *strings.Replacer) *tree.Node {
	mapping := &tree.Node{Kind: tree.Map}
	for _, f := range fields {
		value, _ := tree.FromValue(f.value) // no error for plain data
		if steps, isSteps := f.value.([][]field); isSteps {
			for i, step := range steps {
				value.Items[i] = nodeOf(step, replacer)
			}
		} else if f.name != "name" { // the name of a case cannot contain ${...}
			replaceIn(value, replacer)
		}
		mapping = mapping.With(f.name, value)
	}
	return mapping
}

// Text returns a text as a case must write it.
func Text(text string) string { return replacerFor(check.Namespace).Replace(text) }

// replacerFor replaces the name of a namespace with ${namespace}, and escapes each literal "${".
func replacerFor(namespace string) *strings.Replacer {
	return strings.NewReplacer("${", "$${", namespace, "${namespace}", check.Namespace, "${namespace}")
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
