package cel

import (
	"context"
	"fmt"
	"sync"

	"k8s.io/apiserver/pkg/authorization/authorizer"
)

// CacheDecisions returns an authorizer that caches all decisions of another one. Use a new one for
// each request. If from is nil, the result is nil.
func CacheDecisions(from authorizer.UnconditionalAuthorizer) authorizer.UnconditionalAuthorizer {
	if from == nil {
		return nil
	}
	return &cachingAuthorizer{from: from}
}

type cachingAuthorizer struct {
	from      authorizer.UnconditionalAuthorizer
	decisions sync.Map // maps an authorizerQuestion to a func() authorizerDecision
}

// authorizerQuestion is the cache key. It contains all attributes that can affect the decision of
// an authorizer.
type authorizerQuestion struct {
	user                                                               string
	verb, path, namespace, group, version, resource, subresource, name string
	isResource                                                         bool
	fieldSelector, labelSelector                                       string
}

type authorizerDecision struct {
	decision authorizer.Decision
	reason   string
	err      error
}

// Authorize implements authorizer.UnconditionalAuthorizer.
func (c *cachingAuthorizer) Authorize(
	ctx context.Context, a authorizer.Attributes,
) (authorizer.Decision, string, error) {
	q := authorizerQuestion{
		verb:        a.GetVerb(),
		path:        a.GetPath(),
		namespace:   a.GetNamespace(),
		group:       a.GetAPIGroup(),
		version:     a.GetAPIVersion(),
		resource:    a.GetResource(),
		subresource: a.GetSubresource(),
		name:        a.GetName(),
		isResource:  a.IsResourceRequest(),
	}
	if u := a.GetUser(); u != nil {
		q.user = fmt.Sprintf("%q %q %q %q", u.GetName(), u.GetUID(), u.GetGroups(), u.GetExtra())
	}
	fields, err := a.GetFieldSelector()
	q.fieldSelector = fmt.Sprint(fields, err)
	labels, err := a.GetLabelSelector()
	q.labelSelector = fmt.Sprint(labels, err)
	ask, _ := c.decisions.LoadOrStore(q, sync.OnceValue(func() authorizerDecision {
		decision, reason, err := c.from.Authorize(ctx, a)
		return authorizerDecision{decision, reason, err}
	}))
	got := ask.(func() authorizerDecision)()
	return got.decision, got.reason, got.err
}
