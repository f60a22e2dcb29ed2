// Package metrics has the admission metrics of one server, with the names, labels and buckets of a
// kube-apiserver. Kubernetes' own metrics are global, so the servers of a process would share them.
//
// The help texts differ, apiserver_id_hash depends on the server's address, and
// apiserver_admission_step_admission_duration_seconds_summary is missing.
package metrics

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"k8s.io/apiserver/pkg/admission"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
)

// Type is the value of the metric label "type". For the validating phase, Kubernetes uses
// "validating" in most webhook metrics, and "validate" in the others.
type Type string

const (
	Admit      Type = "admit"
	Validate   Type = "validate"
	Validating Type = "validating"
)

// ErrorType is the value of the label error_type.
type ErrorType string

const (
	NoError ErrorType = "no_error"

	// The errors of webhooks.
	CallError     ErrorType = "calling_webhook_error"
	InternalError ErrorType = "apiserver_internal_error"

	// The errors of policies.
	CompileError ErrorType = "compile_error"
	InvalidError ErrorType = "invalid_error"
	OutOfBudget  ErrorType = "out_of_budget"
)

// maxCode limits the number of series: larger status codes count as this one.
const maxCode = 600

// Metrics counts what admission does. It is safe for concurrent use.
type Metrics struct {
	serverHash string
	all        []prometheus.Collector

	phases, plugins, webhooks       *prometheus.HistogramVec
	requests, rejections, failOpens *prometheus.CounterVec

	conditionErrors, exclusions *prometheus.CounterVec
	conditions                  *prometheus.HistogramVec

	validations, mutations       *prometheus.CounterVec
	validationTime, mutationTime *prometheus.HistogramVec

	reloads               *prometheus.CounterVec
	reloadTime, manifests *prometheus.GaugeVec
}

// New returns the metrics of the server with this id.
func New(server string) *Metrics {
	m := &Metrics{serverHash: fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(server)))}

	buckets := []float64{0.005, 0.025, 0.1, 0.5, 1, 2.5}
	m.phases = m.histogram("admission_step_admission_duration_seconds", "Duration of a phase of admission.",
		buckets, "type", "operation", "rejected")
	m.plugins = m.histogram("admission_controller_admission_duration_seconds", "Duration of an admission plugin.",
		buckets, "name", "type", "operation", "rejected")

	m.webhooks = m.histogram("admission_webhook_admission_duration_seconds", "Duration of a webhook call.",
		append(buckets, 10, 25), "name", "type", "operation", "rejected")
	m.requests = m.counter("admission_webhook_request_total", "Webhook calls.",
		"name", "type", "operation", "code", "rejected")
	m.rejections = m.counter("admission_webhook_rejection_count", "Webhook calls that rejected a request.",
		"name", "type", "operation", "error_type", "rejection_code")
	m.failOpens = m.counter("admission_webhook_fail_open_count", "Failed webhook calls that were ignored.",
		"name", "type")

	labels := []string{"name", "kind", "type", "operation"}
	m.conditionErrors = m.counter("admission_match_condition_evaluation_errors_total",
		"Match conditions that failed.", labels...)
	m.exclusions = m.counter("admission_match_condition_exclusions_total",
		"Requests for which match conditions skipped a webhook.", labels...)
	m.conditions = m.histogram("admission_match_condition_evaluation_seconds",
		"Duration of match conditions that did not match.", []float64{0.001, 0.005, 0.01, 0.025, 0.1, 0.2, 0.25}, labels...)

	buckets = []float64{0.0000005, 0.001, 0.01, 0.1, 1}
	labels = []string{"policy", "policy_binding", "error_type", "enforcement_action"}
	m.validations = m.counter("validating_admission_policy_check_total", "Validations that failed.", labels...)
	m.validationTime = m.histogram("validating_admission_policy_check_duration_seconds",
		"Duration of a validation that failed.", buckets, labels...)
	labels = []string{"policy", "policy_binding", "error_type"}
	m.mutations = m.counter("mutating_admission_policy_check_total", "Mutations that were evaluated.", labels...)
	m.mutationTime = m.histogram("mutating_admission_policy_check_duration_seconds", "Duration of a mutation.",
		buckets, labels...)

	const static = "manifest_admission_config_controller_"
	labels = []string{"status", "plugin", "apiserver_id_hash"}
	m.reloads = m.counter(static+"automatic_reloads_total", "Attempts to load static manifests.", labels...)
	m.reloadTime = m.gauge(static+"automatic_reload_last_timestamp_seconds",
		"Time of the last attempt to load static manifests.", labels...)
	m.manifests = m.gauge(static+"last_config_info", "The hash of the static manifests that are in effect.",
		"plugin", "apiserver_id_hash", "hash")
	return m
}

const namespace = "apiserver"

func (m *Metrics) counter(name, help string, labels ...string) *prometheus.CounterVec {
	return add(m, prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: namespace, Name: name, Help: help}, labels))
}

func (m *Metrics) gauge(name, help string, labels ...string) *prometheus.GaugeVec {
	return add(m, prometheus.NewGaugeVec(prometheus.GaugeOpts{Namespace: namespace, Name: name, Help: help}, labels))
}

func (m *Metrics) histogram(name, help string, buckets []float64, labels ...string) *prometheus.HistogramVec {
	options := prometheus.HistogramOpts{Namespace: namespace, Name: name, Help: help, Buckets: buckets}
	return add(m, prometheus.NewHistogramVec(options, labels))
}

func add[C prometheus.Collector](m *Metrics, collector C) C {
	m.all = append(m.all, collector)
	return collector
}

