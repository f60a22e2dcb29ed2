package registration

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"strconv"
	"sync"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/forwarder"
)

// heldConversions keeps the conversion webhooks of CRDs pointed at the forwarder. A mutating
// webhook replaces the clientConfig in each write of such a CRD, and remembers the clientConfig
// that the writer intended. It is safe for concurrent use.
type heldConversions struct {
	mu    sync.Mutex
	byCRD map[string]*heldConversion
}

type heldConversion struct {
	name string // of the webhook
	// held is the clientConfig in the stored CRD, which points at the forwarder. meant is the one
	// that the CRD would have without Gatehouse; it is nil if the CRD has no conversion webhook.
	held  clientConfig
	meant *clientConfig
}

// hold pins the conversion webhook h to forwarded, a URL of the forwarder, which it rewrites as a
// Service reference.
func (c *heldConversions) hold(h *installation.Webhook, forwarded clientConfig) {
	address, _ := url.Parse(*forwarded.URL)             // the forwarder has made it
	port, _ := strconv.ParseInt(address.Port(), 10, 32) // likewise
	forwarded.URL, forwarded.Service = nil, &admissionregistrationv1.ServiceReference{
		Namespace: metav1.NamespaceSystem, Name: forwarder.ServiceName, Path: &address.Path, Port: new(int32(port)),
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byCRD[h.Configuration] = &heldConversion{name: h.Name, held: forwarded, meant: h.ClientConfig.DeepCopy()}
}

// patchFor records the conversion clientConfig in a write of a CRD, and returns a patch that points
// it at the forwarder. It returns nil if the CRD has no conversion webhook to redirect.
func (c *heldConversions) patchFor(request *admissionv1.AdmissionRequest) []Object {
	var crd struct {
		Spec struct {
			Conversion struct {
				Webhook struct{ ClientConfig *clientConfig }
			}
		}
	}
	_ = json.Unmarshal(request.Object.Raw, &crd) // the API server has encoded it
	sent := crd.Spec.Conversion.Webhook.ClientConfig
	c.mu.Lock()
	defer c.mu.Unlock()
	conversion := c.byCRD[request.Name]
	if conversion == nil {
		return nil
	}
	if !ptr.Deref(request.DryRun, false) {
		conversion.meant = meantBy(sent, conversion.held, ptr.Deref(conversion.meant, clientConfig{}))
	}
	if sent == nil {
		return nil
	}
	return []Object{{"op": "add", "path": "/spec/conversion/webhook/clientConfig", "value": conversion.held}}
}

// meantBy returns the clientConfig that the writer of a CRD intends. A program that reads, modifies
// and writes the CRD sends the forwarder's values (held) back in the fields that it did not set.
// These fields get their values from earlier, the last intended clientConfig.
func meantBy(sent *clientConfig, held, earlier clientConfig) *clientConfig {
	if sent == nil {
		return nil
	}
	if bytes.Equal(sent.CABundle, held.CABundle) {
		sent.CABundle = earlier.CABundle
	}
	service := sent.Service
	switch {
	case service == nil:
		return sent
	case service.Name == forwarder.ServiceName && earlier.Service == nil:
		sent.Service, sent.URL = nil, earlier.URL
		return sent
	case service.Name == forwarder.ServiceName:
		service.Namespace, service.Name = earlier.Service.Namespace, earlier.Service.Name
	}
	before := ptr.Deref(earlier.Service, admissionregistrationv1.ServiceReference{})
	if ptr.Equal(service.Path, held.Service.Path) {
		service.Path = before.Path
	}
	if ptr.Equal(service.Port, held.Service.Port) {
		service.Port = before.Port
	}
	return sent
}

// written returns the conversion webhooks as they would be stored if Gatehouse did not redirect
// them.
func (c *heldConversions) written() (all []*installation.Webhook) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for crd, conversion := range c.byCRD {
		if conversion.meant != nil {
			webhook := entry{Name: conversion.name, ClientConfig: *conversion.meant}
			all = append(all, &installation.Webhook{MutatingWebhook: webhook, Configuration: crd, IsConversion: true})
		}
	}
	return all
}

// holderName is the name of the configuration that HoldConversions installs.
const holderName = ownPrefix + "conversions"

// HoldConversions installs a mutating webhook that keeps the conversion webhooks of the manifests'
// CRDs pointed at the forwarder. Changing the CRDs once is not enough, because some operators keep
// writing their own caBundle into them.
func (m *Manager) HoldConversions(ctx context.Context) error {
	if len(m.project.Manifests.Conversions) == 0 {
		return nil
	}
	for _, h := range m.project.Manifests.Conversions {
		if m.project.Serves(h) {
			m.conversions.hold(h, m.forwarder.Forward(h))
			continue
		}
		m.conversions.hold(h, m.forwarder.Relabeler())
		m.api.IgnoreConversions(h.Configuration)
	}
	holder := entry{
		Name:                    "conversions.gatehouse.example.com",
		ClientConfig:            m.forwarder.Mutator(m.conversions.patchFor),
		AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admissionregistrationv1.SideEffectClassNone),
		Rules: []admissionregistrationv1.RuleWithOperations{{
			Operations: []admissionregistrationv1.OperationType{"CREATE", "UPDATE"},
			Rule: admissionregistrationv1.Rule{
				APIGroups: []string{"apiextensions.k8s.io"}, APIVersions: []string{"v1"},
				Resources: []string{"customresourcedefinitions"},
			},
		}},
	}
	service := Object{
		"apiVersion": "v1", "kind": "Service",
		"metadata": Object{"name": forwarder.ServiceName, "namespace": metav1.NamespaceSystem},
		"spec":     Object{"type": corev1.ServiceTypeExternalName, "externalName": "127.0.0.1"},
	}
	return errors.Join(m.objects.create(ctx, service),
		m.objects.create(ctx, newConfiguration(holderName, true, holder)), m.api.WaitUntilInEffect(ctx))
}
