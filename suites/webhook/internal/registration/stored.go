package registration

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// This file keeps Manifests.Webhooks and Manifests.Conversions in sync with the API server. The
// manifest files only give their initial state.

// storedWebhooks follows what a program writes into its configurations and CRDs.
type storedWebhooks struct {
	project     *project.Project
	api         *apiclient.Client
	conversions *heldConversions
	reader      *reader

	// last has each webhook as Gatehouse last wrote or read it.
	last map[webhookID]entry
	// current is the snapshot that was last passed to adopt.
	current snapshot
	// ofSetups are the webhooks that the program adds or extends only while the setup objects of a
	// case or a sample exist.
	ofSetups sets.Set[webhookID]
	// changedAt is the time of the last change, or zero.
	changedAt time.Time
}

// never is the match condition that turns a webhook off.
func never() condition { return condition{Name: "gatehouse-never", Expression: "false"} }

func turnedOff(e entry) entry {
	e.MatchConditions = append(turnedOn(e).MatchConditions, never())
	return e
}

func turnedOn(e entry) entry {
	e.MatchConditions = slices.DeleteFunc(slices.Clone(e.MatchConditions), func(c condition) bool { return c == never() })
	return e
}

// install creates the configurations of the manifests, turned off. Before a hand-over it leaves them on,
// because the program might later restore what it has read. fakeapi skips them until they have an address.
func (s *storedWebhooks) install(ctx context.Context) {
	initial := turnedOff
	if s.project.HandsOver && s.api.FakeAPI() != nil {
		initial = turnedOn
	}
	for _, written := range s.project.Manifests.Configurations {
		isMutating := written.GetKind() == "MutatingWebhookConfiguration"
		var entries []entry
		for _, h := range s.project.Manifests.Webhooks {
			if h.Configuration == written.GetName() && h.Mutating == isMutating {
				entries = append(entries, initial(accepted(h)))
			}
		}
		configuration := newConfiguration(written.GetName(), isMutating, entries...)
		configuration["metadata"] = written.Object["metadata"]
		stored, _ := webhooksIn(s.api.Create(ctx, configuration).Fields(), "") // a check reports a rejection
		for _, h := range stored {
			s.last[idOf(h)] = turnedOn(h.MutatingWebhook)
		}
	}
	for _, h := range s.conversions.written() {
		s.last[idOf(h)] = h.MutatingWebhook
	}
}

// read returns the stored webhooks of the program.
func (s *storedWebhooks) read(ctx context.Context) (all snapshot, _ error) {
	configurations, err := s.reader.list(ctx)
	if err != nil {
		return nil, err
	}
	for _, c := range configurations {
		if err := s.keepTurnedOff(ctx, c.path, c.webhooks); err != nil {
			return nil, err
		}
		all = append(all, c.webhooks...)
	}
	return append(all, s.conversions.written()...), nil
}

// keepTurnedOff turns the webhooks of the configuration at a path off again if the API server would call them.
func (s *storedWebhooks) keepTurnedOff(ctx context.Context, path string, webhooks []*installation.Webhook) error {
	isOn := func(h *installation.Webhook) bool { return !slices.Contains(h.MatchConditions, never()) }
	if s.api.IsIsolated() || !slices.ContainsFunc(webhooks, isOn) {
		return nil
	}
	var entries []entry
	for _, h := range webhooks {
		entries = append(entries, turnedOff(h.MutatingWebhook))
	}
	return s.api.Do(ctx, http.MethodPatch, path, Object{"webhooks": entries}).Err()
}

// refresh reads the stored webhooks into the project's Manifests, and reports whether they changed.
func (s *storedWebhooks) refresh(ctx context.Context) (hasChanged bool, _ error) {
	stored, err := s.read(ctx)
	if err != nil || !s.adopt(stored) {
		return false, err
	}
	s.changedAt = s.project.Waits.Clock.Now()
	return true, nil
}

// adopt updates the webhooks in the project's Manifests from stored. It copies each field that
// changed since Gatehouse last wrote or read it, and reports whether a webhook was changed, added
// or deleted. A new caBundle does not count as a change.
func (s *storedWebhooks) adopt(stored snapshot) (hasChanged bool) {
	s.current = stored
	unseen := map[webhookID]*installation.Webhook{}
	for _, h := range s.project.Manifests.AllWebhooks() {
		unseen[idOf(h)] = h
	}
	for _, other := range stored {
		id, now := idOf(other), turnedOn(other.MutatingWebhook)
		h, isKnown := unseen[id]
		if !isKnown {
			h = new(*other)
			h.MutatingWebhook = entry{Name: now.Name}
			s.project.Manifests.AddWebhook(h)
		}
		if !isKnown || !h.IsStored() || (len(h.Rules) == 0 && len(now.Rules) > 0) {
			h.Origin, hasChanged = installation.FromProgram, true
		}
		if fields := takeOver(&h.MutatingWebhook, s.last[id], now); len(fields) > 0 {
			h.Rewritten, hasChanged = sets.List(sets.New(h.Rewritten...).Insert(fields...)), true
		}
		s.last[id] = now
		delete(unseen, id)
	}
	for id, h := range unseen {
		if _, wasStored := s.last[id]; !wasStored || !h.IsStored() {
			continue
		}
		h.Origin, hasChanged = installation.Deleted, true
		if s.ofSetups.Has(id) {
			h.Origin = installation.AwaitsSetup
		}
	}
	return hasChanged
}

