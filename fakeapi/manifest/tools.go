package manifest

import (
	"slices"
	"strings"
)

// This file has what Helm, Flux and Argo CD read from an object. See
// https://helm.sh/docs/topics/charts_hooks/, https://fluxcd.io/flux/components/kustomize/kustomizations/ and
// https://argo-cd.readthedocs.io/en/stable/user-guide/sync-options/.

const fluxPrefix = "kustomize.toolkit.fluxcd.io/"

// IsHook reports whether the object is a hook of Helm or Argo CD. Several hooks can have the same name,
// because each replaces the one before it.
func (o Object) IsHook() bool {
	const argo = "argocd.argoproj.io/hook"
	return field(o, "metadata", "annotations", "helm.sh/hook") != nil ||
		field(o, "metadata", "annotations", argo) != nil && !o.hasAnnotation(argo, "Skip")
}

// IsInCRDs reports whether the object comes from the directory crds of a chart, which Helm installs only once.
func (o Object) IsInCRDs() bool { return isInCRDs(o.Template) }

func isInCRDs(template string) bool {
	return strings.Contains("/"+template, "/crds/") && !strings.Contains("/"+template, "/templates/")
}

// IsKept reports whether the object stays in the cluster if a new version of the manifests lacks it.
func (o Object) IsKept() bool {
	return o.IsHook() || o.IsInCRDs() || o.hasAnnotation("helm.sh/resource-policy", "keep") ||
		o.tellsFlux("prune", "disabled") || o.tellsFlux("reconcile", "disabled") || o.tellsFlux("ssa", "ignore") ||
		o.HasSyncOption("Prune=false")
}

// HasSyncOption reports whether the object has an option for Argo CD, such as "Replace=true".
func (o Object) HasSyncOption(option string) bool {
	return o.hasAnnotation("argocd.argoproj.io/sync-options", option)
}

// isAlwaysReplaced reports whether the manifest is never applied as an update.
func (o Object) isAlwaysReplaced() bool {
	return o.IsHook() || o.HasSyncOption("Force=true") && o.HasSyncOption("Replace=true") ||
		o.tellsFlux("ssa", "IfNotPresent")
}

// isReplacedIfInvalid reports whether the object is deleted and created if the API server rejects its update.
func (o Object) isReplacedIfInvalid() bool {
	return o.isForced || o.tellsFlux("force", "enabled") || o.HasSyncOption("Force=true")
}

// hasAnnotation reports whether an annotation has a value, alone or in a list with commas.
func (o Object) hasAnnotation(name, value string) bool {
	text, _ := field(o, "metadata", "annotations", name).(string)
	return slices.ContainsFunc(strings.Split(text, ","), func(item string) bool {
		return strings.EqualFold(strings.TrimSpace(item), value)
	})
}

// tellsFlux reports whether the object has a setting of Flux, which can also be a label.
func (o Object) tellsFlux(name, value string) bool {
	label, _ := field(o, "metadata", "labels", fluxPrefix+name).(string)
	return o.hasAnnotation(fluxPrefix+name, value) || strings.EqualFold(label, value)
}
