package undertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
)

// This file manages two sets of webhook configurations. Those of the manifests exist for the webhook's
// process, which may change them, and get no request. Those of the check lead to the forwarder.

type (
	entry     = admissionregistrationv1.MutatingWebhook // validating webhooks have a part of its fields
	condition = admissionregistrationv1.MatchCondition
)

// The beginnings of the names of the check's configurations, and of the target's probes.
const (
	ownPrefix   = "gatehouse-check-"
	probePrefix = "0-gatehouse-settle-"
)

// isOwn reports whether a configuration belongs to the check or to the target.
func isOwn(name string) bool {
	return strings.Contains(name, ownPrefix) || strings.HasPrefix(name, probePrefix)
}

// forwardedName returns the name of the check's configuration for a webhook, without ownPrefix. API servers
// sort it between those of the two other webhooks of steps.
func forwardedName(index int) string { return fmt.Sprintf("b%04d", index) }

func never() []condition { return []condition{{Name: "gatehouse-never", Expression: "false"}} }

func newConfiguration(name string, isMutating bool, entries ...entry) Object {
	kind := "ValidatingWebhookConfiguration"
	if isMutating {
		kind = "MutatingWebhookConfiguration"
	}
	return Object{"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind,
		"metadata": Object{"name": name}, "webhooks": entries}
}

// accepted returns a webhook with valid values in the fields that do not affect its answers.
func accepted(h *manifests.Webhook) entry {
	e := *h.MutatingWebhook.DeepCopy()
	e.SideEffects, e.AdmissionReviewVersions = new(admissionregistrationv1.SideEffectClassNone), h.ReviewVersions()
	if !h.MatchesEquivalent() {
		e.MatchPolicy = new(admissionregistrationv1.Exact)
	}
	return e
}

// installConfigurations creates the configurations of the manifests, turned off.
func (w *Webhook) installConfigurations(ctx context.Context) {
	for _, written := range w.Manifests.Configurations {
		isMutating := written.GetKind() == "MutatingWebhookConfiguration"
		var entries []entry
		for _, h := range w.Manifests.Webhooks {
			if h.Configuration == written.GetName() && h.Mutating == isMutating {
				entries = append(entries, accepted(h))
				entries[len(entries)-1].MatchConditions = never()
			}
		}
		configuration := newConfiguration(written.GetName(), isMutating, entries...)
		configuration["metadata"] = written.Object["metadata"]
		w.create(ctx, configuration) // a check reports configurations that the API server rejects
	}
}

// waitForWebhooks waits until there is a webhook to check, and until the process has registered all of its own.
func (w *Webhook) waitForWebhooks(ctx context.Context) error {
	w.WaitUntilIdle(ctx)
	limit := w.Waits.Quiet
	if w.Config.Run != nil {
		limit = w.Config.Run.ReadyTimeout()
	}
	known, changedAt := w.registrations.count(), w.Waits.Clock.Now()
	var err error
	isComplete := func() bool {
		if _, err = w.adoptConfigurations(ctx); err != nil {
			return true
		}
		if count := w.registrations.count(); count != known {
			known, changedAt = count, w.Waits.Clock.Now()
		}
		isAdopted := func(h *manifests.Webhook) bool { return h.IsAdopted }
		registersItself := slices.ContainsFunc(w.Manifests.Webhooks, isAdopted)
		return len(w.Manifests.AllWebhooks()) > 0 && (!registersItself || w.Waits.Clock.Since(changedAt) > w.Waits.Quiet)
	}
	w.Waits.Until(ctx, limit, isComplete)
	if err := cmp.Or(err, ctx.Err()); err != nil || len(w.Manifests.AllWebhooks()) > 0 {
		return err
	}
	return &reports.InputError{Err: fmt.Errorf("found no webhook in the manifests, and the process has registered none "+
		"within %s: add a ValidatingWebhookConfiguration or a MutatingWebhookConfiguration", limit)}
}

