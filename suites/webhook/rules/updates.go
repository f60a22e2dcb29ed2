package rules

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
)

// answeredConverted checks that a webhook answers the reviews of converted objects. If it also
// fails without a conversion, the version is not the reason, and another rule reports the failure.
func answeredConverted(e *capture.Evidence) Result {
	r := answered("the API server serves the matched resources in only one version", capture.Converted)(e)
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool {
		return slices.ContainsFunc(e.Calls, func(c *capture.Call) bool {
			return c.Webhook == f.Webhook && c.Variant != capture.Converted && c.IsFromAPIServer() &&
				c.Resource() == f.Call.Resource() && c.Request()["operation"] == f.Call.Request()["operation"] &&
				c.Fault == f.Call.Fault && c.Message() == f.Call.Message() && ruleForFailure(c) != ""
		})
	})
	return r
}

// deniedInOtherVersion checks that the webhook for one version of a resource does not deny updates in another version
// that the webhook for that version allows.
func deniedInOtherVersion(e *capture.Evidence) Result {
	r := Result{}
	isConverted := func(c *capture.Call) bool {
		version, _, _ := unstructured.NestedString(c.Request(), "kind", "version")
		sent, _, _ := unstructured.NestedString(c.Request(), "requestKind", "version")
		return version != sent
	}
	for _, c := range e.Calls {
		if c.Webhook.Mutating || c.Variant != capture.Varied || c.Request()["operation"] != "UPDATE" || !denials(c) ||
			!isConverted(c) {
			continue
		}
		if i := slices.IndexFunc(e.Calls, func(other *capture.Call) bool {
			return other.Title == c.Title && other.Sample == c.Sample && !other.Webhook.Mutating && other.Allowed() &&
				!isConverted(other)
		}); i >= 0 {
			r.change = "Set matchPolicy: Exact for a webhook that is only for one version of a resource, if another one is for " +
				"the others. Or validate all versions in the same way."
			r.addCall(c, fmt.Sprintf("%s allows this update, but this webhook, for another version, denies it: %s",
				e.Calls[i].Webhook.Name, c.Message()))
		}
	}
	return r
}

// uncorrectable checks that users can replace what a webhook denies. Objects may be older than its validation.
func uncorrectable(e *capture.Evidence) Result {
	r := Result{change: "Validate the new object of an UPDATE. Use the old one only to find out what changes."}
	for _, c := range e.Calls {
		var create *capture.Call // of the object that is corrected
		switch {
		case c.Variant == capture.Corrected:
			create = c.Base.Base
		case isVariedUpdate(c) && strings.Contains(c.Title, capture.OldObject):
			create = variedCreate(e, c)
		}
		if create == nil || !denials(create) || clientError.MatchString(create.Message()) {
			continue
		}
		r.Checked++
		if c.Denied() && c.Message() == create.Message() {
			r.addCall(c, "users cannot correct an object that is older than this validation, because the webhook also "+
				"validates the old object: "+c.Message())
		}
	}
	return r
}

// isVariedUpdate selects the updates that change a field to the value in a sample, or back, if the webhook allows other
// updates of the sample.
func isVariedUpdate(c *capture.Call) bool {
	return c.Variant == capture.Varied && c.Request()["operation"] == "UPDATE" && c.Base.Allowed()
}

// variedCreate returns the call for the CREATE of the object that differs from the sample in an UPDATE, or nil.
func variedCreate(e *capture.Evidence, update *capture.Call) *capture.Call {
	title := strings.NewReplacer("UPDATE ", "CREATE ", capture.OldObject, " (").Replace(update.Title)
	i := slices.IndexFunc(e.Calls, func(c *capture.Call) bool {
		return c.Webhook == update.Webhook && c.Sample == update.Sample && c.Title == title
	})
	if i < 0 {
		return nil
	}
	return e.Calls[i]
}

// failedLookups checks that no update between two objects that the webhook allows is denied because of an error in its
// own requests to the API server.
func failedLookups(e *capture.Evidence) Result {
	r := Result{}
	for _, c := range e.Calls {
		isUpdate := isVariedUpdate(c) || c.Variant == capture.Extended && c.Request()["operation"] == "UPDATE"
		if !isUpdate || !denials(c) || !clientError.MatchString(c.Message()) {
			continue
		}
		if create := variedCreate(e, c); create != nil && create.Allowed() {
			r.addCall(c, "the webhook allows to create both objects, but denies the change from one to the other, because its "+
				"own request to the API server fails: "+c.Message())
		}
	}
	return r
}

// deniedTemplateDryRuns checks that Cluster API can compare templates, although they are immutable.
func deniedTemplateDryRuns(e *capture.Evidence) Result {
	return eachCall("", callsWith(capture.TemplateDryRun), func(c *capture.Call) string {
		if create := variedCreate(e, c.Base); !c.Denied() || create != nil && !create.Allowed() {
			return ""
		}
		return "clusters that use this template cannot change, because the webhook also denies the dry run with which " +
			"Cluster API compares templates (annotation topology.cluster.x-k8s.io/dry-run): " + c.Message()
	})(e)
}

// isPlainUpdate selects the requests that add an annotation to an object that the webhook allows, that update
// its status, or that only write its quantities in another way.
func isPlainUpdate(c *capture.Call) bool {
	isAllowed := c.Base != nil && c.Base.Allowed()
	if c.Base == nil && c.Sample != nil { // the webhook is not called for CREATE requests
		isAllowed = !c.Sample.MustBeDenied && !c.Sample.FromSchema && !c.Webhook.RequiresLabels()
	}
	return isAllowed && (c.Variant == capture.Update || c.Variant == capture.VariedUpdate ||
		c.Variant == capture.OtherQuantities || isStatusUpdate(c))
}

// selfConflicts checks that a webhook which denies similar objects does not compare an object with itself.
func selfConflicts(e *capture.Evidence) Result {
	return eachCall("", func(c *capture.Call) bool { return c.Request()["operation"] == "UPDATE" && denials(c) },
		func(c *capture.Call) string {
			name, _ := c.Request()["name"].(string)
			name = regexp.QuoteMeta(name)
			// Such as "NAME already exists" or "the port is already used by Service NAME".
			if !regexp.MustCompile(`\b` + name + `["']? (is )?already|already .*[\s"'/]` + name + `($|[\s"',:])`).
				MatchString(c.Message()) {
				return ""
			}
			return "the webhook denies this update because it compares the object with itself: " + c.Message()
		})(e)
}
