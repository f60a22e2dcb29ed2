package undertest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// Registration lets the API server call a program through the forwarder. It manages two sets of webhook
// configurations. Those of the manifests exist for the webhook's process, which may change them, and get no
// request. Those of the check lead to the forwarder.
type Registration struct {
	// Unregistered says why the API server has rejected some webhooks, or is nil. A check reports that too.
	Unregistered error

	options   *Options
	api       *api
	program   *Program
	forwarder *forwarder
	history   *history

	registered   []Object // the configurations of the check
	isRegistered bool
	isIsolated   bool // the API server skips all webhooks but those of the check
}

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
func (r *Registration) installConfigurations(ctx context.Context) {
	for _, written := range r.options.Manifests.Configurations {
		isMutating := written.GetKind() == "MutatingWebhookConfiguration"
		var entries []entry
		for _, h := range r.options.Manifests.Webhooks {
			if h.Configuration == written.GetName() && h.Mutating == isMutating {
				entries = append(entries, accepted(h))
				entries[len(entries)-1].MatchConditions = never()
			}
		}
		configuration := newConfiguration(written.GetName(), isMutating, entries...)
		configuration["metadata"] = written.Object["metadata"]
		r.api.create(ctx, configuration) // a check reports configurations that the API server rejects
	}
}

// activate registers the webhooks of the running program.
func (r *Registration) activate(ctx context.Context) error {
	return inOrder(ctx, r.waitForWebhooks, r.adoptServices, r.connect, r.register)
}

// adoptServices adds the Services of webhooks that the process has created itself.
func (r *Registration) adoptServices(ctx context.Context) error {
	for _, h := range r.options.Manifests.Webhooks {
		ref := h.ClientConfig.Service
		if ref == nil || r.options.Manifests.Service(ref) != nil {
			continue
		}
		path := "/api/v1/namespaces/" + url.PathEscape(ref.Namespace) + "/services/" + url.PathEscape(ref.Name)
		answer, service := r.api.prepare(ctx, http.MethodGet, path, nil), &corev1.Service{}
		if answer.Succeeded() && json.Unmarshal(answer.Body, service) == nil {
			r.options.Manifests.Services = append(r.options.Manifests.Services, service)
		}
	}
	return nil
}

// waitForWebhooks waits until there is a webhook to check, and until the process has registered all of its own.
func (r *Registration) waitForWebhooks(ctx context.Context) error {
	r.program.WaitUntilIdle(ctx)
	limit := r.options.Waits.Quiet
	if r.options.Config.Run != nil {
		limit = r.options.Config.Run.ReadyTimeout()
	}
	known, changedAt := r.history.count(), r.options.Waits.Clock.Now()
	var err error
	isComplete := func() bool {
		if _, err = r.adoptConfigurations(ctx); err != nil {
			return true
		}
		if count := r.history.count(); count != known {
			known, changedAt = count, r.options.Waits.Clock.Now()
		}
		isAdopted := func(h *manifests.Webhook) bool { return h.IsAdopted }
		registersItself := slices.ContainsFunc(r.options.Manifests.Webhooks, isAdopted)
		return len(r.options.Manifests.AllWebhooks()) > 0 &&
			(!registersItself || r.options.Waits.Clock.Since(changedAt) > r.options.Waits.Quiet)
	}
	r.options.Waits.Until(ctx, limit, isComplete)
	if err := cmp.Or(err, ctx.Err()); err != nil || len(r.options.Manifests.AllWebhooks()) > 0 {
		return err
	}
	return &reports.InputError{Err: fmt.Errorf("found no webhook in the manifests, and the process has registered none "+
		"within %s: add a ValidatingWebhookConfiguration or a MutatingWebhookConfiguration", limit)}
}

// registerLate registers the webhooks that the process has added since the last call of register. It reports
// whether there are any.
func (r *Registration) registerLate(ctx context.Context) (bool, error) {
	registered, err := r.registeredWebhooks(ctx)
	for _, h := range r.options.Manifests.Webhooks {
		delete(registered, webhookID{h.Configuration, h.Name, h.Mutating})
	}
	if len(registered) == 0 || err != nil || r.program.restartError != nil {
		return false, err
	}
	before := len(r.options.Manifests.Webhooks)
	r.isRegistered = false
	err = errors.Join(r.activate(ctx), r.api.rediscover(ctx, r.options.Manifests.CRDs))
	return len(r.options.Manifests.Webhooks) > before, err
}

