// Package registration knows the webhooks as the API server stores them, with their webhook rules,
// and lets the API server call them through the forwarder. A [Manager] owns the webhooks in the
// project's manifests, their history, and the copies of them that lead to the forwarder. No other
// package reads or updates the program's webhook configurations on the API server.
//
// Only the Manager restarts the process: it calls package program, and then connects the forwarder
// again. Package sender asks for that with [Manager.Recover] after a call without a response. The
// checks in package contract ask for it too.
//
// The program is the server of the webhooks under test. A step is a test request, and its setup is
// the list of objects that must exist for it. The lasting webhooks are those that the program
// stores while no such objects exist.
//
// Start reading at [Manager.Start]. [Manager.ObserveSetup] is for programs that store a webhook
// only while an object exists, such as a policy.
package registration

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/forwarder"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/program"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// Object is a Kubernetes object as decoded JSON.
type Object = edit.Object

// Manager makes the API server call a program through the forwarder. It manages two sets of webhook
// configurations. The originals from the manifests are turned off, and exist only so that the
// program can read and change them. Gatehouse's own configurations are copies of the stored
// originals, and point at the forwarder.
type Manager struct {
	project     *project.Project
	api         *apiclient.Client
	program     *program.Program
	forwarder   *forwarder.Server
	reader      *reader
	stored      *storedWebhooks
	objects     *checkObjects
	conversions *heldConversions
	gate        gate

	registered []Object // Gatehouse's own configurations
	// lasting are the webhooks that the program stores without the objects of a case or a step.
	// complete is what they were after Start or the last AwaitComplete.
	lasting, complete snapshot
	// added holds the webhooks and webhook rules that the program added to lasting since the last
	// AwaitLasting.
	added  snapshot
	setups setups
	// unregistered says why the API server has rejected some webhooks, or is nil.
	unregistered error
}

type (
	entry        = admissionregistrationv1.MutatingWebhook // validating webhooks have a subset of its fields
	webhookRule  = admissionregistrationv1.RuleWithOperations
	clientConfig = admissionregistrationv1.WebhookClientConfig
	condition    = admissionregistrationv1.MatchCondition
)

// Name prefixes of Gatehouse's own webhook configurations, and of the probe objects with which
// package target finds out whether a configuration is in effect.
const (
	ownPrefix   = "gatehouse-check-"
	probePrefix = "0-gatehouse-settle-"
)

// NewManager returns a manager that has installed nothing yet. Call HoldConversions, Install, Watch
// and Start in this order, and Stop in any case.
func NewManager(
	p *project.Project, api *apiclient.Client, program *program.Program, forwarder *forwarder.Server,
) *Manager {
	objects := &checkObjects{api: api, byPath: map[string]Object{}}
	conversions := &heldConversions{byCRD: map[string]*heldConversion{}}
	reader := newReader(api, objects, p.Config.ManifestsFrom)
	return &Manager{
		project: p, api: api, program: program, forwarder: forwarder, objects: objects, conversions: conversions,
		reader: reader,
		stored: &storedWebhooks{
			project: p, api: api, conversions: conversions, reader: reader, last: map[webhookID]entry{},
			ofSetups: sets.New[webhookID](),
		},
	}
}

// Install creates the webhook configurations of the manifests, with a match condition that is
// always false.
func (m *Manager) Install(ctx context.Context) { m.stored.install(ctx) }

// Watch starts to watch the webhook configurations, for [Manager.History].
func (m *Manager) Watch(ctx context.Context) error { return m.reader.watch(ctx) }

// Unregistered returns the errors of the API server for the webhooks that could not be registered,
// or nil. A check reports them too.
func (m *Manager) Unregistered() error { return m.unregistered }

// AddOfCase records that a case created a webhook configuration, so that it is not attributed to
// the program.
func (m *Manager) AddOfCase(object Object) { m.objects.addOfCase(object) }

// Verify returns an error if the program or a policy changed one of Gatehouse's own webhook
// configurations or its Service, even if the change was reverted.
func (m *Manager) Verify(ctx context.Context) error { return m.objects.verify(ctx) }

