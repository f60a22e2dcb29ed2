// Package audit selects the requests to audit, and records their events in memory and in a log. The
// audit filters of k8s.io/apiserver create the events.
package audit

import (
	"encoding/json"
	"fmt"
	"io"
	"sync"

	"github.com/go-logr/logr"
	auditinternal "k8s.io/apiserver/pkg/apis/audit"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/apiserver/pkg/apis/audit/validation"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/audit/policy"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/recent"
)

// NewPolicy compiles an audit policy. The default policy records all requests at level Request, the
// lowest level with the patches of mutating webhooks.
func NewPolicy(config *auditv1.Policy) (audit.PolicyRuleEvaluator, error) {
	if config == nil {
		config = &auditv1.Policy{Rules: []auditv1.PolicyRule{{Level: auditv1.LevelRequest}}}
	}
	var internal auditinternal.Policy
	if err := audit.Scheme.Convert(config.DeepCopy(), &internal, nil); err != nil {
		return nil, fmt.Errorf("convert the audit policy: %w", err)
	}
	if errs := validation.ValidatePolicy(&internal); len(errs) > 0 {
		return nil, fmt.Errorf("invalid audit policy: %w", errs.ToAggregate())
	}
	return policy.NewPolicyRuleEvaluator(&internal), nil
}

// Recorder records audit events. It is safe for concurrent use.
type Recorder struct {
	events *recent.Log[auditv1.Event]
	logger logr.Logger

	mu  sync.Mutex // for writes to log
	log io.Writer

	sink audit.Sink
}

// RecorderOptions configure a Recorder.
type RecorderOptions struct {
	// Requests is the number of recent requests whose events are in memory, or negative for none.
	Requests int
	// Log, if not nil, receives each event as one line of JSON.
	Log io.Writer
	// Sink, if not nil, also processes each event. If it returns false, the request fails.
	Sink audit.Sink
	// Logger receives an error for each event that cannot be recorded.
	Logger logr.Logger
}

func NewRecorder(options RecorderOptions) *Recorder {
	return &Recorder{
		events: recent.New[auditv1.Event](options.Requests),
		logger: options.Logger,
		log:    options.Log,
		sink:   options.Sink,
	}
}

var _ audit.Sink = &Recorder{}

// ProcessEvents implements audit.Sink. It returns the result of RecorderOptions.Sink, or true if
// that is nil: a request does not fail because its event cannot be recorded.
func (r *Recorder) ProcessEvents(events ...*auditinternal.Event) bool {
	for _, event := range events {
		if err := r.record(event); err != nil {
			r.logger.Error(err, "Failed to record an audit event", "auditID", event.AuditID, "stage", event.Stage)
		}
	}
	return r.sink == nil || r.sink.ProcessEvents(events...)
}

// Events returns the events of a request that are recorded so far, in order of their stages.
func (r *Recorder) Events(auditID string) []auditv1.Event {
	return r.events.Get(auditID)
}

func (r *Recorder) record(internal *auditinternal.Event) error {
	if r.events == nil && r.log == nil {
		return nil
	}
	var event auditv1.Event
	// Copy the event: the converted event shares memory with it, and the filters still change it.
	if err := audit.Scheme.Convert(internal.DeepCopy(), &event, nil); err != nil {
		return err
	}
	event.SetGroupVersionKind(auditv1.SchemeGroupVersion.WithKind("Event"))
	r.events.Add(string(event.AuditID), event)
	if r.log == nil {
		return nil
	}
	line, err := json.Marshal(event)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	_, err = r.log.Write(append(line, '\n'))
	return err
}
