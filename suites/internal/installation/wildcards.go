package installation

import (
	"path"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/utils/ptr"
)

type webhookRule = admissionregistrationv1.RuleWithOperations

// SpellOut returns webhook rules with one group and one resource each. In a group that is named,
// the CRDs of the manifests replace a wildcard for the resource, so "*/status" becomes
// "routes/status". The wildcard stays if it matches no such CRD.
func (s *Installation) SpellOut(rules ...webhookRule) (spelled []webhookRule) {
	for _, rule := range rules {
		for _, entry := range ResourcesIn(rule) {
			rule.APIGroups = []string{entry.Group}
			for _, name := range s.namesFor(rule, entry.Resource) {
				rule.Resources = []string{name}
				spelled = append(spelled, rule)
			}
		}
	}
	return spelled
}

// namesFor returns what replaces a resource of a webhook rule in SpellOut.
func (s *Installation) namesFor(rule webhookRule, resource string) (names []string) {
	parent, subresource, _ := strings.Cut(resource, "/")
	for _, crd := range s.CRDs {
		if parent == "*" && matchesCRD(rule, crd, subresource) {
			names = append(names, path.Join(crd.Spec.Names.Plural, subresource))
		}
	}
	if names == nil {
		return []string{resource}
	}
	return names
}

// matchesCRD reports whether a webhook rule names the group of a CRD, and matches its scope and a
// served version. That version must have the subresource, unless it is "" or "*".
func matchesCRD(rule webhookRule, crd *apiextensionsv1.CustomResourceDefinition, subresource string) bool {
	matchesVersion := func(version apiextensionsv1.CustomResourceDefinitionVersion) bool {
		defined := ptr.Deref(version.Subresources, apiextensionsv1.CustomResourceSubresources{})
		has := map[string]bool{"": true, "*": true, "status": defined.Status != nil, "scale": defined.Scale != nil}
		return version.Served && Includes(rule.APIVersions, version.Name) && has[subresource]
	}
	scope := ptr.Deref(rule.Scope, admissionregistrationv1.AllScopes)
	hasScope := scope == admissionregistrationv1.AllScopes || string(scope) == string(crd.Spec.Scope)
	return slices.Contains(rule.APIGroups, crd.Spec.Group) && hasScope &&
		slices.ContainsFunc(crd.Spec.Versions, matchesVersion)
}
