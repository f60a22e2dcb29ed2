package rules

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/util/webhook"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
)

const readme = "suites/policy/README.md"

// Checks returns the checks that show what an API server knows about the manifests without any request.
func Checks(server *undertest.Policies, all []*manifest.Object) []*check.Check {
	forEach := func(run func(context.Context, *undertest.Policies, *manifest.Object) check.Outcome) check.Func {
		return func(p *check.Pass) check.Outcome {
			return check.Each(all, func(m *manifest.Object) check.Outcome {
				return run(p.Context(), server, m).For(m.GetName())
			})
		}
	}
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "policy.types", Level: reports.LevelWarning, Source: readme,
			Statement: "The expressions fit the schemas of the kinds that the policy matches.",
			Change:    "Correct the expression. API servers only warn about it, and has() is always false for an unknown field.",
		},
		Needs: check.NeedServer, Only: check.Mutating | check.Validating, Run: forEach(checkTypes),
	}, {
		Rule: reports.Rule{
			ID: "policy.resources", Level: reports.LevelWarning, Source: readme,
			Statement: "The resources in rules exist.",
			Change:    "Use the group, the version and the plural name that kubectl api-resources shows.",
		},
		Needs: check.NeedServer, Only: check.Mutating | check.Validating, Run: forEach(checkResources),
	}, {
		Rule: reports.Rule{
			ID: "policy.served", Level: reports.LevelWarning, Source: readme,
			Statement: "API servers serve a CRD as it is written.",
			Change:    "Omit caBundle if another program writes it.",
		},
		Needs: check.NeedServer, Only: check.CRD, Run: forEach(checkServed),
	}}
}

func failed(m *manifest.Object, path, cause, message string) check.Outcome {
	at := check.Expression{Kind: m.GetKind(), Name: m.GetName(), Path: path}
	return check.Failed(check.Finding{Expression: at, Cause: cause, Fault: message, Message: message, IsCertain: true})
}

// overloadError matches an error in status.typeChecking, which has the format of the CEL compiler. It omits
// operators for objects, whose types have a digit in their names: the compiler rejects containers +
// initContainers, although it works.
var overloadError = regexp.MustCompile(
	`ERROR: <input>:\d+:\d+: (found no matching overload for '.*' applied to '[^'0-9]*')`)

// checkTypes reports the fields that no kind has, and the operators that fit none. An expression may be meant
// for only some of the kinds.
func checkTypes(ctx context.Context, server *undertest.Policies, m *manifest.Object) check.Outcome {
	if !m.IsPolicy() {
		return check.NotApplicable("API servers reject a CRD with wrong types")
	}
	outcome, fields := check.Passed(), newFieldChecker(server, m)
	for _, x := range Expressions(m) {
		for _, name := range fields.undefinedIn(x) {
			message := fmt.Sprintf("the type check fails: undefined field '%s'", name)
			outcome = check.Join(outcome, failed(m, x.Path, x.Path+" "+name, message))
		}
	}
	if m.GetKind() != "ValidatingAdmissionPolicy" { // API servers check no others
		return outcome
	}
	warnings, err := typeWarnings(ctx, server, m)
	if err != nil {
		return check.Join(outcome, check.NotCheckedf("%v", err))
	}
	kinds := Matched(server, m)
	for _, warning := range warnings {
		text := errorsFor(kinds, warning.Warning)
		for _, match := range overloadError.FindAllStringSubmatch(text, -1) {
			if strings.Count(text, match[0]) >= len(kinds) {
				outcome = check.Join(outcome,
					failed(m, warning.FieldRef, warning.FieldRef, "the type check fails: "+match[1]))
			}
		}
	}
	return outcome
}

// errorsFor returns the paragraphs of a warning that are about some kinds. API servers also check kinds that a
// rule does not match: for them, the group "" means any group.
func errorsFor(kinds []*check.Resource, warning string) string {
	paragraphs := slices.DeleteFunc(strings.Split(warning, "\n\n"), func(paragraph string) bool {
		return !slices.ContainsFunc(kinds, func(r *check.Resource) bool {
			return strings.HasPrefix(paragraph, r.GroupVersion().WithKind(r.Kind).String()+": ")
		})
	})
	return strings.Join(paragraphs, "\n")
}

