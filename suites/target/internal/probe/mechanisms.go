package probe

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilrand "k8s.io/apimachinery/pkg/util/rand"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// This file finds out before the first case which admission mechanisms a server has, and which
// probe works for each. The result is final: if a mechanism stops working later in the run, that is
// reported, and the mechanism is not treated as missing.

// firstTryTimeout limits the first round of the usual probe. If that round fails but the plain
// probe works, the usual probe is tried again with a longer timeout.
const firstTryTimeout = 5 * time.Second

// resourcesOf returns the resources that configure a mechanism of admission.
func resourcesOf(m model.Mechanism) []schema.GroupVersionResource {
	return map[model.Mechanism][]schema.GroupVersionResource{
		model.ValidatingWebhooks: {validatingWebhooks},
		model.MutatingWebhooks:   {mutatingWebhooks},
		model.ValidatingPolicies: {validatingPolicies, validatingBindings},
		model.MutatingPolicies:   {mutatingPolicies, mutatingBindings},
	}[m]
}

// probesOfMechanism returns the probe that works for a mechanism, or none if no case can use it.
func (p *Prober) probesOfMechanism(m model.Mechanism) []probe {
	switch found := p.found[m]; {
	case found.IsMissing(), p.sentinels.isOffLimits(m):
		return nil
	case found.Effect == reports.EffectPlain:
		return []probe{plainProbe(p.sentinels, m)}
	}
	return []probe{usualProbe(p.sentinels, m)}
}

func usualProbe(s *sentinels, m model.Mechanism) probe {
	usual := webhookProbe(s, m)
	switch m {
	case model.ValidatingPolicies:
		usual = policyProbe(s, validating)
	case model.MutatingPolicies:
		usual = policyProbe(s, mutating)
	}
	usual.discard = func(ctx context.Context, worker string) error {
		return s.delete(ctx, "", worker, resourcesOf(m)...)
	}
	return usual
}

