package preflight

import (
	"github.com/gatehouse-dev/gatehouse/reports"
)

// The ids of the rules that Rules returns.
const (
	ruleObjects       = "preflight.objects"
	rulePods          = "preflight.pods"
	ruleCRDs          = "preflight.definitions"
	ruleReferences    = "preflight.references"
	ruleRollingUpdate = "preflight.rolling-update"
	ruleUnique        = "preflight.unique"
	ruleKustomize     = "preflight.kustomize"
	ruleOperators     = "preflight.operators"
	ruleWarnings      = "preflight.warnings"
	ruleAssumptions   = "preflight.assumptions"
)

// Rules returns the rules of Check. In addition, Check applies those rules of package webhook that
// need only manifests, and reports their findings as warnings.
func Rules() []reports.Rule {
	const docs = "https://kubernetes.io/docs/"
	const admission = docs + "reference/access-authn-authz/admission-controllers/"
	return []reports.Rule{{
		ID: ruleObjects, Level: reports.LevelFailure, Source: admission,
		Statement: "The API server admits each object.",
	}, {
		ID: rulePods, Level: reports.LevelFailure, Source: admission,
		Statement: "The API server admits what the controller of a workload creates.",
		Effect:    "The workload can be applied, but its pods do not start.",
	}, {
		ID: ruleCRDs, Level: reports.LevelFailure,
		Source:    docs + "concepts/extend-kubernetes/api-extension/custom-resources/",
		Statement: "The cluster or the manifests define the kind of each object.",
		Fix:       "Correct the apiVersion, or install the CustomResourceDefinition first.",
	}, {
		ID: ruleReferences, Level: reports.LevelWarning, Source: admission,
		Statement: "The manifests contain the service accounts, priority classes and runtime classes that " +
			"their pods need.",
		Fix: "Add the object to the manifests, or describe the cluster with --cluster.",
	}, {
		ID: ruleRollingUpdate, Level: reports.LevelWarning,
		Source:    docs + "concepts/workloads/controllers/deployment/#max-surge",
		Statement: "The quotas allow the additional pods of a rolling update.",
	}, {
		ID: ruleUnique, Level: reports.LevelWarning, Source: docs + "concepts/overview/working-with-objects/names/",
		Statement: "The manifests contain each object once.",
	}, {
		ID: ruleWarnings, Level: reports.LevelWarning, Source: admission,
		Statement: "The API server has no warnings about an object.",
	}, {
		ID: ruleKustomize, Level: reports.LevelWarning, Source: "https://kubectl.docs.kubernetes.io/faq/kustomize/",
		Statement: "Each kustomization reads only the files in and below its directory, and other kustomizations.",
		Effect:    "kubectl apply -k rejects it. Flux does not.",
		Fix:       "Move the file, or give its directory a kustomization and list that directory in resources.",
	}, {
		ID: ruleOperators, Level: reports.LevelNote, Source: reports.Manual + "experimental.md#check-manifests",
		Statement: "The manifests have no custom resource from which an operator creates more objects. Gatehouse " +
			"cannot check those objects.",
	}, {
		ID: ruleAssumptions, Level: reports.LevelNote, Source: reports.Manual + "experimental.md#check-manifests",
		Statement: "The check uses the same Kubernetes version and namespaces as the cluster, and applies " +
			"all of the manifests.",
	}}
}

// The kinds of checklist items that are specific to preflight.
const (
	kindWorkload reports.ItemKind = "workload"
	kindDeletion reports.ItemKind = "deletion"
	// kindCondition is a part of the cluster's state that can cause denials but is unknown, such as
	// the user's permissions.
	kindCondition reports.ItemKind = "cluster condition"
)
