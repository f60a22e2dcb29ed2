package rules

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/util/webhook"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

const guide = reports.Manual + "experimental.md#test-policies"

// Finding is a bug in a manifest.
type Finding struct {
	Rule  reports.Rule
	Place Place
	// Key distinguishes the findings of one rule in one manifest, for the baseline. CausePart is
	// equal for findings that show the same bug, so that the report can group them.
	Key, CausePart string
	Message        string
	// Fix and Level, if set, override the values in Rule.
	Fix   string
	Level reports.Level
}

// TypesRule returns the rule that the expressions of a policy must pass a type check.
func TypesRule() reports.Rule {
	return reports.Rule{
		ID: "policy.types", Level: reports.LevelWarning, Source: guide,
		Statement: "The expressions fit the schemas of the kinds that the policy matches.",
		Fix:       "Correct the expression. API servers only warn about it, and has() is always false for an unknown field.",
	}
}

// ResourcesRule returns the rule that the resources named in a policy or a binding must exist.
func ResourcesRule() reports.Rule {
	return reports.Rule{
		ID: "policy.resources", Level: reports.LevelWarning, Source: guide,
		Statement: "The resources that a policy or a binding names in its resource rules exist.",
		Fix:       "Use the group, the version and the plural name that kubectl api-resources shows.",
	}
}

// ServedRule returns the rule that a policy or a binding must use a served apiVersion, and that a
// CRD must not have an invalid caBundle.
func ServedRule() reports.Rule {
	return reports.Rule{
		ID: "policy.served", Level: reports.LevelWarning, Source: guide,
		Statement: "API servers serve a policy, a binding or a CRD as it is written.",
		Fix:       "Use version v1 for a policy or a binding. In a CRD, omit caBundle if another program writes it.",
	}
}

// Linter checks manifests against the discovery data and the schemas of an API server on which they
// are installed.
type Linter struct {
	client  *client.Client
	served  []client.Resource
	builtin *client.Schemas
	custom  map[schema.GroupVersionKind]*edit.Schema
}

// NewLinter returns a Linter for the API server of c. The schemas of custom kinds come from the
// CRDs in installed.
func NewLinter(
	ctx context.Context, c *client.Client, builtin *client.Schemas, installed []*manifest.Object,
) (*Linter, error) {
	served, err := c.Resources(ctx)
	if err != nil {
		return nil, err
	}
	l := &Linter{client: c, served: served, builtin: builtin, custom: map[schema.GroupVersionKind]*edit.Schema{}}
	for _, m := range installed {
		if !m.IsCRD() {
			continue
		}
		spec := CRDOf(m).Spec
		for _, version := range spec.Versions {
			kind := schema.GroupVersionKind{Group: spec.Group, Version: version.Name, Kind: spec.Names.Kind}
			l.custom[kind] = version.Schema.OpenAPIV3Schema // API servers require it
		}
	}
	return l, nil
}

// schemaOf returns the schema of a kind. It is empty if the API server publishes none.
func (l *Linter) schemaOf(kind schema.GroupVersionKind) *edit.Schema {
	if defined := l.custom[kind]; defined != nil {
		return defined
	}
	return l.builtin.Get(l.client, kind)
}

// Lint returns the bugs in a policy, a binding or a CRD. An error means that TypesRule was only
// partly checked, because the policy's status.typeChecking is not available.
func (l *Linter) Lint(ctx context.Context, m *manifest.Object) ([]Finding, error) {
	switch {
	case m.IsCRD():
		return checkServed(m), nil
	case IsBinding(m):
		return l.checkResources(m), nil
	case m.IsPolicy():
		operators, err := l.checkOperators(ctx, m)
		return slices.Concat(l.checkFields(m), operators, l.checkResources(m)), err
	}
	return nil, nil
}

