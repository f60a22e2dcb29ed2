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

	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/forwarder"
)

// heldConversions lets the conversion webhooks of CRDs lead to the forwarder, whatever is written there, and
// remembers what was meant. It is safe for concurrent use.
type heldConversions struct {
	mu    sync.Mutex
	byCRD map[string]*heldConversion
}

type heldConversion struct {
	name string // of the webhook
	// held is in the stored CRD. meant would be there without the check; it is nil if the CRD has no webhook.
	held  clientConfig
	meant *clientConfig
}

// hold adds a conversion webhook, which API servers reach at a URL of the forwarder.
func (c *heldConversions) hold(h *manifests.Webhook, forwarded clientConfig) {
	address, _ := url.Parse(*forwarded.URL)             // the forwarder has made it
	port, _ := strconv.ParseInt(address.Port(), 10, 32) // likewise
	forwarded.URL, forwarded.Service = nil, &admissionregistrationv1.ServiceReference{
		Namespace: metav1.NamespaceSystem, Name: forwarder.ServiceName, Path: &address.Path, Port: new(int32(port)),
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byCRD[h.Configuration] = &heldConversion{name: h.Name, held: forwarded, meant: h.ClientConfig.DeepCopy()}
}

// patchFor returns the patch for a write of a CRD, or nil.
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

// meantBy returns the address that a writer means. What it has left as it was held keeps its earlier value.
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

// written returns the conversion webhooks as they would be stored without the check.
func (c *heldConversions) written() (all []*manifests.Webhook) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for crd, conversion := range c.byCRD {
		if conversion.meant != nil {
			webhook := entry{Name: conversion.name, ClientConfig: *conversion.meant}
			all = append(all, &manifests.Webhook{MutatingWebhook: webhook, Configuration: crd, IsConversion: true})
		}
	}
	return all
}

// HoldConversions lets the conversion webhooks of all CRDs lead to the forwarder, whatever is
// written there. Some operators keep writing their own issuer into their CRDs.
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
		m.objects.create(ctx, newConfiguration(ownPrefix+"conversions", true, holder)), m.api.WaitUntilInEffect(ctx))
}