// registerLate registers the webhooks that the process has added since the last call of register. It reports
// whether there are any.
func (w *Webhook) registerLate(ctx context.Context) (bool, error) {
	registered, err := w.registeredWebhooks(ctx)
	for _, h := range w.Manifests.Webhooks {
		delete(registered, registration{h.Configuration, h.Name, h.Mutating})
	}
	if len(registered) == 0 || err != nil || w.restartError != nil {
		return false, err
	}
	before := len(w.Manifests.Webhooks)
	w.isRegistered = false
	err = inOrder(ctx, w.waitForWebhooks, w.connect, w.register, w.rediscover, w.prepareSamples)
	return len(w.Manifests.Webhooks) > before, err
}

// adoptConfigurations takes over what the webhook's process has written into configurations: paths,
// rules of webhooks that had none, and new webhooks. It turns the configurations off again if the API server
// would call them, and returns the caBundle of each webhook.
func (w *Webhook) adoptConfigurations(ctx context.Context) (map[*manifests.Webhook][]byte, error) {
	caBundles := map[*manifests.Webhook][]byte{}
	for _, isMutating := range []bool{true, false} {
		empty := newConfiguration("", isMutating)
		resource := w.ResourceOf(empty)
		list := w.prepare(ctx, http.MethodGet, collectionPath(resource, empty), nil)
		if list.Err() != nil {
			return nil, fmt.Errorf("list %s: %w", resource.Resource, list.Err())
		}
		items, _ := list.Fields()["items"].([]any)
		for _, item := range items {
			object := item.(Object)
			if isOwn(nameOf(object)) {
				continue
			}
			object["apiVersion"], object["kind"] = empty["apiVersion"], empty["kind"]
			if err := w.adopt(ctx, object, isMutating, caBundles); err != nil {
				return nil, err
			}
		}
	}
	var all []byte // a process with its own certificate uses it for conversions too
	for _, h := range w.Manifests.AllWebhooks() {
		if h.IsConversion || !strings.Contains(string(caBundles[h]), "BEGIN CERTIFICATE") {
			caBundles[h] = h.ClientConfig.CABundle
		}
		all = slices.Concat(all, []byte("\n"), caBundles[h])
		if h.IsConversion {
			caBundles[h] = slices.Concat(all, []byte("\n"), w.forwarder.writtenCA(h))
		}
	}
	return caBundles, nil
}

func (w *Webhook) adopt(
	ctx context.Context, object Object, isMutating bool, caBundles map[*manifests.Webhook][]byte,
) error {
	var stored admissionregistrationv1.MutatingWebhookConfiguration
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object, &stored); err != nil {
		return err
	}
	isInStored := func(h *manifests.Webhook) bool { return h.Configuration == stored.Name && h.Mutating == isMutating }
	if !w.isRegistered {
		if err := w.addUnknown(object, stored); err != nil {
			return err
		}
	}
	isOn := false
	for i, entry := range stored.Webhooks {
		isOn = isOn || !reflect.DeepEqual(entry.MatchConditions, never())
		stored.Webhooks[i].MatchConditions = never()
		for _, h := range w.Manifests.Webhooks {
			if !isInStored(h) || h.Name != entry.Name {
				continue
			}
			caBundles[h] = entry.ClientConfig.CABundle
			if w.isRegistered {
				continue
			}
			h.ClientConfig = entry.ClientConfig
			if len(h.Rules) == 0 || h.IsAdopted {
				h.Rules = entry.Rules
				h.NamespaceSelector, h.ObjectSelector = entry.NamespaceSelector, entry.ObjectSelector
			}
		}
	}
	if !isOn || w.isIsolated {
		return nil
	}
	return w.prepare(ctx, http.MethodPatch, objectPath(w.ResourceOf(object), object), Object{"webhooks": stored.Webhooks}).Err()
}

