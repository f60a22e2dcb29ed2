package registration

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
)

// HandOver prepares the API server for the user's own tests. It gives the program's webhooks
// their addresses and deletes Gatehouse's copies, so that decisions have the user's names and later changes
// of a configuration take effect. After it, call only Stop.
//
// It does nothing unless the target is fakeapi: no other server can call a handler in this process.
func (m *Manager) HandOver(ctx context.Context) error {
	server := m.api.FakeAPI()
	if server == nil {
		return nil
	}
	configurations, err := m.reader.list(ctx)
	if err != nil {
		return err
	}
	var stored []*installation.Webhook
	for _, c := range configurations {
		if err := m.removePlaceholders(ctx, c); err != nil {
			return fmt.Errorf("remove the placeholder caBundle of %s: %w", c.path, err)
		}
		stored = append(stored, c.webhooks...)
	}
	byAddress := map[string][]*installation.Webhook{}
	for _, h := range m.project.Served() {
		byAddress[addressOf(h)] = append(byAddress[addressOf(h)], h)
	}
	for address, webhooks := range byAddress {
		server.HandleWebhooks(address, m.forwarder.Relay(webhooks))
	}
	m.deleteCopies(ctx, stored) // last, so that no request misses a webhook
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

// removePlaceholders removes each caBundle of a configuration that an injector would have replaced, because
// the API server could not load it.
func (m *Manager) removePlaceholders(ctx context.Context, c configuration) error {
	var changes []Object
	for _, h := range c.webhooks {
		if bundle := h.ClientConfig.CABundle; len(bundle) > 0 && !x509.NewCertPool().AppendCertsFromPEM(bundle) {
			changes = append(changes, Object{"name": h.Name, "clientConfig": Object{"caBundle": nil}})
		}
	}
	if changes == nil {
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
