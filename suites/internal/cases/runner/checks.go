package runner

import (
	"context"
	"fmt"
	"net/http"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// checkAudit compares a request's audit events with the expectations of a step.
func (r *run) checkAudit(ctx context.Context, expect format.Expect, auditID string) ([]reports.Failure, error) {
	if len(expect.AuditAnnotations) == 0 && expect.AuditEvent == nil {
		return nil, nil
	}
	if reason := r.runner.missingNeeds([]format.Need{format.NeedAudit}); reason != "" { // see NeedsIn
		r.journal.leftOut = append(r.journal.leftOut, r.journal.part+".expect: "+reason)
		return nil, nil
	}
	if auditID == "" {
		return []reports.Failure{
			{Path: "expect", Message: "the response has no Audit-ID header, so its audit events cannot be found"}}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	events, err := r.runner.target.AuditEvents(ctx, auditID)
	if err != nil {
		return nil, fmt.Errorf("get the request's audit events: %w", err)
	}
	return compare.Audit(expect, events)
}

// readMetrics returns the current value of each metric.
func readMetrics(ctx context.Context, c *client.Client, metrics []format.Metric) ([]float64, error) {
	if len(metrics) == 0 {
		return nil, nil
	}
	got, err := c.Do(cluster.SendOnce(ctx), &client.Request{Method: http.MethodGet, Path: "/metrics",
		Headers: map[string]string{"Accept": "text/plain"}})
	if err != nil {
		return nil, err
	}
	if !got.Succeeded() {
		return nil, fmt.Errorf("GET /metrics: %w", got.CodeErr())
	}
	return compare.SumSamples(got.Body, metrics)
}

// checkMetrics compares the current metrics with the expectations. before are their values before the
// step.
func checkMetrics(
	ctx context.Context, c *client.Client, expected []format.Metric, before []float64,
) ([]reports.Failure, error) {
	after, err := readMetrics(ctx, c, expected)
	if err != nil {
		return nil, err
	}
	return compare.Metrics(expected, before, after), nil
}

// checkResponse compares a response with the expectations. If the server records its admission
// decisions, as fakeapi does, it also checks that the policy in expect.skipped did not apply.
func (r *run) checkResponse(expect format.Expect, got *client.Response) ([]reports.Failure, error) {
	failures, err := compare.Response(expect, got, r.runner.Strictness)
	switch recorder, records := r.runner.target.(DecisionRecorder); {
	case expect.Skipped == nil:
	case records:
		failures = append(failures, compare.Skipped(*expect.Skipped, recorder.Decisions(got.AuditID))...)
	default:
		r.journal.leftOut = append(r.journal.leftOut,
			r.journal.part+".expect.skipped: this API server does not record which policies apply")
	}
	return failures, err
}
