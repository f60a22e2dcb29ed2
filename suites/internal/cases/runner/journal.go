package runner

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// journal collects the requests, responses and failures of one run of a case, for its result.
type journal struct {
	c          *format.LoadedCase
	redactor   func() secrets.Redactor // only a case that does not pass needs one
	part       string                  // the running part of the case, such as namespace, setup[0] or steps[1]
	failures   []reports.Failure
	retries    []reports.Failure // the errors after which a request was sent again
	wording    []reports.Failure // the differences that are only in wording
	leftOut    []string
	transcript []reports.Step
	// secretParts lists the parts of the case, such as steps[1], that sent requests for Secrets.
	// Reports must redact their bodies.
	secretParts sets.Set[string]
}

// fail records failures for the part of the case that is running, such as steps[1].
func (j *journal) fail(failures ...reports.Failure) {
	for _, f := range failures {
		j.failures = append(j.failures, j.failure(f))
	}
}

// failure returns f with its location filled in: the running part of the case, such as steps[1],
// and the line in the table.
func (j *journal) failure(f reports.Failure) reports.Failure {
	f.Step = j.part
	path := j.part
	if f.Path != "" {
		path += "." + f.Path
	}
	if j.c.ID != "" { // Install has no case
		f.Line = j.c.PositionOf(path).Line
	}
	return f
}

// rejection returns the error message with which the server rejected the request of the current
// part, or "" if it was not rejected. If the case ended with err and has no failures, it returns
// the text of err instead.
func (j *journal) rejection(err error) string {
	if len(j.failures) == 0 && err != nil {
		return err.Error()
	}
	step := j.lastStep()
	response := client.Response{Code: step.Code, Body: []byte(step.Response)}
	return strings.TrimSpace(response.Status().Message)
}

// lastStep returns the last entry of the transcript, or the zero value if the running part of the
// case has not added one.
func (j *journal) lastStep() reports.Step {
	if n := len(j.transcript); n > 0 && j.transcript[n-1].Step == j.part {
		return j.transcript[n-1]
	}
	return reports.Step{}
}

// leaveOut records something that the running part of the case skipped or could not check, so that
// the report mentions it.
func (j *journal) leaveOut(format string, args ...any) {
	j.leftOut = append(j.leftOut, j.part+": "+fmt.Sprintf(format, args...))
}

// addRetry notes the error after which a request is sent again.
func (j *journal) addRetry(message string) {
	j.retries = append(j.retries, j.failure(reports.Failure{Message: message}))
}

// addAction adds a step that sends no request, such as a restart of the API server, to the
// transcript.
func (j *journal) addAction(description, body string) {
	j.transcript = append(j.transcript, reports.Step{Step: j.part, Request: description, Body: body, Code: http.StatusOK})
}

// dropRequest removes the last request from the transcript, because it is sent again.
func (j *journal) dropRequest() { j.transcript = j.transcript[:len(j.transcript)-1] }

// addDecisions adds the server's explanations of its decisions to the transcript.
func (j *journal) addDecisions(server APIServer) {
	for i, step := range j.transcript {
		if step.AuditID != "" && !j.secretParts.Has(step.Step) { // the decision on a Secret shows parts of it
			j.transcript[i].Decision = server.Explain(step.AuditID)
		}
	}
}

// addTo fills in the outcome, the failures and the transcript of a case's result. err is the error
// that ended the case, or nil.
func (j *journal) addTo(result *reports.Case, err error) {
	result.Outcome, result.Duration = reports.Pass, time.Since(result.Start)
	result.LeftOut, result.Retries, result.Wording = j.leftOut, j.retries, j.wording
	if len(j.failures) == 0 && err == nil {
		return
	}
	result.Outcome, result.Transcript, result.Failures = reports.Fail, j.transcript, slices.Clone(j.failures)
	if len(j.failures) == 0 {
		result.Outcome = reports.Error
	}
	if err != nil {
		failure := j.failure(reports.Failure{Message: err.Error()})
		if crash, isCrash := errors.AsType[*panicError](err); isCrash {
			failure.Actual = crash.stack
		}
		if dead, isDead := errors.AsType[*cluster.DeadError](err); isDead {
			failure.Actual = dead.Log
		}
		result.Failures = append(result.Failures, failure)
	}
	var parts []string
	var lines []int
	for _, failure := range result.Failures {
		parts, lines = append(parts, failure.Step), append(lines, failure.Line)
	}
	result.Fixture = j.c.Excerpts(parts, lines)
	j.redact(result)
}
