package preflight

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// This file has what kubectl and Helm would be told, but what the requests of the check do not show: the check
// creates missing namespaces, and sends no uid.

// checkAsClient adds these findings for an object whose kind is served.
func (c *checker) checkAsClient(s *submission) {
	c.checkHelm(s)
	c.checkNamespace(s)
	if s.GetName() == "" && s.GetGenerateName() != "" {
		s.warn(ruleWarnings, "metadata.generateName", "metadata.generateName: kubectl create accepts it, but an "+
			"object needs a name to be applied")
	}
	if s.GetUID() != "" && c.methodOf(s.Object) == manifest.ServerSide && !c.existsWithUID(s.Object) {
		s.deny(ruleObjects, "metadata.uid", "it is rejected: metadata.uid: no existing object has this uid")
		s.advise("Remove the fields that an API server has added, or add the object to --cluster.")
	}
}

func (c *checker) existsWithUID(o manifest.Object) bool {
	existing := c.replaced[o.ID()]
	return existing != nil && existing.GetUID() == o.GetUID()
}

func (c *checker) checkNamespace(s *submission) {
	const field = "metadata.namespace"
	name := s.GetNamespace()
	isMissing := slices.Contains(c.created, name) && c.snapshot.hasAll("namespaces") && c.isComplete
	switch {
	case name == "":
	case c.Namespace != "" && name != c.Namespace && !isFromHelm(s.Object):
		s.deny(ruleObjects, field, "%s is %q, but --namespace is %q, so kubectl rejects it", field, name, c.Namespace)
		s.advise("Correct one of them, or leave out --namespace.")
	case isMissing && isFromHelm(s.Object) && name == c.namespace():
		s.warn(ruleReferences, field, "the cluster lacks the namespace %s", name)
		s.advise("Create it, or install the chart with --create-namespace.")
		s.lastFinding().shared = "namespace " + name
	case isMissing:
		s.deny(ruleObjects, field, "it is rejected: %s: neither the cluster nor the manifests have %q", field, name)
		s.lastFinding().shared = "namespace " + name
	}
}
