package properties

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file finds the environment variables of the user that a patch defines a second time. Of two
// definitions, a container gets the last one.

// hiddenVariables returns a warning for each variable of the user whose value the patch hides.
func hiddenVariables(r *check.Result) check.Outcome {
	return check.Each(environmentsIn(r.Sent, nil), func(sent environment) check.Outcome {
		field := sent.path.Field().String()
		return check.Each(sent.hiddenIn(sent.after(r.Mutated)), func(name string) check.Outcome {
			f := check.Diagnostic{
				Result: r, Webhook: r.Patcher().Webhook, Level: reports.LevelWarning, Field: field,
				KeyPart: fmt.Sprintf("%s %s %s hidden", r.Body["kind"], field, name), CausePart: "hidden",
				Message: fmt.Sprintf("the user has set the variable %s in %s, and the patch defines it again",
					name, sent.path),
				Effect: "The container gets the last definition, so the value that the user wrote is lost.",
				Fix: "Add a variable only if the container does not have it. To extend the user's value, " +
					"refer to it as $(NAME).",
			}
			hides := func(c *check.Call) bool {
				return c.Webhook.Mutating && slices.Contains(sent.hiddenIn(sent.after(c.Patched())), name)
			}
			if i := slices.IndexFunc(r.Calls, hides); i >= 0 {
				f.Webhook = r.Calls[i].Webhook
			}
			return check.Failed(f)
		})
	})
}

// environment is the list env of a container, in a pod or in any other object.
type environment struct {
	path edit.Path
	// container is the name of the container, or "" if the object with the list has no name.
	container   string
	definitions []object
}

// environmentsIn returns all lists env in a value, which is at path in its object.
func environmentsIn(value any, path edit.Path) (found []environment) {
	items, _ := value.([]any)
	for i, item := range items {
		found = append(found, environmentsIn(item, path.Child(edit.Index(i)))...)
	}
	fields, _ := value.(object)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		found = append(found, environmentsIn(fields[name], path.Child(name))...)
	}
	e := environment{path: path.Child("env"), container: textOf(fields, "name")}
	list, _ := fields["env"].([]any)
	for _, item := range list {
		if definition, _ := item.(object); textOf(definition, "name") != "" {
			e.definitions = append(e.definitions, definition)
		}
	}
	if len(e.definitions) > 0 {
		found = append(found, e)
	}
	return found
}

func textOf(fields object, name string) string {
	text, _ := fields[name].(string)
	return text
}

// after returns the list of the same container in a patched object. It is empty if there is none.
// A container with a name can have moved to another index.
func (e environment) after(patched object) environment {
	for _, other := range environmentsIn(patched, nil) {
		isSameField := slices.Equal(e.path.Field(), other.path.Field())
		if e.container == other.container && isSameField && (e.container != "" || slices.Equal(e.path, other.path)) {
			return other
		}
	}
	return environment{}
}

// last returns the definition of a variable that counts, or nil.
func (e environment) last(name string) object {
	for _, definition := range slices.Backward(e.definitions) {
		if definition["name"] == name {
			return definition
		}
	}
	return nil
}

// hiddenIn returns the sorted names of the variables that are still in mutated, but whose last
// definition there neither contains their value nor refers to it.
func (e environment) hiddenIn(mutated environment) []string {
	hidden := sets.New[string]()
	for _, definition := range e.definitions {
		name := textOf(definition, "name")
		own := e.last(name)
		isOwn := func(other object) bool { return reflect.DeepEqual(other, own) }
		isContained := own["valueFrom"] == nil &&
			strings.Contains(textOf(mutated.last(name), "value"), textOf(own, "value"))
		if slices.ContainsFunc(mutated.definitions, isOwn) && !isContained && !mutated.builtFrom(isOwn).Has(name) {
			hidden.Insert(name)
		}
	}
	return sets.List(hidden)
}

// builtFrom returns the variables whose final values come from a matching definition, directly or
// through references such as $(NAME).
func (e environment) builtFrom(matches func(definition object) bool) sets.Set[string] {
	names := sets.New[string]()
	for _, definition := range e.definitions {
		referenced := workloads.ReferencedVariables(textOf(definition, "value"))
		isBuiltFrom := matches(definition) || names.HasAny(referenced...)
		names.Delete(textOf(definition, "name"))
		if isBuiltFrom {
			names.Insert(textOf(definition, "name"))
		}
	}
	return names
}