// ServeHTTP serves the metrics to Prometheus. Most servers never get this request, so it creates the
// registry only now.
func (m *Metrics) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(m.all...)
	registry.MustRegister(features())
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(w, req)
}

// features returns the metric from which programs learn the feature gates of an API server.
func features() prometheus.Collector {
	options := prometheus.GaugeOpts{Name: "kubernetes_feature_enabled", Help: "Whether a feature is enabled."}
	gauges, gates := prometheus.NewGaugeVec(options, []string{"name", "stage"}), utilfeature.DefaultFeatureGate.DeepCopy()
	for name, spec := range gates.GetAll() {
		gauge := gauges.WithLabelValues(string(name), string(spec.PreRelease))
		if gates.Enabled(name) {
			gauge.Set(1)
		}
	}
	return gauges
}

// Phase counts a run of the mutating or the validating phase.
func (m *Metrics) Phase(t Type, operation admission.Operation, rejected bool, elapsed time.Duration) {
	m.phases.WithLabelValues(string(t), string(operation), strconv.FormatBool(rejected)).Observe(elapsed.Seconds())
}

// Plugin counts a run of an admission plugin.
func (m *Metrics) Plugin(name string, t Type, operation admission.Operation, rejected bool, elapsed time.Duration) {
	m.plugins.WithLabelValues(name, string(t), string(operation), strconv.FormatBool(rejected)).
		Observe(elapsed.Seconds())
}

// WebhookCall is the result of calling a webhook.
type WebhookCall struct {
	Name      string
	Type      Type
	Operation admission.Operation
	Elapsed   time.Duration
	// Code is the status code of the denial or the failure, 0 for an InternalError, or else 200.
	Code  int
	Error ErrorType
	// Rejected reports whether the call rejects the request.
	Rejected bool
	// Canceled reports whether the call failed because the client of the request disconnected.
	Canceled bool
}

// Webhook counts a call of a webhook.
func (m *Metrics) Webhook(c WebhookCall) {
	t, operation := string(c.Type), string(c.Operation)
	code, rejected := strconv.Itoa(min(c.Code, maxCode)), strconv.FormatBool(c.Rejected)
	m.requests.WithLabelValues(c.Name, t, operation, code, rejected).Inc()
	m.webhooks.WithLabelValues(c.Name, t, operation, rejected).Observe(c.Elapsed.Seconds())
	switch {
	case c.Canceled:
	case c.Rejected:
		m.rejections.WithLabelValues(c.Name, t, operation, string(c.Error), code).Inc()
	case c.Error == CallError:
		m.failOpens.WithLabelValues(c.Name, t).Inc()
	}
}

// WebhookExcluded counts a webhook that is not called because of its match conditions.
func (m *Metrics) WebhookExcluded(name string, t Type, operation admission.Operation) {
	if t == Validating {
		t = Validate // as in a kube-apiserver
	}
	m.exclusions.WithLabelValues(name, "webhook", string(t), string(operation)).Inc()
}

// Unmatched updates the metrics after the match conditions of a webhook or policy did not match.
// failed is the number of conditions that returned an error. A kube-apiserver does not count
// conditions that match.
type Unmatched func(operation admission.Operation, failed int, elapsed time.Duration)

// WebhookConditions returns the function that counts the match conditions of a webhook.
func (m *Metrics) WebhookConditions(name string, t Type) Unmatched {
	return m.unmatched(name, "webhook", t)
}

// PolicyConditions returns the function that counts the match conditions of a policy. As in a
// kube-apiserver, their type is Validate even for a mutating policy.
func (m *Metrics) PolicyConditions(name string) Unmatched {
	return m.unmatched(name, "policy", Validate)
}

func (m *Metrics) unmatched(name, kind string, t Type) Unmatched {
	return func(operation admission.Operation, failed int, elapsed time.Duration) {
		labels := []string{name, kind, string(t), string(operation)}
		m.conditions.WithLabelValues(labels...).Observe(elapsed.Seconds())
		if failed > 0 {
			m.conditionErrors.WithLabelValues(labels...).Add(float64(failed))
		}
	}
}

// Validation counts a validation that is false or failed. The action is allow, deny, audit or warn.
func (m *Metrics) Validation(policy, binding, action string, problem ErrorType, elapsed time.Duration) {
	m.validations.WithLabelValues(policy, binding, string(problem), action).Inc()
	m.validationTime.WithLabelValues(policy, binding, string(problem), action).Observe(elapsed.Seconds())
}

// Mutation counts a mutation of a policy.
func (m *Metrics) Mutation(policy, binding string, problem ErrorType, elapsed time.Duration) {
	m.mutations.WithLabelValues(policy, binding, string(problem)).Inc()
	m.mutationTime.WithLabelValues(policy, binding, string(problem)).Observe(elapsed.Seconds())
}

// ManifestsLoaded records a successful load of a plugin's static manifests, and their hash.
func (m *Metrics) ManifestsLoaded(plugin, hash string) {
	m.manifests.DeletePartialMatch(prometheus.Labels{"plugin": plugin})
	m.manifests.WithLabelValues(plugin, m.serverHash, hash).Set(1)
	m.reload("success", plugin)
}

// ManifestsRejected records a failed attempt to load a plugin's static manifests.
func (m *Metrics) ManifestsRejected(plugin string) { m.reload("failure", plugin) }

func (m *Metrics) reload(status, plugin string) {
	m.reloadTime.WithLabelValues(status, plugin, m.serverHash).SetToCurrentTime()
	m.reloads.WithLabelValues(status, plugin, m.serverHash).Inc()
}