// forwardedName returns the name of Gatehouse's configuration for the webhook with an index,
// without ownPrefix. API servers call mutating webhooks in the order of these names, so it sorts
// between "a" and "c", the configurations of the forwarder's FirstPeer and LastPeer.
func forwardedName(index int) string { return fmt.Sprintf("b%04d", index) }

func newConfiguration(name string, isMutating bool, entries ...entry) Object {
	kind := "ValidatingWebhookConfiguration"
	if isMutating {
		kind = "MutatingWebhookConfiguration"
	}
	return Object{"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind,
		"metadata": Object{"name": name}, "webhooks": entries}
}

// accepted returns a copy of a webhook with valid values for sideEffects, admissionReviewVersions
// and matchPolicy, so that it can be registered and tested even if the manifests have errors there.
func accepted(h *installation.Webhook) entry {
	e := *h.MutatingWebhook.DeepCopy()
	e.SideEffects, e.AdmissionReviewVersions = new(admissionregistrationv1.SideEffectClassNone), h.ReviewVersions()
	if !h.MatchesEquivalent() {
		e.MatchPolicy = new(admissionregistrationv1.Exact)
	}
	return e
}

func (m *Manager) connectAndRegister(ctx context.Context) error {
	m.adoptServices(ctx)
	if err := m.Connect(ctx); err != nil {
		return err
	}
	m.gate.close(m.project)
	defer m.gate.open()
	return m.register(ctx)
}

// Generation returns the hash of the program's webhooks as they were last read.
func (m *Manager) Generation() Generation { return m.stored.current.generation() }

// Refresh registers the stored webhooks again if the program has changed them. It does not wait.
func (m *Manager) Refresh(ctx context.Context) error {
	err := m.follow(ctx, m.stored.refresh)
	m.added = append(m.added, m.stored.current.additionsTo(slices.Concat(m.lasting, m.added))...)
	return err
}

// AwaitLasting registers the webhooks that the program stores while no objects of a case or a step
// exist, and returns their Generation. The caller must have removed these objects. If the program
// may have changed its webhooks for them, AwaitLasting gives it time to revert the change.
func (m *Manager) AwaitLasting(ctx context.Context) Generation {
	m.api.Fail(m.follow(ctx, func(ctx context.Context) (hasChanged bool, _ error) {
		var limit time.Duration
		if m.program.ReadsObjects() {
			limit = m.project.Waits.Rules
		}
		stored, err := m.stored.await(ctx, m.lasting, limit)
		if err != nil {
			return false, err
		}
		switch {
		case stored.generation() == m.lasting.generation():
			m.lasting = stored // the caBundles may be new
		case m.setups.leadTo(stored):
			// A process that has restarted may wait for its lease before it notices that a setup is gone.
		default:
			m.lasting, m.stored.changedAt = stored, m.project.Waits.Clock.Now()
		}
		m.stored.attributeToSetups(m.added, m.lasting)
		m.added = nil
		return m.stored.adopt(m.lasting), nil
	}))
	return m.Generation()
}

// AwaitComplete is like AwaitLasting, but also waits until the program has stopped writing. It
// reports whether the program has added or changed a webhook since the last call.
func (m *Manager) AwaitComplete(ctx context.Context) (isRewritten bool, _ error) {
	before := m.complete
	if m.AwaitLasting(ctx) == before.generation() || m.program.LacksServer().Reason != "" {
		return false, m.api.Err()
	}
	err := m.follow(ctx, m.stored.waitUntilComplete)
	m.lasting, m.complete = m.stored.current, m.stored.current
	return !before.encoded().IsSuperset(m.complete.encoded()), cmp.Or(m.api.Err(), err)
}

// follow calls look to find out whether the program changed its webhooks. If so, it reconnects the
// forwarder and recreates Gatehouse's copies of the configurations.
func (m *Manager) follow(ctx context.Context, look func(context.Context) (hasChanged bool, _ error)) error {
	if m.program.LacksServer().Reason != "" {
		return nil
	}
	hasChanged, err := look(ctx)
	if !hasChanged || err != nil {
		return err
	}
	err = m.Verify(ctx)
	if err == nil {
		err = m.connectAndRegister(ctx)
	}
	return errors.Join(err, m.api.Rediscover(ctx, m.project.Manifests.CRDs))
}

