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
		r.leftOut = append(r.leftOut, r.part+".expect: "+reason)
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
func (s *Runner) readMetrics(ctx context.Context, metrics []format.Metric) ([]float64, error) {
	if len(metrics) == 0 {
		return nil, nil
	}
	got, err := s.client.Do(cluster.SendOnce(ctx), &client.Request{Method: http.MethodGet, Path: "/metrics",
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
func (s *Runner) checkMetrics(
	ctx context.Context, expected []format.Metric, before []float64,
) ([]reports.Failure, error) {
	after, err := s.readMetrics(ctx, expected)
	if err != nil {
		return nil, err
	}
	return compare.Metrics(expected, before, after), nil
}

// checkSkipped checks that the named policy has not applied to a request. With an empty name, no
// policy may have applied. With nil, it checks nothing.
func (r *run) checkSkipped(name *string, auditID string) []reports.Failure {
	if name == nil {
		return nil
	}
	if r.runner.Tested != nil {
		return r.answers.checkSkipped(*name)
	}
	recorder, records := r.runner.target.(DecisionRecorder)
	if !records {
		r.leftOut = append(r.leftOut, r.part+".expect.skipped: this API server does not record which policies apply")
		return nil
	}
	return compare.Skipped(*name, recorder.Decisions(auditID))
}
