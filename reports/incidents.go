package reports

import (
	"fmt"
	"maps"
	"slices"
)

// Incident is something that happened during a conformance run, and that the suite has overcome.
type Incident struct {
	// Kind says what happened.
	Kind IncidentKind
	// Detail names the request, or the error.
	Detail string
	// Case is the id of the case that has sent the request of a Panic, or "".
	Case string
}

// IncidentKind is the id of the rule that counts some incidents.
type IncidentKind string

const (
	// Outage means that an existing cluster was not ready, and the run has waited for it.
	Outage IncidentKind = "server.outage"
	// Resent means that the suite has sent a request of its own again.
	Resent IncidentKind = "server.resent"
	// LostUpdate means that a probe has repeated a write that had no effect.
	LostUpdate IncidentKind = "server.lost-update"
	// Eventually means that a step with eventually got a 500, and was repeated.
	Eventually IncidentKind = "server.eventually"
	// Panic means that the server has answered a request with a panic.
	Panic IncidentKind = "server.panic"
)

// AddIncidents adds a note for each kind of incident, with their number and the first of them. Call it
// after AddCases.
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
	note(outageRule(), "the run waited %s until the cluster was ready; first after: %s", "time")
	note(resentRule(), "the suite sent %s of its own again; first: %s", "request")
	note(lostUpdateRule(), "probes repeated %s that had no effect in time; first for %s", "write")
	note(eventuallyRule(), "steps with eventually got %s with the code 500; first in %s", "response")
	r.addPanics(incidents)
}

// addPanics adds a warning for each case that has met a panic and has not failed, and one for the suite's own requests.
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
		f := Finding{Key: id, Message: fmt.Sprintf("the server panicked %s; first: %s", Count(len(all), "time"), all[0])}
		if c != nil {
			f.Item, f.Position = c.Item(), c.Item().Position
		}
		r.Add(panicRule(), f)
	}
}

// AddUndeletable adds a note for each object that the run has left in an existing cluster.
func (r *Result) AddUndeletable() {
	for _, left := range r.Target.Cluster.Undeletable {
		r.Add(undeletableRule(), Finding{Key: left.Kind, Message: left.Path + " is left: " + left.Reason()})
	}
}
