package webhook

import (
	"context"
	"errors"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/cel"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/match"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/versions"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/services"
)

// convertFunc returns the objects of the request in the version of a kind.
type convertFunc func(schema.GroupVersionKind) (*versions.Version, error)

// match decides whether to call the webhook for the objects in the attributes, and in which version
// to send them. An error means that it cannot decide and that the request is rejected. The reason
// in the outcome explains the result in all cases.
func (o *Options) match(
	ctx context.Context, h *webhook,
	attributes admission.Attributes, convert convertFunc, interfaces admission.ObjectInterfaces,
) (match.Outcome, error) {
	outcome, err := o.matchRequest(ctx, h, attributes, convert, interfaces)
	if err == nil && outcome.Matched && o.Clients.services.OnlyAddresses && !o.hasAddress(h.client) {
		outcome.Matched, outcome.Unreachable = false, true
		outcome.Reason = "it has no address, although " + outcome.Reason
	}
	return outcome, err
}

// hasAddress reports whether the webhook's service or URL has an entry in
// fakeapi.Options.ServiceAddresses, or a handler.
func (o *Options) hasAddress(config clientConfig) bool {
	if service := config.service; service.name != "" {
		return o.Clients.services.Address(service.namespace, service.name, service.port) != ""
	}
	server, err := config.server()
	if err != nil {
		return false
	}
	resolver, address := o.Clients.services, server.address()
	return resolver.Addresses[address] != "" || resolver.Handlers.For(address) != nil
}

func (o *Options) matchRequest(
	ctx context.Context, h *webhook,
	attributes admission.Attributes, convert convertFunc, interfaces admission.ObjectInterfaces,
) (match.Outcome, error) {
	outcome, err := h.criteria.Match(ctx, attributes, interfaces, o.Namespaces)
	if err != nil {
		return outcome, asStatus(err)
	}
	if service := h.client.service; outcome.Matched && o.SkipUnreachable != nil && service.name != "" {
		_, err := o.Clients.services.Resolve(ctx, service.namespace, service.name, service.port)
		if errors.Is(err, services.ErrNoAddress) {
			o.SkipUnreachable(h.configuration, h.name, err)
			outcome.Matched, outcome.Reason = false, "unreachable webhooks are skipped: "+err.Error()
		}
	}
	if !outcome.Matched || h.conditions == nil {
		return outcome, nil
	}
	version, err := convert(outcome.Kind)
	if err != nil {
		return outcome, apierrors.NewInternalError(err)
	}
	matched, failed, err := h.conditions.Match(ctx, &cel.Input{
		Attributes: version.VersionedAttributes,
		Resource:   attributes.GetResource(),
		Authorizer: o.Authorizer,
		Unmatched:  o.Metrics.WebhookConditions(h.name, h.phase),
	})
	if !matched && (err == nil || h.ignoreFailures) {
		o.Metrics.WebhookExcluded(h.name, h.phase, attributes.GetOperation())
	}
	switch {
	case err != nil && h.ignoreFailures:
		outcome.Matched = false
		outcome.Reason = "its matchConditions failed, and failurePolicy is Ignore: " + err.Error()
		return outcome, nil
	case err != nil:
		outcome.Reason = "its matchConditions failed, and failurePolicy is Fail: " + err.Error()
		return outcome, apierrors.NewForbidden(attributes.GetResource().GroupResource(), attributes.GetName(), err)
	case !matched:
		outcome.Matched = false
		outcome.Reason = "match condition " + strconv.Quote(failed) + " is false"
		return outcome, nil
	}
	outcome.Reason += ", and all matchConditions are true"
	return outcome, nil
}

// asStatus returns an API status error unchanged and wraps all other errors in an internal error.
func asStatus(err error) error {
	if status := apierrors.APIStatus(nil); errors.As(err, &status) {
		return err
	}
	return apierrors.NewInternalError(err)
}
