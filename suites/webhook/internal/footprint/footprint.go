// Package footprint says what an installation does to a cluster: which requests its webhooks see and stop, and what
// its service accounts may do. These are facts for whoever installs it, not findings. Start at [Describe].
package footprint

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

// Run is what a check has learned about an installation.
type Run struct {
	// Manifests have the webhooks as they are stored.
	Manifests *manifests.Installation
	Answers   Answers
	// Requests are those of the program to the API server.
	Requests []apiproxy.Request
	// Undefined are the objects in the manifests that were not installed.
	Undefined []manifest.Object
	// Redactor knows the values of Secrets.
	Redactor secrets.Redactor
	// Allows asks the API server whether a service account may make a request.
	Allows func(context.Context, manifests.Account, authorizationv1.ResourceAttributes) (bool, error)
}

// maxNames is the length of a list in one line, unless each of its items matters.
const maxNames = 8

// helmHook is the annotation of the objects that Helm creates only for a step, such as pre-install or test.
const helmHook = "helm.sh/hook"

// Describe returns the section of a report about an installation.
func Describe(ctx context.Context, run Run) *reports.Section {
	whole := reports.Topic{Title: "the installation"}
	whole.Add("adds", additions(run.Manifests)...)
	whole.Add("needs", needs(run)...)
	return &reports.Section{
		Title: "What the installation does to a cluster",
		Description: "The denials, the changes and the requests of the program are only those of this run, which " +
			"generates most of its objects. Far-reaching rights are those that Kubernetes' good practices for " +
			"RBAC name as risks.",
		Topics: slices.Concat([]reports.Topic{whole}, webhookTopics(run), accountTopics(ctx, run)),
	}
}

// additions counts the objects that run or that extend the API, and names the APIs that other servers provide.
func additions(set *manifests.Installation) (lines []string) {
	counts := map[string]int{}
	for _, h := range set.AllWebhooks() {
		if h.Origin != manifests.Deleted {
			counts[typeOf(h)]++
		}
	}
	for _, w := range set.Workloads {
		if !strings.HasPrefix(w.Object.GetAnnotations()[helmHook], "test") {
			counts[w.Kind]++
		}
	}
	for _, o := range set.Installed {
		switch {
		case o.IsCRD():
			counts["CRD"]++
		case strings.HasSuffix(o.GetKind(), "AdmissionPolicy"):
			counts[o.GetKind()]++
		case o.GetKind() == "APIService":
			lines = append(lines, "the APIService "+o.GetName()+", which serves that API for the whole cluster")
		}
	}
	var parts []string
	for _, noun := range slices.Backward(slices.Sorted(maps.Keys(counts))) { // the webhooks come first
		parts = append(parts, reports.Count(counts[noun], noun))
	}
	return slices.Insert(lines, 0, strings.Join(parts, ", "))
}

// needs says what the cluster must already have, or what some program must create.
func needs(run Run) (lines []string) {
	objects := map[string][]string{}
	for _, o := range run.Undefined {
		if group := o.GroupVersionKind().Group; o.GetKind() != "APIService" {
			objects[group] = append(objects[group], o.GetKind()+" "+o.GetName())
		}
	}
	for _, group := range slices.Sorted(maps.Keys(objects)) {
		lines = append(lines, fmt.Sprintf("the CRDs and the controller of %s, for %s", group,
			reports.Some(objects[group], maxNames)))
	}
	if names := missingSecrets(run.Manifests); len(names) > 0 {
		lines = append(lines, "Secrets that you or one of its programs must create: "+reports.Some(names, maxNames))
	}
	return lines
}

// missingSecrets returns the Secrets without which pods cannot start, and that no manifest makes.
func missingSecrets(set *manifests.Installation) []string {
	names := sets.New[string]()
	for _, w := range set.Workloads {
		for _, volume := range w.Template.Spec.Volumes {
			if s := volume.Secret; s != nil && !ptr.Deref(s.Optional, false) {
				names.Insert(s.SecretName)
			}
		}
	}
	for _, secret := range set.Secrets {
		names.Delete(secret.Name)
	}
	for _, certificate := range set.Certificates {
		names.Delete(certificate.SecretName)
	}
	return sets.List(names)
}

// byGroup lists resources for people, such as "pods, secrets; jobs (batch)". The keys are API groups.
func byGroup(resources map[string]sets.Set[string]) string {
	var parts []string
	for _, group := range slices.Sorted(maps.Keys(resources)) {
		names := sets.List(resources[group])
		switch {
		case resources[group].Has("*/*"):
			names = []string{"ALL resources and subresources"}
		case resources[group].Has("*"):
			names = slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, "/") })
			names = slices.Insert(names, 0, "ALL resources")
		}
		text := strings.Join(names, ", ")
		if group == "*" {
			text += " (all groups)"
		} else if group != "" {
			text += " (" + group + ")"
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, "; ")
}

// insert adds values to the set with a key.
func insert(all map[string]sets.Set[string], key string, values ...string) {
	if all[key] == nil {
		all[key] = sets.New[string]()
	}
	all[key].Insert(values...)
}
