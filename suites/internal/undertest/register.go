package undertest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
)

// This file manages two sets of webhook configurations. Those of the manifests exist for the webhook's
// process, which may change them, and match no request. Those of the check lead to the forwarder.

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

// waitForWebhooks waits until there is a webhook to check. The process may have to register it first.
func (w *Webhook) waitForWebhooks(ctx context.Context) error {
	w.WaitUntilIdle(ctx)
	limit := time.Second
	if w.Config.Run != nil {
		limit = w.Config.Run.ReadyTimeout()
	}
	hasWebhooks := func(context.Context) (bool, error) {
		_, err := w.adoptConfigurations(ctx)
		return len(w.Manifests.AllWebhooks()) > 0, err
	}
	err := wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, limit, true, hasWebhooks)
	if wait.Interrupted(err) && ctx.Err() == nil {
		return &reports.InputError{Err: fmt.Errorf("%s: found no webhook in the manifests, and the process has registered none "+
			"within %s: add a ValidatingWebhookConfiguration or a MutatingWebhookConfiguration", w.Config.Path, limit)}
	}
	return err
}

// adoptConfigurations takes over what the webhook's process has written into configurations: paths,
// rules of webhooks that had none, and new webhooks. It turns the configurations off again, and returns
// the caBundle of each webhook.
func (w *Webhook) adoptConfigurations(ctx context.Context) (map[*manifests.Webhook][]byte, error) {
	caBundles := map[*manifests.Webhook][]byte{}
	for _, isMutating := range []bool{true, false} {
		empty := newConfiguration("", isMutating)
		resource := w.ResourceOf(empty)
		list := w.prepare(ctx, http.MethodGet, collectionPath(resource, empty), nil)
		if list.err != nil {
			return nil, fmt.Errorf("list %s: %w", resource.Resource, list.err)
		}
		items, _ := list.object["items"].([]any)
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
			caBundles[h] = all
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
	if !slices.ContainsFunc(w.Manifests.Webhooks, isInStored) && !w.isRegistered {
		written := manifest.Object{Unstructured: &unstructured.Unstructured{Object: object}}
		written.File = w.Config.Path
		if err := w.Manifests.AddWebhooks(written); err != nil {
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
			if len(h.Rules) == 0 {
				h.Rules = entry.Rules
				h.NamespaceSelector, h.ObjectSelector = entry.NamespaceSelector, entry.ObjectSelector
			}
		}
	}
	if !isOn {
		return nil
	}
	return w.prepare(ctx, http.MethodPatch, objectPath(w.ResourceOf(object), object), Object{"webhooks": stored.Webhooks}).err
}

// forwardConversions gives the definitions of custom resources the address of the forwarder.
func (w *Webhook) forwardConversions(ctx context.Context) error {
	for _, h := range w.Manifests.Conversions {
		at := w.forwarder.forward(h)
		patch := generate.With(Object{}, Object{"service": nil, "url": *at.URL}, "spec", "conversion", "webhook", "clientConfig")
		get(patch, "spec", "conversion", "webhook", "clientConfig").(Object)["caBundle"] = at.CABundle
		definitions := w.ResourceOf(Object{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition"})
		path := definitions.Path("", h.Configuration, "")
		if err := w.prepare(ctx, http.MethodPatch, path, patch).err; err != nil {
			return fmt.Errorf("set the address of the conversion webhook of %s: %w", h.Configuration, err)
		}
	}
	return nil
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
				"!(has(request.name) && request.name.startsWith(%q))", setupUser().Name, probePrefix),
		})
		return w.create(ctx, newConfiguration(ownPrefix+name, isMutating, webhook)).err
	}
	for i, h := range w.Manifests.Webhooks { // API servers sort configurations by name
		webhook := accepted(h)
		webhook.ClientConfig = w.forwarder.forward(h)
		_ = create(fmt.Sprintf("b%04d", i), h.Mutating, webhook) // checks report that it is rejected and not reached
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
