package preflight

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// This file reports errors that kubectl or Helm would run into, but that preflight's own requests
// avoid: preflight creates missing namespaces, and never sends metadata.uid.

// checkAsClient adds findings for the errors that only kubectl or Helm would get for an object,
// such as a missing namespace. The API server must serve the object's kind.
func checkAsClient(s *submission, p *plan, initial initialState, inventory *inventory) {
	p.release.check(s, initial, inventory)
	checkNamespace(s, p, initial.createdNamespaces)
	if s.GetName() == "" && s.GetGenerateName() != "" {
		s.warn(ruleWarnings, "metadata.generateName", "metadata.generateName: kubectl create accepts it, but an "+
			"object needs a name to be applied")
	}
	if s.GetUID() != "" && p.methodOf(s.Object) == manifest.ServerSide && !initial.existsWithUID(s.Object) {
		s.deny(ruleObjects, "metadata.uid", "it is rejected: metadata.uid: no existing object has this uid")
		s.setFix("Remove the fields that an API server has added, or add the object to --cluster.")
	}
}

func checkNamespace(s *submission, p *plan, created []string) {
	const field = "metadata.namespace"
	name, wanted := s.GetNamespace(), p.options.Namespace
	isMissing := slices.Contains(created, name) && p.input.snapshot.hasAll("namespaces") && p.isComplete
	switch {
	case name == "":
	case wanted != "" && name != wanted && !isFromHelm(s.Object):
		s.deny(ruleObjects, field, "%s is %q, but --namespace is %q, so kubectl rejects it", field, name, wanted)
		s.setFix("Use the same namespace in both places, or leave out --namespace.")
	case isMissing && isFromHelm(s.Object) && name == p.options.namespace():
		s.warn(ruleReferences, field, "the cluster lacks the namespace %s", name)
		s.setFix("Create it, or install the chart with --create-namespace.")
		s.shareCause("namespace " + name)
	case isMissing:
		s.deny(ruleObjects, field, "it is rejected: %s: neither the cluster nor the manifests have %q", field, name)
		s.shareCause("namespace " + name)
	}
}
