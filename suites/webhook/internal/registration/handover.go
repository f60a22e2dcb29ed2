package registration

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
)

// HandOver prepares the API server for the user's own tests. It turns the program's webhook
// configurations on and deletes Gatehouse's, so that decisions have the user's names and later changes
// of a configuration take effect. After it, call only Stop.
//
// It does nothing unless the target is fakeapi: no other server can call a handler in this process.
func (m *Manager) HandOver(ctx context.Context) error {
	server := m.api.FakeAPI()
	if server == nil {
		return nil
	}
	byAddress := map[string][]*installation.Webhook{}
	for _, h := range m.project.Served() {
		byAddress[addressOf(h)] = append(byAddress[addressOf(h)], h)
	}
	for address, webhooks := range byAddress {
		server.HandleWebhooks(address, m.forwarder.Relay(webhooks))
	}
	configurations, err := m.reader.list(ctx)
	if err != nil {
		return err
	}
	var stored []*installation.Webhook
	for _, c := range configurations { // before the copies are deleted, so that no request misses a webhook
		if err := m.turnOn(ctx, c); err != nil {
			return fmt.Errorf("turn on %s: %w", c.path, err)
		}
		stored = append(stored, c.webhooks...)
	}
	m.deleteCopies(ctx, stored)
	return m.releaseConversions(ctx)
}

// addressOf returns the address of a webhook's server, as a key of fakeapi.Admission.Handlers.
func addressOf(h *installation.Webhook) string {
	var port string
	if service := h.ClientConfig.Service; service != nil {
		port = strconv.Itoa(int(ptr.Deref(service.Port, 443)))
	} else if u, err := url.Parse(ptr.Deref(h.ClientConfig.URL, "")); err == nil {
		port = cmp.Or(u.Port(), "443")
	}
	return net.JoinHostPort(h.ServerName(), port)
}

// turnOn removes the match condition never from the webhooks of a configuration. It also removes each
// caBundle that an injector would have replaced, because the API server could not load it.
func (m *Manager) turnOn(ctx context.Context, c configuration) error {
	changes := []Object{}
	for _, h := range c.webhooks {
		change := Object{"name": h.Name}
		if slices.Contains(h.MatchConditions, never()) {
			change["matchConditions"] = []Object{{"name": never().Name, "$patch": "delete"}}
		}
		if !x509.NewCertPool().AppendCertsFromPEM(h.ClientConfig.CABundle) {
			change["clientConfig"] = Object{"caBundle": nil}
		}
		changes = append(changes, change)
	}
	if len(changes) == 0 { // the configuration is not the program's
		return nil
	}
	request := apiclient.NewRequest(apiclient.SetupUser(), http.MethodPatch, c.path, Object{"webhooks": changes})
	request.ContentType = string(types.StrategicMergePatchType) // the program may be writing other fields
	return m.api.Send(ctx, request).Err()
}

// deleteCopies deletes the configurations that register has created. It keeps the copy of a webhook
// that is not stored, because the API server rejected its configuration as a whole.
func (m *Manager) deleteCopies(ctx context.Context, stored []*installation.Webhook) {
	needed := sets.New[string]()
	for i, h := range m.project.Manifests.Webhooks {
		if find(stored, idOf(h)) == nil {
			needed.Insert(ownPrefix + forwardedName(i))
		}
	}
	for _, own := range m.registered {
		if !needed.Has(edit.NameOf(own)) {
			m.objects.delete(ctx, own)
		}
	}
}

// releaseConversions deletes the webhook of HoldConversions, unless the program can write CRDs. The
// CRDs still point at the forwarder.
func (m *Manager) releaseConversions(ctx context.Context) error {
	if len(m.project.Manifests.Conversions) == 0 {
		return nil
	}
	for _, h := range m.project.Manifests.Conversions {
		for _, verb := range []string{"create", "update", "patch"} {
			write := authorizationv1.ResourceAttributes{
				Verb: verb, Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions", Name: h.Configuration,
			}
			canWrite, err := m.api.Allows(ctx, m.project.Manifests.WebhookServiceAccount(), write)
			if canWrite || err != nil {
				return err
			}
		}
	}
	m.objects.delete(ctx, newConfiguration(holderName, true))
	return nil
}
