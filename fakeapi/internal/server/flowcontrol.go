package server

import (
	"net/http"
	"slices"
	"strings"

	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
)

// withFlowControl adds the headers that name the FlowSchema and the priority level of a request.
// Many clients turn their own rate limit off when they see them. Unlike upstream's filter, it needs
// no informers, and never delays or rejects a request.
func withFlowControl(next http.Handler, sources *registry.Sources) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		info, hasInfo := request.RequestInfoFrom(req.Context())
		who, hasUser := request.UserFrom(req.Context())
		if hasInfo && hasUser && (info.Verb == "watch" || !isLongRunning(req, info)) {
			if schema, level := classify(sources, who, info); schema != nil {
				w.Header().Set(flowcontrolv1.ResponseHeaderMatchedFlowSchemaUID, string(schema.UID))
				w.Header().Set(flowcontrolv1.ResponseHeaderMatchedPriorityLevelConfigurationUID, string(level.UID))
			}
		}
		next.ServeHTTP(w, req)
	})
}

// classify returns the first FlowSchema, by precedence and name, that matches a request and whose
// level exists.
func classify(
	sources *registry.Sources, who user.Info, info *request.RequestInfo,
) (first *flowcontrolv1.FlowSchema, level *flowcontrolv1.PriorityLevelConfiguration) {
	schemas, levels := sources.FlowControl()
	matches := func(rule flowcontrolv1.PolicyRulesWithSubjects) bool {
		return slices.ContainsFunc(rule.Subjects, func(s flowcontrolv1.Subject) bool { return isSubject(who, s) }) &&
			matchesRequest(rule, info)
	}
	for _, schema := range schemas {
		if (first != nil && first.Spec.MatchingPrecedence <= schema.Spec.MatchingPrecedence) ||
			!slices.ContainsFunc(schema.Spec.Rules, matches) {
			continue
		}
		for _, l := range levels {
			if l.Name == schema.Spec.PriorityLevelConfiguration.Name {
				first, level = schema, l
			}
		}
	}
	return first, level
}

func isSubject(who user.Info, subject flowcontrolv1.Subject) bool {
	switch {
	case subject.User != nil:
		return includes(who.GetName(), subject.User.Name)
	case subject.Group != nil:
		return subject.Group.Name == flowcontrolv1.NameAll || slices.Contains(who.GetGroups(), subject.Group.Name)
	case subject.ServiceAccount != nil && strings.HasPrefix(who.GetName(), serviceaccount.ServiceAccountUsernamePrefix):
		namespace, name, err := serviceaccount.SplitUsername(who.GetName())
		return err == nil && namespace == subject.ServiceAccount.Namespace &&
			includes(name, subject.ServiceAccount.Name)
	}
	return false
}

func matchesRequest(rule flowcontrolv1.PolicyRulesWithSubjects, info *request.RequestInfo) bool {
	if !info.IsResourceRequest {
		isPrefix := func(path string) bool {
			return strings.HasPrefix(info.Path, strings.TrimSuffix(strings.TrimSuffix(path, "*"), "/")+"/")
		}
		return slices.ContainsFunc(rule.NonResourceRules, func(r flowcontrolv1.NonResourcePolicyRule) bool {
			return includes(info.Verb, r.Verbs...) &&
				(includes(info.Path, r.NonResourceURLs...) || slices.ContainsFunc(r.NonResourceURLs, isPrefix))
		})
	}
	resource := strings.TrimSuffix(info.Resource+"/"+info.Subresource, "/")
	return slices.ContainsFunc(rule.ResourceRules, func(r flowcontrolv1.ResourcePolicyRule) bool {
		inScope := (info.Namespace == "" && r.ClusterScope) ||
			(info.Namespace != "" && includes(info.Namespace, r.Namespaces...))
		return inScope && includes(info.Verb, r.Verbs...) && includes(info.APIGroup, r.APIGroups...) &&
			includes(resource, r.Resources...)
	})
}

// includes reports whether a list has a value or the wildcard.
func includes(value string, list ...string) bool {
	return slices.Contains(list, value) || slices.Contains(list, "*")
}
