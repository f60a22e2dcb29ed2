package main

import (
	"strings"

	"github.com/invopop/jsonschema"
)

// The comments in package format describe fixtures. This file describes what differs in users'
// tables. A key is Type or Type.field. Like a comment, a description begins with the name.

// replacements are the descriptions that replace a comment.
var replacements = map[string]string{
	"File": "File is a list of cases for a webhook, a policy or a CRD, with the objects and steps that " +
		"they share. Paths are relative to the table. A path that begins with `//` starts at the top of the " +
		"Git work tree or, without Git, in the working directory.",
	"File.serial": "Serial has no effect, because the cases of a table always run alone.",
	"File.namespace": "Namespace sets labels and annotations on the namespace while a case runs. Each case " +
		"receives a new namespace, unless its object names one; the labels then apply to that namespace.",
	"File.setup": "Setup lists objects, or files and directories with objects, to create in this order " +
		"before each case, with their status. An unknown field in one of them fails the case. Your mutating " +
		"webhooks receive these objects, but your validating webhooks and policies do not, so a case can begin " +
		"with an object that they would deny.",
	"Case": "Case is one test. It inherits the top-level fields of its table. In place of `steps`, it can " +
		"contain the fields of one step directly, as in `{create: pod.yaml, expect: denied}`. If these fields " +
		"include no verb, they replace those of the last top-level step.",
	"Case.name": "Name is any line without a `/`. The id of the case contains its words, joined by " +
		"hyphens, so two names must differ in a letter or a digit. It is required unless the case creates or " +
		"updates a file, whose name is then the default.",
	"Case.serial": "Serial has no effect, because the cases of a table always run alone.",
	"Step.create": "Create is an object to create, or the path of a file that contains it. `FILE#NAME` " +
		"selects one of several objects. Directly in a case, a directory or a file with several objects " +
		"results in one case for each object.",
	"Step.update": "Update is an object to send in a PUT request, or a path as for `create`. Without a " +
		"`resourceVersion`, it replaces the stored object.",
	"Step.restart": "Restart stops the API server and starts it again with the same store. The value must " +
		"be `true`, and the step takes no `expect`. It adds the need `restart`.",
	"Step.user": "User is the user that sends the request. The default is the `user` in `gatehouse.yaml`, " +
		"or else `gatehouse-user`, who holds all permissions and is only in the group `system:authenticated`.",
	"Step.eventually": "Eventually repeats a `get` or `list` step until the result is as expected, for up " +
		"to 30 seconds. Use it for changes that take time.",
	"Step.expect": "Expect is the expected result, as a mapping or as one word. The default is `allowed`: " +
		"the request must succeed.",
	"User.name": "Name is the user name.",
	"Expect.skipped": "Skipped means that the request must succeed, and that the webhook or policy with " +
		"this name must not apply to it. `\"\"` means that none may apply. For policies, only fakeapi can check " +
		"this.",
}

// additions are the sentences that follow a comment.
var additions = map[string]string{
	"Step": "Where a field takes an object or a string, the string is the path of a file with the object, " +
		"or `FILE#NAME`.",
	"Step.delete":  "As with kubectl, the default `propagationPolicy` is `Background`.",
	"Step.connect": "No container runs, so the request counts as allowed if admission lets it pass.",
	"Step.options": "As with kubectl, an unknown field in an object is an error, unless you set " +
		"`{fieldValidation: Ignore}`.",
	"Expect.denied": "For a webhook, the text is also searched in the `details.causes` if the code is " +
		"below 500. A response with code 500 could be a crash, so it counts only if the text is not empty.",
	"Expect.warned": "In a test of a webhook, the warning must come from a webhook.",
	"Expect.object": "The volume of a pod's service account token need not be listed. The value can also " +
		"be the path of a file.",
	"Expect.stored": "The subset can also be the path of a file.",
}

// describeTables changes the descriptions of fixtures in a schema into those of users' tables.
func describeTables(document *jsonschema.Schema) {
	for key, text := range replacements {
		find(document, key).Description = text
	}
	for key, text := range additions {
		find(document, key).Description += " " + text
	}
}

// find returns the schema of Type or Type.field, or nil if the field does not exist.
func find(document *jsonschema.Schema, key string) *jsonschema.Schema {
	typeName, field, isField := strings.Cut(key, ".")
	found := document
	if typeName != "File" {
		found = document.Definitions[typeName]
	}
	if isField {
		return found.Properties.Value(field)
	}
	return found
}
