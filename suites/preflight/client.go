package preflight

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// This file has what kubectl and Helm would be told, but what the requests of the check do not
// show: the check creates missing namespaces, and sends no uid.

// checkAsClient adds these findings for an object whose kind is served.
func checkAsClient(s *submission, p *plan, initial initialState, inventory *inventory) {
	p.release.check(s, initial, inventory)
	checkNamespace(s, p, initial.createdNamespaces)
	if s.GetName() == "" && s.GetGenerateName() != "" {
		s.warn(ruleWarnings, "metadata.generateName", "metadata.generateName: kubectl create accepts it, but an "+
			"object needs a name to be applied")
	}
	if s.GetUID() != "" && p.methodOf(s.Object) == manifest.ServerSide && !initial.existsWithUID(s.Object) {
		s.deny(ruleObjects, "metadata.uid", "it is rejected: metadata.uid: no existing object has this uid")
		s.advise("Remove the fields that an API server has added, or add the object to --cluster.")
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
		s.advise("Correct one of them, or leave out --namespace.")
	case isMissing && isFromHelm(s.Object) && name == p.options.namespace():
		s.warn(ruleReferences, field, "the cluster lacks the namespace %s", name)
		s.advise("Create it, or install the chart with --create-namespace.")
		s.shareCause("namespace " + name)
	case isMissing:
		s.deny(ruleObjects, field, "it is rejected: %s: neither the cluster nor the manifests have %q", field, name)
		s.shareCause("namespace " + name)
	}
}