// await polls the stored webhooks until they equal wanted or the limit expires, and returns the
// last state. It does not update the project's Manifests.
func (s *storedWebhooks) await(ctx context.Context, wanted snapshot, limit time.Duration) (stored snapshot, err error) {
	s.project.Waits.For(project.ForWebhooks).Until(ctx, limit, func() bool {
		stored, err = s.read(ctx)
		return err != nil || stored.generation() == wanted.generation()
	})
	return stored, err
}

// attributeToSetups records that the webhooks and webhook rules in added exist only while setup
// objects do. It skips those in lasting, which remained after the objects were removed.
func (s *storedWebhooks) attributeToSetups(added, lasting snapshot) {
	for _, gone := range added.additionsTo(lasting) {
		h := find(s.project.Manifests.AllWebhooks(), idOf(gone))
		h.SetupRules = append(h.SetupRules, rulesExcept(gone.Rules, h.SetupRules)...)
		s.ofSetups.Insert(idOf(h))
	}
	for _, h := range lasting {
		s.ofSetups.Delete(idOf(h))
	}
}

// takeOver sets the fields of a webhook in which now differs from last. It returns their names, except caBundle.
func takeOver(webhook *entry, last, now entry) (names []string) {
	last.Name, last.ClientConfig.CABundle = now.Name, now.ClientConfig.CABundle
	for field, value := range reflect.ValueOf(now).Fields() {
		if !equality.Semantic.DeepEqual(value.Interface(), reflect.ValueOf(last).FieldByIndex(field.Index).Interface()) {
			reflect.ValueOf(webhook).Elem().FieldByIndex(field.Index).Set(value)
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			names = append(names, name)
		}
	}
	if len(now.ClientConfig.CABundle) > 0 {
		webhook.ClientConfig.CABundle = now.ClientConfig.CABundle
	}
	return names
}

// isIncomplete reports whether the program probably still has to fill in a webhook: it is deleted,
// has no webhook rules, or is a conversion webhook without a path.
func isIncomplete(h *installation.Webhook) bool {
	if h.IsConversion {
		return h.ClientConfig.Service != nil && h.ClientConfig.Service.Path == nil
	}
	return h.Origin == installation.Deleted || len(h.Rules) == 0
}

// waitUntilComplete waits until the program has finished writing its webhook configurations: there
// is at least one webhook, and nothing has changed for Waits.Quiet, or for Waits.Rules if a webhook
// is incomplete. It does not wait if all webhooks are complete and unchanged. Like refresh, it
// updates the project's Manifests.
func (s *storedWebhooks) waitUntilComplete(ctx context.Context) (hasChanged bool, err error) {
	waits, limit := s.project.Waits.For(project.ForWebhooks), s.project.Waits.Quiet
	if s.project.Config.Run != nil {
		limit = s.project.Config.Run.ReadyTimeout()
	}
	start := waits.Clock.Now()
	waits.Until(ctx, limit, func() bool {
		var isNew bool
		isNew, err = s.refresh(ctx)
		hasChanged = hasChanged || isNew
		quiet := waits.Clock.Since(cmp.Or(s.changedAt, start))
		isWriting := !s.changedAt.IsZero() && quiet <= waits.Quiet
		mayWrite := slices.ContainsFunc(s.project.Served(), isIncomplete) && quiet <= waits.Rules
		return err != nil || (len(s.project.Manifests.AllWebhooks()) > 0 && !isWriting && !mayWrite)
	})
	if err := cmp.Or(err, ctx.Err()); err != nil || len(s.project.Manifests.AllWebhooks()) > 0 {
		return hasChanged, err
	}
	return hasChanged, &reports.InputError{Err: fmt.Errorf("found no webhook in the manifests, and the process has "+
		"registered none within %s: add a ValidatingWebhookConfiguration or a MutatingWebhookConfiguration", limit)}
}

// injectFromSecret is the annotation with which cert-manager copies the CA in a Secret to caBundle.
const injectFromSecret = "cert-manager.io/inject-ca-from-secret"

// caBundles returns the caBundle of each webhook, as it is stored now.
func (s *storedWebhooks) caBundles(ctx context.Context) (map[*installation.Webhook][]byte, error) {
	stored, err := s.read(ctx)
	current := map[webhookID][]byte{}
	for _, h := range stored {
		current[idOf(h)] = h.ClientConfig.CABundle
	}
	bundles := map[*installation.Webhook][]byte{}
	var all []byte // a process with its own certificate uses it for conversions too
	for _, h := range s.project.Manifests.AllWebhooks() {
		bundles[h] = current[idOf(h)]
		if !strings.Contains(string(bundles[h]), "BEGIN CERTIFICATE") {
			bundles[h] = h.ClientConfig.CABundle
		}
		if namespace, name, isInjected := strings.Cut(h.Annotations[injectFromSecret], "/"); isInjected {
			data, _ := s.api.DataOf(ctx, pod.Secret, url.PathEscape(namespace), name)
			bundles[h] = slices.Concat(bundles[h], []byte("\n"), data["ca.crt"])
		}
		all = slices.Concat(all, []byte("\n"), bundles[h])
		if h.IsConversion {
			bundles[h] = all
		}
	}
	return bundles, err
}
