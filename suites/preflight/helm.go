package preflight

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/client-go/kubernetes/scheme"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// This file has the order in which Helm installs a chart. See https://helm.sh/docs/topics/charts_hooks/.

// phase is a part of an installation or an upgrade.
type phase int

const (
	// phaseFirst has what exists before Helm runs a hook.
	phaseFirst phase = iota
	phaseBefore
	phaseMain
	phaseAfter
	// phaseLast has the hooks for other commands, such as tests.
	phaseLast
)

func isFromHelm(o manifest.Object) bool { return source.Template(o) != "" }

// chartOf returns the name of the chart whose output has an object.
func chartOf(o manifest.Object) string {
	name, _, _ := strings.Cut(source.Template(o), "/")
	return name
}

// isKeptByHelm reports whether an object stays in the cluster if a new version of its chart lacks it.
func isKeptByHelm(o manifest.Object) bool {
	policy := strings.TrimSpace(o.GetAnnotations()["helm.sh/resource-policy"])
	return o.IsReplaced || source.IsInCRDs(o) || strings.EqualFold(policy, "keep")
}

func (c *checker) isUpgrade() bool { return len(c.old) > 0 }

// phaseOf returns when Helm creates an object. Other objects are in the main phase.
func (c *checker) phaseOf(o manifest.Object) phase {
	if source.IsInCRDs(o) {
		return phaseFirst
	}
	if !isFromHelm(o) || o.GetAnnotations()["helm.sh/hook"] == "" {
		return phaseMain
	}
	events := strings.Split(strings.ToLower(strings.ReplaceAll(o.GetAnnotations()["helm.sh/hook"], " ", "")), ",")
	command := "install"
	if c.isUpgrade() {
		command = "upgrade"
	}
	switch {
	case slices.Contains(events, "pre-"+command):
		return phaseBefore
	case slices.Contains(events, "post-"+command):
		return phaseAfter
	case slices.Contains(events, "pre-install") && !workloads.Is(o.ID().GroupKind): // it is left from the installation
		return phaseFirst
	}
	return phaseLast
}

// compareForHelm orders objects by their phases, and hooks by their weights and then by their names.
func (c *checker) compareForHelm(a, b manifest.Object) int {
	weight := func(o manifest.Object) int {
		n, _ := strconv.Atoi(o.GetAnnotations()["helm.sh/hook-weight"]) // Helm also ignores the error
		return n
	}
	first, second := c.phaseOf(a), c.phaseOf(b)
	if first != second || (first != phaseBefore && first != phaseAfter) {
		return cmp.Compare(first, second)
	}
	return cmp.Or(cmp.Compare(weight(a), weight(b)), cmp.Compare(a.GetName(), b.GetName()))
}

// inHelmOrder moves the hooks among sorted objects to their places. Namespaces and CRDs stay first: see
// checkHelm. It records the objects that hooks may lack.
func (c *checker) inHelmOrder(sorted []manifest.Object) []manifest.Object {
	if !slices.ContainsFunc(sorted, func(o manifest.Object) bool { return isFromHelm(o) && o.IsReplaced }) {
		return sorted
	}
	isFirst := func(o manifest.Object) bool { return o.HoldsObjects() || (isShared(o) && !isFromHelm(o)) }
	others := without(sorted, isFirst)
	slices.SortStableFunc(others, c.compareForHelm)
	for _, o := range only(others, isShared) {
		c.absent[sharedID(o)] = "Helm creates it later: make it a hook with a lower weight"
	}
	return slices.Concat(only(sorted, isFirst), others)
}

// isLeftUnchanged reports whether an object is in crds/ and exists, so that Helm does not apply it.
func (c *checker) isLeftUnchanged(o manifest.Object) bool {
	kind, _ := definedKind(o)
	return source.IsInCRDs(o) && c.isDefined[kind]
}

// knowsCRDs reports whether the input says what an earlier installation has taken from crds/. The manifest of a
// release lacks that.
func (c *checker) knowsCRDs() bool {
	return c.snapshot.hasAllCRDs() || slices.ContainsFunc(c.old, source.IsInCRDs)
}

// checkHelm adds what depends on the order of Helm, but what the order of the check does not show.
func (c *checker) checkHelm(s *submission) {
	c.checkHelmCRD(s)
	if source.IsInCRDs(s.Object) && c.isUpgrade() && !c.knowsCRDs() {
		s.omit(kindCondition, "crds", "Helm does not upgrade crds/, but the old CRDs are unknown",
			"Add them to --from or to --cluster.")
	}
	id := coreID("Namespace", "", s.GetNamespace())
	namespace, isStored := c.stored[id]
	isNew := isStored && c.replaced[id] == nil && isFromHelm(namespace) && c.phaseOf(namespace) > phaseBefore
	if c.phaseOf(s.Object) == phaseBefore && isNew && chartOf(namespace) == chartOf(s.Object) {
		s.warn(ruleReferences, id.String(), "it is rejected unless the cluster has the %s: Helm creates that later", id)
	}
}

// checkHelmCRD denies a custom resource if Helm needs its CRD before it creates that. Helm looks up
// the kinds of all ordinary objects first, and those of a hook when it runs.
func (c *checker) checkHelmCRD(s *submission) {
	kind := s.ID().GroupKind
	if !isFromHelm(s.Object) || c.isDefined[kind] || scheme.Scheme.IsGroupRegistered(kind.Group) {
		return
	}
	crds := only(c.manifests, func(o manifest.Object) bool {
		defined, isCRD := definedKind(o)
		return isCRD && defined == kind
	})

	hasOwn := slices.ContainsFunc(crds, func(o manifest.Object) bool { return chartOf(o) == chartOf(s.Object) })
	isInTime := func(crd manifest.Object) bool {
		switch {
		case chartOf(crd) != chartOf(s.Object):
			return !hasOwn || !isFromHelm(crd) || source.IsInCRDs(crd)
		case source.IsInCRDs(crd):
			return !c.isUpgrade() || !c.knowsCRDs()
		}
		return c.phaseOf(s.Object) != phaseMain && c.compareForHelm(crd, s.Object) < 0
	}
	switch {
	case len(crds) == 0 || slices.ContainsFunc(crds, isInTime):
	case source.IsInCRDs(crds[0]):
		s.deny(ruleCRDs, "", "its CRD is new in crds/, which Helm does not install in an upgrade")
		s.advise("Apply the CRD before the upgrade.")
	default:
		s.deny(ruleCRDs, "", "Helm must know the kind of this object before it creates the CRD in %s",
			source.Template(crds[0]))
		s.advise("Move the CRD to crds/, or make the object a hook that runs after the installation.")
	}
}