// injectFromSecret is the annotation with which cert-manager copies the issuer in a Secret to caBundle.
const injectFromSecret = "cert-manager.io/inject-ca-from-secret"

// adoptConfigurations takes over what the webhook's process has written into configurations: paths,
// rules of webhooks that had none, and new webhooks. It turns the configurations off again if the API server
// would call them, and returns the caBundle of each webhook.
func (r *Registration) adoptConfigurations(ctx context.Context) (map[*manifests.Webhook][]byte, error) {
	caBundles := map[*manifests.Webhook][]byte{}
	for _, isMutating := range []bool{true, false} {
		empty := newConfiguration("", isMutating)
		resource := r.api.ResourceOf(empty)
		objects, err := r.api.list(ctx, collectionPath(resource, empty))
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", resource.Resource, err)
		}
		for _, object := range objects {
			if isOwn(nameOf(object)) {
				continue
			}
			object["apiVersion"], object["kind"] = empty["apiVersion"], empty["kind"]
			if err := r.adopt(ctx, object, isMutating, caBundles); err != nil {
				return nil, err
			}
		}
	}
	var all []byte // a process with its own certificate uses it for conversions too
	for _, h := range r.options.Manifests.AllWebhooks() {
		if h.IsConversion || !strings.Contains(string(caBundles[h]), "BEGIN CERTIFICATE") {
			caBundles[h] = h.ClientConfig.CABundle
		}
		if namespace, name, isInjected := strings.Cut(h.Annotations[injectFromSecret], "/"); isInjected {
			data, _ := r.api.dataOf(ctx, pod.Secret, url.PathEscape(namespace), name)
			caBundles[h] = slices.Concat(caBundles[h], []byte("\n"), data["ca.crt"])
		}
		all = slices.Concat(all, []byte("\n"), caBundles[h])
		if h.IsConversion {
			caBundles[h] = slices.Concat(all, []byte("\n"), r.forwarder.writtenCA(h))
		}
	}
	return caBundles, nil
}

func (r *Registration) adopt(
	ctx context.Context, object Object, isMutating bool, caBundles map[*manifests.Webhook][]byte,
) error {
	var stored admissionregistrationv1.MutatingWebhookConfiguration
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object, &stored); err != nil {
		return err
	}
	isInStored := func(h *manifests.Webhook) bool { return h.Configuration == stored.Name && h.Mutating == isMutating }
	if !r.isRegistered {
		if err := r.addUnknown(object, stored); err != nil {
			return err
		}
	}
	isOn := false
	for i, entry := range stored.Webhooks {
		isOn = isOn || !reflect.DeepEqual(entry.MatchConditions, never())
		stored.Webhooks[i].MatchConditions = never()
		for _, h := range r.options.Manifests.Webhooks {
			if !isInStored(h) || h.Name != entry.Name {
				continue
			}
			caBundles[h] = entry.ClientConfig.CABundle
			if r.isRegistered {
				continue
			}
			h.ClientConfig = entry.ClientConfig
			if len(h.Rules) == 0 || h.IsAdopted {
				h.Rules = entry.Rules
				h.NamespaceSelector, h.ObjectSelector = entry.NamespaceSelector, entry.ObjectSelector
			}
		}
	}
	if !isOn || r.isIsolated {
		return nil
	}
	return r.api.prepare(ctx, http.MethodPatch, objectPath(r.api.ResourceOf(object), object),
		Object{"webhooks": stored.Webhooks}).Err()
}

// addUnknown adds the webhooks of a stored configuration that the manifests lack.
func (r *Registration) addUnknown(object Object, stored admissionregistrationv1.MutatingWebhookConfiguration) error {
	written := manifest.Object{Unstructured: &unstructured.Unstructured{Object: object}}
	written.File = r.options.Config.Path
	parsed, err := manifests.New([]manifest.Object{written})
	if err != nil {
		return err
	}
	for _, added := range parsed.Webhooks {
		isSame := func(h *manifests.Webhook) bool {
			return h.Configuration == stored.Name && h.Mutating == added.Mutating && h.Name == added.Name
		}
		if !slices.ContainsFunc(r.options.Manifests.Webhooks, isSame) {
			added.IsAdopted = true
			r.options.Manifests.AddWebhook(added)
		}
	}
	return nil
}

