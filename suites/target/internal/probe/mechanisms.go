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

// This file finds out before the first case which mechanisms a server has, and which probe shows their effect.
// The result does not change later, so a mechanism that has worked is never given up.

// firstTryTimeout is the time for the first round of the usual probe. A slower server gets another one.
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

// probesOfMechanism returns the probe that works for a mechanism, or none if the server lacks the mechanism.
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
	usual.discard = func(ctx context.Context, worker string) error { return s.delete(ctx, "", worker, resourcesOf(m)...) }
	return usual
}

// TryMechanisms finds out which of some mechanisms the server has. An error means that the environment has failed, or
// that the server lacks something without which no probe can work.
func (p *Prober) TryMechanisms(
	ctx context.Context, mechanisms []model.Mechanism,
) (map[model.Mechanism]reports.Probe, error) {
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
	if err := group.Wait(); err != nil || len(mechanisms) == 0 {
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
		// If the server ignores selectors, the sentinel of another mechanism may have caused the effect.
		switch alone, err := p.tryPlainProbe(ctx, m); {
		case err != nil:
			return nil, fmt.Errorf("confirm that the server has %s: %w", m, err)
		case alone.IsMissing():
			p.found[m] = alone
		}
	}
	return p.found, nil
}

// tryMechanism tries the usual probe, and then the plain one.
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
	start := time.Now()
	plain, err := p.tryPlainProbe(ctx, m)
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
	usual := usualProbe(p.sentinels, m)
	usual.writeTwice = true // later rounds need updates
	usual.check = func(ctx context.Context, worker, token string) (bool, string) {
		if isEffective, response := p.sentinels.checkToken(ctx, worker, token); !isEffective {
			return false, response
		}
		response := p.sentinels.dryRunLease(ctx, "other", token) // or the sentinels would hide each other
		return response == admitted, "it also rejects a Lease that the objectSelector does not select: " + response
	}
	return p.tryProbe(ctx, usual, timeout)
}

// tryPlainProbe finds out whether a mechanism has any effect.
func (p *Prober) tryPlainProbe(ctx context.Context, m model.Mechanism) (reports.Probe, error) {
	err := p.tryProbe(ctx, plainProbe(p.sentinels, m), setupTimeout)
	switch {
	case errors.Is(err, errNoPlainProbe):
		return reports.Probe{}, err
	case errors.Is(err, cluster.ErrNoEffect):
		evidence := fmt.Sprintf("for %v, the server has created ConfigMaps unchanged, although they match %s",
			setupTimeout, describePlainSentinel(m))
		return reports.Probe{Effect: reports.EffectNone, Evidence: evidence}, nil
	case isRejection(err) && !apierrors.IsForbidden(err) && !namesRule(err):
		return reports.Probe{Effect: reports.EffectNotStored, Evidence: err.Error()}, nil
	default:
		return reports.Probe{Effect: reports.EffectPlain}, err
	}
}

// tryProbe runs one round in a lane of its own, and deletes the sentinel.
func (p *Prober) tryProbe(ctx context.Context, tried probe, timeout time.Duration) error {
	own := &worker{name: utilrand.String(5)}
	err := (&workerPool{prober: p, probe: tried}).runRound(ctx, own, timeout)
	_ = tried.discard(ctx, own.name) // the end of the run tries again, and reports the error
	return err
}

// isOffLimits reports whether the run must not configure a mechanism, because it could not undo that.
func (s *sentinels) isOffLimits(m model.Mechanism) bool {
	return slices.ContainsFunc(s.undeletable, func(object reports.Undeletable) bool {
		resource, _ := meta.UnsafeGuessKindToResource(admissionregistrationv1.SchemeGroupVersion.WithKind(object.Kind))
		return slices.Contains(resourcesOf(m), resource)
	})
}

// isRejection reports whether an error is an answer of the API server, and not one of the network, of a proxy
// or of an overloaded server.
func isRejection(err error) bool {
	status, hasAnswered := errors.AsType[*apierrors.StatusError](err)
	if !hasAnswered {
		return false
	}
	switch status.ErrStatus.Code {
	case http.StatusUnauthorized, http.StatusConflict, http.StatusTooManyRequests, http.StatusGatewayTimeout:
		return false
	case http.StatusBadGateway, http.StatusServiceUnavailable:
		return !apierrors.IsUnexpectedServerError(err) // it has a Status
	}
	return true
}
