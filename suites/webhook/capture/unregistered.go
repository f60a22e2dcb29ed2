package capture

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// findUnregistered looks for webhooks of custom resources that the server has, but for which the manifests register no
// webhook. It returns their paths by kind.
func findUnregistered(ctx context.Context, env *testEnv, set *manifests.Set) map[string]string {
	client := env.clients[set.Webhooks[0]]
	isServed := func(path string) bool {
		answer := client.Do(ctx, http.MethodPost, path, time.Second, 0, []byte{})
		return answer.Code != 0 && answer.Code != http.StatusNotFound
	}
	found := map[string]string{}
	for _, crd := range set.CRDs {
		for _, mutating := range []bool{true, false} {
			if slices.ContainsFunc(set.Webhooks, func(h *manifests.Webhook) bool {
				return h.Mutating == mutating && matchesDefinition(h, crd)
			}) {
				continue
			}
			for _, path := range likelyPaths(set, crd, mutating) {
				hasPath := func(h *manifests.Webhook) bool { return h.Path() == path }
				if !slices.ContainsFunc(set.Webhooks, hasPath) && isServed(path) {
					found[crd.Spec.Names.Kind] = path
				}
			}
		}
	}
	if len(found) > 0 && isServed("/gatehouse-no-webhook") {
		return nil // the server answers on every path
	}
	return found
}

func matchesDefinition(h *manifests.Webhook, crd *apiextensionsv1.CustomResourceDefinition) bool {
	return slices.ContainsFunc(crd.Spec.Versions, func(v apiextensionsv1.CustomResourceDefinitionVersion) bool {
		return h.MatchesResource(schema.GroupVersionResource{
			Group: crd.Spec.Group, Version: v.Name, Resource: crd.Spec.Names.Plural})
	})
}

// likelyPaths returns the paths that a webhook for a custom resource would have: those that controller-runtime gives
// it, and those of webhooks for other custom resources with the name of this one.
func likelyPaths(set *manifests.Set, crd *apiextensionsv1.CustomResourceDefinition, mutating bool) []string {
	names, prefix := crd.Spec.Names, "/validate-"
	if mutating {
		prefix = "/mutate-"
	}
	var paths []string
	for _, version := range crd.Spec.Versions {
		paths = append(paths, prefix+strings.ReplaceAll(crd.Spec.Group, ".", "-")+"-"+version.Name+"-"+
			strings.ToLower(names.Kind))
	}
	for _, h := range set.Webhooks {
		for _, other := range set.CRDs {
			renamed := strings.NewReplacer(other.Spec.Names.Plural, names.Plural,
				strings.ToLower(other.Spec.Names.Kind), strings.ToLower(names.Kind)).Replace(h.Path())
			if h.Mutating == mutating && matchesDefinition(h, other) && renamed != h.Path() {
				paths = append(paths, renamed)
			}
		}
	}
	return paths
}
