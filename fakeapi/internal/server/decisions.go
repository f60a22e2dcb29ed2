package server

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"

	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/endpoints/request"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/record"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/recent"
)

// Decisions stores the admission decisions on the most recent requests.
type Decisions struct {
	// AreBrief makes records omit details. It must be set before the first request.
	AreBrief bool

	logs *recent.Log[*record.Log]

	mu      sync.Mutex // for writes to explain
	explain io.Writer
}

// NewDecisions returns a store for the decisions on the given number of requests, which may be
// negative for none. If explain is not nil, it also receives each decision as text when the request
// ends.
func NewDecisions(requests int, explain io.Writer) *Decisions {
	return &Decisions{logs: recent.New[*record.Log](requests), explain: explain}
}

// Records returns the decisions on a request: usually one, or one for each object that a
// deletecollection request deletes. It returns none if the request did not reach admission.
func (d *Decisions) Records(auditID string) []decision.Record { return recordsOf(d.logs.Get(auditID)) }

// Select returns the decisions on the stored requests for which isWanted is true, the oldest first. It
// copies only the records of these requests, because a test can call it after each of its own.
func (d *Decisions) Select(isWanted func(*decision.Request) bool) []decision.Record {
	logs := slices.DeleteFunc(d.logs.All(), func(log *record.Log) bool { return !log.HasRequest(isWanted) })
	return slices.DeleteFunc(recordsOf(logs), func(r decision.Record) bool { return !isWanted(&r.Request) })
}

func recordsOf(logs []*record.Log) []decision.Record {
	var records []decision.Record
	for _, log := range logs {
		records = append(records, log.Records()...)
	}
	return records
}

// filter records the admission decisions on requests. It stores the log before it handles the
// request, because a client can ask for the decisions as soon as it has the response, before the
// handler returns.
func (d *Decisions) filter(next http.Handler) http.Handler {
	if d.logs == nil && d.explain == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if info, ok := request.RequestInfoFrom(req.Context()); !ok || !canReachAdmission(info) {
			next.ServeHTTP(w, req)
			return
		}
		ctx, log := record.WithLog(req.Context())
		log.IsBrief = d.AreBrief
		if id, ok := audit.AuditIDFrom(ctx); ok && d.logs != nil {
			d.logs.Add(string(id), log)
			defer func() { d.logs.Grow(string(id), log.Finish()) }()
		}
		defer d.write(log)
		next.ServeHTTP(w, req.WithContext(ctx))
	})
}

// canReachAdmission reports whether a request can reach admission. Reads of objects cannot. Reads
// of subresources can, because they may open a connection, such as exec.
func canReachAdmission(info *request.RequestInfo) bool {
	if !info.IsResourceRequest {
		return false
	}
	switch info.Verb {
	case "list", "watch":
		return false
	case "get":
		return info.Subresource != ""
	default:
		return true
	}
}

func (d *Decisions) write(log *record.Log) {
	if d.explain == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range log.Records() {
		fmt.Fprintln(d.explain, decision.Explain(record.WithoutSecrets(r)))
	}
}
