package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http2"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

// This file separates a broken API server from a broken environment.

// These errors are failures of the server if they occur in two runs of a case.
var (
	// ErrNoEffect means that a probe has got the old answer until its deadline.
	ErrNoEffect = errors.New("the API server does not put a change into effect")
	errCrashes  = errors.New("the API server fails a request that succeeds without the case's configurations")
)

// isReset reports whether the server has ended a request without an answer.
func isReset(err error) bool {
	return utilnet.IsProbableEOF(err) || utilnet.IsConnectionReset(err) || errors.As(err, new(http2.StreamError))
}

// checkEnvironment returns an error if the answer to a request of a fixture says nothing about admission: the
// server is overloaded or behind a proxy that fails, or cannot reach a webhook server.
func (r *run) checkEnvironment(expect format.Expect, got *client.Response) error {
	isUnavailable := slices.Contains([]int{
		http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
	}, got.Code)
	if !r.isUnexpected(expect, got) || !isUnavailable && !r.namesOpenPort(got.Problem()) {
		return nil
	}
	return fmt.Errorf("the request failed with code %d: %s", got.Code, got.Problem())
}

// isUnexpected reports whether a request of a fixture has failed with another code than it should. Known faults
// can have any code.
func (r *run) isUnexpected(expect format.Expect, got *client.Response) bool {
	isExpected := expect.Error != nil && cmp.Or(expect.Error.Code, got.Code) == got.Code
	return !got.Succeeded() && !isExpected && !r.c.LikeKubectl && r.c.Fault == nil
}

// namesOpenPort reports whether an error is that of a connection to a webhook server that listens.
func (r *run) namesOpenPort(message string) bool {
	webhooks, _ := r.c.ResolveWebhooks(r.vars) // they are open
	for name, address := range r.vars.Webhooks {
		dial := "dial tcp " + net.JoinHostPort(address.Host, fmt.Sprint(address.Port)) + ":"
		if !webhooks[name].Refuse && strings.Contains(message, dial) {
			return true
		}
	}
	return false
}

// blameServer sends the request that has got a 500 or a reset again, without the configurations of the case. If
// it succeeds, it returns errCrashes instead of the failures and of the error of the case.
func (r *run) blameServer(ctx context.Context, err error) error {
	if r.crashed == nil || r.c.LikeKubectl || len(r.configurations()) == 0 || r.removeConfigurations(ctx) != nil {
		return err
	}
	symptom := r.rejection(err)
	if got, _ := r.send(ctx, r.crashed); got == nil || !got.Succeeded() { // the transcript shows the answer
		return err
	}
	r.failures = nil
	return fmt.Errorf("%w: %s", errCrashes, cmp.Or(symptom, "code 500"))
}

// removeConfigurations deletes the configurations of the case, and waits for the effect.
func (r *run) removeConfigurations(ctx context.Context) error {
	if err := r.runner.Remove(ctx, r.configurations()); err != nil || len(r.configurations()) == 0 {
		return err
	}
	patient, stop := r.runner.withLongWaits()
	defer stop()
	return patient.WaitForConfigurations(ctx)
}

// configurations returns the paths of the webhook configurations, the policies and the bindings of the case.
func (r *run) configurations() []string {
	return slices.DeleteFunc(r.left.all(), func(path string) bool {
		return !strings.HasPrefix(path, "/apis/"+admissionregistrationv1.GroupName+"/")
	})
}