func typeWarnings(
	ctx context.Context, server *undertest.Policies, m *manifest.Object,
) ([]admissionregistrationv1.ExpressionWarning, error) {
	var policy admissionregistrationv1.ValidatingAdmissionPolicy
	stored, err := server.Read(ctx, m.Object)
	if err := cmp.Or(err, runtime.DefaultUnstructuredConverter.FromUnstructured(stored, &policy)); err != nil {
		return nil, fmt.Errorf("read the policy: %w", err)
	}
	if policy.Status.TypeChecking == nil {
		return nil, errors.New("the API server has not checked its types")
	}
	return policy.Status.TypeChecking.ExpressionWarnings, nil
}

// checkResources reports the resources in the rules of a policy or a binding that match nothing.
func checkResources(_ context.Context, server *undertest.Policies, m *manifest.Object) check.Outcome {
	if !m.IsAdmissionConfiguration() {
		return check.NotApplicable("the manifest has no rules")
	}
	outcome, spec, served := check.Passed(), SpecOf(m), server.Resources()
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
				if problem := whyUnmatched(served, rule.Rule, name); problem != "" {
					outcome = check.Join(outcome, failed(m, fmt.Sprintf("%s[%d].resources[%d]", list.path, i, j), name,
						fmt.Sprintf("the rule never matches %s: %s", name, problem)))
				}
			}
		}
	}
	return outcome
}

// whyUnmatched returns why a resource in a rule matches nothing, or "". It also returns "" if the rule has
// a group of custom resources whose CRDs are missing.
func whyUnmatched(served []*check.Resource, rule admissionregistrationv1.Rule, pattern string) string {
	has := func(list []string, name string) bool {
		return slices.Contains(list, "*") || slices.Contains(list, name)
	}
	elsewhere, others := sets.New[string](), sets.New[string]()
	for _, r := range served {
		for _, subresource := range append([]string{""}, r.Subresources...) {
			name := strings.TrimSuffix(r.Resource+"/"+subresource, "/")
			switch isMatched := manifests.MatchesPattern(pattern, name); {
			case isMatched && has(rule.APIGroups, r.Group) && has(rule.APIVersions, r.Version):
				return ""
			case isMatched:
				elsewhere.Insert(fmt.Sprintf("group %q, version %s", r.Group, r.Version))
			case has(rule.APIGroups, r.Group):
				others.Insert(name)
			}
		}
	}
	isCustom := func(group string) bool {
		return group == "*" || strings.Contains(group, ".") && !scheme.Scheme.IsGroupRegistered(group)
	}
	switch {
	case len(elsewhere) > 0 && !strings.Contains(pattern, "*") &&
		(len(others) > 0 || !slices.ContainsFunc(rule.APIGroups, isCustom)):
		return "the resource is in " + strings.Join(sets.List(elsewhere), " and in ")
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

// checkServed reports a caBundle with which API servers do not establish a CRD. The test server does
// not get the conversion webhook, so it cannot say that.
func checkServed(_ context.Context, _ *undertest.Policies, m *manifest.Object) check.Outcome {
	if !m.IsCRD() {
		return check.NotApplicable("the manifest is not a CRD")
	}
	const path = "spec.conversion.webhook.clientConfig.caBundle"
	if c := CRDOf(m).Spec.Conversion; c != nil && c.Webhook != nil && c.Webhook.ClientConfig != nil {
		if errs := webhook.ValidateCABundle(field.NewPath(path), c.Webhook.ClientConfig.CABundle); len(errs) > 0 {
			return failed(m, path, path, "API servers do not serve the CRD until caBundle is replaced "+
				"(InvalidCABundle): "+errs[0].Detail)
		}
	}
	return check.Passed()
}