// TryMechanisms finds out which of the given mechanisms the server implements. An error means that
// the environment failed, or that the server lacks a basic feature that all probes need, such as
// creating namespaces.
func (p *Prober) TryMechanisms(
	ctx context.Context, mechanisms []model.Mechanism,
) (map[model.Mechanism]reports.Probe, error) {
	if len(mechanisms) == 0 {
		return nil, nil
	}
	s := p.sentinels
	if err := s.store(ctx, namespaces, s.namespace(s.unselected())); err != nil {
		return nil, fmt.Errorf("%w: %v", errNoPlainProbe, err)
	}
	results := make([]reports.Probe, len(mechanisms))
	group, groupCtx := errgroup.WithContext(ctx)
	for i, m := range mechanisms {
		group.Go(func() (err error) {
			if results[i], err = p.tryMechanism(groupCtx, m); err != nil {
				return fmt.Errorf("find out whether the server has %s: %w", m, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	p.found = map[model.Mechanism]reports.Probe{}
	for i, m := range mechanisms {
		if results[i].Effect != "" {
			p.found[m] = results[i]
		}
		if results[i].Effect != reports.EffectPlain {
			continue
		}
		alone, err := p.tryAlone(ctx, m)
		if err != nil {
			return nil, fmt.Errorf("confirm that the server has %s: %w", m, err)
		}
		p.found[m] = alone
	}
	return p.found, nil
}

// tryMechanism finds out whether the server implements a mechanism, and which probe works for it.
// It tries the usual probe first, and falls back to the plain probe.
func (p *Prober) tryMechanism(ctx context.Context, m model.Mechanism) (reports.Probe, error) {
	if p.sentinels.isOffLimits(m) {
		return reports.Probe{}, nil
	}
	if m == model.CRDConversion {
		return tryConversion(ctx, p.sentinels), nil
	}
	for _, resource := range resourcesOf(m) {
		_, err := p.sentinels.client.Resource(resource).List(ctx, metav1.ListOptions{Limit: 1})
		if apierrors.IsNotFound(err) {
			evidence := fmt.Sprintf("%s %s is not served", resource.GroupVersion(), resource.Resource)
			return reports.Probe{Effect: reports.EffectNotStored, Evidence: evidence}, nil
		}
	}
	if p.tryUsualProbe(ctx, m, firstTryTimeout) == nil {
		return reports.Probe{Effect: reports.EffectSeen}, nil
	}
	return p.tryPlainProbe(ctx, plainProbe(p.sentinels, m))
}

// tryAlone examines a mechanism for which only the plain probe worked. No other probe may run at the
// same time: on a server that ignores selectors, the sentinel of another mechanism can cause an
// effect, or hide one.
func (p *Prober) tryAlone(ctx context.Context, m model.Mechanism) (reports.Probe, error) {
	start := time.Now()
	plain, err := p.tryNamespaceSelector(ctx, m)
	if plain.Effect == reports.EffectEverywhere { // it must recur: a temporary error looks like a rejection
		plain, err = p.tryNamespaceSelector(ctx, m)
	}
	if err != nil || plain.IsMissing() {
		return plain, err
	}
	if err := p.tryUsualProbe(ctx, m, firstTryTimeout+2*time.Since(start)); err != nil {
		plain.Evidence = fmt.Sprintf("a failing match condition should reject a Lease (POST /apis/%s/namespaces/%s/"+
			"leases?dryRun=All), but: %v", leases.GroupVersion(), p.sentinels.name, err)
		return plain, nil
	}
	return reports.Probe{Effect: reports.EffectSeen}, nil
}

// tryUsualProbe returns why the usual probe does not work, or nil.
func (p *Prober) tryUsualProbe(ctx context.Context, m model.Mechanism, timeout time.Duration) error {
	s := p.sentinels
	usual := usualProbe(s, m)
	usual.writeTwice = true // later rounds need updates
	usual.check = func(ctx context.Context, worker, token string) (bool, string) {
		if isEffective, response := s.checkToken(ctx, worker, token); !isEffective {
			return false, response
		}
		if response := s.dryRunLeaseIn(ctx, s.unselected(), worker, token); isRejectedBy(response, token) {
			return false, "the server rejects even a Lease that the namespaceSelector does not select: " + response
		}
		// The sentinel must ignore the Leases of other workers, or its error would mask theirs.
		response := s.dryRunLease(ctx, "other", token)
		return response == admitted,
			"the server rejects even a Lease that the objectSelector does not select: " + response
	}
	return p.tryProbe(ctx, usual, timeout)
}

// tryNamespaceSelector is like tryPlainProbe, but also finds out whether the sentinel affects a
// namespace that its namespaceSelector does not select. Almost all cases rely on that selector to
// leave the requests of other cases alone.
func (p *Prober) tryNamespaceSelector(ctx context.Context, m model.Mechanism) (reports.Probe, error) {
	s := p.sentinels
	isIgnored := false
	plain := plainProbe(s, m)
	remove := plain.remove
	plain.remove = func(ctx context.Context, worker string) error { // the sentinel is in effect now
		isAffected, _ := s.createConfigMap(ctx, s.unselected(), worker)
		err := remove(ctx, worker)
		// An effect that stays without the sentinel comes from the cluster's own webhooks or policies.
		_, without := s.createConfigMap(ctx, s.unselected(), worker)
		isIgnored = isAffected && without == admitted
		return err
	}
	found, err := p.tryPlainProbe(ctx, plain)
	if err != nil || found.IsMissing() || !isIgnored {
		return found, err
	}
	evidence := describePlainSentinel(m) + " also applied in a namespace that its namespaceSelector does not select"
	return reports.Probe{Effect: reports.EffectEverywhere, Evidence: evidence}, nil
}

// tryPlainProbe finds out with a plain probe whether its mechanism has any effect.
func (p *Prober) tryPlainProbe(ctx context.Context, plain probe) (reports.Probe, error) {
	err := p.tryProbe(ctx, plain, effectTimeout)
	switch {
	case errors.Is(err, errNoPlainProbe):
		return reports.Probe{}, err
	case errors.Is(err, cluster.ErrNoEffect):
		evidence := fmt.Sprintf("for %v, the server created ConfigMaps unchanged, although they match %s",
			effectTimeout, describePlainSentinel(plain.mechanism))
		return reports.Probe{Effect: reports.EffectNone, Evidence: evidence}, nil
	case isRejection(err) && !apierrors.IsForbidden(err) && !isFromAdmission(err):
		return reports.Probe{Effect: reports.EffectNotStored, Evidence: err.Error()}, nil
	default:
		return reports.Probe{Effect: reports.EffectPlain}, err
	}
}

// tryProbe runs one round on a temporary worker, and deletes the sentinel.
func (p *Prober) tryProbe(ctx context.Context, tried probe, timeout time.Duration) error {
	own := &worker{name: utilrand.String(5)}
	err := (&workerPool{prober: p, probe: tried}).runRound(ctx, own, timeout)
	_ = tried.discard(ctx, own.name) // the final cleanup retries, and reports errors
	return err
}

// isOffLimits reports whether the run must not use a mechanism, because the cluster denies the
// deletion of the objects that configure it.
func (s *sentinels) isOffLimits(m model.Mechanism) bool {
	return slices.ContainsFunc(s.undeletable, func(object reports.Undeletable) bool {
		resource, _ := meta.UnsafeGuessKindToResource(admissionregistrationv1.SchemeGroupVersion.WithKind(object.Kind))
		return slices.Contains(resourcesOf(m), resource)
	})
}

// isRejection reports whether the API server itself rejected a request, as opposed to an error from
// the network, a proxy or an overloaded server.
func isRejection(err error) bool {
	status, hasAnswered := errors.AsType[*apierrors.StatusError](err)
	if !hasAnswered {
		return false
	}
	switch status.ErrStatus.Code {
	case http.StatusUnauthorized, http.StatusConflict, http.StatusTooManyRequests, http.StatusGatewayTimeout:
		return false
	case http.StatusBadGateway, http.StatusServiceUnavailable:
		return !apierrors.IsUnexpectedServerError(err) // the API server sends a Status; a proxy does not
	}
	return true
}
