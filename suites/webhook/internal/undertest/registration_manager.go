package undertest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
)

// Registration lets the API server call a program through the forwarder. It manages two sets of webhook
// configurations. Those of the manifests exist for the webhook's process, which may change them, and get no
// request. Those of the check are copies of what is stored there, and lead to the forwarder.
type Registration struct {
	// Unregistered says why the API server has rejected some webhooks, or is nil. A check reports that too.
	Unregistered error

	options   *Options
	api       *api
	program   *Program
	forwarder *forwarder
	history   *history
	stored    *storedWebhooks
	objects   *checkObjects

	registered []Object // the configurations of the check
	// lasting are the webhooks that the program stores without the objects of a case or a step.
	lasting snapshot
	// isUnstable means that the program has changed its webhooks during both passes of the checks.
	isUnstable bool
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

func newRegistration(p *Program, f *forwarder, isIsolated bool) *Registration {
	objects := &checkObjects{api: p.api, byPath: map[string]Object{}}
	return &Registration{
		options: p.options, api: p.api, program: p, forwarder: f, objects: objects,
		stored: &storedWebhooks{
			options: p.options, api: p.api, forwarder: f, objects: objects, isIsolated: isIsolated,
			last: map[webhookID]entry{},
		},
	}
}

// Protection returns the objects of the check, which the program must not change.
func (r *Registration) Protection() Protection {
	return Protection{Has: r.objects.has, OnWrite: r.objects.inspect}
}

// forwardedName returns the name of the check's configuration for a webhook, without ownPrefix. API servers
// sort it between those of the two other webhooks of steps.
func forwardedName(index int) string { return fmt.Sprintf("b%04d", index) }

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

// activate registers the webhooks of the running program.
func (r *Registration) activate(ctx context.Context) error {
	r.program.WaitUntilIdle(ctx)
	if _, err := r.stored.waitUntilComplete(ctx); err != nil {
		return err
	}
	r.lasting = snapshotOf(r.options.Manifests)
	return inOrder(ctx, r.adoptServices, r.connect, r.register, r.objects.verify)
}

// follow looks for a change of the stored webhooks. After one, it registers them again.
func (r *Registration) follow(ctx context.Context, look func(context.Context) (drift, error)) (drift, error) {
	if r.program.lacksServer().Reason != "" {
		return noDrift, nil
	}
	found, err := look(ctx)
	if found == noDrift || err != nil {
		return noDrift, err
	}
	err = inOrder(ctx, r.objects.verify, r.adoptServices, r.connect, r.register)
	return found, errors.Join(err, r.api.rediscover(ctx, r.options.Manifests.CRDs))
}

// awaitLasting returns the webhooks that the program stores without the objects of a case or a step,
// which must be gone. If these objects can have caused a change, it waits for that to go too.
func (r *Registration) awaitLasting(ctx context.Context) snapshot {
	_, err := r.follow(ctx, func(ctx context.Context) (found drift, err error) {
		r.options.Waits.Until(ctx, r.options.Waits.Rules, func() bool {
			var latest drift
			latest, err = r.stored.adopt(ctx)
			found = max(found, latest)
			return err != nil || snapshotOf(r.options.Manifests) == r.lasting || !r.program.readsObjects()
		})
		return found, err
	})
	r.api.err = cmp.Or(r.api.err, err)
	r.lasting = snapshotOf(r.options.Manifests)
	return r.lasting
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

// register creates the configurations of the check. The webhooks get failurePolicy Fail and the
// longest timeout, so that no fault is hidden.
func (r *Registration) register(ctx context.Context) error {
	create := func(name string, isMutating bool, webhook entry) error {
		webhook.FailurePolicy, webhook.TimeoutSeconds = new(admissionregistrationv1.Fail), new(int32(30))
		webhook.MatchConditions = append(webhook.MatchConditions, condition{
			Name: "gatehouse-not-setup",
			Expression: fmt.Sprintf("request.userInfo.username != %q && "+
				"!(has(request.name) && request.name.startsWith(%q))", setupUser().Username, probePrefix),
		})
		configuration := newConfiguration(ownPrefix+name, isMutating, webhook)
		err := r.objects.create(ctx, configuration)
		if err == nil {
			r.registered = append(r.registered, configuration)
		}
		return err
	}
	for _, earlier := range r.registered {
		r.objects.delete(ctx, earlier)
	}
	r.registered, r.Unregistered = nil, nil
	for i, h := range r.options.Manifests.Webhooks { // API servers sort configurations by name
		if !r.options.serves(h) || h.Origin == manifests.Deleted { // ListWebhooks says so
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
	defer r.forwarder.pause()()
	return errors.Join(err, create("c", true, peer), r.api.waitUntilInEffect(ctx))
}

// onlyNotFound returns a gap if the program has answered all reviews with 404, and a container of its pod has not
// run, which may load what it serves. Otherwise, it returns the zero value.
func (r *Registration) onlyNotFound() reports.Gap {
	f, others := r.forwarder, r.program.Container.Others
	if !f.hasNotFound.Load() || f.hasOther.Load() || len(others) == 0 {
		return reports.Gap{}
	}
	return reports.Gap{
		Key: "containers",
		Reason: "the server answers each review with 404, and these containers of its pod do not run: " +
			strings.Join(others, ", "),
		Remedy: "If they load its rules, give it the rules in another way, such as a file. If not, correct the path.",
	}
}
