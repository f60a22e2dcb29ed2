package reports

import (
	"fmt"
	"maps"
	"slices"
)

// Incident is a problem with the server from which a conformance run recovered, such as a short
// outage.
type Incident struct {
	// Kind says what happened.
	Kind IncidentKind
	// Detail names the request, or the error.
	Detail string
	// Case is set only for a Panic. It is the id of the case that sent the request, or "" if the
	// request belongs to no case.
	Case string
}

// IncidentKind says what happened in an incident. Its value is the id of the rule under which such
// incidents are reported.
type IncidentKind string

const (
	// Outage means that an existing cluster was not ready, and the run waited for it.
	Outage IncidentKind = "server.outage"
	// Resent means that the suite had to repeat a request with which it prepares cases or cleans
	// up.
	Resent IncidentKind = "server.resent"
	// LostUpdate means that an update of the webhook configuration with which the suite probes the
	// server did not take effect in time, and was repeated.
	LostUpdate IncidentKind = "server.lost-update"
	// Eventually means that a step with the field "eventually", which is repeated until it passes,
	// got a response with code 500.
	Eventually IncidentKind = "server.eventually"
	// Panic means that the server panicked while it handled a request.
	Panic IncidentKind = "server.panic"
)

// AddIncidents adds a note for each kind of incident, with their number and the first of them. Call
// it after AddCases.
func (r *Result) AddIncidents(incidents []Incident) {
	details := map[string][]string{}
	for _, incident := range incidents {
		details[string(incident.Kind)] = append(details[string(incident.Kind)], incident.Detail)
	}
	note := func(rule Rule, format, noun string) {
		if all := details[rule.ID]; len(all) > 0 {
			r.Add(rule, Finding{Message: fmt.Sprintf(format, Count(len(all), noun), all[0])})
		}
	}
	note(outageRule(), "Gatehouse waited %s until the cluster was ready again; first error: %s", "time")
	note(resentRule(), "Gatehouse retried %s for setup or cleanup; first: %s", "request")
	note(lostUpdateRule(),
		"Gatehouse repeated %s of its own configurations that had no effect in time; first for %s", "update")
	note(eventuallyRule(), `steps that set "eventually" got %s with the code 500; first in %s`, "response")
	r.addPanics(incidents)
}

// addPanics adds a warning for each case during which the server panicked, unless the case is
// already reported as failed. Panics for requests that belong to no case share one warning.
func (r *Result) addPanics(incidents []Incident) {
	byCase := map[string][]string{}
	for _, incident := range incidents {
		if incident.Kind == Panic {
			byCase[incident.Case] = append(byCase[incident.Case], incident.Detail)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byCase)) {
		c, all := r.Case(id), byCase[id]
		if c != nil && (c.Outcome == Fail || c.Outcome == KnownFault) {
			continue
		}
		message := fmt.Sprintf("the server panicked %s; first: %s", Count(len(all), "time"), all[0])
		f := Finding{Key: id, Message: message, IsSporadic: true}
		if c != nil {
			f.Item, f.Position = c.Item(), c.Item().Position
		}
		r.Add(panicRule(), f)
	}
}

// AddUndeletable adds a note for each object that the run left in an existing cluster because the
// cluster denied its deletion.
func (r *Result) AddUndeletable() {
	for _, left := range r.Target.Cluster.Undeletable {
		r.Add(undeletableRule(), Finding{Key: left.Kind, Message: left.Path + " remains in the cluster: " + left.Reason()})
	}
}