// LintVersion returns a finding if the API server does not serve a policy or a binding in the
// version that its file has.
func (l *Linter) LintVersion(m *manifest.Object, written schema.GroupVersionKind) []Finding {
	isWritten := func(r client.Resource) bool { return r.GroupVersion().WithKind(r.Kind) == written }
	if slices.ContainsFunc(l.served, isWritten) {
		return nil
	}
	message := fmt.Sprintf("this version of Kubernetes does not serve %s in %s by default; the cases ran with v1",
		written.Kind, written.GroupVersion())
	finding := newFinding(ServedRule(), m, "apiVersion", written.Kind, message)
	finding.CausePart = written.Version // a policy and its binding have the same bug
	finding.Fix = "Write apiVersion: " + m.GetAPIVersion() + "."
	return []Finding{finding}
}

func newFinding(rule reports.Rule, m *manifest.Object, path, key, message string) Finding {
	at := Place{Kind: m.GetKind(), Name: m.GetName(), Path: path}
	return Finding{Rule: rule, Place: at, Key: key, CausePart: message, Message: message}
}

// checkFields reports the fields in a policy's expressions that none of the matched kinds defines.
// One kind is enough, because an expression may be meant for only some of the kinds.
func (l *Linter) checkFields(m *manifest.Object) (findings []Finding) {
	fields := l.newFieldChecker(m)
	for _, x := range Expressions(m) {
		for _, name := range fields.undefinedIn(x) {
			message := fmt.Sprintf("the type check fails: undefined field '%s'", name)
			findings = append(findings, newFinding(TypesRule(), m, x.Path, x.Path+" "+name, message))
		}
	}
	return findings
}

// overloadError matches a CEL compiler error about operand types in status.typeChecking. It does
// not match if an operand has an object type, whose generated name contains a digit, because the
// type check rejects containers + initContainers although that works at run time.
var overloadError = regexp.MustCompile(
	`ERROR: <input>:\d+:\d+: (found no matching overload for '.*' applied to '[^'0-9]*')`)

// checkOperators reports the operators and functions whose operands have the wrong types for every
// kind that the policy matches.
func (l *Linter) checkOperators(ctx context.Context, m *manifest.Object) (findings []Finding, _ error) {
	if m.GetKind() != "ValidatingAdmissionPolicy" { // API servers do not type-check mutating policies
		return nil, nil
	}
	warnings, err := l.typeWarnings(ctx, m.GetName())
	if err != nil {
		return nil, fmt.Errorf("the policy %s: %w", m.GetName(), err)
	}
	spec := SpecOf(m)
	kinds := slices.DeleteFunc(slices.Clone(l.served), func(r client.Resource) bool { return !spec.matches(r, "") })
	for _, warning := range warnings {
		text := errorsFor(kinds, warning.Warning)
		for _, match := range overloadError.FindAllStringSubmatch(text, -1) {
			if strings.Count(text, match[0]) >= len(kinds) {
				message := "the type check fails: " + match[1]
				findings = append(findings, newFinding(TypesRule(), m, warning.FieldRef, warning.FieldRef, message))
			}
		}
	}
	return findings, nil
}

// errorsFor returns the paragraphs of a type check warning that are about the given kinds. The
// warning can also cover kinds that the policy does not match, because the type checker takes the
// API group "" in a resource rule to mean any group.
func errorsFor(kinds []client.Resource, warning string) string {
	paragraphs := slices.DeleteFunc(strings.Split(warning, "\n\n"), func(paragraph string) bool {
		return !slices.ContainsFunc(kinds, func(r client.Resource) bool {
			return strings.HasPrefix(paragraph, r.GroupVersion().WithKind(r.Kind).String()+": ")
		})
	})
	return strings.Join(paragraphs, "\n")
}

func (l *Linter) typeWarnings(ctx context.Context, name string) ([]admissionregistrationv1.ExpressionWarning, error) {
	const policies = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies/"
	var policy admissionregistrationv1.ValidatingAdmissionPolicy
	stored := l.client.Send(ctx, &client.Request{Method: http.MethodGet, Path: policies + name})
	if err := cmp.Or(stored.Err(), json.Unmarshal(stored.Body, &policy)); err != nil {
		return nil, err
	}
	if policy.Status.TypeChecking == nil {
		return nil, errors.New("the API server did not type-check it")
	}
	return policy.Status.TypeChecking.ExpressionWarnings, nil
}