// addUnknown adds the webhooks of a stored configuration that the manifests lack.
func (w *Webhook) addUnknown(object Object, stored admissionregistrationv1.MutatingWebhookConfiguration) error {
	written := manifest.Object{Unstructured: &unstructured.Unstructured{Object: object}}
	written.File = w.Config.Path
	parsed, err := manifests.New([]manifest.Object{written})
	if err != nil {
		return err
	}
	for _, added := range parsed.Webhooks {
		isSame := func(h *manifests.Webhook) bool {
			return h.Configuration == stored.Name && h.Mutating == added.Mutating && h.Name == added.Name
		}
		if !slices.ContainsFunc(w.Manifests.Webhooks, isSame) {
			added.IsAdopted = true
			w.Manifests.AddWebhook(added)
		}
	}
	return nil
}

// holdConversions lets the conversion webhooks of all CRDs lead to the forwarder, whatever is written there.
// Some operators keep writing their own issuer into their CRDs.
func (w *Webhook) holdConversions(ctx context.Context) error {
	if len(w.Manifests.Conversions) == 0 {
		return nil
	}
	holder := entry{
		Name: "conversions.gatehouse.example.com", ClientConfig: w.forwarder.redirectConversions(w.Manifests.Conversions),
		AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admissionregistrationv1.SideEffectClassNone),
		Rules: []admissionregistrationv1.RuleWithOperations{{
			Operations: []admissionregistrationv1.OperationType{"CREATE", "UPDATE"},
			Rule: admissionregistrationv1.Rule{
				APIGroups: []string{"apiextensions.k8s.io"}, APIVersions: []string{"v1"},
				Resources: []string{"customresourcedefinitions"},
			},
		}},
	}
	created := w.create(ctx, newConfiguration(ownPrefix+"conversions", true, holder))
	return errors.Join(created.Err(), w.waitUntilInEffect(ctx))
}

// register creates the configurations of the check. The webhooks get failurePolicy Fail and the
// longest timeout, so that no fault is hidden.
func (w *Webhook) register(ctx context.Context) error {
	w.isRegistered = true
	create := func(name string, isMutating bool, webhook entry) error {
		webhook.FailurePolicy, webhook.TimeoutSeconds = new(admissionregistrationv1.Fail), new(int32(30))
		webhook.MatchConditions = append(webhook.MatchConditions, condition{
			Name: "gatehouse-not-setup",
			Expression: fmt.Sprintf("request.userInfo.username != %q && "+
				"!(has(request.name) && request.name.startsWith(%q))", setupUser().Username, probePrefix),
		})
		configuration := newConfiguration(ownPrefix+name, isMutating, webhook)
		w.registered = append(w.registered, configuration)
		return w.create(ctx, configuration).Err()
	}
	for _, earlier := range w.registered {
		w.prepare(ctx, http.MethodDelete, objectPath(w.ResourceOf(earlier), earlier), nil)
	}
	w.registered = nil
	for i, h := range w.Manifests.Webhooks { // API servers sort configurations by name
		if w.Config.Run != nil && w.Manifests.IsServedElsewhere(h) { // ListWebhooks says so
			continue
		}
		webhook := accepted(h)
		webhook.ClientConfig = w.forwarder.forward(h)
		if err := create(forwardedName(i), h.Mutating, webhook); err != nil {
			w.Unregistered = errors.Join(w.Unregistered, fmt.Errorf("%s: the webhook %s: %w", h.Position, h, err))
		}
	}
	peer := entry{
		Name: "peer.gatehouse.example.com", ClientConfig: w.forwarder.peer(false), AdmissionReviewVersions: []string{"v1"},
		SideEffects: new(admissionregistrationv1.SideEffectClassNone),
		Rules: []admissionregistrationv1.RuleWithOperations{{
			Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create},
			Rule: admissionregistrationv1.Rule{
				APIGroups: []string{"*"}, APIVersions: []string{"*"}, Resources: []string{"*"}},
		}},
	}
	err := create("a", true, peer)
	peer.ClientConfig = w.forwarder.peer(true)
	peer.ReinvocationPolicy = new(admissionregistrationv1.IfNeededReinvocationPolicy)
	w.forwarder.locked(func() { w.forwarder.isOff = true })
	defer w.forwarder.locked(func() { w.forwarder.isOff = false })
	return errors.Join(err, create("c", true, peer), w.waitUntilInEffect(ctx))
}
