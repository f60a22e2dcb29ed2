// Package record collects the decision record of an API request.
//
// The server stores a Log in the context of each request, as it does for warnings and audit
// annotations. The admission chain begins a Pass for each phase, and each stage reports its steps
// to the Pass.
package record

import (
	"context"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/audit"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/recent"
)

// Log holds the decision records of one API request.
type Log struct {
	// IsBrief makes the records omit details, such as skipped steps, which makes requests faster.
	// It must be set before the request is handled. See Wanted.
	IsBrief bool

	mu         sync.Mutex
	audit      *audit.AuditContext // nil if the request has none, or after Finish has set status
	status     *metav1.Status
	entries    []*entry
	validation Validation // nil unless the request is for a custom resource
}

// entry is the decision on one object. A deletecollection request has an entry for each object.
type entry struct {
	record  decision.Record
	attempt int
	// validated is the custom resource that was validated.
	validated validated
}

type logKey struct{}

// WithLog returns a context with a new Log for one API request.
func WithLog(ctx context.Context) (context.Context, *Log) {
	log := &Log{audit: audit.AuditContextFrom(ctx)}
	return context.WithValue(ctx, logKey{}, log), log
}

// Wanted reports whether the request needs a detailed decision record, that is, whether the context
// has a Log that is not brief. If not, callers can omit skipped steps and details such as changes.
func Wanted(ctx context.Context) bool {
	log, ok := ctx.Value(logKey{}).(*Log)
	return ok && !log.IsBrief
}

// SetValidation adds the validation of a custom resource to the records of a request.
func SetValidation(ctx context.Context, v Validation) {
	if log, ok := ctx.Value(logKey{}).(*Log); ok && !log.IsBrief {
		log.validation = v
	}
}

// Records returns the decisions, in the order in which the requests reached admission. A
// deletecollection request has one record for each object. There are no records if the request did
// not reach admission. Call Records after the request has ended.
func (l *Log) Records() []decision.Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	records := make([]decision.Record, len(l.entries))
	for i, e := range l.entries {
		records[i] = e.record
		records[i].Steps = slices.Clone(e.record.Steps)
	}
	if len(records) == 0 {
		return records
	}
	status := l.status
	if l.audit != nil {
		status = l.audit.GetEventResponseStatus()
	}
	last := &records[len(records)-1] // a deletecollection request ends at the first failure
	if last.Allowed && status != nil && status.Status == metav1.StatusFailure {
		last.Failure = status.Message
	}
	if l.validation != nil {
		l.entries[len(l.entries)-1].validated.addTo(last, l.validation, status)
	}
	return records
}

// HasRequest reports whether isWanted is true for the request of any record. It copies no record.
func (l *Log) HasRequest(isWanted func(*decision.Request) bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.entries, func(e *entry) bool { return isWanted(&e.record.Request) })
}

// Finish must be called when the request ends. It keeps only the response status of the audit
// event, so that the event can be freed. It returns the estimated size of the log in bytes.
func (l *Log) Finish() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.audit != nil && l.audit.GetEventResponseStatus() != nil { // after a panic, the status is set later
		l.status, l.audit = l.audit.GetEventResponseStatus(), nil
	}
	size := recent.SizeOf(l.status)
	for _, e := range l.entries {
		size += recent.SizeOf(&e.record) + e.validated.size
	}
	if l.validation != nil {
		size += l.validation.UncountedSize()
	}
	return size
}

// Pass is one run of the mutating or of the validating phase. All methods of a nil Pass do nothing.
type Pass struct {
	log   *Log
	entry *entry
	phase decision.Phase
	round int
}

// Begin starts a pass over a request. A mutating pass starts a new attempt; a validating pass
// belongs to the attempt of the mutating pass before it. Begin returns nil if the context has no
// Log.
func Begin(ctx context.Context, a admission.Attributes, phase decision.Phase) *Pass {
	log, ok := ctx.Value(logKey{}).(*Log)
	if !ok {
		return nil
	}
	log.mu.Lock()
	defer log.mu.Unlock()
	name := objectName(a)
	e := log.find(a, name)
	if e == nil {
		e = &entry{record: decision.Record{Request: newRequest(a, name)}}
		if id, ok := audit.AuditIDFrom(ctx); ok {
			e.record.AuditID = string(id)
		}
		log.entries = append(log.entries, e)
	}
	if e.record.Request.Name == "" {
		e.record.Request.Name = name // the server generated the name after the mutating phase
	}
	if phase == decision.Mutating || e.attempt == 0 {
		e.attempt++
	}
	if log.validation != nil {
		e.validated = validated{object: a.GetObject(), old: a.GetOldObject(), valid: phase == decision.Validating,
			attempt: e.attempt, size: recent.SizeOf(a.GetObject()) + recent.SizeOf(a.GetOldObject())}
	}
	return &Pass{log: log, entry: e, phase: phase}
}

// find returns the entry for the object of the request, or nil if this is its first pass.
func (l *Log) find(a admission.Attributes, name string) *entry {
	for _, e := range slices.Backward(l.entries) {
		r := e.record.Request
		if r.Operation == string(a.GetOperation()) && r.Resource == a.GetResource() &&
			r.Subresource == a.GetSubresource() &&
			r.Namespace == a.GetNamespace() && (r.Name == name || r.Name == "") {
			return e
		}
	}
	return nil
}

func newRequest(a admission.Attributes, name string) decision.Request {
	r := decision.Request{
		Operation:   string(a.GetOperation()),
		Resource:    a.GetResource(),
		Subresource: a.GetSubresource(),
		Kind:        a.GetKind(),
		Namespace:   a.GetNamespace(),
		Name:        name,
		DryRun:      a.IsDryRun(),
	}
	if user := a.GetUserInfo(); user != nil {
		r.User = user.GetName()
	}
	return r
}

// objectName returns the name of the object. A deletecollection request has no name, so it reads
// the name of the old object.
func objectName(a admission.Attributes) string {
	if name := a.GetName(); name != "" || a.GetOldObject() == nil {
		return name
	}
	accessor, err := meta.Accessor(a.GetOldObject())
	if err != nil {
		return ""
	}
	return accessor.GetName()
}

// Reinvoke starts the second round of a mutating pass.
func (p *Pass) Reinvoke() {
	if p != nil {
		p.round++
	}
}

// End ends the pass. err is the error with which the chain rejected the request, or nil.
func (p *Pass) End(err error) {
	if p == nil {
		return
	}
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	p.entry.record.Allowed, p.entry.record.Error = err == nil, ""
	if err != nil {
		p.entry.record.Error = err.Error()
	}
}

// Report adds steps to the pass. It sets their Attempt, Phase and Round.
func (p *Pass) Report(steps ...decision.Step) {
	if p == nil {
		return
	}
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	record := &p.entry.record
	reported := len(record.Steps)
	record.Steps = append(record.Steps, steps...)
	for i := range record.Steps[reported:] {
		step := &record.Steps[reported+i]
		step.Attempt, step.Phase, step.Round = p.entry.attempt, p.phase, p.round
	}
}
