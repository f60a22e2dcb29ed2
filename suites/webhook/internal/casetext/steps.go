package casetext

import (
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// This file writes the steps of a case, and the objects in them.

// steps returns the steps that give the old object its state, and then the request.
func (c *caseWriter) steps() (steps [][]field) {
	if c.Old != nil && c.StoresRaw {
		steps = append(steps, c.withMerge("raw", c.Old))
	}
	if c.IsDeleting {
		steps = append(steps, []field{{"delete", c.identity(c.Old)}})
	}
	if c.IsRoundTrip {
		steps = append(steps, []field{{"patch", c.identityIn(c.Version)}, {"merge", object{}}})
	}
	return append(steps, append(c.verb(), c.modifiers()...))
}

// verb returns the fields of the request that have its verb and its body.
func (c *caseWriter) verb() []field {
	switch {
	case c.Verb == check.Create:
		return c.withMerge("create", c.Body)
	case c.Verb == check.Delete:
		return []field{{"delete", c.identity(c.Old)}}
	case c.Verb == check.DeleteCollection:
		return c.deleteCollection()
	case c.IsRoundTrip:
		return []field{{"get", c.identity(c.Old)}}
	case c.Verb == check.Get:
		return []field{{"get", c.identityIn(c.Version)}}
	case c.Verb == check.Patch:
		return []field{{"patch", c.identity(c.Old)}, {"merge", c.inText(c.Body, c.Old)}}
	case c.Verb == check.Apply:
		return []field{
			{"patch", c.identity(c.Old)}, {"apply", c.whole(c.Body)}, {"fieldManager", "kubectl"},
			{"options", object{"force": true}},
		}
	case c.Verb == check.Put:
		return []field{{"update", c.inText(c.Body, nil)}}
	case c.Body == nil:
		return []field{{"connect", c.identity(c.Old)}}
	}
	return []field{{"create", c.inText(c.Body, nil)}, {"resource", c.ResourceOf(c.Old).Resource}}
}

func (c *caseWriter) deleteCollection() []field {
	all := format.Collection{APIVersion: fmt.Sprint(c.Old["apiVersion"]), Kind: fmt.Sprint(c.Old["kind"])}
	all.FieldSelector = "metadata.name=" + edit.NameOf(c.Old)
	fields := []field{{"deletecollection", all}}
	if namespace := namespaceOf(c.local(c.Old)); namespace != "" {
		fields = append(fields, field{"namespace", namespace})
	}
	return fields
}

// modifiers returns the fields of the request after its verb.
func (c *caseWriter) modifiers() (fields []field) {
	subresource, query, hasQuery := strings.Cut(c.Subresource, "?")
	if subresource != "" {
		fields = append(fields, field{"subresource", subresource})
	}
	if hasQuery {
		options, _ := url.ParseQuery(query) // no error: the query comes from a check
		fields = append(fields, field{"options", options})
	}
	if u := c.Step.User; u != nil && !reflect.DeepEqual(u, c.Writer.User) {
		user := format.User{Name: u.Username, UID: u.UID, Groups: u.Groups, Extra: u.Extra}
		if slices.Contains(u.Groups, check.ControllerGroup) { // a case grants permissions itself
			user = format.User{Name: u.Username}
		}
		fields = append(fields, field{"user", user})
	}
	if c.Mode == check.DryRun && c.Verb != check.Get {
		fields = append(fields, field{"dryRun", true})
	}
	if c.Expect != nil {
		fields = append(fields, field{"expect", c.Expect})
	}
	return fields
}

// withMerge returns a verb with the file from which an object was made, and a merge patch for the
// difference. If that is not possible, the verb has the whole object.
func (c *caseWriter) withMerge(verb string, o object) []field {
	o = c.local(o)
	if file := c.fileOf(c.local(c.Sample.Object)); file != nil {
		patch := edit.MergePatch(file.Object, o)
		if len(patch) > 0 && reflect.DeepEqual(edit.Merged(file.Object, patch), o) { // o has no null
			return []field{{verb, file.Reference}, {"merge", c.inText(patch, o)}}
		}
	}
	return []field{{verb, c.whole(o)}}
}

// whole returns the reference to a file that has exactly this object, or else the object.
func (c *caseWriter) whole(o object) any {
	o = c.local(o)
	if file := c.fileOf(o); file != nil && reflect.DeepEqual(file.Object, o) {
		return file.Reference
	}
	return c.inText(o, nil)
}

// inText returns a value that becomes a part of the text, and notices a credential in it. The value is
// an object, or a patch of another one.
func (c *caseWriter) inText(value, patched object) object {
	isInSetup := slices.ContainsFunc(c.Setup, func(o object) bool { return edit.NameOf(o) == edit.NameOf(value) })
	if c.Sample.IsGenerated() && secrets.Is(c.Sample.Object) && !isInSetup {
		return value
	}
	for _, redacted := range edit.Between(value, c.Redactor.Object(value, patched)) {
		text, isText := redacted.Path.Get(value).(string)
		if !isText || !generate.IsWord(text) { // a field such as password can have a generated value
			c.hasCredential = true
		}
	}
	return value
}

// local removes metadata.namespace from an object that the case creates in its own namespace.
func (c *caseWriter) local(o object) object {
	if namespaceOf(o) == c.namespace {
		return edit.Without(o, "metadata", "namespace")
	}
	return o
}

// identity returns how a step names an object: by its file, or by some of its fields.
func (c *caseWriter) identity(o object) any {
	o = c.local(o)
	if file := c.fileOf(o); file != nil && namespaceOf(file.Object) == namespaceOf(o) {
		return file.Reference
	}
	return identityOf(o)
}

// identityIn names the old object in another version.
func (c *caseWriter) identityIn(apiVersion string) object {
	return edit.With(identityOf(c.local(c.Old)), apiVersion, "apiVersion")
}

func identityOf(o object) object {
	metadata := object{"name": edit.NameOf(o)}
	if namespace := namespaceOf(o); namespace != "" {
		metadata["namespace"] = namespace
	}
	return object{"apiVersion": o["apiVersion"], "kind": o["kind"], "metadata": metadata}
}

// namespaceOf returns metadata.namespace. Unlike edit.NamespaceOf, it returns "" if that is absent.
func namespaceOf(o object) string {
	namespace, _ := edit.Get(o, "metadata", "namespace").(string)
	return namespace
}