// holdConversions lets the conversion webhooks of all CRDs lead to the forwarder, whatever is written there.
// Some operators keep writing their own issuer into their CRDs.
func (r *Registration) holdConversions(ctx context.Context) error {
	if len(r.options.Manifests.Conversions) == 0 {
		return nil
	}
	addresses := map[*manifests.Webhook]admissionregistrationv1.WebhookClientConfig{}
	for _, h := range r.options.Manifests.Conversions {
		if r.options.serves(h) {
			addresses[h] = r.forwarder.forward(h)
			continue
		}
		addresses[h] = r.forwarder.relabeler()
		r.api.unconverted = append(r.api.unconverted, h.Configuration)
	}
	holder := entry{
		Name:                    "conversions.gatehouse.example.com",
		ClientConfig:            r.forwarder.redirectConversions(addresses),
		AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admissionregistrationv1.SideEffectClassNone),
		Rules: []admissionregistrationv1.RuleWithOperations{{
			Operations: []admissionregistrationv1.OperationType{"CREATE", "UPDATE"},
			Rule: admissionregistrationv1.Rule{
				APIGroups: []string{"apiextensions.k8s.io"}, APIVersions: []string{"v1"},
				Resources: []string{"customresourcedefinitions"},
			},
		}},
	}
	created := r.api.create(ctx, newConfiguration(ownPrefix+"conversions", true, holder))
	return errors.Join(created.Err(), r.api.waitUntilInEffect(ctx))
}

// register creates the configurations of the check. The webhooks get failurePolicy Fail and the
// longest timeout, so that no fault is hidden.
func (r *Registration) register(ctx context.Context) error {
	r.isRegistered = true
	create := func(name string, isMutating bool, webhook entry) error {
		webhook.FailurePolicy, webhook.TimeoutSeconds = new(admissionregistrationv1.Fail), new(int32(30))
		webhook.MatchConditions = append(webhook.MatchConditions, condition{
			Name: "gatehouse-not-setup",
			Expression: fmt.Sprintf("request.userInfo.username != %q && "+
				"!(has(request.name) && request.name.startsWith(%q))", setupUser().Username, probePrefix),
		})
		configuration := newConfiguration(ownPrefix+name, isMutating, webhook)
		r.registered = append(r.registered, configuration)
		return r.api.create(ctx, configuration).Err()
	}
	for _, earlier := range r.registered {
		r.api.prepare(ctx, http.MethodDelete, objectPath(r.api.ResourceOf(earlier), earlier), nil)
	}
	r.registered = nil
	for i, h := range r.options.Manifests.Webhooks { // API servers sort configurations by name
		if !r.options.serves(h) { // ListWebhooks says so
			continue
		}
		webhook := accepted(h)
		webhook.ClientConfig = r.forwarder.forward(h)
		if err := create(forwardedName(i), h.Mutating, webhook); err != nil {
			r.Unregistered = errors.Join(r.Unregistered, fmt.Errorf("%s: the webhook %s: %w", h.Position, h, err))
		}
	}
	peer := entry{
		Name: "peer.gatehouse.example.com", ClientConfig: r.forwarder.peer(false), AdmissionReviewVersions: []string{"v1"},
		SideEffects: new(admissionregistrationv1.SideEffectClassNone),
		Rules: []admissionregistrationv1.RuleWithOperations{{
			Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create},
			Rule: admissionregistrationv1.Rule{
				APIGroups: []string{"*"}, APIVersions: []string{"*"}, Resources: []string{"*"}},
		}},
	}
	err := create("a", true, peer)
	peer.ClientConfig = r.forwarder.peer(true)
	peer.ReinvocationPolicy = new(admissionregistrationv1.IfNeededReinvocationPolicy)
	r.forwarder.turnOff()
	defer r.forwarder.turnOn()
	return errors.Join(err, create("c", true, peer), r.api.waitUntilInEffect(ctx))
}