// adoptServices adds to the project's Manifests the Services that webhooks refer to and that exist
// only on the API server, because the program created them.
func (m *Manager) adoptServices(ctx context.Context) {
	for _, h := range m.project.Manifests.AllWebhooks() {
		ref := h.ClientConfig.Service
		if ref == nil || m.project.Manifests.Service(ref) != nil {
			continue
		}
		path := "/api/v1/namespaces/" + url.PathEscape(ref.Namespace) + "/services/" + url.PathEscape(ref.Name)
		response, service := m.api.Do(ctx, http.MethodGet, path, nil), &corev1.Service{}
		if response.Succeeded() && json.Unmarshal(response.Body, service) == nil {
			m.project.Manifests.Services = append(m.project.Manifests.Services, service)
		}
	}
}

// register creates Gatehouse's own webhook configurations, which point at the forwarder. The
// webhooks get failurePolicy Fail and the longest timeout, so that no bug is hidden.
func (m *Manager) register(ctx context.Context) error {
	create := func(name string, isMutating bool, webhook entry) error {
		webhook.FailurePolicy, webhook.TimeoutSeconds = new(admissionregistrationv1.Fail), new(int32(30))
		webhook.MatchConditions = append(webhook.MatchConditions, condition{
			Name: "gatehouse-not-setup",
			Expression: fmt.Sprintf("request.userInfo.username != %q && "+
				"!(has(request.name) && request.name.startsWith(%q))", apiclient.SetupUser().Username, probePrefix),
		})
		configuration := newConfiguration(ownPrefix+name, isMutating, webhook)
		err := m.objects.create(ctx, configuration)
		if err == nil {
			m.registered = append(m.registered, configuration)
		}
		return err
	}
	for _, earlier := range m.registered {
		m.objects.delete(ctx, earlier)
	}
	m.registered, m.unregistered = nil, nil
	for i, h := range m.project.Manifests.Webhooks { // API servers sort configurations by name
		if !m.project.Serves(h) || !h.IsStored() {
			continue
		}
		webhook := accepted(h)
		webhook.ClientConfig = m.forwarder.Forward(h)
		if err := create(forwardedName(i), h.Mutating, webhook); err != nil {
			m.unregistered = errors.Join(m.unregistered, fmt.Errorf("%s: the webhook %s: %w", h.Position, h, err))
		}
	}
	peer := entry{
		Name: "peer.gatehouse.example.com", ClientConfig: m.forwarder.FirstPeer(),
		AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admissionregistrationv1.SideEffectClassNone),
		Rules: []admissionregistrationv1.RuleWithOperations{{
			Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.Create},
			Rule: admissionregistrationv1.Rule{
				APIGroups: []string{"*"}, APIVersions: []string{"*"}, Resources: []string{"*"}},
		}},
	}
	err := create("a", true, peer)
	peer.ClientConfig = m.forwarder.LastPeer()
	peer.ReinvocationPolicy = new(admissionregistrationv1.IfNeededReinvocationPolicy)
	defer m.forwarder.ExemptOthers()()
	return errors.Join(err, create("c", true, peer), m.api.WaitUntilInEffect(ctx))
}

// OnlyNotFound returns a gap if the program answered all reviews with 404 and its pod has other
// containers, which Gatehouse did not run. The 404 may then not be a bug: a sidecar may load the
// policies that the server needs. Otherwise, it returns the zero value.
func (m *Manager) OnlyNotFound() reports.Gap {
	others := m.program.Info().Container.Others
	if !m.forwarder.HasOnlyNotFound() || len(others) == 0 {
		return reports.Gap{}
	}
	return reports.Gap{
		Key: "containers",
		Reason: "the webhook answers each review with 404, and Gatehouse does not start these containers of its pod: " +
			strings.Join(others, ", "),
		Fix: "If they load the server's policies, provide these in another way, such as a file. If not, correct " +
			"the webhook's path.",
	}
}

// WhySkipped returns why the API server has not called a webhook for a request, or "".
func (m *Manager) WhySkipped(h *installation.Webhook, record decision.Record) string {
	name := ownPrefix + forwardedName(slices.Index(m.project.Manifests.Webhooks, h))
	for _, step := range record.Steps {
		if step.Configuration == name && step.Outcome == decision.Skipped {
			return step.Reason
		}
	}
	return ""
}
