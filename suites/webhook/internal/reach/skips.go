package reach

import (
	"fmt"
	"path"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file keeps the reasons for which the API server did not call a webhook. Only fakeapi records them.

// skip is a request that a webhook did not get.
type skip struct {
	request decision.Request
	reason  string
}

// AddSkip records why a webhook did not get a request. It keeps one reason for each operation on an object.
func (n *Counts) AddSkip(h *installation.Webhook, request decision.Request, reason string) {
	key := skipKey{h, request.Operation, request.Kind.Kind, request.Name}
	if !n.skipped.Has(key) {
		n.skipped.Insert(key)
		n.skips[h] = append(n.skips[h], skip{request, reason})
	}
}

type skipKey struct {
	webhook               *installation.Webhook
	operation, kind, name string
}

// NearestSkip says why a webhook did not get the request that came nearest to its webhook rules. It
// returns "" if no request for one of its resources has a recorded reason. object, if not nil, limits the
// requests to those for it.
func (n *Counts) NearestSkip(h *installation.Webhook, object Object) string {
	skips := slices.DeleteFunc(slices.Clone(n.skips[h]), func(s skip) bool {
		isOther := object != nil && (s.request.Kind.Kind != object["kind"] || s.request.Name != edit.NameOf(object))
		return isOther || s.nearness(h) == 0
	})
	if len(skips) == 0 {
		return ""
	}
	s := slices.MaxFunc(skips, func(a, b skip) int { return a.nearness(h) - b.nearness(h) })
	return fmt.Sprintf("%s skips the %s of the %s %s: %s", h.Title(), s.request.Operation, s.request.Kind.Kind,
		s.request.Name, s.reason)
}

// nearness is 2 if a webhook rule matches the request, 1 if one has its resource, and otherwise 0.
func (s skip) nearness(h *installation.Webhook) int {
	resource := s.request.Resource
	switch {
	case h.MatchesResource(resource.GroupVersion().WithResource(path.Join(resource.Resource, s.request.Subresource)),
		admissionregistrationv1.OperationType(s.request.Operation)):
		return 2
	case h.NamesResource(resource.GroupResource()):
		return 1
	}
	return 0
}