// checkResources reports the entries in the resource rules of a policy or a binding that match no
// served resource.
func (l *Linter) checkResources(m *manifest.Object) (findings []Finding) {
	spec := SpecOf(m)
	for _, list := range []struct {
		path  string
		rules []admissionregistrationv1.NamedRuleWithOperations
	}{
		{"spec.matchConstraints.resourceRules", spec.MatchConstraints.ResourceRules},
		{"spec.matchConstraints.excludeResourceRules", spec.MatchConstraints.ExcludeResourceRules},
		{"spec.matchResources.resourceRules", spec.MatchResources.ResourceRules},
		{"spec.matchResources.excludeResourceRules", spec.MatchResources.ExcludeResourceRules},
	} {
		for i, rule := range list.rules {
			for j, name := range rule.Resources {
				if problem := whyUnmatched(l.served, rule.Rule, name); problem != "" {
					path := fmt.Sprintf("%s[%d].resources[%d]", list.path, i, j)
					message := fmt.Sprintf("the resource rule never matches %s: %s", name, problem)
					findings = append(findings, newFinding(ResourcesRule(), m, path, name, message))
				}
			}
		}
	}
	return findings
}

// whyUnmatched returns why pattern, an entry in the resources of a resource rule, matches no served
// resource. It returns "" if it matches one, or if it may name a custom resource whose CRD is not
// among the manifests.
func whyUnmatched(served []client.Resource, rule admissionregistrationv1.Rule, pattern string) string {
	elsewhere, others := sets.New[string](), sets.New[string]()
	for _, r := range served {
		hasGroup := installation.Includes(rule.APIGroups, r.Group)
		for _, subresource := range append([]string{""}, r.Subresources...) {
			name := strings.TrimSuffix(r.Resource+"/"+subresource, "/")
			switch isMatched := installation.MatchesPattern(pattern, name); {
			case isMatched && hasGroup && installation.Includes(rule.APIVersions, r.Version):
				return ""
			case isMatched:
				elsewhere.Insert(fmt.Sprintf("group %q, version %s", r.Group, r.Version))
			case hasGroup:
				others.Insert(name)
			}
		}
	}
	isCustom := func(group string) bool { return group == "*" || manifest.CanHaveCRDs(group) }
	switch {
	case len(elsewhere) > 0 && !strings.Contains(pattern, "*") &&
		(len(others) > 0 || !slices.ContainsFunc(rule.APIGroups, isCustom)):
		return "the resource exists only in " + strings.Join(sets.List(elsewhere), " and in ")
	case slices.ContainsFunc(rule.APIGroups, isCustom):
		return ""
	case len(others) == 0 || strings.Contains(pattern, "*"):
		return fmt.Sprintf("the groups %q have no such resource in the versions %q", rule.APIGroups, rule.APIVersions)
	}
	problem := fmt.Sprintf("the groups %q have no such resource", rule.APIGroups)
	if suggestion := tree.Suggest(pattern, sets.List(others)); strings.HasSuffix(suggestion, "?") {
		problem += "; " + suggestion
	}
	return problem
}

// checkServed reports an invalid caBundle, which keeps API servers from establishing a CRD. The API
// server of the test cannot report this, because CRDs are installed without their conversion
// webhooks.
func checkServed(m *manifest.Object) []Finding {
	const path = "spec.conversion.webhook.clientConfig.caBundle"
	if c := CRDOf(m).Spec.Conversion; c != nil && c.Webhook != nil && c.Webhook.ClientConfig != nil {
		if errs := webhook.ValidateCABundle(field.NewPath(path), c.Webhook.ClientConfig.CABundle); len(errs) > 0 {
			message := "API servers do not serve the CRD until caBundle is replaced (InvalidCABundle): " +
				errs[0].Detail
			return []Finding{newFinding(ServedRule(), m, path, path, message)}
		}
	}
	return nil
}
