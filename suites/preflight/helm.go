package preflight

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// This file has the order in which Helm installs a chart. See
// https://helm.sh/docs/topics/charts_hooks/.

// phase is a stage of a Helm installation or upgrade. phaseBefore and phaseAfter contain the pre-
// and post- hooks, and phaseMain the ordinary objects.
type phase int

const (
	// phaseFirst contains the objects that exist before Helm runs any hook, such as the CRDs in
	// crds/.
	phaseFirst phase = iota
	phaseBefore
	phaseMain
	phaseAfter
	// phaseLast contains the hooks for other Helm commands, such as helm test.
	phaseLast
)

func isFromHelm(o manifest.Object) bool { return source.Template(o) != "" }

// chartOf returns the name of the chart from which an object was rendered.
func chartOf(o manifest.Object) string {
	name, _, _ := strings.Cut(source.Template(o), "/")
	return name
}

// isKeptByHelm reports whether an object stays in the cluster if a new version of its chart
// lacks it.
func isKeptByHelm(o manifest.Object) bool {
	policy := strings.TrimSpace(o.GetAnnotations()["helm.sh/resource-policy"])
	return o.IsReplaced || source.IsInCRDs(o) || strings.EqualFold(policy, "keep")
}

// release determines the order in which Helm creates the manifests. It is immutable.
type release struct {
	manifests []manifest.Object
	isUpgrade bool
	// knowsCRDs means that the input shows which CRDs an earlier installation created from crds/.
	// The output of helm get manifest does not include them.
	knowsCRDs bool
}

func newRelease(manifests, old []manifest.Object, snapshot snapshotInfo) release {
	return release{
		manifests: manifests, isUpgrade: len(old) > 0,
		knowsCRDs: snapshot.hasAllCRDs() || slices.ContainsFunc(old, source.IsInCRDs),
	}
}

// phaseOf returns the phase in which Helm creates an object. Objects that do not come from Helm are
// in the main phase. A hook that is both pre- and post- is checked only for its first run.
func (r release) phaseOf(o manifest.Object) phase {
	if source.IsInCRDs(o) {
		return phaseFirst
	}
	if !isFromHelm(o) || o.GetAnnotations()["helm.sh/hook"] == "" {
		return phaseMain
	}
	events, command := hookEvents(o), r.command()
	switch {
	case slices.Contains(events, "pre-"+command):
		return phaseBefore
	case slices.Contains(events, "post-"+command):
		return phaseAfter
	case slices.Contains(events, "pre-install") && !workloads.Is(o.ID().GroupKind): // left over from helm install
		return phaseFirst
	}
	return phaseLast
}

// command returns the Helm command that applies the manifests.
func (r release) command() string {
	if r.isUpgrade {
		return "upgrade"
	}
	return "install"
}

// hookEvents returns the events at which Helm creates a hook, such as pre-install.
func hookEvents(o manifest.Object) []string {
	return strings.Split(strings.ToLower(strings.ReplaceAll(o.GetAnnotations()["helm.sh/hook"], " ", "")), ",")
}

// compare orders objects by their phases, and hooks by their weights and then by their names.
func (r release) compare(a, b manifest.Object) int {
	weight := func(o manifest.Object) int {
		n, _ := strconv.Atoi(o.GetAnnotations()["helm.sh/hook-weight"]) // Helm also ignores the error
		return n
	}
	first, second := r.phaseOf(a), r.phaseOf(b)
	if first != second || (first != phaseBefore && first != phaseAfter) {
		return cmp.Compare(first, second)
	}
	return cmp.Or(cmp.Compare(weight(a), weight(b)), cmp.Compare(a.GetName(), b.GetName()))
}

// inOrder reorders sorted objects so that hooks come where Helm runs them. Namespaces and CRDs stay
// first; release.check reports those that Helm would create too late. late lists the objects, such
// as service accounts, that may be created only after a hook that needs them.
func (r release) inOrder(sorted []manifest.Object) (ordered, late []manifest.Object) {
	if !slices.ContainsFunc(sorted, func(o manifest.Object) bool { return isFromHelm(o) && o.IsReplaced }) {
		return sorted, nil
	}
	isFirst := func(o manifest.Object) bool { return o.HoldsObjects() || (isShared(o) && !isFromHelm(o)) }
	others := without(sorted, isFirst)
	slices.SortStableFunc(others, r.compare)
	return slices.Concat(only(sorted, isFirst), others), only(others, isShared)
}

// check adds findings if Helm would create an object before its CRD or its namespace. The API
// server cannot report these problems, because inOrder always puts CRDs and namespaces first.
func (r release) check(s *submission, initial initialState, inventory *inventory) {
	r.checkCRD(s, initial.definedKinds)
	if source.IsInCRDs(s.Object) && r.isUpgrade && !r.knowsCRDs {
		s.omit(kindCondition, "crds", "Helm does not upgrade crds/, but the old CRDs are unknown",
			"Add the installed CRDs to --from or to --cluster.")
	}
	id := coreID("Namespace", "", s.GetNamespace())
	namespace, isStored := inventory.manifests[id]
	isNew := isStored && initial.replaced[id] == nil && isFromHelm(namespace) && r.phaseOf(namespace) > phaseBefore
	if r.phaseOf(s.Object) == phaseBefore && isNew && chartOf(namespace) == chartOf(s.Object) {
		s.warn(ruleReferences, id.String(),
			"it is rejected unless the cluster has the %s: Helm creates that later", id)
	}
}

// checkCRD adds a failure for a custom resource if Helm looks up its kind before the CRD exists.
// Helm looks up the kinds of all ordinary objects before it creates any of them, and the kind of a
// hook when it runs the hook. checkCRD does not check whether the CRD is established by then.
func (r release) checkCRD(s *submission, definedKinds sets.Set[schema.GroupKind]) {
	kind := s.ID().GroupKind
	if !isFromHelm(s.Object) || definedKinds.Has(kind) || manifest.IsBuiltIn(kind.Group) {
		return
	}
	crds := only(r.manifests, func(o manifest.Object) bool {
		defined, isCRD := definedKind(o)
		return isCRD && defined == kind
	})

	hasOwn := slices.ContainsFunc(crds, func(o manifest.Object) bool { return chartOf(o) == chartOf(s.Object) })
	isInTime := func(crd manifest.Object) bool {
		switch {
		case chartOf(crd) != chartOf(s.Object):
			return !hasOwn || !isFromHelm(crd) || source.IsInCRDs(crd)
		case source.IsInCRDs(crd):
			return !r.isUpgrade || !r.knowsCRDs
		}
		return r.phaseOf(s.Object) != phaseMain && r.compare(crd, s.Object) < 0
	}
	switch {
	case len(crds) == 0 || slices.ContainsFunc(crds, isInTime):
	case source.IsInCRDs(crds[0]):
		s.deny(ruleCRDs, "", "its CRD is new in crds/, which Helm does not install in an upgrade")
		s.setFix("Apply the CRD before the upgrade.")
	default:
		s.deny(ruleCRDs, "", "Helm fails on this object, because it looks up the kind before it creates the CRD in %s",
			source.Template(crds[0]))
		s.setFix("Move the CRD to crds/, or make the object a hook that runs after the installation.")
	}
}
